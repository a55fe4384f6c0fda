#pragma once
// Executors that can tell how busy they are. Those of a simulator of another release cannot, so this stands beside env::Executor,
// which stays as releases know it.

#include <cstddef>
#include <cstdint>
#include <optional>

#include "engine/base/time.h"
#include "engine/env/executor.h"

namespace norn::env {

class MeteredExecutor : public Executor {
 public:
  // Returns null if `executor` is none.
  static MeteredExecutor* Of(Executor& executor) {
    return dynamic_cast<MeteredExecutor*>(&executor);
  }

  // Returns the processor time that the current executor has used, from any origin. It never falls. Costs a system call.
  virtual Duration BusyTime() = 0;

  // Tells the current executor that this round has a cost which more requests could share. If many clients keep it busy, it may leave
  // their next requests unread for a fraction of a millisecond. Posts and deadlines do not wait.
  virtual void FavorBatches() {}

  // Keeps the processor for about `span` while other executors run. Returns false if they cannot, so that it is better to park.
  virtual bool Spin(Duration /*span*/) { return false; }

  // While set, even short writes to files use another thread: an executor's time is worth more than their latency.
  virtual void SetOffloadsWrites(bool /*offloads*/) {}

  // Returns how many tasks and turns of fibers `executor` has begun; nullopt: tasks wait for it, or it does not count. While the number
  // stays the same, nothing that this executor owns changes. Callable from every executor.
  virtual std::optional<uint64_t> StepsOf(size_t /*executor*/) { return std::nullopt; }

  // Returns the index of a further executor, if the node has one. That index is Count(), so no
  // ordinary work goes there, and the executor keeps running while all others compute.
  virtual std::optional<size_t> Spare() const { return std::nullopt; }
};

inline std::optional<size_t> SpareExecutorOf(Executor& executor) {
  const MeteredExecutor* const metered = MeteredExecutor::Of(executor);
  return metered == nullptr ? std::nullopt : metered->Spare();
}

}  // namespace norn::env
