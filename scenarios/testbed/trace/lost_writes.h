#pragma once
// The writes that a cluster has lost: each was acknowledged before the last read of its key at a primary, and that read lacks it.

#include <cstdint>
#include <vector>

#include "scenarios/testbed/checkers/history/cluster_history.h"
#include "scenarios/testbed/checkers/history/reigns.h"
#include "scenarios/testbed/checkers/history/timeline.h"

namespace norn::scenarios {

struct WritesAtEnd {
  uint64_t present = 0;
  std::vector<ListWrite> missing;
};

WritesAtEnd CompareWithLastReads(const ClusterHistory& history);

// Marks each in the lane of the primary that ran it.
void MarkLostWrites(const ClusterHistory& history, const Reigns& terms, Timeline& timeline);

}  // namespace norn::scenarios
