#pragma once
// Completes and validates the section [drill].

#include <string>

#include "scenarios/testbed/spec/checks.h"
#include "scenarios/testbed/spec/scenario.h"

namespace norn::scenarios {

// Makes a scenario with steps or watchers one of the drill `script`, and selects all checks that apply to it.
// A list of checks that is empty, or names one that does not apply, is left for DrillContradiction to refuse.
void CompleteScript(Scenario* scenario);

// Returns why the scenario's drill cannot be played, or "".
std::string DrillContradiction(const Scenario& scenario);

}  // namespace norn::scenarios
