#pragma once
// Short sequences of faults around one shard, which independent draws hardly ever line up. The seed draws their nodes, times and lengths.

#include <vector>
#include "scenarios/testbed/nodes/layout.h"
#include "scenarios/testbed/spec/steps.h"

namespace norn::scenarios {

struct PatternContext {
  ClusterLayout layout;  // with a replica in each shard, and three nodes at least
  bool has_witness = false;
  Duration node_timeout;
  bool is_this_release = false;
};

// Returns the steps of one pattern, which begins at `start`.
std::vector<ScriptStep> DrawFaultPattern(const PatternContext& context, Duration start, Prng& prng);

}  // namespace norn::scenarios
