#pragma once
// Brings near what commands are about to read.

#include <cstddef>

#include "engine/exec/admit/command_ref.h"
#include "engine/exec/partition/executor_state.h"

namespace norn {

// Prefetches what the commands will read, in rounds, so that their cache misses overlap: entries, and the elements of big
// collections. Requires the tokens of their shards.
void PrefetchKeys(const CommandRef* commands, size_t count, ExecutorState& state, DbIndex db);

}  // namespace norn
