#include "engine/node/cron.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "engine/base/check.h"
#include "engine/base/plant.h"
#include "engine/config/budget_plan.h"
#include "engine/exec/memory/memory_budget.h"
#include "engine/exec/memory/room.h"
#include "engine/exec/partition/copies/hot_copies.h"
#include "engine/exec/partition/lock_set.h"
#include "engine/exec/partition/locks/shared_sum.h"
#include "engine/exec/run/runner.h"
#include "engine/exec/upkeep.h"
#include "engine/fiber/spawn.h"
#include "engine/keyspace/defragmenter.h"
#include "engine/node/client_memory.h"

namespace norn {
namespace {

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

// Cron::rests_at_step_ is this, or else the steps plus kRestingBias. It is never 0 (Executor::CompareAndSwap).
constexpr uint64_t kNotResting = 1;
constexpr uint64_t kRestingBias = 2;

bool HasWorkLeft(const Keyspace& keyspace) {
  for (uint32_t i = 0; i < keyspace.databases_used(); ++i) {
    const Db* const db = keyspace.FindDb(DbIndex{i});
    if (db != nullptr && db->compacting()) return true;
  }
  return keyspace.HasDeleted() || keyspace.IsRecounting();
}

// Hot copies are read without a lock, so their hits reach the counters of some partition only now.
void PassOnCopyHits(ExecutorState& state, Keyspace& keyspace) {
  for (size_t group = 0; group < state.group_states.size(); ++group)
    keyspace.group_counters()[group].hits += std::exchange(state.group_states[group].copy_hits, 0);
}

}  // namespace

Cron::Cron(ExecutorState& state, ClientRegistry& clients, const Parts& parts)
    : env_(state.env), state_(state), clients_(clients), parts_(parts) {
  for (const uint32_t shard : state.KeptPartitions()) kept_.push_back({.shard = shard});
  const auto count = static_cast<uint32_t>(kept_.size());
  used_shards_ = std::make_unique<PartitionFlags>(env_.executor(), count);
  triaged_ = std::make_unique<PartitionFlags>(env_.executor(), count);
  for (uint32_t i = 0; i < count; ++i) {
    UseWatch& uses = state.partitions[kept_[i].shard]->lock().uses();
    uses.Connect(PartitionWatcher::kHousekeeping, *used_shards_, i);
  }
  clients_.set_on_release([this](const ClientCounts& totals) { UncountReleasedBuffers(totals); });
}

Cron::~Cron() { clients_.set_on_release(nullptr); }

void Cron::Run() {
  RefreshBudget(state_);
  Instant next_sample = env_.clock().Now();
  Instant next_persistence = next_sample;
  Instant next_tick = next_sample + kTickPeriod;
  // In the last round. Otherwise its rates may be outdated, and it may not rest.
  bool has_sampled = true;
  for (;;) {
    const Duration period = Duration::Micros(1000000 / state_.options().hz);
    AwaitRound(period, has_sampled ? next_tick : Instant::Past());
    const Instant now = env_.clock().Now();
    if (state_.index == 0) WakeUsedCrons();
    VisitShards();
    has_sampled = now >= next_sample;
    if (has_sampled) {
      next_sample = now + Balancer::kSamplePeriod;
      parts_.statistics.Sample(state_, now);
      parts_.balancer.Sample(state_, env_.clock().Now());
      CountClientMemory();
      TickBlocked(clients_);
    }
    if (now >= next_persistence && state_.index == 0) {
      next_persistence = now + kPersistencePeriod;
      parts_.persistence.Tick();
    }
    if (now >= next_tick) {
      next_tick = now + kTickPeriod;
      TickClients();
      TellChanges();
      TellUsage();
      state_.copies->Clear();
      state_.compressor->Tick();
    }
  }
}

Instant Cron::IdleUntil(Instant next_tick) {
  const Instant now = env_.clock().Now();
  ExecutorState& state = state_;
  const bool has_work = !parts_.statistics.IsIdle(state) || !parts_.balancer.IsIdle(state) ||
                        clients_.Count().polled != 0 || state.eviction.ceiling != 0 ||
                        state.PauseInForce().mode != PauseMode::kNone ||
                        parts_.tracking_limit.Excess(tracked_keys_) != 0 ||
                        std::ranges::any_of(kept_, &KeptShard::wants_visit);
  if (has_work) return now;
  if (!Upkeep(state, active_expire_, rounds_).LooksForExpired()) return next_tick;
  const int64_t now_ms = env_.clock().Wall().unix_ms();
  int64_t until_ms = now_ms + kTickPeriod.millis();
  for (const KeptShard& kept : kept_) until_ms = std::min(until_ms, kept.next_expiry_ms);
  return until_ms <= now_ms ? now
                            : std::min(next_tick, now + Duration::Millis(until_ms - now_ms + 1));
}

void Cron::AwaitRound(Duration period, Instant next_tick) {
  env::Executor& executor = env_.executor();
  const Instant next_round = env_.clock().Now() + period;
  const bool may_rest = state_.index != 0 && metered_ != nullptr;
  if (may_rest) parts_.statistics.CacheReport(state_);
  const Instant until = may_rest ? IdleUntil(next_tick) : next_round;
  const std::optional<uint64_t> steps =
      until > next_round ? metered_->StepsOf(state_.index) : std::nullopt;
  if (!steps) {
    executor.Park(next_round);
    return;
  }
  parts_.balancer.Rest(state_, until);
  const uint64_t resting = *steps + kRestingBias;
  executor.CompareAndSwap(&rests_at_step_, kNotResting, resting);
  fiber_ = executor.Self();
  rests_ = true;
  executor.Park(until);
  rests_ = false;
  executor.CompareAndSwap(&rests_at_step_, resting, kNotResting);
}

void Cron::WakeUsedCrons() {
  env::Executor& executor = env_.executor();
  const int64_t now_ms = env_.clock().Wall().unix_ms();
  for (const auto& other : parts_.all) {
    const uint64_t resting = LoadWord(executor, &other->rests_at_step_);
    if (resting == kNotResting) continue;
    const uint32_t index = other->state_.index;
    const bool has_run = metered_->StepsOf(index) != resting - kRestingBias;
    if (!has_run && !other->TriageUsedPartitions(now_ms)) continue;
    if (executor.CompareAndSwap(&other->rests_at_step_, resting, kNotResting) != resting) continue;
    PostCall(executor, index, [&executor, &there = *other] {
      if (there.rests_) executor.Wake(there.fiber_);
    });
  }
}

bool Cron::TriageUsedPartitions(int64_t now_ms) {
  // After a larger change, the peak of used memory and the node's total must be brought up to date.
  constexpr uint64_t kQuietBytes = uint64_t{16} * 1024;
  env::Executor& executor = env_.executor();
  for (auto at = used_shards_->Next(0); at; at = used_shards_->Next(*at + 1)) {
    const KeptShard& kept = kept_[*at];
    Partition& partition = *state_.partitions[kept.shard];
    if (!partition.lock().TryTake(executor)) continue;
    Keyspace& keyspace = partition.keyspace();
    const auto has_urgent_writes = [&] {
      const uint64_t used_bytes = keyspace.UsedBytes();
      const int64_t next_round_ms = now_ms + kTickPeriod.millis();
      return keyspace.NextExpiryMs() < std::min(kept.next_expiry_ms, next_round_ms) ||
             used_bytes > kept.used_bytes + kQuietBytes ||
             used_bytes + kQuietBytes < kept.used_bytes || !partition.local_keys().empty() ||
             HasWorkLeft(keyspace);
    };
    const bool is_urgent = keyspace.tracking().keys() > kept.tracked_keys ||
                           keyspace.has_tracked_changes() || keyspace.IsRecounting() ||
                           (keyspace.stats().changes != kept.changes && has_urgent_writes());
    UseWatch& uses = partition.lock().uses();
    if (!is_urgent) {
      triaged_->Set(*at);
      uses.Rearm(PartitionWatcher::kHousekeeping);
    }
    uses.NoteUnchanged();
    partition.lock().Release(executor);
    if (is_urgent) return true;
  }
  return false;
}

void Cron::VisitShards() {
  const size_t count = kept_.size();
  // One shard is visited in any case: the node may be over maxmemory though none was used.
  kept_[rounds_ % count].wants_visit = true;
  used_shards_->ForEach([this](uint32_t at) { kept_[at].wants_visit = true; });
  triaged_->ForEach([this](uint32_t at) {
    kept_[at].wants_visit = true;
    triaged_->Clear(at);
  });
  Upkeep upkeep(state_, active_expire_, rounds_++);
  size_t tracked_excess = parts_.tracking_limit.Excess(tracked_keys_);
  const int64_t due_ms = upkeep.LooksForExpired() ? env_.clock().Wall().unix_ms() : INT64_MIN;
  std::optional<size_t> postponed;  // the first shard for which time was short
  for (size_t i = 0; i < count; ++i) {
    const size_t at = (first_kept_ + i) % count;
    KeptShard& kept = kept_[at];
    const bool is_needed = kept.wants_visit || (tracked_excess > 0 && kept.tracked_keys > 0);
    if (!is_needed && kept.next_expiry_ms > due_ms) continue;
    upkeep.GiveWayIfDue();
    const bool waits = upkeep.HasHadItsShare() || (!is_needed && upkeep.HasSearchedEnough());
    const bool done = !waits && VisitShard(kept, upkeep, &tracked_excess);
    if (!done && !postponed) postponed = at;
  }
  first_kept_ = postponed.value_or(first_kept_);
  uint64_t used_bytes = 0;
  for (const KeptShard& kept : kept_) used_bytes += kept.used_bytes;
  parts_.statistics.NoteUsedBytes(state_, used_bytes);
  parts_.tracking_limit.Tell(tracked_keys_,
                             static_cast<size_t>(state_.options().tracking_table_max_keys));
  upkeep.CatchUp();
  const Duration expiry = upkeep.longest_expiry();
  if (expiry > Duration{}) parts_.performance_log.NoteLatency("expire-cycle", expiry);
}

bool Cron::VisitShard(KeptShard& kept, Upkeep& upkeep, size_t* tracked_excess) {
  LockSet token(env_.executor(), state_.partitions);
  if (!token.TryTake(kept.shard)) return true;  // the next round will find it
  Partition& shard = *state_.partitions[kept.shard];
  Keyspace& keyspace = shard.keyspace();
  const bool has_local_keys = !shard.local_keys().empty();
  const bool is_due = has_local_keys || keyspace.NextExpiryMs() <= env_.clock().Wall().unix_ms();
  const bool expires = is_due && !upkeep.HasSearchedEnough();
  const uint64_t bytes_before = keyspace.UsedBytes();
  const bool had_work = HasWorkLeft(keyspace);
  shard.TakeBackLoans();
  KeepShard(kept.shard, upkeep, expires, tracked_excess);
  kept.changes = keyspace.stats().changes;
  kept.used_bytes = keyspace.UsedBytes();
  kept.wasted_bytes = Defragmenter::WastedBytes(keyspace);
  kept.next_expiry_ms = keyspace.NextExpiryMs();
  kept.wants_visit = kept.used_bytes != bytes_before || has_local_keys || HasWorkLeft(keyspace);
  tracked_keys_ -= std::exchange(kept.tracked_keys, keyspace.tracking().keys());
  tracked_keys_ += kept.tracked_keys;
  UseWatch& uses = shard.lock().uses();
  uses.Rearm(PartitionWatcher::kHousekeeping);
  if (!expires && !had_work && !kept.wants_visit) uses.NoteUnchanged(PartitionWatcher::kSummary);
  return expires == is_due;
}

// Requires its token.
void Cron::KeepShard(uint32_t shard, Upkeep& upkeep, bool expires, size_t* tracked_excess) {
  Keyspace& keyspace = *state_.keyspaces[shard];
  Runner runner(state_);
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
  PassOnCopyHits(state_, keyspace);
  if (HasDataLimit(state_) || state_.budget.on()) ReturnRoom(state_, shard);
}

// Valkey: what replicas have not taken yet does not count, or evicting, which tells them of more, would go on for ever.
void Cron::CountClientMemory() {
  if (config::DataCapacity(state_.options()) == 0) return;
  RefreshBudget(state_);
  uint64_t bytes = ScriptCacheBytes(state_);
  if (state_.index == 0) bytes += state_.compressor->Stats().dictionary_bytes;
  // Evicting cold keys frees almost no memory, so one long reply would cost all of them.
  const bool counts_buffers =
      state_.options().maxmemory != 0 && !state_.budget.tight && state_.tier == nullptr;
  counted_buffer_bytes_ =
      counts_buffers ? ClientMemoryBytes(clients_, ReplicaBuffers::kLeaveOut) : 0;
  bytes += counted_buffer_bytes_;
  if (NORN_PLANTED("gone-clients") && bytes < clients_memory_.counted) return;
  state_.memory->Count(env_.executor(), clients_memory_, bytes);
}

// Growth is counted at the next sample. Freed buffers stop counting at once, because writes would
// otherwise be refused, or evict keys, for memory that is free.
void Cron::UncountReleasedBuffers(const ClientCounts& totals) {
  const uint64_t held = totals.memory_bytes_without_replicas();
  if (held >= counted_buffer_bytes_) return;
  if (NORN_PLANTED("gone-clients")) return;
  const uint64_t released = std::exchange(counted_buffer_bytes_, held) - held;
  CHECK(released <= clients_memory_.counted);
  state_.memory->Count(env_.executor(), clients_memory_, clients_memory_.counted - released);
}

// For the save points, which look at all shards.
void Cron::TellChanges() {
  uint64_t changes = 0;
  for (const KeptShard& kept : kept_) changes += kept.changes;
  PostCall(env_.executor(), 0, [this, executor = state_.index, changes] {
    parts_.persistence.NoteChanges(executor, changes);
  });
}

void Cron::TellUsage() {
  ActiveDefrag::Usage usage;
  for (const KeptShard& kept : kept_) {
    usage.used_bytes += kept.used_bytes;
    usage.wasted_bytes += kept.wasted_bytes;
  }
  parts_.defrag.Tell(state_, usage);
}

void Cron::TickClients() {
  for (const auto& [id, client] : clients_) client->Tick();
}

}  // namespace norn
