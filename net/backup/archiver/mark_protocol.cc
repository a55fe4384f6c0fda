#include "net/backup/archiver/mark_protocol.h"

#include <fmt/format.h>

namespace norn::net::archive {
namespace {

constexpr uint64_t kMarkProtocolFormat = 1;

}  // namespace

std::string EncodeMarkRequest(const MarkRequest& request) {
  VarintEncoder out;
  out.Uint(kMarkProtocolFormat);
  out.Uint(static_cast<uint64_t>(request.step));
  out.Uint(request.attempt);
  out.Uint(static_cast<uint64_t>(request.hold_ms));
  EncodePosition(request.position, out);
  return out.Take();
}

std::optional<MarkRequest> DecodeMarkRequest(std::string_view bytes) {
  using Step = MarkRequest::Step;
  VarintDecoder in(bytes);
  if (in.Uint() != kMarkProtocolFormat) return std::nullopt;
  MarkRequest request;
  request.step = static_cast<Step>(in.Uint(static_cast<uint64_t>(Step::kAwait)));
  request.attempt = in.Uint();
  request.hold_ms = static_cast<int64_t>(in.Uint(kMarkHoldMaxMs));
  request.position = DecodePosition(in);
  if (!in.ok() || !in.done()) return std::nullopt;
  return request;
}

std::string EncodeMarkResponse(const MarkResponse& response) {
  VarintEncoder out;
  out.Text(response.refusal);
  EncodePosition(response.position, out);
  out.Texts(response.migration_targets);
  return out.Take();
}

std::optional<MarkResponse> DecodeMarkResponse(std::string_view bytes) {
  VarintDecoder in(bytes);
  MarkResponse response;
  response.refusal = in.Text();
  response.position = DecodePosition(in);
  response.migration_targets = in.Texts();
  if (!in.ok() || !in.done()) return std::nullopt;
  return response;
}

std::string WhyNoMark(const std::vector<ShardPosition>& cuts) {
  SlotSet owned;
  SlotSet migrating;
  SlotSet importing;
  for (const ShardPosition& cut : cuts) {
    const SlotSet slots = SetOfRanges(cut.ownership.owned);
    if (owned.Intersects(slots)) return "two primaries claim one slot";
    owned |= slots;
    migrating |= SetOfRanges(cut.ownership.migrating) & slots;
    importing |= SetOfRanges(cut.ownership.importing) - slots;
  }
  if (const std::optional<SlotId> slot = owned.NextGapFrom(0)) {
    return fmt::format("no primary claims slot {}", slot->value);
  }
  if (const std::optional<SlotId> slot = (migrating - importing).NextFrom(0)) {
    return fmt::format("slot {} is migrating, and no primary imports it", slot->value);
  }
  return "";
}

}  // namespace norn::net::archive
