#pragma once
// ColdReadTurns: limits how many of a snapshot's walkers read and decode cold values at the same time
// (S7 of snapshot.h). Walkers are admitted in the order of their calls. Any executor may call.

#include <cstdint>

#include "engine/exec/partition/executor_state.h"
#include "engine/exec/partition/locks/shared_sum.h"

namespace norn {

class ColdReadTurns {
 public:
  // Parks until the process has room for `bytes` more, or no other walker reads.
  void Begin(ExecutorState& state, uint64_t bytes);
  // Requires the `bytes` of an earlier Begin.
  void End(ExecutorState& state, uint64_t bytes);

 private:
  SharedSum callers_{SharedSum::NeverZero()};
  SharedSum admitted_{SharedSum::NeverZero()};
  SharedSum reading_bytes_{SharedSum::NeverZero()};
};

}  // namespace norn
