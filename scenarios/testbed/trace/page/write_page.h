#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "scenarios/testbed/run/runner.h"
#include "scenarios/testbed/spec/scenario.h"

namespace norn::scenarios {

// A bound of the command line, which the page lists with the scenario's checks.
struct CheckedBound {
  std::string name;
  std::string doc;
  std::string excess;  // "": the run has met it
};

// Plays the seed, watched, and writes its page into the folder; prints where it is, or why there is none. `command`: that plays it
// again. `hash`: of an earlier run; nullopt: there was none. Returns the page's name in the folder, or "".
std::string WritePage(
    const Scenario& scenario, const std::string& folder, const std::string& command, uint64_t seed,
    std::optional<uint64_t> hash,
    const std::function<std::vector<CheckedBound>(RunResult&)>& apply_bounds = nullptr);

}  // namespace norn::scenarios
