#include "scenarios/testbed/checkers/recovery/recovery_tracker.h"
#include <algorithm>
#include <optional>
#include <utility>

namespace norn::scenarios {

std::vector<RecoveryTracker::Win> RecoveryTracker::Look() {
  const SeenCluster& seen = observer_.seen();
  std::vector<Win> wins;
  for (NodeNumber node = 0; node < nodes_.size(); ++node) {
    NodeState& state = nodes_[node];
    const ServerHost& host = seen.host(node);
    if (state.life != host.deaths())
      state = {.life = host.deaths(), .died_at = host.now(), .recovering = true, .followed = ""};
    if (!seen.Runs(node)) continue;
    const bool was_primary = std::exchange(state.is_primary, seen[node].primary_with_slots);
    if (!state.is_primary) {
      if (was_primary) state.demoted_at = host.now();
      state.leads = false;
      state.followed = host.data().history;
      const std::optional<NodeNumber> primary = seen.ReplicatedPrimaryOf(node);
      if (primary && nodes_[*primary].leads &&
          seen.host(*primary).data().offset == host.data().offset)
        state.recovering = false;
      continue;
    }
    if (!state.leads && seen.HoldsLease(node)) {
      Win win{.node = node,
              .recovering = std::exchange(state.recovering, false),
              .forced = WasForced(node)};
      const Win* const last = LastWinOfShard(node);
      win.unclean =
          win.recovering || win.forced || (last != nullptr && last->history != state.followed);
      state.leads = true;
      wins.push_back(last_wins_[seen[node].shard] = win);
    }
    // A primary draws a new id when its first replica connects.
    const auto last = last_wins_.find(seen[node].shard);
    if (state.leads && last != last_wins_.end() && last->second.node == node)
      last->second.history = host.data().history;
  }
  return wins;
}

// The reply to an order may arrive after the process has died, so an order counts for the life in which it was sent.
bool RecoveryTracker::WasForced(NodeNumber node) const {
  const NodeState& state = nodes_[node];
  const auto is_in_force = [&](const Disruption& order) {
    return order.node == node && order.began >= state.died_at &&
           order.Overlaps(cost::kOverrules, state.demoted_at);
  };
  return observer_.allowances().ForNode(cost::kOverrules, node,
                                        observer_.seen().host(node).now()) &&
         std::ranges::any_of(observer_.disruptions(), is_in_force);
}

const RecoveryTracker::Win* RecoveryTracker::LastWinOfShard(NodeNumber node) const {
  const auto last = last_wins_.find(observer_.seen()[node].shard);
  return last == last_wins_.end() ? nullptr : &last->second;
}

}  // namespace norn::scenarios
