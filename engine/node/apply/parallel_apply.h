#pragma once
// Applies a run of a primary's commands (apply_plan.h) on several executors.
//
//   P1  Executor 0 holds the tokens of the whole run until all parts have ended. So readers see the stream up to its start or its end.
//   P2  Blocked clients, tracking clients and search indexes hear of the run at its end, as of a transaction.
//   P3  The log gets the run as one transaction. Its parts are in another order than the stream's, so a crash must keep all or none.
//   P4  Executors claim parts one by one, and executor 0 claims all that are left. So a busy executor delays nothing.

#include <string>
#include "engine/node/apply/apply_plan.h"

namespace norn {

// Tells whether the options let so many bytes of the stream be applied in parallel. Notifications and MONITOR must show the order
// of the stream, and eviction needs other shards.
bool MayApplyInParallel(const ExecutorState& state, size_t bytes);

struct ParallelResult {
  bool applied = false;  // false: nothing has run, since one thread would do as well
  const ApplyPlan::Step* failed = nullptr;  // the first whose reply was an error
  std::string error = {};
};

// Executor 0, without tokens. Parks. Calls `meanwhile` after the helpers were asked, and before executor 0 claims a part.
ParallelResult ApplyInParallel(ExecutorState* const* states, const ApplyPlan& plan,
                               absl::FunctionRef<void()> meanwhile);

}  // namespace norn
