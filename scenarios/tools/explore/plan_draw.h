#pragma once
// Draws a scenario without steps: one workload with the settings of its row, under recurring faults of kinds that it tolerates.

#include "scenarios/testbed/spec/workload_row.h"

namespace norn::scenarios {

// `scenario` has its name and seed. Requires: the row is not that of a concurrent workload.
Scenario DrawPlannedScenario(Scenario scenario, const WorkloadRow& row, Prng& prng);

}  // namespace norn::scenarios
