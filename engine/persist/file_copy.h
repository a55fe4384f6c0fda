#pragma once
// Copies of a node's files. All calls park.

#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <string_view>

#include "engine/env/disk.h"
#include "engine/persist/aof_directory.h"
#include "engine/persist/atomic_file.h"

namespace norn::persist {

// The copy is durable, and whole or absent. False: there is no file at `from`.
absl::StatusOr<bool> CopyFile(env::Disk& disk, std::string_view from, AtomicFileOptions to);

// Copies a log that nothing writes. The manifest comes last, so a directory that has one is complete. False: there is no log.
absl::StatusOr<bool> CopyLog(env::Disk& disk, const AofNames& from, const AofNames& to);

}  // namespace norn::persist
