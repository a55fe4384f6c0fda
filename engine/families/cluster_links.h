#pragma once
// The links to the other nodes of a cluster, which search keeps, and the rights that a node needs at their other end.

#include "engine/command/peer_links.h"
#include "engine/families/search_control.h"

namespace norn {

// Returns null outside a cluster.
inline PeerLinks* ClusterLinksOf(const CommandContext& c) {
  SearchControl* const search = SearchOf(c);
  return search == nullptr ? nullptr : search->links();
}

// Returns whether the user may send the commands of nodes (FT._PART, TS._PART ...), or else replies an error. They reach all data, so
// a rule as wide as +@read or +@write is not enough.
bool NeedNodeRights(CommandContext& c);

}  // namespace norn
