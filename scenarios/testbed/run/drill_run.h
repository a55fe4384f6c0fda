#pragma once
// One seed of a scenario with a [drill]: its nodes, and a machine on which the drill runs (scenarios/testbed/workloads).

#include "scenarios/testbed/run/runner.h"

namespace norn::scenarios {

RunResult RunDrill(const Scenario& scenario, const ServerFactory& server,
                   const RunOptions& options);

}  // namespace norn::scenarios
