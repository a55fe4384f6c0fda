#include "engine/node/writes/event_barrier.h"

#include "engine/exec/admit/routing.h"
#include "engine/exec/partition/lock_set.h"
#include "engine/fiber/spawn.h"

namespace norn {

uint64_t EventBarrier::Mark() {
  ++marked_;
  if (!runs_) {
    runs_ = true;
    SpawnFiber(state_.env.executor(), [this] { Run(); });
  }
  return marked_;
}

bool EventBarrier::Await(uint64_t mark, Instant deadline) {
  while (!IsOver(mark) && progress_.Wait(deadline) == env::ParkResult::kWoken) {
  }
  return IsOver(mark);
}

void EventBarrier::Pass(ExecutorState& state, const std::vector<uint32_t>& shards) {
  if (shards.size() == state.shard_count) PassScript(state);
  for (const uint32_t shard : shards) {  // V1
    LockSet token(state.env.executor(), state.partitions);
    token.Collect({shard});
  }
}

void EventBarrier::PassScript(ExecutorState& state) {
  ScriptLock* const lock = state.partitions[0]->script_lock();
  if (lock != nullptr) lock->AwaitHolder(state.env.executor());
}

void EventBarrier::Run() {
  while (over_ < marked_) {
    const uint64_t mark = marked_;
    Pass(state_, EveryPartition(state_.shard_count));
    over_ = mark;
    progress_.WakeAll();
  }
  runs_ = false;
}

}  // namespace norn
