#pragma once
// What a disk tells about the cache that holds written bytes until they are synced. The cache outlives a process, but not a power
// failure or an unmount. A simulator of another release tells nothing, so this stands beside env::Disk.

#include <cstdint>
#include <string_view>

#include "absl/status/statusor.h"
#include "engine/env/disk.h"

namespace norn::env {

class PageCache {
 public:
  // Returns null if `disk` has none.
  static PageCache* Of(Disk& disk) { return dynamic_cast<PageCache*>(&disk); }

  // Returns an id of the file or directory at `path`. If two processes get the same id, it is the same file and not a copy, and its file
  // system has stayed mounted in one running kernel. Unimplemented: this file system cannot show that. May park.
  virtual absl::StatusOr<uint64_t> CacheId(std::string_view path) = 0;

 protected:
  ~PageCache() = default;
};

}  // namespace norn::env
