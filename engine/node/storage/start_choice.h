#pragma once
// Which of the snapshot and the append-only log a start loads: the newer one.
//
// Neither file has a time that could be trusted, so the manifest names the snapshots that lay beside the running log
// (AofManifest::snapshots). The log has all that those have. Any other snapshot was saved later, or was restored.
//
//   N1  Before a save replaces the snapshot, the manifest names both, or says that the log has ended.
//   N2  The file that is not loaded is set aside before anything overwrites it, unless the other is known to have all its writes.
//   N3  A server with `appendonly yes` loads a log that has not ended and has writes, whatever snapshot lies beside it.
//   N4  A server with neither save points nor a log loads no log.
//   N5  A manifest also names the absence of a snapshot, except without save points. It is then the same text as Valkey's.

#include <absl/status/statusor.h>

#include <cstdint>
#include <string_view>

#include "engine/node/storage/storage_context.h"
#include "engine/persist/aof/aof_manifest.h"

namespace norn {

// What a start finds in its directory.
struct FoundFiles {
  persist::SnapshotMark snapshot = {};
  persist::AofManifest manifest = {};
  bool log_has_writes = false;
  bool log_is_from_norn = false;  // norn has begun its last file
};

struct StartChoice {
  bool loads_log = false;
  bool sets_other_aside = false;  // N2

  bool operator==(const StartChoice&) const = default;
};

StartChoice ChooseFileToLoad(const FoundFiles& files, const config::Options& options);

// Returns the mark of a snapshot with that path from the directory of the start.
persist::SnapshotMark MarkOfSnapshot(std::string_view path, uint64_t fingerprint);
// Tells whether the manifest may be of the server with that snapshot. Servers may share a directory if their dbfilename differs.
bool MayBeOwnLog(const persist::AofManifest& manifest, const persist::SnapshotMark& snapshot);

// Reads the snapshot's mark; its fingerprint is 0 if there is no file. Parks.
absl::StatusOr<persist::SnapshotMark> FindSnapshot(const StorageContext& context);
// Errors are those of the disk and of LoadManifest. Parks.
absl::StatusOr<FoundFiles> FindLog(const StorageContext& context, persist::SnapshotMark snapshot);

}  // namespace norn
