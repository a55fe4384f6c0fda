#include "net/backup/archiver/shard_tracker.h"

#include <algorithm>
#include <cstdlib>
#include <set>
#include <utility>

#include "engine/base/status.h"
#include "engine/fiber/spawn.h"
#include "net/backup/archive/catalog.h"
#include "net/migration/slot_migration.h"

namespace norn::net::archive {
namespace {

constexpr size_t kAncestorsMax = 4;
constexpr size_t kHistoriesOfTermMax = 64;
constexpr int64_t kHeartbeatMinMs = 10'000;
// A heartbeat may be late by an upload.
constexpr int64_t kHeartbeatSlackMs = kUsualSilenceMaxMs - kHeartbeatMinMs;
// T2
constexpr Duration kDivergencePauseMin = Duration::Millis(10);
constexpr Duration kDivergencePauseMax = Duration::Seconds(3600);
// Bulk work waits for no store that has been silent for so long, or that the clients alone have just overrun.
constexpr Duration kUploadStalledAfter = Duration::Seconds(30);
constexpr Duration kOverrunFor = Duration::Seconds(10);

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

void ShardTracker::Start(std::string previous) {
  previous_ = std::move(previous);
  if (!previous_.empty()) of_term_ = {previous_};
  // Files without keys may be what a flush has left, and then they tell their offset.
  const bool has_data = node_.replication_host().persistence().found_keys() || stream_.offset() > 0;
  began_ = has_data && node_.replication_host().found_data() ? kBeganFromFiles : kBeganEmpty;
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
  const int64_t wall_ms = node_.env().clock().Wall().unix_ms();
  const int64_t steady_ms = (Now() - Instant()).millis() + clock_offset_ms_;
  const bool has_stepped = history_ != nullptr && std::abs(wall_ms - steady_ms) > kClockAllowanceMs;
  return std::max<int64_t>(has_stepped ? steady_ms : wall_ms, 0);
}

// T3
void ShardTracker::FollowClock() {
  const int64_t offset_ms = node_.env().clock().Wall().unix_ms() - (Now() - Instant()).millis();
  const int64_t step_ms = offset_ms - clock_offset_ms_;
  if (history_ != nullptr && std::abs(step_ms) > kClockAllowanceMs) {
    if (!stepped_at_) {
      stepped_at_ = history_->wanted = stream_.offset();
      history_->wanted_segments = history_->segments + 1;
    }
    if (history_->uploaded < *stepped_at_ || history_->segments < history_->wanted_segments) return;
    log().Notice("The clock has stepped by {} ms, so the archive begins a new history", step_ms);
    EndHistory("the clock has stepped");
    continues_previous_ = true;
  }
  stepped_at_.reset();
  clock_offset_ms_ = offset_ms;
}

void ShardTracker::Sleep(Duration span) const {
  for (const Instant until = Now() + span; Now() < until;) node_.env().executor().Park(until);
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
  return std::clamp<size_t>(buffer_bytes() / 4, 1, kPartBytesMax);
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

std::set<Note> ShardTracker::ClusterNotes(const std::string& history) const {
  if (cluster_ == nullptr) return {};
  std::string least;
  for (const auto& [id, node] : cluster_->view().nodes()) {
    if (node.owns_slots() && (least.empty() || id.view() < least)) least = id.str();
  }
  std::set<Note> notes = {{history, Note::Kind::kCluster, cluster_->view().self().id.str()}};
  if (!least.empty()) notes.insert({history, Note::Kind::kCluster, least});
  return notes;
}

bool ShardTracker::IsCongested() const {
  return history_ != nullptr &&
         std::cmp_greater(stream_.offset() - history_->uploaded, buffer_bytes() / 2) &&
         Now() < history_->progress_at + kUploadStalledAfter && Now() >= gap_at_ + kOverrunFor;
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

// A replica that was seeded with a copy of its primary's directory has deposed no one.
void ShardTracker::NoteFollowing() {
  const uint64_t streams = replication_.streams_followed();
  if (std::exchange(streams_followed_, streams) == streams) return;
  began_ = kBeganPromoted;
  if (cluster_ == nullptr) first_of_term_.clear();
  for (std::string& id : std::exchange(of_term_, {})) {
    if (!id.starts_with(replication_id_))
      new_notes_.insert({std::move(id), Note::Kind::kEnded, kEndedDeposed});
  }
}

void ShardTracker::NoteAssignedSlots(const Ownership& ownership) {
  if (cluster_ == nullptr) return;
  imported_ |= cluster_->migrations().imports().importing();
  for (const SlotRange range : ownership.importing) imported_.SetRange(range);
  if (ownership.owned == owned_) return;
  const SlotSet owned = SetOfRanges(ownership.owned);
  const SlotSet assigned = owned - SetOfRanges(std::exchange(owned_, ownership.owned)) - imported_;
  imported_ -= owned;
  if (assigned.empty() || Now() < assigned_at_ + Duration::Millis(kClockAllowanceMs)) return;
  assigned_at_ = Now();
  new_notes_.insert({history_->id, Note::Kind::kAssigned, "", WallMs()});
}

void ShardTracker::OnStored() {
  CHECK(history_ != nullptr);
  history_->is_stored = true;
  began_ = kBeganRunning;
  previous_ = history_->id;
  if (of_term_.size() == kHistoriesOfTermMax) of_term_.erase(of_term_.begin());
  of_term_.push_back(previous_);
  Notify();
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
  gap_at_ = Now();
  log().Warning(
      "The archive has a gap: more than {} bytes (archive-buffer) have waited for the store. A new "
      "base will follow.",
      buffer_bytes());
  EndHistory("archive-buffer was full");
}

void ShardTracker::EndHistory(std::string next_reason) {
  next_reason_ = std::move(next_reason);
  continues_previous_ = false;
  if (history_ == nullptr) return;
  history_->ended = true;
  history_ = nullptr;
}

void ShardTracker::EndIfUnneeded() {
  if (!NeedsHistory()) EndHistory("the node has got slots");
}

void ShardTracker::BeginHistory() {
  owned_ = OwnershipNow().owned;
  // A shard that begins by importing has lost nothing.
  HistoryOrigin origin{.began = owned_.empty() && began_ != kBeganPromoted ? kBeganRunning : began_,
                       .unix_ms = WallMs(),
                       .offset = stream_.offset(),
                       .shard = cluster_ == nullptr ? "" : cluster_->view().self().shard.str(),
                       .previous = previous_,
                       .ancestors = ancestors_};
  std::string id = HistoryId(replication_id_, ++runs_);
  divergences_ = stream_.divergences();
  if (stream_.diverged()) {
    // This data is not that of the replicas at the same offset, so none of them may continue the history.
    Prng ids(node_.env().entropy().Next());
    const uint64_t a = ids.Next();
    const uint64_t b = ids.Next();
    id = HistoryId(ReplicationIdFrom(a, b, ids.Next()), runs_);
  } else if (std::exchange(linked_id_, replication_id_) != replication_id_) {
    origin.may_continue = true;
  } else if (continues_previous_) {
    origin.may_continue = true;
    origin.ancestors = {{replication_id_, origin.offset}};
  }
  std::set<Note> notes = ClusterNotes(id);
  notes.insert({id, Note::Kind::kFormat, "", kArchiveFormat});
  notes.insert({id, Note::Kind::kBegan, origin.began, options().archive_keep_s});
  if (cluster_ != nullptr) notes.insert({id, Note::Kind::kShard, origin.shard});
  if (stream_.diverged()) notes.insert({id, Note::Kind::kStream, replication_id_});
  if (first_of_term_.empty()) first_of_term_ = id;
  if (first_of_term_ != id) notes.insert({id, Note::Kind::kWith, first_of_term_});
  history_ = std::make_shared<LiveHistory>(LiveHistory{.id = id,
                                                       .reason = next_reason_,
                                                       .origin = std::move(origin),
                                                       .notes = std::move(notes),
                                                       .uploaded = stream_.offset(),
                                                       .sealed = stream_.offset(),
                                                       .progress_at = Now()});
}

std::optional<ShardPosition> ShardTracker::SampleNow() {
  NoteLineage();
  NoteFollowing();
  EndIfBroken();
  FollowClock();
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
  if (history.is_stored && history.uploaded == history.sealed) history.progress_at = Now();
  NoteAssignedSlots(position.ownership);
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
