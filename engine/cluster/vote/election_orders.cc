// Election, third part: what an operator's FORGET and TAKEOVER do to the voters (W9 and W10 of voter_change.h).

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "engine/base/check.h"
#include "engine/base/plant.h"
#include "engine/cluster/vote/election.h"

namespace norn::cluster {

using election_action::Persist;
using election_action::Tell;

namespace {

uint32_t ListedVotes(const Electorate& electorate, const VoterChange& change) {
  return electorate.size - std::min(electorate.size, change.UnlistedVotes());
}

}  // namespace

ElectionActions Election::Dismiss(const NodeId& id, Instant now) {
  if (!view_.self().hears_quorum) return {};
  return DeliverOwn(change_.Dismiss(id, now), now);
}

ElectionActions Election::OnForgotten(const NodeId& id, const ClusterShardId& shard, Instant now) {
  ElectionActions actions;
  if (NORN_PLANTED("forget-outvotes")) lease_.SetOverruled(true);
  change_.OnForgotten(id);
  if (shard == view_.self().shard) lease_.OnMemberForgotten(now);
  const Electorate& electorate = view_.electorate();
  const uint32_t listed = ListedVotes(electorate, change_);
  if (electorate.table != 0 && listed < electorate.quorum() && Leads() && !lease_.overruled()) {
    actions.push_back(Tell{
        .warning = true,
        .line = fmt::format(
            "The nodes that are still listed have {} of {} votes, which is no majority: a "
            "forgotten node votes until a majority agrees to go on without it. If the forgotten "
            "nodes are lost for good, send CLUSTER FAILOVER TAKEOVER to this node.",
            listed, electorate.size)});
  }
  return actions;
}

bool Election::LacksQuorum(Instant now) const {
  const ClusterNode& self = view_.self();
  if (!NeedsLease() || manual_.paused()) return false;
  const Electorate& electorate = view_.electorate();
  if (!electorate.norn_rules) return false;
  // Half of the votes grant a lease, but can never agree on a table without the forgotten half.
  if (electorate.table != 0 && ListedVotes(electorate, change_) < electorate.quorum()) return true;
  return lease_.VotedUntil() <= now || (!self.hears_quorum && !view_.IsDecisive());
}

ElectionActions Election::TakeOver(Instant now) {
  CHECK(view_.Find(view_.self().primary) != nullptr || LacksQuorum(now));
  ElectionActions actions;
  accepts_loss_ = MayLackWrites(ManualMode::kTakeover);
  Win(std::max(view_.GreatestEpoch(), PromisedHere()) + 1, actions, now);
  lease_.SetOverruled(true);
  return DeliverOwn(std::move(actions), now);
}

void Election::StepOrders(bool hears_quorum, ElectionActions& actions, Instant now) {
  const bool overruled = lease_.overruled();
  if (now < lease_.VotedUntil()) lease_.SetOverruled(false);
  if (change_.DropTableIfAlone(now)) actions.push_back(Persist{});
  if (!overruled || hears_quorum || view_.electorate().table == 0) return;
  if (change_.UnlistedVotes() == 0) return;
  change_.StrikeUnlisted(now);
  actions.push_back(Persist{});
  actions.push_back(
      Tell{.warning = true,
           .line = "After a TAKEOVER, forgotten nodes lose their votes without the agreement of a "
                   "majority. Should they still run, a shard may have two primaries."});
}

void Election::Succeed(const Election& before) {
  hold_back_ = before.hold_back_;
  lease_.OnMemberForgotten(before.lease_.member_forgotten_at());
  lease_.SetOverruled(before.lease_.overruled());
}

}  // namespace norn::cluster
