#pragma once
// Loads a backup into a cluster of any size, or one server. The target must have no keys, unless the options say what becomes of them.
//
//   R1  Nothing is written before the whole backup is verified, and the target is known to be empty, and to have the databases and
//       the memory.
//   R2  If a key was at both ends of an open slot, the owner's copy wins, as it did for clients.
//   R3  At the end the target has at least as many keys as were sent and still live. So eviction, and a failover that loses
//       writes, are errors. A target that had keys is not counted, nor is a hash whose fields expire.
//       A cache that was full may evict as much as the restore's own buffers take, with a warning; with `partial`, more.
//   R4  Success is reported only after every primary that has save points or a log has the keys on its disk.

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "net/backup/tool/primaries.h"

namespace norn::net::backup {

struct RestoreOptions {
  // What becomes of a key that the target has. Its libraries and indexes always stay.
  enum class Existing : uint8_t { kRefuse, kKeep, kReplace };

  KeySelection SelectionAt(WallTime now) const {
    KeySelection selection = keys;
    selection.expired_unix_ms = shifts_expiry ? 0 : now.unix_ms();
    return selection;
  }

  KeySelection keys = {};
  Existing existing = Existing::kRefuse;
  bool shifts_expiry = false;  // each key gets the TTL that it had in the backup
  bool with_settings = false;  // also the shared users and options
  bool dry_run = false;        // stops before the first write
};

// All park.

// R1, as far as `backup` is known: its files need not exist yet.
absl::Status CheckRestoreTarget(env::Env& env, const Access& access, const Backup& backup,
                                const Tell& tell, const RestoreOptions& options);
// `backup` was read with the options' selection.
absl::Status RestoreVerified(env::Env& env, const Access& access, const Backup& backup,
                             const Tell& tell, const RestoreOptions& options);
absl::Status RestoreBackup(env::Env& env, const Access& access, const std::string& folder,
                           const Tell& tell, const RestoreOptions& options = {});
// The same for snapshots of Redis, Valkey or norn. Of a key that is in several, the last wins; with Existing::kKeep the first.
absl::Status RestoreSnapshots(env::Env& env, const Access& access,
                              const std::vector<std::string>& paths, const Tell& tell,
                              const RestoreOptions& options);

}  // namespace norn::net::backup
