#pragma once
// Turns what a scenario leaves to its seed into steps of the script: the faults of `[faults]` or `[[plan]]`, and the periodic orders of
// `[cluster]`.

#include <optional>
#include <vector>

#include "faults/plan.h"
#include "scenarios/testbed/run/site.h"
#include "scenarios/testbed/spec/steps.h"

namespace norn::scenarios::workloads {

struct DrawnStep {
  ScriptStep step;
  std::optional<faults::PlannedFault> fault = std::nullopt;  // the measures of a step `fault`
};

// Returns the scenario's own steps, then the drawn ones.
std::vector<DrawnStep> AllSteps(Site& site);

}  // namespace norn::scenarios::workloads
