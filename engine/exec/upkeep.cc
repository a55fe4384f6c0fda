#include "engine/exec/upkeep.h"

#include <algorithm>

#include "engine/base/knob.h"
#include "engine/base/plant.h"
#include "engine/base/work.h"
#include "engine/exec/memory/memory_budget.h"
#include "engine/exec/memory/room.h"
#include "engine/exec/partition/lock_set.h"
#include "engine/exec/run/runner.h"
#include "engine/families/hashes/field_expiry.h"

namespace norn {
namespace {

constexpr Knob kUpkeepSliceUs("upkeep-slice-us", 500);
constexpr Knob kFreedInSlice("free-slice", 1000);       // allocations
constexpr Knob kCountedInSlice("recount-slice", 1000);  // keys

// After so many lines of a table, expiry decides whether it finds enough to go on.
constexpr Knob kExpirePassLines("expire-buckets", 512);
// The lines of a table that expiry examines between two readings of the clock. A line has up to 7
// keys or fields.
constexpr size_t kKeyLinesAtOnce = 64;
constexpr size_t kExpiredBytesAtOnce = 4 << 20;  // fewer lines where values are long
constexpr size_t kFieldLinesAtOnce = 256;
// The most lines of fields to examine in one database and round, while few fields are due.
constexpr size_t kQuietFieldLinesMax = 4096;
// The time that expiry may take in a round while it finds little: for the whole node, and the
// minimum for one thread.
constexpr Duration kQuietExpiryOfNode = Duration::Millis(1);
constexpr Duration kQuietExpiryMin = Duration::Micros(50);
// A search that costs no more than this for each deletion does not count as finding little.
constexpr Duration kSearchPerDeletion = Duration::Micros(3);

constexpr Duration kHeldPartitionWait = Duration::Millis(1);

constexpr uint64_t kUnitsPerDeletion = 4;

Duration UpkeepSlice() { return Duration::Micros(static_cast<int64_t>(kUpkeepSliceUs.value())); }

Duration QuietExpiryMax(const ExecutorState& state) {
  const auto executors = static_cast<int64_t>(state.env.executor().Count());
  return std::max(kQuietExpiryOfNode / executors, kQuietExpiryMin);
}

Duration RoundPeriod(const config::Options& options) {
  return Duration::Micros(1000000 / options.hz);
}

// Returns the time that expiry and freeing may take in a round while they find much
// (active-expire-effort).
Duration RoundBudget(const config::Options& options) {
  const int64_t percent = 25 + 2 * (options.active_expire_effort - 1);
  return Duration::Micros(RoundPeriod(options).micros() * percent / 100);
}

// A pause stops deletions too, so that the replication offset stays constant.
bool IsPaused(const ExecutorState& state) { return state.PauseInForce().mode != PauseMode::kNone; }

// A primary that has restarted compares its offset with those of its replicas before it serves.
// Deletions would raise that offset.
bool AwaitsFirstLease(const ExecutorState& state) {
  const cluster::SlotRoutes& routes = state.routes;
  if (!state.options().cluster_enabled || routes.state.ok) return false;
  return routes.owners.empty() ||
         (routes.self != cluster::kNoRoute && state.fence.until == Instant::Past());
}

bool MayExpire(const ExecutorState& state) {
  if (AwaitsFirstLease(state)) return false;
  // A deletion that cannot be committed would fail every reply that waits for all writes.
  if (state.fence.StopsCommits()) return false;
  if (state.budget.snapshot_is_behind) return false;
  return !state.condition.replica && !state.options().import_mode && !IsPaused(state);
}

// Returns the time up to which expiry may delete (L4 of script_lock.h).
int64_t ExpiryTime(const ExecutorState& state, int64_t now_ms) {
  ScriptLock* const lock = state.partitions[0]->script_lock();
  return lock == nullptr ? now_ms : lock->ExpiryTime(state.env.executor(), now_ms);
}

bool MayEvict(const ExecutorState& state) {
  if (!HasDataLimit(state) || ConfiguredPolicyOf(state) == config::MaxmemoryPolicy::kNoEviction)
    return false;
  if (state.condition.loading || IsPaused(state)) return false;
  if (AwaitsFirstLease(state)) return false;
  if (NORN_PLANTED("replica-evicts")) return true;
  return !state.condition.replica || !state.options().replica_ignore_maxmemory;
}

}  // namespace

Upkeep::Upkeep(ExecutorState& state, bool expires, uint64_t round)
    : state_(state),
      expires_(expires),
      round_(round),
      until_(state.env.clock().Now() + RoundPeriod(state.options())) {}

void Upkeep::Begin(uint32_t partition, Runner& runner, bool expires) {
  // Rounds begin at different databases, so that a busy one cannot starve the others.
  const uint32_t dbs = state_.keyspaces[partition]->databases_used();
  LocalKeys& local = state_.partitions[partition]->local_keys();
  if (!local.empty() && !state_.condition.replica) local.Clear();
  expires = expires || !local.empty();
  Job job{.partition = partition,
          .db = dbs == 0 ? 0 : static_cast<uint32_t>(round_ % dbs),
          .dbs_left = expires_ && expires ? dbs : 0};
  Slice(job, runner);
  if (!job.done()) jobs_.push_back(job);
}

bool Upkeep::LooksForExpired() const { return expires_ && MayExpire(state_); }

bool Upkeep::HasSearchedEnough() const { return fruitless_ >= QuietExpiryMax(state_); }

void Upkeep::GiveWayIfDue() {
  if (unyielded_ < UpkeepSlice()) return;
  if (NORN_PLANTED("upkeep-at-once")) return;
  unyielded_ = {};
  // Eviction can keep every thread busy for seconds. The system would then preempt threads that
  // hold locks for whole time slices.
  if (!state_.budget.writes_wait && std::ranges::any_of(jobs_, &Job::evicts)) {
    state_.env.executor().Park(state_.env.clock().Now() + UpkeepSlice() / 2);
    return;
  }
  state_.env.executor().Yield();
}

bool Upkeep::HasHadItsShare() const { return spent_ >= RoundBudget(state_.options()); }

void Upkeep::CatchUp() {
  while (!jobs_.empty()) {
    bool all_held = true;
    for (Job& job : jobs_) {
      GiveWayIfDue();
      if (state_.env.clock().Now() >= until_) return;
      // Eviction is not limited to a share of the time, because the node is above maxmemory until
      // it is done.
      if (HasHadItsShare())
        job = {.partition = job.partition, .evicts = job.evicts, .frees = false, .counts = false};
      if (job.done()) continue;
      LockSet lock(state_.env.executor(), state_.partitions);
      if (!lock.TryTake(job.partition)) continue;
      all_held = false;
      Runner runner(state_);
      Slice(job, runner);
      runner.TellTrackers({&job.partition, 1}, ClientId{});
      if (HasDataLimit(state_)) ReturnRoom(state_, job.partition);
    }
    std::erase_if(jobs_, [](const Job& job) { return job.done(); });
    // Upkeep never waits for a lock: a script may hold it for seconds, and cron has other duties.
    if (all_held && !jobs_.empty())
      state_.env.executor().Park(state_.env.clock().Now() + kHeldPartitionWait);
  }
}

// The node's role may have changed since the last slice, so each part checks again whether it may
// run.
void Upkeep::Slice(Job& job, Runner& runner) {
  if (job.dbs_left > 0) {
    const KeyspaceStats& stats = state_.keyspaces[job.partition]->stats();
    const uint64_t expired_before = stats.expired_keys + stats.expired_fields;
    const Duration spent_before = spent_;
    Expire(job, runner);
    const auto deleted =
        static_cast<int64_t>(stats.expired_keys + stats.expired_fields - expired_before);
    const Duration beyond = spent_ - spent_before - kSearchPerDeletion * deleted;
    fruitless_ = fruitless_ + std::max(beyond, Duration());
  }
  if (job.evicts) Evict(job, runner);
  Free(job);
  Recount(job);
}

Duration Upkeep::Charge(Instant began, uint64_t units) {
  const Duration cost = std::max(state_.env.clock().Now() - began, TimeOfWork(units));
  unyielded_ = unyielded_ + cost;
  return cost;
}

// ---- expiry ----

void Upkeep::Expire(Job& job, Runner& runner) {
  Keyspace& keyspace = *state_.keyspaces[job.partition];
  if (state_.condition.replica) return ExpireLocalKeys(job, runner);
  if (!MayExpire(state_)) {
    job.dbs_left = 0;
    return;
  }
  const int64_t now_ms = runner.wall().unix_ms();
  Duration slice;
  while (job.dbs_left > 0 && slice < UpkeepSlice()) {
    Db* const db = keyspace.FindDb(DbIndex{job.db});
    // While a slot is being imported, its source decides when its keys and fields expire.
    const bool has_fields = db != nullptr && !job.fields_done && !keyspace.hides_some() &&
                            db->field_expiry().HasDue(now_ms);
    if (!has_fields && (db == nullptr || db->DeadlineCount() == 0)) {
      NextDb(job);
      continue;
    }
    const int64_t until_ms = ExpiryTime(state_, now_ms);
    const Instant began = state_.env.clock().Now();
    const uint64_t units =
        has_fields ? ExpireFields(job, *db, until_ms) : ExpireKeys(job, *db, until_ms);
    NoteWork(units);
    const Duration cost = Charge(began, units);
    slice = slice + cost;
    expiring_ = expiring_ + cost;
    longest_expiry_ = std::max(longest_expiry_, state_.env.clock().Now() - runner.instant());
  }
  spent_ = spent_ + slice;
  runner.RecordDeletions({&job.partition, 1});
  runner.ServeReady({&job.partition, 1});
  runner.Settle();
}

void Upkeep::ExpireLocalKeys(Job& job, Runner& runner) {
  constexpr size_t kLocalKeysAtOnce = 500;
  LocalKeys& local = state_.partitions[job.partition]->local_keys();
  if (local.empty() || IsPaused(state_)) {
    job.dbs_left = 0;
    return;
  }
  const Instant began = state_.env.clock().Now();
  const LocalKeys::Sweep sweep =
      local.ExpireSome(*state_.keyspaces[job.partition], runner.wall().unix_ms(), kLocalKeysAtOnce);
  const uint64_t units = sweep.visited + sweep.removed * kUnitsPerDeletion;
  NoteWork(units);
  spent_ = spent_ + Charge(began, units);
  if (sweep.removed * 10 < kLocalKeysAtOnce) job.dbs_left = 0;
  runner.RecordDeletions({&job.partition, 1});
  runner.ServeReady({&job.partition, 1});
  runner.Settle();
}

uint64_t Upkeep::ExpireFields(Job& job, Db& db, int64_t now_ms) {
  const size_t erased = ExpireFieldsSome(*state_.keyspaces[job.partition], db, state_.options(),
                                         now_ms, kFieldLinesAtOnce);
  job.field_lines += kFieldLinesAtOnce;
  // A few deletions are enough to continue, because many hashes have only one field with a TTL.
  const bool much = erased >= kFieldLinesAtOnce / 64;
  job.fields_done =
      !much && (expiring_ >= QuietExpiryMax(state_) || job.field_lines >= kQuietFieldLinesMax);
  return kFieldLinesAtOnce + erased * kUnitsPerDeletion;
}

// Scans the database about twice at most, unless it keeps finding many expired keys.
uint64_t Upkeep::ExpireKeys(Job& job, Db& db, int64_t now_ms) {
  if (db.NextExpiryMs() > now_ms) {
    NextDb(job);
    return 0;
  }
  const size_t line_bytes = 1 + 5 * db.UsedBytes() / db.Size();
  const size_t lines =
      std::min({kKeyLinesAtOnce, kExpirePassLines.value(), 1 + kExpiredBytesAtOnce / line_bytes});
  const size_t met = std::min(lines * 5, db.DeadlineCount());
  const size_t deleted = db.ExpireSome(lines, now_ms);
  job.key_lines += lines;
  job.pass_lines += lines;
  job.pass_deleted += deleted;
  const bool been_round = job.key_lines > db.Size() / 2;
  if (been_round || job.pass_lines >= kExpirePassLines.value()) {
    const bool much = job.pass_deleted > job.pass_lines / 4;
    job.pass_lines = job.pass_deleted = 0;
    if (!much && (been_round || expiring_ >= QuietExpiryMax(state_))) NextDb(job);
  }
  return met + deleted * kUnitsPerDeletion;
}

void Upkeep::NextDb(Job& job) const {
  job = {.partition = job.partition,
         .db = (job.db + 1) % state_.keyspaces[job.partition]->databases_used(),
         .dbs_left = job.dbs_left - 1,
         .evicts = job.evicts,
         .frees = job.frees,
         .counts = job.counts};
}

// ---- memory ----

// Evicts what commands have left over, because each may evict only briefly, or because maxmemory or
// a cap was lowered.
void Upkeep::Evict(Job& job, Runner& runner) {
  job.evicts = false;
  if (!MayEvict(state_)) {
    state_.eviction.ceiling = 0;
    return;
  }
  TakeBackRoom(state_, job.partition);  // client buffers may have grown unasked
  const bool serves_caps = state_.has_caps && !state_.condition.replica;
  const bool serves_node = state_.options().maxmemory != 0 && !nothing_to_evict_;
  if (!serves_caps && !serves_node) return;
  const Instant began = state_.env.clock().Now();
  const std::span<const uint32_t> held(&job.partition, 1);
  Room room;
  if (serves_caps) {
    room = MakeRoomInGroups(state_, runner, held, ~full_groups_, UpkeepSlice(), RoomFor::kUpkeep);
    full_groups_ |= room.full_groups;
  }
  // Groups above their caps give up their keys before the others do.
  if (serves_node && room.outcome != Room::kBehind) {
    const uint64_t units = room.units;
    room = MakeRoom(state_, runner, held, UpkeepSlice(), RoomFor::kUpkeep);
    room.units += units;
    nothing_to_evict_ = room.outcome == Room::kFull;
  }
  runner.Settle();
  Charge(began, room.units);
  job.evicts = room.outcome == Room::kBehind;
  // A slice that ended at a locked partition was short, but the next attempt must follow a pause.
  if (job.evicts) unyielded_ = std::max(unyielded_, UpkeepSlice());
}

void Upkeep::Free(Job& job) {
  Keyspace& keyspace = *state_.keyspaces[job.partition];
  job.frees = false;
  if (!keyspace.HasDeleted()) return;
  const Instant began = state_.env.clock().Now();
  job.frees = !keyspace.ReclaimSome(kFreedInSlice.value());
  spent_ = spent_ + Charge(began, kFreedInSlice.value());
}

void Upkeep::Recount(Job& job) {
  Keyspace& keyspace = *state_.keyspaces[job.partition];
  job.counts = false;
  if (!keyspace.IsRecounting()) return;
  const Instant began = state_.env.clock().Now();
  job.counts = !keyspace.RecountSome(kCountedInSlice.value());
  NoteWork(kCountedInSlice.value());
  spent_ = spent_ + Charge(began, kCountedInSlice.value());
}

void FreeAllDeleted(ExecutorState& state) {
  for (uint32_t partition = 0; partition < state.shard_count; ++partition) {
    for (bool done = false; !done; state.env.executor().Yield()) {
      LockSet lock(state.env.executor(), state.partitions);
      lock.Collect({partition});
      done = state.keyspaces[partition]->ReclaimSome(kFreedInSlice.value());
      if (HasDataLimit(state)) ReturnRoom(state, partition);
    }
  }
}

}  // namespace norn
