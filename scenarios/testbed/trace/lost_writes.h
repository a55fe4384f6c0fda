#pragma once
// The writes that a cluster has lost: each was acknowledged before the last read of its key at a primary, and that read lacks it.

#include <cstdint>

#include "scenarios/testbed/checkers/cluster/write_order.h"
#include "scenarios/testbed/checkers/history/cluster_history.h"
#include "scenarios/testbed/checkers/history/reigns.h"
#include "scenarios/testbed/checkers/history/timeline.h"

namespace norn::scenarios {

// Completes the count by terms, which lacks the writes through an endpoint and those after an order such as TAKEOVER.
WriteFate CompleteByLastReads(const ClusterHistory& history, WriteFate by_terms);

// Marks each in the lane of the primary that ran it.
void MarkLostWrites(const ClusterHistory& history, const Reigns& terms, Timeline& timeline);

}  // namespace norn::scenarios
