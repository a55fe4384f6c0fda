#pragma once
// Keeps the files of a replica that has dropped its data from memory for a full sync, if it then gets a full sync of another history.
// Such a replica cannot take over, so its shard may have gone on without any data, and the files may be the last copy.
//
// Executor 0.

#include <cstdint>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "engine/node/node.h"
#include "engine/persist/rdb_loader.h"

namespace norn::net {

class DroppedFiles {
 public:
  // `node` outlives this.
  explicit DroppedFiles(Node& node) : node_(node) {}

  // Must see each full sync before it displaces the data or the files. An error: it must do neither. Parks.
  absl::Status BeforeCopy(const persist::RdbInfo& copy);

 private:
  // Copies the files that a start would load, and returns the new path; "" if there are none.
  absl::StatusOr<std::string> CopyAside();

  Node& node_;
  // Of the last full sync that found the data in memory.
  std::string replication_id_;
  int64_t began_unix_ms_ = 0;  // names the copy, so that a retry leaves no second one
};

}  // namespace norn::net
