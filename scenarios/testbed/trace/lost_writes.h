#pragma once
// Marks on a timeline the writes that a cluster has lost.

#include "scenarios/testbed/checkers/history/cluster_history.h"
#include "scenarios/testbed/checkers/history/timeline.h"

namespace norn::scenarios {

// A write is lost if it was acknowledged before the last read of its key at a primary, and that read lacks it.
void MarkLostWrites(const ClusterHistory& history, Timeline& timeline);

}  // namespace norn::scenarios
