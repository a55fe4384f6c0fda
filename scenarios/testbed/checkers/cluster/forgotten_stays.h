#pragma once
// The check forgotten_stays: a forgotten node returns to a view only after its time, or by an order (forgotten_book.h).

#include <cstdint>
#include <vector>

#include "scenarios/testbed/checkers/cluster/forgotten_book.h"
#include "scenarios/testbed/checkers/cluster/seen_cluster.h"

namespace norn::scenarios {

class ForgottenStays {
 public:
  ForgottenStays(const SeenCluster& seen, CheckTallies& tallies)
      : seen_(seen), tally_(At(tallies, CheckId::kForgottenStays)), versions_(seen.size()) {}

  void See(const Sighting& sighting);
  void MayMeet(NodeNumber node, const cluster::NodeId& id) { book_.MayMeet(node, id); }
  void Died(NodeNumber node) { book_.Died(node); }

 private:
  const SeenCluster& seen_;
  CheckTally& tally_;
  std::vector<uint64_t> versions_;  // of each node's membership, at the last look
  ForgottenBook book_;
};

}  // namespace norn::scenarios
