// A candidate's steps.

#include "engine/cluster/vote/candidate.h"

#include <algorithm>
#include <vector>

#include "engine/base/check.h"
#include "engine/base/cover.h"
#include "engine/base/plant.h"
#include "engine/cluster/names/epoch_numbers.h"

namespace norn::cluster {

using election_action::Persist;
using election_action::Send;
using election_action::TellOffset;

namespace {

// A replica gives each better one this much of a start.
constexpr Duration kRankDelay = Duration::Millis(100);
// One with siblings lets their news arrive.
constexpr Duration kNewsDelay = Duration::Millis(10);
// The same after a lost ballot. It outlasts the better one's backoff, and the time for which a voter awaits the winner of its last vote.
constexpr Duration kRetryRankDelay = Duration::Millis(200);
constexpr Duration kRepeat = Duration::Millis(50);
constexpr Duration kAttemptMin = Duration::Millis(400);
constexpr int kDoublingsMax = 5;
// One here and one at the voter, each behind one that was under way.
constexpr int kSavesOfBallot = 4;
constexpr int64_t kBackoffMinMs = 10;
constexpr int64_t kBackoffMaxMs = 150;
// After a voter found this replica outside the in-sync set.
constexpr int64_t kPatientBackoffMs = 500;
// After a ballot that failed because this replica is outside the in-sync set; doubles with each.
constexpr Duration kOutsiderBackoff = Duration::Seconds(1);

// Returns the other replicas of this node's primary that are up.
std::vector<const ClusterNode*> LiveSiblings(const Topology& view) {
  if (NORN_PLANTED("any-replica")) return {};
  std::vector<const ClusterNode*> siblings;
  for (const ClusterNode* sibling : view.ReplicasOf(view.self().primary)) {
    if (sibling->id != view.self().id && sibling->health == Health::kUp)
      siblings.push_back(sibling);
  }
  return siblings;
}

// Returns how many siblings should stand before this replica, by their latest reports.
int64_t RankAmong(const std::vector<const ClusterNode*>& siblings, const NodeId& self,
                  const History& own) {
  return std::ranges::count_if(siblings, [&](const ClusterNode* sibling) {
    if (sibling->told.no_failover) return false;
    return sibling->history == own ? sibling->id < self : sibling->history > own;
  });
}

// The primary of another shard stays failed for two node timeouts, though it may be back and vote.
bool MayAnswerBallot(const Topology& view, const ClusterNode& voter) {
  return voter.health != Health::kFailed ||
         (voter.owns_slots() && voter.shard != view.self().shard);
}

}  // namespace

void Candidate::Stop() {
  phase_ = Phase::kIdle;
  mission_ = Mission::kNone;
  timed_out_ = 0;
  votes_.clear();
  refused_.clear();
}

Instant Candidate::next_at() const {
  if (phase_ == Phase::kIdle) return Instant::Never();
  return phase_ == Phase::kWaiting ? start_at_ : repeat_at_;
}

// Asks the siblings' news by giving its own.
Duration Candidate::Delay(Mission mission, const History& own, ElectionActions& actions) {
  if (mission == Mission::kReplaceByHand) return Duration{};
  if (mission == Mission::kRenew) {
    NORN_COVER("candidate_renews");
    return Duration::Millis(random_.Between(kBackoffMinMs, kBackoffMaxMs));
  }
  const std::vector<const ClusterNode*> siblings = LiveSiblings(view_);
  if (siblings.empty()) return Duration{};
  const int64_t rank = RankAmong(siblings, view_.self().id, own);
  if (rank > 0) NORN_COVER("candidate_ranked");
  actions.push_back(TellOffset{});
  return kNewsDelay + kRankDelay * rank;
}

// Shards that failed together and come before this one: an offset that makes their ballots differ (epochs_never_fall).
uint64_t Candidate::FailedShardsBefore() const {
  uint64_t before = 0;
  for (const auto& [id, node] : view_.nodes()) {
    if (node.health == Health::kFailed && node.owns_slots() && node.shard < view_.self().shard) {
      ++before;
    }
  }
  if (before > 0) NORN_COVER("candidate_offset");
  return before;
}

ElectionActions Candidate::Begin(Mission mission, const SelfFacts& facts, LeaseStamp released,
                                 uint64_t seen, Instant now) {
  const ClusterNode& self = view_.self();
  const ClusterNode* primary = view_.PrimaryOfShard(self.shard);
  // Voters may see slots in a shard that has none in this view, and then compare epochs (V5).
  if (primary == nullptr) primary = self.is_primary() ? &self : view_.Find(self.primary);
  ballot_ = BallotAfter(std::max({view_.current_epoch(), seen, seen_}), FailedShardsBefore());
  view_.ObserveEpoch(ballot_);
  phase_ = Phase::kAsking;
  votes_.clear();
  refused_.clear();
  outsider_ = false;
  request_ = {.candidate = view_.self().id,
              .shard = view_.self().shard,
              .ballot = ballot_,
              .config_epoch = primary == nullptr ? 0 : primary->config_epoch,
              .history = facts.history,
              .manual = mission == Mission::kReplaceByHand,
              .released = released,
              .table = view_.voters().electorate().table,
              .data_id = request_.data_id,
              .set = request_.set,
              .accepts_loss = request_.accepts_loss};
  asked_at_ = now;
  ElectionActions actions{Persist{}};  // C1
  Ask(actions, now);
  return actions;
}

void Candidate::Ask(ElectionActions& actions, Instant now) {
  for (const auto& [id, node] : view_.nodes()) {
    const bool asked = view_.voters().IsVoter(node) || &node == &view_.self();
    if (asked && !votes_.contains(id) && MayAnswerBallot(view_, node))
      actions.push_back(Send{id, request_});
  }
  repeat_at_ = now + kRepeat;
}

void Candidate::Retry(Instant now) {
  phase_ = Phase::kWaiting;
  start_at_ = now + Duration::Millis(random_.Between(kBackoffMinMs, kBackoffMaxMs) +
                                     (outsider_ ? kPatientBackoffMs : 0));
}

bool Candidate::Hopeless() const {
  const Electorate& electorate = view_.voters().electorate();
  return electorate.size - std::min(view_.voters().VotesOf(refused_), electorate.size) <
         electorate.quorum();
}

ElectionActions Candidate::Step(Mission mission, const SelfFacts& facts, LeaseStamp released,
                                uint64_t seen, Instant now) {
  ElectionActions actions;
  if (mission == Mission::kNone) {
    Stop();
    return actions;
  }
  if (mission != mission_ || phase_ == Phase::kIdle) {
    Stop();
    mission_ = mission;
    phase_ = Phase::kWaiting;
    asked_at_ = now;
    start_at_ = now + Delay(mission, facts.history, actions);
  }
  // Under load the reports from before the failure are stale, and each replica takes itself for the best. So it ranks again.
  const auto current_rank = [&]() -> int64_t {
    if (mission != Mission::kReplaceFailed) return 0;
    return RankAmong(LiveSiblings(view_), view_.self().id, facts.history);
  };
  if (phase_ == Phase::kWaiting && now >= start_at_) {
    if (const int64_t rank = current_rank(); rank > 0)
      start_at_ = std::max(start_at_, asked_at_ + kNewsDelay + kRankDelay * rank);
  }
  if (phase_ == Phase::kWaiting && now >= start_at_) {
    const ElectionActions begun = Begin(mission, facts, released, seen, now);
    actions.insert(actions.end(), begun.begin(), begun.end());
    return actions;
  }
  if (phase_ != Phase::kAsking) return actions;
  // Writes are paused during a manual failover, so what the voters will deny (V2 and V5 of voter.h) is corrected at once.
  if (request_.manual) {
    const ClusterNode* const primary = view_.PrimaryOfShard(view_.self().shard);
    if (primary != nullptr && primary->config_epoch > request_.config_epoch)
      return Begin(mission, facts, released, seen, now);
    if (released != request_.released && !facts.saving) repeat_at_ = now;
  }
  const Duration usual = std::max(kAttemptMin, options_.node_timeout / 8);
  const Duration saves = facts.save_took * kSavesOfBallot;
  const Duration attempt = std::max(usual, saves) * (1 << std::min(timed_out_, kDoublingsMax));
  if (Hopeless()) {
    NORN_COVER("candidate_hopeless");
    Retry(now + std::max(kRetryRankDelay, saves) * current_rank());
  } else if (now - asked_at_ > attempt) {
    NORN_COVER("candidate_timed_out");
    ++timed_out_;
    Retry(now);
  } else if (now >= repeat_at_ && facts.saving) {
    repeat_at_ = now + kRepeat;  // what was asked has not left yet (A1 of member.h)
  } else if (now >= repeat_at_) {
    request_.released = released;  // it may have come meanwhile
    Ask(actions, now);
  }
  return actions;
}

bool Candidate::OnVote(const BallotVote& vote, uint64_t seen, Instant now) {
  if (phase_ != Phase::kAsking || vote.ballot != ballot_) return false;
  if (vote.candidate != view_.self().id || vote.shard != view_.self().shard) return false;
  votes_.insert(vote.voter);
  const bool decides = mission_ == Mission::kRenew && view_.voters().IsDecisive();
  const bool enough =
      votes_.contains(view_.self().id) &&
      (decides || view_.voters().VotesOf(votes_) >= view_.voters().electorate().quorum());  // C2
  if (!enough || seen <= ballot_) return enough;
  Retry(now);  // C3
  return false;
}

void Candidate::OnDenial(const BallotDenial& denial, Instant now) {
  if (denial.candidate != view_.self().id || denial.shard != view_.self().shard) return;
  seen_ = std::max(seen_, denial.seen);
  if (phase_ != Phase::kAsking || denial.ballot != ballot_) return;
  // kOldData passes with time, so the same ballot is repeated, and wins as soon as it has.
  const bool outsider = denial.reason == DenialReason::kNotInSync;
  outsider_ |= outsider;
  if (denial.reason == DenialReason::kOldBallot || denial.reason == DenialReason::kStaleConfig ||
      outsider) {
    refused_.insert(denial.voter);
  }
  // The votes are split, and a voter that has failed will not break the tie.
  if (denial.reason == DenialReason::kOldBallot) {
    for (const auto& [id, node] : view_.nodes()) {
      if (!votes_.contains(id) && !MayAnswerBallot(view_, node)) refused_.insert(id);
    }
  }
  // No primary is there to add it to the set. Only other voters could answer differently, so it asks ever more seldom.
  if (outsider && mission_ == Mission::kReplaceFailed && Hopeless()) {
    phase_ = Phase::kWaiting;
    start_at_ = now + kOutsiderBackoff * (1 << std::min(timed_out_++, kDoublingsMax));
  }
}

}  // namespace norn::cluster
