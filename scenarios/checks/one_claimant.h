#pragma once
// The check one_claimant: no two nodes ever claim a slot with the same config epoch, and no node gives slots to a replica.

#include <cstdint>
#include <map>
#include <vector>

#include "scenarios/checks/seen_cluster.h"
#include "scenarios/history/reigns.h"

namespace norn::scenarios {

class OneClaimant {
 public:
  OneClaimant(const SeenCluster& seen, const Reigns& reigns, CheckTallies& tallies)
      : seen_(seen),
        reigns_(reigns),
        tally_(At(tallies, CheckId::kOneClaimant)),
        owners_(seen.size()) {}

  void See(const Sighting& sighting);

 private:
  // What one node saw of another at the last look.
  struct Owner {
    uint32_t slots = 0;
    uint64_t epoch = 0;
    bool was_primary = false;
  };

  void JudgeOwners(const Sighting& sighting);
  void JudgeClaim(NodeNumber node);
  bool SharesOnlyByKeyMove(NodeNumber node, const cluster::NodeId& other,
                           cluster::SlotSet slots) const;

  const SeenCluster& seen_;
  const Reigns& reigns_;
  CheckTally& tally_;
  std::vector<std::map<cluster::NodeId, Owner>> owners_;  // by the node that sees them
  // By epoch: the nodes that ever claimed slots with it.
  std::map<uint64_t, std::map<cluster::NodeId, cluster::SlotSet>> claims_;
};

}  // namespace norn::scenarios
