#pragma once
// Which nodes can find each other after changes of address.

#include "scenarios/testbed/checkers/cluster/seen_cluster.h"

namespace norn::scenarios {

// Tells whether one of the two has the other's current address, or running nodes can pass it on by gossip. Two nodes that have both
// moved need a third for that. Requires: both run.
bool CanFindEachOther(const SeenCluster& seen, NodeNumber one, NodeNumber other);

}  // namespace norn::scenarios
