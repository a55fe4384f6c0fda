#pragma once
// The server outside the cluster that a shard with cluster-single-shard copies until it is promoted: a running server that moves over, or
// the endpoint of the shard whose standby this one is. The shard's primary is that server's replica, and its own replicas are chained
// behind it.
//
// The problem. Whichever member leads must go on copying, also after a restart. But a member that has writes from after the promotion
// must never copy that server again: it would lose them.
//
// The design. Each member keeps an UpstreamRecord in a file beside nodes.conf, and it travels with the data.
//
//   U1  A replica asks its primary on each link (REPLCONF UPSTREAM), and saves the answer before it takes any data.
//   U2  A primary saves a change, and closes every link that has asked, before its role changes.
//   U3  Without FORCE, only a shard without keys may begin to copy. So a Sentinel that still knows the primary as a replica cannot
//       demote it.
//
// Executor 0.

#include "absl/status/status.h"
#include "engine/config/options.h"
#include "engine/node/node.h"
#include "net/migration/migration_context.h"
#include "net/replication/replication.h"

#include <functional>
#include <string>

namespace norn::net {

class Upstream final : private RoleKeeper {
 public:
  // `on_change`: server() is another one. It must not park.
  Upstream(Node& node, Replication& replication, TlsEndpoint& tls, SlotMigrationHost& cluster,
           std::function<void()> on_change);

  // UpstreamStore::Load
  absl::Status Load() { return store_.Load(); }

  const config::ReplicaOf& server() const { return store_.record().server; }
  bool is_set() const { return !server().host.empty(); }
  // Tells whether this node is the primary that owns all slots, and is not handing them to a replica.
  bool Leads();

  // This node is a primary: it takes writes, or copies the server. Without slots it forgets the server. Parks.
  void Lead();
  // Between these two a planned failover holds the stream still, so that the successor can reach its end. Both park.
  void Pause();
  void Resume();

 private:
  // ---- RoleKeeper ----
  std::string Order(const ReplicaOfRequest& request) override;
  std::string HandOver(const FailoverRequest& request) override;
  std::string ShardName() override;

  // Return why the order cannot be carried out now; empty: it can. The second parks.
  std::string RefusalOfAddress(const config::ReplicaOf& wanted);
  std::string RefusalOf(const config::ReplicaOf& wanted, bool force);

  Node& node_;
  Replication& replication_;
  TlsEndpoint& tls_;
  UpstreamStore& store_;
  SlotMigrationHost& cluster_;
  bool ordering_ = false;
  bool paused_ = false;
};

}  // namespace norn::net
