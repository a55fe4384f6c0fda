// Fuzzes requests and responses of the provider `local`: input is rejected, or survives a round trip through encoding and
// decoding.

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "engine/base/check.h"
#include "net/services/elastic/provider/fleet_protocol.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace norn::net::elastic;
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  if (const std::optional<FleetRequest> request = DecodeFleetRequest(bytes)) {
    CHECK(DecodeFleetRequest(EncodeFleetRequest(*request)) == request);
  }
  if (const absl::StatusOr<Fleet> fleet = DecodeFleetResponse(bytes); fleet.ok()) {
    const absl::StatusOr<Fleet> again = DecodeFleetResponse(EncodeFleetResponse(fleet));
    CHECK(again.ok());
    CHECK(again->size == fleet->size);
    CHECK(again->zones == fleet->zones);
  }
  const FleetSeal seal{.secret = "secret", .server_nonce = "a", .client_nonce = "b"};
  CHECK(!seal.Open(norn::LoginSide::kConnects, bytes));
  return 0;
}
