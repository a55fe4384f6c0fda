#pragma once
// What the checker of writes knows of the true state: whose shard had which slots when, and each change of a primary.

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "engine/base/time.h"
#include "engine/cluster/names/node_id.h"
#include "engine/cluster/names/slot_set.h"
#include "scenarios/testbed/checkers/history/cluster_history.h"

namespace norn::scenarios {

// A node becomes a primary, or restarts as one. Only then can a shard go back to less data.
struct Takeover {
  NodeNumber node = 0;
  Instant began = {};
  Instant ended = Instant::Never();  // the node has its lease, and no other of its shard has one
  bool counts = true;                // false: it has restarted, and another node leads so far
  std::vector<NodeNumber> former_primaries = {};  // with the node itself if it has restarted
  std::vector<NodeNumber> members = {};           // the other nodes of its shard
  // The members whose data the node need not await: those that have died in a load before its election, and, if the node has
  // restarted, those that have only a leftover snapshot (cache_shard.h).
  std::vector<NodeNumber> outranked = {};
  bool in_cache = false;      // an empty replica may be elected after the long wait
  bool was_empty = false;     // it was a replica without a copy of the shard
  bool legacy_rules = false;  // Valkey's voters decide, which replace no primary that is up

  bool is_restart() const { return former_primaries == std::vector{node}; }
};

// A node is a member of a slot while its shard owns or imports the slot.
class SlotMembers {
 public:
  explicit SlotMembers(size_t nodes) : periods_(nodes, std::vector<Period>(1)) {}

  void Set(NodeNumber node, const cluster::SlotSet& slots, Instant now,
           const cluster::ClusterShardId& shard = {}) {
    std::vector<Period>& periods = periods_[node];
    if (periods.back().slots == slots && periods.back().shard == shard) return;
    periods.back().until = now;
    periods.push_back({.slots = slots, .shard = shard});
  }

  bool Is(NodeNumber node, SlotId slot) const { return periods_[node].back().slots.Contains(slot); }
  // These two ask about any moment since then.
  bool Was(NodeNumber node, SlotId slot, Instant since) const {
    return Any(node, slot, since, true);
  }
  bool WasNot(NodeNumber node, SlotId slot, Instant since) const {
    return Any(node, slot, since, false);
  }
  bool WasNotBetween(NodeNumber node, SlotId slot, Instant from, Instant to) const {
    for (const Period& period : periods_[node]) {
      if (period.until > from && !period.slots.Contains(slot)) return true;
      if (period.until > to) break;
    }
    return false;
  }
  // Tells whether one shard alone has had the slot since then, and has lost no member.
  bool StayedInOneShard(SlotId slot, Instant since) const {
    std::optional<cluster::ClusterShardId> owner;
    for (const std::vector<Period>& periods : periods_) {
      bool was_member = false;
      for (const Period& period : periods) {
        if (period.until <= since) continue;
        const bool is_member = period.slots.Contains(slot);
        if (is_member ? owner.value_or(period.shard) != period.shard : was_member) return false;
        if (is_member) owner = period.shard;
        was_member = is_member;
      }
    }
    return true;
  }

 private:
  struct Period {
    cluster::SlotSet slots = {};
    cluster::ClusterShardId shard = {};
    Instant until = Instant::Never();
  };

  bool Any(NodeNumber node, SlotId slot, Instant since, bool member) const {
    return std::ranges::any_of(periods_[node], [&](const Period& period) {
      return period.until > since && period.slots.Contains(slot) == member;
    });
  }

  std::vector<std::vector<Period>> periods_;  // by node
};

}  // namespace norn::scenarios
