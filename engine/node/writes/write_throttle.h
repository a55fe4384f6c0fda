#pragma once
// Keeps the time that all executors spend on write commands to a limit (engine/replication/throttle.h).
//
// Each batch of writes moves a shared due time ahead by its duration divided by the limit, and its client waits until then. With a limit
// of at least one thread, a single busy thread never waits.

#include <optional>
#include <utility>
#include <vector>
#include "engine/exec/partition/executor_state.h"

namespace norn {

class WriteThrottle {
 public:
  explicit WriteThrottle(env::Executor& executor)
      : executor_(executor), limits_(executor.Count()) {}

  // In threads, above 0; nullopt: none. Executor 0; never parks.
  void SetLimit(std::optional<double> threads);
  std::optional<double> limit() const { return limits_[0]; }

  // Follows a client's batch of writes, after its replies. Requires no token. Parks briefly.
  void Pace(ExecutorState& state, Session& session) {
    const Duration work = std::exchange(state.write_time, Duration());
    if (const std::optional<double> threads = limits_[state.index])
      Delay(state, session, work, *threads);
  }

 private:
  void Delay(ExecutorState& state, Session& session, Duration work, double threads);

  env::Executor& executor_;
  std::vector<std::optional<double>> limits_;  // by executor, each touched there
  alignas(64) env::SharedWord due_ns_;
};

}  // namespace norn
