#include "engine/cluster/view/voters.h"

#include <algorithm>

#include "engine/base/plant.h"
#include "engine/cluster/view/topology.h"

namespace norn::cluster {

void Voters::Recount() const {
  uint32_t members = 0;
  uint32_t primaries = 0;
  bool all_are_norn = true;
  for (const auto& [shard, nodes] : view_.shards_) {
    const bool counts = view_.HasSlots(shard);
    for (const ClusterNode* node : nodes) {
      view_.index_.find(node->id)->second->votes = counts ? 1 : 0;
      if (!counts) continue;
      ++members;
      primaries += node->is_primary() && view_.HoldsSlots(*node) ? 1 : 0;
      all_are_norn &= node->told.norn_level > 0;
    }
  }
  electorate_ = {.norn_rules = all_are_norn && members > 0};
  const bool members_vote = electorate_.norn_rules && view_.options().members_vote;
  electorate_.size = members_vote ? members : primaries;
  uses_tables_ = members_vote;
  if (NORN_PLANTED("replicas-outvote")) uses_tables_ = false;
  const bool by_table = uses_tables_ && table_ != nullptr && table_->version > 0;
  if (by_table) electorate_ = {true, table_->total(), table_->version};
  for (const auto& [id, node] : view_.index_) {
    if (by_table) node->votes = table_->VotesOf(id);
    electorate_.most = std::max(electorate_.most, node->votes);
    if (!members_vote) node->votes = node->is_primary() && view_.HoldsSlots(*node) ? 1 : 0;
  }
  stale_ = false;
  view_.health().Invalidate();
  ++version_;
}

uint32_t Voters::VotesOf(const std::set<NodeId>& nodes) const {
  uint32_t votes = 0;
  for (const NodeId& id : nodes) {
    const ClusterNode* node = view_.Find(id);
    votes += node == nullptr ? 0 : VotesOf(*node);
  }
  return votes;
}

bool Voters::HasQuorumUp() const {
  uint32_t votes = 0;
  for (const auto& [id, node] : view_.nodes()) {
    if (node.health == Health::kUp) votes += VotesOf(node);
  }
  return votes >= electorate().quorum();
}

bool Voters::IsDecisive() const { return electorate().IsDecisive(VotesOf(view_.self())); }

bool Voters::AwaitsVote() const {
  const ClusterNode& self = view_.self();
  return UsesTables() && (view_.HasSlots(self.shard) || self.told.witness) && !IsVoter(self);
}

bool Voters::Knows(const VoterTable& table) const {
  uint32_t known = 0;
  for (const VoterTable::Entry& entry : table.entries) {
    if (view_.Find(entry.node) != nullptr) known += entry.votes;
  }
  return known > table.total() / 2;
}

// Where members vote, a failover changes nothing about who votes; 500 at once must not cost 500 recounts.
void Voters::OnRolesChanged() {
  if (!electorate_.norn_rules || !view_.options().members_vote) Invalidate();
}

}  // namespace norn::cluster
