#pragma once
// Makes slow things slow in a drawn scenario: loads, saves, full syncs, and TCP's recovery from a cut.

#include "engine/base/prng.h"
#include "scenarios/testbed/spec/scenario.h"

namespace norn::scenarios {

// Draws node.load_time, node.save_time and node.full_sync_time, each from instant to twice the node timeout.
// Requires: the scenario is complete otherwise.
void DrawDurations(Prng prng, Scenario* scenario);

}  // namespace norn::scenarios
