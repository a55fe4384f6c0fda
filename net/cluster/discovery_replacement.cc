// Discovery with cluster-replace-by-name: the steps of engine/cluster/view/replacement.h, and two cases that need the seeds' answers.
// If no owner of slots is left, the first founder takes all slots. If the founders have founded another cluster before the other nodes
// found them, those nodes drop their keys and join it.

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "net/cluster/discovery.h"
#include "net/cluster/steward.h"

namespace norn::net {
namespace {

using RecoveryStep = cluster::Recovery::Step;
using SeedAnswers = std::vector<std::optional<cluster::SeedAnswer>>;

// A step waits for the news that would make it needless: a FORGET, a claim of slots, a node that has just joined.
constexpr Duration kGossipWait = Duration::Millis(1500);
// A seed that has just joined looks like one of another cluster, until the gossip about it arrives.
constexpr Duration kSupersededWait = Duration::Seconds(5);

// Tells whether the condition has held for so long. `since` is its memory.
bool HasHeld(bool condition, std::optional<Instant>& since, Duration duration, Instant now) {
  if (!condition) since.reset();
  if (condition && !since) since = now;
  return since && now - *since >= duration;
}

}  // namespace

void Discovery::Order(ClusterOrder order, const std::vector<std::string>& args,
                      std::string_view what) {
  const std::string error =
      GiveOrder(cluster_, order, std::vector<std::string_view>(args.begin(), args.end()));
  node_.state(0).log.Warning("cluster-replace-by-name: {}{}{}", what,
                             error.empty() ? "." : ". That failed: ", error);
}

void Discovery::Recover() {
  if (ended_ || node_.IsShuttingDown()) return;
  const cluster::Recovery next =
      cluster::NextRecovery(member_->view(), member_->options().announced.bus_port,
                            member_->election().LacksQuorum(Now()));
  if (std::exchange(recovery_, next) != next) recovery_since_ = Now();
  // An election that can succeed does so first.
  const Duration wait = next.step == RecoveryStep::kForceFailover
                            ? kGossipWait + member_->view().options().node_timeout
                        : next.step == RecoveryStep::kForget ? Duration()
                                                             : kGossipWait;
  if (Now() - recovery_since_ < wait) return;
  recovery_ = {};
  switch (next.step) {
    case RecoveryStep::kNone:
      return;
    case RecoveryStep::kForget:
      return Order(ClusterOrder::kForget, {"CLUSTER", "FORGET", next.node.str()},
                   "forgetting node " + next.node.str() + ", whose name a new node has");
    case RecoveryStep::kForceFailover:
      return Order(ClusterOrder::kFailover, {"CLUSTER", "FAILOVER", "FORCE"},
                   "taking over from the replaced primary, whose last writes may be lost");
    case RecoveryStep::kTakeOver:
      return Order(ClusterOrder::kFailover, {"CLUSTER", "FAILOVER", "TAKEOVER"},
                   "going on without a majority, since its voters were replaced");
    case RecoveryStep::kTakeSlots:
      return TakeSlots(cluster::UnownedSlots(member_->view()));
  }
}

void Discovery::TakeSlots(const SlotSet& slots) {
  std::vector<std::string> args = {"CLUSTER", "ADDSLOTSRANGE"};
  for (const SlotRange& range : slots.Ranges()) {
    args.push_back(std::to_string(range.first.value));
    args.push_back(std::to_string(range.last.value));
  }
  Order(ClusterOrder::kAddSlotsRange, args,
        "taking " + std::to_string(slots.count()) + " slots whose nodes and keys are gone");
}

// A member that still knows an owner has yet to learn that it is gone, or knows that it is not.
bool Discovery::AnyMemberServes() {
  std::vector<std::pair<cluster::NodeId, cluster::NodeEndpoint>> members;
  for (const auto& [id, node] : member_->view().nodes()) {
    if (member_->AnswersOnLink(id) && &node != &member_->view().self()) {
      members.emplace_back(id, node.endpoint);
    }
  }
  return std::ranges::any_of(members, [&](const auto& member) {
    const std::optional<Sighting> seen =
        Ask(member.second.ip, member.second.bus_port, member.first);
    return !seen || seen->peer.standing == cluster::Standing::kServing;
  });
}

void Discovery::FoundAgainIfDue(const SeedAnswers& answers) {
  const auto joining = [&] { return logins_.Standing() == cluster::Standing::kJoining; };
  const auto knows_no_owner = [](const std::optional<cluster::SeedAnswer>& answer) {
    return answer && answer->standing != cluster::Standing::kServing;
  };
  const bool is_first = answers.front() && answers.front()->id == member_->view().self().id;
  const bool ownerless =
      is_first && joining() &&
      std::all_of(answers.begin(), answers.begin() + options().cluster_founders, knows_no_owner) &&
      !AnyMemberServes() && joining();
  if (!HasHeld(ownerless, ownerless_since_, kGossipWait, Now()) || ended_) return;
  ownerless_since_.reset();
  TakeSlots(SlotSet::All());
}

void Discovery::JoinFoundersIfDue(const SeedAnswers& answers) {
  const auto is_foreign = [&](const std::optional<cluster::SeedAnswer>& answer) {
    return answer && foreign_.contains(answer->id);
  };
  const bool superseded =
      std::all_of(answers.begin(), answers.begin() + options().cluster_founders, is_foreign);
  if (!HasHeld(superseded, superseded_since_, kSupersededWait, Now()) || ended_) return;
  superseded_since_.reset();
  if (member_->view().self().is_primary()) drop_keys_();
  Order(ClusterOrder::kReset, {"CLUSTER", "RESET", "HARD"},
        "all founders are new and have founded another cluster; this node drops its keys to join");
}

}  // namespace norn::net
