#pragma once
// Blind sequences: three to five faults on the nodes of one shard, at times that ignore the cluster's state. They reach rules of
// recovery that no pattern of fault_patterns.h was written for.

#include <vector>
#include "engine/base/prng.h"
#include "scenarios/testbed/spec/steps.h"

namespace norn::scenarios {

// Returns the steps in the order of their times. The shard has the nodes 0 to 2, of which the last may be a witness.
std::vector<ScriptStep> DrawBlindSequence(Duration node_timeout, bool has_witness, Prng& prng);

}  // namespace norn::scenarios
