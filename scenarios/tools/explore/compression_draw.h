#pragma once
// Adds value compression to some drawn scenarios. It has its own generator, so the rest of a scenario does not depend on it.

#include <string_view>

#include "scenarios/testbed/spec/scenario.h"

namespace norn::scenarios {

// Tells whether only DrawCompression may draw this option or knob.
bool IsOfCompression(std::string_view name);

// Returns false for a scenario that has an earlier release, or whose workload depends on the memory of its values.
bool IgnoresValueMemory(const Scenario& scenario);

// Changes only scenarios for which IgnoresValueMemory holds.
void DrawCompression(Scenario* scenario);

}  // namespace norn::scenarios
