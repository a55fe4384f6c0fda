#pragma once
// A backup in an object store: the files of its directory, each in parts.
//
//   backup/FILE.NUMBER
//   backup/index           the names of the files and their numbers of parts; written last, so without it there is no backup
//
// All park.

#include <string>

#include "absl/status/statusor.h"
#include "engine/env/env.h"
#include "net/backup/store/object_store.h"
#include "net/backup/tool/shard_file.h"

namespace norn::net::backup {

inline constexpr char kBucketBackupDirectory[] = "backup";

absl::Status UploadBackup(env::Env& env, const std::string& folder, store::ObjectStore& store,
                          const Tell& tell);
// `folder` exists and is empty. DataLoss: the backup is unfinished or damaged.
absl::Status DownloadBackup(store::ObjectStore& store, env::Env& env, const std::string& folder,
                            const Tell& tell);

}  // namespace norn::net::backup
