#include "net/cluster/sync_default.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "engine/cluster/names/features.h"
#include "engine/config/durability.h"
#include "engine/fiber/spawn.h"

namespace norn::net {
namespace {

// A node that is known from gossip has answered by then, if it runs.
constexpr Duration kUnknownNodePatience = Duration::Millis(500);

}  // namespace

void SyncDefault::Start(const std::optional<cluster::NodesFile>& file, bool has_live_set) {
  if (config::FollowsSyncDefault(context_.options()) && file && file->nodes.size() > 1 &&
      !has_live_set) {
    context_.node.SetSyncDefault(false);
  }
}

bool SyncDefault::IsRefused() const {
  const config::Options& options = context_.options();
  return options.target_sync_replicas == 0 && !config::FollowsSyncDefault(options);
}

std::optional<SyncDefault::Obstacle> SyncDefault::FindObstacle() const {
  const cluster::Topology& view = context_.member->view();
  std::optional<Obstacle> unheard;
  for (const cluster::ClusterNode* node : view.in_order()) {
    if (node == &view.self()) continue;
    const bool has_reported = node->offset_at != Instant::Past();
    const bool is_member = node->shard == view.self().shard;
    const bool is_old = node->told.norn_level < cluster::kProcessIdsLevel;
    if (has_reported && is_old)
      return Obstacle{node->told.norn_level == 0 ? "other-server" : "old-release", node->id};
    if (is_member && node->data.refuses_sync) return Obstacle{"option-off", node->id};
    if (!has_reported && (is_old || is_member)) unheard = Obstacle{"silent", node->id, false};
  }
  return unheard;
}

void SyncDefault::Tick() {
  if (is_switching_ || !config::FollowsSyncDefault(context_.options())) return;
  const Instant now = context_.Now();
  const bool is_on = context_.options().target_sync_replicas != 0;
  const std::optional<Obstacle> obstacle = FindObstacle();
  const bool is_blocked = obstacle && !context_.member->election().AllKnowSets();
  blocked_since_ = is_blocked ? std::min(blocked_since_, now) : Instant::Never();
  const bool has_waited = is_blocked && now - blocked_since_ >= kUnknownNodePatience;
  const bool wanted = !obstacle || (is_on && !obstacle->is_certain && !has_waited);
  Log(wanted ? std::nullopt : obstacle);
  if (wanted == is_on) return;
  is_switching_ = true;
  SpawnFiber(context_.node.env().executor(), [this, wanted] {
    if (!context_.ended) context_.node.SetSyncDefault(wanted);
    is_switching_ = false;
  });
}

void SyncDefault::Log(const std::optional<Obstacle>& obstacle) {
  // Each start hears the others within a moment.
  if (obstacle && !obstacle->is_certain && context_.options().target_sync_replicas == 0) return;
  const cluster::NodeId node = obstacle ? obstacle->node : cluster::NodeId();
  if (std::exchange(logged_node_, node) == node) return;
  if (!obstacle) {
    return context_.state().log.Notice(
        "Replication is synchronous by default from now on: all nodes allow it.");
  }
  const std::string_view why = obstacle->reason == "other-server"  ? "runs Valkey or Redis"
                               : obstacle->reason == "old-release" ? "runs norn 0.7.0"
                               : obstacle->reason == "option-off"  ? "has target-sync-replicas 0"
                                                                   : "has not told its release";
  context_.state().log.Warning(
      "Replication is asynchronous, so a failover can lose acknowledged writes: node {} {}.",
      node.view(), why);
}

std::string SyncDefault::Info() const {
  const config::Options& options = context_.options();
  if (options.target_sync_replicas != 0) return "";
  if (!config::FollowsSyncDefault(options)) {
    const std::string_view cause = config::OptionAgainstSync(options);
    const bool is_set = cause.empty() || config::IsSyncTargetSet(options);
    return fmt::format("cluster_sync_off_by:{}\r\n", is_set ? "target-sync-replicas" : cause);
  }
  const std::optional<Obstacle> obstacle = FindObstacle();
  if (!obstacle) return "";
  return fmt::format("cluster_sync_off_by:{}\r\ncluster_sync_off_by_node:{}\r\n", obstacle->reason,
                     obstacle->node.view());
}

}  // namespace norn::net
