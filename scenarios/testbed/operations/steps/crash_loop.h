#pragma once
// The step `crash-loop`: a supervisor starts a node again and again, and the node dies in each load of its files, as with a truncated
// snapshot or too little memory. The node is on the bus while it loads, but never serves, so the checkers see a node that is down.

#include <functional>

#include "scenarios/testbed/operations/steps/stage.h"
#include "scenarios/testbed/spec/steps.h"

namespace norn::scenarios::workloads {

// Runs the loop until `wait` returns, and notes the first death in `disruption`. A node without files to load just stays down.
// Requires: the step's node is down. Ensures: it is down.
void DieInEachLoad(Stage& stage, const ScriptStep& step, Disruption& disruption,
                   const std::function<void()>& wait);

}  // namespace norn::scenarios::workloads
