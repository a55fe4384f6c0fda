#pragma once
// What a failed run prints below its message.

#include <string>
#include "scenarios/testbed/run/runner.h"

namespace norn::scenarios {

// Returns indented lines: the steps and faults as they were carried out, the state of each node, and what `explain` reads in their logs.
std::string Diagnosis(const RunResult& result);

}  // namespace norn::scenarios
