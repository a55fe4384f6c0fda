#pragma once
// An operator who does only what the status advises. It reads the sentences of a step as a person would: it starts the nodes that they
// name, repairs their links or disks, and runs the printed commands.

#include <string>
#include <vector>

#include "net/status/tool/cluster_status.h"
#include "scenarios/testbed/workloads/cluster/lasting_faults.h"

namespace norn::scenarios::workloads {

// Returns the nodes whose addresses stand in the text.
std::vector<size_t> NodesNamedIn(const Site& site, const std::string& text);

// Follows the first step of the status that loses nothing and finds something to repair. Returns false if there is none.
bool FollowSafeStep(Site& site, LastingFaults& faults, const net::status::ClusterStatus& status);

// Returns the first step with commands among the problems that stop a shard; null: there is none.
const net::status::Step* FindForcingStep(const net::status::ClusterStatus& status);

// Runs the step's lines for a shell. Like a shell, it goes on after an error.
void RunCommandsOf(Site& site, LastingFaults& faults, const net::status::Step& step);

}  // namespace norn::scenarios::workloads
