// The rules of voting.

#include "engine/cluster/vote/voter.h"

#include <algorithm>
#include <utility>

#include "engine/base/check.h"
#include "engine/base/cover.h"
#include "engine/base/plant.h"
#include "engine/cluster/names/features.h"

namespace norn::cluster {

using election_action::Persist;
using election_action::Send;
using election_action::TellConfig;

namespace {

// From a vote until the winner's claim is here: a round of messages and two saves.
constexpr Duration kWinnerWait = Duration::Millis(100);

void Mark(DenialReason reason) {
  switch (reason) {
    case DenialReason::kNotReady:
      NORN_COVER("vote_not_ready");
      return;
    case DenialReason::kOldBallot:
      NORN_COVER("vote_old_ballot");
      return;
    case DenialReason::kStaleConfig:
      NORN_COVER("vote_stale_config");
      return;
    case DenialReason::kPrimaryUp:
      NORN_COVER("vote_primary_up");
      return;
    case DenialReason::kLeaseHeld:
      NORN_COVER("vote_lease_held");
      return;
    case DenialReason::kBetterReplica:
      NORN_COVER("vote_better_replica");
      return;
    case DenialReason::kOldData:
      NORN_COVER("vote_old_data");
      return;
    // No marks: a candidate rarely asks without data (Election::Mission), and who changes its shard tells everybody over
    // the links that its requests take later (Topology::FollowPrimary).
    case DenialReason::kNotACandidate:
    case DenialReason::kNoData:
    case DenialReason::kNotInSync:
      return;
  }
}

// The primary held the lease until it gave way to this candidate.
bool IsYielded(const BallotRequest& request) {
  return request.manual && request.released.was_held();
}

// A candidate that was reset is a primary too, but has no slots.
bool HasWon(const Topology& view, const ShardPromise& promise) {
  const ClusterNode* const candidate = view.Find(promise.candidate);
  return candidate != nullptr && candidate->is_primary() && candidate->owns_slots() &&
         candidate->config_epoch >= promise.ballot;
}

// V4. A primary that is back stays marked as failed for two node timeouts at most.
bool MayReturn(const ClusterNode& primary, Duration node_timeout, Instant now) {
  if (primary.starts.fails_to_start() || now - primary.offset_at > node_timeout) return false;
  if (primary.data.loading) return !primary.data.disk_stalled;
  return primary.health == Health::kFailed && now - primary.failed_at <= node_timeout * 2 &&
         (primary.data.keeps_files || primary.offset_at > primary.failed_at);
}

// V4. Tells whether the election of this empty candidate could erase data: a member answers with some, or is away with its files.
bool MayEraseData(const Topology& view, const FailureDetector& detector,
                  const BallotRequest& request, Instant now) {
  return std::ranges::any_of(view.MembersOf(request.shard), [&](const ClusterNode* member) {
    if (member->id == request.candidate) return false;
    const bool is_heard =
        member == &view.self() || (detector.Hears(member->id, now) && !detector.IsGone(member->id));
    if (!is_heard || member->loads_in_vain()) return member->data.files() == KeptFiles::kCurrent;
    return member->history.has_data || member->data.has_data || member->data.loading;
  });
}

// The last leader and all other members of the shard answer or have died in their loads, and none has data of that term: waiting brings
// none back.
bool IsTermLost(const Topology& view, const FailureDetector& detector, const BallotRequest& request,
                const NodeId& leader, uint64_t term, Instant now) {
  const ClusterNode* const last = view.Find(leader);
  if (last == nullptr || last->shard != request.shard) return false;
  if (!ShowsUnfit(*last) && !last->data.never_led) return false;
  return std::ranges::all_of(view.MembersOf(request.shard), [&](const ClusterNode* member) {
    if (member->id == request.candidate || member->loads_in_vain()) return true;
    const bool answers = member == &view.self() ||
                         (detector.AnswersOnLink(member->id) && detector.Hears(member->id, now));
    const bool has_data = member->history.has_data || member->data.has_data;
    return answers && member->offset_at != Instant::Past() && !member->data.loading &&
           (!has_data || member->history.reign < term);
  });
}

}  // namespace

Voter::Voter(const Topology& view, const FailureDetector& detector, const ElectionOptions& options,
             ElectionRecord& record, Instant now)
    : view_(view),
      detector_(detector),
      options_(options),
      record_(record),
      started_(now),
      born_(now) {
  if (record_.longest_lease == Duration()) record_.longest_lease = options_.lease();
  forgotten_until_ = longest_until_ = now + options_.AtLeast(record_.longest_lease);
  for (const auto& [shard, promise] : record_.promises) {
    if (!HasWon(view_, promise)) continue;
    uint64_t& latest = record_.reigns[shard];
    if (promise.ballot > latest) record_.leaders[shard] = promise.candidate;
    latest = std::max(latest, promise.ballot);  // V6: it won, and may have been granted a lease
  }
}

// V6. The restarts of any voter can change the table again and again. Only the first new table after a leader's failure can tell that
// the leader wrote later than this node knows.
void Voter::OnNewTable(Instant now) {
  table_since_ = now;
  table_until_ = longest_until_ = now + options_.AtLeast(record_.longest_lease);
  for (const auto& [shard, term] : record_.reigns) {
    const ClusterNode* const leader = view_.Find(LastLeader(shard));
    const auto [news, is_first] = term_news_.try_emplace(shard);
    const bool has_stayed_failed = !is_first && news->second.term == term && leader != nullptr &&
                                   leader->health == Health::kFailed &&
                                   leader->failed_at < news->second.at;
    if (!has_stayed_failed) news->second = {.term = term, .at = now};
  }
}

// ---- leases ----

void Voter::NoteRequest(const LeaseRequest& request) {
  LeaseStamp& latest = requests_[request.primary].latest;
  if (!latest.Covers(request.stamp)) latest = request.stamp;
}

void Voter::OnLinkClosed(const NodeId& holder, LeaseStamp last) {
  CHECK(last != LeaseStamp());
  LeaseStamp& closed = requests_[holder].closed;
  if (!closed.Covers(last)) closed = last;
}

// L3 of lease.h: tells whether the holder no longer counts on the grant of that request.
bool Voter::HasClosed(const NodeId& holder, LeaseStamp stamp) const {
  const auto requests = requests_.find(holder);
  return requests != requests_.end() && requests->second.closed.Covers(stamp);
}

// A node that lives closes links too, and its threads learn a moment later that the grant is void. So the process must also be missed.
bool Voter::HasExited(const NodeId& holder, LeaseStamp stamp) const {
  const ClusterNode* const node = view_.Find(holder);
  const bool is_replaced =
      node != nullptr && node->starts.boot != 0 && node->starts.boot != stamp.boot;
  return HasClosed(holder, stamp) && (is_replaced || detector_.IsGone(holder));
}

// V2: tells whether a node other than `other` may be writing by a grant of this node.
bool Voter::IsBound(const ClusterShardId& shard, const NodeId& other, Instant now) const {
  const auto given = given_.find(shard);
  if (given == given_.end() || given->second.over || given->second.holder == other) return false;
  return now <= given->second.until && !HasExited(given->second.holder, given->second.stamp);
}

// V2: tells whether another process with the requester's id may be. The requester may run on a copy of its files.
bool Voter::IsBoundToOtherProcess(const LeaseRequest& request, Instant now) const {
  const auto found = given_.find(request.shard);
  if (found == given_.end()) return false;
  const Given& given = found->second;
  return given.holder == request.primary && given.stamp.boot != request.stamp.boot && !given.over &&
         now <= given.until && !HasClosed(given.holder, given.stamp);
}

// For grants that this process did not give, at that time or earlier: tells whether their holder's process is gone.
bool Voter::HasEnded(const NodeId& holder, Instant granted_at) const {
  const auto never_led = never_led_at_.find(holder);
  if (never_led != never_led_at_.end() && never_led->second > granted_at) return true;
  const auto requests = requests_.find(holder);
  return requests != requests_.end() && HasExited(holder, requests->second.latest);
}

LeaseGrant Voter::Grant(const LeaseRequest& request, Instant now) {
  LeaseGrant answer{
      .voter = view_.self().id, .shard = request.shard, .stamp = request.stamp, .granted = false};
  const auto promise = record_.promises.find(request.shard);
  if (promise != record_.promises.end()) {
    const ShardPromise& promised = promise->second;
    answer.seen = promised.ballot;
    if (request.reign < promised.ballot) {  // V3
      NORN_COVER("lease_old_reign");
      return answer;
    }
    if (request.reign == promised.ballot && request.primary != promised.candidate) {
      // A TAKEOVER chose the number that a candidate was promised: only a greater one can settle it.
      NORN_COVER("lease_number_taken");
      answer.seen = promised.ballot + 1;
      return answer;
    }
  }
  const auto latest = record_.reigns.find(request.shard);
  if (latest != record_.reigns.end() && request.reign < latest->second) {
    answer.seen = std::max(answer.seen, latest->second);
    return answer;  // V3
  }
  // V2 after a restart: no vote has ended the last leader's lease if this term is a TAKEOVER's.
  const auto may_have_forgotten = [&] {
    if (request.reign <= answer.seen || request.primary == view_.self().id) return false;
    const bool is_new_term = latest == record_.reigns.end() || request.reign > latest->second;
    if (!is_new_term || now >= forgotten_until_ || given_.contains(request.shard)) return false;
    return std::ranges::any_of(view_.MembersOf(request.shard), [&](const ClusterNode* member) {
      return member->is_primary() && member->id != request.primary && member->told.norn_level > 0 &&
             member != &view_.self() && !detector_.AnswersOnLink(member->id) &&
             !HasEnded(member->id, started_);
    });
  };
  if (IsBound(request.shard, request.primary, now) || IsBoundToOtherProcess(request, now) ||
      may_have_forgotten()) {
    NORN_COVER("lease_bound");
    return answer;
  }
  const bool yielded = request.reign != 0 && request.reign == yielded_ballot_;
  if (IsYoung(request.primary, now) && !yielded) return answer;
  Promise(request, now);
  answer.granted = true;
  return answer;
}

// V8. The holder may still count on an earlier and longer grant, also one that this node does not remember.
void Voter::Promise(const LeaseRequest& request, Instant now) {
  const Duration length = options_.LeaseOrDefault(request.length);
  Given& given = given_[request.shard];
  const bool renews = given.holder == request.primary && !given.over;
  const Instant earlier =
      std::max({renews ? given.until : Instant::Past(), forgotten_until_, table_until_});
  // Requests on two links can overtake each other.
  const bool is_late = renews && given.stamp.Covers(request.stamp);
  given = {.holder = request.primary,
           .stamp = is_late ? given.stamp : request.stamp,
           .at = now,
           .until = std::max(earlier, now + options_.AtLeast(length))};
}

bool Voter::NoteLease(Duration told, Instant now) {
  const Duration length = options_.LeaseOrDefault(told);
  if (length < record_.longest_lease) {
    shorter_lease_ = std::max(shorter_lease_, length);
    return false;
  }
  shorter_lease_ = {};
  longest_until_ = now + options_.AtLeast(length);
  return std::exchange(record_.longest_lease, length) < length;
}

// That reign is what a later life of this node would conclude from what is durable: its promise, and that claim of a primary
// (which is saved before anything else is said). A sync less before a winner's first write.
bool Voter::ShowsInFile(const LeaseRequest& request) const {
  const auto promise = record_.promises.find(request.shard);
  return promise != record_.promises.end() && promise->second.ballot == request.reign &&
         promise->second.candidate == request.primary && HasWon(view_, promise->second);
}

void Voter::OnOthersGrant(const LeaseGrant& grant) {
  const auto given = given_.find(grant.shard);
  if (!grant.granted || given == given_.end() || given->second.holder != grant.voter) return;
  const auto latest = record_.reigns.find(grant.shard);
  // The new primary has recorded that term already.
  if (grant.seen > 0 && (latest == record_.reigns.end() || grant.seen >= latest->second))
    given->second.over = true;
}

ElectionActions Voter::OnLeaseRequest(const LeaseRequest& request, Instant now) {
  ElectionActions actions;
  const auto latest = record_.reigns.find(request.shard);
  const uint64_t known = latest == record_.reigns.end() ? 0 : latest->second;
  // V2: this node held the lease. Its grant frees those who granted it that, and have not voted for its successor.
  const auto given = given_.find(request.shard);
  const bool was_deposed = given != given_.end() && given->second.holder == view_.self().id &&
                           request.primary != view_.self().id && request.reign > known;
  // After a TAKEOVER no vote has ended the lease of this node, which follows the new primary by now.
  if (was_deposed && view_.self().primary == request.primary) given->second.over = true;
  LeaseGrant answer = Grant(request, now);
  if (answer.granted && request.reign > known) {
    record_.reigns[request.shard] = request.reign;
    record_.leaders[request.shard] = request.primary;
    if (!ShowsInFile(request)) actions.push_back(Persist{});  // V6
  }
  if (answer.granted && request.set.IsAfter(record_.SetOf(request.shard))) {  // S1 of sync_keeper.h
    record_.sets[request.shard] = request.set;
    if (actions.empty()) actions.push_back(Persist{});
  }
  const bool is_longest = answer.granted && NoteLease(request.length, now);
  if (is_longest && actions.empty()) actions.push_back(Persist{});  // V8
  if (answer.granted) answer.set = record_.SetOf(request.shard);
  if (answer.granted && was_deposed) {
    answer.seen = request.reign;
    actions.push_back(election_action::SendAll{answer});
  } else {
    actions.push_back(Send{request.primary, answer});
  }
  return actions;
}

// ---- ballots ----

// The primary itself said that it writes no more, and this node granted it nothing since.
bool Voter::WasReleased(const BallotRequest& request) const {
  if (NORN_PLANTED("release-unheard")) return false;
  const auto given = given_.find(request.shard);
  if (!request.manual || given == given_.end()) return false;
  const uint64_t last_released = request.released.number & ~LeaseStamp::kWasHeld;
  const bool released = given->second.stamp.boot == request.released.boot &&
                        given->second.stamp.number <= last_released;
  if (released) NORN_COVER("vote_released");
  return released;
}

// Whether it could be writing, were it the last that got a lease.
bool Voter::MayHold(const NodeId& leader, const BallotRequest& request) const {
  if (leader.empty()) return true;
  const ClusterNode* primary = view_.PrimaryOfShard(request.shard);
  // A primary that resumed after its release requests leases again, which only a node that it reaches can notice.
  const bool is_connected = leader == view_.self().id || detector_.AnswersOnLink(leader);
  const bool released = request.manual && request.released != LeaseStamp() && primary != nullptr &&
                        leader == primary->id && is_connected;
  return leader != request.candidate && !released &&
         !HasEnded(leader, std::max(started_, table_since_));
}

// Empty: not known.
NodeId Voter::LastLeader(const ClusterShardId& shard) const {
  const auto known = record_.leaders.find(shard);
  if (known != record_.leaders.end()) return known->second;
  const auto latest = record_.reigns.find(shard);
  const ClusterNode* primary = view_.PrimaryOfShard(shard);
  const bool first = latest == record_.reigns.end() || latest->second == 0;
  // The shard's first, or one that was elected since.
  return first && primary != nullptr ? primary->id : NodeId();
}

// V2, for what an earlier life granted. Only its last grant in the shard can let somebody write: whoever reigned later was elected
// by a quorum that was free of the one before. To whom that was the record says, or the first lease that this life grants.
bool Voter::MayBeBoundByForgotten(const BallotRequest& request, Instant now) const {
  if (now >= forgotten_until_ || given_.contains(request.shard)) return false;
  const auto promise = record_.promises.find(request.shard);
  const auto latest = record_.reigns.find(request.shard);
  const uint64_t reign = latest == record_.reigns.end() ? 0 : latest->second;
  const bool promised = promise != record_.promises.end() && promise->second.ballot >= reign;
  return MayHold(promised ? promise->second.candidate : LastLeader(request.shard), request);
}

// V2, for what others granted by the voter table before this one (W5 of voter_change.h).
bool Voter::MayBeBoundByTableBefore(const BallotRequest& request, Instant now) const {
  if (now >= table_until_) return false;
  const auto given = given_.find(request.shard);
  if (given != given_.end() && given->second.at > table_since_) return false;
  return MayHold(LastLeader(request.shard), request);
}

bool Voter::Settle(Instant now) {
  const bool settles_table = now >= table_until_ && std::exchange(record_.voters.recent, false);
  const Duration longest = std::max(shorter_lease_, options_.lease());
  if (now <= longest_until_ || longest >= record_.longest_lease) return settles_table;
  record_.longest_lease = longest;
  NoteLease(longest, now);
  return true;
}

bool Voter::IsYoung(const NodeId& leader, Instant now) const {
  const auto counts_refusals = [](const ClusterNode* member) {
    return member->told.norn_level < kProcessIdsLevel;
  };
  return leader == view_.self().id && now < born_ + options_.youth() &&
         view_.MembersOf(view_.self().shard).size() > 1 &&
         std::ranges::any_of(view_.MembersOf(view_.self().shard), counts_refusals);
}

// A replica whose last word is older than the failure may have read more of the stream since. It speaks up when it learns of
// the failure; that much time it is given.
bool Voter::KnowsBetter(const BallotRequest& request, Instant now) const {
  if (NORN_PLANTED("any-replica")) return false;
  const ClusterNode* primary = view_.PrimaryOfShard(request.shard);
  const bool failed = primary != nullptr && primary->health == Health::kFailed;
  const bool early = failed && now - primary->failed_at < kNewsWait;
  const bool leads = primary != nullptr && primary->id == request.candidate && !failed;
  if (primary != nullptr && primary->id != request.candidate &&
      primary->history > request.history && MayReturn(*primary, options_.node_timeout, now))
    return true;
  for (const ClusterNode* node : view_.MembersOf(request.shard)) {
    if (node->id == request.candidate || node->is_primary()) continue;
    const bool able = node->health == Health::kUp && node->hears_quorum &&
                      !node->told.no_failover && !node->data.loading;
    const bool is_ahead = node->history.has_data && node->history > request.history;
    const bool same_term = node->history.reign == request.history.reign;
    if (able && is_ahead && !(leads && same_term)) return true;
    if (able && early && node->offset_at < primary->failed_at) return true;
  }
  return false;
}

bool Voter::MayBeOutlived(const BallotRequest& request, Instant now) const {
  if (NORN_PLANTED("old-data-wins")) return false;
  const auto latest = record_.reigns.find(request.shard);
  if (latest == record_.reigns.end() || request.history.reign >= latest->second) return false;
  const NodeId leader = LastLeader(request.shard);
  if (IsTermLost(view_, detector_, request, leader, latest->second, now)) return false;
  const auto given = given_.find(request.shard);
  // By the table before others may have heard of it later.
  const auto news = term_news_.find(request.shard);
  const bool has_news = news != term_news_.end() && news->second.term == latest->second;
  const Instant heard_of = std::max(given == given_.end() ? started_ : given->second.at,
                                    has_news ? news->second.at : table_since_);
  return now - heard_of <= options_.old_data_wait();
}

std::optional<DenialReason> Voter::WhyNot(const BallotRequest& request, Instant now) const {
  const ClusterNode* candidate = view_.Find(request.candidate);
  if (candidate == nullptr || candidate->shard != request.shard) {
    return DenialReason::kNotACandidate;
  }
  if ((IsYoung(request.candidate, now) && !IsYielded(request)) ||
      MayBeBoundByForgotten(request, now) || MayBeBoundByTableBefore(request, now)) {
    return DenialReason::kNotReady;
  }
  const auto promise = record_.promises.find(request.shard);
  if (promise != record_.promises.end()) {
    const ShardPromise& promised = promise->second;
    const bool again = promised.ballot == request.ballot && promised.candidate == request.candidate;
    if (request.ballot <= promised.ballot && !again) return DenialReason::kOldBallot;  // V1
  }
  const ClusterNode* primary = view_.PrimaryOfShard(request.shard);
  if (primary != nullptr && primary != candidate) {
    if (primary->config_epoch > request.config_epoch) return DenialReason::kStaleConfig;  // V5
    const bool down = primary->health == Health::kFailed || detector_.IsGone(primary->id) ||
                      view_.claims().IsOutdated(*primary, request.history) || ShowsUnfit(*primary);
    if (!down && !request.manual) return DenialReason::kPrimaryUp;
  }
  if (IsBound(request.shard, request.candidate, now) && !WasReleased(request)) {
    return DenialReason::kLeaseHeld;  // V2
  }
  const SyncSet& stored = record_.SetOf(request.shard);
  const SyncSet& set = request.set.IsAfter(stored) ? request.set : stored;
  if (!request.manual && !request.history.has_data &&
      (!request.accepts_loss || set.live() || MayEraseData(view_, detector_, request, now))) {
    return DenialReason::kNoData;  // V4
  }
  if (set.live()) {  // V7
    if (request.accepts_loss || set.Has({request.candidate, request.data_id})) return std::nullopt;
    return DenialReason::kNotInSync;
  }
  if (!request.manual && MayBeOutlived(request, now)) return DenialReason::kOldData;  // V6
  if (!request.manual && KnowsBetter(request, now)) return DenialReason::kBetterReplica;
  return std::nullopt;
}

bool Voter::AwaitsWinner(const BallotRequest& request, Instant now) const {
  const auto voted = voted_at_.find(request.shard);
  if (request.manual || voted == voted_at_.end() || now - voted->second >= kWinnerWait)
    return false;
  const ShardPromise& promised = record_.promises.at(request.shard);
  return promised.candidate != request.candidate && promised.ballot < request.ballot;
}

ElectionActions Voter::OnBallotRequest(const BallotRequest& request, Instant now) {
  ElectionActions actions;
  if (const std::optional<DenialReason> reason = WhyNot(request, now)) {
    Mark(*reason);
    const auto promise = record_.promises.find(request.shard);
    if (*reason == DenialReason::kStaleConfig) {
      const ClusterNode* primary = view_.PrimaryOfShard(request.shard);
      actions.push_back(TellConfig{request.candidate, primary->id});
    }
    actions.push_back(
        Send{request.candidate,
             BallotDenial{.voter = view_.self().id,
                          .candidate = request.candidate,
                          .shard = request.shard,
                          .ballot = request.ballot,
                          .reason = *reason,
                          .seen = promise == record_.promises.end() ? 0 : promise->second.ballot}});
    return actions;
  }
  CHECK(request.history.has_data || request.manual || request.accepts_loss);  // V4
  const bool stands = request.candidate == view_.self().id;
  if (stands && IsYielded(request)) yielded_ballot_ = request.ballot;
  const ShardPromise promise{request.ballot, request.candidate};
  const bool again = std::exchange(record_.promises[request.shard], promise) == promise;
  // What bound this node to another is over (released, expired, or its holder gone), or WhyNot had said so.
  const auto given = given_.find(request.shard);
  if (given != given_.end() && given->second.holder != request.candidate) given->second.over = true;
  // V1. Asked again, it answers behind the first Persist.
  if (!again) {
    voted_at_[request.shard] = now;
    actions.push_back(Persist{});
  }
  actions.push_back(Send{request.candidate, BallotVote{.voter = view_.self().id,
                                                       .candidate = request.candidate,
                                                       .shard = request.shard,
                                                       .ballot = request.ballot,
                                                       .set = record_.SetOf(request.shard)}});
  return actions;
}

// ---- legacy ----

// V5: who owns claimed slots by a later configuration.
std::vector<NodeId> Voter::LaterOwners(const LegacyVoteRequest& request) const {
  std::vector<NodeId> owners;
  for (const SlotId slot : ToSet(request.slots)) {
    const ClusterNode* owner = view_.OwnerOf(slot);
    if (owner == nullptr || owner->config_epoch <= request.config_epoch) continue;
    if (std::ranges::find(owners, owner->id) == owners.end()) owners.push_back(owner->id);
  }
  return owners;
}

ElectionActions Voter::OnLegacyRequest(const LegacyVoteRequest& request, Instant now) {
  ElectionActions actions;
  // Where all are norn nodes only ballots count: two kinds of votes at once would elect two.
  if (view_.voters().electorate().norn_rules || !view_.voters().IsVoter(view_.self()))
    return actions;
  if (request.current_epoch < view_.current_epoch()) return actions;
  if (record_.last_vote_epoch >= view_.current_epoch()) return actions;  // V1
  const ClusterNode* candidate = view_.Find(request.candidate);
  if (candidate == nullptr || candidate->is_primary()) return actions;
  const ClusterNode* primary = view_.Find(candidate->primary);
  if (primary == nullptr) return actions;
  if (primary->health != Health::kFailed && !request.force) return actions;
  const Duration spacing = options_.node_timeout * options_.legacy_vote_spacing_timeouts;
  const auto voted = legacy_voted_at_.find(primary->id);
  if (voted != legacy_voted_at_.end() && now - voted->second < spacing) return actions;
  const std::vector<NodeId> later = LaterOwners(request);
  for (const NodeId& owner : later) actions.push_back(TellConfig{request.candidate, owner});
  if (!later.empty()) return actions;
  record_.last_vote_epoch = view_.current_epoch();
  legacy_voted_at_[primary->id] = now;
  actions.push_back(Persist{});  // V1
  actions.push_back(Send{request.candidate, LegacyVote{.voter = view_.self().id,
                                                       .current_epoch = view_.current_epoch()}});
  return actions;
}

}  // namespace norn::cluster
