#include "engine/exec/memory/growth.h"

#include <algorithm>

#include "engine/base/cover.h"
#include "engine/base/work.h"
#include "engine/config/budget_plan.h"
#include "engine/env/allocator.h"
#include "engine/exec/memory/memory_budget.h"
#include "engine/exec/memory/reachable_partitions.h"
#include "engine/exec/memory/tier_account.h"
#include "engine/keyspace/defragmenter.h"

namespace norn {
namespace {

// The work (engine/base/work.h) between two yields.
constexpr uint64_t kGrowthTurnUnits = 2048;
constexpr uint64_t kGrowthUnitsPerEviction = 16;
// The turns for which an eviction tries again if all evictable keys are in locked partitions.
constexpr int kLockedTurnsMax = 64;
// The rounds of eviction and defragmentation for one request. A pass leaves some pages sparse.
constexpr int kCompactionsMax = 4;
// The keys of each database from which the mean size of evictable keys is estimated.
constexpr size_t kSizeSamples = 16;

// Returns the size up to which the data may grow without any eviction.
uint64_t DataRoom(const ExecutorState& state) {
  const uint64_t capacity = config::DataCapacity(state.options());
  return std::min(DataLimit(state), SaturatingSub(capacity, state.budget.fixed_excess_bytes));
}

// One call of MakeRoomFor or Compact.
class RoomMaker {
 public:
  RoomMaker(ExecutorState& state, EvictionHost& host, std::span<const uint32_t> held)
      : state_(state),
        executor_(state.env.executor()),
        host_(host),
        partitions_(state, host, held, RoomFor::kLargeGrowth, state.memory->victims()),
        held_(held) {}
  ~RoomMaker() { state_.memory->Count(executor_, claim_, 0); }
  RoomMaker(const RoomMaker&) = delete;
  RoomMaker& operator=(const RoomMaker&) = delete;

  bool MakeRoom(const Growth& growth) {
    uint64_t missing = Missing(growth);
    if (missing == 0) return true;
    const uint64_t kept_bytes = KeptBytes(growth);
    if (kept_bytes + missing > DataBytes() || kept_bytes + growth.data_bytes > DataRoom(state_))
      return false;  // G1
    NORN_COVER("budget_evicts_for_growth");
    for (int round = 0; round < kCompactionsMax; ++round) {
      const uint64_t slack_bytes = state_.budget.budget_bytes / 16;
      const uint64_t target =
          std::max(SaturatingSub(DataBytes(), missing + slack_bytes), kept_bytes);
      const bool may_go_on = EvictDownTo(target, growth) && target > kept_bytes;
      if (IndexBytesToBeFreed() != 0) host_.CatchUpIndexes();
      if (Missing(growth) != 0 && has_freed_) Compact();
      missing = Missing(growth);
      if (missing == 0 || !may_go_on) break;
    }
    return missing == 0;
  }

  void Compact() {
    while (partitions_.Reclaim()) Spend(ReachablePartitions::kReclaimEffort);
    env::Allocator* const allocator = env::Allocator::Of(state_.env);
    if (allocator == nullptr || !state_.options().activedefrag) return;
    BlockMover mover(*allocator);
    for (uint32_t partition = 0; partition < state_.shard_count; ++partition) {
      Defragmenter walk(*state_.keyspaces[partition], mover);
      while (!MoveSome(partition, walk, mover)) {
      }
    }
    allocator->ReleaseFreedPages();
  }

 private:
  // Returns the node's data, without the room that this object has claimed. Search indexes free the
  // memory of an evicted key only later.
  uint64_t DataBytes() {
    return SaturatingSub(state_.memory->NodeBytes(executor_),
                         claim_.counted + IndexBytesToBeFreed());
  }

  // The list of indexes may be read only under some partition's lock. While none is within reach,
  // the last result stands.
  uint64_t IndexBytesToBeFreed() {
    if (!held_.empty()) return host_.IndexBytesToBeFreed();
    if (partitions_.Enter(0) == nullptr) return index_bytes_;
    index_bytes_ = host_.IndexBytesToBeFreed();
    partitions_.Leave(0, /*changed=*/false);
    return index_bytes_;
  }

  // The claim takes no memory, but the size of the process would include it.
  uint64_t Missing(const Growth& growth) {
    const uint64_t claimed_bytes = claim_.counted;
    state_.memory->Count(executor_, claim_, 0);
    const uint64_t missing = MissingRoom(state_, growth.bytes, Ceiling::kMax);
    state_.memory->Count(executor_, claim_, claimed_bytes);
    return missing;
  }

  bool TierMakesRoom() { return state_.tier != nullptr && state_.tier->MakesRoom(state_); }

  // Cold keys are evicted first, and free almost no memory. So eviction is worth its cost only
  // where what cannot leave takes most of the memory, and much more than is missing.
  bool WouldCostColdKeys(uint64_t missing_bytes) {
    if (state_.tier == nullptr || !state_.tier->HasColdValues()) return false;
    return state_.tier->Stats(state_).resident_only_bytes <
           std::max(2 * missing_bytes, DataLimit(state_) / 2);
  }

  // Returns the data that must stay in memory.
  uint64_t KeptBytes(const Growth& growth) {
    if (TierMakesRoom()) return growth.source_bytes;
    const bool takes_any =
        !VolatileOnly(PolicyOf(state_)) && EvictableGroupsOf(state_) == kAllGroups;
    const uint64_t evictable = takes_any ? UINT64_MAX : EvictableBytes();
    return std::max(SaturatingSub(DataBytes(), std::min(evictable, growth.evicted_bytes_max)),
                    growth.source_bytes);
  }

  // Estimates the memory of all evictable keys, from samples of the reachable partitions.
  uint64_t EvictableBytes() {
    const bool volatile_only = VolatileOnly(PolicyOf(state_));
    const GroupSet groups = EvictableGroupsOf(state_);
    double sampled_bytes = 0;
    double sampled_keys = 0;
    double keys = 0;
    for (uint32_t partition = 0; partition < state_.shard_count; ++partition) {
      keys += static_cast<double>(partitions_.KeysIn(partition));
      Keyspace* const keyspace = partitions_.Enter(partition);
      if (keyspace == nullptr) continue;
      for (uint32_t index = 0; index < keyspace->databases_used(); ++index) {
        Db* const db = keyspace->FindDb({index});
        if (db == nullptr) continue;
        // A sample stands for this many keys.
        const double weight = std::max(
            static_cast<double>(db->CountInGroups(groups, volatile_only)) / kSizeSamples, 1.0);
        db->SampleGroups(state_.eviction_random, groups, volatile_only, kSizeSamples,
                         [&](const Entry& entry) {
                           sampled_bytes += weight * static_cast<double>(db->UsedBytesOf(entry));
                           sampled_keys += weight;
                         });
      }
      partitions_.Leave(partition, /*changed=*/false);
    }
    return sampled_keys == 0 ? 0 : static_cast<uint64_t>(sampled_bytes / sampled_keys * keys);
  }

  bool EvictDownTo(uint64_t target_bytes, const Growth& growth) {
    for (int locked_turns = 0;;) {
      const uint64_t data_bytes = DataBytes();
      if (data_bytes <= target_bytes) return true;
      // The node's total includes the room so far, so that other writers evict instead of using it.
      const uint64_t free_bytes = SaturatingSub(DataRoom(state_), data_bytes);
      if (free_bytes > claim_.counted) state_.memory->Count(executor_, claim_, free_bytes);
      if (TierMakesRoom()) {  // V8 of engine/tier/rules.md
        const uint64_t wanted = SaturatingSub(DataLimit(state_), target_bytes + claim_.counted);
        has_freed_ = true;
        return held_.empty() ? state_.tier->AwaitRoom(state_, wanted)
                             : host_.AwaitTierIfAllowed(wanted, held_, growth.spared);
      }
      if (WouldCostColdKeys(data_bytes - target_bytes)) return false;
      // While a snapshot is behind, an eviction would copy more into it than it frees.
      if (!EvictsForGrowth(state_) || PolicyOf(state_) == EvictionPolicy::kNoEviction ||
          state_.PauseInForce().mode != PauseMode::kNone || state_.budget.snapshot_is_behind) {
        return false;  // G2
      }
      has_freed_ = true;
      if (partitions_.Reclaim()) {
        Spend(ReachablePartitions::kReclaimEffort);
        continue;
      }
      EvictionRequest request = EvictionRequestOf(state_, host_);
      request.spared = growth.spared;
      const Eviction eviction =
          state_.eviction.evictor.Evict(partitions_, request, state_.eviction_random);
      if (eviction.evicted > 0) {
        locked_turns = 0;
        Spend(kGrowthUnitsPerEviction * eviction.evicted + eviction.sampled);
      } else if (eviction.missed_some && ++locked_turns < kLockedTurnsMax) {
        GiveWay();  // G3
      } else {
        return false;
      }
    }
  }

  // Runs one turn of the partition's pass. Returns true if the pass has ended, or cannot go on.
  bool MoveSome(uint32_t partition, Defragmenter& walk, BlockMover& mover) {
    const Keyspace* const keyspace = partitions_.Enter(partition);
    if (keyspace == nullptr) return true;  // G3
    bool done = keyspace->databases_used() == 0 || !walk.MayStep();
    const uint64_t work_before = mover.work();
    mover.allocator().BeginMoves();
    while (!done && mover.work() - work_before < kGrowthTurnUnits) done = walk.Step();
    mover.allocator().EndMoves();
    partitions_.Leave(partition, /*changed=*/true);
    RefreshBudget(state_);  // near the limit, that returns the emptied pages
    Spend(mover.work() - work_before);
    return done;
  }

  void Spend(uint64_t units) {
    NoteWork(units);
    turn_units_ += units;
    if (turn_units_ >= kGrowthTurnUnits) GiveWay();
  }

  void GiveWay() {
    turn_units_ = 0;
    held_.empty() ? executor_.Yield() : host_.GiveWayIfAllowed();
  }

  ExecutorState& state_;
  env::Executor& executor_;
  EvictionHost& host_;
  ReachablePartitions partitions_;
  const std::span<const uint32_t> held_;
  MemoryShare claim_;
  uint64_t turn_units_ = 0;
  uint64_t index_bytes_ = 0;
  bool has_freed_ = false;
};

}  // namespace

bool EvictsForGrowth(const ExecutorState& state) {
  return state.budget.on() && state.options().maxmemory != 0 && !state.condition.replica &&
         (PolicyOf(state) != EvictionPolicy::kNoEviction || state.tier != nullptr);
}

bool MakeRoomFor(ExecutorState& state, EvictionHost& host, std::span<const uint32_t> held,
                 const Growth& growth) {
  if (!EvictsForGrowth(state) || (growth.spared != nullptr && growth.spared->has_all()))
    return false;
  const bool has_room = RoomMaker(state, host, held).MakeRoom(growth);
  RefreshBudget(state);
  return has_room;
}

bool NeedsCompaction(ExecutorState& state, uint64_t bytes) {
  const BudgetView& budget = state.budget;
  // The process has room for a smaller amount even when the node is full.
  if (!budget.tight || bytes <= budget.budget_bytes / 4) return false;
  const uint64_t data_bytes = state.memory->NodeBytes(state.env.executor());
  const uint64_t free_bytes = SaturatingSub(config::DataCapacity(state.options()), data_bytes);
  return free_bytes >= bytes / 4 &&
         MissingRoom(state, std::max(bytes, free_bytes / 2), Ceiling::kHigh) != 0;
}

void Compact(ExecutorState& state, EvictionHost& host, std::span<const uint32_t> held) {
  RoomMaker(state, host, held).Compact();
  RefreshBudget(state);
}

}  // namespace norn
