#pragma once
// ClusterHooks: everything that replication asks of the node's cluster, and tells it. The defaults are those of a standalone server.
//
// Executor 0. No hook may park.

#include "engine/replication/host.h"
#include "engine/replication/replica_table.h"

namespace norn::net {

class PeerDirectory;

class ClusterHooks {
 public:
  virtual ~ClusterHooks() = default;

  // ---- questions ----

  // Tells whether this primary leads a shard, and so has data to give to replicas.
  virtual bool LeadsShard() { return true; }
  // Tell whether a replica may continue in this node's stream, or have its data replaced by this node's.
  virtual bool MayGiveResume() { return true; }
  virtual bool MayGiveFullSync() { return true; }
  // Tells whether this node serves replicas while its own link is down: it is the primary of a standby, and has its data.
  virtual bool ServesWithoutLink() { return false; }
  // Tells whether this replica may drop its data to make room for a full sync (NodeReplication::DropHooks::may_drop).
  virtual bool MayDropData() { return true; }
  // Returns the other nodes of the cluster.
  virtual PeerDirectory* Peers() { return nullptr; }

  // ---- events ----

  // This node has become a primary, and has not taken a write yet.
  virtual void OnPromoted() {}
  // This primary has taken its first write since a replica disconnected.
  virtual void OnReplicaGap() {}
  // A full sync replaces this replica's data at this moment.
  virtual void OnFullSync(const LoadedSnapshot& /*snapshot*/) {}
  // A member has accepted this replica's partial resync. `new_id`: that member has restarted or was promoted since the last byte.
  virtual void OnResumed(bool /*new_id*/) {}
  // CONFIG RESETSTAT.
  virtual void OnResetStats() {}
};

}  // namespace norn::net
