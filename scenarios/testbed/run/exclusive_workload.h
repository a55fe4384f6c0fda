#pragma once
// Runs a function that has the nodes to itself (site.h) as a workload, on a machine of its own. The first failed check ends it.

#include <memory>
#include "scenarios/testbed/run/run.h"
#include "scenarios/testbed/spec/workload_row.h"

namespace norn::scenarios {

// Requires: `row.exclusive` is set.
std::unique_ptr<Workload> MakeExclusiveWorkload(Run& run, const WorkloadRow& row);

}  // namespace norn::scenarios
