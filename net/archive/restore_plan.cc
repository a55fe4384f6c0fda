#include "net/archive/restore_plan.h"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <map>
#include <optional>
#include <utility>

#include "engine/base/check.h"
#include "engine/base/status.h"
#include "net/archive/sealed_store.h"
#include "net/store/utc_time.h"

namespace norn::net::archive {
namespace {

struct Landmark {
  const std::string* history;
  SegmentName name;
};

// Returns those that may have a sample up to that time, the latest first.
std::vector<Landmark> LandmarksUpTo(const Catalog& catalog, int64_t unix_ms) {
  std::vector<Landmark> found;
  for (const auto& [id, history] : catalog.histories()) {
    for (const SegmentName& segment : history.landmarks) {
      found.push_back({&id, segment});
      if (segment.unix_ms > unix_ms) break;
    }
  }
  std::ranges::reverse(found);
  std::ranges::stable_sort(found, std::greater(), [](const Landmark& l) { return l.name.unix_ms; });
  return found;
}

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
  bool only_restorable;
  int64_t not_before_unix_ms = 0;
  std::string* skipped = nullptr;  // RestorePlan::skipped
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
  if (!query.only_restorable) return true;
  const absl::Status chain = catalog.ChainTo(claim.history, claim.offset).status();
  if (!chain.ok() && query.skipped != nullptr && query.skipped->empty()) {
    *query.skipped = fmt::format("the state of {} cannot be restored: {}",
                                 store::IsoTime(claim.seen_unix_ms), MessageOf(chain));
  }
  return chain.ok();
}

// Returns the latest claim of each slot. It reads segments from the latest back, until no earlier one can matter.
absl::StatusOr<std::vector<SlotClaim>> FindClaims(store::ObjectStore& store, const Catalog& catalog,
                                                  ClaimQuery query) {
  std::multimap<int64_t, SlotClaim, std::greater<>> waiting;
  std::vector<SlotClaim> winners;
  const auto decide_down_to = [&](int64_t unix_ms) {
    while (!waiting.empty() && waiting.begin()->first >= unix_ms) {
      SlotClaim claim = std::move(waiting.extract(waiting.begin()).mapped());
      claim.slots &= query.slots;
      if (claim.slots.empty() || !Qualifies(catalog, claim, query)) continue;
      query.slots -= claim.slots;  // P1
      winners.push_back(std::move(claim));
    }
  };
  for (const Landmark& landmark : LandmarksUpTo(catalog, query.unix_ms)) {
    const int64_t latest_ms = std::min(landmark.name.unix_ms, query.unix_ms);
    if (latest_ms < query.not_before_unix_ms) break;
    decide_down_to(latest_ms);
    if (query.slots.empty()) break;
    const absl::StatusOr<Segment> segment = ReadSegment(store, *landmark.history, landmark.name);
    if (!segment.ok()) return segment.status();
    for (SlotClaim& claim : ClaimsInSegment(*landmark.history, segment->header, query)) {
      if (!claim.slots.empty()) waiting.emplace(claim.seen_unix_ms, std::move(claim));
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
  enum class Gaps : uint8_t { kRefuse, kGoBack };

  TimePlanner(store::ObjectStore& store, const Catalog& catalog, int64_t unix_ms, Gaps gaps)
      : store_(store), catalog_(catalog), unix_ms_(unix_ms), gaps_(gaps) {}

  absl::Status Add(const SlotSet& slots, RestorePlan* plan) {
    auto owners = Find(
        catalog_, {unix_ms_, slots, SlotRole::kOwned, gaps_ == Gaps::kGoBack, 0, &plan->skipped});
    if (!owners.ok()) return owners.status();
    SlotSet open;
    for (SlotClaim& claim : *owners) {
      if (absl::Status status = CheckFresh(claim); !status.ok()) return status;
      open |= claim.slots & claim.migrating;
      claim.slots -= claim.migrating;
    }
    const absl::Status status = AddAll(*owners, &PlanPart::slots, plan);
    return status.ok() && !open.empty() ? AddOpen(open, plan) : status;
  }

 private:
  absl::StatusOr<std::vector<SlotClaim>> Find(const Catalog& catalog, const ClaimQuery& query) {
    return FindClaims(store_, catalog, query);
  }

  absl::Status AddAll(const std::vector<SlotClaim>& claims, SlotSet PlanPart::*field,
                      RestorePlan* plan) const {
    absl::Status status;
    for (const SlotClaim& claim : claims) status.Update(AddPart(catalog_, claim, field, plan));
    return status;
  }

  absl::Status CheckFresh(const SlotClaim& claim) const {
    const std::optional<SlotId> slot = claim.slots.NextFrom(0);
    if (gaps_ == Gaps::kGoBack || !slot) return absl::OkStatus();
    if (unix_ms_ - claim.seen_unix_ms <= claim.silence_max_ms) return absl::OkStatus();
    return absl::NotFoundError(fmt::format("the last earlier state of slot {} is that of {}",
                                           slot->value, store::IsoTime(claim.seen_unix_ms)));
  }

  absl::Status AddOpen(const SlotSet& open, RestorePlan* plan) {
    auto whole = Find(catalog_, {unix_ms_, open, SlotRole::kWhole, true});
    if (!whole.ok()) return whole.status();
    // A target matters only if it has imported since the slot was whole.
    int64_t whole_ms = SlotsOfClaims(*whole) == open ? kEndOfTimeMs : 0;
    for (const SlotClaim& claim : *whole) whole_ms = std::min(whole_ms, claim.seen_unix_ms);
    auto targets = Find(catalog_, {unix_ms_, open, SlotRole::kImporting, true, whole_ms});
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
      const absl::StatusOr<Catalog> earlier = Catalog::Load(store_, source_ms);
      if (!earlier.ok()) return earlier.status();
      sources = Find(*earlier, {source_ms, split, SlotRole::kOwned, true});
      if (!sources.ok()) return sources.status();
      split = SlotsOfClaims(*sources);
    }
    for (SlotClaim& claim : *targets) claim.slots &= split;
    for (SlotClaim& claim : *whole) claim.slots -= split;
    sources->insert(sources->end(), whole->begin(), whole->end());
    absl::Status status;
    for (const SlotClaim& claim : *sources) status.Update(CheckFresh(claim));
    status.Update(AddAll(*sources, &PlanPart::slots, plan));
    status.Update(AddAll(*targets, &PlanPart::importing, plan));
    return status;
  }

  store::ObjectStore& store_;
  const Catalog& catalog_;
  const int64_t unix_ms_;
  const Gaps gaps_;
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

absl::StatusOr<RestorePlan> PlanLatest(store::ObjectStore& store, const Catalog& catalog,
                                       int64_t up_to_unix_ms) {
  RestorePlan plan;
  TimePlanner planner(store, catalog, up_to_unix_ms, TimePlanner::Gaps::kGoBack);
  if (absl::Status status = planner.Add(SlotSet::All(), &plan); !status.ok()) return status;
  return plan;
}

absl::StatusOr<RestorePlan> PlanTime(store::ObjectStore& store, int64_t unix_ms) {
  const absl::StatusOr<Catalog> catalog = Catalog::Load(store, unix_ms);
  if (!catalog.ok()) return catalog.status();
  RestorePlan plan;
  TimePlanner planner(store, *catalog, unix_ms, TimePlanner::Gaps::kRefuse);
  if (absl::Status status = planner.Add(SlotSet::All(), &plan); !status.ok()) return status;
  return plan;
}

absl::StatusOr<RestorePlan> PlanMark(store::ObjectStore& store, const Catalog& catalog,
                                     const MarkName& mark) {
  const absl::StatusOr<std::vector<ShardPosition>> shards = ReadMark(store, mark);
  if (!shards.ok()) return shards.status();
  RestorePlan plan;
  for (const ShardPosition& shard : *shards) {
    absl::StatusOr<Chain> chain = catalog.ChainTo(shard.history, shard.offset);
    if (!chain.ok()) return chain.status();
    const SlotSet owned = SlotsInRole(shard.ownership, SlotRole::kOwned);
    if (owned.Intersects(plan.slots())) return DamagedObject(mark.Path());  // P1
    plan.parts.push_back({*std::move(chain), mark.unix_ms, owned,
                          SlotsInRole(shard.ownership, SlotRole::kImporting)});
  }
  return plan;
}

absl::StatusOr<std::vector<FlushEvent>> ReadFlushes(store::ObjectStore& store,
                                                    const Catalog& catalog, int64_t up_to_unix_ms,
                                                    size_t count) {
  std::vector<FlushEvent> events;
  for (const Landmark& landmark : LandmarksUpTo(catalog, up_to_unix_ms)) {
    if (!landmark.name.has_flush) continue;
    const bool is_of_another =
        !events.empty() && landmark.name.unix_ms < events[0].after_unix_ms - kOneFlushWithinMs;
    if (is_of_another && events.size() >= count) break;
    const absl::StatusOr<Segment> segment = ReadSegment(store, *landmark.history, landmark.name);
    if (!segment.ok()) return segment.status();
    for (const FlushRecord& record : segment->header.flushes) {
      FlushEvent event = EventOfFlush(*landmark.history, segment->header, record);
      if (event.slots.empty() || event.after_unix_ms > up_to_unix_ms) continue;
      events.push_back(std::move(event));
    }
    std::ranges::stable_sort(events, std::greater(), [](const FlushEvent& event) {
      return std::pair(event.before_unix_ms, event.record.offset);
    });
  }
  return events;
}

absl::StatusOr<RestorePlan> PlanBeforeFlush(store::ObjectStore& store, int64_t up_to_unix_ms) {
  absl::StatusOr<Catalog> catalog = Catalog::Load(store, up_to_unix_ms);
  if (!catalog.ok()) return catalog.status();
  auto flushes = ReadFlushes(store, *catalog, up_to_unix_ms, 1);
  if (!flushes.ok()) return flushes.status();
  if (flushes->empty()) return absl::NotFoundError("it has no FLUSHALL or FLUSHDB");
  RestorePlan plan;
  SlotSet rest = SlotSet::All();
  const int64_t from_ms = flushes->front().after_unix_ms - kOneFlushWithinMs;
  std::ranges::reverse(*flushes);  // a client may have repeated its flush
  for (const FlushEvent& flush : *flushes) {
    if (flush.before_unix_ms < from_ms) continue;
    const SlotClaim claim{.history = flush.history,
                          .offset = flush.record.offset,
                          .seen_unix_ms = flush.after_unix_ms,
                          .slots = flush.slots & rest};
    const absl::Status status = AddPart(*catalog, claim, &PlanPart::slots, &plan);
    if (!status.ok()) return status;
    rest -= claim.slots;
  }
  if (rest.empty()) return plan;
  const int64_t first_ms = plan.oldest_unix_ms() - 1;
  catalog = Catalog::Load(store, first_ms);
  if (!catalog.ok()) return catalog.status();
  TimePlanner planner(store, *catalog, first_ms, TimePlanner::Gaps::kGoBack);
  if (absl::Status status = planner.Add(rest, &plan); !status.ok()) return status;
  return plan;
}

}  // namespace norn::net::archive
