#pragma once
// Draws a whole scenario from a seed. A plan of faults, a deployment that it fits, and features (features.h) are drawn separately.

#include <cstdint>
#include <string_view>
#include <vector>

#include "scenarios/testbed/spec/release_names.h"
#include "scenarios/testbed/spec/scenario.h"

namespace norn::scenarios {

// The events that a drawn scenario or a run of the sweep may take. A usual one takes 100,000.
inline constexpr int64_t kExploredEventsMax = 20'000'000;

struct DrawnScenario {
  Scenario scenario;
  std::string_view plan;  // its name in seeds.md
  std::vector<std::string_view> features;
};

// `release`: the value of the nodes' option of that name; "": as the seed draws it.
DrawnScenario DrawScenario(uint64_t seed, std::string_view release = "");
// Whether the seed draws a cluster in which each start takes this release or the last one.
bool MixesReleases(uint64_t seed, std::string_view release = "");

}  // namespace norn::scenarios
