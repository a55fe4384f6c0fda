#pragma once
// With synchronous replication, a key or field is missing from a reply only if it was erased (S9 of
// engine/cluster/vote/sync_keeper.h). One that is only hidden would return on a primary whose clock is behind.

#include "engine/command/command.h"

namespace norn {

// Tells whether the command must erase what it treats as expired.
inline bool ErasesExpired(const CommandContext& c) {
  return c.options.target_sync_replicas != 0 && c.moment.expires;
}

}  // namespace norn
