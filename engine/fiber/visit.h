#pragma once
// Work in the memory of every executor, which leaves the sleeping ones asleep (engine/env/sleeping_executors.h).

#include <cstdint>
#include <vector>

#include "absl/functional/function_ref.h"
#include "engine/env/sleeping_executors.h"
#include "engine/fiber/gather.h"

namespace norn {

// Calls `try_asleep(i)` on behalf of each of the first `count` executors that sleeps. Returns the executors that it was not called
// for, or for which it returned false. `try_asleep` must meet the requirements of SleepingExecutors::RunIfAsleep.
inline std::vector<uint32_t> VisitSleeping(env::Executor& executor, size_t count,
                                           absl::FunctionRef<bool(uint32_t)> try_asleep) {
  env::SleepingExecutors* const sleeping = env::SleepingExecutors::Of(executor);
  const size_t here = executor.Current();
  std::vector<uint32_t> left;
  for (uint32_t i = 0; i < count; ++i) {
    bool is_done = false;
    if (sleeping != nullptr && i != here)
      sleeping->RunIfAsleep(i, [&] { is_done = try_asleep(i); });
    if (!is_done) left.push_back(i);
  }
  return left;
}

// As OnEveryExecutor, for `work` that meets the requirements of SleepingExecutors::RunIfAsleep.
inline void VisitEveryExecutor(env::Executor& executor, size_t count,
                               absl::FunctionRef<void(uint32_t)> work) {
  OnExecutors(executor, VisitSleeping(executor, count, [&](uint32_t i) { return work(i), true; }),
              work);
}

}  // namespace norn
