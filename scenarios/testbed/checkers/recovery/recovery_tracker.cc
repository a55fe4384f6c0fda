#include "scenarios/testbed/checkers/recovery/recovery_tracker.h"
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
      state = {
          .life = host.deaths(), .orders_since = host.now(), .recovering = true, .followed = ""};
    if (!seen.Runs(node)) continue;
    const bool was_primary = std::exchange(state.is_primary, seen[node].primary_with_slots);
    if (!state.is_primary) {
      if (was_primary) state.orders_since = host.now();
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
              .forced =
                  observer_.allowances().ForNode(cost::kOverrules, node, host.now()) &&
                  HappenedAt(observer_.disruptions(), node, cost::kOverrules, state.orders_since)};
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

const RecoveryTracker::Win* RecoveryTracker::LastWinOfShard(NodeNumber node) const {
  const auto last = last_wins_.find(observer_.seen()[node].shard);
  return last == last_wins_.end() ? nullptr : &last->second;
}

}  // namespace norn::scenarios
