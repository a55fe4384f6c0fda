#pragma once
// The checks of a replica that has just been elected: it has a quorum of votes, a copy of the data, and no less of it than others.

#include <cstdint>
#include <vector>

#include <algorithm>
#include "scenarios/testbed/checkers/cluster/copy_book.h"
#include "scenarios/testbed/checkers/cluster/data_book.h"
#include "scenarios/testbed/checkers/cluster/loss_book.h"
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

// best_promotions. Notes in `losses` a winner that outlived later data.
class BestPromotions {
 public:
  BestPromotions(const SeenCluster& seen, DataBook& data, LossBook& losses, CheckTallies& tallies)
      : seen_(seen),
        data_(data),
        losses_(losses),
        tally_(At(tallies, CheckId::kBestPromotions)),
        died_in_reign_(seen.size()) {}

  void Judge(NodeNumber winner);
  // Called while the book still has the node's data.
  void Died(NodeNumber node) {
    died_in_reign_[node] = std::max(died_in_reign_[node], data_.PlaceOf(node).reign);
  }

 private:
  void Compare(NodeNumber winner, NodeNumber sibling);

  const SeenCluster& seen_;
  DataBook& data_;
  LossBook& losses_;
  CheckTally& tally_;
  std::vector<uint64_t> died_in_reign_;  // of each node's data
};

}  // namespace norn::scenarios
