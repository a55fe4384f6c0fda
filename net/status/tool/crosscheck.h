#pragma once
// Finds what only the views of several nodes together show. The best view alone misses a link that is cut between two other nodes, and
// a node's own report may be outdated. Pure.

#include <deque>
#include "net/status/tool/cluster_status.h"

namespace norn::net::status {

// Sets `bus_cuts` and `endpoint_cuts`, and takes replicas out of an in-sync set that a newer one has replaced. Requires the nodes of a
// cluster in `status`.
void CrosscheckViews(const std::deque<NodeReport>& reports, ClusterStatus& status);

}  // namespace norn::net::status
