#pragma once
// Which voter table fits the cluster as one view has it now: W7 and W8 of voter_change.h.
//
// Three kinds of members. Those that are up vote. Those that were up lately (GoneAfter) may come back at any moment, and keep their
// votes unless the cluster loses nothing by their absence. Those that are gone for longer do not vote.
//
// The smallest table is tried first, as it bears the next loss best:
//
//   1. of those that are up
//   2. of those that are or were lately
//   3. the same with the votes that they have in the full table, of all members
//
// The first one that decides wherever the full table would decide (IsAsGoodAs) fits. The third always does: what is a majority of
// all is a majority of a part that contains it.

#include <vector>

#include "engine/base/time.h"
#include "engine/cluster/view/voter_table.h"

namespace norn::cluster {

class Topology;

// Each replica and witness has one vote. Requires primaries > 0.
uint32_t VotesOfPrimary(uint32_t primaries, uint32_t replicas);

// For how long a failed node keeps its votes.
Duration GoneAfter(Duration node_timeout);

// Members of shards that own slots, by node. `leaving` is about to be forgotten, and counts as if it were.
std::vector<VoterTable::Entry> FittingVoters(const Topology& view, Instant now,
                                             const NodeId& leaving = {});

// One that may be alive when votes are counted next, with its votes in two tables.
struct VotesOfTwo {
  uint32_t full = 0;
  uint32_t table = 0;
};
// Every set of these nodes that is a majority of the full table, of `full_size` votes, is a majority of the other one. Requires: all
// voters of that one are among them, and `full` has two values at most.
bool IsAsGoodAs(uint32_t full_size, const std::vector<VotesOfTwo>& nodes);

}  // namespace norn::cluster
