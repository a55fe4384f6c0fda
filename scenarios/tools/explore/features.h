#pragma once
// The features that a seed adds to its deployment and its faults. Each is drawn by itself, with a probability that the seed draws
// once. Features also hide bugs, so some seeds have none. A new feature is one row of features.cc, or a concurrent workload.

#include <span>
#include <string_view>
#include <vector>

#include "engine/base/prng.h"
#include "scenarios/testbed/spec/scenario.h"
#include "scenarios/testbed/spec/workload_row.h"
#include "scenarios/tools/explore/fault_groups.h"

namespace norn::scenarios {

// These continue the needs of workload_row.h.
namespace needs {
// What the plan of faults allows.
inline constexpr Needs kSteps = 1U << 16;        // the workload is `script`
inline constexpr Needs kOneMajority = 1U << 17;  // no forced recovery makes a second one
inline constexpr Needs kMoreOrders = 1U << 18;   // it takes further planned steps, and any clients
inline constexpr Needs kMoreFaults = 1U << 19;   // it takes any further steps
// What the scenario has.
inline constexpr Needs kAnyValues = 1U << 20;  // no check depends on the memory that values take
inline constexpr Needs kReplicas = 1U << 21;
inline constexpr Needs kShards = 1U << 22;  // at least two
inline constexpr Needs kThreads = 1U << 24;
inline constexpr Needs kLog = 1U << 25;
inline constexpr Needs kReleases = 1U << 26;
inline constexpr Needs kOpenBus = 1U << 27;  // no step waits for a message, which TLS would hide
}  // namespace needs

struct Feature {
  static constexpr int kAlways = -1;

  std::string_view name;
  Needs needs = needs::kNothing;
  int percent = 100;               // of the seed's probability; or kAlways
  std::string_view settings = {};  // settings.h
  // Adds what settings cannot say. `plan` holds the needs that the plan of faults meets.
  void (*draw)(Needs plan, Prng& prng, Scenario* scenario) = nullptr;
  bool is_watcher = false;
  // It is not drawn beside these faults, for that reason.
  FaultGroups never_with = 0;
  std::string_view why_never = {};
  // If set, it is too rare for its pairs to be counted.
  std::string_view why_rare = {};
};

// In the order in which they are drawn. A feature can meet the needs of later ones.
std::span<const Feature> Features();

// Adds features to a scenario that has its nodes and its faults, and returns their names.
std::vector<std::string_view> DrawFeatures(Needs plan, Scenario* scenario);

}  // namespace norn::scenarios
