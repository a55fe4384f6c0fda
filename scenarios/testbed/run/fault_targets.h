#pragma once
// The servers of a run as faults see them.

#include <functional>
#include <vector>

#include "faults/injector.h"
#include "scenarios/testbed/nodes/server_host.h"
#include "scenarios/testbed/run/drawn.h"
#include "scenarios/testbed/spec/scenario.h"

namespace norn::scenarios {

// How a run ends and starts the server with that number, keeping its own records of it.
struct ServerOrders {
  std::function<void(size_t server, const sim::CrashOptions& how)> kill;
  std::function<void(size_t server)> restart;
  std::function<void(size_t server, std::function<void(bool ended)> done)> stop;
};

// Returns targets with a machine for each host. The caller adds the clients, and the roles in a cluster.
faults::Targets TargetsOf(sim::World& world, const Scenario& scenario, const Drawn& drawn,
                          const std::vector<ServerHost*>& hosts, const ServerOrders& orders);

}  // namespace norn::scenarios
