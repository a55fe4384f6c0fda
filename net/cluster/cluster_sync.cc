// Synchronous replication: carries the member's decisions about the in-sync set to the data path, and back.

#include "engine/base/plant.h"
#include "engine/cluster/file/norn_memory.h"
#include "net/cluster/cluster.h"

#include <fmt/format.h>

namespace norn::net {
namespace {

using FenceRefusal = cluster::WriteFence::Refusal;

bool HasLiveSet(const cluster::NodesFile& file) {
  const std::optional<cluster::NornMemory> memory = cluster::ParseNornMemory(file.norn);
  return memory && memory->record.SetOf(file.Myself().shard_id).live();
}

}  // namespace

absl::Status Cluster::PrepareSync() {
  // With the option off, a node still needs its data id to end the set that its shard has.
  const bool needed = options().target_sync_replicas != 0 || (file_ && HasLiveSet(*file_));
  return needed ? replication_.sync().Enable(/*at_start=*/true) : absl::OkStatus();
}

void Cluster::JoinSync() {
  replication_.sync().Join(member_->view().self().id, [this] {
    step_due_ = true;
    clock_.WakeAll();
  });
  replication_.sync().SetInfoSource([this] { return SyncInfo(); });
}

absl::Status Cluster::SwitchSync(const config::Options& after) {
  if (after.target_sync_replicas == 0 || options().target_sync_replicas != 0) {
    return absl::OkStatus();
  }
  if (member_ == nullptr) return absl::UnavailableError("the node is still starting");
  if (!member_->election().AllKnowSets()) {
    return absl::FailedPreconditionError(
        "synchronous replication needs every node of the cluster to be norn 0.3.0 or later");
  }
  return replication_.sync().Enable(/*at_start=*/false);
}

bool Cluster::Imports() {
  return !member_->slots().importing().empty() || !migrations_.imports().importing().empty();
}

std::optional<cluster::SyncFacts> Cluster::SyncData() {
  if (!replication_.sync().enabled()) return std::nullopt;
  cluster::SyncFacts facts = replication_.sync().Facts();
  // A primary that copies an outside server ends its set.
  facts.leads |= upstream_.is_set() && member_->view().self().is_primary();
  facts.imports = !member_->view().self().owns_slots() && Imports();
  // A replica joins only when it knows of the open slots: elected without that, it would delete the imported keys.
  const bool open = !member_->slots().importing().empty() || !member_->slots().migrating().empty();
  if (open && facts.leads) {
    const bool told = std::ranges::includes(told_replicas_, replication_.OnlineReplicas());
    facts.committed = told ? std::max(facts.committed, open_slots_told_at_) : INT64_MAX;
  }
  return facts;
}

// A shard without slots has no data to promise anything about.
bool Cluster::PromisesCommits() {
  const cluster::Topology& view = member_->view();
  const cluster::SyncSet& set = member_->election().known_set();
  const bool ended_by_primary = !view.self().is_primary() && set.version != 0 && !set.live();
  if (!member_->election().KeepsSet() || ended_by_primary || upstream_.is_set()) return false;
  return view.HasSlots(view.self().shard) || Imports();
}

void Cluster::PublishCommitRule(cluster::WriteFence& fence) {
  SyncReplication& sync = replication_.sync();
  const bool promises = PromisesCommits();
  // A stall may end at any moment, so the writes that ran before it keep waiting.
  const bool holds =
      fence.refusal == FenceRefusal::kNone || fence.refusal == FenceRefusal::kStalled;
  const CommitGate::Mode mode = !promises ? CommitGate::Mode::kPasses
                                : holds   ? CommitGate::Mode::kHolds
                                          : CommitGate::Mode::kRefuses;
  sync.SetRule(member_->election().keeper().rule(), mode);
  if (options().durability_max_lag == 0 || !promises) return;
  if (fence.StopsCommits()) fence.refusal = FenceRefusal::kNone;
  if (fence.refusal == FenceRefusal::kNone && sync.lagging())
    fence.refusal = FenceRefusal::kLagging;
}

// S6 of sync_keeper.h. A copy that is admitted still waits for the lease (FeedDirectory::CopyIsDue).
bool Cluster::MayGiveCopy() {
  if (NORN_PLANTED("sync-unfit-copy")) return true;
  const cluster::Election& election = member_->election();
  if (election.holds_back()) return false;
  return !election.KeepsSet() || (member_->view().self().is_primary() && !election.unfit());
}

bool Cluster::MayJoinSyncSet() { return replication_.sync().on() && options().sync_eligible; }

std::string_view Cluster::SyncState() {
  if (upstream_.is_set()) return "follows-outside";
  if (!PromisesCommits()) return "no-slots";
  if (!member_->view().self().is_primary()) return "replica";
  switch (fence_.refusal) {
    case FenceRefusal::kOldNodes:
      return "old-nodes";
    case FenceRefusal::kUnfit:
      return "may-lack-writes";
    case FenceRefusal::kFewReplicas:
      return "too-few-replicas";
    case FenceRefusal::kStalled:
      return member_->election().keeper().asks() ? "no-quorum" : "too-few-replicas";
    case FenceRefusal::kLagging:
      return "lagging";
    case FenceRefusal::kNone:
      break;
  }
  return Now() < fence_.until ? "ok" : "no-quorum";
}

std::string Cluster::SyncInfo() {
  const cluster::Election& election = member_->election();
  const cluster::SyncSet& set =
      election.keeper().serves() ? election.keeper().agreed() : election.known_set();
  const cluster::SyncMember self{member_->view().self().id, replication_.sync().data_id().value()};
  const std::string_view state = SyncState();
  const bool primary = member_->view().self().is_primary() && PromisesCommits();
  return fmt::format(
      "sync_state:{}\r\nsync_writes_refused:{}\r\nsync_member:{}\r\nsync_replicas:{}\r\n"
      "sync_set_version:{}\r\nsync_set:{}\r\n",
      state, primary && state != "ok" ? 1 : 0, set.Has(self) ? 1 : 0,
      set.live() ? set.members.size() - 1 : 0, set.version, cluster::NodesText(set));
}

}  // namespace norn::net
