#pragma once
// Decides from the true state whether a cluster is able to serve, whichever faults last. It is able if some nodes
//
//   A1  run and all reach each other, and every other primary with slots is down, paused or cut off from all of them;
//   A2  have a quorum of the votes;
//   A3  include, for each shard with slots, imports or replicas, its primary or a replica that may be elected, and min-sync-replicas more;
//
// and no setting or order refuses writes. Once the same nodes have been able for the time of costs.md, every slot must take writes.
// Where the state is unclear the cluster counts as unable, and only outage_book.h applies.

#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "scenarios/drills/script/stage.h"

namespace norn::scenarios::drills {

class AvailabilityChecker {
 public:
  explicit AvailabilityChecker(Stage& stage);

  // Reads the true state, and sets Stage::able_at. Call several times a second.
  void Look();
  // Returns from when on every slot must take writes; Never() while the cluster is unable.
  Instant due() const;
  // Names the nodes that make it able.
  std::string Describe() const;

 private:
  // What earlier looks have shown of one node.
  struct NodeRecord {
    uint32_t life = 0;
    int64_t offset = 0;
    Instant connected_at = Instant::Past();
    // Since when it is connected together with its primary. Past(): since the first look.
    Instant with_primary_since = Instant::Past();
    Instant replicated_at = Instant::Past();
  };

  const NodeView& ViewOf(size_t node) const { return *site_.host(node).view(); }
  bool IsConnected(const cluster::NodeId& id) const;
  void Record(size_t node);
  bool OrdersAllowWrites() const;
  bool OtherPrimariesAreOut() const;
  bool HasQuorum();
  std::set<cluster::ClusterShardId> ShardsThatNeedAPrimary() const;
  bool ShardIsAble(const cluster::ClusterShardId& shard) const;
  bool MayLead(size_t node) const;

  Stage& stage_;
  Site& site_;
  const bool applies_;
  std::vector<NodeRecord> records_;
  std::vector<size_t> connected_;
  std::vector<std::pair<size_t, uint32_t>> able_lives_;  // connected_ with their lives
  Instant able_since_ = Instant::Never();
  bool was_fault_tolerant_ = false;  // before the first fault it could do without any one voter
};

}  // namespace norn::scenarios::drills
