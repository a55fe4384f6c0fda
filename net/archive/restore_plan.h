#pragma once
// Decides which history supplies each slot, and at which offset.
//
// A mark says so itself. For any other time, each slot comes from the latest sample up to that time at which some history owned it. That
// one rule covers failovers, lost branches and slot moves: between its two owners, a slot is as the source had it last.
//
//   P1  No slot is in the `slots` of two parts.
//   P2  Every part has a chain.
//   P3  Each key gets a value that it really had. The shards agree only as well as their clocks did.
//
// A slot that moves key by key has keys at both ends, and one that is in flight could be missed at both. So its source is cut
// kClockAllowanceMs before its target, or where the slot was last whole if that is later.
//
// NotFound: the archive cannot restore that moment, and the message says why. Slots that no history has owned are left out. All
// functions park.

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "engine/base/slot_set.h"
#include "net/archive/catalog.h"

namespace norn::net::archive {

inline constexpr int64_t kClockAllowanceMs = 1000;
// Flushes of different shards that are so close count as one.
inline constexpr int64_t kOneFlushWithinMs = 60'000;

struct PlanPart {
  Chain chain;
  int64_t as_of_unix_ms = 0;  // by the shard's clock
  SlotSet slots = {};
  SlotSet importing = {};  // as in a backup's manifest

  const std::string& history() const { return chain.links.back().history; }
  StreamOffset offset() const { return chain.links.back().to; }
};

struct RestorePlan {
  SlotSet slots() const;
  // Both require a part.
  int64_t oldest_unix_ms() const;
  int64_t newest_unix_ms() const;

  std::vector<PlanPart> parts = {};
  std::string skipped = {};  // describes the latest state that was passed over for lack of a chain
};

// Takes each slot as late as it can be restored, up to the catalog's time of interest. Requires a catalog with all logs, as do the next
// two.
absl::StatusOr<RestorePlan> PlanLatest(store::ObjectStore& store, const Catalog& catalog,
                                       int64_t up_to_unix_ms = kEndOfTimeMs);
absl::StatusOr<RestorePlan> PlanMark(store::ObjectStore& store, const Catalog& catalog,
                                     const MarkName& mark);

struct FlushEvent {
  std::string history;
  FlushRecord record;
  int64_t after_unix_ms = 0;  // it ran between these two times
  int64_t before_unix_ms = 0;
  SlotSet slots = {};  // that the shard had whole
};

// Returns the newest flushes up to that time, newest first: all within kOneFlushWithinMs of the newest, and then up to `count` in all.
absl::StatusOr<std::vector<FlushEvent>> ReadFlushes(store::ObjectStore& store,
                                                    const Catalog& catalog, int64_t up_to_unix_ms,
                                                    size_t count);

// Refuses a time at which some slot was not being archived.
absl::StatusOr<RestorePlan> PlanTime(store::ObjectStore& store, int64_t unix_ms);
// Cuts each shard just before its first part of the last flush up to that time, and the other shards where the first part began.
absl::StatusOr<RestorePlan> PlanBeforeFlush(store::ObjectStore& store, int64_t up_to_unix_ms);

}  // namespace norn::net::archive
