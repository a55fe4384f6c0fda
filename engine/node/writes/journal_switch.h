#pragma once
// JournalSwitch: has commands record their effects in the journal only while the log, a replica or a slot migration reads them.
//
// Executor 0.

#include <array>
#include <cstdint>
#include <span>

#include "engine/exec/partition/executor_state.h"
#include "engine/node/writes/journal.h"

namespace norn {

class JournalSwitch {
 public:
  enum class Reader : uint8_t { kLog, kStream, kMigration };

  // Both outlive it.
  JournalSwitch(std::span<ExecutorState* const> states, Journal& journal)
      : executor_(states[0]->env.executor()), states_(states), journal_(journal) {}

  // Parks if it switches the recording on or off.
  void Set(Reader reader, bool on);

 private:
  env::Executor& executor_;
  const std::span<ExecutorState* const> states_;
  Journal& journal_;
  std::array<bool, 3> readers_ = {};  // by Reader
};

}  // namespace norn
