#pragma once
// Prefetches the keys that the next commands will read.

#include <cstddef>

#include "engine/exec/admit/command_ref.h"
#include "engine/exec/partition/executor_state.h"

namespace norn {

// Prefetches the commands' entries, and the elements of large collections. It works in rounds, so
// that the cache misses overlap. Requires the locks of the commands' partitions.
void PrefetchKeys(const CommandRef* commands, size_t count, ExecutorState& state, DbIndex db);

}  // namespace norn
