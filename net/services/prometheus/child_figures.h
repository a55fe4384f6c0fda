#pragma once
// The figures of a local cluster's nodes, for the metrics of their parent.

#include <vector>

#include "engine/cluster/view/topology.h"
#include "engine/env/env.h"
#include "engine/metrics/node_metrics.h"
#include "net/peer/peer_pool.h"

namespace norn::net {

// Both vectors have an element for each child.
struct FiguresOfChildren {
  std::vector<ChildFigures> info;
  std::vector<KeyFigures> keys;
};

// Asks all other nodes of `view` at once, and leaves out the figures that do not arrive within two seconds. Executor 0; parks.
FiguresOfChildren AskChildFigures(env::Env& env, PeerPool& pool, const cluster::Topology& view,
                                  bool with_prefixes);

}  // namespace norn::net
