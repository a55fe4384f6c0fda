#pragma once
// The check one_claimant: no two nodes ever claim a slot with the same config epoch, and no node gives slots to a replica.
//
// Two excuses. SETSLOT takes an epoch without asking, and the source may have taken the same unheard (T8 of topology.h). So the two
// shards between which a slot moves key by key may share an epoch for that slot, while the move is open and for one node timeout
// after it: within that time every node has heard from every other. And TAKEOVER takes an epoch without asking, which another member
// of that shard may share until the node has been elected or has yielded.

#include <cstdint>
#include <map>
#include <set>
#include <vector>

#include <string>
#include "scenarios/testbed/checkers/cluster/seen_cluster.h"

namespace norn::scenarios {

struct KeyMove {
  SlotId slot;
  NodeNumber source = 0;
  NodeNumber target = 0;
};

class OneClaimant {
 public:
  OneClaimant(const SeenCluster& seen, CheckTallies& tallies)
      : seen_(seen), tally_(At(tallies, CheckId::kOneClaimant)), owners_(seen.size()) {}

  // `assigned`: slots that an operator has just given to a node, whichever node had them.
  void See(const Sighting& sighting, const cluster::SlotSet& assigned);
  // An operator opens the slot at these two primaries, for the first time or again.
  void MoveOpens(const KeyMove& move);
  // The slot is open at no primary any more.
  void MoveCloses(SlotId slot);

  // Call before See.
  void TookOverWithoutVotes(NodeNumber node) { unelected_.insert(node); }

 private:
  using Shards = std::set<cluster::ClusterShardId>;
  // What one node saw of another at the last look.
  struct Owner {
    uint32_t slots = 0;
    uint64_t epoch = 0;
    bool was_primary = false;
  };
  // All that a node ever claimed with one epoch.
  struct Claim {
    cluster::ClusterShardId shard;
    cluster::SlotSet slots;
    std::string cluster_name;
    bool unelected = false;
  };

  void JudgeOwners(const Sighting& sighting);
  void JudgeClaim(const Sighting& sighting, const cluster::SlotSet& assigned);
  cluster::SlotSet PresentClaim(const cluster::NodeId& id, uint64_t epoch) const;
  bool MovedSince(const cluster::SlotSet& slots, const Shards& ends, int64_t since_ns) const;

  const SeenCluster& seen_;
  CheckTally& tally_;
  std::set<NodeNumber> unelected_;
  std::vector<std::map<cluster::NodeId, Owner>> owners_;         // by the node that sees them
  std::map<uint64_t, std::map<cluster::NodeId, Claim>> claims_;  // by epoch
  // When the last move of a slot between two shards was closed; kNeverNs: it is open.
  std::map<SlotId, std::map<Shards, int64_t>> closed_ns_;
};

}  // namespace norn::scenarios
