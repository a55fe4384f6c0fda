// Any bytes as a request, a response or the file: refused, or understood in a way that is written and read back, and merges.

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "engine/base/check.h"
#include "engine/shared_config/codec.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace norn::shared_config;
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  if (const std::optional<Request> request = DecodeRequest(bytes)) {
    CHECK(DecodeRequest(Encode(*request)) == request);
    State merged;
    merged.Merge(request->state);
    CHECK(merged == request->state);
    CHECK(!merged.Merge(request->state));
    const absl::StatusOr<Stored> stored = DecodeFile(EncodeFile("n", request->version, merged));
    CHECK(stored.ok());
    CHECK(stored->state == merged);
  }
  if (const std::optional<Response> response = DecodeResponse(bytes)) {
    CHECK(DecodeResponse(Encode(*response)) == response);
  }
  const absl::StatusOr<Stored> stored = DecodeFile(bytes);
  CHECK(stored.ok() || !stored.status().message().empty());
  return 0;
}
