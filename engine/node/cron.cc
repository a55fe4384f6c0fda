// What a node does by itself, a few times a second on each executor: expire keys, shrink tables, free what was dropped,
// sample rates, look after silent clients. Each round is bounded so that commands never wait long behind it.
//
// A round visits the shards that were used since the last one, those with work left, and one other. An executor with nothing to do
// rests: it has one round a second. Executor 0 never rests, and wakes one that has run anything since, or whose shards were used.

#include <algorithm>
#include <optional>
#include <utility>

#include "engine/base/plant.h"
#include "engine/fiber/spawn.h"
#include "engine/keyspace/defragmenter.h"
#include "engine/node/node.h"
#include "engine/shard/budget/memory_budget.h"
#include "engine/shard/room.h"
#include "engine/shard/runner.h"
#include "engine/shard/shared_sum.h"
#include "engine/shard/token_set.h"
#include "engine/shard/upkeep.h"

namespace norn {
namespace {

constexpr Duration kSamplePeriod = Duration::Millis(100);
constexpr Duration kTickPeriod = Duration::Seconds(1);
constexpr Duration kPersistencePeriod = Duration::Millis(100);
// So many clients can be looked through at each sample.
constexpr size_t kClientsPerSample = 10'000;

constexpr size_t kCompactSegments = 16;
constexpr size_t kTrackedRowsAtOnce = 1000;

// An element given to a client that has gone is lost, and nobody reads from one that waits for it.
void TickBlocked(ClientRegistry& clients) {
  if (clients.Count().polled == 0) return;
  if (clients.size() > kClientsPerSample) return;  // they have their turn every second
  for (const auto& [id, client] : clients) {
    if (client->session().blocked_call != nullptr) client->Tick();
  }
}

// PerExecutor::rests_at_step is this, or else the steps plus kRestingBias. It is never 0 (Executor::CompareAndSwap).
constexpr uint64_t kNotResting = 1;
constexpr uint64_t kRestingBias = 2;

bool HasWorkLeft(const Keyspace& keyspace) {
  for (uint32_t i = 0; i < keyspace.databases_used(); ++i) {
    const Db* const db = keyspace.FindDb(DbIndex{i});
    if (db != nullptr && db->compacting()) return true;
  }
  return keyspace.HasDeleted();
}

}  // namespace

void Node::RunCron() {
  PerExecutor& here = Here();
  RefreshBudget(here.state);
  Instant next_sample = env_.clock().Now();
  Instant next_persistence = next_sample;
  Instant next_tick = next_sample + kTickPeriod;
  bool has_sampled =
      true;  // in the last round; else its rates may be outdated, and it may not rest
  for (;;) {
    const Duration period = Duration::Micros(1000000 / here.state.options().hz);
    AwaitRound(here, period, has_sampled ? next_tick : Instant::Past());
    const Instant now = env_.clock().Now();
    if (here.state.index == 0) WakeUsedCrons();
    KeepHouse(here);
    has_sampled = now >= next_sample;
    if (has_sampled) {
      next_sample = now + kSamplePeriod;
      statistics_->Sample(here.state, now);
      balancer_.Sample(here.state, env_.clock().Now(), std::max(period, kSamplePeriod));
      CountClientMemory(here);
      TickBlocked(here.clients);
    }
    if (now >= next_persistence && here.state.index == 0) {
      next_persistence = now + kPersistencePeriod;
      persistence_->Tick();
    }
    if (now >= next_tick) {
      next_tick = now + kTickPeriod;
      TickClients(here);
      TellChanges(here);
      TellUsage(here);
    }
  }
}

Instant Node::IdleUntil(PerExecutor& here, Instant next_tick) {
  const Instant now = env_.clock().Now();
  ExecutorState& state = here.state;
  const bool has_work = !statistics_->IsIdle(state) || !balancer_.IsIdle(state) ||
                        here.clients.Count().polled != 0 || state.eviction_ceiling != 0 ||
                        state.PauseInForce().mode != PauseMode::kNone ||
                        tracking_limit_.Excess(here.tracked_keys) != 0 ||
                        std::ranges::any_of(here.kept, &KeptShard::wants_visit);
  if (has_work) return now;
  if (!Upkeep(state, here.active_expire, here.house_rounds).LooksForExpired()) return next_tick;
  const int64_t now_ms = env_.clock().Wall().unix_ms();
  int64_t until_ms = now_ms + kTickPeriod.millis();
  for (const KeptShard& kept : here.kept) until_ms = std::min(until_ms, kept.next_expiry_ms);
  return until_ms <= now_ms ? now
                            : std::min(next_tick, now + Duration::Millis(until_ms - now_ms + 1));
}

void Node::AwaitRound(PerExecutor& here, Duration period, Instant next_tick) {
  env::Executor& executor = env_.executor();
  const Instant next_round = env_.clock().Now() + period;
  const bool may_rest = here.state.index != 0 && metered_ != nullptr;
  if (may_rest) statistics_->CacheReport(here.state);
  const Instant until = may_rest ? IdleUntil(here, next_tick) : next_round;
  const std::optional<uint64_t> steps =
      until > next_round ? metered_->StepsOf(here.state.index) : std::nullopt;
  if (!steps) {
    executor.Park(next_round);
    return;
  }
  balancer_.Rest(here.state, until);
  const uint64_t resting = *steps + kRestingBias;
  executor.CompareAndSwap(&here.rests_at_step, kNotResting, resting);
  here.cron = executor.Self();
  here.cron_rests = true;
  executor.Park(until);
  here.cron_rests = false;
  executor.CompareAndSwap(&here.rests_at_step, resting, kNotResting);
}

void Node::WakeUsedCrons() {
  env::Executor& executor = env_.executor();
  for (const auto& other : executors_) {
    const uint64_t resting = LoadWord(executor, &other->rests_at_step);
    if (resting == kNotResting) continue;
    const uint32_t index = other->state.index;
    const bool has_run = metered_->StepsOf(index) != resting - kRestingBias;
    if (!has_run && !other->used_shards->Next(0)) continue;
    if (executor.CompareAndSwap(&other->rests_at_step, resting, kNotResting) != resting) continue;
    PostCall(executor, index, [&executor, &there = *other] {
      if (there.cron_rests) executor.Wake(there.cron);
    });
  }
}

void Node::KeepHouse(PerExecutor& here) {
  const size_t count = here.kept.size();
  // One shard is visited in any case: the node may be over maxmemory though none was used.
  here.kept[here.house_rounds % count].wants_visit = true;
  here.used_shards->ForEach([&here](uint32_t at) { here.kept[at].wants_visit = true; });
  Upkeep upkeep(here.state, here.active_expire, here.house_rounds++);
  size_t tracked_excess = tracking_limit_.Excess(here.tracked_keys);
  const int64_t due_ms = upkeep.LooksForExpired() ? env_.clock().Wall().unix_ms() : INT64_MIN;
  std::optional<size_t> postponed;  // the first shard for which time was short
  for (size_t i = 0; i < count; ++i) {
    const size_t at = (here.first_kept + i) % count;
    KeptShard& kept = here.kept[at];
    const bool is_needed = kept.wants_visit || (tracked_excess > 0 && kept.tracked_keys > 0);
    if (!is_needed && kept.next_expiry_ms > due_ms) continue;
    upkeep.GiveWayIfDue();
    const bool waits = upkeep.HasHadItsShare() || (!is_needed && upkeep.HasSearchedEnough());
    const bool done = !waits && VisitShard(here, kept, upkeep, &tracked_excess);
    if (!done && !postponed) postponed = at;
  }
  here.first_kept = postponed.value_or(here.first_kept);
  uint64_t used_bytes = 0;
  for (const KeptShard& kept : here.kept) used_bytes += kept.used_bytes;
  statistics_->NoteUsedBytes(here.state, used_bytes);
  tracking_limit_.Tell(here.tracked_keys,
                       static_cast<size_t>(here.state.options().tracking_table_max_keys));
  upkeep.CatchUp();
  const Duration expiry = upkeep.longest_expiry();
  if (expiry > Duration{}) performance_log_->NoteLatency("expire-cycle", expiry);
}

bool Node::VisitShard(PerExecutor& here, KeptShard& kept, Upkeep& upkeep, size_t* tracked_excess) {
  TokenSet token(env_.executor(), here.state.shards);
  if (!token.TryTake(kept.shard)) return true;  // the next round will find it
  Shard& shard = *here.state.shards[kept.shard];
  Keyspace& keyspace = shard.keyspace();
  const bool has_local_keys = !shard.local_keys().empty();
  const bool is_due = has_local_keys || keyspace.NextExpiryMs() <= env_.clock().Wall().unix_ms();
  const bool expires = is_due && !upkeep.HasSearchedEnough();
  const uint64_t bytes_before = keyspace.UsedBytes();
  const bool had_work = HasWorkLeft(keyspace);
  shard.TakeBackLoans();
  KeepShard(here, kept.shard, upkeep, expires, tracked_excess);
  kept.changes = keyspace.stats().changes;
  kept.used_bytes = keyspace.UsedBytes();
  kept.wasted_bytes = Defragmenter::WastedBytes(keyspace);
  kept.next_expiry_ms = keyspace.NextExpiryMs();
  kept.wants_visit = kept.used_bytes != bytes_before || has_local_keys || HasWorkLeft(keyspace);
  here.tracked_keys -= std::exchange(kept.tracked_keys, keyspace.tracking().keys());
  here.tracked_keys += kept.tracked_keys;
  UseWatch& uses = shard.token().uses();
  uses.Rearm(ShardWatcher::kHousekeeping);
  if (!expires && !had_work && !kept.wants_visit) uses.NoteUnchanged(ShardWatcher::kSummary);
  return expires == is_due;
}

// Requires its token.
void Node::KeepShard(PerExecutor& here, uint32_t shard, Upkeep& upkeep, bool expires,
                     size_t* tracked_excess) {
  Keyspace& keyspace = *here.state.keyspaces[shard];
  Runner runner(here.state);
  runner.RestartClock();
  upkeep.Begin(shard, runner, expires);
  const size_t tracked = keyspace.tracking().keys();
  if (*tracked_excess > 0 && tracked > 0) {
    size_t rows = std::min({*tracked_excess, tracked, kTrackedRowsAtOnce});
    *tracked_excess -= rows;
    keyspace.tracking().ChangedIf([&rows](std::string_view) { return rows > 0 && rows-- > 0; });
  }
  // What was changed by something other than a client's command: slots that went, a full copy, deadlines.
  runner.TellTrackers({&shard, 1}, ClientId{});
  for (uint32_t i = 0; i < keyspace.databases_used(); ++i) {
    if (Db* db = keyspace.FindDb(DbIndex{i}); db != nullptr) db->CompactSome(kCompactSegments);
  }
  if (here.state.options().maxmemory != 0) ReturnRoom(here.state, shard);
}

// Valkey: what replicas have not taken yet does not count, or evicting, which tells them of more, would go on for ever.
void Node::CountClientMemory(PerExecutor& here) {
  if (here.state.options().maxmemory == 0) return;
  RefreshBudget(here.state);
  uint64_t bytes = ScriptCacheBytes(here.state);
  if (!here.state.budget.tight) bytes += ClientMemoryBytes(here.clients, ReplicaBuffers::kLeaveOut);
  if (NORN_PLANTED("gone-clients") && bytes < here.clients_memory.counted) return;
  memory_.Count(env_.executor(), here.clients_memory, bytes);
}

// For the save points, which look at all shards.
void Node::TellChanges(PerExecutor& here) {
  uint64_t changes = 0;
  for (const KeptShard& kept : here.kept) changes += kept.changes;
  PostCall(env_.executor(), 0, [this, executor = here.state.index, changes] {
    persistence_->NoteChanges(executor, changes);
  });
}

void Node::TellUsage(PerExecutor& here) {
  ActiveDefrag::Usage usage;
  for (const KeptShard& kept : here.kept) {
    usage.used_bytes += kept.used_bytes;
    usage.wasted_bytes += kept.wasted_bytes;
  }
  defrag_->Tell(here.state, usage);
}

void Node::TickClients(PerExecutor& here) {
  for (const auto& [id, client] : here.clients) client->Tick();
}

}  // namespace norn
