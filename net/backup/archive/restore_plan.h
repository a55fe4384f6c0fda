#pragma once
// Decides which history supplies each slot, and at which offset.
//
// A mark says so itself. For any other time, each slot comes from the latest sample up to that time at which some history owned it. That
// one rule covers failovers, lost branches and slot moves: between its two owners, a slot is as the source had it last. Within a
// shard, "latest" goes by lineage (O2 of owners.h).
//
//   P1  No slot is in the `slots` of two parts.
//   P2  Every part has a chain.
//   P3  Each key gets a value that it really had. The shards agree only as well as their clocks did.
//   P4  Where the archive lacks the state that was asked for, a plan has the last earlier one, and says so in `shortfalls`.
//
// A slot that moves key by key has keys at both ends, and one that is in flight could be missed at both. So its source is cut
// kClockAllowanceMs before its target, or where the slot was last whole if that is later.
//
// Slots that no history has owned are left out. All functions park.

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "engine/base/slot_set.h"
#include "net/backup/archive/catalog.h"
#include "net/backup/archive/owners.h"

namespace norn::net::archive {

// Flushes that are so close count as one: they are its parts on different shards, or a client's repetitions. A FLUSHDB is neither of a
// later FLUSHALL.
inline constexpr int64_t kOneFlushWithinMs = 60'000;

struct PlanPart {
  Chain chain;
  int64_t as_of_unix_ms = 0;  // by the shard's clock
  SlotSet slots = {};
  SlotSet importing = {};  // as in a backup's manifest

  const std::string& history() const { return chain.links.back().history; }
  StreamOffset offset() const { return chain.links.back().to; }
};

struct FlushEvent {
  std::string history;
  FlushRecord record;
  int64_t after_unix_ms = 0;  // it ran between these two times
  int64_t before_unix_ms = 0;
  SlotSet slots = {};  // that the shard had whole
};

struct RestorePlan {
  SlotSet slots() const;
  // Both require a part.
  int64_t oldest_unix_ms() const;
  int64_t newest_unix_ms() const;

  std::vector<PlanPart> parts = {};
  std::vector<std::string> shortfalls = {};  // P4
  std::vector<std::string> warnings = {};
  std::optional<FlushEvent> flush = {};  // that it precedes, if it was planned for one
};

// What a plan is made from. Planning lists the logs that it needs, and excludes damaged segments from the catalog.
struct PlanScope {
  store::ObjectStore& store;
  Catalog& catalog;
  const Owners& owners;
  Histories histories;  // of one owner, in its order
  SlotSet slots = SlotSet::All();
  bool skips_missing_keys = false;  // as it does damage; otherwise they are an error
};

// With kEndOfTimeMs, takes each slot as late as it is archived.
absl::StatusOr<RestorePlan> PlanTime(const PlanScope& scope, int64_t unix_ms);
// `shards` is the content of the mark.
absl::StatusOr<RestorePlan> PlanMark(const PlanScope& scope, const MarkName& mark,
                                     const std::vector<ShardPosition>& shards);
// Cuts each shard just before its first part of the last flush up to that time, and the other shards where the first part began.
// NotFound: there is no flush.
absl::StatusOr<RestorePlan> PlanBeforeFlush(const PlanScope& scope, int64_t up_to_unix_ms);

// Returns the newest flushes up to that time, newest first: all within kOneFlushWithinMs of the newest, and then up to `count` in all.
// Adds the errors of unreadable segments to `unread`.
absl::StatusOr<std::vector<FlushEvent>> ReadFlushes(const PlanScope& scope, int64_t up_to_unix_ms,
                                                    size_t count, std::vector<std::string>* unread);

}  // namespace norn::net::archive
