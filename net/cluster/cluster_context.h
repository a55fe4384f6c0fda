#pragma once
// What the parts of Cluster have in common.
//
// Executor 0.

#include "engine/cluster/flight/recorded_member.h"
#include "engine/node/node.h"
#include "net/cluster/shard_wiring.h"
#include "net/cluster/upstream.h"
#include "net/migration/slot_migration.h"
#include "net/replication/replication.h"

namespace norn::net {

struct ClusterContext {
  ExecutorState& state() const { return node.state(0); }
  const config::Options& options() const { return state().options(); }
  Instant Now() const { return node.env().clock().Now(); }
  WallTime Wall() const { return node.env().clock().Wall(); }

  Node& node;
  Replication& replication;
  ShardWiring& wiring;
  cluster::RecordedMember&
      member;  // null until the node joins the bus, which may be during the load
  SlotMigrations& migrations;
  Upstream& upstream;
  const bool& ended;   // the node is stopping
  const bool& loaded;  // the member has started, and has its data
};

}  // namespace norn::net
