#pragma once
// Copies of a file, and of what a load or a repair cuts off it. All calls park.

#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "engine/env/disk.h"
#include "engine/persist/atomic_file.h"

namespace norn::persist {

// The copy is durable, and whole or absent. False: there is no file at `from`.
absl::StatusOr<bool> CopyFile(env::Disk& disk, std::string_view from, AtomicFileOptions to);

// A new file beside the one at `path`, for what is taken out of it: the first of <path>.cut-1, -2, ... that is not there.
absl::StatusOr<std::unique_ptr<env::File>> MakeKeptFile(env::Disk& disk, std::string_view path,
                                                        std::string* kept_path);

// Writes what `file` holds from `offset` on to a new file beside it, durably, and returns that one's path.
absl::StatusOr<std::string> KeepTail(env::Disk& disk, std::string_view dir, std::string_view path,
                                     env::File& file, uint64_t offset);

}  // namespace norn::persist
