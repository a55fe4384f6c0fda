#pragma once

#include <algorithm>
#include <cstddef>
#include <functional>
#include <memory>
#include <utility>

#include "engine/base/check.h"
#include "engine/fiber/spawn.h"

namespace norn {

// Runs work(0) to work(count - 1) on at most `fibers_max` fibers of this executor, and parks until all are done.
inline void FanOut(env::Executor& executor, size_t count, std::function<void(size_t)> work,
                   size_t fibers_max) {
  CHECK(fibers_max > 0);
  // Shared, because the fibers of a node that ends are unwound in any order.
  struct Round {
    std::function<void(size_t)> work;
    size_t running;
    size_t next = 0;
  };
  const auto round = std::make_shared<Round>(Round{std::move(work), std::min(count, fibers_max)});
  for (size_t left = round->running; left > 0; --left) {
    SpawnFiber(executor, [&executor, round, count, waiter = executor.Self()] {
      while (round->next < count) round->work(round->next++);
      if (--round->running == 0) executor.Wake(waiter);
    });
  }
  while (round->running > 0) executor.Park(Instant::Never());
}

}  // namespace norn
