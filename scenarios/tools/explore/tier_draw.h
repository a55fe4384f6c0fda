#pragma once
// Adds tier-dir to some drawn scenarios. It has its own generator, so the rest of a scenario does not
// depend on it.

#include <string_view>

#include "scenarios/testbed/spec/scenario.h"

namespace norn::scenarios {

// Tells whether only DrawTier may draw this knob.
bool IsOfTier(std::string_view name);

// Leaves alone the scenarios that DrawCompression does, and those whose disks fail or fill up:
// two failed reads end a node, and a node does not start without room for its file.
void DrawTier(Scenario* scenario);

}  // namespace norn::scenarios
