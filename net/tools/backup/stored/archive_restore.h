#pragma once
// Turns one moment of an archive into the files of a backup.
//
// Each part of the plan is replayed by itself into a dataset in this process, as a log is loaded: nothing expires, and no limit applies.
// So the tool needs the memory of the largest shard, and disk space for all.

#include <string>

#include "absl/status/statusor.h"
#include "engine/shard/executor_state.h"
#include "net/store/object_store.h"
#include "net/tools/backup/shard_file.h"

namespace norn::net::backup {

struct ArchiveMoment {
  // "latest", a time in ISO 8601, or a mark's name. The time of a mark means that mark.
  std::string at = "latest";
  bool before_flush = false;  // before the last flush up to `at`
  bool partial = false;       // slots may be missing
};

// `states` are those of a node that is not started; its data is not touched. `folder` exists. NotFound: the archive cannot restore that
// moment. Executor 0; parks.
absl::StatusOr<Backup> ExtractArchive(ExecutorState* const* states, store::ObjectStore& store,
                                      const ArchiveMoment& moment, const KeySelection& selection,
                                      const std::string& folder, const Tell& tell);

}  // namespace norn::net::backup
