#pragma once
// Carries a shutdown (engine/node/shutdown.h) to the member (engine/cluster/member/planned_stop.h), and its progress back.
//
// Executor 0.

#include "engine/cluster/flight/recorded_member.h"
#include "engine/node/cluster_exit.h"
#include "engine/node/node.h"
#include "net/cluster/cluster_view.h"
#include "net/replication/replication.h"

namespace norn::net {

class StopCarrier : public ClusterExit {
 public:
  StopCarrier(Node& node, ClusterView& cluster, Replication& replication)
      : node_(node), cluster_(cluster), replication_(replication) {}

  bool OwnsSlots() override;
  void Begin(Instant until, bool failover) override;
  bool IsNeeded() override;
  bool Awaits(const ReplicaFacts& replica) override;
  void OrderValkeyFailover() override;
  void End() override { Enter(cluster::StopPhase::kEnding, Instant::Past()); }
  void CallOff() override { Enter(cluster::StopPhase::kNone, Instant::Past()); }

 private:
  void Enter(cluster::StopPhase phase, Instant until);
  // Returns null if no node that follows this one has the replica's address.
  const cluster::ClusterNode* NodeOf(const ReplicaFacts& replica);
  bool started() { return cluster_.started_member() != nullptr; }
  const cluster::Topology& view() { return cluster_.member()->view(); }
  Instant Now() { return node_.env().clock().Now(); }

  Node& node_;
  ClusterView& cluster_;
  Replication& replication_;
  Instant replica_seen_at_;  // when a replica was last connected, or the stop began
};

}  // namespace norn::net
