#pragma once
// Keys of a scenario that work against each other. Unlike an idle key (idle_keys.h) that may be meant, so the file is played all the same.

#include <string>
#include <vector>

#include "scenarios/testbed/spec/scenario.h"

namespace norn::scenarios {

// Returns a sentence for each contradiction that holds whatever the seed draws, and those of ignored_keys.h.
std::vector<std::string> FindContradictions(const Scenario& scenario);

}  // namespace norn::scenarios
