#pragma once
// ScratchDisk: files that hold a process's data only while it runs. A simulator of another release
// has no such files, so this interface stands beside env::Disk.

#include <cstdint>
#include <memory>
#include <string_view>

#include "absl/status/statusor.h"
#include "engine/env/block_file.h"
#include "engine/env/disk.h"

namespace norn::env {

class ScratchDisk {
 public:
  // Returns null if `disk` has no scratch files.
  static ScratchDisk* Of(Disk& disk) { return dynamic_cast<ScratchDisk*>(&disk); }

  struct Space {
    uint64_t free_bytes = 0;
    // The file system keeps its files in memory, as tmpfs does, so they count against the
    // process's memory limit.
    bool is_memory = false;
  };
  // Describes the file system that has `directory`. May park.
  virtual absl::StatusOr<Space> SpaceOf(std::string_view directory) = 0;

  // Creates an empty file without a name, in the file system that has `directory`. Its space is
  // freed when it is closed, or when the process ends in any way. May park.
  virtual absl::StatusOr<std::unique_ptr<File>> OpenScratch(std::string_view directory) = 0;
  // As OpenScratch, for a file whose `size_bytes` are reserved at once. No other process can open
  // a block file in the same directory meanwhile. FailedPrecondition: another process has one.
  // ResourceExhausted: the file system lacks the space. May park.
  virtual absl::StatusOr<std::unique_ptr<BlockFile>> OpenBlockFile(std::string_view directory,
                                                                   uint64_t size_bytes) = 0;

 protected:
  ~ScratchDisk() = default;
};

}  // namespace norn::env
