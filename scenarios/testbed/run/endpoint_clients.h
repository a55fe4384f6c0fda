#pragma once
// Whether the clients of a cluster use its endpoints or the normal ports.

#include <algorithm>
#include <string>
#include <vector>

#include "scenarios/testbed/nodes/server_host.h"
#include "scenarios/testbed/nodes/server_model.h"
#include "scenarios/testbed/run/drawn.h"
#include "scenarios/testbed/spec/shard_zones.h"

namespace norn::scenarios {

// Without the option, they do if the layout has endpoint-only nodes. An endpoint-port alone changes no client.
inline bool ClientsUseEndpoints(const Drawn& drawn) {
  const std::string chosen = drawn.Option(kClientsOption);
  if (!chosen.empty()) return chosen == "endpoint";
  return std::ranges::count(drawn.places, kShardOfEndpoint, &NodePlace::shard) > 0;
}

inline bool HasEndpointPort(const ServerHost* host) {
  const std::string port = host->Option("endpoint-port");
  return !port.empty() && port != "0";
}

// Tells whether clients use endpoints, and none serves.
inline bool AllEndpointsAreDown(const Drawn& drawn, const std::vector<ServerHost*>& hosts) {
  return ClientsUseEndpoints(drawn) && std::ranges::none_of(hosts, [](const ServerHost* host) {
           return HasEndpointPort(host) && host->serving() &&
                  host->node()->state() == sim::NodeState::kRunning;
         });
}

}  // namespace norn::scenarios
