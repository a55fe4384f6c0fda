#pragma once
// The writes that a cluster has lost: each was acknowledged before the last read of its key at a primary, and that read lacks it.

#include <cstdint>

#include "scenarios/testbed/checkers/history/cluster_history.h"
#include "scenarios/testbed/checkers/history/reigns.h"
#include "scenarios/testbed/checkers/history/timeline.h"

namespace norn::scenarios {

// Counts those that an endpoint has acknowledged.
uint64_t CountLostAtEndpoints(const ClusterHistory& history);

// Marks each in the lane of the primary that ran it.
void MarkLostWrites(const ClusterHistory& history, const Reigns& terms, Timeline& timeline);

}  // namespace norn::scenarios
