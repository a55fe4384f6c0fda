#pragma once
// Turns one moment of an archive into the files of a backup.
//
// Each part of the plan is replayed by itself into a dataset in this process, as a log is loaded: nothing expires, and no limit applies.
// So the tool needs the memory of the largest shard, and disk space for all.
//
// An object that turns out to be unreadable counts as missing, and the moment is planned again. Parts that are unchanged are not repeated.

#include <functional>
#include <string>

#include "absl/status/statusor.h"
#include "engine/exec/partition/executor_state.h"
#include "net/backup/tool/shard_file.h"
#include "net/backup/tool/stored/archive_choice.h"

namespace norn::net::backup {

struct ExtractRequest {
  ArchiveMoment moment = {};
  KeySelection selection = {};
  bool with_settings = false;
  std::string folder = {};  // it exists
  // Called before the replay, with a backup that has only its slots and settings. An error ends the extraction.
  std::function<absl::Status(const Backup&)> check = [](const Backup&) { return absl::OkStatus(); };
};

// `states` are those of a node that is not started; its data is not touched. NotFound: the archive cannot restore that moment.
// Executor 0; parks.
absl::StatusOr<Backup> ExtractArchive(ExecutorState* const* states, archive::SealedStore& store,
                                      const ExtractRequest& request, const Tell& tell);

}  // namespace norn::net::backup
