#pragma once
// Key groups under floods. The exclusive form is the workload `memory` in a scenario that sets key-groups. It checks that:
//
//   G1  No protected key is evicted.
//   G2  While all caps fit maxmemory, a flood of one group causes no eviction or refusal in another.
//   G3  A group settles within 2% plus one command of its cap.
//   G4  The work of an eviction does not grow with the keys of other groups.
//
// It sets groups of its own on the primary. The replica keeps the scenario's lower caps, and must hold all keys all the same. The
// concurrent form, `groups`, checks G2 and G3 under any faults. In both, nodes/group_audit.h compares the counts with the keys.

#include "scenarios/testbed/run/site.h"

namespace norn::scenarios::workloads {

// Plays the exclusive form. Requires maxmemory, and a replica that has caught up.
void MemoryInGroups(Site& site);

}  // namespace norn::scenarios::workloads
