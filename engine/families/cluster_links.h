#pragma once
// The links to the other nodes of a cluster, and the rights that a node needs at their other end.

#include "engine/command/command.h"
#include "engine/command/node_control.h"
#include "engine/command/peer_links.h"

namespace norn {

// Returns null outside a cluster, and for commands from a primary or a log, which concern this node's data alone.
inline PeerLinks* ClusterLinksOf(const CommandContext& c) {
  return c.session.from_primary ? nullptr : c.node.peers();
}

// Returns whether the user may send the commands of nodes (FT._PART, TS._PART ...), or else replies an error. They reach all data, so
// a rule as wide as +@read or +@write is not enough.
bool NeedNodeRights(CommandContext& c);

}  // namespace norn
