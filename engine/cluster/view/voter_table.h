#pragma once
// How many votes each norn node has: a numbered table that all nodes of a cluster share. How it changes: voter_change.h; which one fits
// a cluster: fitting_voters.h.
//
// With N primaries and R replicas up, each replica has one vote and each primary 1 + R / N, rounded down. So all primaries together
// are a majority (losing every replica stops nothing), and never one primary alone. Of three shards with a replica each, any two
// primaries may be lost at once: 1 primary and 3 replicas hold 5 of 9 votes.
//
// A single shard cannot have both. With two replicas or more each member has one vote, or the primary could not be replaced; beside
// one replica the primary is a majority. A witness (cluster-witness) has no slots and counts as a replica.
//
// Plain data.

#include <cstdint>
#include <utility>
#include <vector>

#include "engine/base/time.h"
#include "engine/cluster/names/epoch_numbers.h"
#include "engine/cluster/names/node_id.h"

namespace norn::cluster {

struct VoterTable {
  struct Entry {
    NodeId node;
    uint32_t votes = 0;
    bool operator==(const Entry&) const = default;
  };
  uint64_t version = 0;  // 0: none was agreed on; who votes follows from the view (topology.h)
  std::vector<Entry> entries;  // by node

  uint32_t total() const;
  // This table or an earlier one was made without a majority (W10 of voter_change.h).
  bool was_forced() const { return version >= kForcedSkip; }
  // 0: not a voter.
  uint32_t VotesOf(const NodeId& node) const;
  // Without agreement, so only after a TAKEOVER (W10 of voter_change.h).
  void Remove(const NodeId& node);
  bool operator==(const VoterTable&) const = default;
};

// Something that voters did, each at its own time, with their votes.
using TimedVotes = std::vector<std::pair<Instant, uint32_t>>;
// The latest time from which on `votes` of them did it; reorders them. Instant::Past(): there are not so many.
Instant VotedSince(TimedVotes& done, uint32_t votes);

}  // namespace norn::cluster
