#pragma once
// Repairs files of an append-only log by what a survey found (aof_loader.h): what cannot be read or run goes, and is kept in files beside
// the log (<file>.cut-1); the rest stays as it was. Each step is durable before the next, and leaves a log that can be surveyed again, so
// a repair that was interrupted is done again.

#include <absl/status/status.h>

#include <cstdint>
#include <functional>
#include <span>
#include <string>

#include "engine/env/disk.h"
#include "engine/persist/aof/aof_directory.h"
#include "engine/persist/aof/aof_loader.h"
#include "engine/persist/aof/aof_manifest.h"

namespace norn::persist {

struct AofRepairOptions {
  uint64_t word_bytes_max = AofLoadOptions().word_bytes_max;
  std::function<void(const std::string& path)> on_kept = [](const std::string&) {
  };  // what is cut off
};

// `manifest`: the log's, which loses files that build upon missing bytes; null: the log is one file without a manifest. Requires that no
// fault is of a snapshot (rdb_repair.h). Errors are the disk's. Parks.
absl::Status RepairAof(env::Disk& disk, const AofNames& names, AofManifest* manifest,
                       std::span<const AofFault> faults, const AofRepairOptions& options);

// Returns the manifest that the log had, from the lines that can still be read and the names of the files. Changes nothing. DataLoss:
// they fit several logs, since a file may be one that a rewrite has replaced; the message says what to do. Parks.
absl::StatusOr<AofManifest> RebuildManifest(env::Disk& disk, const AofNames& names);

}  // namespace norn::persist
