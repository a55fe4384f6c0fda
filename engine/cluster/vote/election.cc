// One node's elections, put together.

#include "engine/cluster/vote/election.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "engine/base/check.h"
#include "engine/base/plant.h"
#include "engine/cluster/names/epoch_numbers.h"

namespace norn::cluster {

using election_action::Persist;
using election_action::Promoted;
using election_action::ResumeWrites;
using election_action::Send;
using election_action::SendAll;
using election_action::SendQuorum;

namespace {

// Just after an election a primary may not have told yet whose data it has.
constexpr Duration kOutdatedPatience = Duration::Seconds(1);

void Append(ElectionActions& to, ElectionActions from) {
  to.insert(to.end(), std::make_move_iterator(from.begin()), std::make_move_iterator(from.end()));
}

bool SiblingHasLaterTerm(const Topology& view, const ClusterNode& primary, const History& own) {
  if (!view.voters().electorate().norn_rules) return false;
  return std::ranges::any_of(view.ReplicasOf(primary.id), [&](const ClusterNode* sibling) {
    return sibling != &view.self() && sibling->health == Health::kUp && sibling->history.has_data &&
           sibling->history.reign > own.reign && sibling->history.reign <= primary.config_epoch;
  });
}

uint32_t ListedVotes(const Electorate& electorate, const VoterChange& change) {
  return electorate.size - std::min(electorate.size, change.UnlistedVotes());
}

}  // namespace

Election::Election(Topology& view, const FailureDetector& detector, const ElectionOptions& options,
                   ElectionRecord record, uint64_t boot, Prng random, Instant now)
    : view_(view),
      options_(options),
      record_(std::move(record)),
      change_(view, detector, record_),
      voter_(view, detector, options, record_, now),
      candidate_(view, options, random.Fork()),
      legacy_(view, options, random.Fork()),
      manual_(options.manual_timeout),
      lease_(view, detector, options, boot),
      sync_(view, detector, options_, record_, lease_),
      handover_(view, options_, record_, sync_.keeper(), change_, manual_) {
  if (record_.voters.recent) voter_.OnNewTable(now);
}

void Election::SetOptions(const ElectionOptions& options, Instant now) {
  options_ = options;
  voter_.SetOptions(options);
  candidate_.SetOptions(options);
  legacy_.SetOptions(options);
  lease_.SetOptions(options, now);
  manual_.SetTimeout(options.manual_timeout);
}

uint64_t Election::PromisedHere() const {
  const auto promise = record_.promises.find(view_.self().shard);
  const uint64_t own = promise == record_.promises.end() ? 0 : promise->second.ballot;
  return std::max({own, lease_.overtaken_by(), record_.reign});
}

bool Election::GivesWay(const ClusterNode& primary) const {
  return view_.voters().electorate().norn_rules && ShowsUnfit(primary);
}

Obstacle Election::ObstacleOf(const SelfFacts& facts) {
  if (facts.no_failover) return Obstacle::kForbidden;
  if (!facts.history.has_data && !facts.stands_empty) return Obstacle::kNoData;
  return facts.hears_quorum ? facts.obstacle : Obstacle::kNoQuorum;
}

bool Election::NeedsLease() const {
  const ClusterNode& self = view_.self();
  return sync_.Leads() || (self.is_primary() && view_.MembersOf(self.shard).size() > 1);
}

// Redis 7 would not follow a successor that takes no slot from it.
bool Election::MayBeReplaced(const ClusterNode& primary) const {
  return view_.HoldsKeys(primary) || (primary.is_primary() && primary.told.norn_level > 0);
}

Candidate::Mission Election::Mission(const SelfFacts& facts, Instant now) const {
  const ClusterNode& self = view_.self();
  if (self.is_primary()) {
    // Once it has stood, its own voter grants the old term nothing more (V3).
    const bool lost =
        lease_.overtaken_by() > record_.reign && (!lease_.IsHeld(now) || candidate_.asks());
    const bool hears = facts.hears_quorum || view_.voters().IsDecisive() || candidate_.asks();
    const bool able = NeedsLease() && hears && !manual_.paused() && !unfit() && !holds_back();
    if (needs_term_ && voter_.IsYoung(self.id, now)) return Candidate::Mission::kNone;
    return (lost || needs_term_) && able ? Candidate::Mission::kRenew : Candidate::Mission::kNone;
  }
  const ClusterNode* primary = view_.Find(self.primary);
  if (primary == nullptr || !MayBeReplaced(*primary)) return Candidate::Mission::kNone;
  // Only FORCE goes to a node that has come to rebuild its indexes since the order, or whose primary has resumed in a later term.
  const bool waits =
      manual_.HasCaughtUp(facts.history) &&
      (facts.rebuilds_indexes || SiblingHasLaterTerm(view_, *primary, facts.history));
  if (manual_.MayStand(facts.history) && !waits) return Candidate::Mission::kReplaceByHand;
  const bool able = ObstacleOf(facts) == Obstacle::kNone;
  const bool failed = primary->health == Health::kFailed;
  const bool is_certain = GivesWay(*primary) && (primary->data.loading || primary->data.has_data);
  const bool outdated =
      outdated_since_ && (is_certain || now - *outdated_since_ > kOutdatedPatience);
  return able && (failed || outdated) ? Candidate::Mission::kReplaceFailed
                                      : Candidate::Mission::kNone;
}

void Election::NoteOutdated(const SelfFacts& facts, Instant now) {
  const ClusterNode* primary = view_.Find(view_.self().primary);
  if (primary == nullptr ||
      !(GivesWay(*primary) || view_.claims().IsOutdated(*primary, facts.history))) {
    outdated_since_.reset();
  } else if (!outdated_since_) {
    outdated_since_ = now;
  }
}

ElectionActions Election::StepNorn(const SelfFacts& facts, Instant now) {
  const Candidate::Mission mission = Mission(facts, now);

  candidate_.ShowSet(sync_.data_id(), known_set(), sync_.accepts_loss() || facts.stands_empty);
  ElectionActions actions =
      candidate_.Step(mission, facts, manual_.released(), PromisedHere(), now);
  return actions;
}

ElectionActions Election::Step(const SelfFacts& facts, Instant now) {
  ElectionActions actions;
  const bool deposed = manual_.paused() && !view_.self().is_primary();
  if (deposed) manual_.Stop();  // the failover is done: clients need not wait for the pause's end
  handover_.EndPauseForFailed(actions);
  const bool ran = manual_.running();
  if (manual_.Step(now) || ran != manual_.running()) {
    actions.push_back(election_action::Tell{.warning = true, .line = "Manual failover timed out."});
  }
  // A pause may also have ended between two steps: deposed, and at once told to take over again.
  if (handover_.TakeEndOfPause()) {
    lease_.Resume();
    actions.push_back(ResumeWrites{});
  }
  if (manual_.AsksNow(facts.synced && !facts.rebuilds_indexes)) {
    actions.push_back(Send{view_.self().primary, ManualStart{.replica = view_.self().id}});
  }
  NoteOutdated(facts, now);
  EndOutdatedRecovery();
  const ClusterNode& self = view_.self();
  const bool norn_rules = view_.voters().electorate().norn_rules;
  needs_term_ &= view_.voters().UsesTables() && NeedsLease() && view_.HoldsKeys(self);
  StepOrders(facts.hears_quorum, actions, now);
  if (!facts.saving) sync_.CountGrants(actions);
  if (!self.data.loading) StepSet(facts.sync, actions, now);
  handover_.StepTable(actions, now);
  if (norn_rules) {
    Append(actions, change_.Step(facts.hears_quorum, now));
    if (voter_.Settle(now)) actions.push_back(Persist{});
    Append(actions, StepNorn(facts, now));
  } else {
    const Candidate::Mission mission = Mission(facts, now);
    const bool by_hand = mission == Candidate::Mission::kReplaceByHand;
    const bool stands = by_hand || mission == Candidate::Mission::kReplaceFailed;
    Append(actions, legacy_.Step(stands, by_hand, facts.history, now));
  }
  if (!NeedsLease()) {
    lease_.Reset();
  } else if (WantsLease(now)) {
    AskForLease(actions, now);
  }
  lease_.EndStep(now);
  return DeliverOwn(std::move(actions), now);
}

// Y8 of member/shard_recovery.h. A quorum of votes tells the last agreed set, so no ballot is won by the judgement of an earlier one.
void Election::EndOutdatedRecovery() {
  if (!sync_.EndOutdatedLoss()) return;
  candidate_.Stop();
  if (manual_.running()) manual_.Stop();
}

void Election::StepSet(const SyncFacts& facts, ElectionActions& actions, Instant now) {
  sync_.Observe(facts, manual_.running());
  if (!sync_.LeadsSet()) {
    handover_.DropSuccessor();
    return sync_.Stop();
  }
  const SyncMembership::Needs needs =
      sync_.Step(facts, handover_.successor(), needs_term_, actions, now);
  needs_term_ |= needs.new_term;
  if (needs.lease_request && !needs_term_ && !holds_back()) AskForLease(actions, now);
  sync_.WarnIfUnfit(actions);
  handover_.StepSuccessor(actions, now);
}

void Election::Win(uint64_t epoch, ElectionActions& actions, Instant now) {
  candidate_.Stop();
  legacy_.Reset();
  manual_.Stop();
  lease_.Reset();
  const bool led_before = view_.self().is_primary();
  if (!led_before) ++won_;
  needs_term_ = false;
  record_.reign = epoch;
  record_.reigns[view_.self().shard] = epoch;
  record_.leaders[view_.self().shard] = view_.self().id;
  if (led_before) {
    view_.Renew(epoch);
  } else {
    view_.TakeOver(epoch);
  }
  actions.push_back(Persist{});
  actions.push_back(Promoted{.epoch = epoch, .led_before = led_before});
  sync_.OnWon(now);
  AskForLease(actions, now);
}

// Where all are asked, also those who do not vote yet, and under legacy rules too: when they do, and when the rules change, their
// grants are there.
void Election::AskForLease(ElectionActions& actions, Instant now) {
  const bool few = !keeper().asks() && !keeper().probes() && lease_.SparesVoters();
  LeaseRequest request = lease_.Ask(record_.reign, now);
  request.set = known_set();
  sync_.OnLeaseRequested(now);
  if (few) {
    actions.push_back(SendQuorum{request});
  } else {
    actions.push_back(SendAll{request});
  }
  if (view_.self().told.norn_level > 0) actions.push_back(Send{view_.self().id, request});
}

bool Election::WantsLease(Instant now) const {
  return !needs_term_ && !unfit() && !holds_back() && view_.self().told.norn_level > 0 &&
         lease_.IsDue(now);
}

ElectionActions Election::AnswerOfTables(const ElectionMessage& message, Instant now) {
  const uint64_t version = record_.voters.table.version;
  const Instant held_until = LeaseThatOutlastsTable();
  // S7 of sync_keeper.h
  ElectionActions learned;
  const auto learn = [&](const TermFacts& facts) {
    if (voter_.NoteLease(facts.longest_lease, now)) learned.push_back(Persist{});  // V8 of voter.h
    if (NORN_PLANTED("sync-table-forgets")) return;
    for (const auto& [shard, set] : facts.sets) sync_.LearnSet(shard, set, learned);
  };
  ElectionActions actions;
  if (const auto* prepare = std::get_if<TablePrepare>(&message)) {
    actions = change_.OnPrepare(*prepare, now);
  } else if (const auto* accept = std::get_if<TableAccept>(&message)) {
    actions = change_.OnAccept(*accept, now);
  } else if (const auto* answer = std::get_if<TableAnswer>(&message)) {
    if (answer->is_accept) learn(answer->facts);
    actions = change_.OnAnswer(*answer, now);
  } else if (const auto* news = std::get_if<TableNews>(&message)) {
    if (!news->table.entries.empty()) learn(news->facts);
    actions = change_.OnNews(*news, now);
  }
  if (!learned.empty()) actions.insert(actions.begin(), Persist{});
  if (record_.voters.table.version != version) OnNewTable(held_until, actions, now);
  return actions;
}

// W6. A lease that only a TAKEOVER gives would otherwise pass for one that a quorum has confirmed.
Instant Election::LeaseThatOutlastsTable() const {
  return lease_.overruled() ? lease_.VotedUntil() : lease_.HeldUntil();
}

void Election::OnNewTable(Instant held_until, ElectionActions& actions, Instant now) {
  voter_.OnNewTable(now);
  lease_.OnNewTable(held_until);
  sync_.OnNewTable();
  candidate_.Stop();  // a ballot is counted by one table
  // Voters answered no request while the table changed (W2), and clients wait.
  if (NeedsLease() && WantsLease(now) && !lease_.IsHeld(now)) AskForLease(actions, now);
}

ElectionActions Election::OnSlotsGiven(Instant now) {
  ElectionActions actions;
  const ClusterNode& self = view_.self();
  if (keeper().phase() == SyncKeeper::Phase::kIdle) sync_.BeginSet(needs_term_, now);
  if (!self.is_primary() || !self.owns_slots() || !WantsLease(now)) return actions;
  AskForLease(actions, now);
  return DeliverOwn(std::move(actions), now);
}

ElectionActions Election::RenewLease(Instant now) {
  ElectionActions actions;
  if (NeedsLease() && !needs_term_ && !unfit() && !holds_back() && lease_.IsHeld(now))
    AskForLease(actions, now);
  return DeliverOwn(std::move(actions), now);
}

ElectionActions Election::Answer(const ElectionMessage& message, Instant now) {
  ElectionActions actions;
  if (const auto* request = std::get_if<BallotRequest>(&message)) {
    view_.ObserveEpoch(request->ballot);
    // FORCE: the replica does not wait for writes that are under way, so the lease must not go on for them.
    const bool forced = request->manual && request->released == LeaseStamp();
    if (forced && request->shard == view_.self().shard) OnWritesHeld(now);
    if (voter_.AwaitsWinner(*request, now)) return actions;
    if (change_.AgreesBy(request->table)) return voter_.OnBallotRequest(*request, now);
    return change_.Compare(request->candidate, request->table, now);
  }
  if (const auto* vote = std::get_if<BallotVote>(&message)) {
    sync_.LearnSet(vote->shard, vote->set, actions);
    EndOutdatedRecovery();
    if (candidate_.OnVote(*vote, PromisedHere(), now)) Win(candidate_.ballot(), actions, now);
  } else if (const auto* denial = std::get_if<BallotDenial>(&message)) {
    candidate_.OnDenial(*denial, now);
    if (denial->reason == DenialReason::kNotInSync)
      sync_.OnOutsiderDenied(denial->voter, candidate_.asks(), actions);
  } else if (const auto* lease = std::get_if<LeaseRequest>(&message)) {
    voter_.NoteRequest(*lease);
    sync_.OnSetShown(lease->set);
    if (!change_.AgreesBy(lease->table)) return change_.Compare(lease->primary, lease->table, now);
    actions = voter_.OnLeaseRequest(*lease, now);
    // A replica whose own ballot has failed grants this term nothing (V3), but must know that it can take over.
    if (lease->set.Has(sync_.OwnMember()) && lease->primary == view_.self().primary)
      sync_.LearnSet(lease->shard, lease->set, actions);
  } else if (const auto* grant = std::get_if<LeaseGrant>(&message)) {
    if (grant->voter != view_.self().id) voter_.OnOthersGrant(*grant);
    if (lease_.OnGrant(*grant)) sync_.OnGrant(*grant, needs_term_, actions, now);
  } else if (const auto* legacy = std::get_if<LegacyVoteRequest>(&message)) {
    view_.ObserveEpoch(legacy->current_epoch);
    return voter_.OnLegacyRequest(*legacy, now);
  } else if (const auto* legacy_vote = std::get_if<LegacyVote>(&message)) {
    view_.ObserveEpoch(legacy_vote->current_epoch);
    if (legacy_.OnVote(*legacy_vote, now)) Win(legacy_.epoch(), actions, now);
  } else if (const auto* start = std::get_if<ManualStart>(&message)) {
    handover_.OnManualStart(start->replica, actions, now);
  } else {
    return AnswerOfTables(message, now);
  }
  return actions;
}

void Election::OnLinkDown(const NodeId& id) {
  lease_.OnLinkDown(id);
  handover_.OnLinkDown(id);
}

void Election::OnPeerBack(Instant now) {
  if (view_.self().is_primary() && (lease_.AsksAll() || !lease_.IsHeld(now))) lease_.AskSoon(now);
}

ElectionActions Election::DeliverOwn(ElectionActions actions, Instant now) {
  ElectionActions out;
  // A message to this node itself may be answered by more of them; each step goes from request to vote to win.
  for (size_t i = 0; i < actions.size(); ++i) {
    const auto* send = std::get_if<Send>(&actions[i]);
    if (send == nullptr || send->to != view_.self().id) {
      out.push_back(actions[i]);
      continue;
    }
    const ElectionMessage message = send->message;
    Append(actions, Answer(message, now));
  }
  return out;
}

ElectionActions Election::OnMessage(const ElectionMessage& message, Instant now) {
  return DeliverOwn(Answer(message, now), now);
}

void Election::OnOvertaken(uint64_t epoch) {
  if (NORN_PLANTED("B06")) return;
  legacy_.OnOvertaken(epoch);
}

void Election::OnFollow() {
  // The pause and the offset were those of the former primary. The new one may have later writes.
  if (manual_.running()) manual_.Stop();
  sync_.OnFollow();
  candidate_.Stop();
  legacy_.Reset();
  outdated_since_.reset();
}

ElectionActions Election::StartManual(ManualMode mode, Instant now) {
  CHECK(view_.Find(view_.self().primary) != nullptr);
  if (mode == ManualMode::kTakeover) return TakeOver(now);
  sync_.OnManualFailover(mode);
  legacy_.Reset();
  // Under norn rules nobody votes while the primary's lease lasts: FORCE, too, asks it to give that up. It need not answer.
  manual_.Start(mode, mode == ManualMode::kNormal || view_.voters().electorate().norn_rules, now);
  return {};
}

void Election::OnWritesHeld(Instant now) {
  if (!manual_.paused() || lease_.released()) return;
  const bool led = lease_.IsHeld(now);
  released_ = lease_.Release();
  if (led) released_.number |= LeaseStamp::kWasHeld;
}

void Election::OnPrimaryPaused(StreamOffset offset, LeaseStamp released) {
  manual_.OnPrimaryPaused(offset, released);
}

Instant Election::WritableUntil() const {
  const ClusterNode& self = view_.self();
  if (!self.is_primary() || holds_back()) return Instant::Past();
  if (sync_.LeadsSet()) {  // S3 of sync_keeper.h
    const bool serves = keeper().serves() && view_.voters().electorate().norn_rules;
    return serves ? lease_.HeldUntil() : Instant::Past();
  }
  if (!view_.voters().electorate().norn_rules || !NeedsLease()) return Instant::Never();
  return lease_.HeldUntil();
}

WriteFence Election::Fence() const {
  const bool fenced = view_.self().is_primary() && view_.voters().electorate().norn_rules;
  WriteFence fence{WritableUntil(), Instant::Past()};
  if (fenced) {
    fence.awaited_until = lease_.AwaitedUntil();
    // A primary that knows that it is cut off, or gives way, expects no further lease.
    if (view_.health().state().ok && !holds_back())
      fence.awaited_until = std::max(fence.awaited_until, lease_.NextAwaitedUntil());
  }
  return sync_.LeadsSet() ? sync_.Restrict(fence) : fence;
}

Instant Election::next_at() const {
  // The first set of a term is proposed as soon as the voters are read.
  if (keeper().phase() == SyncKeeper::Phase::kRead && !needs_term_) return sync_.asked_at();
  return std::min(candidate_.next_at(), lease_.next_at());
}

// ---- CLUSTER FORGET and TAKEOVER (W9 and W10 of voter_change.h) ----

ElectionActions Election::Dismiss(const NodeId& id, Instant now) {
  if (!view_.self().hears_quorum) return {};
  return DeliverOwn(change_.Dismiss(id, now), now);
}

ElectionActions Election::OnForgotten(const NodeId& id, const ClusterShardId& shard, Instant now) {
  ElectionActions actions;
  if (NORN_PLANTED("forget-outvotes")) lease_.SetOverruled(true);
  change_.OnForgotten(id);
  if (shard == view_.self().shard) lease_.OnMemberForgotten(now);
  const Electorate& electorate = view_.voters().electorate();
  const uint32_t listed = ListedVotes(electorate, change_);
  if (electorate.table != 0 && listed < electorate.quorum() && sync_.Leads() &&
      !lease_.overruled()) {
    actions.push_back(election_action::Tell{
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
  const Electorate& electorate = view_.voters().electorate();
  if (!electorate.norn_rules) return false;
  // Half of the votes grant a lease, but can never agree on a table without the forgotten half.
  if (electorate.table != 0 && ListedVotes(electorate, change_) < electorate.quorum()) return true;
  return lease_.VotedUntil() <= now || (!self.hears_quorum && !view_.voters().IsDecisive());
}

ElectionActions Election::TakeOver(Instant now) {
  CHECK(view_.Find(view_.self().primary) != nullptr || LacksQuorum(now));
  ElectionActions actions;
  sync_.OnManualFailover(ManualMode::kTakeover);
  const bool is_minority =
      view_.voters().UsesTables() && !(view_.self().hears_quorum && view_.voters().HasQuorumUp());
  const uint64_t skipped = is_minority ? kForcedSkip : 0;  // W10
  Win(std::max(view_.GreatestEpoch(), PromisedHere()) + 1 + skipped, actions, now);
  lease_.SetOverruled(true);
  return DeliverOwn(std::move(actions), now);
}

void Election::StepOrders(bool hears_quorum, ElectionActions& actions, Instant now) {
  const bool overruled = lease_.overruled();
  // A node with half of the votes grants itself the lease (L6 of lease.h), which confirms nothing.
  if (now < lease_.VotedUntil() && (hears_quorum || !view_.voters().IsDecisive()))
    lease_.SetOverruled(false);
  if (change_.DropTableIfAlone(now)) actions.push_back(Persist{});
  if (overruled && !hears_quorum && view_.voters().electorate().table != 0 &&
      change_.UnlistedVotes() > 0) {
    change_.StrikeUnlisted(now);
    actions.push_back(Persist{});
    actions.push_back(election_action::Tell{
        .warning = true,
        .line = "After a TAKEOVER, forgotten nodes lose their votes without the agreement of a "
                "majority. Should they still run, a shard may have two primaries."});
  }
  if (!record_.voters.struck) return;
  const Instant held_until = LeaseThatOutlastsTable();
  if (!change_.AdoptStruckTable(now)) return;
  actions.push_back(Persist{});
  OnNewTable(held_until, actions, now);
  actions.push_back(SendAll{change_.News()});
}

std::optional<TableNews> Election::NewsForStranger() const {
  if (!record_.voters.table.was_forced()) return std::nullopt;
  return change_.News();
}

void Election::OnStrangerClaimsShard(uint64_t config_epoch, Instant now) {
  const ClusterNode& self = view_.self();
  if (!record_.voters.table.was_forced() || config_epoch < self.config_epoch) return;
  if (now >= lease_.VotedUntil() || !self.is_primary()) return;
  view_.ObserveEpoch(config_epoch);
  needs_term_ = true;
}

}  // namespace norn::cluster
