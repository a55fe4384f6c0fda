#include "scenarios/tools/explain/failover_cases.h"

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "scenarios/tools/explain/rules.h"

namespace norn::scenarios::inference {
namespace {

class CaseSorter {
 public:
  explicit CaseSorter(CaseBook& book) : book_(book) {}

  void Take(const Event& event) {
    line_ = &event;
    NodeState& state = book_.state(event.node);
    switch (event.kind) {
      case Kind::kStarted:
        state.starting = true;
        if (!event.line.empty()) state.logged_start_ns = event.at_ns;
        state.cluster_down = false;
        for (FailoverCase& one : book_.recent()) one.accusers.erase(event.node);
        [[fallthrough]];
      case Kind::kReset:
        state.started_ns = event.at_ns;
        return;
      case Kind::kIsPrimary:
      case Kind::kIsReplica:
        state.logs_as_primary = event.kind == Kind::kIsPrimary;
        return state.logs_as_primary ? Leads(event) : void();
      case Kind::kDeclaresFailed:
      case Kind::kHearsFailed:
        return Declared(event);
      case Kind::kSeesAgain:
        return SeenAgain(event);
      case Kind::kServesSlots:
      case Kind::kConfirmed:
        return Returned(event.node);
      case Kind::kLosesPrimary:
      case Kind::kCannotReachPrimary:
        if (!roles_.HasOwnPrimary(event.node, event.at_ns)) return;
        state.lost_primary = true;
        if (event.kind == Kind::kCannotReachPrimary)
          state.unreachable_ns = std::min(state.unreachable_ns, event.at_ns);
        return;
      case Kind::kHasCopied:
      case Kind::kResumes:
        return Connected(event);
      case Kind::kClusterDown:
        if (!std::exchange(state.cluster_down, true)) state.down_ns = event.at_ns;
        return;
      case Kind::kClusterUp:
        return ClusterUp(event);
      default:
        return TakeElection(event, state);
    }
  }

 private:
  using NodeState = CaseBook::NodeState;

  void TakeElection(const Event& event, NodeState& state) {
    const auto index = static_cast<size_t>(&event - book_.incident.events.data());
    switch (event.kind) {
      case Kind::kAskedToTakeOver:
      case Kind::kHasAllData:
        state.gave_up_ns = INT64_MIN;
        AskedByUser(event.node, book_.PrimaryOf(event.node, event.at_ns));
        if (event.details != "TAKEOVER") return;
        state.handover_ns = INT64_MIN;
        state.seized_ns = event.at_ns;
        return Won(event);
      case Kind::kHandsOver:
        if (!Holds(Claim::kNoRequest, event.about)) AskedByUser(event.about, event.node);
        return;
      case Kind::kHandoverTimedOut:
        return TimedOut(event);
      case Kind::kPlansElection:
      case Kind::kCannotElect:
        return Tries(event);
      case Kind::kCallsElection: {
        Attempt& attempt = AttemptOf(event.node);
        if (!std::exchange(attempt.told, true)) attempt.asked_ns = event.at_ns;
        attempt.config_epoch = static_cast<uint64_t>(event.amount);
        return;
      }
      case Kind::kGrantsVote:
        if (book_.OpenOf(event.about) != nullptr) MayBeBack(event.about);
        return AttemptOf(event.about).granted.push_back(index);
      case Kind::kDeniesVote:
        return AttemptOf(event.about).denied.push_back(index);
      case Kind::kWinsElection:
        return Won(event);
      case Kind::kReplaces:
        Won(event);
        return SeenTakeover(event.about, event.node);
      case Kind::kSeesTakeover:
        return SeenTakeover(event.from, event.about);
      case Kind::kSeesPrimary:
        return SeenAsPrimary(event);
      case Kind::kFollows:
        state.followed_ns = event.at_ns;
        return Followed(event);
      default:
        return;
    }
  }

  // Asks the rules about the line at hand.
  bool Holds(Claim claim, size_t node, const FailoverCase* one = nullptr) const {
    return Ask(claim, {book_, one != nullptr ? *one : no_case_, line_, node});
  }
  int64_t now_ns() const { return line_->at_ns; }

  // ---- failures and returns ----

  void Declared(const Event& event) {
    FailoverCase* open = book_.OpenOf(event.about);
    // A node logs one verdict for each failure.
    if (open != nullptr &&
        (open->manual || open->back_ns != kNever || open->IsPast(event.at_ns) ||
         (open->accusers.contains(event.node) && event.at_ns > open->last_ns + kClockNs))) {
      open->closed_ns = event.at_ns;
      NodeState& state = book_.state(event.about);
      state.back_ns = std::max(state.back_ns, open->manual ? open->lost_ns : open->last_ns + 1);
      open = nullptr;
    }
    if (open == nullptr) {
      open = &book_.Open(event.about, event.at_ns);
      open->of_replica = book_.IsReplaced(event.about) ||
                         !roles_.MayOwnSlots(event.about, event.at_ns) ||
                         event.of == Incident::kHadNoSlots;
    }
    open->declared_ns = std::min(open->declared_ns, event.at_ns);
    open->last_ns = event.at_ns;
    open->failed = true;
    open->accusers.insert(event.node);
  }

  void MayBeBack(size_t primary) {
    book_.state(primary).back_ns = now_ns();
    FailoverCase* const open = book_.OpenOf(primary);
    if (open != nullptr && !open->manual) open->back_ns = std::min(open->back_ns, now_ns());
  }

  void SeenAgain(const Event& event) {
    if (event.amount == Incident::kSeenWithSlots) {
      book_.state(event.about).slots_ns = event.at_ns;
      return Returned(event.about);
    }
    MayBeBack(event.about);
    FailoverCase* const open = book_.OpenOf(event.about);
    if (open == nullptr || open->seen_again_ns != kNever) return;
    open->seen_again_ns = event.at_ns;
    open->of_replica |= event.amount == Incident::kSeenAsReplica && !open->took_down;
    open->lost_slots = event.amount != 0;
  }

  // Ends the case of a primary that leads its shard again.
  void Returned(size_t primary) {
    if (Holds(Claim::kNoReturn, primary)) return;
    book_.state(primary).back_ns = now_ns();
    FailoverCase* const open = book_.OpenOf(primary);
    if (open == nullptr || open->manual || open->of_replica || open->lost_slots) return;
    if (!open->failed) return MayBeBack(primary);
    open->winner = primary;
    open->outcome = Outcome::kReturned;
    open->served_ns = now_ns();
    open->end_known = line_->node == primary && !open->IsPast(now_ns());
  }

  void Connected(const Event& event) {
    book_.state(event.node).lost_primary = false;
    book_.state(event.node).unreachable_ns = kNever;
    const size_t primary = book_.PrimaryOf(event.node, event.at_ns + 1);
    if (primary != kNoNode) MayBeBack(primary);
    for (FailoverCase& one : book_.recent()) {
      if (one.is_open() && !one.manual && one.HasCandidate(event.node))
        one.back_ns = std::min(one.back_ns, event.at_ns);
    }
  }

  // To a node that had seen the failure, all slots are served again.
  void ClusterUp(const Event& event) {
    NodeState& state = book_.state(event.node);
    const bool was_down = std::exchange(state.cluster_down, false);
    state.starting = false;
    if (roles_.RoleOf(event.node, event.at_ns) == Role::kPrimary) MayBeBack(event.node);
    const auto has_its_vote = [&](const Attempt& attempt) {
      return std::ranges::any_of(attempt.granted, [&](size_t vote) {
        return book_.incident.events[vote].node == event.node;
      });
    };
    for (FailoverCase& one : book_.recent()) {
      if (!one.is_open() || one.manual) continue;
      const bool saw_it =
          one.accusers.contains(event.node) || std::ranges::any_of(one.attempts, has_its_vote);
      // Once that node was back, it is another failure that took the cluster down.
      one.took_down |= was_down && saw_it && state.down_ns <= one.back_ns;
      if (saw_it) one.back_ns = std::min(one.back_ns, event.at_ns);
    }
  }

  // ---- elections ----

  void AskedByUser(size_t replica, size_t primary) {
    const bool paused = line_->kind != Kind::kAskedToTakeOver;
    // With a primary that is gone it is no handover.
    const bool handover = paused || !book_.state(replica).lost_primary;
    if (paused) book_.state(replica).handover_ns = now_ns();
    FailoverCase* const before = book_.OpenOf(primary);
    if (before != nullptr && !before->manual && (before->back_ns != kNever || paused))
      before->closed_ns = now_ns();
    // Another request, after one that came to nothing.
    FailoverCase* const earlier = book_.Last([&](const FailoverCase& one) {
      return one.manual && one.is_open() && one.last_ns + kNewsNs < now_ns() &&
             (one.HasCandidate(replica) || (primary != kNoNode && one.primary == primary));
    });
    if (earlier != nullptr && line_->kind != Kind::kHasAllData) earlier->closed_ns = now_ns();
    const size_t count = book_.cases.size();
    FailoverCase& one = book_.CaseOf(replica, primary, now_ns());
    one.requested = true;
    one.unreachable = !handover && book_.state(replica).unreachable_ns < now_ns() - kNewsNs;
    if (book_.cases.size() > count) one.manual = one.begin_known = handover;
  }

  // The request may be missing.
  void TimedOut(const Event& event) {
    book_.state(event.node).gave_up_ns = event.at_ns;
    const bool known = book_.Last([&](const FailoverCase& one) {
      return one.HasCandidate(event.node) && one.last_ns + kManualNs > event.at_ns;
    });
    if (known || roles_.RoleOf(event.node, event.at_ns) != Role::kReplica) return;
    FailoverCase& one = book_.Open(book_.PrimaryOf(event.node, event.at_ns), event.at_ns);
    one.replicas.push_back(event.node);
    one.manual = one.requested = true;
    one.closed_ns = event.at_ns;
  }

  void Tries(const Event& event) {
    if (event.reason == Reason::kForeignData) return;
    FailoverCase& one = book_.ElectionOf(event.node, event.at_ns);
    // A manual failover has no delay.
    one.failed |= !one.manual && (event.amount > 0 || event.reason == Reason::kDataTooOld ||
                                  event.reason == Reason::kExpired);
  }

  // Tells whether the line at hand may tell of the victory that has ended the case.
  bool IsOfVictory(const FailoverCase& one, size_t winner) const {
    if (one.winner != winner || one.outcome != Outcome::kTookOver) return false;
    if (one.epoch != 0 && line_->epoch != 0) return one.epoch == line_->epoch;
    return now_ns() < one.served_ns + kNewsNs;
  }

  Attempt& AttemptOf(size_t candidate) {
    const uint64_t epoch = line_->epoch;
    for (auto one = book_.recent().rbegin(); one != book_.recent().rend(); ++one) {
      std::vector<Attempt>& attempts = one->get().attempts;
      for (auto attempt = attempts.rbegin(); attempt != attempts.rend(); ++attempt) {
        if (attempt->candidate != candidate) continue;
        // A denial does not always name the epoch: then it answers the last request.
        const bool recent = now_ns() < attempt->asked_ns + kNewsNs;
        if (epoch == 0 || attempt->epoch == 0 ? !recent : attempt->epoch != epoch) continue;
        attempt->epoch = std::max(attempt->epoch, epoch);
        return *attempt;
      }
    }
    FailoverCase* const won =
        book_.Last([&](const FailoverCase& one) { return IsOfVictory(one, candidate); });
    if (won == nullptr && Holds(Claim::kNoElection, candidate)) return ignored_ = {};
    FailoverCase& one = won != nullptr ? *won : book_.ElectionOf(candidate, now_ns());
    one.attempts.push_back(
        {.candidate = candidate, .epoch = epoch, .asked_ns = now_ns(), .won = won != nullptr});
    return one.attempts.back();
  }

  // `exact`: it took over at the time of the line at hand; otherwise by then.
  void End(FailoverCase& one, size_t winner, bool exact = false) {
    one.winner = winner;
    one.outcome = Outcome::kTookOver;
    one.served_ns = book_.state(winner).promoted_ns = now_ns();
    one.end_known = exact;
    one.epoch = line_->epoch;
    book_.state(winner).lost_primary = false;
    book_.state(winner).unreachable_ns = kNever;
    one.manual |= one.requested && !one.failed && !one.unreachable;
    Ask(Claim::kOtherPrimary, {book_, one, line_}, &one.evidence);
    if (one.primary != kNoNode) book_.state(one.primary).replaced_ns = now_ns();
    if (FailoverCase* const own = book_.OpenOf(winner)) own->closed_ns = now_ns();
    MarkWon(one);
  }

  void MarkWon(FailoverCase& one) const {
    for (auto attempt = one.attempts.rbegin(); attempt != one.attempts.rend(); ++attempt) {
      if (attempt->candidate != one.winner || (one.epoch != 0 && attempt->epoch != one.epoch))
        continue;
      attempt->won = true;
      // Votes come at once or never, so a vote and the news of the victory enclose it.
      one.end_known |= !attempt->granted.empty() && one.served_ns < attempt->asked_ns + kClockNs &&
                       roles_.FirstLineOf(line_->node) <= attempt->asked_ns;
      // Without its time and epoch, any attempt may have been the one.
      if (one.end_known || one.epoch != 0) return;
    }
  }

  // Its own log says when. Another line may have told of this victory, unless the node has lost the slots or seized them since.
  void Won(const Event& event) {
    const NodeState& state = book_.state(event.node);
    FailoverCase* const known = book_.Last([&](const FailoverCase& one) {
      return IsOfVictory(one, event.node) && event.at_ns < one.served_ns + kNewsNs &&
             state.seized_ns < one.served_ns + kClockNs &&
             ((one.epoch != 0 && one.epoch == event.epoch) ||
              std::max(state.replaced_ns, state.followed_ns) <= one.served_ns);
    });
    if (known == nullptr) {
      const size_t primary = book_.PrimaryOf(event.node, event.at_ns);
      return End(book_.CaseOf(event.node, primary, event.at_ns), event.node, true);
    }
    if (!known->end_known || known->epoch == 0) known->served_ns = event.at_ns;
    known->end_known = true;
    known->by_role = false;
    known->epoch = std::max(known->epoch, event.epoch);
    MarkWon(*known);
  }

  // The lines of the victory are missing, but the later lines of a candidate are a primary's.
  void Leads(const Event& event) {
    FailoverCase* const tried = book_.OpenFor(event.node);
    if (tried == nullptr || (!tried->requested && !tried->HasAsked(event.node)) ||
        roles_.RoleOf(event.node, event.at_ns - 1) != Role::kReplica ||
        roles_.RoleOf(event.node, event.at_ns + kNewsNs) != Role::kPrimary ||
        Scene{book_, *tried}.First(event.at_ns, event.at_ns + kNewsNs,
                                   By(event.node, Kind::kWinsElection)) ||
        Holds(Claim::kNoTakeover, event.node, tried)) {
      return;
    }
    tried->by_time |= tried->IsPast(event.at_ns);
    End(*tried, event.node);
    tried->by_role = true;
  }

  // A survivor hears that a replica is a primary now. Where the winner's log covers that time, it says more.
  void SeenAsPrimary(const Event& event) {
    const size_t winner = event.about;
    const NodeState& state = book_.state(winner);
    if (roles_.RoleOf(winner, event.at_ns - 1) == Role::kPrimary ||
        (state.promoted_ns > state.replaced_ns && book_.OpenFor(winner) == nullptr) ||
        Holds(Claim::kNoTakeover, winner)) {
      return;
    }
    const size_t primary = book_.PrimaryOf(winner, event.at_ns);
    FailoverCase& one = book_.CaseOf(winner, primary, event.at_ns);
    one.by_time |= one.primary != primary;
    End(one, winner);
    one.by_role = true;
  }

  // A line names both. A survivor may write it only when the old primary returns, long after the election.
  void SeenTakeover(size_t primary, size_t winner) {
    const uint64_t epoch = line_->epoch;
    FailoverCase* one = book_.Last([&](const FailoverCase& known) {
      if (known.is_over()) {
        return known.winner == winner && known.outcome == Outcome::kTookOver &&
               (known.epoch == 0 || epoch == 0 || known.epoch == epoch);
      }
      return std::ranges::any_of(known.attempts, [&](const Attempt& attempt) {
        return attempt.candidate == winner && attempt.epoch == epoch;
      });
    });
    FailoverCase* const declared = book_.OpenOf(primary);
    if (one == nullptr) one = declared != nullptr ? declared : &book_.Open(primary, now_ns());
    if (one->primary == kNoNode) {
      one->primary = primary;
      if (declared != nullptr && declared->from_ns() <= one->last_ns) Absorb(*one, *declared);
    }
    one->named = one->primary == primary && now_ns() - kNewsNs < one->served_ns;
    one->by_role = false;
    if (!one->is_over()) return End(*one, winner);
    book_.state(primary).replaced_ns = std::max(book_.state(primary).replaced_ns, one->served_ns);
  }

  // Moves what is known of the failure to the case of its election, unless the failure was over before.
  static void Absorb(FailoverCase& election, FailoverCase& failure) {
    if (failure.IsPast(election.lost_ns)) {
      failure.closed_ns = election.lost_ns;
      election.after_ns = std::max(election.after_ns, std::min(failure.back_ns, election.lost_ns));
      return;
    }
    election.declared_ns = failure.declared_ns;
    election.failed |= failure.failed;
    election.TakeCandidatesOf(failure);
  }

  // A winner without a log is known by the old primary or another replica that follows it.
  void Followed(const Event& event) {
    const size_t winner = event.about;
    if (winner == kNoNode || event.amount == Incident::kToOrphan) return;
    const bool slots_moved = event.amount == Incident::kAfterSlots;
    const bool led = roles_.RoleOf(event.node, event.at_ns - 1) != Role::kReplica;
    const size_t before = led ? event.node : book_.PrimaryOf(event.node, event.at_ns);
    if (before == winner) return;
    for (FailoverCase& one : book_.recent()) {
      // Its next election belongs to another failure.
      if (slots_moved && before == kNoNode && one.is_open() && one.primary == kNoNode &&
          one.HasCandidate(event.node))
        one.left_ns = std::min(one.left_ns, event.at_ns);
    }
    if (slots_moved) book_.state(winner).slots_ns = event.at_ns;
    FailoverCase* const failure = book_.OpenOf(before);
    FailoverCase* const tried = book_.Last([&](const FailoverCase& one) {
      return one.is_open() && std::ranges::any_of(one.attempts, [&](const Attempt& attempt) {
               return attempt.candidate == winner && !attempt.granted.empty();
             });
    });
    // It leads already, unless it has just been elected again.
    const bool old_news = !slots_moved || (led && book_.IsReplaced(event.node));
    if ((book_.state(winner).promoted_ns > book_.state(winner).replaced_ns &&
         (tried == nullptr || tried->last_ns + kNewsNs < event.at_ns || old_news)) ||
        Holds(Claim::kNoTakeover, winner, tried)) {
      return;
    }
    if (tried != nullptr && (slots_moved || tried == failure)) {
      if (tried->primary == kNoNode && failure != nullptr && !failure->of_replica &&
          failure->from_ns() <= tried->last_ns) {
        tried->primary = before;
        Absorb(*tried, *failure);
      }
      // The node that it has replaced by now may be a later one.
      tried->by_time |= led && tried->primary != before;
      return End(*tried, winner);
    }
    if (!slots_moved) return;
    if (!led) return Outrun(event);
    if (failure == nullptr) return Demoted(event);
    if (!failure->of_replica) End(*failure, winner);
  }

  // A replica that was about to replace its failed primary follows another node. Without that it may have moved to another shard.
  void Outrun(const Event& event) {
    FailoverCase* const own = book_.Last([&](const FailoverCase& one) {
      return one.is_open() && one.failed && one.back_ns == kNever && one.primary != event.about &&
             one.last_ns + kSoonNs > event.at_ns &&
             book_.state(event.node).started_ns < one.lost_ns && one.HasReplica(event.node);
    });
    if (own != nullptr) End(*own, event.about);
  }

  // A primary hears that another node has its slots, and no other line tells of that takeover.
  void Demoted(const Event& event) {
    // Syslog has no marks of roles. The candidate has the slots, most likely those of this node.
    FailoverCase* const asked = book_.OpenFor(event.about);
    if (asked != nullptr && asked->primary == kNoNode &&
        roles_.RoleOf(event.node, event.at_ns - 1) == Role::kUnknown) {
      asked->primary = event.node;
      asked->by_time = true;
      return End(*asked, event.about);
    }
    const bool told = book_.Last([&](const FailoverCase& one) {
      return one.outcome == Outcome::kTookOver &&
             (one.primary == event.node || one.primary == kNoNode) &&
             one.served_ns >= book_.state(event.node).promoted_ns;
    });
    if (told || !book_.state(event.node).logs_as_primary) return;
    FailoverCase& one = book_.Open(event.node, event.at_ns);
    one.replicas.push_back(event.about);
    End(one, event.about);
  }

  CaseBook& book_;
  const RoleBook& roles_ = book_.roles;
  const Event* line_ = nullptr;  // at hand
  const FailoverCase no_case_;
  Attempt ignored_;  // takes the votes that belong to no case
};

class CaseJoiner {
 public:
  explicit CaseJoiner(CaseBook& book) : book_(book) {}

  void JoinAll() {
    book_.DropJoined();
    JoinStrangers();
    // Without a cluster there are no elections.
    if (incident_.IsOfCluster()) AddUndeclared();
    JoinSilent();
  }

 private:
  // Returns, by each election of a replica whose primary no line names, the failures that were declared and not over when it began.
  std::map<size_t, std::vector<size_t>> FailuresOfStrangers() const {
    std::multimap<int64_t, size_t> strangers;  // by their beginning
    for (size_t i = 0; i < found_.size(); ++i) {
      if (found_[i].primary == kNoNode && !found_[i].manual)
        strangers.emplace(found_[i].lost_ns, i);
    }
    std::map<size_t, std::vector<size_t>> failures;
    for (size_t i = 0; i < found_.size(); ++i) {
      const FailoverCase& one = found_[i];
      if (one.primary == kNoNode || one.declared_ns == kNever || one.of_replica) continue;
      const int64_t over_ns = std::min({one.back_ns, one.closed_ns, one.served_ns});
      for (auto at = strangers.lower_bound(one.declared_ns - kNewsNs); at != strangers.end();
           ++at) {
        const FailoverCase& stranger = found_[at->second];
        if (one.last_ns + kFailureNs < stranger.lost_ns || over_ns < stranger.lost_ns - kClockNs)
          break;
        if (one.declared_ns < stranger.after_ns || stranger.HasCandidate(one.primary)) continue;
        failures[at->second].push_back(i);
      }
    }
    return failures;
  }

  // Joins the elections of replicas whose primary no line names. If one node alone had failed, it was most likely that one.
  void JoinStrangers() {
    std::map<size_t, std::vector<size_t>> strangers;  // by failure
    for (auto& [i, failures] : FailuresOfStrangers()) {
      const FailoverCase& stranger = found_[i];
      const auto follows_it_now = [&](size_t failure) {
        return stranger.is_over() &&
               incident_.nodes[found_[failure].primary].later_primary == stranger.winner;
      };
      if (std::ranges::count_if(failures, follows_it_now) == 1) {
        failures = {*std::ranges::find_if(failures, follows_it_now)};
      }
      if (failures.size() == 1) strangers[failures[0]].push_back(i);
    }
    for (const auto& [failure, elections] : strangers) {
      if (AreOfSeveralShards(elections)) continue;
      for (const size_t i : elections) {
        if (found_[failure].is_over() && !LostTo(found_[i], found_[failure])) continue;
        Join(found_[failure], found_[i]);
      }
    }
    book_.DropJoined();
  }

  // Tells whether the candidates of an election without a winner followed the winner of the other case right after it.
  bool LostTo(const FailoverCase& election, const FailoverCase& over) const {
    if (election.is_over() || over.outcome != Outcome::kTookOver) return false;
    return std::ranges::all_of(election.replicas, [&](size_t replica) {
      const int64_t after_ns = over.served_ns + 2 * kNewsNs;
      return replica == over.winner || (roles_.PrimaryOf(replica, after_ns) == over.winner &&
                                        roles_.FollowsSince(replica, after_ns) >= election.lost_ns);
    });
  }

  static void Join(FailoverCase& known, FailoverCase& stranger) {
    known.by_time |= !known.is_over();
    known.last_ns = std::max(known.last_ns, stranger.last_ns);
    if (known.address.empty()) known.address = stranger.address;
    if (!stranger.is_over()) {
      known.back_ns = std::min(known.back_ns, stranger.back_ns);
      return known.TakeCandidatesOf(stranger);
    }
    known.winner = stranger.winner;
    known.outcome = stranger.outcome;
    known.served_ns = stranger.served_ns;
    known.end_known = stranger.end_known;
    known.requested = stranger.requested;
    known.by_role = stranger.by_role;
    known.TakeCandidatesOf(stranger);
  }

  // Replicas of one shard have one primary, one config epoch and one winner, and a voter does not vote for two of them at once.
  bool AreOfSeveralShards(const std::vector<size_t>& elections) const {
    std::set<uint64_t> epochs;
    std::set<size_t> winners;
    std::set<std::string> addresses;
    std::vector<const Event*> votes;
    for (const size_t i : elections) {
      if (found_[i].is_over()) winners.insert(found_[i].winner);
      if (!found_[i].address.empty()) addresses.insert(found_[i].address);
      for (const Attempt& attempt : found_[i].attempts) {
        if (attempt.config_epoch != 0) epochs.insert(attempt.config_epoch);
        for (const size_t vote : attempt.granted) votes.push_back(&incident_.events[vote]);
      }
    }
    if (epochs.size() > 1 || winners.size() > 1 || addresses.size() > 1) return true;
    std::ranges::stable_sort(votes, {}, &Event::at_ns);
    std::map<size_t, const Event*> last;  // by voter
    for (const Event* vote : votes) {
      const Event* const before = std::exchange(last[vote->node], vote);
      if (before != nullptr && before->about != vote->about &&
          vote->at_ns - before->at_ns < kNewsNs) {
        return true;
      }
    }
    return false;
  }

  // Adds the primaries that are gone for a replica while no majority says so.
  void AddUndeclared() {
    // By node: until when there is a case with it as the primary, and as a candidate.
    std::vector<int64_t> missed_ns(incident_.nodes.size(), INT64_MIN), stands_ns = missed_ns;
    for (const FailoverCase& one : found_) {
      const auto extend = [&one](int64_t& until_ns) {
        until_ns = std::max(until_ns, std::min(one.served_ns, one.closed_ns));
      };
      if (one.primary != kNoNode) extend(missed_ns[one.primary]);
      for (const size_t replica : one.replicas) extend(stands_ns[replica]);
      for (const Attempt& attempt : one.attempts) extend(stands_ns[attempt.candidate]);
    }
    for (size_t i = 0; i < incident_.events.size(); ++i) {
      const Event& event = incident_.events[i];
      if (event.kind != Kind::kLosesPrimary || !roles_.HasOwnPrimary(event.node, event.at_ns))
        continue;
      const size_t primary = roles_.PrimaryOf(event.node, event.at_ns);
      if (primary == kNoNode) continue;
      const bool known =
          std::max(missed_ns[primary], stands_ns[event.node]) > event.at_ns - kNewsNs;
      if (known || !StaysLost(i) || incident_.LivesOn(primary, event.at_ns + kSoonNs)) continue;
      missed_ns[primary] = kNever;
      FailoverCase& one = found_.emplace_back();
      one.primary = primary;
      one.lost_ns = one.last_ns = event.at_ns;
      one.after_ns = event.at_ns - kSoonNs;
    }
  }

  // Joins a replica that tries in vain to reach a primary which no line names, and asks for no votes. If it heard of one failure only
  // meanwhile, that was most likely its primary's.
  void JoinSilent() {
    std::map<size_t, std::pair<int64_t, int64_t>>
        cut_off;  // by replica: its first and last attempt
    for (const Event& event : incident_.events) {
      if (event.is_connection() || event.kind == Kind::kIsPrimary) cut_off.erase(event.node);
      if (event.kind != Kind::kCannotReachPrimary) continue;
      cut_off.try_emplace(event.node, event.at_ns, 0).first->second.second = event.last_ns();
    }
    for (const auto& [replica, times] : cut_off) {
      std::vector<FailoverCase*> heard;
      bool known = roles_.PrimaryOf(replica, times.second) != kNoNode;
      for (FailoverCase& one : found_) {
        known |= one.HasCandidate(replica) && one.last_ns >= times.first;
        if (one.accusers.contains(replica) && !one.of_replica && one.declared_ns >= times.first) {
          heard.push_back(&one);
        }
      }
      if (known || heard.size() != 1 || heard[0]->is_over() ||
          heard[0]->declared_ns > times.second || heard[0]->back_ns != kNever) {
        continue;
      }
      heard[0]->replicas.push_back(replica);
      heard[0]->by_time = true;
      if (heard[0]->address.empty()) heard[0]->address = roles_.AddressOf(replica, times.second);
    }
  }

  // The logs go on, and the replica neither has a primary again, nor is one, nor was about to stop.
  bool StaysLost(size_t lost) const {
    const Event& event = incident_.events[lost];
    for (size_t i = lost; i < incident_.events.size(); ++i) {
      const Event& next = incident_.events[i];
      if (next.node != event.node) continue;
      const bool stops = next.kind == Kind::kStopping || next.kind == Kind::kStopped;
      if (next.is_connection() || next.kind == Kind::kIsPrimary ||
          (stops && next.at_ns - event.at_ns <= kSoonNs)) {
        return false;
      }
    }
    return incident_.end_ns - event.at_ns > kSoonNs;
  }

  CaseBook& book_;
  const Incident& incident_ = book_.incident;
  const RoleBook& roles_ = book_.roles;
  std::deque<FailoverCase>& found_ = book_.cases;
};

}  // namespace

void SortIntoCases(CaseBook& book) {
  CaseSorter sorter(book);
  for (const Event& event : book.incident.events) sorter.Take(event);
}

void JoinCases(CaseBook& book) { CaseJoiner(book).JoinAll(); }

void CompleteCase(const CaseBook& book, FailoverCase& one) {
  const Incident& incident = book.incident;
  one.known_ns = one.lost_ns = one.from_ns();
  std::set<size_t> replicas(one.replicas.begin(), one.replicas.end());
  for (size_t i = 0; i < incident.nodes.size() && one.primary != kNoNode; ++i) {
    if (i != one.primary && book.roles.PrimaryOf(i, one.known_ns) == one.primary &&
        book.roles.RoleOf(i, one.known_ns) == Role::kReplica)
      replicas.insert(i);
  }
  if (one.outcome == Outcome::kTookOver && incident.nodes[one.winner].id.empty()) {
    // A candidate that only the voters name may be the winner itself.
    const auto has_no_log = [&](size_t node) { return incident.nodes[node].sources.empty(); };
    std::erase_if(replicas, has_no_log);
    std::erase_if(one.attempts, [&](const Attempt& other) { return has_no_log(other.candidate); });
  }
  for (const Attempt& attempt : one.attempts) replicas.insert(attempt.candidate);
  one.replicas.assign(replicas.begin(), replicas.end());
}

}  // namespace norn::scenarios::inference
