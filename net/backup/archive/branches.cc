#include "net/backup/archive/branches.h"

#include <fmt/format.h>

#include <algorithm>

#include "net/backup/archive/sealed_store.h"
#include "net/wire/utc_time.h"

namespace norn::net::archive {
namespace {

// The state at the first and the last sample of a history. What is unreadable or has expired stays empty.
struct HistoryEnds {
  std::string began = {};
  SlotSet first_slots = {};
  SlotSet last_slots = {};
  StreamOffset first_offset = 0;
};

// The record of 0.5.0 tells only that a process has started. One without files starts at offset 0.
std::string HowLegacyBegan(store::ObjectStore& store, const ArchivedHistory& history,
                           StreamOffset start) {
  if (store.Get(history.name.Path()).value_or("") != "the node has started") {
    return history.name.parent.empty() ? kBeganRunning : kBeganPromoted;
  }
  const bool is_empty = history.name.parent.empty() && start == 0;
  return is_empty ? kBeganEmpty : kBeganFromFiles;
}

absl::Status ReadEnds(store::ObjectStore& store, const ArchivedHistory& history,
                      HistoryEnds* ends) {
  if (history.runs.empty()) return absl::OkStatus();
  SegmentName oldest = history.runs.front().first;
  if (history.listed_from != 0) {
    absl::Status listed = ListSegments(store, history.name.id, 0, [&](const SegmentName& name) {
      oldest = name;
      return false;
    });
    if (!listed.ok()) return listed;
  }
  ends->began = history.is_legacy() ? HowLegacyBegan(store, history, oldest.start)
                                    : history.Value(Note::Kind::kBegan);
  const Note* const from = history.Find(Note::Kind::kFrom);
  ends->first_offset = history.name.parent.empty() ? oldest.start : history.name.fork;
  if (from != nullptr) ends->first_offset = from->number;
  for (const bool first : {true, false}) {
    const auto segment =
        ReadSegment(store, history.name.id, first ? oldest : history.runs.back().last);
    if (IsUnreadable(segment.status())) continue;
    if (!segment.ok()) return segment.status();
    const int64_t age_ms = segment->header.samples.front().unix_ms - history.begin_unix_ms();
    if (first && age_ms > kClockAllowanceMs) continue;
    const std::vector<Ownership>& ownerships = segment->header.ownerships;
    (first ? ends->first_slots : ends->last_slots) =
        SetOfRanges((first ? ownerships.front() : ownerships.back()).owned);
  }
  return absl::OkStatus();
}

absl::StatusOr<std::vector<HistoryEnds>> ReadAllEnds(store::ObjectStore& store,
                                                     const Histories& histories) {
  std::vector<HistoryEnds> ends(histories.size());
  const absl::Status status = store.ForEach(
      ends.size(), [&](size_t i) { return ReadEnds(store, *histories[i], &ends[i]); });
  if (!status.ok()) return status;
  return ends;
}

// Returns the last history before that one to have had its slots. A shard that was replaced as a whole is no predecessor by lineage.
const ArchivedHistory* HistoryBefore(const PlanScope& scope, const std::vector<HistoryEnds>& ends,
                                     size_t index) {
  const ArchivedHistory& history = *scope.histories[index];
  const Histories& predecessors = scope.owners.Predecessors(history.name.id);
  const ArchivedHistory* last = nullptr;
  for (size_t i = index; i-- > 0;) {
    const ArchivedHistory* const other = scope.histories[i];
    if (other->runs.empty()) continue;
    if (std::ranges::count(predecessors, other) > 0) return other;
    const bool had_ended = other->end_unix_ms() <= history.begin_unix_ms() + kClockAllowanceMs;
    if (!had_ended || !ends[i].last_slots.Intersects(ends[index].first_slots)) continue;
    if (last == nullptr || other->end_unix_ms() > last->end_unix_ms()) last = other;
  }
  return last;
}

// Tells whether the data at the end of `history` has writes beyond that offset, its own or those of its parents.
absl::StatusOr<bool> HasWritesBeyond(const PlanScope& scope, const ArchivedHistory* history,
                                     StreamOffset offset) {
  StreamOffset end = history->end_offset();
  for (size_t left = scope.catalog.histories().size(); end > offset; --left) {
    if (history == nullptr || left == 0) return true;
    absl::StatusOr<bool> found =
        HasWrites(scope.store, {history->name.id, std::max(offset, history->name.fork), end});
    if (!found.ok() || *found) return found;
    end = history->name.fork;
    history = scope.catalog.Find(history->name.parent);
  }
  return false;
}

void AddReassignments(const PlanScope& scope, const std::vector<HistoryEnds>& ends,
                      std::vector<Branch>* branches) {
  for (size_t i = 0; i < ends.size(); ++i) {
    const Note* const assigned = scope.histories[i]->Find(Note::Kind::kAssigned);
    for (size_t j = 0; assigned != nullptr && j < ends.size(); ++j) {
      const ArchivedHistory* const lost = scope.histories[j];
      const SlotSet slots =
          (ends[i].last_slots - ends[i].first_slots) & ends[j].last_slots & scope.slots;
      const bool was_gone = scope.owners.Successors(lost->name.id).empty() &&
                            lost->end_unix_ms() <= assigned->number + kClockAllowanceMs;
      if (i == j || slots.empty() || !was_gone || !lost->may_have_data()) continue;
      branches->push_back(
          {scope.histories[i], lost, Branch::Cause::kReassigned, slots, assigned->number});
    }
  }
}

}  // namespace

std::string Branch::Describe() const {
  constexpr std::string_view kCauses[] = {"began empty", "began from older files",
                                          "failed over to a replica that was behind",
                                          "were assigned to another shard"};
  return fmt::format("at {}, {} slots {}, without writes that history {} has archived up to {}",
                     IsoTime(unix_ms), slots.count(), kCauses[static_cast<size_t>(cause)],
                     lost->name.id, IsoTime(lost->end_unix_ms()));
}

absl::StatusOr<std::vector<Branch>> FindBranches(const PlanScope& scope) {
  if (scope.histories.size() < 2) return std::vector<Branch>();
  const auto ends = ReadAllEnds(scope.store, scope.histories);
  if (!ends.ok()) return ends.status();
  std::vector<Branch> branches(ends->size());
  const absl::Status status = scope.store.ForEach(ends->size(), [&](size_t i) {
    const HistoryEnds& own = (*ends)[i];
    const SlotSet slots =
        (own.first_slots.empty() ? own.last_slots : own.first_slots) & scope.slots;
    if (own.began.empty() || own.began == kBeganRunning || slots.empty()) return absl::OkStatus();
    const ArchivedHistory* const before = HistoryBefore(scope, *ends, i);
    if (before == nullptr) return absl::OkStatus();
    using Cause = Branch::Cause;
    Cause cause = own.began == kBeganPromoted ? Cause::kFailover : Cause::kOlderFiles;
    if (own.began == kBeganEmpty) cause = Cause::kEmpty;
    absl::StatusOr<bool> has_lost = true;
    if (cause != Cause::kEmpty || before->Has(Note::Kind::kBegan, kBeganEmpty)) {
      has_lost = HasWritesBeyond(scope, before, cause == Cause::kEmpty ? 0 : own.first_offset);
    }
    if (has_lost.value_or(false))
      branches[i] = {scope.histories[i], before, cause, slots, scope.histories[i]->begin_unix_ms()};
    return has_lost.status();
  });
  if (!status.ok()) return status;
  std::erase_if(branches, [](const Branch& branch) { return branch.history == nullptr; });
  AddReassignments(scope, *ends, &branches);
  return branches;
}

std::string DescribeLegacyRivals(const PlanScope& scope) {
  Histories legacy = scope.histories;
  std::erase_if(legacy, [](const ArchivedHistory* history) { return !history->is_legacy(); });
  if (legacy.size() < 2) return "";
  const std::vector<HistoryEnds> ends =
      ReadAllEnds(scope.store, legacy).value_or(std::vector<HistoryEnds>());
  const auto lasting_slots = [&](size_t i) {
    const HistoryEnds& one = ends[i];
    return one.first_slots.empty() ? one.last_slots : one.first_slots & one.last_slots;
  };
  for (size_t i = 0; i < ends.size(); ++i) {
    for (size_t j = 0; j < i; ++j) {
      const int64_t from_ms = std::max(legacy[i]->begin_unix_ms(), legacy[j]->begin_unix_ms());
      const int64_t to_ms = std::min(legacy[i]->end_unix_ms(), legacy[j]->end_unix_ms());
      if (to_ms - from_ms <= kClockAllowanceMs || !lasting_slots(i).Intersects(lasting_slots(j)))
        continue;
      return fmt::format(
          "the histories {} and {} of norn 0.5.0 both had the same slots from {} to {}. Did two "
          "servers or clusters share this URL? Only a mark tells their data apart.",
          legacy[j]->name.id, legacy[i]->name.id, IsoTime(from_ms), IsoTime(to_ms));
    }
  }
  return "";
}

}  // namespace norn::net::archive
