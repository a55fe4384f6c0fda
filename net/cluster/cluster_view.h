#pragma once
// ClusterView: what the rest of a node may ask of its cluster. It keeps Cluster's parts, and their headers, away from its users.
//
// Executor 0, but for the calls of ClusterControl and peers().

#include "engine/cluster/member/member.h"
#include "engine/command/cluster_control.h"
#include "net/peer/directory.h"

namespace norn::cluster {
class RecordedMember;
}

namespace norn::net {

class SlotMigrations;

// The role that the controller has given to a node without data.
struct NodeDuty {
  bool witness = false;  // as by cluster-witness
  bool retired = false;  // it refuses every role, as by endpoint-only
};

class ClusterView : public ClusterControl {
 public:
  // Null until the cluster has started.
  virtual const cluster::Member* started_member() const = 0;
  // Requires that it has started. The reference may dangle after the fiber parks.
  const cluster::Topology& view() const { return started_member()->view(); }
  virtual PeerDirectory& peers() = 0;
  virtual SlotMigrations& migrations() = 0;

  // For inputs to the member. Call Pump after them.
  virtual cluster::RecordedMember& member() = 0;
  // Begins to carry out what the member asks for.
  virtual void Pump() = 0;
  // Requires, for any duty: this node has no slots, no primary and no replica.
  virtual void SetDuty(NodeDuty duty) = 0;
};

}  // namespace norn::net
