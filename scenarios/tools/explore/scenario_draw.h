#pragma once
// Draws a whole scenario from a seed: a layout, options, clients, and bursts of faults and orders for the drill `script`.
//
// Each scenario has only a few kinds of steps, and most strike one shard, so that they meet.

#include <cstdint>
#include <string_view>

#include "scenarios/testbed/spec/scenario.h"

namespace norn::scenarios {

// The last row of ci/releases.txt.
inline constexpr std::string_view kLastRelease = "0.7.0";

// The events that a drawn scenario or a run of the sweep may take. A usual one takes 100,000.
inline constexpr int64_t kExploredEventsMax = 20'000'000;

// `release`: the value of the nodes' option of that name; "": as the seed draws it.
Scenario DrawScenario(uint64_t seed, std::string_view release = "");
// Tells whether the seed draws an exact run (exact_draw.h). Those hold this release to its manual, so a named release gets none.
bool DrawsExactRun(uint64_t seed, std::string_view release = "");
// Whether the seed draws a cluster in which each start takes this release or the last one.
bool MixesReleases(uint64_t seed, std::string_view release = "");

}  // namespace norn::scenarios
