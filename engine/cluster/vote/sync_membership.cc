#include "engine/cluster/vote/sync_membership.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <utility>

#include "engine/base/check.h"
#include "engine/base/plant.h"

namespace norn::cluster {
namespace {

using SyncPhase = SyncKeeper::Phase;

// A little less than the time between two steps.
constexpr Duration kSyncRepeat = Duration::Millis(90);
// Commands wait this long for the first set of a term: two rounds of messages, each with a sync.
constexpr Duration kOpeningPatience = Duration::Seconds(1);

election_action::Tell SyncWarning(std::string line) {
  return {.warning = true, .line = std::move(line)};
}

election_action::Tell SetHasEnded() {
  return SyncWarning(
      "Synchronous replication of this shard has ended (target-sync-replicas is 0 on its "
      "primary): a failover may lose acknowledged writes from now on.");
}

election_action::Tell MinimumNews(const SyncKeeper& keeper, const SyncOptions& options) {
  if (!keeper.too_few()) return {.line = "Enough synchronous replicas answer again."};
  return SyncWarning(
      fmt::format("Fewer synchronous replicas answer than min-sync-replicas ({}): no write is "
                  "committed until a replica has caught up.",
                  options.minimum));
}

}  // namespace

const SyncSet& SyncMembership::known_set() const { return record_.SetOf(view_.self().shard); }

bool SyncMembership::KeepsSet() const {
  return options_.sync.on() || known_set().live() || keeper_.asks();
}

bool SyncMembership::Leads() const {
  const ClusterNode& self = view_.self();
  return self.is_primary() && (view_.HoldsSlots(self) || imports_);
}

bool SyncMembership::InSet() const { return known_set().Has(OwnMember()) && !denied_as_outsider_; }

bool SyncMembership::MayLackWrites(ManualMode mode) const {
  if (!KeepsSet()) return false;
  return mode == ManualMode::kTakeover || (mode == ManualMode::kForce && !InSet());
}

bool SyncMembership::unfit() const {
  if (keeper_.phase() == SyncPhase::kUnfit) return true;
  if (objectors_.empty() || !Leads()) return false;
  uint32_t left = 0;
  for (const auto& [id, node] : view_.nodes()) {
    if (node.health == Health::kUp && !objectors_.contains(id))
      left += view_.voters().VotesOf(node);
  }
  return left < view_.voters().electorate().quorum();
}

void SyncMembership::AcceptLoss() {
  objectors_.clear();
  accepts_loss_ = true;
  judged_set_.reset();
  keeper_.Stop();
}

void SyncMembership::OnManualFailover(ManualMode mode) {
  accepts_loss_ = MayLackWrites(mode);
  judged_set_.reset();
}

bool SyncMembership::EndOutdatedLoss() {
  if (!accepts_loss_) judged_set_.reset();
  if (!judged_set_ || *judged_set_ == known_set()) return false;
  judged_set_.reset();
  accepts_loss_ = false;
  keeper_.Stop();
  return true;
}

bool SyncMembership::AllKnowSets() const {
  return std::ranges::all_of(view_.nodes(), [this](const auto& entry) {
    const ClusterNode& node = entry.second;
    return node.told.norn_level > 0 || !view_.HasSlots(node.shard);
  });
}

// Before the first voter table, views may differ on who votes. A decisive node (L6 of lease.h) is in every quorum, so it is one by
// itself, unless another node of its shard could say the same.
bool SyncMembership::IsSetQuorum(const std::set<NodeId>& voters) const {
  const Electorate& electorate = view_.voters().electorate();
  const ClusterNode& self = view_.self();
  if (!voters.contains(self.id)) return false;
  if (lease_.overruled() && !options_.sync.on()) return true;  // the set ends by order
  if (electorate.table == 0) return view_.nodes().size() == 1;
  if (view_.voters().VotesOf(voters) >= electorate.quorum()) return true;
  return view_.voters().IsDecisive() &&
         std::ranges::none_of(view_.MembersOf(self.shard), [&](const ClusterNode* other) {
           return other != &self &&
                  view_.voters().VotesOf(*other) + electorate.quorum() > electorate.size;
         });
}

void SyncMembership::BeginSet(bool needs_term, Instant now) {
  keeper_.Stop();
  if (!LeadsSet() || old_nodes_) return;
  keeper_.Begin(OwnMember(), record_.reign, accepts_loss_, now);
  if (NORN_PLANTED("sync-outsider")) return;
  // A primary that restarted with another data id need not bind the voters to learn that it is unfit.
  const bool lost_data =
      (needs_term || known_set().term == record_.reign) && !known_set().Admits(OwnMember());
  if (lost_data && !accepts_loss_) keeper_.GiveUp();
}

void SyncMembership::OnWon(Instant now) {
  denied_as_outsider_ = false;
  objectors_.clear();
  BeginSet(/*needs_term=*/false, now);
}

void SyncMembership::Observe(const SyncFacts& facts, bool manual_running) {
  data_id_ = facts.data_id;
  imports_ = facts.imports && options_.sync.on();
  if (!view_.self().is_primary() && !manual_running) accepts_loss_ = false;
  // Voters keep the set of a shard that was emptied. It has no writes to lose, so its primary may begin the next set with any data.
  const bool empty = view_.self().is_primary() && !Leads() && !view_.HoldsKeys(view_.self());
  if (empty) accepts_loss_ = KeepsSet();
}

void SyncMembership::Stop() {
  old_nodes_ = false;
  keeper_.Stop();
}

SyncMembership::Needs SyncMembership::Step(const SyncFacts& facts, const NodeId& successor,
                                           bool needs_term, ElectionActions& actions, Instant now) {
  CHECK(LeadsSet());
  const bool had_old_nodes = std::exchange(old_nodes_, !AllKnowSets());
  if (old_nodes_ && !options_.sync.on()) {
    EndBesideOldNodes(actions);
    return {};
  }
  if (old_nodes_ && !had_old_nodes) {
    actions.push_back(SyncWarning(
        "Synchronous replication needs every node of the cluster to be norn: this "
        "shard serves nothing until the others are replaced or removed, or target-sync-replicas is "
        "0."));
  }
  const SyncPhase before = keeper_.phase();
  const bool stale = keeper_.self() != OwnMember() || keeper_.term() != record_.reign;
  if (before == SyncPhase::kIdle || stale || old_nodes_) BeginSet(needs_term, now);
  if (old_nodes_ || lease_.released()) return {};
  return StepKeeper(facts, successor, actions, now);
}

// Such nodes store no set, so none can be agreed. The set travels with later lease requests.
void SyncMembership::EndBesideOldNodes(ElectionActions& actions) {
  Stop();
  objectors_.clear();
  const SyncSet last = known_set();
  if (!last.live()) return;
  LearnSet(view_.self().shard,
           {.term = std::max(last.term, record_.reign), .version = last.version + 1}, actions);
  actions.push_back(SetHasEnded());
}

// Follows a shorter time at once, and a longer one slowly: a busy node is not far away.
void SyncMembership::NoteRoundTrip(const NodeId& node, Instant now) {
  const Instant sent = lease_.SentTo(node);
  const ClusterNode* const member = view_.Find(node);
  if (sent == Instant::Past() || member == nullptr || member->shard != view_.self().shard) return;
  const Duration sample = now - sent;
  Duration& known = round_trips_.try_emplace(node, sample).first->second;
  known = std::min(sample, known + (sample - known) / 8);
}

SyncKeeper::Standing SyncMembership::StandingOf(const ClusterNode& node, const SyncFacts& facts,
                                                Instant now) const {
  const auto is_signed_by_node = [&](const SyncAck& ack) {
    return ack.member.node == node.id && !known_set().Has(ack.member);
  };
  const auto is_of_node = [&](const SyncAck& ack) { return ack.member.node == node.id; };
  // A former primary with writes that were never committed cannot resume.
  const bool awaits_full_sync = node.primary == view_.self().id &&
                                node.history.reign < view_.self().history.reign &&
                                std::ranges::none_of(facts.acks, is_of_node);
  const auto round_trip = round_trips_.find(node.id);
  // A replica that does not stand would be no successor.
  return {.is_at_fault = node.told.no_failover || node.health == Health::kFailed ||
                         detector_.IsGone(node.id) || detector_.IsBusy(node.id, now) ||
                         node.data.loading || node.data.disk_stalled || node.data.refuses_sync ||
                         awaits_full_sync || std::ranges::count(facts.declined, node.id) > 0 ||
                         std::ranges::any_of(facts.acks, is_signed_by_node),
          .never_stands = node.is_read_only_copy(),
          .shares_zone = std::ranges::count(facts.in_own_zone, node.id) > 0,
          .round_trip = round_trip == round_trips_.end() ? Duration() : round_trip->second};
}

void SyncMembership::WarnIfUnfit(ElectionActions& actions) {
  if (unfit() && !std::exchange(told_unfit_, true)) {
    actions.push_back(SyncWarning(fmt::format(
        "This primary may lack acknowledged writes: its data is not that of a member of the "
        "in-sync set ({}). It serves nothing until a member takes over. If no member can return "
        "with its data, copy the nodes' directories, and run CLUSTER FAILOVER FORCE on a member of "
        "the set with the highest sync_set_version: writes that its files lack are then lost.",
        NodesText(known_set()))));
  }
  told_unfit_ = unfit();
}

SyncMembership::Needs SyncMembership::StepKeeper(const SyncFacts& facts, const NodeId& successor,
                                                 ElectionActions& actions, Instant now) {
  const ClusterNode& self = view_.self();
  SyncFacts of_shard = facts;
  std::erase_if(of_shard.acks, [&](const SyncAck& ack) {
    const ClusterNode* node = view_.Find(ack.member.node);
    return node == nullptr || node == &self || node->shard != self.shard;
  });
  std::set<NodeId> down;
  std::set<NodeId> busy;
  std::map<NodeId, SyncKeeper::Standing> standings;
  for (const ClusterNode* node : view_.MembersOf(self.shard)) {
    standings[node->id] = StandingOf(*node, facts, now);
    if (node->health == Health::kFailed) down.insert(node->id);
    if (detector_.IsBusy(node->id, now)) busy.insert(node->id);
  }
  std::erase_if(round_trips_, [&](const auto& entry) { return !standings.contains(entry.first); });
  const Instant voted_until = lease_.VotedUntil();
  SyncSet known = known_set();
  const bool opens = keeper_.phase() == SyncPhase::kRead;
  const bool outsider = !known.Admits(OwnMember());
  const bool is_overtaken = opens && known.term > record_.reign;
  if (is_overtaken) view_.ObserveEpoch(known.term);
  const SyncKeeper::Inputs inputs{
      .options = options_.sync,
      .facts = of_shard,
      .down = down,
      .successor = successor,
      .patience = std::max(options_.long_timeout(), SyncKeeper::kStall),
      .busy = std::move(busy),
      .standings = std::move(standings),
      .granted_at = voted_until == Instant::Past() ? voted_until : voted_until - options_.lease(),
      .is_decisive = view_.voters().IsDecisive()};
  const bool had_too_few = keeper_.too_few();
  const bool changed = keeper_.Step(inputs, known, now);
  if (keeper_.too_few() != had_too_few) actions.push_back(MinimumNews(keeper_, options_.sync));
  if (changed) {
    record_.sets[self.shard] = known;
    actions.push_back(election_action::Persist{});  // S1
  }
  if (opens && changed) {
    accepts_loss_ = false;
    if (outsider && view_.HoldsKeys(self)) {
      actions.push_back(SyncWarning(
          judged_set_ ? "This node leads as the furthest copy: only writes that were on no "
                        "member's disk can be missing."
                      : "This node leads by an operator's order without being in the in-sync set: "
                        "acknowledged writes that it lacks are lost."));
    }
  }
  const bool due = changed || now >= asked_at_ + kSyncRepeat;
  return {.new_term = is_overtaken, .lease_request = (keeper_.asks() || keeper_.probes()) && due};
}

void SyncMembership::OnLeaseRequested(Instant now) {
  if (keeper_.asks() || keeper_.probes()) asked_at_ = now;
}

void SyncMembership::OnGrant(const LeaseGrant& grant, bool needs_term, ElectionActions& actions,
                             Instant now) {
  if (keeper_.phase() == SyncPhase::kIdle) {
    if (NORN_PLANTED("sync-unread")) return;
    // The option is off here, and this node must end a set that it did not know of.
    if (grant.set.IsAfter(known_set()) && grant.set.live()) {
      LearnSet(view_.self().shard, grant.set, actions);
      BeginSet(needs_term, now);
    }
    return;
  }
  NoteRoundTrip(grant.voter, now);
  SyncSet known = known_set();
  if (keeper_.OnGrant(grant.voter, grant.set, known)) LearnSet(view_.self().shard, known, actions);
  // S1: this node's own grant comes before its save, and may be a quorum by itself. A step after the save counts it.
  const bool is_unsaved = grant.voter == view_.self().id &&
                          keeper_.phase() != SyncPhase::kReading &&
                          view_.MembersOf(view_.self().shard).size() > 1;
  if (!is_unsaved) CountGrants(actions);
}

void SyncMembership::CountGrants(ElectionActions& actions) {
  if (!keeper_.asks() || !IsSetQuorum(keeper_.heard())) return;
  keeper_.OnQuorum();
  if (!keeper_.serves()) return;
  const SyncSet& agreed = keeper_.agreed();
  if (!agreed.live()) {
    actions.push_back(SetHasEnded());
    return;
  }
  actions.push_back(
      election_action::Tell{.line = fmt::format("In-sync set {} of term {} is agreed: {}",
                                                agreed.version, agreed.term, NodesText(agreed))});
}

void SyncMembership::LearnSet(const ClusterShardId& shard, const SyncSet& set,
                              ElectionActions& actions) {
  if (!set.IsAfter(record_.SetOf(shard))) return;
  record_.sets[shard] = set;
  if (shard == view_.self().shard) denied_as_outsider_ = false;
  actions.push_back(election_action::Persist{});
}

void SyncMembership::OnOutsiderDenied(const NodeId& voter, bool asks_for_votes,
                                      ElectionActions& actions) {
  if (view_.self().is_primary() && asks_for_votes && !accepts_loss_) objectors_.insert(voter);
  if (view_.self().is_primary() || std::exchange(denied_as_outsider_, true)) return;
  actions.push_back(SyncWarning(
      "A voter denied this replica's election: it is not in the in-sync set, and may lack "
      "acknowledged writes. Only if no other node takes over, and no member of the set can return "
      "with its data, copy the nodes' directories, and run CLUSTER FAILOVER FORCE on a member of "
      "the "
      "set with the highest sync_set_version: writes that it lacks are then lost."));
}

// A denial is outdated once the primary shows a set with this node.
void SyncMembership::OnSetShown(const SyncSet& set) {
  if (set.Has(OwnMember()) && !known_set().IsAfter(set)) denied_as_outsider_ = false;
}

WriteFence SyncMembership::Restrict(WriteFence fence) const {
  using Refusal = WriteFence::Refusal;
  fence.reads = true;
  if (old_nodes_ || unfit()) {
    fence.refusal = old_nodes_ ? Refusal::kOldNodes : Refusal::kUnfit;
    fence.awaited_until = Instant::Past();
  } else if (!keeper_.serves()) {
    fence.awaited_until = keeper_.began_at() + kOpeningPatience;
  } else if (!options_.sync.on()) {
    // Replies no longer wait for commits, so nothing runs until the voters have ended the set.
    fence.until = Instant::Past();
    fence.awaited_until = std::max(fence.awaited_until, lease_.VotedUntil());
  } else if (keeper_.too_few()) {
    fence.refusal = Refusal::kFewReplicas;
  } else if (keeper_.blocked()) {
    fence.refusal = Refusal::kStalled;
  }
  return fence;
}

}  // namespace norn::cluster
