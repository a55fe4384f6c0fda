#pragma once
// Draws file options that name a directory.

#include "scenarios/testbed/spec/scenario.h"

namespace norn::scenarios {

// Puts cluster-config-file of one cluster in four into a directory, by a relative or an absolute path. Earlier releases cannot save it there.
void DrawPaths(Scenario* scenario);

}  // namespace norn::scenarios
