// A shutdown's questions to the cluster.

#include "net/cluster/stop_carrier.h"

#include <algorithm>
#include <vector>

#include "engine/cluster/member/successors.h"

namespace norn::net {
namespace {

// A replica that is alive connects within this time, unless something keeps it from doing so.
constexpr Duration kReplicaConnects = Duration::Seconds(2);
constexpr int32_t kValkey9 = 9 << 16;

}  // namespace

bool StopCarrier::OwnsSlots() { return started() && view().HoldsSlots(view().self()); }

void StopCarrier::Begin(Instant until, bool failover) {
  if (!started()) return;
  replica_seen_at_ = Now();
  const bool waits = failover || view().voters().electorate().norn_rules;
  Enter(cluster::StopPhase::kLeaving, waits ? until : Instant::Past());
}

void StopCarrier::Enter(cluster::StopPhase phase, Instant until) {
  if (!started()) return;
  cluster_.member().Do(cluster::input::Stop{.phase = phase, .until = until, .now = Now()});
  cluster_.Pump();
}

bool StopCarrier::IsNeeded() {
  if (!started()) return false;
  if (!replication_.stream().replicas().empty()) replica_seen_at_ = Now();
  const cluster::StopWait wait = cluster_.member()->stop().Awaited(Now());
  if (wait == cluster::StopWait::kReplica) return Now() - replica_seen_at_ < kReplicaConnects;
  return wait != cluster::StopWait::kNothing;
}

// Not by shard: a new replica of Valkey may still announce the shard id that it had before.
const cluster::ClusterNode* StopCarrier::NodeOf(const ReplicaFacts& replica) {
  for (const cluster::ClusterNode* node : view().ReplicasOf(view().self().id)) {
    const cluster::NodeEndpoint& at = node->endpoint;
    const bool same_port =
        at.port == replica.listening_port || at.tls_port == replica.listening_port;
    if (at.ip == replica.ip() && same_port) return node;
  }
  return nullptr;
}

bool StopCarrier::Awaits(const ReplicaFacts& replica) {
  if (!started()) return true;
  const cluster::ClusterNode& self = view().self();
  const bool is_tool = replica.listening_port == 0;
  if (is_tool) return true;
  if (!self.is_primary()) return false;
  const auto failed = [](const cluster::ClusterNode* node) {
    return node->health == cluster::Health::kFailed;
  };
  if (const cluster::ClusterNode* node = NodeOf(replica)) return !failed(node);
  // Behind a translated address it may be any of them.
  const std::vector<const cluster::ClusterNode*> replicas = view().ReplicasOf(self.id);
  return replicas.empty() || !std::ranges::all_of(replicas, failed);
}

// All replicas get the order, and only Valkey 9 and norn can read it.
void StopCarrier::OrderValkeyFailover() {
  if (!OwnsSlots()) return;
  const PrimaryStream& stream = replication_.stream();
  std::vector<const cluster::ClusterNode*> ready;
  bool all_read_it = true;
  for (const auto& [id, replica] : stream.replicas().all()) {
    const cluster::ClusterNode* const node = NodeOf(replica.facts);
    const bool valkey = node != nullptr && node->told.norn_level == 0;
    all_read_it &= valkey && replica.facts.version >= kValkey9;
    if (valkey && replica.acked == stream.offset() && !node->told.no_failover)
      ready.push_back(node);
  }
  const auto zone_of = [this](const cluster::ClusterNode& node) {
    return cluster_.member()->report().ZoneOf(node);
  };
  const std::vector<const cluster::ClusterNode*> ranked =
      cluster::RankSuccessors(view(), view().self(), {}, zone_of, Now());
  const auto best = std::ranges::find_first_of(ranked, ready);
  const cluster::ClusterNode* const successor = best == ranked.end() ? nullptr : *best;
  env::Logger& log = node_.state(0).log;
  if (successor == nullptr || !all_read_it) {
    return log.Warning("No replica takes over before the shutdown.");
  }
  log.Notice("Ordering replica {} to take over after the shutdown.", successor->id.view());
  const std::string_view args[] = {"CLUSTER", "FAILOVER", "FORCE", "REPLICAID",
                                   successor->id.view()};
  replication_.AppendOrder(args);
}

}  // namespace norn::net
