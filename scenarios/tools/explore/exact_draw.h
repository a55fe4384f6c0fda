#pragma once
// Draws an exact run (testbed/spec/exact_run.h): a deployment that the manual recommends, with default options, and a few steps that
// one guarantee covers.

#include <cstdint>
#include <string_view>

#include "scenarios/testbed/spec/scenario.h"

namespace norn::scenarios {

// `release`: the value of the nodes' option of that name; "": all run this release.
Scenario DrawExactRun(uint64_t seed, std::string_view release);

}  // namespace norn::scenarios
