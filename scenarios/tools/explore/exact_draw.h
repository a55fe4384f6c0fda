#pragma once
// Draws an exact run (testbed/spec/exact_run.h): a deployment that the manual recommends, with default options, and a few steps that
// one guarantee covers.

#include "engine/base/prng.h"
#include "scenarios/testbed/spec/scenario.h"

namespace norn::scenarios {

// Requires: the scenario names its releases, if it has any.
void DrawExactRun(Prng& prng, Scenario* scenario);

}  // namespace norn::scenarios
