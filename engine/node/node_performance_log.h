#pragma once
// COMMANDLOG's logs and LATENCY's events of a node. They live at executor 0, where others post to.

#include <string>
#include <vector>

#include "engine/command/performance_log.h"
#include "engine/exec/partition/executor_state.h"
#include "engine/families/server/command_log.h"

namespace norn {

class NodePerformanceLog final : public PerformanceLog {
 public:
  // By executor; they outlive it.
  explicit NodePerformanceLog(std::vector<ExecutorState*> states)
      : states_(std::move(states)), executor_(states_[0]->env.executor()) {}

  std::vector<CommandLogEntry> CommandLog(CommandLogKind kind, int64_t count) override;
  size_t CommandLogLength(CommandLogKind kind) override;
  void CommandLogReset(CommandLogKind kind) override;
  void LogCommand(CommandLogKind kind, const CommandSpec& spec,
                  std::span<const std::string_view> words, const Session& session, WallTime now,
                  int64_t value) override;
  void NoteLatency(std::string_view event, Duration took) override;
  std::vector<LatencyEvent> LatencyEvents() override;
  size_t ResetLatencyEvents(const std::vector<std::string>& names) override;

 private:
  const std::vector<ExecutorState*> states_;
  env::Executor& executor_;
  // ---- executor 0's own ----
  norn::CommandLog commands_;
  LatencyMonitor latency_;
};

}  // namespace norn
