#include "engine/node/storage/log_lock.h"

#include <fmt/format.h>

namespace norn {

std::string LogLockPath(const persist::AofNames& names) {
  return names.Path(names.prefix + ".lock");
}

absl::Status LogInUseError(const persist::AofNames& names) {
  return absl::FailedPreconditionError(fmt::format(
      "The append-only log is in use by another process, which has locked {}. Stop that process, "
      "or use another dir (--dir), appenddirname or appendfilename.",
      LogLockPath(names)));
}

absl::Status LockLog(env::Env& env, const persist::AofNames& names, Duration patience) {
  absl::Status status = env.disk().MakeDir(names.Dir());
  if (status.ok()) {
    status = AwaitFileLock(env, LogLockPath(names), patience);
    if (absl::IsFailedPrecondition(status)) return LogInUseError(names);
  }
  return status.ok() ? status : absl::UnavailableError(status.message());
}

void UnlockLog(env::Disk& disk, const std::string& lock_path) {
  disk.Remove(lock_path).IgnoreError();
}

}  // namespace norn
