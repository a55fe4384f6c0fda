#include "engine/cluster/member/spare_replicas.h"

#include <algorithm>
#include <map>

namespace norn::cluster {
namespace {

constexpr Duration kLookEvery = Duration::Seconds(1);
constexpr Duration kPatience = Duration::Seconds(5);

// Where no primary may fail over either, the operator promotes replicas by hand, and each of them counts.
bool HasAutomaticFailover(const Topology& view) {
  return std::ranges::any_of(view.in_order(), [](const ClusterNode* node) {
    return node->owns_slots() && !node->told.no_failover;
  });
}

}  // namespace

NodeId SpareReplicas::Step(Instant now) {
  if (now < look_at_) return {};
  look_at_ = now + kLookEvery;
  const bool may = context_.options.allow_replica_migration && !context_.self().is_primary() &&
                   context_.view->health().state().ok;
  const NodeId orphan = may ? OrphanToAdopt() : NodeId();
  if (orphan.empty()) {
    orphan_since_ = Instant::Never();
    return {};
  }
  if (orphan_since_ == Instant::Never()) orphan_since_ = now;
  if (now - orphan_since_ < kPatience || context_.election->manual_running()) return {};
  orphan_since_ = Instant::Never();
  return orphan;
}

NodeId SpareReplicas::OrphanToAdopt() const {
  const ClusterNode& self = context_.self();
  const auto& siblings = context_.view->MembersOf(self.shard);
  if (siblings.size() <= context_.options.migration_barrier + 1) {
    return {};  // the usual case, cheaply
  }
  struct Shard {
    uint32_t working = 0;
    NodeId first;  // the working replica with the smallest id
  };
  std::map<NodeId, Shard> shards;
  const bool skips_copies = HasAutomaticFailover(*context_.view);
  for (const auto& [id, node] : context_.view->nodes()) {
    if (node.is_primary()) {
      shards.try_emplace(id);
    } else if (node.health == Health::kUp && !(skips_copies && node.is_read_only_copy())) {
      Shard& shard = shards[node.primary];
      if (shard.working++ == 0) shard.first = id;
    }
  }
  if (shards[self.primary].working <= context_.options.migration_barrier) return {};
  uint32_t most = 0;
  NodeId orphan;
  for (const auto& [id, shard] : shards) {
    const ClusterNode* primary = context_.view->Find(id);
    if (primary == nullptr || primary->health == Health::kFailed) continue;
    most = std::max(most, shard.working);
    const bool lonely = shard.working == 0 && primary->owns_slots() && primary->has_spare_claim;
    if (lonely && orphan.empty()) orphan = id;
  }
  if (orphan.empty() || shards[self.primary].working < most) return {};
  NodeId chosen;
  for (const auto& [id, shard] : shards) {
    if (shard.working == most && (chosen.empty() || shard.first < chosen)) chosen = shard.first;
  }
  return chosen == self.id ? orphan : NodeId();
}

}  // namespace norn::cluster
