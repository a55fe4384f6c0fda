#pragma once
// Finds what is wrong with a cluster, and what helps. The advice is that of server/manual/recovery.md. Pure.

#include <deque>
#include "net/tools/status/cluster_status.h"

namespace norn::net::status {

// Sets `serves`, and adds the reasons why shards do not serve or cannot elect (outages.cc).
void FindOutages(ClusterStatus& status);
// Adds the nodes that answered the survey and say that the cluster has forgotten them, with the commands by which they rejoin
// (outages.cc).
void FindForgotten(const std::deque<NodeReport>& reports, ClusterStatus& status);
// Adds the faults that stop no shard, and the work in progress (warnings.cc).
void FindWarnings(ClusterStatus& status);

}  // namespace norn::net::status
