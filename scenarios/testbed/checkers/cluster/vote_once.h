#pragma once
// The check vote_once: a voter promises each ballot of a shard to one candidate, also across restarts. It may forget a promise that
// it made just before it died, since that had not left yet.

#include <cstdint>
#include <map>
#include <set>
#include <string_view>
#include <utility>

#include "scenarios/testbed/checkers/cluster/seen_cluster.h"

namespace norn::scenarios {

class VoteOnce {
 public:
  using Ballot = std::pair<cluster::ClusterShardId, uint64_t>;

  VoteOnce(const SeenCluster& seen, CheckTallies& tallies)
      : seen_(seen), tally_(At(tallies, CheckId::kVoteOnce)) {}

  void See(const Sighting& sighting);
  // A node that is still starting shows no view, but votes. Its log tells for whom.
  void Hear(NodeNumber node, std::string_view line);
  // Returns the voters that promised the ballot to the candidate, without those that have not saved the promise yet.
  std::set<cluster::NodeId> VotersOf(const Ballot& ballot, const cluster::NodeId& candidate) const;

 private:
  struct Memory {
    std::map<cluster::ClusterShardId, cluster::ShardPromise> promises;
    std::map<Ballot, int64_t> promised_ns;
    // The versions of nodes.conf that hold the promises made since the last start.
    std::map<cluster::ClusterShardId, uint64_t> file_versions;
  };

  void Count(NodeNumber node, const Ballot& ballot, const cluster::NodeId& candidate);
  void JudgeForgotten(const Sighting& sighting, Memory& memory);
  // Takes back the node's promises from `first` on that a crash may have caught unsaved. A slow save can hold several.
  void DropUnsaved(const Sighting& sighting, Memory& memory, const Ballot& first);

  const SeenCluster& seen_;
  CheckTally& tally_;
  std::map<cluster::NodeId, Memory> memory_;
  std::map<Ballot, std::map<cluster::NodeId, std::set<cluster::NodeId>>> votes_;  // by candidate
};

}  // namespace norn::scenarios
