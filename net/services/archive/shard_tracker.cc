#include "net/services/archive/shard_tracker.h"

#include <algorithm>
#include <set>
#include <utility>

#include "engine/base/status.h"
#include "engine/fiber/spawn.h"
#include "net/migration/slot_migration.h"

namespace norn::net::archive {
namespace {

constexpr size_t kAncestorsMax = 4;
constexpr int64_t kHeartbeatMinMs = 10'000;
// A heartbeat may be late by an upload.
constexpr int64_t kHeartbeatSlackMs = 2000;
// T2
constexpr Duration kDivergencePauseMin = Duration::Millis(10);
constexpr Duration kDivergencePauseMax = Duration::Seconds(3600);
constexpr size_t kArchiveObjectBytesMax = size_t{16} * 1024 * 1024;

template <typename OpenSlots>
SlotRanges RangesOfOpenSlots(const OpenSlots& open) {
  if (open.empty()) return {};
  SlotSet slots;
  for (const auto& [slot, other] : open) slots.Set(slot);
  return slots.Ranges();
}

}  // namespace

ShardTracker::ShardTracker(const ServiceContext& context)
    : node_(context.node),
      replication_(context.replication),
      stream_(context.replication.stream()),
      cluster_(context.cluster),
      changed_(context.node.env().executor()) {}

void ShardTracker::Start() {
  stream_.Retain(0, buffer_bytes());
  if (!stream_.active()) {
    stream_.Activate();
    node_.replication_host().SetJournaling(true);
  }
  SampleNow();
  SpawnFiber(node_.env().executor(), [this] {
    for (;;) {
      node_.env().executor().Park(Now() + kSamplePeriod);
      SampleNow();
      Notify();
    }
  });
}

int64_t ShardTracker::WallMs() const {
  return std::max<int64_t>(node_.env().clock().Wall().unix_ms(), 0);
}

int64_t ShardTracker::HeartbeatMs() const {
  return std::max(kHeartbeatMinMs, options().archive_interval_ms);
}

int64_t ShardTracker::SilenceMaxMs() const { return HeartbeatMs() + kHeartbeatSlackMs; }

size_t ShardTracker::buffer_bytes() const {
  const BudgetView& budget = node_.state(0).budget;
  const auto bytes = static_cast<size_t>(options().archive_buffer_bytes);
  return budget.on() ? std::min<size_t>(bytes, budget.budget_bytes / 4) : bytes;
}

size_t ShardTracker::object_bytes() const {
  return std::clamp<size_t>(buffer_bytes() / 4, 1, kArchiveObjectBytesMax);
}

bool ShardTracker::Leads() const {
  return !stream_.following() && (cluster_ == nullptr || node_.state(0).Leads(Now()));
}

// The view, and not the routes that are made from it: keys are deleted as soon as the view has lost their slot (R1 of records.h).
Ownership ShardTracker::OwnershipNow() const {
  if (cluster_ == nullptr) return {.owned = {{SlotId{0}, SlotId{kSlotCount - 1}}}};
  const cluster::Member& member = *cluster_->started_member();
  if (!member.view().self().is_primary()) return {};
  return {.owned = member.view().self().slots,
          .migrating = RangesOfOpenSlots(member.slots().migrating()),
          .importing = RangesOfOpenSlots(member.slots().importing())};
}

std::vector<std::string> ShardTracker::MigrationTargets() const {
  if (cluster_ == nullptr) return {};
  const cluster::Member& member = *cluster_->started_member();
  std::set<std::string> targets;
  for (const auto& [slot, target] : member.slots().migrating()) {
    if (!member.view().OwnShardHas(slot)) continue;
    targets.insert(member.view().LeaderOfShardOf(target).str());
  }
  return {targets.begin(), targets.end()};
}

// A new shard begins with its first import, so that its base is ready when it gets the slots.
bool ShardTracker::NeedsHistory() const {
  const Ownership ownership = OwnershipNow();
  return !ownership.owned.empty() || !ownership.importing.empty() ||
         !cluster_->migrations().imports().importing().empty();
}

// The stream remembers one ancestor. After two failovers in a row, the archive may know only the one before.
void ShardTracker::NoteLineage() {
  const Lineage& lineage = stream_.lineage();
  if (lineage.id() == replication_id_) return;
  if (history_ != nullptr) EndHistory("the node has become a primary");
  if (lineage.id2() != replication_id_) ancestors_.clear();
  replication_id_ = lineage.id();
  if (lineage.second_end() < 0) return;
  ancestors_.insert(ancestors_.begin(), {lineage.id2(), lineage.second_end()});
  ancestors_.resize(std::min(ancestors_.size(), kAncestorsMax));
  for (Ancestor& ancestor : ancestors_) ancestor.end = std::min(ancestor.end, lineage.second_end());
}

void ShardTracker::EndIfBroken() {
  if (stream_.following()) return EndHistory("the node has become a primary");
  if (history_ == nullptr) return;
  if (stream_.divergences() != divergences_ && Now() >= diverged_at_ + divergence_pause_) {
    const bool was_quiet = Now() >= diverged_at_ + kDivergencePauseMax * 2;
    divergence_pause_ =
        was_quiet ? kDivergencePauseMin : std::min(divergence_pause_ * 2, kDivergencePauseMax);
    diverged_at_ = Now();
    return EndHistory("the data has changed outside the replication stream");
  }
  if (stream_.backlog().Contains(history_->uploaded)) return;
  ++counters_.gaps;
  log().Warning(
      "The archive has a gap: more than {} bytes (archive-buffer) have waited for the store. A new "
      "base will follow.",
      buffer_bytes());
  EndHistory("archive-buffer was full");
}

void ShardTracker::EndHistory(std::string next_reason) {
  next_reason_ = std::move(next_reason);
  if (history_ == nullptr) return;
  history_->ended = true;
  history_ = nullptr;
}

void ShardTracker::EndIfUnneeded() {
  if (!NeedsHistory()) EndHistory("the node has got slots");
}

void ShardTracker::BeginHistory() {
  history_ = std::make_shared<LiveHistory>(LiveHistory{.id = HistoryId(replication_id_, ++runs_),
                                                       .reason = next_reason_,
                                                       .uploaded = stream_.offset(),
                                                       .sealed = stream_.offset()});
  divergences_ = stream_.divergences();
  if (!stream_.diverged()) {
    if (std::exchange(linked_id_, replication_id_) != replication_id_) {
      history_->ancestors = ancestors_;
    }
    return;
  }
  // This data is not that of the replicas at the same offset, so none of them may find the history and continue it.
  Prng ids(node_.env().entropy().Next());
  const uint64_t a = ids.Next();
  const uint64_t b = ids.Next();
  history_->id = HistoryId(ReplicationIdFrom(a, b, ids.Next()), runs_);
}

std::optional<ShardPosition> ShardTracker::SampleNow() {
  NoteLineage();
  EndIfBroken();
  const bool leads = Leads();
  if (history_ == nullptr && leads && NeedsHistory()) BeginHistory();
  const bool knows_start = history_ != nullptr && history_->is_stored;
  stream_.Retain(knows_start ? history_->uploaded : 0, buffer_bytes());
  if (history_ == nullptr) {
    behind_since_ = Instant::Never();
    return std::nullopt;
  }
  LiveHistory& history = *history_;
  ShardPosition position{history.id, stream_.offset(), OwnershipNow()};
  history.samples.Add(position.offset, leads ? WallMs() : 0, Now(), position.ownership);  // T1
  if (history.CanRestore(history.uploaded) && history.uploaded == history.sealed) {
    behind_since_ = history.samples.FirstBeyond(history.uploaded);
  } else {
    behind_since_ = std::min(behind_since_, Now());
  }
  if (!leads) return std::nullopt;
  return position;
}

// What follows the last write, such as PING, needs no commit.
StreamOffset ShardTracker::CommittedEnd() const {
  SyncReplication& sync = replication_.sync();
  const CommitGate& gate = sync.gate();
  const bool waits = sync.enabled() && gate.mode() != CommitGate::Mode::kPasses &&
                     gate.committed() < gate.latest();
  return waits ? gate.committed() : INT64_MAX;
}

bool ShardTracker::AwaitRestorable(const std::string& id, StreamOffset offset, Instant deadline) {
  const std::shared_ptr<LiveHistory> history = history_;
  if (history == nullptr || history->id != id) return false;
  history->wanted = std::max(history->wanted, std::min(offset, stream_.offset()));
  Notify();
  while (!history->CanRestore(offset)) {
    if (history->ended || Now() >= deadline) return false;
    changed_.Wait(deadline);
  }
  return true;
}

Duration ShardTracker::Lag() const {
  return behind_since_ == Instant::Never() ? Duration() : Now() - behind_since_;
}

void ShardTracker::NoteError(const absl::Status& error) {
  ++counters_.errors;
  counters_.last_error = MessageOf(error);
  if (error_pace_.Due("", Now())) log().Warning("The archive fails: {}", counters_.last_error);
}

}  // namespace norn::net::archive
