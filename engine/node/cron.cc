// What a node does by itself, a few times a second on each executor: expire keys, shrink tables, free what was dropped,
// sample rates, look after silent clients. Each round is bounded so that commands never wait long behind it.

#include <algorithm>
#include <utility>

#include "engine/base/knob.h"
#include "engine/base/plant.h"
#include "engine/families/hashes/field_expiry.h"
#include "engine/fiber/spawn.h"
#include "engine/keyspace/defragmenter.h"
#include "engine/node/node.h"
#include "engine/shard/room.h"
#include "engine/shard/runner.h"
#include "engine/shard/token_set.h"

namespace norn {
namespace {

constexpr Duration kSamplePeriod = Duration::Millis(100);
constexpr Duration kTickPeriod = Duration::Seconds(1);
constexpr Duration kPersistencePeriod = Duration::Millis(100);
// So many clients can be looked through at each sample.
constexpr size_t kClientsPerSample = 10'000;

// One slice of expiry: about this many buckets between two looks at the clock.
constexpr Knob kExpireSliceBuckets("expire-buckets", 512);
constexpr size_t kExpireSlicesMax = 1024;
// Of hashes with fields that expire, a database and round: about this many lines of their tables.
constexpr size_t kExpireFieldsWork = 4096;
// What a look for expired keys may cost while it finds few.
constexpr Duration kExpireQuietBudget = Duration::Millis(1);
constexpr size_t kCompactSegments = 16;
constexpr Knob kReclaimSlice("free-slice", 1000);  // allocations
constexpr size_t kTrackedRowsAtOnce = 1000;

// Share of the executor's time that a round may take while it finds much to delete, per level of active-expire-effort.
Duration HouseBudget(const config::Options& options) {
  const int64_t percent = 25 + 2 * (options.active_expire_effort - 1);
  return Duration::Micros(1000000 / options.hz * percent / 100);
}

// An element given to a client that has gone is lost, and nobody reads from one that waits for it.
void TickBlocked(const ClientRegistry& clients) {
  if (clients.size() > kClientsPerSample) return;  // they have their turn every second
  for (const auto& [id, client] : clients) {
    if (client->session().blocked_call != nullptr) client->Tick();
  }
}

}  // namespace

void Node::RunCron() {
  PerExecutor& here = Here();
  Instant next_sample = env_.clock().Now();
  Instant next_persistence = next_sample;
  Instant next_tick = next_sample + kTickPeriod;
  for (;;) {
    const Duration period = Duration::Micros(1000000 / here.state.options().hz);
    env_.executor().Park(env_.clock().Now() + period);
    const Instant now = env_.clock().Now();
    KeepHouse(here);
    if (now >= next_sample) {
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

void Node::KeepHouse(PerExecutor& here) {
  const Instant began = env_.clock().Now();
  HouseTime time{.until = began + HouseBudget(here.state.options()),
                 .quiet_until = began + kExpireQuietBudget,
                 .tracked_excess = tracking_limit_.Excess(here.tracked_keys)};
  size_t visited = 0;
  for (KeptShard& kept : here.kept) {
    if (visited > 0 && env_.clock().Now() >= time.until) break;
    ++visited;
    TokenSet token(env_.executor(), here.state.shards);
    if (!token.TryTake(kept.shard)) continue;  // the next round will find it
    here.state.shards[kept.shard]->TakeBackLoans();
    KeepShard(here, kept.shard, time);
    Keyspace& keyspace = *here.state.keyspaces[kept.shard];
    kept.reclaims = !keyspace.ReclaimSome(kReclaimSlice.value());
    kept.changes = keyspace.stats().changes;
    kept.used_bytes = keyspace.UsedBytes();
    kept.wasted_bytes = Defragmenter::WastedBytes(keyspace);
    here.tracked_keys -= std::exchange(kept.tracked_keys, keyspace.tracking().keys());
    here.tracked_keys += kept.tracked_keys;
  }
  if (time.expired > Duration{}) performance_log_->NoteLatency("expire-cycle", time.expired);
  // Where time was short, the next round begins where this one ended.
  std::rotate(here.kept.begin(),
              here.kept.begin() + static_cast<ptrdiff_t>(visited % here.kept.size()),
              here.kept.end());
  uint64_t used_bytes = 0;
  for (const KeptShard& kept : here.kept) used_bytes += kept.used_bytes;
  statistics_->NoteUsedBytes(here.state, used_bytes);
  tracking_limit_.Tell(here.tracked_keys,
                       static_cast<size_t>(here.state.options().tracking_table_max_keys));
  Reclaim(here, time.until);
}

// Frees what was deleted, between the commands that are there.
void Node::Reclaim(PerExecutor& here, Instant until) {
  for (KeptShard& kept : here.kept) {
    while (kept.reclaims && env_.clock().Now() < until) {
      env_.executor().Yield();
      TokenSet token(env_.executor(), here.state.shards);
      if (!token.TryTake(kept.shard)) break;
      kept.reclaims = !here.state.keyspaces[kept.shard]->ReclaimSome(kReclaimSlice.value());
      if (here.state.options().maxmemory != 0) ReturnRoom(here.state, kept.shard);
    }
  }
}

// Requires its token.
void Node::KeepShard(PerExecutor& here, uint32_t shard, HouseTime& time) {
  Keyspace& keyspace = *here.state.keyspaces[shard];
  Runner runner(here.state);
  runner.RestartClock();
  // While writes are held back, so are the deletes of what expires: a pause ends with the stream where it began.
  const bool paused = here.state.PauseInForce().mode != PauseMode::kNone;
  const bool importing = here.state.options().import_mode;
  // A deletion that cannot be committed would fail every reply that waits for all writes.
  const bool stuck = here.state.fence.StopsCommits();
  if (here.active_expire && !here.state.condition.replica && !paused && !importing && !stuck) {
    const Instant expire_began = env_.clock().Now();
    ExpireSome(here, keyspace, time);
    time.expired = time.expired + (env_.clock().Now() - expire_began);
    runner.RecordDeletions({&shard, 1});
    runner.ServeReady({&shard, 1});
    runner.Settle();
  }
  if (!paused) EvictSome(here, runner, shard, time);
  const size_t tracked = keyspace.tracking().keys();
  if (time.tracked_excess > 0 && tracked > 0) {
    size_t rows = std::min({time.tracked_excess, tracked, kTrackedRowsAtOnce});
    time.tracked_excess -= rows;
    keyspace.tracking().ChangedIf([&rows](std::string_view) { return rows > 0 && rows-- > 0; });
  }
  // What was changed by something other than a client's command: slots that went, a full copy, deadlines.
  runner.TellTrackers({&shard, 1}, ClientId{});
  for (uint32_t i = 0; i < keyspace.database_count(); ++i) {
    if (Db* db = keyspace.FindDb(DbIndex{i}); db != nullptr) db->CompactSome(kCompactSegments);
  }
  if (here.state.options().maxmemory != 0) ReturnRoom(here.state, shard);
}

// What commands left to do, because maxmemory-eviction-tenacity lets none of them wait for long, or because maxmemory was lowered.
void Node::EvictSome(PerExecutor& here, Runner& runner, uint32_t shard, const HouseTime& time) {
  const config::Options& options = here.state.options();
  if (options.maxmemory == 0 || options.maxmemory_policy == config::MaxmemoryPolicy::kNoEviction) {
    return;
  }
  if (here.state.condition.loading) return;
  const bool ignores = options.replica_ignore_maxmemory && !NORN_PLANTED("replica-evicts");
  if (here.state.condition.replica && ignores) return;
  const Duration left = std::max(time.until - env_.clock().Now(), Duration{});
  TakeBackRoom(here.state, shard);  // clients may have grown, who do not ask
  MakeRoom(here.state, runner, shard, {&shard, 1}, left);
  runner.Settle();
}

void Node::ExpireSome(PerExecutor& here, Keyspace& keyspace, const HouseTime& time) {
  // The source of what is on its way here says when a key of it is gone.
  if (keyspace.hides_some()) return;
  const int64_t now_ms = env_.clock().Wall().unix_ms();
  const auto databases = static_cast<size_t>(here.state.options().databases);
  for (size_t visited = 0; visited < databases; ++visited) {
    Db* db = keyspace.FindDb(DbIndex{static_cast<uint32_t>(here.expire_cursor_db)});
    here.expire_cursor_db = (here.expire_cursor_db + 1) % databases;
    if (db == nullptr) continue;
    if (db->TimedObjectCount() > 0) {
      ExpireFieldsSome(keyspace, *db, here.state.options(), now_ms, kExpireFieldsWork);
    }
    if (db->DeadlineCount() == 0) continue;
    // Once round the database at most; the whole budget only while slices find much to delete.
    const size_t round = db->Size() / kExpireSliceBuckets.value() + 1;
    for (size_t slice = 0; slice < std::min(round, kExpireSlicesMax); ++slice) {
      const bool much =
          db->ExpireSome(kExpireSliceBuckets.value(), now_ms) > kExpireSliceBuckets.value() / 4;
      const Instant now = env_.clock().Now();
      if (now >= time.until) return;
      if (!much && now >= time.quiet_until) break;
    }
  }
}

// Valkey: what replicas have not taken yet does not count, or evicting, which tells them of more, would go on for ever.
void Node::CountClientMemory(PerExecutor& here) {
  if (here.state.options().maxmemory == 0) return;
  const uint64_t bytes = ClientMemoryBytes(here.clients, ReplicaBuffers::kLeaveOut);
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
