#include "engine/exec/memory/room.h"

#include <algorithm>
#include <optional>

#include "engine/base/check.h"
#include "engine/base/cover.h"
#include "engine/base/plant.h"
#include "engine/base/work.h"
#include "engine/exec/memory/group_caps.h"
#include "engine/exec/memory/memory_budget.h"
#include "engine/exec/memory/reachable_partitions.h"
#include "engine/exec/memory/tier_account.h"
#include "engine/keyspace/eviction.h"

namespace norn {
namespace {

constexpr int kStepsBetweenLooks = 16;
constexpr size_t kFreedBytesPerStep = 256 * 1024;  // a long value counts for several
constexpr size_t kReadsPerStep = 256;              // so does a long search in key groups
constexpr uint64_t kUnitsPerEviction = 8;          // beside its samples
// One step may evict this fraction of the limit beyond what is needed, which saves later steps.
constexpr uint64_t kBatchesPerLimit = 16384;
// A command leaves eviction from a locked partition to later commands, while the node exceeds its
// limit by less than this fraction.
constexpr uint64_t kDeferralsPerLimit = 256;
// Upkeep leaves a group that exceeds its cap by less than this fraction to the group's next write. So
// a group that nobody writes to keeps its keys.
constexpr uint64_t kIdleExcessPerCap = 128;
// Upkeep evicts other keys in place of those of a partition that stays locked for this long.
constexpr int64_t kUpkeepPatienceMs = 100;
// The limit of the default tenacity. A longer limit is the operator's choice, and excuses a long
// stall.
constexpr Duration kUsualLimitMax = Duration::Micros(500);

// Tells whether the keyspace has deleted values that are not freed yet.
bool HasGarbage(Keyspace& keyspace) { return keyspace.reclaimer().PendingCount() != 0; }

// Publishes what eviction could take from the partition, and its part of each group with a cap.
void NoteVictims(ExecutorState& state, uint32_t partition) {
  const EvictionPolicy policy = PolicyOf(state);
  state.memory->victims().Note(
      state.env.executor(), partition, state.partitions[partition]->memory().victims,
      CountEvictable(*state.keyspaces[partition], policy, EvictableGroupsOf(state)));
  if (state.has_caps) [[unlikely]]
    PublishGroups(state, partition, VolatileOnly(policy));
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

// One run of evictions, which serves one limit: maxmemory, or the cap of `group`.
class EvictionRun {
 public:
  EvictionRun(ExecutorState& state, EvictionHost& host, std::span<const uint32_t> held,
              RoomFor purpose, std::optional<uint32_t> group = std::nullopt)
      : state_(state),
        host_(host),
        held_(held),
        purpose_(purpose),
        group_(group),
        kept_(group ? state.group_states[*group].eviction : state.eviction),
        victims_(group ? state.memory->groups().VictimsOf(*group) : state.memory->victims()),
        partitions_(state, host, held, purpose, victims_),
        began_(state.env.clock().Now()) {}

  // Evicts for at most `limit`, until each of `growing` may grow.
  Room Run(std::span<const uint32_t> growing, Duration limit) {
    std::optional<ExcusedWork> by_tenacity;
    if (purpose_ != RoomFor::kUpkeep && limit > kUsualLimitMax) by_tenacity.emplace();
    std::optional<Room::Outcome> outcome;
    for (const uint32_t partition : growing) {
      for (; !outcome && !HasRoomIn(partition); ++steps_) outcome = Step(limit);
    }
    if (outcome != Room::kBehind) kept_.ceiling = 0;
    return {.outcome = outcome.value_or(Room::kFits), .units = units_};
  }

 private:
  uint64_t Bytes() const {
    return group_ ? state_.memory->groups().BytesOf(state_.env.executor(), *group_)
                  : NodeBytes(state_);
  }
  uint64_t BytesMax() const {
    return group_ ? (*state_.groups)[*group_].cap_bytes : DataLimit(state_);
  }
  GroupSet Groups() const {
    return EvictableGroupsOf(state_) & (group_ ? BitOfIndex(*group_) : kAllGroups);
  }
  bool HasRoomIn(uint32_t partition) const {
    return group_ ? Bytes() < BytesMax() : MayGrow(state_, partition);
  }
  bool Evicts() const { return PolicyOf(state_) != EvictionPolicy::kNoEviction && Groups() != 0; }

  // Tells whether a key may be evictable. Where every key is, each write adds one that the next
  // write can evict.
  bool MayHaveVictims() const {
    const bool takes_any = Groups() == kAllGroups && !VolatileOnly(PolicyOf(state_));
    return Evicts() && (takes_any || victims_.HasAny(state_.env.executor()));
  }

  // Tells whether a command may leave eviction to upkeep: the data is above its limit, but has not
  // grown since eviction fell behind.
  bool LeavesBacklog() {
    if (kept_.ceiling == 0 || purpose_ == RoomFor::kUpkeep || !Evicts()) return false;
    // The memory of a node with a full tier stays the same while its file grows.
    if (!group_ && state_.tier != nullptr) return purpose_ == RoomFor::kOther;
    const uint64_t bytes = Bytes();
    if (bytes > kept_.ceiling) return purpose_ == RoomFor::kOther;
    kept_.ceiling = bytes;
    return true;
  }

  // Returns how long eviction may wait for a locked partition (E4 of eviction.h).
  int64_t PatienceMs() const {
    if (purpose_ == RoomFor::kUpkeep) return state_.budget.writes_wait ? 0 : kUpkeepPatienceMs;
    return Bytes() < BytesMax() + BytesMax() / kDeferralsPerLimit ? INT64_MAX : 0;
  }

  bool IsOutOfTime(Duration limit) {
    if (steps_ < kStepsBetweenLooks) return false;
    steps_ = 0;
    return std::max(state_.env.clock().Now() - began_, TimeOfWork(units_)) >= limit;
  }

  // Frees or evicts a little. Returns the outcome if the run must end.
  std::optional<Room::Outcome> Step(Duration limit) {
    if (limit != kUntilItFits && LeavesBacklog()) return Room::kBehind;
    // An eviction would copy more into the snapshot than it frees.
    if (state_.budget.snapshot_is_behind && purpose_ != RoomFor::kGrowth && MayHaveVictims())
      return Room::kFits;
    if (IsOutOfTime(limit)) {
      if (kept_.ceiling == 0 && purpose_ != RoomFor::kUpkeep) kept_.ceiling = Bytes();
      return Room::kBehind;
    }
    // Deleted values and search indexes count only towards maxmemory.
    if (!group_ && partitions_.Reclaim()) {
      units_ += ReachablePartitions::kReclaimEffort;
      steps_ += kStepsBetweenLooks / 4;
      return std::nullopt;
    }
    if (!group_ && FitsOnceIndexesCatchUp(state_, host_)) return Room::kFits;
    // The search for a victim would visit every partition.
    if (!MayHaveVictims()) return partitions_.missed_some() ? Room::kFits : Room::kFull;
    return Evict();
  }

  std::optional<Room::Outcome> Evict() {
    if (state_.condition.replica) state_.node.NoteUnreplicatedChange();
    EvictionRequest request = EvictionRequestOf(state_, host_);
    request.groups = Groups();
    request.batch_bytes = BytesMax() / kBatchesPerLimit;
    request.patience_ms = PatienceMs();
    const Eviction eviction = kept_.evictor.Evict(partitions_, request, state_.eviction_random);
    const uint64_t work =
        kUnitsPerEviction * std::max<size_t>(eviction.evicted, 1) + eviction.sampled;
    NoteWork(work);
    units_ += work;
    steps_ += static_cast<int>(eviction.evicted / 2 + eviction.freed_bytes / kFreedBytesPerStep +
                               eviction.sampled / kReadsPerStep);
    if ((eviction.deferred || eviction.gave_up) && purpose_ == RoomFor::kUpkeep)
      return Room::kBehind;
    if (eviction.evicted == 0) {
      // A locked partition excuses the failure only if there are evictable keys, because pipelines
      // always hold some locks.
      const bool out_of_reach =
          partitions_.missed_some() || (eviction.missed_some && MayHaveVictims());
      return out_of_reach ? Room::kFits : Room::kFull;
    }
    if (group_) NORN_COVER("group_evicts");
    host_.PublishToIndexes(held_);
    return std::nullopt;
  }

  ExecutorState& state_;
  EvictionHost& host_;
  const std::span<const uint32_t> held_;
  const RoomFor purpose_;
  const std::optional<uint32_t> group_;
  EvictionState& kept_;
  VictimCounts& victims_;
  ReachablePartitions partitions_;
  const Instant began_;
  uint64_t units_ = 0;
  int steps_ = 0;  // since the last look at the clock
};

}  // namespace

EvictionPolicy PolicyOf(const ExecutorState& state) {
  const config::Options& options = state.options();
  if (options.import_mode && !state.condition.replica) return EvictionPolicy::kNoEviction;
  switch (ConfiguredPolicyOf(state)) {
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
          .batch_bytes = DataLimit(state) / kBatchesPerLimit,
          .groups = EvictableGroupsOf(state)};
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
  return EvictionRun(state, host, held, purpose).Run(held.subspan(first), limit);
}

Room MakeRoomInGroups(ExecutorState& state, EvictionHost& host, std::span<const uint32_t> held,
                      GroupSet groups, Duration limit, RoomFor purpose) {
  CHECK(state.has_caps);
  CHECK(!held.empty());
  Room all;
  ForEachIndex(groups & state.groups->capped(), [&](uint32_t group) {
    const uint64_t bytes = state.memory->groups().BytesOf(state.env.executor(), group);
    const uint64_t cap_bytes = (*state.groups)[group].cap_bytes;
    if (bytes < cap_bytes + (purpose == RoomFor::kUpkeep ? cap_bytes / kIdleExcessPerCap : 0)) {
      state.group_states[group].eviction.ceiling = 0;
      return;
    }
    const Room room = EvictionRun(state, host, held, purpose, group).Run(held.first(1), limit);
    all.units += room.units;
    if (room.outcome == Room::kBehind) all.outcome = Room::kBehind;
    if (room.outcome == Room::kFull) all.full_groups |= BitOfIndex(group);
  });
  return all;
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
