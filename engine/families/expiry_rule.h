#pragma once
// A synchronous primary erases the expired keys and fields that it leaves out of a reply (S9 of
// engine/cluster/vote/sync_keeper.h). One that is only hidden would return on a primary whose clock is behind.

#include "engine/command/command.h"

namespace norn {

// Tells whether the command must erase what it treats as expired.
inline bool ErasesExpired(const CommandContext& c) {
  return c.options.target_sync_replicas != 0 && c.moment.expires && c.moment.deletes_expired;
}

}  // namespace norn
