#include "net/cluster/upstream.h"

#include "engine/base/status.h"
#include "engine/cluster/file/nodes_file.h"
#include "net/cluster/switchover.h"

#include <fmt/format.h>

#include <utility>

namespace norn::net {
namespace {

constexpr std::string_view kOrderInProgress = "-ERR Another REPLICAOF or FAILOVER is in progress.";

}  // namespace

Upstream::Upstream(Node& node, Replication& replication, TlsEndpoint& tls,
                   SlotMigrationHost& cluster, std::function<void()> on_change)
    : node_(node),
      replication_(replication),
      tls_(tls),
      store_(replication.upstream()),
      cluster_(cluster) {
  store_.SetListener(std::move(on_change));
  if (node.state(0).single_server) replication.SetRoleKeeper(*this);
}

// ---- members ----

void Upstream::Lead() {
  if (node_.state(0).single_server) replication_.SuspendLink();  // its link may be saving a record
  const cluster::ClusterNode& self = cluster_.member()->view().self();
  if (self.is_primary() && !self.owns_slots()) {
    store_.Update([](UpstreamRecord& record) { record = {}; }).IgnoreError();  // logged
  }
  if (!is_set()) return replication_.BecomePrimaryOfShard();
  const config::ReplicaOf outside = server();
  replication_.FollowOutside(outside.host, outside.port, "the cluster");
}

void Upstream::Pause() {
  paused_ = node_.state(0).single_server;
  if (paused_) replication_.SuspendLink();
}

// An order may have changed the server just before the pause.
void Upstream::Resume() {
  if (std::exchange(paused_, false) && cluster_.member()->view().self().is_primary()) Lead();
}

std::string Upstream::ShardName() {
  const cluster::RecordedMember& member = cluster_.member();
  return member == nullptr ? "" : member->view().self().shard.str();
}

// ---- orders ----

bool Upstream::Leads() {
  const cluster::RecordedMember& member = cluster_.member();
  return member != nullptr && !member->data().loading &&
         member->view().self().slot_count == kSlotCount && !member->election().paused();
}

std::string Upstream::RefusalOfAddress(const config::ReplicaOf& wanted) {
  if (ParseUpstream(TextOfUpstream(wanted)) != wanted) return "-ERR Invalid master address";
  for (const auto& [id, node] : cluster_.member()->view().nodes()) {
    const cluster::NodeLine line = cluster_.member()->report().LineOf(node);
    const bool same_host = line.ip.str() == wanted.host || line.hostname == wanted.host;
    if (same_host && (line.tcp_port == wanted.port || line.tls_port == wanted.port)) {
      return "-ERR That server is a node of this cluster.";
    }
  }
  return {};
}

std::string Upstream::RefusalOf(const config::ReplicaOf& wanted, bool force) {
  if (!Leads()) {
    return "-ERR REPLICAOF is for the primary that owns all slots. Replicas follow it by CLUSTER "
           "REPLICATE.";
  }
  if (wanted.host.empty()) return force ? "" : replication_.standby().PromotionRefusal();
  if (std::string refusal = RefusalOfAddress(wanted); !refusal.empty()) return refusal;
  if (force || is_set() || !replication_.standby().HasKeys()) return {};  // U3
  return "-ERR REPLICAOF would replace the keys of this shard. To copy another server, FLUSHALL "
         "first, or repeat with FORCE, which sets the keys aside.";
}

std::string Upstream::Order(const ReplicaOfRequest& request) {
  if (std::exchange(ordering_, true)) return std::string(kOrderInProgress);
  const config::ReplicaOf wanted{.host = request.host, .port = request.port};
  std::string reply = RefusalOf(wanted, request.force);
  if (reply.empty()) {
    const absl::Status saved =
        store_.Update([&](UpstreamRecord& record) { record.Retarget(wanted, request.force); });
    if (!saved.ok()) reply = fmt::format("-ERR Could not save the order: {}", MessageOf(saved));
  }
  if (reply.empty()) {
    cluster_.CarryOut();
    reply = Leads() ? replication_.FollowOutside(request.host, request.port, request.who)
                    : "-ERR A failover began meanwhile. Repeat REPLICAOF at the primary.";
  }
  ordering_ = false;
  return reply;
}

std::string Upstream::HandOver(const FailoverRequest& request) {
  if (request.host.empty() || request.force) {
    return "-ERR FAILOVER not allowed in cluster mode, except as FAILOVER TO the endpoint of a "
           "standby, without FORCE.";
  }
  if (!Leads()) return "-ERR FAILOVER TO is for the primary that owns all slots.";
  std::string reply = RefusalOfAddress({.host = request.host, .port = request.port});
  if (!reply.empty()) return reply;
  if (std::exchange(ordering_, true)) return std::string(kOrderInProgress);
  reply = Switchover({node_, tls_, replication_, cluster_, *this}, request).Run();
  ordering_ = false;
  return reply;
}

}  // namespace norn::net
