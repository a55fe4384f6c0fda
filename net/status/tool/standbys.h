#pragma once
// The links between standbys and their sources, as the nodes of a status report them. The other end of a link is not asked. Pure.

#include <optional>
#include <string>
#include <vector>
#include "net/status/tool/cluster_status.h"

namespace norn::net::status {

struct StandbyLink {
  size_t node = 0;                    // the node that reports the link
  bool is_source = false;             // false: that node is the standby
  std::string peer = {};              // the id of the standby, or the address of the source
  std::string state = {};             // streaming, syncing, down or blocked
  std::optional<int64_t> lag_s = {};  // nullopt: not known
  std::optional<int64_t> lag_bytes = {};
};

std::vector<StandbyLink> StandbyLinks(const ClusterStatus& status);
// Returns a sentence for each link.
std::vector<std::string> StandbyLines(const ClusterStatus& status);
// Adds a problem for each link that is down or blocked.
void FindStandbyProblems(ClusterStatus& status);

}  // namespace norn::net::status
