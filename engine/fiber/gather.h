#pragma once
// Work done on other executors while a fiber waits for it.

#include <cstdint>
#include <functional>
#include <numeric>
#include <utility>
#include <vector>

#include "engine/env/executor.h"
#include "engine/fiber/spawn.h"

namespace norn {

// Runs `work(i)` as a task on each executor of `targets`, which may include the own one, and parks until all are done. What the
// work wrote is visible afterwards. `work` must not park; calls on different executors may run at the same time.
template <typename Targets, typename Work>
void OnExecutors(env::Executor& executor, const Targets& targets, Work work) {
  struct Progress {
    env::FiberId fiber;
    uint32_t outstanding;
  };
  Progress progress{executor.Self(), static_cast<uint32_t>(targets.size())};
  const size_t home = executor.Current();
  for (const uint32_t i : targets) {
    PostCall(executor, i, [&executor, &progress, &work, home, i] {
      work(i);
      PostCall(executor, home, [&executor, &progress] {
        if (--progress.outstanding == 0) executor.Wake(progress.fiber);
      });
    });
  }
  while (progress.outstanding > 0) executor.Park(Instant::Never());
}

// The same for the first `count` executors.
template <typename Work>
void OnEveryExecutor(env::Executor& executor, uint32_t count, Work work) {
  std::vector<uint32_t> all(count);
  std::iota(all.begin(), all.end(), 0U);
  OnExecutors(executor, all, std::move(work));
}

// The same for one executor.
template <typename Work>
void OnExecutor(env::Executor& executor, uint32_t target, Work work) {
  bool done = false;
  const env::FiberId fiber = executor.Self();
  const size_t home = executor.Current();
  PostCall(executor, target, [&executor, &done, &work, fiber, home] {
    work();
    PostCall(executor, home, [&executor, &done, fiber] {
      done = true;
      executor.Wake(fiber);
    });
  });
  while (!done) executor.Park(Instant::Never());
}

// The same on a fiber of its own there: `work` may park. From the target itself it runs on the calling fiber.
template <typename Work>
void OnExecutorFiber(env::Executor& executor, uint32_t target, Work work) {
  if (executor.Current() == target) return work();
  bool done = false;
  const env::FiberId fiber = executor.Self();
  const size_t home = executor.Current();
  PostCall(executor, target, [&executor, &done, &work, fiber, home] {
    SpawnFiber(executor, [&executor, &done, &work, fiber, home] {
      work();
      PostCall(executor, home, [&executor, &done, fiber] {
        done = true;
        executor.Wake(fiber);
      });
    });
  });
  while (!done) executor.Park(Instant::Never());
}

}  // namespace norn
