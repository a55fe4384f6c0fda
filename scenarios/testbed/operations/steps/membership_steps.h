#pragma once
// The steps `remove` and `join`: an operator takes a replica out of the cluster, and later adds an empty node on its machine. A fault
// may break either off; the operator then completes it while everything heals.

#include <cstddef>

#include "scenarios/testbed/operations/steps/stage.h"

namespace norn::scenarios::workloads {

// Stops the node by SIGTERM, and has all others forget it. False: it is no replica, or its shard has no other.
bool RemoveNode(Stage& stage, size_t node);
// Starts a removed node on an empty disk, and makes it a replica. False: it was not removed.
bool JoinNode(Stage& stage, size_t node);
// Makes one more attempt at what is unfinished. Returns true if nothing was.
bool ContinueMembershipChanges(Stage& stage);

}  // namespace norn::scenarios::workloads
