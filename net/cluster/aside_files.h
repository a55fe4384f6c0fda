#pragma once
// Keeps a node's data under another name before a full sync replaces it, and counts such files until an operator removes them.
//
// Executor 0.

#include <absl/status/statusor.h>
#include <string>
#include "engine/node/node.h"

namespace norn::net {

class AsideFiles {
 public:
  // `node` outlives this.
  explicit AsideFiles(Node& node) : node_(node) {}

  // Saves the data in memory, or copies the files if that was dropped. Returns the path; "" if there is nothing to keep.
  // `tag` ends the name and identifies the data, so that a node that crashes in each full sync keeps it once. It may be empty. Parks.
  absl::StatusOr<std::string> Keep(const std::string& tag);
  // Counts again if that is due. Never parks.
  void Tick(Instant now);
  int64_t count() const { return count_; }

 private:
  bool HasKeys();
  absl::StatusOr<std::string> CopyFiles(const std::string& tag);

  Node& node_;
  int64_t copy_unix_ms_ = 0;  // names a copy that has failed, so that a retry leaves no second one
  int64_t count_ = 0;
  Instant count_at_ = Instant::Past();
};

}  // namespace norn::net
