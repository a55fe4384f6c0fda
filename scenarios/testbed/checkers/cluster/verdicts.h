#pragma once
// The checks of a verdict, by which a node declares another failed: a quorum suspected that node, and all others are told at once.

#include <cstdint>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include "scenarios/testbed/checkers/cluster/data_book.h"
#include "scenarios/testbed/checkers/cluster/seen_cluster.h"
#include "scenarios/testbed/checkers/cluster/suspicion_book.h"

namespace norn::scenarios {

// fail_by_quorum
class FailByQuorum {
 public:
  FailByQuorum(const SeenCluster& seen, CheckTallies& tallies)
      : seen_(seen), tally_(At(tallies, CheckId::kFailByQuorum)) {}

  // Notes which nodes this one suspects now.
  void See(NodeNumber by, const NodeView& view);
  // Notes which nodes reach each other now.
  void SeeLinks();
  // The verdict is judged later, when the suspicions of all nodes are noted.
  // Another release's engine shows no view while it loads, so it may suspect any node that it does not reach.
  void SeeHidden(NodeNumber by);
  void Declared(NodeNumber by, const cluster::NodeId& of) { pending_.emplace_back(by, of); }
  // When a partition heals, a suspicion may begin, be told and end between two looks.
  void Cleared(NodeNumber by, const cluster::NodeId& of) { book_.Suspects(by, of, seen_.now_ns()); }
  bool has_pending() const { return !pending_.empty(); }
  void JudgePending();

 private:
  void NoteVoters(NodeNumber by, const NodeView& view);

  const SeenCluster& seen_;
  CheckTally& tally_;
  SuspicionBook book_;
  std::vector<std::pair<NodeNumber, cluster::NodeId>> pending_;  // by, of
};

// verdicts_told
class VerdictsTold {
 public:
  // `data`: knows when two nodes were last apart.
  VerdictsTold(const SeenCluster& seen, const DataBook& data, CheckTallies& tallies)
      : seen_(seen), data_(data), tally_(At(tallies, CheckId::kVerdictsTold)) {}

  void See(const NodeView& view);
  // The node found a quorum of suspicions by itself.
  void Declared(NodeNumber by, const cluster::NodeId& of);
  // The verdict about that node is over: it was taken back, or the node has died again.
  void Cleared(const cluster::NodeId& of) { firsts_.erase(of); }

 private:
  struct First {
    NodeNumber by = 0;
    int64_t at_ns = 0;
    std::set<cluster::NodeId> told;  // over the links that it had
  };

  std::set<cluster::NodeId> ListenersOf(NodeNumber by) const;

  const SeenCluster& seen_;
  const DataBook& data_;
  CheckTally& tally_;
  std::map<cluster::NodeId, First> firsts_;  // the first verdict about each node
};

}  // namespace norn::scenarios
