#pragma once
// The faults that earlier releases are known to fail. A drawn scenario with such a release omits them, and keeps all its checks.
// Otherwise the old bugs would hide new ones.

#include "scenarios/testbed/spec/scenario.h"

namespace norn::scenarios {

// Removes the steps that one of the scenario's releases is known to fail.
Scenario WithoutKnownFaults(Scenario scenario);

}  // namespace norn::scenarios
