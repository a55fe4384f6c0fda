#pragma once
// Finds the partitions of a command that needs every lock inside a transaction or script, but only
// a few when it runs alone (CommandSpec::few_partitions).

#include <cstdint>
#include <vector>

#include "engine/exec/admit/command_ref.h"
#include "engine/session/session.h"

namespace norn {

// Returns the partitions, ascending and never empty. Requires a command that is not answered from
// the summary.
std::vector<uint32_t> FewPartitionsOf(const CommandRef& command, const Session& session,
                                      const KeyspaceView& view);

}  // namespace norn
