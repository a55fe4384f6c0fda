#include "engine/cluster/vote/handover.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "engine/cluster/vote/fitting_voters.h"

namespace norn::cluster {
namespace {

// Two rounds of messages, each with a sync. After that the failover goes on with the table that there is.
constexpr Duration kTablePatience = Duration::Seconds(2);
// A replica that asked for a failover has this long to join the set before writes are paused all the same.
constexpr Duration kSuccessorPatience = Duration::Seconds(1);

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

void Handover::OnManualStart(const NodeId& replica, ElectionActions& actions, Instant now) {
  if (!Follows(replica) || view_.self().data.loading) return;
  if (manual_.paused()) return AdmitSuccessor(replica, actions, now);
  if (std::exchange(awaits_table_, replica).empty()) awaits_table_since_ = now;
  StepTable(actions, now);
}

bool Handover::Follows(const NodeId& replica) const {
  const ClusterNode* const node = view_.Find(replica);
  // A primary that was just replaced may still be named by its former replicas.
  return view_.self().is_primary() && node != nullptr && node->primary == view_.self().id;
}

void Handover::StepTable(ElectionActions& actions, Instant now) {
  if (!awaits_table_.empty() && !Follows(awaits_table_)) awaits_table_ = NodeId();
  if (awaits_table_.empty()) return;
  const Duration patience = std::min(kTablePatience, options_.manual_timeout / 2);
  if (now - awaits_table_since_ >= patience || !NeedsTable(now)) {
    return AdmitSuccessor(std::exchange(awaits_table_, NodeId()), actions, now);
  }
  for (ElectionAction& action : change_.ProposeNow(now)) actions.push_back(std::move(action));
}

bool Handover::NeedsTable(Instant now) const {
  if (view_.voters().electorate().table == 0 ||
      OthersAreMajority(view_, record_.voters.table.entries)) {
    return false;
  }
  return OthersAreMajority(view_, FittingVoters(view_, now));
}

void Handover::AdmitSuccessor(const NodeId& replica, ElectionActions& actions, Instant now) {
  if (!keeper_.serves() || manual_.paused()) return PauseFor(replica, actions, now);
  successor_ = replica;
  successor_asked_at_ = now;
  StepSuccessor(actions, now);
}

// CLUSTER FAILOVER of a replica outside the set: writes are paused once it has joined.
void Handover::StepSuccessor(ElectionActions& actions, Instant now) {
  if (successor_.empty()) return;
  if (successor_asked_at_ == Instant::Past()) {  // paused for it
    if (!manual_.paused()) successor_ = NodeId();
    return;
  }
  const ClusterNode* const node = view_.Find(successor_);
  if (node == nullptr ||
      (node->health == Health::kFailed && node->failed_at > successor_asked_at_)) {
    successor_ = NodeId();  // no pause for a node that has failed since it asked
    return;
  }
  const bool joined = !keeper_.asks() && std::ranges::any_of(keeper_.agreed().members,
                                                             [this](const SyncMember& member) {
                                                               return member.node == successor_;
                                                             });
  if (!joined && now - successor_asked_at_ < kSuccessorPatience) return;
  successor_asked_at_ = Instant::Past();
  PauseFor(successor_, actions, now);
}

void Handover::PauseFor(const NodeId& replica, ElectionActions& actions, Instant now) {
  const Instant until = manual_.Pause(now);
  holds_writes_ = true;
  paused_for_ = replica;
  paused_at_ = now;
  lost_paused_for_ = false;
  actions.push_back(election_action::Tell{
      .line = fmt::format("Manual failover requested by replica {}.", replica.view())});
  actions.push_back(election_action::PauseWrites{until});
  actions.push_back(election_action::TellOffset{replica});
}

// Safe under norn rules only: had the replica won before it failed, this node would get no lease.
void Handover::EndPauseForFailed(ElectionActions& actions) {
  if (!manual_.paused() || !view_.voters().electorate().norn_rules) return;
  const ClusterNode* const replica = view_.Find(paused_for_);
  // One that failed before the pause has asked since.
  const bool failed =
      replica != nullptr && replica->health == Health::kFailed && replica->failed_at > paused_at_;
  if (!failed && !lost_paused_for_) return;
  manual_.Stop();
  actions.push_back(election_action::Tell{
      .warning = true,
      .line = fmt::format("Manual failover aborted: replica {} failed.", paused_for_.view())});
}

bool Handover::TakeEndOfPause() {
  if (!holds_writes_ || manual_.paused()) return false;
  holds_writes_ = false;
  return true;
}

// A replica that restarts forgets its failover, and may be back before any node declares it failed.
void Handover::OnLinkDown(const NodeId& id) {
  if (manual_.paused() && id == paused_for_) lost_paused_for_ = true;
  if (!manual_.paused() && id == successor_) successor_ = NodeId();
  if (id == awaits_table_) awaits_table_ = NodeId();
}

}  // namespace norn::cluster
