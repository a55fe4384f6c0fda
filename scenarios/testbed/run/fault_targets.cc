#include "scenarios/testbed/run/fault_targets.h"

namespace norn::scenarios {

faults::Targets TargetsOf(sim::World& world, const Scenario& scenario, const Drawn& drawn,
                          const std::vector<ServerHost*>& hosts, const ServerOrders& orders) {
  faults::Targets targets;
  targets.world = &world;
  targets.client_patience = Duration::Nanos(scenario.clients.timeout_ns.high);
  for (size_t i = 0; i < hosts.size(); ++i) {
    ServerHost* const host = hosts[i];
    targets.machines.push_back({.node = host->node(),
                                .serving = [host] { return host->serving(); },
                                .crash = std::bind_front(orders.kill, i),
                                .restart = std::bind_front(orders.restart, i),
                                .zone = drawn.ZoneOf(i),
                                .stop = std::bind_front(orders.stop, i)});
  }
  return targets;
}

}  // namespace norn::scenarios
