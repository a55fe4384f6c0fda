#pragma once
// Provider: where the controller's nodes come from. It keeps a numbered set of nodes, NAME-0 to NAME-(size-1), running: it starts those
// that are missing and ends those above the size, whose disks it deletes. It knows nothing of roles. The controller empties the
// highest nodes before it lowers the size.
//
// A node's name is its cluster-announce-human-nodename, or else the first label of its cluster-announce-hostname.

#include <cstdint>
#include <map>
#include <string>

#include "absl/status/statusor.h"
#include "engine/base/time.h"

namespace norn::net::elastic {

inline constexpr uint32_t kFleetSizeMax = 4096;

struct Fleet {
  uint32_t size = 0;  // that was asked for; the nodes may be late
  // Differs after every change of the size, also one that restores an earlier size. It may change for other reasons. No white space.
  std::string version;
  std::string name;  // of the set; empty: every node whose name ends with -NUMBER belongs to it
  // By a node's number, as far as known. A node's own availability-zone counts first.
  std::map<uint32_t, std::string> zones;
  // Likewise, after availability-host.
  std::map<uint32_t, std::string> hosts = {};
};

// Runs on executor 0, one call at a time. Calls park, at most until `deadline`. The operator reads an error's message in the status.
class Provider {
 public:
  virtual ~Provider() = default;

  // The controller calls it about once a second.
  virtual absl::StatusOr<Fleet> Read(Instant deadline) = 0;

  // Sets the size if the version is still that of `seen`, and returns without waiting for nodes. Aborted: the version differs.
  // After any other error the size may or may not have been set.
  virtual absl::Status Resize(const Fleet& seen, uint32_t size, Instant deadline) = 0;
};

}  // namespace norn::net::elastic
