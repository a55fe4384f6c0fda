#pragma once
// Keys that a scenario sets and that its kind of run does not read. Released files have such keys, so they only get a warning.

#include <string>
#include <vector>

#include "scenarios/testbed/spec/scenario.h"

namespace norn::scenarios {

// Returns a sentence for each such key whose value is not the default.
std::vector<std::string> FindIgnoredKeys(const Scenario& scenario);

}  // namespace norn::scenarios
