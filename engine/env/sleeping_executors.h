#pragma once
// An optional part of env::Executor: doing a sleeping executor's work for it. Waking a thread and waiting for its answer takes far
// more processor time than most such work.

#include <cstddef>

#include "absl/functional/function_ref.h"
#include "engine/env/executor.h"

namespace norn::env {

class SleepingExecutors {
 public:
  // Returns null if `executor` cannot do this.
  static SleepingExecutors* Of(Executor& executor) {
    return dynamic_cast<SleepingExecutors*>(&executor);
  }

  // Runs `task` at once, as if it had been posted to `executor`, if that one sleeps and has nothing to run. Returns false otherwise.
  // Meanwhile Executor::Current() is `executor`, which does not wake. `task` may post, spawn and wake. It must not park, use the
  // network or a disk, or read anything that describes the calling thread. Requires that `executor` is not the current one.
  virtual bool RunIfAsleep(size_t executor, absl::FunctionRef<void()> task) = 0;

 protected:
  ~SleepingExecutors() = default;
};

}  // namespace norn::env
