#pragma once
// How the faults of a scenario strike an exclusive workload. It knows each reply, so they may delay it, but must neither change a role nor
// leave the outcome of a write unknown:
//
//   F1  Faults of links strike only between nodes.
//   F2  Only replicas outside a cluster die. A Link reports that as the error LOADING, and the workload reads again.
//   F3  In a cluster, cuts and pauses end after a quarter of the node timeout, and after 250 ms at most. The latency of a slow link or disk
//       is not limited: the scenario must keep it far below that.
//   F4  All faults in progress end when the workload changes a link itself.
//   F5  Site::Await and Link wait longer, by FaultDelayMax.

#include <cstddef>
#include "scenarios/testbed/run/site.h"

namespace norn::scenarios::workloads {

// Starts the plan once the replicas are connected. Parks.
void StartFaults(Site& site);

// False before StartFaults, and in a scenario with steps.
bool HasFaults(const Site& site);

// Returns by how much the faults and the recovery from them can delay an operation; zero without faults.
Duration FaultDelayMax(const Site& site);

// Tells whether a fault may kill the node, or make it load a full sync, at any moment.
bool MayReload(const Site& site, size_t node);

}  // namespace norn::scenarios::workloads
