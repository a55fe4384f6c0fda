#pragma once
// TurnQueue: makes the fibers of one executor run their long tasks one at a time.
//
// A long task that yields often delays a short command by only one time slice. If many such tasks
// ran at once, the command would wait for a slice of each, and the tasks would evict each other's
// data from the CPU cache.
//
//   T1  Turns begin in the order in which they were requested.
//   T2  A turn ends when its task ends, or after kTurnMax. In the second case the task continues
//       concurrently with the next one, so a task may wait for anything without a deadlock.

#include <cstdint>
#include <deque>

#include "absl/functional/function_ref.h"
#include "engine/env/clock.h"
#include "engine/env/executor.h"

namespace norn {

class TurnQueue {
 public:
  static constexpr Duration kTurnMax = Duration::Millis(1);

  // Parks until it is the calling fiber's turn, and then calls `work`, which may park.
  void Run(env::Executor& executor, env::Clock& clock, absl::FunctionRef<void()> work);

 private:
  void Await(env::Executor& executor, env::Clock& clock);

  std::deque<env::FiberId> waiting_;
  uint64_t turns_ = 0;                 // the number of turns that have begun
  Instant ends_at_ = Instant::Past();  // when the latest turn ends
};

}  // namespace norn
