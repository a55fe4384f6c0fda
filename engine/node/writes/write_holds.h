#pragma once
// WriteHolds: holds back a node's writes for a failover, a shutdown or a backup, and waits for those that had begun.
//
// Executor 0. All calls park.

#include <cstdint>
#include <span>

#include "engine/exec/partition/executor_state.h"
#include "engine/node/writes/event_barrier.h"
#include "engine/node/writes/journal.h"

namespace norn {

class WriteHolds {
 public:
  // Both outlive it.
  WriteHolds(std::span<ExecutorState* const> states, Journal& journal)
      : executor_(states[0]->env.executor()),
        states_(states),
        journal_(journal),
        barrier_(*states[0]) {}

  void Hold(WriteHold hold, bool on);
  // Tells whether the writes that were running when the last hold began have ended by the deadline.
  bool AwaitWrites(Instant deadline);
  // Tells whether everything that runs now, also a long script, has ended by the deadline.
  bool AwaitEvents(Instant deadline) { return barrier_.Await(barrier_.Mark(), deadline); }
  // Commands that have begun go no further, and no client or replica hears of what they did.
  void StopEvents(bool on);

 private:
  env::Executor& executor_;
  const std::span<ExecutorState* const> states_;
  Journal& journal_;
  EventBarrier barrier_;
  uint64_t held_mark_ = 0;  // of barrier_: what ran when writes were held last
};

}  // namespace norn
