#include "engine/exec/memory/room.h"

#include <algorithm>
#include <optional>

#include "engine/base/plant.h"
#include "engine/base/work.h"
#include "engine/exec/memory/memory_budget.h"
#include "engine/exec/memory/reachable_partitions.h"
#include "engine/exec/memory/tier_account.h"
#include "engine/keyspace/eviction.h"

namespace norn {
namespace {

constexpr int kStepsBetweenLooks = 16;
constexpr size_t kFreedBytesPerStep = 256 * 1024;  // a long value counts for several
constexpr uint64_t kUnitsPerEviction = 8;          // beside its samples
// One step may evict this fraction of the limit beyond what is needed, which saves later steps.
constexpr uint64_t kBatchesPerLimit = 16384;
// A command leaves eviction from a locked partition to later commands, while the node exceeds its
// limit by less than this fraction.
constexpr uint64_t kDeferralsPerLimit = 256;
// Upkeep evicts other keys in place of those of a partition that stays locked for this long.
constexpr int64_t kUpkeepPatienceMs = 100;
// The limit of the default tenacity. A longer limit is the operator's choice, and excuses a long
// stall.
constexpr Duration kUsualLimitMax = Duration::Micros(500);

// Tells whether the keyspace has deleted values that are not freed yet.
bool HasGarbage(Keyspace& keyspace) { return keyspace.reclaimer().PendingCount() != 0; }

void NoteVictims(ExecutorState& state, uint32_t partition) {
  state.memory->NoteVictims(state.env.executor(), partition, state.partitions[partition]->memory(),
                            CountEvictable(*state.keyspaces[partition], PolicyOf(state)));
}

// Tells whether a key may be evictable. Under an allkeys policy, each write adds a key that the
// next write can evict.
bool MayHaveVictims(ExecutorState& state) {
  const EvictionPolicy policy = PolicyOf(state);
  if (VolatileOnly(policy)) return state.memory->HasVictims(state.env.executor());
  return policy != EvictionPolicy::kNoEviction;
}

// Returns how much a partition draws in advance. All partitions together draw 1% of maxmemory.
uint64_t PieceOf(const ExecutorState& state) {
  return state.options().maxmemory / (uint64_t{state.shard_count} * 100);
}

bool Draw(ExecutorState& state, uint32_t partition) {
  MemoryShare& share = state.partitions[partition]->memory();
  const uint64_t used = state.keyspaces[partition]->UsedBytes();
  if (used < share.granted) return true;
  env::Executor& executor = state.env.executor();
  const uint64_t maxmemory = DataLimit(state);
  if (state.memory->Count(executor, share, used + PieceOf(state)) <= maxmemory) {
    share.granted = share.counted;
    return true;
  }
  const uint64_t sum = state.memory->Count(executor, share, used);
  if (sum < maxmemory) return true;
  ScriptLock* const lock = state.partitions[0]->script_lock();
  return lock != nullptr && sum - maxmemory < lock->GrowthBytes(executor);  // L5 of script_lock.h
}

// Tells whether the partition may grow without an eviction (V8 of engine/tier/rules.md).
bool MayGrow(ExecutorState& state, uint32_t partition) {
  if (__builtin_expect(state.tier == nullptr, 1)) return Draw(state, partition);
  state.tier->Publish(state, partition);  // or what Draw counts would pass for resident-only
  return !state.tier->IsFull(state) && (Draw(state, partition) || state.tier->MakesRoom(state));
}

uint64_t NodeBytes(ExecutorState& state) { return state.memory->NodeBytes(state.env.executor()); }

// Search indexes free the memory of an evicted key only later. Until then, further keys must not be
// evicted in its place.
bool FitsOnceIndexesCatchUp(ExecutorState& state, EvictionHost& host) {
  const uint64_t freed = host.IndexBytesToBeFreed();
  return freed != 0 && NodeBytes(state) < DataLimit(state) + freed;
}

// Tells whether a command may leave eviction to upkeep: the node is above its limit, but has not
// grown since it fell behind.
bool LeavesBacklog(ExecutorState& state, RoomFor purpose) {
  if (state.eviction_ceiling == 0 || purpose == RoomFor::kUpkeep) return false;
  if (PolicyOf(state) == EvictionPolicy::kNoEviction) return false;
  // The memory of a node with a full tier stays the same while its file grows.
  if (state.tier != nullptr) return purpose == RoomFor::kOther;
  const uint64_t bytes = NodeBytes(state);
  if (bytes > state.eviction_ceiling) return purpose == RoomFor::kOther;
  state.eviction_ceiling = bytes;
  return true;
}

// Returns how long eviction may wait for a locked partition (E4 of eviction.h).
int64_t PatienceMs(ExecutorState& state, RoomFor purpose) {
  if (purpose == RoomFor::kUpkeep) return state.budget.writes_wait ? 0 : kUpkeepPatienceMs;
  const uint64_t limit = DataLimit(state);
  return NodeBytes(state) < limit + limit / kDeferralsPerLimit ? INT64_MAX : 0;
}

// Evicts for the partitions of `held` from index `first` on.
Room EvictFor(ExecutorState& state, EvictionHost& host, std::span<const uint32_t> held,
              size_t first, Duration limit, RoomFor purpose) {
  ReachablePartitions partitions(state, host, held, purpose);
  const Instant began = state.env.clock().Now();
  uint64_t units = 0;
  int steps = 0;  // since the last look at the clock
  for (const uint32_t partition : held.subspan(first)) {
    for (; !MayGrow(state, partition); ++steps) {
      if (limit != kUntilItFits && LeavesBacklog(state, purpose)) return {Room::kBehind, units};
      // An eviction would copy more into the snapshot than it frees.
      if (state.budget.snapshot_is_behind && purpose != RoomFor::kGrowth &&
          PolicyOf(state) != EvictionPolicy::kNoEviction && MayHaveVictims(state)) {
        return {Room::kFits, units};
      }
      const bool looks = steps >= kStepsBetweenLooks;
      if (looks) steps = 0;
      if (looks && std::max(state.env.clock().Now() - began, TimeOfWork(units)) >= limit) {
        if (state.eviction_ceiling == 0 && purpose != RoomFor::kUpkeep)
          state.eviction_ceiling = NodeBytes(state);
        return {Room::kBehind, units};
      }
      if (partitions.Reclaim()) {
        units += ReachablePartitions::kReclaimEffort;
        steps += kStepsBetweenLooks / 4;
        continue;
      }
      if (!MayHaveVictims(state)) {  // the search for one would visit every partition
        const bool fits = partitions.missed_some() || FitsOnceIndexesCatchUp(state, host);
        return {fits ? Room::kFits : Room::kFull, units};
      }
      if (FitsOnceIndexesCatchUp(state, host)) return {Room::kFits, units};
      if (state.condition.replica && PolicyOf(state) != EvictionPolicy::kNoEviction) {
        state.node.NoteUnreplicatedChange();
      }
      EvictionRequest request = EvictionRequestOf(state, host);
      request.patience_ms = PatienceMs(state, purpose);
      const Eviction eviction = state.evictor.Evict(partitions, request, state.eviction_random);
      const uint64_t work =
          kUnitsPerEviction * std::max<size_t>(eviction.evicted, 1) + eviction.sampled;
      NoteWork(work);
      units += work;
      steps += static_cast<int>(eviction.evicted / 2 + eviction.freed_bytes / kFreedBytesPerStep);
      if (eviction.deferred && purpose == RoomFor::kUpkeep) return {Room::kBehind, units};
      if (eviction.evicted == 0) {
        // A locked partition excuses the failure only if the node has evictable keys, because
        // pipelines always hold some locks.
        const bool out_of_reach =
            partitions.missed_some() || (eviction.missed_some && MayHaveVictims(state));
        return {out_of_reach ? Room::kFits : Room::kFull, units};
      }
      host.PublishToIndexes(held);
    }
  }
  return {Room::kFits, units};
}

}  // namespace

EvictionPolicy PolicyOf(const ExecutorState& state) {
  const config::Options& options = state.options();
  if (options.import_mode && !state.condition.replica) return EvictionPolicy::kNoEviction;
  switch (options.maxmemory_policy) {
    case config::MaxmemoryPolicy::kVolatileLru:
      return EvictionPolicy::kVolatileLru;
    case config::MaxmemoryPolicy::kVolatileLfu:
      return EvictionPolicy::kVolatileLfu;
    case config::MaxmemoryPolicy::kVolatileRandom:
      return EvictionPolicy::kVolatileRandom;
    case config::MaxmemoryPolicy::kVolatileTtl:
      return EvictionPolicy::kVolatileTtl;
    case config::MaxmemoryPolicy::kAllKeysLru:
      return EvictionPolicy::kAllkeysLru;
    case config::MaxmemoryPolicy::kAllKeysLfu:
      return EvictionPolicy::kAllkeysLfu;
    case config::MaxmemoryPolicy::kAllKeysRandom:
      return EvictionPolicy::kAllkeysRandom;
    case config::MaxmemoryPolicy::kVolatileAdaptive:
      return EvictionPolicy::kVolatileAdaptive;
    case config::MaxmemoryPolicy::kAllKeysAdaptive:
      return EvictionPolicy::kAllkeysAdaptive;
    case config::MaxmemoryPolicy::kNoEviction:
      break;
  }
  return EvictionPolicy::kNoEviction;
}

EvictionRequest EvictionRequestOf(const ExecutorState& state, const EvictionHost& host) {
  return {.policy = PolicyOf(state),
          .samples = static_cast<size_t>(state.options().maxmemory_samples),
          .now_ms = host.wall().unix_ms(),
          .batch_bytes = DataLimit(state) / kBatchesPerLimit};
}

// Valkey's scale: steps of 50 us up to 10, then 15% more for each step. 100 means no limit.
Duration EvictionLimit(int64_t tenacity) {
  if (tenacity >= 100) return kUntilItFits;
  if (tenacity <= 10) return Duration::Micros(50 * tenacity);
  int64_t limit_us = 500;
  for (int64_t step = 10; step < tenacity; ++step) limit_us += limit_us * 15 / 100;
  return Duration::Micros(limit_us);
}

Room MakeRoom(ExecutorState& state, EvictionHost& host, std::span<const uint32_t> held,
              Duration limit, RoomFor purpose) {
  size_t first = 0;
  while (first < held.size() && __builtin_expect(MayGrow(state, held[first]), 1)) ++first;
  if (first == held.size() && purpose != RoomFor::kUpkeep) return {};
  std::optional<ExcusedWork> by_tenacity;
  if (purpose != RoomFor::kUpkeep && limit > kUsualLimitMax) by_tenacity.emplace();
  const Room room = EvictFor(state, host, held, first, limit, purpose);
  if (room.outcome != Room::kBehind) state.eviction_ceiling = 0;
  return room;
}

bool HasRoomToSpare(ExecutorState& state) {
  const uint64_t maxmemory = state.options().maxmemory;
  return maxmemory == 0 || (!state.budget.exhausted && NodeBytes(state) < maxmemory);
}

void ReturnRoom(ExecutorState& state, uint32_t partition) {
  MemoryShare& share = state.partitions[partition]->memory();
  Keyspace& keyspace = *state.keyspaces[partition];
  state.memory->NoteGarbage(state.env.executor(), share, HasGarbage(keyspace));
  NoteVictims(state, partition);
  const uint64_t used = keyspace.UsedBytes();
  if (used > share.counted || used + 2 * PieceOf(state) < share.counted)
    state.memory->Count(state.env.executor(), share, used);
  if (__builtin_expect(state.tier != nullptr, 0)) state.tier->Publish(state, partition);
}

void ReturnRoom(ExecutorState& state, uint32_t partition, ScriptLock& lock) {
  env::Executor& executor = state.env.executor();
  const MemoryShare& share = state.partitions[partition]->memory();
  const uint64_t before = share.counted;
  // In this order, so that no other thread finds the growth in the node's sum alone.
  lock.SetGrowth(executor, lock.growth_bytes() +
                               SaturatingSub(state.keyspaces[partition]->UsedBytes(), before));
  ReturnRoom(state, partition);
  lock.SetGrowth(executor,
                 SaturatingSub(lock.growth_bytes(), SaturatingSub(before, share.counted)));
}

void TakeBackRoom(ExecutorState& state, uint32_t partition) {
  NoteVictims(state, partition);
  state.memory->Count(state.env.executor(), state.partitions[partition]->memory(),
                      state.keyspaces[partition]->UsedBytes());
  if (state.tier != nullptr) state.tier->Publish(state, partition);
}

void CountAnew(ExecutorState& state) {
  for (uint32_t partition = 0; partition < state.shard_count; ++partition)
    TakeBackRoom(state, partition);
}

}  // namespace norn
