#pragma once
// TurnQueue: lets the fibers of one executor do long work one after the other.
//
// Work that often yields keeps a short command waiting for one slice. If many fibers did so at once, it would wait for a slice of each,
// and they would evict each other's data from the cache.
//
//   T1  Turns begin in the order in which they were requested.
//   T2  A turn ends with its work, or after kTurnMax; the work then continues beside the next one. So work may wait for anything.

#include <cstdint>
#include <deque>

#include "absl/functional/function_ref.h"
#include "engine/env/clock.h"
#include "engine/env/executor.h"

namespace norn {

class TurnQueue {
 public:
  static constexpr Duration kTurnMax = Duration::Millis(1);

  // Calls `work`, which may park, in the calling fiber's turn. Parks.
  void Run(env::Executor& executor, env::Clock& clock, absl::FunctionRef<void()> work);

 private:
  void Await(env::Executor& executor, env::Clock& clock);

  std::deque<env::FiberId> waiting_;
  uint64_t turns_ = 0;                 // that have begun
  Instant ends_at_ = Instant::Past();  // of the last one
};

}  // namespace norn
