#pragma once
// The order in which replicas are chosen for a planned handover.
//
// Pure; executor 0.

#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "engine/base/time.h"
#include "engine/cluster/view/topology.h"
#include "engine/cluster/vote/election_types.h"

namespace norn::cluster {

// Returns the replicas of `primary`, the best successor first. The caller skips those that may not take over.
//
// A primary has more votes than a replica, so the replica in the zone with the fewest votes comes first, and then the one on the host
// with the fewest. Next come a member of the in-sync set `set`, and the replica with the most data. A replica that is far behind, or
// whose disk fails, comes last wherever it is.
std::vector<const ClusterNode*> RankSuccessors(
    const Topology& view, const ClusterNode& primary, const SyncSet& set,
    absl::FunctionRef<std::string(const ClusterNode&)> zone_of, Instant now);

}  // namespace norn::cluster
