#include "net/backup/archive/restore_plan.h"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <map>
#include <optional>
#include <utility>

#include "engine/base/check.h"
#include "engine/base/status.h"
#include "net/backup/archive/sealed_store.h"
#include "net/wire/utc_time.h"

namespace norn::net::archive {
namespace {

// Each costs a listing.
constexpr size_t kUnreadableSegmentsMax = 256;

struct Landmark {
  const std::string* history;
  SegmentName name;
  int64_t cap_unix_ms;  // its samples rank as if they were no later

  int64_t order_ms() const { return std::min(name.unix_ms, cap_unix_ms); }
};

bool IsTip(const PlanScope& scope, const ArchivedHistory& history) {
  return std::ranges::none_of(
      scope.owners.Successors(history.name.id),
      [&](const ArchivedHistory* next) { return std::ranges::count(scope.histories, next) > 0; });
}

// Returns those that may have a sample up to that time, the latest first. A history that was running then ranks above all that it follows.
std::vector<Landmark> LandmarksUpTo(const PlanScope& scope, int64_t unix_ms) {
  std::vector<Landmark> found;
  std::map<std::string, int64_t> caps_below;  // by history, for its predecessors
  for (const ArchivedHistory* history :
       Histories(scope.histories.rbegin(), scope.histories.rend())) {
    const std::string& id = history->name.id;
    int64_t cap_ms = kEndOfTimeMs;
    bool is_tip = true;
    for (const ArchivedHistory* next : scope.owners.Successors(id)) {
      if (!caps_below.contains(next->name.id)) continue;
      cap_ms = std::min(cap_ms, caps_below[next->name.id]);
      is_tip = false;
    }
    const bool was_running = unix_ms == kEndOfTimeMs || (history->begin_unix_ms() <= unix_ms &&
                                                         unix_ms - history->end_unix_ms() <=
                                                             (is_tip ? kUsualSilenceMaxMs : 0));
    caps_below[id] = was_running ? std::min(cap_ms, history->begin_unix_ms()) - 1 : cap_ms;
    if (!history->is_legacy() && history->has_record && history->begin_unix_ms() > unix_ms)
      continue;
    const auto first = std::ssize(found);
    for (const SegmentName& segment : history->landmarks) {
      found.push_back({&id, segment, cap_ms});
      if (segment.unix_ms > unix_ms) break;
    }
    std::reverse(found.begin() + first, found.end());
  }
  std::ranges::stable_sort(found, std::greater(), &Landmark::order_ms);
  return found;
}

// Reads the headers of landmarks in their order, and some ahead.
class HeaderReader {
 public:
  HeaderReader(store::ObjectStore& store, const std::vector<Landmark>& landmarks)
      : store_(store), landmarks_(landmarks) {}

  // Requires that `index` does not fall. The result lasts until the next call.
  const absl::StatusOr<SegmentHeader>& At(size_t index) {
    CHECK(index >= first_ && index < landmarks_.size());
    if (index - first_ < batch_.size()) return batch_[index - first_];
    const size_t count_max = std::min(
        {std::max<size_t>(4 * batch_.size(), 1), store_.parallelism(), landmarks_.size() - index});
    first_ = index;
    batch_.clear();
    for (size_t bytes = 0; batch_.size() < count_max && bytes < kReadAheadBytes;
         batch_.emplace_back()) {
      const SegmentName& name = landmarks_[first_ + batch_.size()].name;
      bytes += static_cast<size_t>(name.end - name.start);
    }
    const auto read = [this](size_t i) {
      const Landmark& landmark = landmarks_[first_ + i];
      absl::StatusOr<Segment> segment = ReadSegment(store_, *landmark.history, landmark.name);
      batch_[i] = segment.ok() ? absl::StatusOr<SegmentHeader>(std::move(segment->header))
                               : segment.status();
      return absl::OkStatus();
    };
    store_.ForEach(batch_.size(), read).IgnoreError();
    return batch_.front();
  }

 private:
  static constexpr size_t kReadAheadBytes = size_t{4} << 20;  // servers plan too, for retention

  store::ObjectStore& store_;
  const std::vector<Landmark>& landmarks_;
  size_t first_ = 0;
  std::vector<absl::StatusOr<SegmentHeader>> batch_;
};

enum class SlotRole : uint8_t { kOwned, kWhole, kImporting };

SlotSet SlotsInRole(const Ownership& ownership, SlotRole role) {
  const SlotSet owned = SetOfRanges(ownership.owned);
  if (role == SlotRole::kImporting) return SetOfRanges(ownership.importing) - owned;
  return role == SlotRole::kOwned ? owned : owned - SetOfRanges(ownership.migrating);
}

// A history had these slots in some role, at one sample.
struct SlotClaim {
  std::string history;
  StreamOffset offset = 0;
  int64_t seen_unix_ms = 0;  // until when that is known to have been its state
  int64_t silence_max_ms = 0;
  SlotSet slots = {};
  SlotSet migrating = {};
};

struct ClaimQuery {
  int64_t unix_ms;
  SlotSet slots;
  SlotRole role;
  int64_t not_before_unix_ms = INT64_MIN;
  std::string* skipped = nullptr;  // gets the latest state that lacks a chain
};

// Returns the last sample up to the query's time of each ownership in the segment.
std::vector<SlotClaim> ClaimsInSegment(const std::string& history, const SegmentHeader& header,
                                       const ClaimQuery& query) {
  std::vector<SlotClaim> claims;
  const std::vector<Sample>& samples = header.samples;
  for (size_t i = samples.size(); i-- > 0;) {
    const Sample& sample = samples[i];
    const Sample* const next = i + 1 < samples.size() ? &samples[i + 1] : nullptr;
    const bool stays = next != nullptr && next->ownership == sample.ownership;
    if (sample.unix_ms > query.unix_ms || (stays && next->unix_ms <= query.unix_ms)) continue;
    const Ownership& ownership = header.ownerships[sample.ownership];
    const bool was_idle = stays && next->offset == sample.offset;
    claims.push_back({.history = history,
                      .offset = sample.offset,
                      .seen_unix_ms = was_idle ? query.unix_ms : sample.unix_ms,
                      .silence_max_ms = header.silence_max_ms,
                      .slots = SlotsInRole(ownership, query.role) & query.slots,
                      .migrating = SetOfRanges(ownership.migrating)});
  }
  return claims;
}

bool Qualifies(const Catalog& catalog, const SlotClaim& claim, const ClaimQuery& query) {
  const absl::Status chain = catalog.ChainTo(claim.history, claim.offset).status();
  if (!chain.ok() && query.skipped != nullptr && query.skipped->empty()) {
    *query.skipped = fmt::format("the state of {} cannot be restored: {}",
                                 IsoTime(claim.seen_unix_ms), MessageOf(chain));
  }
  return chain.ok();
}

// If the shards' last samples give each slot exactly one owner, no clock has to decide. Returns nothing otherwise.
std::vector<SlotClaim> AgreeingLastClaims(const PlanScope& scope, const ClaimQuery& query) {
  std::vector<Landmark> ends;
  for (const ArchivedHistory* history : scope.histories) {
    if (history->runs.empty() || !IsTip(scope, *history)) continue;
    ends.push_back({&history->name.id, history->runs.back().last, kEndOfTimeMs});
  }
  HeaderReader headers(scope.store, ends);
  std::vector<SlotClaim> claims;
  SlotSet slots;
  for (size_t i = 0; i < ends.size(); ++i) {
    const absl::StatusOr<SegmentHeader>& header = headers.At(i);
    if (!header.ok()) return {};
    claims.push_back(ClaimsInSegment(*ends[i].history, *header, query).front());
    if (slots.Intersects(claims.back().slots)) return {};
    slots |= claims.back().slots;
  }
  return slots == query.slots ? claims : std::vector<SlotClaim>();
}

// Returns Aborted once it is excluded.
absl::Status ExcludeIfDamaged(const PlanScope& scope, const Landmark& landmark,
                              const absl::Status& error) {
  const size_t excluded = scope.catalog.Find(*landmark.history)->unreadable.size();
  const bool is_lost = scope.skips_missing_keys ? IsUnreadable(error) : absl::IsDataLoss(error);
  if (!is_lost || excluded >= kUnreadableSegmentsMax) return error;
  const absl::Status status = scope.catalog.Exclude(scope.store, *landmark.history,
                                                    {landmark.name, std::string(MessageOf(error))});
  return status.ok() ? absl::AbortedError(error.message()) : status;
}

// Returns the latest claim of each slot that has a chain. It reads segments from the latest back, until no earlier one can matter.
// Aborted: the catalog has changed.
absl::StatusOr<std::vector<SlotClaim>> FindClaims(const PlanScope& scope, ClaimQuery query) {
  std::multimap<int64_t, SlotClaim, std::greater<>> waiting;
  if (query.unix_ms == kEndOfTimeMs && query.role == SlotRole::kOwned) {
    for (SlotClaim& claim : AgreeingLastClaims(scope, query))
      waiting.emplace(kEndOfTimeMs, std::move(claim));
  }
  std::vector<SlotClaim> winners;
  const auto decide_down_to = [&](int64_t unix_ms) {
    while (!waiting.empty() && waiting.begin()->first >= unix_ms) {
      SlotClaim claim = std::move(waiting.extract(waiting.begin()).mapped());
      claim.slots &= query.slots;
      if (claim.slots.empty() || !Qualifies(scope.catalog, claim, query)) continue;
      query.slots -= claim.slots;  // P1
      winners.push_back(std::move(claim));
    }
  };
  const std::vector<Landmark> landmarks = LandmarksUpTo(scope, query.unix_ms);
  HeaderReader headers(scope.store, landmarks);
  for (size_t i = 0; i < landmarks.size(); ++i) {
    const Landmark& landmark = landmarks[i];
    const int64_t latest_ms = std::min(landmark.order_ms(), query.unix_ms);
    if (latest_ms < query.not_before_unix_ms) break;
    decide_down_to(latest_ms);
    if (query.slots.empty()) break;
    const absl::StatusOr<SegmentHeader>& header = headers.At(i);
    // One such segment may be damaged. After a second, there is no point in trying all before it.
    if (scope.skips_missing_keys && absl::IsUnauthenticated(header.status()) &&
        !scope.catalog.Find(*landmark.history)->unreadable.empty()) {
      if (query.skipped != nullptr && query.skipped->empty())
        *query.skipped = MessageOf(header.status());
      continue;
    }
    if (!header.ok()) return ExcludeIfDamaged(scope, landmark, header.status());
    for (SlotClaim& claim : ClaimsInSegment(*landmark.history, *header, query)) {
      const int64_t order_ms = std::min(claim.seen_unix_ms, landmark.cap_unix_ms);
      if (!claim.slots.empty()) waiting.emplace(order_ms, std::move(claim));
    }
  }
  decide_down_to(query.not_before_unix_ms);
  return winners;
}

SlotSet SlotsOfClaims(const std::vector<SlotClaim>& claims) {
  SlotSet slots;
  for (const SlotClaim& claim : claims) slots |= claim.slots;
  return slots;
}

absl::Status AddPart(const Catalog& catalog, const SlotClaim& claim, SlotSet PlanPart::*field,
                     RestorePlan* plan) {
  if (claim.slots.empty()) return absl::OkStatus();
  auto part = std::ranges::find_if(plan->parts, [&claim](const PlanPart& known) {
    return known.history() == claim.history && known.offset() == claim.offset;
  });
  if (part == plan->parts.end()) {
    absl::StatusOr<Chain> chain = catalog.ChainTo(claim.history, claim.offset);  // P2
    if (!chain.ok()) return chain.status();
    part = plan->parts.insert(part, PlanPart{*std::move(chain), claim.seen_unix_ms});
  }
  (*part).*field |= claim.slots;
  return absl::OkStatus();
}

class TimePlanner {
 public:
  TimePlanner(const PlanScope& scope, int64_t unix_ms) : scope_(scope), unix_ms_(unix_ms) {}

  // Most plans need only the log since the last base, so the rest is listed only if that leaves a doubt.
  absl::Status Add(const SlotSet& slots, RestorePlan* plan) {
    for (bool lists_all = false;; lists_all = true) {
      if (absl::Status listed = List(lists_all); !listed.ok()) return listed;
      const int64_t complete_from_ms = scope_.catalog.complete_from_unix_ms();
      RestorePlan extended = *plan;
      absl::Status status = Attempt(slots, &extended);
      if (absl::IsAborted(status)) continue;
      if (!status.ok()) return status;
      const bool is_certain =
          extended.shortfalls.empty() && !extended.parts.empty() &&
          slots.IsSubsetOf(extended.slots()) &&
          (extended.oldest_unix_ms() >= complete_from_ms || scope_.histories.size() == 1);
      if (!is_certain && complete_from_ms > 0) continue;
      *plan = std::move(extended);
      return status;
    }
  }

 private:
  absl::Status List(bool all) const {
    if (all) return scope_.catalog.LoadLogs(scope_.store, unix_ms_);
    return scope_.catalog.LoadTails(scope_.store, unix_ms_, [this](const ArchivedHistory& history) {
      return !history.listed_from ||
             (unix_ms_ != kEndOfTimeMs && history.listed_for_unix_ms != unix_ms_);
    });
  }

  absl::Status Attempt(const SlotSet& slots, RestorePlan* plan) {
    std::string skipped;
    auto owners = FindClaims(
        scope_,
        {.unix_ms = unix_ms_, .slots = slots, .role = SlotRole::kOwned, .skipped = &skipped});
    if (!owners.ok()) return owners.status();
    for (const ArchivedHistory* history : scope_.histories) {
      if (owners->empty() && skipped.empty() && !history->unreadable.empty())
        skipped = history->unreadable.front().why;
    }
    if (!skipped.empty()) plan->shortfalls.push_back(skipped);
    SlotSet open;
    for (SlotClaim& claim : *owners) {
      NoteMissingEnd(claim, plan);
      NoteIfStale(claim, plan);
      NoteRepeatedTime(claim, plan);
      open |= claim.slots & claim.migrating;
      claim.slots -= claim.migrating;
    }
    const absl::Status status = AddAll(*owners, &PlanPart::slots, plan);
    return status.ok() && !open.empty() ? AddOpen(open, plan) : status;
  }

  absl::Status AddAll(const std::vector<SlotClaim>& claims, SlotSet PlanPart::*field,
                      RestorePlan* plan) const {
    absl::Status status;
    for (const SlotClaim& claim : claims)
      status.Update(AddPart(scope_.catalog, claim, field, plan));
    return status;
  }

  // The claim may be the latest only because what followed it is missing or damaged.
  void NoteMissingEnd(const SlotClaim& claim, RestorePlan* plan) const {
    if (claim.seen_unix_ms >= unix_ms_) return;
    const ArchivedHistory& history = *scope_.catalog.Find(claim.history);
    for (const ArchivedHistory::Unreadable& lost : history.unreadable) {
      if (lost.segment.start == claim.offset && lost.segment.end > claim.offset) {
        return plan->shortfalls.push_back(lost.why);
      }
    }
    const Note* const ended = history.Find(Note::Kind::kEnded);
    if (ended != nullptr && claim.offset == history.end_offset() && claim.offset < ended->number) {
      plan->shortfalls.push_back(fmt::format("history {} lacks its last segments", claim.history));
    }
    for (const ArchivedHistory::Run& run : history.runs) {
      if (run.last.end != claim.offset || run.last.unix_ms > unix_ms_ ||
          &run == &history.runs.back())
        continue;
      plan->shortfalls.push_back(
          fmt::format("history {} lacks the segment at offset {}", claim.history, claim.offset));
    }
    for (const ArchivedHistory* next : scope_.owners.Successors(claim.history)) {
      if (next->begin_unix_ms() > unix_ms_ || std::ranges::count(scope_.histories, next) == 0)
        continue;
      const bool lacks_start = next->runs.empty()
                                   ? !next->unreadable.empty() || !next->bases.empty() ||
                                         next->Find(Note::Kind::kOwner) != nullptr
                                   : !next->name.parent.empty() && next->listed_from == 0 &&
                                         next->runs.front().first.start > next->name.fork;
      if (lacks_start)
        plan->shortfalls.push_back(
            fmt::format("history {} lacks its first segments", next->name.id));
    }
  }

  void NoteIfStale(const SlotClaim& claim, RestorePlan* plan) const {
    const std::optional<SlotId> slot = claim.slots.NextFrom(0);
    if (unix_ms_ == kEndOfTimeMs || !slot) return;
    if (unix_ms_ - claim.seen_unix_ms <= claim.silence_max_ms || IsResumedUnchanged(claim)) return;
    plan->shortfalls.push_back(
        fmt::format("the last earlier state of {} slots, from slot {} on, is that of {}",
                    claim.slots.count(), slot->value, IsoTime(claim.seen_unix_ms)));
  }

  // Tells whether the shard was down then, and has come back with just that state.
  bool IsResumedUnchanged(const SlotClaim& claim) const {
    return std::ranges::any_of(scope_.histories, [&](const ArchivedHistory* next) {
      const Note* const from = next->Find(Note::Kind::kFrom);
      return from != nullptr && next->name.parent == claim.history &&
             next->name.fork == claim.offset && next->begin_unix_ms() >= unix_ms_ &&
             !HasWrites(scope_.store, {next->name.id, claim.offset, from->number}).value_or(true);
    });
  }

  void NoteRepeatedTime(const SlotClaim& claim, RestorePlan* plan) const {
    const ArchivedHistory& own = *scope_.catalog.Find(claim.history);
    for (const ArchivedHistory* other : scope_.histories) {
      if (other == &own || other->is_legacy() ||
          other->Value(Note::Kind::kShard) != own.Value(Note::Kind::kShard))
        continue;
      if (other->begin_unix_ms() > unix_ms_ || other->end_unix_ms() < unix_ms_ ||
          IsTip(scope_, *other))
        continue;
      plan->warnings.push_back(fmt::format(
          "that time is ambiguous: a clock was set back, or a deposed primary went on. This takes "
          "history {}. For the other, give --until {}",
          claim.history, other->name.id));
    }
  }

  absl::Status AddOpen(const SlotSet& open, RestorePlan* plan) {
    auto whole = FindClaims(scope_, {unix_ms_, open, SlotRole::kWhole});
    if (!whole.ok()) return whole.status();
    // A target matters only if it has imported since the slot was whole.
    int64_t whole_ms = SlotsOfClaims(*whole) == open ? kEndOfTimeMs : 0;
    for (const SlotClaim& claim : *whole) whole_ms = std::min(whole_ms, claim.seen_unix_ms);
    auto targets = FindClaims(scope_, {unix_ms_, open, SlotRole::kImporting, whole_ms});
    if (!targets.ok()) return targets.status();
    SlotSet split = SlotsOfClaims(*targets);
    int64_t source_ms = kEndOfTimeMs;
    for (const SlotClaim& claim : *targets) {
      source_ms = std::min(source_ms, claim.seen_unix_ms - kClockAllowanceMs);
    }
    for (const SlotClaim& claim : *whole) {
      if (claim.seen_unix_ms >= source_ms) split -= claim.slots;
    }
    absl::StatusOr<std::vector<SlotClaim>> sources = std::vector<SlotClaim>();
    if (!split.empty()) {
      if (absl::Status s = scope_.catalog.LoadLogs(scope_.store, source_ms); !s.ok()) return s;
      sources = FindClaims(scope_, {source_ms, split, SlotRole::kOwned});
      if (!sources.ok()) return sources.status();
      split = SlotsOfClaims(*sources);
    }
    for (SlotClaim& claim : *targets) claim.slots &= split;
    for (SlotClaim& claim : *whole) claim.slots -= split;
    sources->insert(sources->end(), whole->begin(), whole->end());
    absl::Status status;
    for (const SlotClaim& claim : *sources) NoteIfStale(claim, plan);
    status.Update(AddAll(*sources, &PlanPart::slots, plan));
    status.Update(AddAll(*targets, &PlanPart::importing, plan));
    return status;
  }

  const PlanScope& scope_;
  const int64_t unix_ms_;
};

FlushEvent EventOfFlush(const std::string& history, const SegmentHeader& header,
                        const FlushRecord& record) {
  const auto next = std::ranges::upper_bound(header.samples, record.offset, {}, &Sample::offset);
  CHECK(next != header.samples.end());
  FlushEvent event{history, record, header.begins_unix_ms, next->unix_ms,
                   SlotsInRole(header.ownerships[next->ownership], SlotRole::kWhole)};
  // Without an earlier sample, it is in the tail that a new primary has uploaded for its predecessor.
  if (next == header.samples.begin()) return event;
  const Sample& previous = *(next - 1);
  event.after_unix_ms = previous.unix_ms;
  event.slots &= SlotsInRole(header.ownerships[previous.ownership], SlotRole::kWhole);
  return event;
}

}  // namespace

SlotSet RestorePlan::slots() const {
  SlotSet all;
  for (const PlanPart& part : parts) all |= part.slots;
  return all;
}

int64_t RestorePlan::oldest_unix_ms() const {
  CHECK(!parts.empty());
  return std::ranges::min_element(parts, {}, &PlanPart::as_of_unix_ms)->as_of_unix_ms;
}

int64_t RestorePlan::newest_unix_ms() const {
  CHECK(!parts.empty());
  return std::ranges::max_element(parts, {}, &PlanPart::as_of_unix_ms)->as_of_unix_ms;
}

absl::StatusOr<RestorePlan> PlanTime(const PlanScope& scope, int64_t unix_ms) {
  RestorePlan plan;
  if (absl::Status s = TimePlanner(scope, unix_ms).Add(scope.slots, &plan); !s.ok()) return s;
  return plan;
}

absl::StatusOr<RestorePlan> PlanMark(const PlanScope& scope, const MarkName& mark,
                                     const std::vector<ShardPosition>& shards) {
  RestorePlan plan;
  for (const ShardPosition& shard : shards) {
    const SlotSet owned = SlotsInRole(shard.ownership, SlotRole::kOwned) & scope.slots;
    const SlotSet importing = SlotsInRole(shard.ownership, SlotRole::kImporting) & scope.slots;
    if (owned.empty() && importing.empty()) continue;
    if (owned.Intersects(plan.slots())) return DamagedObject(mark.Path());  // P1
    absl::StatusOr<Chain> chain =
        scope.catalog.LoadChainTo(scope.store, shard.history, shard.offset);
    if (chain.ok()) {
      plan.parts.push_back({*std::move(chain), mark.unix_ms, owned, importing});
    } else if (absl::IsNotFound(chain.status())) {
      plan.shortfalls.emplace_back(MessageOf(chain.status()));
    } else {
      return chain.status();
    }
  }
  const SlotSet rest = scope.slots - plan.slots();
  if (rest.empty()) return plan;
  if (absl::Status s = TimePlanner(scope, mark.unix_ms).Add(rest, &plan); !s.ok()) return s;
  return plan;
}

absl::StatusOr<std::vector<FlushEvent>> ReadFlushes(const PlanScope& scope, int64_t up_to_unix_ms,
                                                    size_t count,
                                                    std::vector<std::string>* unread) {
  if (absl::Status s = scope.catalog.LoadLogs(scope.store, up_to_unix_ms); !s.ok()) return s;
  std::vector<Landmark> landmarks = LandmarksUpTo(scope, up_to_unix_ms);
  std::erase_if(landmarks, [](const Landmark& landmark) { return !landmark.name.has_flush; });
  HeaderReader headers(scope.store, landmarks);
  std::vector<FlushEvent> events;
  for (size_t i = 0; i < landmarks.size(); ++i) {
    const Landmark& landmark = landmarks[i];
    const bool is_of_another =
        !events.empty() && landmark.name.unix_ms < events[0].after_unix_ms - kOneFlushWithinMs;
    if (is_of_another && events.size() >= count) break;
    const absl::StatusOr<SegmentHeader>& header = headers.At(i);
    if (IsUnreadable(header.status())) {
      unread->push_back(fmt::format("a flush cannot be read: {}", MessageOf(header.status())));
      continue;
    }
    if (!header.ok()) return header.status();
    for (const FlushRecord& record : header->flushes) {
      FlushEvent event = EventOfFlush(*landmark.history, *header, record);
      if (!event.slots.Intersects(scope.slots) || event.after_unix_ms > up_to_unix_ms) continue;
      events.push_back(std::move(event));
    }
    std::ranges::stable_sort(events, std::greater(), [&](const FlushEvent& event) {
      return std::pair(scope.owners.OrderOf(event.history, event.before_unix_ms),
                       event.record.offset);
    });
  }
  return events;
}

absl::StatusOr<RestorePlan> PlanBeforeFlush(const PlanScope& scope, int64_t up_to_unix_ms) {
  RestorePlan plan;
  auto flushes = ReadFlushes(scope, up_to_unix_ms, 1, &plan.shortfalls);
  if (!flushes.ok()) return flushes.status();
  for (const ArchivedHistory* history : scope.histories) {
    for (const ArchivedHistory::Unreadable& lost : history->unreadable) {
      if (lost.segment.has_flush) plan.shortfalls.push_back("a flush cannot be read: " + lost.why);
    }
  }
  if (flushes->empty()) {
    return absl::NotFoundError(plan.shortfalls.empty() ? "it has no FLUSHALL or FLUSHDB up to then"
                                                       : plan.shortfalls.front());
  }
  SlotSet rest = scope.slots;
  const FlushEvent last = flushes->front();
  int64_t first_ms = kEndOfTimeMs;
  std::ranges::reverse(*flushes);  // a client may have repeated its flush
  for (const FlushEvent& flush : *flushes) {
    const bool is_near = flush.before_unix_ms >= last.after_unix_ms - kOneFlushWithinMs &&
                         flush.after_unix_ms <= last.before_unix_ms + kOneFlushWithinMs;
    if (!is_near || (last.record.all && !flush.record.all)) continue;
    if (!plan.flush) plan.flush = flush;
    first_ms = std::min(first_ms, flush.after_unix_ms);
    const SlotClaim claim{.history = flush.history,
                          .offset = flush.record.offset,
                          .seen_unix_ms = flush.after_unix_ms,
                          .slots = flush.slots & rest};
    const absl::Status status = AddPart(scope.catalog, claim, &PlanPart::slots, &plan);
    if (!status.ok()) plan.shortfalls.emplace_back(MessageOf(status));
    rest -= claim.slots;
  }
  rest = scope.slots - plan.slots();
  if (rest.empty()) return plan;
  if (absl::Status s = TimePlanner(scope, first_ms - 1).Add(rest, &plan); !s.ok()) return s;
  return plan;
}

}  // namespace norn::net::archive
