#pragma once
// The lost nodes of a forced recovery (TAKEOVER and FORGET), and when they may still form a majority of their own after their return.
//
// A forgotten node is *apart* while it reaches no running survivor, and for two node timeouts and a second after it does: by then it
// has connected, and a lease that it has granted has ended. It stays forgotten until a survivor that it reaches knows it again.
// one_writer excuses a second writer only if that node is apart, and the nodes that are apart have a quorum of its voters.

#include <map>
#include <set>

#include "scenarios/testbed/checkers/cluster/rivals.h"
#include "scenarios/testbed/checkers/cluster/seen_cluster.h"

namespace norn::scenarios {

class ReturnedNodes {
 public:
  explicit ReturnedNodes(const SeenCluster& seen) : seen_(seen) {}

  // Call before the first TAKEOVER, and after the last FORGET. In between all lost nodes are apart. Requires: one recovery in a run.
  void BeginRecovery(const std::set<NodeNumber>& lost, const std::set<NodeNumber>& survivors);
  void EndRecovery() { recovers_ = false; }
  // Call before every event.
  void Look();

  bool HasBegun() const { return !lost_.empty(); }
  bool WasLost(NodeNumber node) const { return lost_.contains(node); }
  bool IsSurvivor(NodeNumber node) const { return survivors_.contains(node); }
  bool IsApart(NodeNumber node) const;

  // Returns the pairs of which only one may write.
  Rivals ForOneWriter(Rivals rivals) const;
  // Returns the pairs whose tie the data decides. Against a lost node, the forced primary stays with any data.
  Rivals ForTies(Rivals rivals) const;

 private:
  struct Forgotten {
    Instant unreached_at;  // the last time at which it was down, or reached no survivor
    bool apart = true;
  };

  bool HasOwnMajority(NodeNumber node) const;

  const SeenCluster& seen_;
  std::set<NodeNumber> lost_;
  std::set<NodeNumber> survivors_;
  std::map<NodeNumber, Forgotten> forgotten_;
  bool recovers_ = false;
  Instant due_at_{0};
};

}  // namespace norn::scenarios
