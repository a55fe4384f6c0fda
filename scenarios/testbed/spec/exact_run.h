#pragma once
// An exact run is a scenario with steps and the watcher `guarantees`. It has only steps whose cost the manual states, and its checks
// accept no excuse (workloads/concurrent/exact_steps.h).

#include <string>
#include <string_view>

#include "engine/base/time.h"
#include "scenarios/testbed/spec/scenario.h"

namespace norn::scenarios {

inline constexpr std::string_view kExactWatcher = "guarantees";
// The manual's time for which a node may be busy, unless the node timeout is longer.
inline constexpr Duration kExactBusyMax = Duration::Seconds(15);

bool IsExactRun(const Scenario& scenario);

// Returns the part of an exact run that no guarantee covers, or "". This also keeps `minimise` from removing what a guarantee requires.
std::string ExactRunContradiction(const Scenario& scenario);

// Tells whether every seed of the scenario replicates synchronously.
bool IsAlwaysSynchronous(const Scenario& scenario);

}  // namespace norn::scenarios
