// What a node does by itself, a few times a second on each executor: expire keys, shrink tables, free what was dropped,
// sample rates, look after silent clients. Each round is bounded so that commands never wait long behind it.

#include <algorithm>
#include <utility>

#include "engine/base/plant.h"
#include "engine/fiber/spawn.h"
#include "engine/keyspace/defragmenter.h"
#include "engine/node/node.h"
#include "engine/shard/budget/memory_budget.h"
#include "engine/shard/room.h"
#include "engine/shard/runner.h"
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
void TickBlocked(const ClientRegistry& clients) {
  if (clients.size() > kClientsPerSample) return;  // they have their turn every second
  for (const auto& [id, client] : clients) {
    if (client->session().blocked_call != nullptr) client->Tick();
  }
}

}  // namespace

void Node::RunCron() {
  PerExecutor& here = Here();
  RefreshBudget(here.state);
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
  Upkeep upkeep(here.state, here.active_expire, here.house_rounds++);
  size_t tracked_excess = tracking_limit_.Excess(here.tracked_keys);
  size_t visited = 0;
  for (KeptShard& kept : here.kept) {
    upkeep.GiveWayIfDue();
    if (visited > 0 && upkeep.HasHadItsShare()) break;
    ++visited;
    TokenSet token(env_.executor(), here.state.shards);
    if (!token.TryTake(kept.shard)) continue;  // the next round will find it
    Keyspace& keyspace = *here.state.keyspaces[kept.shard];
    const bool unused = keyspace.databases_used() == 0 && !keyspace.tracking().has_changes();
    if (unused && here.state.options().maxmemory == 0) continue;
    here.state.shards[kept.shard]->TakeBackLoans();
    KeepShard(here, kept.shard, upkeep, &tracked_excess);
    kept.changes = keyspace.stats().changes;
    kept.used_bytes = keyspace.UsedBytes();
    kept.wasted_bytes = Defragmenter::WastedBytes(keyspace);
    here.tracked_keys -= std::exchange(kept.tracked_keys, keyspace.tracking().keys());
    here.tracked_keys += kept.tracked_keys;
  }
  // Where time was short, the next round begins where this one ended.
  std::rotate(here.kept.begin(),
              here.kept.begin() + static_cast<ptrdiff_t>(visited % here.kept.size()),
              here.kept.end());
  uint64_t used_bytes = 0;
  for (const KeptShard& kept : here.kept) used_bytes += kept.used_bytes;
  statistics_->NoteUsedBytes(here.state, used_bytes);
  tracking_limit_.Tell(here.tracked_keys,
                       static_cast<size_t>(here.state.options().tracking_table_max_keys));
  upkeep.CatchUp();
  const Duration expiry = upkeep.longest_expiry();
  if (expiry > Duration{}) performance_log_->NoteLatency("expire-cycle", expiry);
}

// Requires its token.
void Node::KeepShard(PerExecutor& here, uint32_t shard, Upkeep& upkeep, size_t* tracked_excess) {
  Keyspace& keyspace = *here.state.keyspaces[shard];
  Runner runner(here.state);
  runner.RestartClock();
  upkeep.Begin(shard, runner);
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
