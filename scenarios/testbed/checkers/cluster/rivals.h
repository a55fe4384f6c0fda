#pragma once
// The checks of two primaries that claim one slot at the same time: only one may write, and a tie goes to the one with more data.

#include <map>
#include <utility>
#include <vector>

#include "scenarios/testbed/checkers/cluster/seen_cluster.h"

namespace norn::scenarios {

using Rivals = std::vector<std::pair<NodeNumber, NodeNumber>>;

// Returns the pairs of live primaries that both claim some slot outside `assigned`, the lower number first.
Rivals FindRivals(const SeenCluster& seen, const cluster::SlotSet& assigned);

// one_writer, as far as an instant shows it; write_order.h checks the replies.
class OneWriter {
 public:
  OneWriter(const SeenCluster& seen, const Disruptions& disruptions, CheckTallies& tallies)
      : seen_(seen), disruptions_(disruptions), tally_(At(tallies, CheckId::kOneWriter)) {}

  void Judge(const Rivals& rivals);

 private:
  bool MayOutlastClose(NodeNumber former) const;

  const SeenCluster& seen_;
  const Disruptions& disruptions_;
  CheckTally& tally_;
};

// ties_go_to_data
class TiesGoToData {
 public:
  TiesGoToData(const SeenCluster& seen, CheckTallies& tallies)
      : seen_(seen), tally_(At(tallies, CheckId::kTiesGoToData)) {}

  // Called when any node has changed.
  void See(const Rivals& rivals);
  void Died(NodeNumber node);

 private:
  // One of two primaries of a shard with one epoch, and what it had when they were first seen so.
  struct Equal {
    NodeNumber node = 0;
    cluster::History had;
  };

  Equal EqualOf(NodeNumber node) const;
  void Judge(const Equal& winner, const Equal& loser);

  const SeenCluster& seen_;
  CheckTally& tally_;
  std::map<std::pair<NodeNumber, NodeNumber>, std::pair<Equal, Equal>> ties_;
};

}  // namespace norn::scenarios
