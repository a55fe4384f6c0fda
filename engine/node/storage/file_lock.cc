#include "engine/node/storage/file_lock.h"

namespace norn {

absl::Status AwaitFileLock(env::Env& env, std::string_view path, Duration patience) {
  constexpr Duration kLockRetry = Duration::Millis(10);
  const Instant deadline = env.clock().Now() + patience;
  for (;;) {
    absl::Status status = env.disk().Lock(path);
    if (!absl::IsFailedPrecondition(status) || env.clock().Now() >= deadline) return status;
    env.executor().Park(env.clock().Now() + kLockRetry);
  }
}

}  // namespace norn
