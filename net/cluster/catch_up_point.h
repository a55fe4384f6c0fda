#pragma once
// CatchUpPoint: tells when a replica that has resumed under a new primary has data of that primary's term.
//
// Such a replica may still lack writes from before the term. If it named the term already, it would be elected over a member of the
// earlier term that has them (V4 of engine/cluster/vote/voter.h). PSYNC does not tell where the term begins, so the replica first reaches an
// offset that it has heard from the primary. A full copy is of the term at once.
//
// Executor 0.

#include <algorithm>
#include <limits>

#include "engine/cluster/view/topology.h"
#include "engine/replication/lineage.h"

namespace norn::net {

class CatchUpPoint {
 public:
  // Call whenever the member is told about the data. `synced`: the link to the present primary has been up.
  bool IsReached(const cluster::Topology& view, const Lineage& lineage, bool synced,
                 StreamOffset offset) {
    const cluster::ClusterNode* const primary = view.Find(view.self().primary);
    if (!synced || primary_ != view.self().primary) point_ = kUnknown;
    primary_ = view.self().primary;
    const bool resumed = primary != nullptr && lineage.second_end() >= 0;
    if (synced) point_ = std::min(point_, resumed ? primary->offset : 0);
    pending_ = synced && offset < point_;
    return synced && !pending_;
  }

  // Tells whether the replica was behind the point at the last call.
  bool pending() const { return pending_; }

 private:
  static constexpr StreamOffset kUnknown = std::numeric_limits<StreamOffset>::max();

  cluster::NodeId primary_;
  StreamOffset point_ = kUnknown;
  bool pending_ = false;
};

}  // namespace norn::net
