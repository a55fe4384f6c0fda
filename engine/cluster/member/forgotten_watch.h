#pragma once
// ForgottenWatch: decides whether the cluster has forgotten this node. Nobody tells a node of a CLUSTER FORGET. The node learns of it
// from the answers to its pings, since a stranger gets a heartbeat without a shard id. A node that has just joined gets such answers
// too, until gossip has introduced it.
//
// Pure; executor 0.

#include <cstdint>
#include <optional>
#include <set>

#include "engine/base/time.h"
#include "engine/cluster/view/failure_detector.h"
#include "engine/cluster/view/topology.h"

namespace norn::cluster {

class ForgottenWatch {
 public:
  // Gossip has introduced a new node to most voters within this time.
  static constexpr Duration kIntroductionMax = Duration::Seconds(2);

  // Takes a full heartbeat of a norn node.
  void OnHeartbeat(const NodeId& from, bool knows_this_node);
  // Call it at each step.
  void Update(const Topology& view, const FailureDetector& detector, Instant now);

  // The listed nodes that answered this node as a stranger when they were last heard.
  const std::set<NodeId>& unaware() const { return unaware_; }
  // A voter that does not know this node; empty if there is none.
  const NodeId& unaware_voter() const { return unaware_voter_; }
  // Tells whether, for kIntroductionMax, the voters that do not know this node have had more votes than the other voters that it hears.
  bool IsForgotten(Instant now) const {
    return outvoted_since_ && now - *outvoted_since_ >= kIntroductionMax;
  }

 private:
  friend struct StateFields;

  std::set<NodeId> unaware_;
  NodeId unaware_voter_;
  std::optional<Instant> outvoted_since_;
};

}  // namespace norn::cluster
