#include "scenarios/checks/one_claimant.h"

#include <fmt/format.h>

#include <optional>
#include <utility>

namespace norn::scenarios {

void OneClaimant::See(const Sighting& sighting) {
  JudgeOwners(sighting);
  if (sighting.new_claim) JudgeClaim(sighting.node);
}

// A replica may have slots that it had as a primary, until its successor's claim comes; never more than these (T1 of topology.h).
// Its claim and the news that it follows another may both come in one read, as after a pause: the claim left its epoch.
void OneClaimant::JudgeOwners(const Sighting& sighting) {
  const NodeView& view = *sighting.view;
  for (const auto& [id, other] : view.nodes()) {
    const Owner now{other.slot_count, other.config_epoch, other.is_primary()};
    const Owner before = std::exchange(owners_[sighting.node][id], now);
    if (now.slots <= before.slots || now.was_primary) continue;
    const bool claimed_since = before.was_primary || now.epoch > before.epoch;
    if (!sighting.first && claimed_since) continue;
    // At the first look it may be from the file; not if the node that it follows is no primary either.
    const cluster::ClusterNode* const followed = view.Find(other.primary);
    const bool chained =
        followed != nullptr && !followed->is_primary() && other.primary != view.self().id;
    if (sighting.first && !chained) continue;
    seen_.Fail(tally_, sighting.node, fmt::format("gives slots to {}, a replica", id.short_name()));
  }
}

void OneClaimant::JudgeClaim(NodeNumber node) {
  const SeenNode& claimant = seen_[node];
  ++tally_.examined;
  auto& claims = claims_[claimant.config_epoch];
  for (const auto& [id, slots] : claims) {
    if (id == claimant.id || !slots.Intersects(claimant.slots)) continue;
    if (SharesOnlyByKeyMove(node, id, slots)) continue;
    seen_.Fail(tally_, node,
               fmt::format("claims slots with epoch {}, with which {} claimed them",
                           claimant.config_epoch, id.short_name()));
  }
  claims[claimant.id] |= claimant.slots;
}

// SETSLOT takes an epoch without asking, and the source may have taken the same unheard (T8 of topology.h).
bool OneClaimant::SharesOnlyByKeyMove(NodeNumber node, const cluster::NodeId& other,
                                      cluster::SlotSet slots) const {
  const std::optional<NodeNumber> source = seen_.NumberOf(other);
  if (!source || seen_[*source].shard == seen_[node].shard) return false;
  slots &= seen_[node].slots;
  for (const SlotId slot : slots) {
    if (!reigns_.WasMovedByKey(slot)) return false;
  }
  return true;
}

}  // namespace norn::scenarios
