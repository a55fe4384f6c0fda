#pragma once
// What a shutdown (shutdown.h) asks of the cluster that its node leaves. Implemented in net/cluster; the rules are in
// engine/cluster/member/planned_stop.h.
//
// Executor 0. No call parks.

#include "engine/base/time.h"
#include "engine/session/replica_facts.h"

namespace norn {

class ClusterExit {
 public:
  virtual ~ClusterExit() = default;

  // This node is a primary with slots.
  virtual bool OwnsSlots() = 0;
  // Tells the other nodes, and hands the shard over until `until`. `failover`: also in a cluster with nodes of Valkey.
  virtual void Begin(Instant until, bool failover) = 0;
  // The shard or the cluster would be worse off if this node ended now.
  virtual bool IsNeeded() = 0;
  // Tells whether writes should stay paused for that replica: it may be alive, and still follows this node.
  virtual bool Awaits(const ReplicaFacts& replica) = 0;
  // Orders a replica of Valkey 9 that has the whole stream to take over. Requires: writes are held.
  virtual void OrderValkeyFailover() = 0;
  // Replicas have got all that they will get.
  virtual void End() = 0;
  // The node serves on.
  virtual void CallOff() = 0;
};

}  // namespace norn
