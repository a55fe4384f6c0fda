#include "engine/node/active_defrag.h"

#include <algorithm>
#include <utility>

#include "engine/base/knob.h"
#include "engine/base/work.h"
#include "engine/config/budget_plan.h"
#include "engine/exec/indexes/index_service.h"
#include "engine/exec/memory/memory_budget.h"
#include "engine/exec/memory/room.h"
#include "engine/exec/partition/lock_set.h"
#include "engine/fiber/spawn.h"
#include "engine/keyspace/defragmenter.h"

namespace norn {
namespace {

// Of one slice, whatever active-defrag-cycle-us says.
constexpr Knob kDefragSliceBlocks("defrag-slice", 8192);
constexpr Duration kDefragRestMin = Duration::Micros(100);
// For a read that has paused in the shard.
constexpr Duration kOpenReadWait = Duration::Millis(5);
constexpr int kOpenReadWaitsMax = 200;
// A pass is idle if it moves less than one block in so many.
constexpr uint64_t kIdlePassPart = 32;
// After an idle pass: so many times its work, doubled for each further one.
constexpr int64_t kHoldFactor = 50;
constexpr Duration kHoldMin = Duration::Seconds(3);
constexpr int kHoldDoublingsMax = 5;

void SleepFor(env::Env& env, Duration time) {
  const Instant until = env.clock().Now() + time;
  while (env.clock().Now() < until) env.executor().Park(until);
}

// Returns the share of an executor's time for so much waste, or 0 if it is too little.
int64_t DefragPercent(const config::Options& options, uint64_t wasted_bytes, uint64_t used_bytes) {
  const auto waste = static_cast<int64_t>(wasted_bytes * 100 / std::max<uint64_t>(used_bytes, 1));
  const int64_t lower = options.active_defrag_threshold_lower;
  const int64_t upper = options.active_defrag_threshold_upper;
  if (wasted_bytes < static_cast<uint64_t>(options.active_defrag_ignore_bytes) || waste < lower) {
    return 0;
  }
  const int64_t most = options.active_defrag_cycle_max;
  const int64_t least = std::min(options.active_defrag_cycle_min, most);
  return waste >= upper ? most : least + (most - least) * (waste - lower) / (upper - lower);
}

// A page is freed only when all its blocks have moved, so a pass can grow the process at first. It ends before that is a danger.
uint64_t ProcessBytesMaxOfPass(ExecutorState& state) {
  if (!state.budget.tight) return UINT64_MAX;
  const config::ProcessThresholds thresholds = config::ThresholdsOf(state.options());
  const uint64_t process_bytes = MeasureProcess(state);
  const uint64_t limit = config::MemoryLimit(state.options());
  const uint64_t ceiling = (thresholds.load_bytes + limit) / 2;
  // Writes are refused there, as after memory-limit was lowered, and only a pass can end that.
  if (process_bytes >= ceiling) return process_bytes + (limit - ceiling) / 2;
  return std::clamp(process_bytes + state.budget.budget_bytes / 128,
                    (thresholds.high_bytes + thresholds.max_bytes) / 2, ceiling);
}

// Returns how long it worked. Runs on executor 0.
Duration WalkIndexes(ExecutorState& state, int64_t percent, BlockMover& mover) {
  env::Clock& clock = state.env.clock();
  Duration worked;
  Instant began;
  const auto is_stranded = [&](const void* block, size_t bytes) {
    const bool moves = mover.Wants(block, bytes);
    ++(moves ? state.stats.defrag.hits : state.stats.defrag.misses);
    return moves;
  };
  const auto set_moving = [&](bool moving) {
    moving ? mover.allocator().BeginMoves() : mover.allocator().EndMoves();
    if (moving) began = clock.Now();
    if (!moving) worked = worked + (clock.Now() - began);
  };
  for (Duration before;
       state.options().activedefrag && state.indexes->CompactSome(is_stranded, set_moving);
       before = worked) {
    percent = std::min(percent, state.options().active_defrag_cycle_max);
    state.stats.defrag.percent = static_cast<uint64_t>(percent);
    SleepFor(state.env, std::max((worked - before) * (100 - percent) / percent, kDefragRestMin));
  }
  return worked;
}

}  // namespace

ActiveDefrag::ActiveDefrag(std::vector<ExecutorState*> states)
    : states_(std::move(states)),
      env_(states_[0]->env),
      allocator_(env::Allocator::Of(env_)),
      usages_(states_.size()) {}

void ActiveDefrag::Tell(const ExecutorState& state, const Usage& usage) {
  if (allocator_ == nullptr || !state.options().activedefrag) return;
  if (state.index != 0) {
    return PostCall(env_.executor(), 0,
                    [this, from = state.index, usage] { usages_[from] = usage; });
  }
  usages_[0] = usage;
  if (walking_ == 0 && !state.condition.loading) Decide();
}

void ActiveDefrag::Decide() {
  Usage all;
  for (const Usage& usage : usages_) {
    all.used_bytes += usage.used_bytes;
    all.wasted_bytes += usage.wasted_bytes;
  }
  if (all.used_bytes == 0 && all.wasted_bytes == 0) return;  // there is no data to move
  const uint64_t wasted_bytes = allocator_->WastedBytes(all.wasted_bytes);
  const int64_t percent = DefragPercent(states_[0]->options(), wasted_bytes, all.used_bytes);
  wasted_at_begin_bytes_ = std::min(wasted_at_begin_bytes_, wasted_bytes);
  const bool grown = wasted_bytes > wasted_at_begin_bytes_ + wasted_at_begin_bytes_ / 4;
  if (percent == 0 || (!grown && env_.clock().Now() < held_until_)) return;
  if (grown) idle_passes_ = 0;
  wasted_at_begin_bytes_ = wasted_bytes;
  Begin(percent);
}

void ActiveDefrag::BeginPass() {
  const ExecutorState& state = *states_[0];
  if (running()) return;
  outcome_ = {};
  if (allocator_ == nullptr || !state.options().activedefrag || state.condition.loading) return;
  Begin(state.options().active_defrag_cycle_max);
}

bool ActiveDefrag::was_productive() const {
  constexpr uint64_t kProductivePassPart = 8;
  CHECK(!running());
  return outcome_.hits * kProductivePassPart > outcome_.misses;
}

void ActiveDefrag::Begin(int64_t percent) {
  outcome_ = {};
  walking_ = states_.size();
  for (ExecutorState* state : states_) {
    PostCall(env_.executor(), state->index, [this, state, percent] {
      SpawnFiber(env_.executor(), [this, state, percent] { RunPass(*state, percent); });
    });
  }
}

void ActiveDefrag::End(const Outcome& part) {
  outcome_.hits += part.hits;
  outcome_.misses += part.misses;
  outcome_.worked = std::max(outcome_.worked, part.worked);
  if (--walking_ > 0) return;
  if (outcome_.hits * kIdlePassPart > outcome_.misses) {
    idle_passes_ = 0;
    held_until_ = Instant::Past();
    return;
  }
  const int64_t times = int64_t{1} << std::min(idle_passes_++, kHoldDoublingsMax);
  held_until_ = env_.clock().Now() + std::max(outcome_.worked * kHoldFactor, kHoldMin) * times;
}

void ActiveDefrag::RunPass(ExecutorState& state, int64_t percent) {
  BlockMover mover(*allocator_);
  Outcome outcome;
  // The last slices of shards. With many small ones, a rest after each would cost more than the work.
  Duration unrested;
  const uint64_t process_bytes_max = ProcessBytesMaxOfPass(state);
  for (const uint32_t shard : state.KeptPartitions()) {
    if (state.budget.tight && MeasureProcess(state) > process_bytes_max) break;
    const Duration worked = WalkShard(state, shard, percent, mover);
    const Duration slice = Duration::Micros(state.options().active_defrag_cycle_us);
    outcome.worked = outcome.worked + worked;
    unrested = unrested + std::min(worked, slice);
    env_.executor().Yield();
    if (state.budget.awaits_relief) unrested = {};
    if (unrested < slice) continue;
    SleepFor(env_, std::exchange(unrested, {}) * (100 - percent) / percent);
  }
  if (state.index == 0) outcome.worked = outcome.worked + WalkIndexes(state, percent, mover);
  state.stats.defrag.percent = 0;
  outcome.hits = mover.hits();
  outcome.misses = mover.misses();
  PostCall(env_.executor(), 0, [this, outcome] { End(outcome); });
}

Duration ActiveDefrag::WalkShard(ExecutorState& state, uint32_t shard, int64_t percent,
                                 BlockMover& mover) {
  Defragmenter walk(*state.keyspaces[shard], mover);
  Duration worked;
  int waits = 0;
  for (bool done = false; !done && state.options().activedefrag;) {
    percent = std::min(percent, state.options().active_defrag_cycle_max);
    state.stats.defrag.percent = static_cast<uint64_t>(percent);
    LockSet token(env_.executor(), state.partitions);
    token.Collect({shard});
    if (state.keyspaces[shard]->databases_used() == 0) break;
    const Instant began = env_.clock().Now();
    Duration rest = kOpenReadWait;
    if (walk.MayStep()) {
      waits = 0;
      done = RunSlice(state, walk, mover);
      if (HasDataLimit(state)) ReturnRoom(state, shard);
      const Duration took = env_.clock().Now() - began;
      worked = worked + took;
      // Writes that wait for this pass need no share of the time.
      rest = state.budget.awaits_relief
                 ? kDefragRestMin
                 : std::max(took * (100 - percent) / percent, kDefragRestMin);
    } else {
      done = ++waits == kOpenReadWaitsMax;  // the next pass comes back
    }
    token.Release();
    if (state.budget.tight) RefreshBudget(state);  // near the limit, that returns the emptied pages
    if (done) break;
    SleepFor(env_, rest);
  }
  return worked;
}

bool ActiveDefrag::RunSlice(ExecutorState& state, Defragmenter& walk, BlockMover& mover) {
  DefragStats& stats = state.stats.defrag;
  const DefragStats before{.hits = mover.hits(),
                           .misses = mover.misses(),
                           .key_hits = walk.key_hits(),
                           .key_misses = walk.key_misses()};
  const uint64_t work_before = mover.work();
  const uint64_t work_max = work_before + kDefragSliceBlocks.value();
  allocator_->BeginMoves();
  const Instant until =
      env_.clock().Now() + Duration::Micros(state.options().active_defrag_cycle_us);
  bool done = false;
  do {
    done = walk.Step();
  } while (!done && mover.work() < work_max && env_.clock().Now() < until);
  allocator_->EndMoves();
  NoteWork(mover.work() - work_before);
  stats.hits += mover.hits() - before.hits;
  stats.misses += mover.misses() - before.misses;
  stats.key_hits += walk.key_hits() - before.key_hits;
  stats.key_misses += walk.key_misses() - before.key_misses;
  return done;
}

}  // namespace norn
