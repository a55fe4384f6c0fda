#pragma once
// Asks for the status of a simulated cluster as norn-server --status does, and probes the endpoints and /ready to compare it with.

#include <optional>
#include <string>

#include "net/status/tool/cluster_status.h"
#include "scenarios/testbed/run/link.h"

namespace norn::scenarios::workloads {

net::status::ClusterStatus AskStatus(Site& site, size_t node);

bool HasEndpoint(const Site& site, size_t node);
// Sends the command to the node's endpoint on a new connection. Returns nullopt if no reply comes within `timeout`.
std::optional<Reply> AskEndpoint(Site& site, size_t node, const Words& command, Duration timeout);

// Returns how long /ready may stay 200 after an endpoint has lost its link to an owner, as server/manual/monitoring.md states it.
Duration ReadyFailsWithin(const Site& site);

// Turns the last node, an empty replica, into a witness.
void MakeLastNodeWitness(Site& site);

}  // namespace norn::scenarios::workloads
