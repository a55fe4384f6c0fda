#pragma once
// Short sequences of faults around one shard, which independent draws hardly ever line up. The seed draws their nodes, times and lengths.

#include <cstdint>
#include <vector>
#include "scenarios/testbed/nodes/layout.h"
#include "scenarios/testbed/spec/steps.h"

namespace norn::scenarios {

// Each group but the first needs options of its own, and this release.
enum class PatternGroup : uint8_t {
  kFailover,
  kCrashLoop,       // a node dies in every load. Needs files
  kForcedRecovery,  // the lost nodes return after TAKEOVER and FORGET
  kCache,           // only empty members answer. Needs asynchronous replication
  kFirewall,        // a primary that lives seems dead. Needs a lease that outlasts an election
};

struct PatternContext {
  PatternGroup group = PatternGroup::kFailover;
  ClusterLayout layout;  // with a replica in each shard, and three nodes at least
  bool has_witness = false;
  Duration node_timeout;
};

// Returns the steps of one pattern, which begins at `start`.
std::vector<ScriptStep> DrawFaultPattern(const PatternContext& context, Duration start, Prng& prng);

}  // namespace norn::scenarios
