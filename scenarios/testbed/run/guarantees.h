#pragma once
// What the drawn options and the scenario promise, in the form that the checkers need.

#include <memory>
#include <string_view>
#include <vector>
#include "scenarios/testbed/checkers/cluster/observer.h"
#include "scenarios/testbed/clients/cluster_client.h"
#include "scenarios/testbed/run/drawn.h"

namespace norn::scenarios {

// Returns the observer of all nodes but a fleet's neighbours, with the bounds on outages and losses. The references outlive it.
std::unique_ptr<Observer> MakeObserver(const Scenario& scenario, const Drawn& drawn,
                                       sim::World& world, std::vector<ServerHost*> hosts,
                                       ClusterRecord& record);

// A node has on disk what it has acknowledged.
bool LogsAlways(const Drawn& drawn);
// A node that ends in order has a log or save points.
bool SavesAtEnd(const Drawn& drawn);

// What a fault of the plan may cost at any node. Deaths have disruptions of their own.
Costs CostOfPlanned(FaultKind kind);

// Tells whether the scenario, its options or a fault so far can have given the node a cause for this error code. An exclusive workload
// knows more: when a cause ends.
bool MayHaveCause(const Scenario& scenario, const Drawn& drawn, const ServerHost& host,
                  std::string_view code);

}  // namespace norn::scenarios
