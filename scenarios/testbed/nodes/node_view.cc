#include "scenarios/testbed/nodes/node_view.h"

#include "engine/cluster/member/member.h"

namespace norn::scenarios {

uint32_t NodeView::VotesOf(const std::set<cluster::NodeId>& ids) const {
  uint32_t votes = 0;
  for (const cluster::NodeId& id : ids) {
    const cluster::ClusterNode* const node = Find(id);
    votes += node == nullptr ? 0 : VotesOf(*node);
  }
  return votes;
}

uint64_t MemberView::file_version() const { return member_.file_versions().now; }
uint64_t MemberView::saved_version() const { return member_.file_versions().saved; }
uint64_t MemberView::routes_version() const { return member_.routes_version(); }
uint64_t MemberView::membership_version() const { return member_.view().membership_version(); }
const cluster::Topology::Nodes& MemberView::nodes() const { return member_.view().nodes(); }
const cluster::ClusterNode& MemberView::self() const { return member_.view().self(); }
const cluster::ClusterNode* MemberView::OwnerOf(SlotId slot) const {
  return member_.view().OwnerOf(slot);
}
uint64_t MemberView::current_epoch() const { return member_.view().current_epoch(); }
bool MemberView::ok() const { return member_.view().health().state().ok; }
bool MemberView::serves() const { return member_.serves(); }
const cluster::Electorate& MemberView::electorate() const {
  return member_.view().voters().electorate();
}
uint32_t MemberView::VotesOf(const cluster::ClusterNode& node) const {
  return member_.view().voters().VotesOf(node);
}
Duration MemberView::node_timeout() const { return member_.view().options().node_timeout; }
Duration MemberView::forget_ttl() const { return member_.view().options().forget_ttl; }
const std::map<SlotId, cluster::NodeId>& MemberView::migrating() const {
  return member_.slots().migrating();
}
const std::map<SlotId, cluster::NodeId>& MemberView::importing() const {
  return member_.slots().importing();
}
const cluster::SlotSet& MemberView::held() const { return member_.slots().held(); }

const std::map<cluster::ClusterShardId, cluster::ShardPromise>& MemberView::promises() const {
  return member_.election().record().promises;
}
const std::map<cluster::ClusterShardId, uint64_t>& MemberView::reigns() const {
  return member_.election().record().reigns;
}
bool MemberView::paused() const { return member_.election().paused(); }
bool MemberView::needs_term() const { return member_.election().needs_term(); }
Instant MemberView::writable_until() const { return member_.Fence().until; }

const cluster::SyncSet* MemberView::SyncSetOf(const cluster::ClusterShardId& shard) const {
  const cluster::SyncSet& set = member_.election().record().SetOf(shard);
  return set.live() ? &set : nullptr;
}
int64_t MemberView::min_sync_replicas() const { return member_.options().election.sync.minimum; }
bool MemberView::lacks_replicas() const { return member_.Fence().StopsCommits(); }

}  // namespace norn::scenarios
