// Both sides of a planned stop.

#include "engine/cluster/member/planned_stop.h"

#include "engine/cluster/member/successors.h"
#include "engine/cluster/vote/fitting_voters.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace norn::cluster {
namespace {

constexpr Duration kNoticeRepeat = Duration::Millis(90);  // so, at each regular step
// Notices may wait behind saves of a slow disk.
constexpr Duration kNoticeLasts = Duration::Seconds(3);
constexpr Duration kStopAnswerPatience = Duration::Seconds(1);

// A node that has just restarted speaks on its own link before this node has connected to it again.
bool IsReturning(const FailureDetector& detector, const NodeId& node, Instant now) {
  const MaybeInstant missed_since = detector.PingSentAt(node);
  return missed_since && detector.Hears(node, now) &&
         detector.SilenceOf(node, now) < now - *missed_since;
}

}  // namespace

// ---- this node stops ----

void PlannedStop::Enter(StopPhase phase, Instant until, Instant now) {
  phase_ = phase;
  until_ = until;
  successor_ = NodeId();
  NextRound(now);
  Tell(now);
}

void PlannedStop::Step(Instant now) {
  std::erase_if(leavers_, [now](const auto& entry) { return now - entry.second > kNoticeLasts; });
  if (phase_ == StopPhase::kNone) return;
  const bool other_role = round_primary_ != context_.self().primary;
  if (other_role) NextRound(now);
  if (ChooseSuccessor(now) || other_role || now >= told_at_ + kNoticeRepeat) Tell(now);
}

void PlannedStop::NextRound(Instant now) {
  ++round_;
  round_began_at_ = now;
  round_primary_ = context_.self().primary;
  answers_.clear();
}

void PlannedStop::Tell(Instant now) {
  told_at_ = now;
  if (context_.options.old_bus) return;
  speaker_.SendNornToAll(
      EncodeStopMessage(StopNotice{.round = phase_ == StopPhase::kNone ? 0 : round_,
                                   .left = until_ > now ? until_ - now : Duration(),
                                   .successor = successor_}));
}

// P1. A successor that has been named stays, while it is ready.
bool PlannedStop::ChooseSuccessor(Instant now) {
  if (!MayHandOver(now)) return !std::exchange(successor_, NodeId()).empty();
  const Election& election = *context_.election;
  const auto zone_of = [this](const ClusterNode& node) {
    return &node == &context_.self() ? context_.options.zone : peers_.AnnouncedBy(node.id).zone;
  };
  const ClusterNode* best = nullptr;
  for (const ClusterNode* replica :
       RankSuccessors(*context_.view, context_.self(), election.known_set(), zone_of, now)) {
    if (AwaitsAnswerOf(*replica, now)) return false;
    if (ReadinessOf(*replica, now) != Readiness::kReady) continue;
    if (best == nullptr || replica->id == successor_) best = replica;
  }
  // A primary without a lease has none to give up, and voters would wait for it to end.
  const bool leads = election.paused() || now < election.WritableUntil();
  const NodeId chosen = best != nullptr && leads ? best->id : NodeId();
  if (std::exchange(successor_, chosen) == chosen) return false;
  if (chosen.empty()) return true;
  context_.Note(
      member_action::Log::Level::kNotice,
      fmt::format("Handing the shard over to replica {} before shutting down.", chosen.view()));
  return true;
}

bool PlannedStop::MayHandOver(Instant now) const {
  return phase_ == StopPhase::kLeaving && now < until_ &&
         context_.view->HoldsKeys(context_.self()) && !context_.election->unfit() &&
         QuorumIsAlive(now);
}

Readiness PlannedStop::ReadinessOf(const ClusterNode& replica, Instant now) const {
  const auto answer = answers_.find(replica.id);
  if (answer == answers_.end() || !Stays(replica, now)) return Readiness::kNever;
  const bool safe = !context_.election->KeepsSet() || HoldsSafely(replica.id);
  return std::min(answer->second.readiness, safe ? Readiness::kReady : Readiness::kNotYet);
}

bool PlannedStop::AwaitsAnswerOf(const ClusterNode& node, Instant now) const {
  if (now - round_began_at_ >= kStopAnswerPatience || &node == &context_.self()) return false;
  if (!context_.IsNorn(node) || answers_.contains(node.id)) return false;
  return IsAlive(node, now) || IsReturning(*context_.detector, node.id, now);
}

StopWait PlannedStop::Awaited(Instant now) const {
  if (phase_ != StopPhase::kLeaving || now >= until_) return StopWait::kNothing;
  const ClusterNode& self = context_.self();
  // Clients whose writes were held get their redirections first.
  const bool replaced =
      round_primary_ != self.primary || (!self.is_primary() && context_.election->holds_writes());
  if (!successor_.empty() || replaced) return StopWait::kHandover;
  bool unanswered = false;
  bool replica_comes = false;
  const bool hands_over = MayHandOver(now);
  for (const auto& [id, node] : context_.view->nodes()) {
    const auto answer = answers_.find(id);
    if (answer != answers_.end() && answer->second.needed && IsAlive(node, now)) {
      return StopWait::kOthers;
    }
    unanswered |= AwaitsAnswerOf(node, now);
    replica_comes |=
        hands_over && node.primary == self.id && ReadinessOf(node, now) != Readiness::kNever;
  }
  if (unanswered) return StopWait::kAnswers;
  if (QuorumNeeds(self, until_, now)) return StopWait::kOthers;
  return replica_comes ? StopWait::kReplica : StopWait::kNothing;
}

// ---- messages ----

void PlannedStop::OnMessage(const NodeId& from, const StopMessage& message, Instant now) {
  const ClusterNode* const sender = context_.view->Find(from);
  if (sender == nullptr || sender == &context_.self()) return;
  if (const auto* answer = std::get_if<StopAnswer>(&message)) {
    if (phase_ != StopPhase::kLeaving || answer->round != round_) return;
    if (!IsAlive(*sender, now)) return;  // it answers again
    answers_[from] = *answer;
  } else {
    OnNotice(*sender, std::get<StopNotice>(message), now);
  }
  const bool of_shard = sender->shard == context_.self().shard;
  if (of_shard && ChooseSuccessor(now)) Tell(now);
}

void PlannedStop::OnLinkUp(const NodeId& node) {
  leavers_.erase(node);
  answers_.erase(node);
}

// ---- another node stops ----

void PlannedStop::OnNotice(const ClusterNode& from, const StopNotice& notice, Instant now) {
  if (notice.round == 0) {
    leavers_.erase(from.id);
    return;
  }
  const bool news = leavers_.insert_or_assign(from.id, now).second;
  if (news && phase_ == StopPhase::kNone && now >= renewed_at_ + kNoticeRepeat) {  // P6
    renewed_at_ = now;
    reactions_.Apply(context_.election->RenewLease(now), now);
  }
  if (notice.left == Duration()) return;
  const ClusterNode& self = context_.self();
  if (news && self.primary == from.id && context_.data.rebuilds_indexes) {
    context_.Note(member_action::Log::Level::kWarning,
                  "The primary is shutting down. This replica does not take over before its search "
                  "indexes are rebuilt.");
  }
  const StopAnswer answer{
      .round = notice.round,
      .needed = Needs(from, now + notice.left, now),
      .readiness = self.primary == from.id ? OwnReadiness() : Readiness::kNever};
  if (const Peer* peer = peers_.Find(from)) speaker_.SendNorn(*peer, EncodeStopMessage(answer));
  const bool named = notice.successor == self.id && answer.readiness == Readiness::kReady;
  if (!named || context_.election->manual_running()) return;
  context_.Note(member_action::Log::Level::kNotice,
                "Manual failover requested by the primary, which is shutting down.");
  reactions_.Apply(context_.election->StartManual(ManualMode::kNormal, now), now);
  reactions_.Hurry();
}

Readiness PlannedStop::OwnReadiness() const {
  const bool barred = context_.election->known_set().live() && !context_.data.may_join_set;
  if (phase_ != StopPhase::kNone || context_.options.no_failover || barred)
    return Readiness::kNever;
  const bool in_step =
      context_.data.link_up && !context_.self().data.link_broken && context_.OwnHistory().has_data;
  return in_step && !context_.data.rebuilds_indexes ? Readiness::kReady : Readiness::kNotYet;
}

bool PlannedStop::Needs(const ClusterNode& leaver, Instant until, Instant now) const {
  if (phase_ == StopPhase::kNone) return ShardNeeds(leaver, now) || QuorumNeeds(leaver, until, now);
  if (phase_ == StopPhase::kEnding) return false;
  if (leaver.primary == context_.self().id) return true;  // P5
  // The successor's election needs the vote. Of two primaries that hand over, neither looks at this answer.
  return !successor_.empty() && context_.view->voters().IsVoter(leaver) && !QuorumStays(now);
}

// P3
bool PlannedStop::ShardNeeds(const ClusterNode& leaver, Instant now) const {
  const ClusterNode& self = context_.self();
  const Election& election = *context_.election;
  if (!context_.view->HoldsKeys(self) || leaver.shard != self.shard) return false;
  if (election.unfit() || !QuorumIsAlive(now)) return false;
  if (now >= election.WritableUntil() || election.keeper().asks()) return true;
  if (!election.known_set().HasNode(leaver.id)) return false;
  int64_t staying = 0;
  int64_t caught_up = 0;
  for (const ClusterNode* replica : context_.view->ReplicasOf(self.id)) {
    if (!Stays(*replica, now)) continue;
    ++staying;
    caught_up += HoldsSafely(replica->id) ? 1 : 0;
  }
  const int64_t minimum = context_.options.election.sync.minimum;
  return caught_up < minimum && staying >= minimum;
}

// ---- both ----

// P2
bool PlannedStop::QuorumNeeds(const ClusterNode& leaver, Instant until, Instant now) const {
  const Topology& view = *context_.view;
  if (!view.voters().electorate().norn_rules || !view.voters().UsesTables() ||
      !view.voters().IsVoter(leaver))
    return false;
  if (QuorumStays(now) || !QuorumIsAlive(now)) return false;
  // No table helps a cluster that refuses all commands for the slots that go with this primary.
  const auto stays = [&](const ClusterNode* node) { return Stays(*node, now); };
  const bool uncovers =
      view.HoldsSlots(leaver) && std::ranges::none_of(view.MembersOf(leaver.shard), stays);
  if (uncovers && view.options().require_full_coverage) return false;
  uint32_t all = 0;
  uint32_t staying = 0;
  for (const VoterTable::Entry& entry : FittingVoters(view, until)) {
    all += entry.votes;
    staying += stays(view.Find(entry.node)) ? entry.votes : 0;
  }
  return staying * 2 > all;
}

// Not by its health: a primary that is back votes while it is still marked as failed.
bool PlannedStop::IsAlive(const ClusterNode& node, Instant now) const {
  return &node == &context_.self() ||
         (context_.detector->AnswersOnLink(node.id) && context_.detector->Hears(node.id, now));
}

// P4
bool PlannedStop::Stays(const ClusterNode& node, Instant now) const {
  if (&node == &context_.self()) return phase_ == StopPhase::kNone;
  return !leavers_.contains(node.id) && IsAlive(node, now);
}

bool PlannedStop::QuorumIsAlive(Instant now) const {
  uint32_t votes = 0;
  for (const auto& [id, node] : context_.view->nodes()) {
    votes += IsAlive(node, now) ? context_.view->voters().VotesOf(node) : 0;
  }
  return votes >= context_.view->voters().electorate().quorum();
}

bool PlannedStop::QuorumStays(Instant now) const {
  uint32_t votes = 0;
  for (const auto& [id, node] : context_.view->nodes()) {
    votes += Stays(node, now) ? context_.view->voters().VotesOf(node) : 0;
  }
  return votes >= context_.view->voters().electorate().quorum();
}

bool PlannedStop::HoldsSafely(const NodeId& replica) const {
  const std::optional<SyncFacts>& sync = context_.data.sync;
  return sync && std::ranges::any_of(sync->acks, [&](const SyncAck& ack) {
           return ack.member.node == replica && ack.offset >= 0;
         });
}

}  // namespace norn::cluster
