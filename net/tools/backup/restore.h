#pragma once
// Loads a backup into a cluster of any size, or one server, that has no keys.
//
//   R1  Nothing is written before the whole backup is verified, and the target is known to be empty and to have the databases.
//   R2  If a key was at both ends of an open slot, the owner's copy wins, as it did for clients.
//   R3  At the end the target has at least as many keys as were sent and still live. So eviction, and a failover that loses
//       writes, are errors.
//   R4  Success is reported only after every primary that has save points or a log has the keys on its disk.

#include <string>

#include "absl/status/status.h"
#include "net/tools/backup/primaries.h"

namespace norn::net::backup {

// Parks.
absl::Status RestoreBackup(env::Env& env, const Access& access, const std::string& folder,
                           const Tell& tell);

}  // namespace norn::net::backup
