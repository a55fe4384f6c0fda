#pragma once
// Tells the base of an append-only log from another one, without reading all of it (AofContent of aof_position.h).

#include <absl/status/statusor.h>

#include <cstdint>

#include "engine/env/disk.h"

namespace norn::persist {

// Returns a hash of the file's size, its beginning and its end. A snapshot has its time of creation and its checksum there. Errors are
// the disk's. Parks.
absl::StatusOr<uint64_t> FingerprintOfBase(env::File& file);

}  // namespace norn::persist
