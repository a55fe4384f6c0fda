#include "scenarios/testbed/checkers/cluster/one_claimant.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <utility>

namespace norn::scenarios {

void OneClaimant::See(const Sighting& sighting, const cluster::SlotSet& assigned) {
  JudgeOwners(sighting);
  if (sighting.new_claim) JudgeClaim(sighting, assigned);
  if (!sighting.view->self().is_primary() || seen_.HoldsLease(sighting.node))
    unelected_.erase(sighting.node);
}

void OneClaimant::MoveOpens(const KeyMove& move) {
  const Shards ends = {seen_[move.source].shard, seen_[move.target].shard};
  if (ends.size() == 2) closed_ns_[move.slot][ends] = kNeverNs;
}

void OneClaimant::MoveCloses(SlotId slot) {
  for (auto& [ends, closed_ns] : closed_ns_[slot]) closed_ns = std::min(closed_ns, seen_.now_ns());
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

void OneClaimant::JudgeClaim(const Sighting& sighting, const cluster::SlotSet& assigned) {
  const SeenNode& claimant = seen_[sighting.node];
  ++tally_.examined;
  auto& claims = claims_[claimant.config_epoch];
  Claim& own = claims[claimant.id];
  own.cluster_name = claimant.cluster_name;
  own.unelected |= unelected_.contains(sighting.node);
  const int64_t since_ns = seen_.now_ns() - sighting.view->node_timeout().ns;
  for (const auto& [id, other] : claims) {
    if (id == claimant.id || !other.slots.Intersects(claimant.slots)) continue;
    if (other.cluster_name != own.cluster_name) continue;
    if (other.shard == claimant.shard && (own.unelected || other.unelected)) continue;
    // A slot that this node claimed before was judged then, and is settled unless the other still claims it too.
    cluster::SlotSet settled = own.slots;
    settled -= PresentClaim(id, claimant.config_epoch);
    cluster::SlotSet shared = other.slots;
    shared &= claimant.slots;
    shared -= settled;
    shared -= assigned;
    if (MovedSince(shared, {claimant.shard, other.shard}, since_ns)) continue;
    seen_.Fail(tally_, sighting.node,
               fmt::format("claims slots with epoch {}, with which {} claimed them",
                           claimant.config_epoch, id.short_name()));
  }
  own.shard = claimant.shard;
  own.slots |= claimant.slots;
}

// Returns the slots that the node claims with that epoch now.
cluster::SlotSet OneClaimant::PresentClaim(const cluster::NodeId& id, uint64_t epoch) const {
  const std::optional<NodeNumber> node = seen_.NumberOf(id);
  if (!node || !seen_.Rules(*node) || seen_[*node].config_epoch != epoch) return {};
  return seen_[*node].slots;
}

// Tells whether each slot had a move between these shards open at that time or later.
bool OneClaimant::MovedSince(const cluster::SlotSet& slots, const Shards& ends,
                             int64_t since_ns) const {
  for (const SlotId slot : slots) {
    const auto moves = closed_ns_.find(slot);
    if (moves == closed_ns_.end()) return false;
    const auto move = moves->second.find(ends);
    if (move == moves->second.end() || move->second < since_ns) return false;
  }
  return true;
}

}  // namespace norn::scenarios
