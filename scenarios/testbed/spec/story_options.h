#pragma once
// Options of a real server that the simulator sets itself, in stories with clients and faults. Drills get every option as it is.

#include <string>
#include <string_view>
#include <vector>

#include "scenarios/testbed/spec/scenario.h"

namespace norn::scenarios {

inline constexpr std::string_view kNodeTimeoutOption = "cluster-node-timeout";
// This value of that option leaves it unset, so that the nodes choose their default.
inline constexpr std::string_view kUnsetNodeTimeout = "default";

// Tells whether the option would move a simulated node away from where the others look for it.
bool IsPlaceOption(std::string_view name, std::string_view value);
// The names of those that the story's nodes do without.
std::vector<std::string> OptionsLeftOut(const Scenario& scenario);

}  // namespace norn::scenarios
