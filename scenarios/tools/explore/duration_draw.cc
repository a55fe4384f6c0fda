#include "scenarios/tools/explore/duration_draw.h"

#include <cstdint>
#include "scenarios/testbed/spec/check_choice.h"
#include "scenarios/testbed/spec/exact_run.h"
#include "scenarios/testbed/spec/workload_row.h"

namespace norn::scenarios {
namespace {

// This stands for the node timeout of a scenario without a cluster.
constexpr Duration kStandaloneTimeout = Duration::Millis(500);
// An exclusive workload knows each reply, and its clients wait only so long.
constexpr Duration kExclusiveTimeout = Duration::Millis(100);
// An exact run has the default node timeout, and waiting for that takes CPU time. So most draw as if it were this.
constexpr Duration kExactTimeout = Duration::Seconds(1);
constexpr Duration kLongExactTimeout = Duration::Seconds(15);
constexpr uint64_t kLongExactOneIn = 10;

Range DrawDuration(Duration timeout, Prng& prng) {
  switch (prng.Below(4)) {
    case 0:
      return {};
    case 1:
      return {0, timeout.ns / 5};
    case 2:
      return {0, timeout.ns};
    default:
      return {timeout.ns / 2, timeout.ns * 2};
  }
}

// Returns zero if the scenario's workload tolerates no slow disk.
Duration TimeoutOf(const Scenario& scenario, Prng& prng) {
  if (!ToleratesFault(scenario, FaultKind::kSlowDisk)) return {};
  if (scenario.drill.enabled() && !HasSteps(scenario)) return kExclusiveTimeout;
  if (!scenario.cluster.enabled()) return kStandaloneTimeout;
  if (IsExactRun(scenario)) return prng.OneIn(kLongExactOneIn) ? kLongExactTimeout : kExactTimeout;
  return Duration::Nanos(scenario.cluster.node_timeout_ns.low);
}

}  // namespace

void DrawDurations(Prng prng, Scenario* scenario) {
  const Duration timeout = TimeoutOf(*scenario, prng);
  NodeSection& node = scenario->node;
  for (Range* const range : {&node.load_time_ns, &node.save_time_ns, &node.full_sync_time_ns})
    *range = DrawDuration(timeout, prng);
}

}  // namespace norn::scenarios
