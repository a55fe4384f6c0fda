#pragma once
// Chooses the node of a step such as `kill ?2 1s` from the true state of the cluster, when the step is due.

#include "scenarios/testbed/operations/steps/stage.h"
#include "scenarios/testbed/spec/steps.h"

namespace norn::scenarios::workloads {

// Gives the step a node at which it has an effect, and fits the ids in its command to that node. A fault prefers a node with work in
// progress, unless `keeps_node`; else the step's own node or the next that fits is chosen. Waits a moment for one. False: there is none.
bool ChooseLiveTarget(Stage& stage, bool keeps_node, ScriptStep* step);

}  // namespace norn::scenarios::workloads
