#pragma once
// Waiting for the lock of a file that another process holds.

#include <string_view>

#include "absl/status/status.h"
#include "engine/env/env.h"

namespace norn {

// How long a server waits for a lock: its holder may be exiting, or switching its log off.
inline constexpr Duration kFileLockPatience = Duration::Millis(500);

// As env::Disk::Lock, but FailedPrecondition only if another process holds the lock throughout
// `patience`. Parks.
absl::Status AwaitFileLock(env::Env& env, std::string_view path, Duration patience);

}  // namespace norn
