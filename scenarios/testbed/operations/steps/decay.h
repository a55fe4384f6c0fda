#pragma once
// The step `decay`: a node loses a share of the segments that it exchanges with the other nodes, and TCP sends them again with its
// backoff. Its clients still reach it.

#include "faults/wires.h"
#include "scenarios/testbed/operations/steps/stage.h"
#include "scenarios/testbed/spec/steps.h"

namespace norn::scenarios::workloads {

// If this is the only fault, a synchronous primary must keep a successor (S10 of sync_keeper.h). Returns whether a segment was lost.
// Parks.
bool DecayNetwork(Stage& stage, faults::Wires& wires, const ScriptStep& step);

}  // namespace norn::scenarios::workloads
