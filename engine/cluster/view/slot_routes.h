#pragma once
// What a node must know to tell a client where a slot's keys are: a copy of the cluster's view, small and plain, that every
// executor has of its own. Made anew at executor 0 after each change of the view and posted; never changed in place.

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "engine/cluster/names/key_slot.h"
#include "engine/cluster/names/node_id.h"
#include "engine/cluster/names/slot_set.h"
#include "engine/cluster/view/topology.h"

namespace norn::cluster {

// As an index into SlotRoutes::nodes.
using RouteIndex = uint16_t;
inline constexpr RouteIndex kNoRoute = UINT16_MAX;

struct RouteNode {
  NodeId id;
  // As -MOVED and -ASK show it: "10.0.0.1:6379", with the preferred kind of endpoint; "?" for unknown ones. A node may announce
  // an address of its own to clients of each family.
  std::string endpoint;
  std::string endpoint_ipv6 = {};  // for clients that came by IPv6
  std::string tls_endpoint = {};   // likewise, for clients that speak TLS
  std::string tls_endpoint_ipv6 = {};

  const std::string& EndpointFor(bool ipv6, bool tls) const {
    if (tls) return ipv6 ? tls_endpoint_ipv6 : tls_endpoint;
    return ipv6 ? endpoint_ipv6 : endpoint;
  }
};

struct SlotRoutes {
  ClusterState state;
  std::vector<RouteNode> nodes =
      {};  // those that others are sent to: owners, and sides of open slots
  std::vector<RouteIndex> owners =
      {};  // kSlotCount of them, kNoRoute where there is none; empty: no cluster view yet
  RouteIndex self = kNoRoute;     // when it owns slots
  RouteIndex primary = kNoRoute;  // of this node, as a replica
  bool is_primary = true;
  // Open slots (SETSLOT) of this node, as a primary; of its primary, as a replica that was told.
  std::map<SlotId, RouteIndex> migrating = {};
  std::map<SlotId, RouteIndex> importing = {};
  // Of `migrating`: those that were open before this node began to lead, each with a number that differs from one time to the next.
  std::map<SlotId, uint64_t> inherited = {};
  // Clients of these wait: this primary is handing them over, or has just got or opened them and its file does not say so yet.
  SlotSet held = {};

  RouteIndex OwnerOf(SlotId slot) const { return owners.empty() ? kNoRoute : owners[slot.value]; }
  // Whether this node or its primary owns it.
  bool ShardServes(SlotId slot) const {
    const RouteIndex owner = OwnerOf(slot);
    return owner != kNoRoute && owner == (is_primary ? self : primary);
  }
};

}  // namespace norn::cluster
