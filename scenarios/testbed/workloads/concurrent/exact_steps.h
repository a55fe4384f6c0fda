#pragma once
// Plays the steps of an exact run (spec/exact_run.h), and holds each to what the manual guarantees.
//
// The steps happen one at a time. Each waits until the cluster is in step, and strikes while a dozen writers are busy (exact_writer.h).
// Afterwards the cluster must get in step again, and have every acknowledged write. No allowance of costs.md applies.
//
// The number of a node names a role: 0 is the present primary of the first shard, whichever node that is.

#include <functional>

#include "scenarios/testbed/operations/steps/stage.h"
#include "scenarios/testbed/spec/steps.h"

namespace norn::scenarios::workloads {

// `perform` carries a step out, and returns whether it had an effect. Parks.
void PlayExactSteps(Stage& stage, const std::function<bool(const ScriptStep&)>& perform);

}  // namespace norn::scenarios::workloads
