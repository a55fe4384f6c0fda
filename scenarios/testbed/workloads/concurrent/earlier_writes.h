#pragma once
// Extends the bounds on lost writes to the keys that the checker of writes does not follow. A shard loses only the end of its history,
// so a write survives if a later write to the same slot must survive.

#include <cstddef>

#include "scenarios/testbed/operations/steps/stage.h"

namespace norn::scenarios::workloads {

struct WriteTimes {
  Instant sent;
  Instant acknowledged = Instant::Never();
};

// Tells whether a read that began at `asked` must show a write to the tag's slot. False: the write may be missing, or no later write
// of the tag's list is in the same history.
bool MustShowEarlierWrite(Stage& stage, size_t tag, WriteTimes earlier, Instant asked);

}  // namespace norn::scenarios::workloads
