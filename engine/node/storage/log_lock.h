#pragma once
// One process at a time writes an append-only log. The log is written at remembered offsets, so a second writer would overwrite the
// first one's commands.
//
// The writer holds the lock of an empty file beside the manifest. The lock ends with the process, or when the process removes the
// file, so a file that was left behind or copied means nothing.

#include <string>

#include "absl/status/status.h"
#include "engine/env/env.h"
#include "engine/node/storage/file_lock.h"
#include "engine/persist/aof/aof_directory.h"

namespace norn {

std::string LogLockPath(const persist::AofNames& names);
// The FailedPrecondition error for a log that another process has locked.
absl::Status LogInUseError(const persist::AofNames& names);

// Creates the log's directory if it is missing, and takes the lock. FailedPrecondition: another process holds it. Unavailable: the
// file system cannot provide it. Parks.
absl::Status LockLog(env::Env& env, const persist::AofNames& names, Duration patience);
// Requires: this process holds the lock at `lock_path`. Parks.
void UnlockLog(env::Disk& disk, const std::string& lock_path);

}  // namespace norn
