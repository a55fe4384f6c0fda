#pragma once
// Finds what is wrong with a cluster, and what helps, for `norn-server --status` and `norn-sim explain`. The advice is that of
// server/manual/recovery.md. Pure.

#include <deque>
#include <functional>
#include <string>
#include <string_view>
#include "net/status/tool/cluster_status.h"

namespace norn::net::status {

// The code of the problem that comes before all others.
inline constexpr std::string_view kTwoPrimaries = "two-primaries";

// Sets `serves`, and adds the reasons why shards do not serve, cannot elect or have two primaries, and the forgotten nodes (outages.cc).
void FindOutages(const std::deque<NodeReport>& reports, ClusterStatus& status);
// Adds the faults that stop no shard, and the work in progress (warnings.cc).
void FindWarnings(ClusterStatus& status);

// Describes a status that was inferred from logs or from a pasted CLUSTER NODES, without asking any node.
struct Inference {
  // Returns the shell command that sends a command to a node of the status.
  std::function<std::string(size_t node, std::string_view command)> shell_command;
  bool has_all_nodes = false;     // so the votes can be counted
  bool proves_promotion = false;  // the primary's process has ended, and it has one replica
  bool lacks_listing = false;     // the output of CLUSTER NODES may prove more
  // Tells whether a node is known to run norn 0.6.0 or later.
  std::function<bool(size_t node)> restarts_safely = [](size_t) { return false; };
};

// Returns why a shard does not serve (outages.cc). Requires that its primary is away, or reports a `sync_state` that refuses writes.
Problem DiagnoseShard(const ClusterStatus& status, const LayoutShard& shard,
                      const Inference& inference);

}  // namespace norn::net::status
