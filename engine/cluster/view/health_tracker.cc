#include "engine/cluster/view/health_tracker.h"

#include <algorithm>

#include "engine/base/plant.h"
#include "engine/cluster/view/topology.h"

namespace norn::cluster {
namespace {

// Valkey: CLUSTER_WRITABLE_DELAY and the bounds of the delay after a minority.
constexpr Duration kWritableDelay = Duration::Seconds(2);
constexpr Duration kRejoinMin = Duration::Millis(500);
constexpr Duration kRejoinMax = Duration::Seconds(5);

}  // namespace

void HealthTracker::OnHealthChange(const ClusterNode& node, Health health) {
  if (view_.voters().stale()) {
    Invalidate();
  } else {
    if (node.health == Health::kUp) reachable_ -= node.votes;
    if (health == Health::kUp) reachable_ += node.votes;
  }
  if (health == Health::kFailed) covered_ -= node.slot_count;
  if (NORN_PLANTED("down-stays")) return;
  if (node.health == Health::kFailed) covered_ += node.slot_count;
}

void HealthTracker::OnSlotCountChange(const ClusterNode& node, uint32_t slot_count) {
  if (node.health != Health::kFailed) covered_ = covered_ - node.slot_count + slot_count;
}

void HealthTracker::Recount() {
  covered_ = 0;
  reachable_ = 0;
  for (const auto& [id, node] : view_.nodes()) {
    if (node.health != Health::kFailed) covered_ += node.slot_count;
    if (node.health == Health::kUp) reachable_ += view_.voters().VotesOf(node);
  }
  stale_ = false;
}

ClusterState HealthTracker::StateNow(Instant now, bool leads) {
  const uint32_t quorum = view_.voters().electorate().quorum();
  if (stale_) Recount();
  if (reachable_ < quorum && !leads) {
    last_minority_ = now;
    return {.ok = false, .reason = StateReason::kMinority};
  }
  if (view_.options().require_full_coverage && covered_ < kSlotCount) {
    return {.ok = false, .reason = StateReason::kSlotsUncovered};
  }
  return {.ok = true, .reason = StateReason::kNone};
}

ClusterState HealthTracker::UpdateState(Instant now, bool leads, bool holds_back) {
  if (!first_update_) first_update_ = now;
  if (holds_back) return state_;
  const bool refuses_writes = view_.self().is_primary() && !state_.ok;
  // A primary that restarts gives the others time to have replaced it.
  if (refuses_writes && now - *first_update_ < kWritableDelay) return state_;
  const ClusterState next = StateNow(now, leads);
  const bool is_fenced =
      leads || (view_.voters().electorate().norn_rules && !view_.HoldsSlots(view_.self()));
  if (next.ok && refuses_writes && last_minority_ && !is_fenced) {
    const Duration rejoin = std::clamp(view_.options().node_timeout, kRejoinMin, kRejoinMax);
    if (now - *last_minority_ < rejoin) return state_;
  }
  state_ = next;
  return state_;
}

}  // namespace norn::cluster
