#pragma once
// The commands that need every token inside a transaction or script, and only a few by themselves (summary/README.md).

#include <cstdint>
#include <vector>

#include "engine/session/session.h"
#include "engine/shard/command_ref.h"

namespace norn {

// Returns the shards of one that does not use the summary: ascending, and never empty.
std::vector<uint32_t> FewShardsOf(const CommandRef& command, const Session& session,
                                  const KeyspaceView& view);

}  // namespace norn
