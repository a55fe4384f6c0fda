// Any reply is a push of a feed or is refused, and no reader that it names has an executor.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <utility>
#include <variant>

#include "engine/base/check.h"
#include "net/endpoint/push/feed_pushes.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  std::optional<norn::net::Reply> reply =
      norn::net::ParseReply(std::string_view(reinterpret_cast<const char*>(data), size));
  if (!reply) return 0;
  const auto push = norn::net::endpoint::DecodeFeedPush(*std::move(reply));
  const auto* const batch = push ? std::get_if<norn::KeyChanges>(&*push) : nullptr;
  if (batch == nullptr) return 0;
  for (const norn::TrackingTable::Change& change : batch->changes) {
    for (const norn::TrackingTable::Reader& reader : change.readers) {
      CHECK(reader.executor == norn::TrackingTable::kAtEndpoint);
    }
  }
  return 0;
}
