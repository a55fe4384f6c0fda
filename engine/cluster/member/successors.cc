#include "engine/cluster/member/successors.h"

#include <algorithm>
#include <functional>
#include <map>
#include <tuple>

#include "engine/cluster/vote/fitting_voters.h"

namespace norn::cluster {
namespace {

// Writes pause while the successor catches up. Heartbeats report offsets at different times, so smaller gaps mean little.
constexpr StreamOffset kSuccessorLagBytesMax = StreamOffset{16} * 1024 * 1024;

// The votes of each zone and host, with the primary counted as the replica that it will be.
struct VotesByPlace {
  std::map<std::string, int64_t> zones;
  std::map<std::string, int64_t> hosts;
  bool primary_has_more = false;
};

// The agreed table lags behind a handover of another shard, so this counts the table that will follow.
VotesByPlace CountVotesByPlace(const Topology& view, const ClusterNode& primary,
                               absl::FunctionRef<std::string(const ClusterNode&)> zone_of,
                               Instant now) {
  VotesByPlace votes;
  for (const VoterTable::Entry& entry : FittingVoters(view, now)) {
    const ClusterNode& voter = *view.Find(entry.node);
    const bool is_primary = &voter == &primary;
    votes.primary_has_more |= is_primary && entry.votes > 1;
    votes.zones[zone_of(voter)] += is_primary ? 1 : entry.votes;
    votes.hosts[voter.endpoint.ip] += is_primary ? 1 : entry.votes;
  }
  return votes;
}

}  // namespace

std::vector<const ClusterNode*> RankSuccessors(
    const Topology& view, const ClusterNode& primary, const SyncSet& set,
    absl::FunctionRef<std::string(const ClusterNode&)> zone_of, Instant now) {
  std::vector<const ClusterNode*> replicas = view.ReplicasOf(primary.id);
  if (replicas.size() < 2) return replicas;
  VotesByPlace votes = CountVotesByPlace(view, primary, zone_of, now);
  History furthest;
  for (const ClusterNode* replica : replicas) furthest = std::max(furthest, replica->history);
  const StreamOffset offset_min =
      std::max(furthest.offset, kSuccessorLagBytesMax) - kSuccessorLagBytesMax;
  const auto rank = [&](const ClusterNode* node) {
    const bool disk_works = !node->data.disk_stalled && !node->data.cannot_save;
    const bool keeps_up = node->history.has_data && node->history.offset >= offset_min;
    const bool in_set = set.HasNode(node->id);
    // Where a handover moves no vote, a place is worth less than the in-sync set.
    return std::tuple(disk_works, keeps_up, in_set && !votes.primary_has_more,
                      -votes.zones[zone_of(*node)], -votes.hosts[node->endpoint.ip], in_set,
                      node->history);
  };
  std::ranges::stable_sort(replicas, std::greater<>(), rank);
  return replicas;
}

}  // namespace norn::cluster
