#pragma once
// The decisions that a starting node takes from nodes.conf, before it joins the bus. StartupFile carries them out in a server, and the
// exhaustive check (scenarios/tools/exhaustive) in its model.
//
// Pure.

#include <cstddef>
#include <optional>

#include "engine/base/time.h"
#include "engine/cluster/file/nodes_file.h"
#include "engine/replication/term_history.h"

namespace norn::net {

// Returns the primary that this node follows from its start. Null if it has none, or the file lacks its address.
const cluster::NodeLine* FirstPrimaryOf(const cluster::NodesFile& file);

// Tells whether all nodes can tell a loading primary from an empty one, which earlier releases cannot.
bool PeersKnowLoading(const cluster::NodesFile& file);

struct TimeOffBus {
  Duration span = {};
  size_t replicas = 0;  // that may take over meanwhile
};
// Returns for how long a primary that has started without its data stays off the bus; nullopt if this node joins at once.
// `loaded`: the term history of its data.
std::optional<TimeOffBus> TimeOffBusOf(const cluster::NodesFile& file, const TermHistory& loaded,
                                       Duration node_timeout);

}  // namespace norn::net
