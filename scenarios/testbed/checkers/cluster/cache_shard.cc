#include "scenarios/testbed/checkers/cluster/cache_shard.h"

#include <algorithm>
#include <string>

namespace norn::scenarios {
namespace {

bool HasSnapshotFile(const ServerHost& host) { return host.disk().Exists("dump.rdb"); }

// Tells whether all nodes replicate asynchronously, and no step has changed that or their persistence.
// The fault of a disk counts only in the shard of `member`.
bool CacheRulesApply(const SeenCluster& seen, const Disruptions& disruptions, NodeNumber member) {
  for (NodeNumber node = 0; node < seen.size(); ++node) {
    const std::string sync_replicas = seen.host(node).Option("target-sync-replicas");
    if (!sync_replicas.empty() && sync_replicas != "0") return false;
  }
  const auto changes_rules = [&](const Disruption& one) {
    const bool is_foreign_disk =
        one.Has(cost::kSlow) && one.shard != seen[member].shard &&
        seen[static_cast<NodeNumber>(one.node)].shard != seen[member].shard;
    return one.Has(cost::kPromise) || (one.Has(cost::kFiles) && !is_foreign_disk);
  };
  return std::ranges::none_of(disruptions, changes_rules);
}

// The replica may follow a node that has since been demoted, or not have heard of a later primary.
bool PrimaryHasSnapshot(const SeenCluster& seen, NodeNumber replica) {
  for (NodeNumber member = 0; member < seen.size(); ++member) {
    const bool is_primary =
        seen[member].id == seen.view(replica)->self().primary ||
        (seen[member].primary_with_slots && seen[member].shard == seen[replica].shard);
    if (is_primary && HasSnapshotFile(seen.host(member))) return true;
  }
  return false;
}

}  // namespace

bool KeepsFiles(const ServerHost& host) {
  return host.Option("appendonly") == "yes" || !host.Option("save").empty();
}

bool IsInCache(const SeenCluster& seen, const Disruptions& disruptions, NodeNumber node) {
  if (!CacheRulesApply(seen, disruptions, node)) return false;
  for (NodeNumber member = 0; member < seen.size(); ++member) {
    if (seen[member].shard == seen[node].shard && KeepsFiles(seen.host(member))) return false;
  }
  return true;
}

bool MustLeadEmpty(const SeenCluster& seen, const Disruptions& disruptions, NodeNumber node) {
  if (!seen.Runs(node)) return false;
  for (NodeNumber member = 0; member < seen.size(); ++member) {
    if (seen[member].shard != seen[node].shard || seen.view(member) == nullptr) continue;
    if (seen.view(member)->self().history.has_data) return false;
  }
  // After CLUSTER REPLICATE, FORGET or RESET, a node may never have heard the members of its shard.
  if (AnyAppliesSince(disruptions, cost::kMending | cost::kRuin, Instant::Past())) return false;
  const cluster::ClusterNode& self = seen.view(node)->self();
  if (self.is_primary()) return self.owns_slots() && CacheRulesApply(seen, disruptions, node);
  const ServerHost& host = seen.host(node);
  return host.Option("cluster-replica-no-failover") != "yes" &&
         IsInCache(seen, disruptions, node) &&
         (host.Option("cluster-replica-validity-factor") == "0" || !PrimaryHasSnapshot(seen, node));
}

bool HasLeftoverSnapshot(const SeenCluster& seen, const Disruptions& disruptions, NodeNumber node) {
  const ServerHost& host = seen.host(node);
  const NodeView* const view = seen.view(node);
  if (view == nullptr || view->self().is_primary() || host.deaths() == 0) return false;
  return host.data().offset == seen[node].born_offset && !KeepsFiles(host) &&
         HasSnapshotFile(host) && CacheRulesApply(seen, disruptions, node);
}

}  // namespace norn::scenarios
