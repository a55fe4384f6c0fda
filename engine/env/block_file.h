#pragma once
// BlockFile: a scratch file of a fixed size that is read and written in whole sectors, past the
// page cache where the file system allows that. ScratchDisk opens one.
//
// Any number of fibers, on any executors, may use the file at once. Offsets, lengths and the
// addresses of buffers are multiples of kSectorBytes. A read may return bytes that differ from
// those written, so the caller needs its own checksums. Errors: DataLoss (the device failed),
// ResourceExhausted (the disk is full).

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>

#include "absl/status/status.h"

namespace norn::env {

class BlockFile {
 public:
  static constexpr size_t kSectorBytes = 4096;
  static constexpr size_t kExtentsMax = 64;  // of one call

  struct Extent {
    uint64_t offset = 0;
    std::span<char> bytes;
  };

  virtual ~BlockFile() = default;

  // Fills all extents, which are read concurrently. Parks.
  virtual absl::Status Read(std::span<const Extent> extents) = 0;
  // Fills all extents while the whole executor waits. Never parks.
  virtual absl::Status ReadBlocking(std::span<const Extent> extents) = 0;
  // Parks. The bytes are never synced.
  virtual absl::Status Write(uint64_t offset, std::span<const char> bytes) = 0;

  // Returns a sentence for the log if the file is slower or takes more memory than it should, or "".
  virtual std::string Drawback() const = 0;
};

}  // namespace norn::env
