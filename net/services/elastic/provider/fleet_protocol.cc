#include "net/services/elastic/provider/fleet_protocol.h"

#include <fmt/format.h>

#include <charconv>

#include "engine/base/sha256.h"
#include "engine/base/status.h"
#include "engine/base/varint_codec.h"
#include "net/wire/write_all.h"

namespace norn::net::elastic {
namespace {

constexpr size_t kFleetLengthChars = 8;

enum class FleetOutcome : uint8_t { kOk, kOtherVersion, kFailed };

std::optional<std::string> ReadFleetBytes(env::Stream& stream, size_t count, Instant deadline) {
  std::string bytes(count, '\0');
  for (size_t have = 0; have < count;) {
    const env::IoResult read = stream.Read({bytes.data() + have, count - have}, deadline);
    if (!read.ok()) return std::nullopt;
    have += read.bytes;
  }
  return bytes;
}

std::string FleetProof(const FleetSeal& seal, LoginSide side, std::string_view message) {
  return HmacSha256Hex(
      seal.secret,
      fmt::format("norn-fleet-1 {} {} {} {}", side == LoginSide::kConnects ? "connects" : "accepts",
                  seal.server_nonce, seal.client_nonce, message));
}

}  // namespace

std::string EncodeFleetRequest(const FleetRequest& request) {
  VarintEncoder out;
  out.Uint(request.size.has_value());
  if (request.size) out.Uint(*request.size);
  out.Text(request.version);
  return out.Take();
}

std::optional<FleetRequest> DecodeFleetRequest(std::string_view bytes) {
  VarintDecoder in(bytes);
  FleetRequest request;
  if (in.Uint(1) == 1) request.size = static_cast<uint32_t>(in.Uint(UINT32_MAX));
  request.version = in.Text();
  if (!in.ok() || !in.done()) return std::nullopt;
  return request;
}

std::string EncodeFleetResponse(const absl::StatusOr<Fleet>& response) {
  VarintEncoder out;
  if (!response.ok()) {
    const bool aborted = absl::IsAborted(response.status());
    out.Uint(static_cast<uint64_t>(aborted ? FleetOutcome::kOtherVersion : FleetOutcome::kFailed));
    out.Text(MessageOf(response.status()));
    return out.Take();
  }
  out.Uint(static_cast<uint64_t>(FleetOutcome::kOk));
  out.Uint(response->size);
  out.Text(response->version);
  out.Text(response->name);
  out.Uint(response->zones.size());
  for (const auto& [number, zone] : response->zones) {
    out.Uint(number);
    out.Text(zone);
  }
  return out.Take();
}

absl::StatusOr<Fleet> DecodeFleetResponse(std::string_view bytes) {
  VarintDecoder in(bytes);
  const auto outcome =
      static_cast<FleetOutcome>(in.Uint(static_cast<uint64_t>(FleetOutcome::kFailed)));
  Fleet fleet;
  std::string why;
  if (outcome == FleetOutcome::kOk) {
    fleet.size = static_cast<uint32_t>(in.Uint(kFleetSizeMax));
    fleet.version = in.Text();
    fleet.name = in.Text();
    for (size_t left = in.Count(); left > 0 && in.ok(); --left) {
      const auto number = static_cast<uint32_t>(in.Uint(kFleetSizeMax));
      fleet.zones[number] = in.Text();
    }
  } else {
    why = in.Text();
  }
  if (!in.ok() || !in.done()) return absl::DataLossError("the response is malformed");
  if (outcome == FleetOutcome::kOk) return fleet;
  return outcome == FleetOutcome::kOtherVersion ? absl::AbortedError(why)
                                                : absl::UnavailableError(why);
}

std::string FleetSeal::Close(LoginSide side, std::string_view message) const {
  return std::string(message) + FleetProof(*this, side, message);
}

std::optional<std::string_view> FleetSeal::Open(LoginSide side, std::string_view sealed) const {
  if (sealed.size() < kLoginProofBytes) return std::nullopt;
  const std::string_view message = sealed.substr(0, sealed.size() - kLoginProofBytes);
  if (!EqualInConstantTime(sealed.substr(message.size()), FleetProof(*this, side, message))) {
    return std::nullopt;
  }
  return message;
}

bool WriteFleetFrame(env::Stream& stream, std::string_view bytes, Instant deadline) {
  return WriteAll(stream, fmt::format("{:08x}{}", bytes.size(), bytes), deadline);
}

std::optional<std::string> ReadFleetFrame(env::Stream& stream, size_t bytes_max, Instant deadline) {
  const std::optional<std::string> head = ReadFleetBytes(stream, kFleetLengthChars, deadline);
  if (!head) return std::nullopt;
  size_t length = 0;
  const char* const end = head->data() + head->size();
  if (std::from_chars(head->data(), end, length, 16).ptr != end || length > bytes_max) {
    return std::nullopt;
  }
  return ReadFleetBytes(stream, length, deadline);
}

}  // namespace norn::net::elastic
