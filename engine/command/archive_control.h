#pragma once
// What commands ask of a node's archive. Implemented by net/backup/archiver. Calls come from a fiber of any executor, and park.

#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "engine/base/time.h"

namespace norn {

inline constexpr std::string_view kNoArchive = "ERR This node has no archive-url";

class ArchiveControl {
 public:
  // ARCHIVE MARK: returns the mark's time once it can be restored. An error's message is the reply. Requires no token.
  virtual absl::StatusOr<std::string> Mark(std::string_view name) = 0;
  // NODEARCHIVE: returns the response to a request of that node. An error's message is the reply. Requires no token.
  virtual absl::StatusOr<std::string> Answer(std::string_view node, std::string_view request) = 0;
  // For bulk work: waits while much of archive-buffer is in use and the store makes progress. Executor 0.
  virtual void AwaitRoom(Instant deadline) = 0;
  // Returns lines of INFO persistence.
  virtual std::string Info() = 0;

 protected:
  ~ArchiveControl() = default;
};

}  // namespace norn
