#pragma once
// The protocol between `elastic-provider local` and a FleetServer. A connection carries one request:
//
//   accepts:   a nonce
//   connects:  a nonce, the request, a proof
//   accepts:   the response, a proof
//
// Each is a frame: 8 hexadecimal digits for its length, and its bytes. A proof is HMAC-SHA256 by the cluster's secret over the side, both
// nonces and the message, so no message can be forged, replayed or reflected. A request with a wrong proof gets no response.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "engine/env/network.h"
#include "engine/session/peer_proof.h"
#include "net/services/elastic/provider/provider.h"

namespace norn::net::elastic {

inline constexpr size_t kFleetRequestBytesMax = 1024;
inline constexpr size_t kFleetResponseBytesMax = 1 << 20;

struct FleetRequest {
  std::optional<uint32_t> size = {};  // nullopt: only read
  std::string version = {};
  bool operator==(const FleetRequest&) const = default;
};

std::string EncodeFleetRequest(const FleetRequest& request);
std::optional<FleetRequest> DecodeFleetRequest(std::string_view bytes);
std::string EncodeFleetResponse(const absl::StatusOr<Fleet>& response);
// An error is the response's own, or DataLoss if the bytes are malformed.
absl::StatusOr<Fleet> DecodeFleetResponse(std::string_view bytes);

struct FleetSeal {
  // Returns the message with its proof.
  std::string Close(LoginSide side, std::string_view message) const;
  // Returns the message, which points into `sealed`; nullopt: the proof is wrong.
  std::optional<std::string_view> Open(LoginSide side, std::string_view sealed) const;

  std::string_view secret;
  std::string_view server_nonce;
  std::string_view client_nonce;
};

// Both park, and fail if the stream closes or the deadline passes. A frame longer than `bytes_max` is not read.
bool WriteFleetFrame(env::Stream& stream, std::string_view bytes, Instant deadline);
std::optional<std::string> ReadFleetFrame(env::Stream& stream, size_t bytes_max, Instant deadline);

}  // namespace norn::net::elastic
