#pragma once
// The commands that need every token inside a transaction or script, and only a few by themselves (summary/README.md).

#include <cstdint>
#include <vector>

#include "engine/exec/admit/command_ref.h"
#include "engine/session/session.h"

namespace norn {

// Returns the shards of one that does not use the summary: ascending, and never empty.
std::vector<uint32_t> FewPartitionsOf(const CommandRef& command, const Session& session,
                                      const KeyspaceView& view);

}  // namespace norn
