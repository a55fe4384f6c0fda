#pragma once
// When a node was allowed to lead without all writes of its shard: by the order of an operator, or because the node with later data
// stayed down. The checks excuse losses by it.

#include <cstdint>
#include <map>
#include <vector>

#include "scenarios/testbed/checkers/cluster/seen_cluster.h"

namespace norn::scenarios {

class LossBook {
 public:
  // An ordered failover ends by then, one way or the other (cluster-manual-failover-timeout).
  static constexpr int64_t kOrderNs = 6'000'000'000;

  explicit LossBook(const SeenCluster& seen) : seen_(seen) {}

  // The node is told to take over without waiting for its primary's last writes. Returns whether it has a copy.
  bool MayLackWrites(NodeNumber node);
  // The node is elected while one with later data stays down, or has lost that data in a restart.
  void Outlives(NodeNumber node) { outlived_ns_[node].push_back(seen_.now_ns()); }

  // Tells whether an order to this node may have its effect now.
  bool IsForced(NodeNumber node) const;
  // Tells whether the node was allowed in that time to lead with old data: by such an order, or since one with later data stayed down.
  bool MayLeadOldData(NodeNumber node, int64_t from_ns, int64_t to_ns) const;

 private:
  using Times = std::map<NodeNumber, std::vector<int64_t>>;

  static bool Has(const Times& times, NodeNumber node, int64_t from_ns, int64_t to_ns);

  const SeenCluster& seen_;
  Times forced_ns_;
  Times emptied_ns_;  // of those, at nodes without the data
  Times outlived_ns_;
};

}  // namespace norn::scenarios
