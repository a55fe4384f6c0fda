// Election, fourth part: a primary hands over only when the voters can do without it.
//
// A new replica votes some tenths of a second after it has joined (W8 of voter_change.h), and a manual failover is faster than that.
// The former primary is usually stopped next. If the table had no majority without it, none could ever replace that table, although
// the cluster has lost only a replica. So the primary first proposes the table that fits, and pauses when that is agreed.

#include <algorithm>
#include <utility>
#include <vector>

#include "engine/cluster/vote/election.h"
#include "engine/cluster/vote/fitting_voters.h"

namespace norn::cluster {
namespace {

// Two rounds of messages, each with a sync. After that the failover goes on with the table that there is.
constexpr Duration kTablePatience = Duration::Seconds(2);

bool OthersAreMajority(const Topology& view, const std::vector<VoterTable::Entry>& entries) {
  uint32_t all = 0;
  uint32_t others = 0;
  for (const VoterTable::Entry& entry : entries) {
    const ClusterNode* const node = view.Find(entry.node);
    all += entry.votes;
    if (node != nullptr && node != &view.self() && node->health == Health::kUp) {
      others += entry.votes;
    }
  }
  return others * 2 > all;
}

}  // namespace

bool Election::HandoverNeedsTable(Instant now) const {
  if (view_.voters().electorate().table == 0 ||
      OthersAreMajority(view_, record_.voters.table.entries)) {
    return false;
  }
  return OthersAreMajority(view_, FittingVoters(view_, now));
}

void Election::OnManualStart(const NodeId& replica, ElectionActions& actions, Instant now) {
  if (!Follows(replica) || view_.self().data.loading) return;
  if (manual_.paused()) return BeginHandover(replica, actions, now);
  if (std::exchange(awaits_table_, replica).empty()) awaits_table_since_ = now;
  StepHandover(actions, now);
}

void Election::StepHandover(ElectionActions& actions, Instant now) {
  if (!awaits_table_.empty() && !Follows(awaits_table_)) awaits_table_ = NodeId();
  if (awaits_table_.empty()) return;
  const Duration patience = std::min(kTablePatience, options_.manual_timeout / 2);
  if (now - awaits_table_since_ >= patience || !HandoverNeedsTable(now)) {
    return BeginHandover(std::exchange(awaits_table_, NodeId()), actions, now);
  }
  for (ElectionAction& action : change_.ProposeNow(now)) actions.push_back(std::move(action));
}

bool Election::Follows(const NodeId& replica) const {
  const ClusterNode* const node = view_.Find(replica);
  // A primary that was just replaced may still be named by its former replicas.
  return view_.self().is_primary() && node != nullptr && node->primary == view_.self().id;
}

}  // namespace norn::cluster
