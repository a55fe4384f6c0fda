#pragma once
// The releases that a scenario's nodes may run.

#include <set>
#include <string>
#include <string_view>

#include "scenarios/testbed/spec/scenario.h"

namespace norn::scenarios {

// The last row of ci/releases.txt.
inline constexpr std::string_view kLastRelease = "0.7.0";

// Returns kLastRelease for the name "last", and any other name unchanged.
std::string_view ResolveRelease(std::string_view name);

// Returns the resolved names in the option `release` and in `[upgrade]`, such as "0.7.0" and "this". Empty: all nodes run this release.
std::set<std::string> ReleasesOf(const Scenario& scenario);

// Compares two versions by their numbers. A name that is no version, such as "this", is before none.
bool IsReleaseBefore(std::string_view name, std::string_view version);

}  // namespace norn::scenarios
