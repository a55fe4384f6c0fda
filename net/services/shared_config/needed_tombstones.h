#pragma once
// A user or role that was deleted at an endpoint stays deleted only while it has a tombstone: at a start, a node's own files would
// define it again. So each node tells which tombstones it needs before old ones are forgotten.

#include <string>
#include <vector>

#include "engine/node/node.h"
#include "engine/shared_config/state.h"

namespace norn::net {

// Returns the names of the tombstones that merging `delta` would remove from `state`, and that this node's files mention. If a file
// cannot be read, that is all of them. Runs on executor 0, and parks if `delta` forgets tombstones.
std::vector<std::string> NeededTombstones(Node& node, const shared_config::State& state,
                                          const shared_config::State& delta);

}  // namespace norn::net
