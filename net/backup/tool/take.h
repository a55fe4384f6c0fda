#pragma once
// Takes a backup: a snapshot of every primary, all cut at one moment (snapshot_offer.h), then the manifest.
//
// The cuts count only if the slots that the nodes owned at their cuts fit together exactly. If a slot changed owner or a node
// failed over just then, the backup starts over. They must cover every slot, unless Access::partial is set.

#include <string>

#include "absl/status/status.h"
#include "net/backup/tool/primaries.h"

namespace norn::net::backup {

// `folder` is created, or must be empty. After an error it has no manifest. Parks.
absl::Status TakeBackup(env::Env& env, const Access& access, const std::string& folder,
                        const Tell& tell);

}  // namespace norn::net::backup
