#pragma once
// The checks of a replica that has just been elected: it has a quorum of votes, a copy of the data, and no less of it than others.

#include <cstdint>
#include <map>
#include <vector>

#include "scenarios/testbed/checkers/cluster/copy_book.h"
#include "scenarios/testbed/checkers/cluster/data_book.h"
#include "scenarios/testbed/checkers/cluster/seen_cluster.h"
#include "scenarios/testbed/checkers/cluster/vote_once.h"

namespace norn::scenarios {

// backed_promotions
class BackedPromotions {
 public:
  BackedPromotions(const SeenCluster& seen, const VoteOnce& votes, CheckTallies& tallies)
      : seen_(seen), votes_(votes), tally_(At(tallies, CheckId::kBackedPromotions)) {}

  void Judge(const Sighting& winner);

 private:
  const SeenCluster& seen_;
  const VoteOnce& votes_;
  CheckTally& tally_;
};

// copied_promotions
class CopiedPromotions {
 public:
  CopiedPromotions(const SeenCluster& seen, const CopyBook& copies, CheckTallies& tallies)
      : seen_(seen), copies_(copies), tally_(At(tallies, CheckId::kCopiedPromotions)) {}

  // Called before the book sees the winner as a primary.
  void Judge(NodeNumber winner);

 private:
  const SeenCluster& seen_;
  const CopyBook& copies_;
  CheckTally& tally_;
};

// best_promotions
class BestPromotions {
 public:
  BestPromotions(const SeenCluster& seen, DataBook& data, const Disruptions& disruptions,
                 CheckTallies& tallies)
      : seen_(seen),
        data_(data),
        disruptions_(disruptions),
        tally_(At(tallies, CheckId::kBestPromotions)),
        terms_(seen.size()) {}

  // Notes the term of a node that is up, and whether it leads. Call it regularly.
  void See(NodeNumber node);
  void Judge(NodeNumber winner);

 private:
  // The last primary of a shard that was seen with a lease and a quorum.
  struct Leader {
    NodeNumber node = 0;
    uint64_t term = 0;
    uint32_t deaths = 0;
    Instant seen_at = Instant::Past();
  };

  void Compare(NodeNumber winner, NodeNumber sibling);
  void CompareTerms(NodeNumber winner, const Leader& leader);

  const SeenCluster& seen_;
  DataBook& data_;
  const Disruptions& disruptions_;
  CheckTally& tally_;
  std::vector<uint64_t> terms_;  // of each node's data
  std::map<cluster::ClusterShardId, Leader> leaders_;
};

}  // namespace norn::scenarios
