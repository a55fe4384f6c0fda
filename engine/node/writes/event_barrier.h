#pragma once
// Tells when everything that runs now is over: commands, transactions, scripts.
//
// Whoever changes what writes mean (a failover, the end of the node) first sees to it that nothing new begins, and then waits for
// what has begun. That may be a script of minutes or one without an end, so the wait holds nothing that others need, and who asked
// may stop waiting at any time.
//
//   V1  A round takes each token once, alone, and gives it back. What held tokens when the round began has given them back when it ends.
//   V2  What comes to a token later finds, under it, that writes are held (CommandGate::Lock).
//
// Executor 0.

#include <cstdint>
#include <vector>

#include "engine/exec/partition/executor_state.h"
#include "engine/fiber/wait_queue.h"

namespace norn {

class EventBarrier {
 public:
  // `state` of executor 0, with the shards of the node; it outlives this.
  explicit EventBarrier(ExecutorState& state) : state_(state), progress_(state.env.executor()) {}

  // All that runs now, as a name for the others.
  uint64_t Mark();
  bool IsOver(uint64_t mark) const { return over_ >= mark; }
  // Parks until it is over or the deadline has passed. Whether it is over.
  bool Await(uint64_t mark, Instant deadline);
  // Parks until all that runs now on these shards is over. On any executor.
  static void Pass(ExecutorState& state, const std::vector<uint32_t>& shards);
  // Parks until the script that may still take any shard (script_lock.h) is over. Pass does this only if it is given every shard.
  static void PassScript(ExecutorState& state);

 private:
  void Run();

  ExecutorState& state_;
  bool runs_ = false;
  uint64_t marked_ = 0;
  uint64_t over_ = 0;
  WaitQueue progress_;
};

}  // namespace norn
