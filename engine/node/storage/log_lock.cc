#include "engine/node/storage/log_lock.h"

#include <fmt/format.h>

namespace norn {

std::string LogLockPath(const persist::AofNames& names) {
  return names.Path(names.prefix + ".lock");
}

absl::Status LogInUseError(const persist::AofNames& names) {
  return absl::FailedPreconditionError(fmt::format(
      "The append-only log is in use by another process, which has locked {}. Stop that process, "
      "or use another dir, appenddirname or appendfilename.",
      LogLockPath(names)));
}

absl::Status LockLog(env::Env& env, const persist::AofNames& names, Duration patience) {
  constexpr Duration kLockRetry = Duration::Millis(10);
  const Instant deadline = env.clock().Now() + patience;
  absl::Status status = env.disk().MakeDir(names.Dir());
  while (status.ok()) {
    status = env.disk().Lock(LogLockPath(names));
    if (!absl::IsFailedPrecondition(status)) break;
    if (env.clock().Now() >= deadline) return LogInUseError(names);
    env.executor().Park(env.clock().Now() + kLockRetry);
    status = absl::OkStatus();
  }
  return status.ok() ? status : absl::UnavailableError(status.message());
}

void UnlockLog(env::Disk& disk, const std::string& lock_path) {
  disk.Remove(lock_path).IgnoreError();
}

}  // namespace norn
