#include "net/cluster/cluster_sync.h"

#include <fmt/format.h>

#include <algorithm>

#include "engine/cluster/file/norn_memory.h"
#include "engine/config/durability.h"

namespace norn::net {
namespace {

using FenceRefusal = cluster::WriteFence::Refusal;

// A failed member stays in the set until the voters have removed it, or for good if min-sync-replicas needs it.
int64_t CountReplicasUp(const cluster::Topology& view, const cluster::SyncSet& set) {
  return std::ranges::count_if(set.members, [&view](const cluster::SyncMember& member) {
    const cluster::ClusterNode* const node = view.Find(member.node);
    return node != nullptr && !node->is_primary() && node->health == cluster::Health::kUp;
  });
}

}  // namespace

absl::Status ClusterSync::Prepare(const std::optional<cluster::NodesFile>& file) {
  const bool has_live_set = file && cluster::HasLiveSet(*file);
  default_.Start(file, has_live_set);
  // With the option off, a node still needs its data id to end the set that its shard has.
  const bool needed = context_.options().target_sync_replicas != 0 || has_live_set;
  return needed ? context_.replication.sync().Enable(/*at_start=*/true) : absl::OkStatus();
}

absl::Status ClusterSync::Switch(const config::Options& after) {
  if (after.target_sync_replicas == 0 || context_.options().target_sync_replicas != 0) {
    return absl::OkStatus();
  }
  if (!context_.loaded) return absl::UnavailableError("the node is still starting");
  if (!context_.member->election().AllKnowSets()) {
    return absl::FailedPreconditionError(
        "synchronous replication needs every node of the cluster to be norn");
  }
  return context_.replication.sync().Enable(/*at_start=*/false);
}

bool ClusterSync::Imports() {
  return !context_.member->slots().importing().empty() ||
         !context_.migrations.imports().importing().empty();
}

std::optional<cluster::SyncFacts> ClusterSync::Facts() {
  if (!context_.replication.sync().enabled()) return std::nullopt;
  cluster::SyncFacts facts = context_.replication.sync().Facts();
  // A primary that copies an outside server ends its set.
  const bool is_primary = context_.member->view().self().is_primary();
  facts.leads |= context_.upstream.is_set() && is_primary;
  facts.imports = !context_.member->view().self().owns_slots() && Imports();
  // A replica joins only when it knows of the open slots: elected without that, it would delete the imported keys.
  const bool open = !context_.member->slots().importing().empty() ||
                    !context_.member->slots().migrating().empty();
  if (open && (facts.leads || is_primary))
    facts.committed = std::max(facts.committed, slot_orders_.KnownAt());
  return facts;
}

// A shard without slots has no data to promise anything about.
bool ClusterSync::PromisesCommits() {
  const cluster::Topology& view = context_.member->view();
  const cluster::SyncSet& set = context_.member->election().known_set();
  const bool ended_by_primary = !view.self().is_primary() && set.version != 0 && !set.live();
  if (!context_.member->election().KeepsSet() || ended_by_primary || context_.upstream.is_set())
    return false;
  return view.HasSlots(view.self().shard) || Imports();
}

void ClusterSync::PublishCommitRule(cluster::WriteFence& fence) {
  SyncReplication& sync = context_.replication.sync();
  const bool promises = PromisesCommits();
  // The default is about to end the set, so commands wait for that.
  if (fence.refusal == FenceRefusal::kOldNodes && config::FollowsSyncDefault(context_.options()))
    fence = {.until = Instant::Past(), .awaited_until = Instant::Never(), .reads = true};
  // A stall may end at any moment, so the writes that ran before it keep waiting.
  const bool holds =
      fence.refusal == FenceRefusal::kNone || fence.refusal == FenceRefusal::kStalled;
  const CommitGate::Mode mode = !promises ? CommitGate::Mode::kPasses
                                : holds   ? CommitGate::Mode::kHolds
                                          : CommitGate::Mode::kRefuses;
  // The replies that a set has held leave when its primary has ended it.
  const cluster::Election& election = context_.member->election();
  const bool has_ended = context_.member->view().self().is_primary() && !election.KeepsSet() &&
                         election.known_set().version != 0;
  sync.SetRule(has_ended ? cluster::CommitRule{.commits = true} : election.keeper().rule(), mode);
  if (context_.options().durability_max_lag == 0 || !promises) return;
  if (fence.StopsCommits()) fence.refusal = FenceRefusal::kNone;
  if (fence.refusal == FenceRefusal::kNone && sync.lagging())
    fence.refusal = FenceRefusal::kLagging;
}

std::string_view ClusterSync::State(const cluster::WriteFence& fence) {
  if (context_.upstream.is_set()) return "follows-outside";
  if (!PromisesCommits()) return "no-slots";
  if (!context_.member->view().self().is_primary()) return "replica";
  switch (fence.refusal) {
    case FenceRefusal::kOldNodes:
      return "old-nodes";
    case FenceRefusal::kUnfit:
      return "may-lack-writes";
    case FenceRefusal::kFewReplicas:
      return "too-few-replicas";
    case FenceRefusal::kStalled:
      // Without a minimum, only the voters keep a silent replica in the set (S10 of sync_keeper.h).
      return context_.member->election().keeper().asks() ||
                     context_.options().min_sync_replicas == 0
                 ? "no-quorum"
                 : "too-few-replicas";
    case FenceRefusal::kLagging:
      return "lagging";
    case FenceRefusal::kNone:
      break;
  }
  if (context_.member->view().self().data.disk_stalled) return "disk-stalled";
  if (context_.member->election().holds_back()) return "recovering";
  return context_.Now() < fence.until ? "ok" : "no-quorum";
}

std::string ClusterSync::Info(const cluster::WriteFence& fence) {
  const cluster::Election& election = context_.member->election();
  const cluster::SyncSet& set =
      election.keeper().serves() ? election.keeper().agreed() : election.known_set();
  const cluster::SyncMember self{context_.member->view().self().id,
                                 context_.replication.sync().data_id().value()};
  const cluster::Topology& view = context_.member->view();
  const std::string_view state = State(fence);
  const bool primary = view.self().is_primary() && PromisesCommits();
  return fmt::format(
      "sync_state:{}\r\nsync_writes_refused:{}\r\nsync_member:{}\r\nsync_replicas:{}\r\n"
      "sync_shard_replicas:{}\r\nsync_set_version:{}\r\nsync_set:{}\r\n",
      state, primary && state != "ok" ? 1 : 0, set.Has(self) ? 1 : 0, CountReplicasUp(view, set),
      view.MembersOf(view.self().shard).size() - 1, set.version, cluster::NodesText(set));
}

}  // namespace norn::net
