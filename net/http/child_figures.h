#pragma once
// The figures of a local cluster's nodes, for the metrics of their parent.

#include <vector>

#include "engine/cluster/view/topology.h"
#include "engine/env/env.h"
#include "engine/metrics/node_metrics.h"
#include "net/peer/peer_pool.h"

namespace norn::net {

// Asks all other nodes of `view` at once, and leaves out those that do not answer within two seconds. Executor 0; parks.
std::vector<ChildFigures> AskChildFigures(env::Env& env, PeerPool& pool,
                                          const cluster::Topology& view);

}  // namespace norn::net
