#include "scenarios/tools/explain/failover_cases.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "scenarios/tools/explain/old_primary.h"

namespace norn::scenarios {
namespace {

class CaseSorter {
 public:
  CaseSorter(const Incident& incident, const RoleBook& roles)
      : incident_(incident), roles_(roles), book_(incident, roles) {}

  std::vector<FailoverCase> Sort() {
    for (size_t i = 0; i < incident_.events.size(); ++i) Take(i);
    return {book_.all().begin(), book_.all().end()};
  }

 private:
  using Kind = Incident::Kind;
  using Event = Incident::Event;
  using Outcome = Failover::Outcome;
  using NodeState = CaseBook::NodeState;
  static constexpr size_t kNoNode = Incident::kNoNode;
  static constexpr int64_t kNever = Failover::kNever;
  static constexpr int64_t kNewsNs = CaseBook::kNewsNs;
  static constexpr int64_t kManualNs = CaseBook::kManualNs;

  void Take(size_t index) {
    const Event& event = incident_.events[index];
    NodeState& state = book_.state(event.node);
    writer_ = event.node;
    if (event.kind == Kind::kIsPrimary || event.kind == Kind::kIsReplica) {
      state.logs_as_primary = event.kind == Kind::kIsPrimary;
    }
    switch (event.kind) {
      case Kind::kStarted:
        state.started_ns = event.at_ns;
        state.starting = true;
        if (!event.line.empty()) state.logged_start_ns = event.at_ns;
        state.cluster_down = false;
        for (FailoverCase& one : book_.recent()) one.accusers.erase(event.node);
        return;
      case Kind::kReset:
        state.reset_ns = event.at_ns;
        return;
      case Kind::kStoodStill:
        state.joined_ns = event.resumed_ns();
        return;
      case Kind::kDeclaresFailed:
      case Kind::kHearsFailed:
        return Declared(event);
      case Kind::kSeesAgain:
        return SeenAgain(event);
      case Kind::kServesSlots:
        // It may not have heard yet that a candidate has won.
        if (const FailoverCase* open = book_.OpenOf(event.node);
            open != nullptr && !open->attempts.empty()) {
          return MayBeBack(event.node, event.at_ns);
        }
        return Returned(event.node, event.at_ns, true);
      case Kind::kConfirmed:
        return Returned(event.node, event.at_ns, true);
      case Kind::kLosesPrimary:
      case Kind::kCannotReachPrimary:
        if (!roles_.HasOwnPrimary(event.node, event.at_ns)) return;
        state.lost_primary = true;
        if (event.kind == Kind::kCannotReachPrimary) {
          state.unreachable_ns = std::min(state.unreachable_ns, event.at_ns);
        }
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
        return TakeElection(index);
    }
  }

  void TakeElection(size_t index) {
    const Event& event = incident_.events[index];
    switch (event.kind) {
      case Kind::kAskedToTakeOver:
      case Kind::kHasAllData:
        book_.state(event.node).gave_up_ns = INT64_MIN;
        AskedByUser(event.node, book_.PrimaryOf(event.node, event.at_ns), event);
        if (event.details != "TAKEOVER") return;
        book_.state(event.node).handover_ns = INT64_MIN;
        book_.state(event.node).seized_ns = event.at_ns;
        return Won(event.node, 0, event.at_ns);
      case Kind::kHandsOver:
        return HandsOver(event);
      case Kind::kHandoverTimedOut:
        return TimedOut(event);
      case Kind::kPlansElection:
        // A manual failover has no delay.
        return Tries(event, event.amount > 0);
      case Kind::kCannotElect:
        if (event.reason != Reason::kForeignData)
          Tries(event, event.reason == Reason::kDataTooOld || event.reason == Reason::kExpired);
        return;
      case Kind::kCallsElection:
        return Called(event);
      case Kind::kGrantsVote:
        if (book_.OpenOf(event.about) != nullptr) MayBeBack(event.about, event.at_ns);
        return AttemptOf(event.about, event.epoch, event.at_ns).granted.push_back(index);
      case Kind::kDeniesVote:
        return AttemptOf(event.about, event.epoch, event.at_ns).denied.push_back(index);
      case Kind::kWinsElection:
        return Won(event.node, event.epoch, event.at_ns);
      case Kind::kReplaces:
        Won(event.node, 0, event.at_ns);
        return SeenTakeover(event.about, event.node, 0, event.at_ns);
      case Kind::kIsPrimary:
        return Leads(event);
      case Kind::kSeesTakeover:
        return SeenTakeover(event.from, event.about, event.epoch, event.at_ns);
      case Kind::kSeesPrimary:
        return SeenAsPrimary(event);
      case Kind::kFollows:
        book_.state(event.node).followed_ns = event.at_ns;
        return Followed(event);
      default:
        return;
    }
  }

  // ---- failures and returns ----

  void Declared(const Event& event) {
    FailoverCase* open = book_.OpenOf(event.about);
    // A node logs one verdict for each failure.
    if (open != nullptr &&
        (open->manual || open->back_ns != kNever || book_.IsPast(*open, event.at_ns) ||
         (open->accusers.contains(event.node) && event.at_ns > open->last_ns + kNewsNs / 10))) {
      open->closed_ns = event.at_ns;
      NodeState& state = book_.state(event.about);
      state.back_ns = std::max(state.back_ns, open->manual ? open->lost_ns : open->last_ns + 1);
      open = nullptr;
    }
    if (open == nullptr) {
      open = &book_.Open(event.about, event.at_ns);
      open->of_replica = book_.IsReplaced(event.about) ||
                         roles_.RoleOf(event.about, event.at_ns) == RoleBook::Role::kReplica;
    }
    if (std::exchange(open->hearsay, false) && open->attempts.empty() &&
        open->last_ns + kNewsNs < event.at_ns) {
      open->after_ns = open->last_ns + 1;
      open->lost_ns = open->declared_ns = event.at_ns;
    }
    open->hearsay = event.kind == Kind::kHearsFailed && open->declared_ns == kNever;
    open->declared_ns = std::min(open->declared_ns, event.at_ns);
    open->last_ns = event.at_ns;
    open->failed = true;
    open->accusers.insert(event.node);
  }

  void MayBeBack(size_t primary, int64_t at_ns) {
    book_.state(primary).back_ns = at_ns;
    FailoverCase* const open = book_.OpenOf(primary);
    if (open != nullptr && !open->manual) open->back_ns = std::min(open->back_ns, at_ns);
  }

  void SeenAgain(const Event& event) {
    book_.state(event.node).reached_ns = event.at_ns;
    for (size_t node = 0; node < incident_.nodes.size(); ++node) {
      NodeState& state = book_.state(node);
      if (state.doubted_primary == event.about) state.doubted_primary = kNoNode;
    }
    if (event.amount == Incident::kSeenWithSlots) {
      book_.state(event.about).slots_ns = event.at_ns;
      return Returned(event.about, event.at_ns, false);
    }
    if (event.amount != 0) book_.state(event.about).slotless_ns = event.at_ns;
    MayBeBack(event.about, event.at_ns);
    FailoverCase* const open = book_.OpenOf(event.about);
    if (open == nullptr || open->seen_again_ns != kNever) return;
    open->seen_again_ns = event.at_ns;
    open->of_replica |= event.amount == Incident::kSeenAsReplica && !open->took_cluster_down();
    open->lost_slots = event.amount != 0;
  }

  // Ends the case of a primary that leads its shard again.
  void Returned(size_t primary, int64_t at_ns, bool exact) {
    // A primary that starts again believes in its slots until it hears of its successor.
    if (IsReplicaBy(primary, at_ns, at_ns + kNewsNs)) return;
    book_.state(primary).back_ns = at_ns;
    FailoverCase* const open = book_.OpenOf(primary);
    if (open == nullptr || open->manual || open->of_replica || open->lost_slots) return;
    if (!open->failed || RejoinsAsReplica(primary, at_ns)) return MayBeBack(primary, at_ns);
    open->winner = primary;
    open->outcome = Outcome::kReturned;
    open->served_ns = at_ns;
    open->end_known = exact && !book_.IsPast(*open, at_ns);
  }

  // A primary that was cut off may be reached by some nodes before it hears of its successor.
  bool RejoinsAsReplica(size_t primary, int64_t at_ns) const {
    if (!book_.state(primary).cluster_down) return false;
    for (const Event& event : incident_.Between(at_ns, at_ns + kManualNs)) {
      if (event.node != primary || event.kind != Kind::kClusterUp) continue;
      return IsReplicaBy(primary, at_ns, event.at_ns + FailoverCase::kClockNs);
    }
    return false;
  }

  // Tells whether the node is a replica at `until_ns`, or became one after `at_ns` and leads again by then.
  bool IsReplicaBy(size_t node, int64_t at_ns, int64_t until_ns) const {
    return roles_.RoleOf(node, until_ns) == RoleBook::Role::kReplica ||
           std::ranges::any_of(incident_.Between(at_ns + 1, until_ns), [node](const Event& event) {
             return event.node == node &&
                    (event.kind == Kind::kIsReplica || event.kind == Kind::kFollows);
           });
  }

  void Connected(const Event& event) {
    book_.state(event.node).lost_primary = false;
    book_.state(event.node).unreachable_ns = kNever;
    const size_t primary = book_.PrimaryOf(event.node, event.at_ns + 1);
    const FailoverCase* const open = book_.OpenOf(primary);
    const bool down =
        open != nullptr && open->declared_ns != kNever && open->seen_again_ns == kNever;
    book_.state(event.node).doubted_primary = down ? primary : kNoNode;
    if (primary != kNoNode) MayBeBack(primary, event.at_ns);
    for (FailoverCase& one : book_.recent()) {
      if (!one.is_open() || one.manual || !one.HasCandidate(event.node)) continue;
      one.back_ns = std::min(one.back_ns, event.at_ns);
    }
  }

  // To a node that had seen the failure, all slots are served again.
  void ClusterUp(const Event& event) {
    const bool was_down = std::exchange(book_.state(event.node).cluster_down, false);
    if (std::exchange(book_.state(event.node).starting, false) || !was_down)
      book_.state(event.node).joined_ns = event.at_ns;
    if (roles_.RoleOf(event.node, event.at_ns) == RoleBook::Role::kPrimary) {
      MayBeBack(event.node, event.at_ns);
    }
    for (FailoverCase& one : book_.recent()) {
      if (!one.is_open() || one.manual) continue;
      const bool saw_it = one.accusers.contains(event.node) || HasVoted(one, event.node);
      // The verdict may have been one of a minority, whose logs end before the partition heals.
      const bool ran_through = one.declared_ns != kNever &&
                               one.declared_ns + kNewsNs / 4 < event.at_ns &&
                               book_.state(event.node).started_ns + kNewsNs * 3 < one.declared_ns;
      // Once that node was back, it is another failure that took the cluster down.
      if (was_down && saw_it && one.up_ns == kNever &&
          book_.state(event.node).down_ns <= one.back_ns) {
        one.up_ns = event.at_ns;
        one.up_by_return = book_.state(event.node).reached_ns + kNewsNs / 10 > event.at_ns;
      }
      if (saw_it || (ran_through && was_down)) one.back_ns = std::min(one.back_ns, event.at_ns);
    }
  }

  bool HasVoted(const FailoverCase& one, size_t voter) const {
    return std::ranges::any_of(one.attempts, [&](const Attempt& attempt) {
      return std::ranges::any_of(attempt.granted,
                                 [&](size_t vote) { return incident_.events[vote].node == voter; });
    });
  }

  // ---- elections ----

  void AskedByUser(size_t replica, size_t primary, const Event& event) {
    // With a primary that is gone it is no handover.
    const bool handover =
        event.kind != Kind::kAskedToTakeOver || !book_.state(replica).lost_primary;
    if (event.kind != Kind::kAskedToTakeOver) book_.state(replica).handover_ns = event.at_ns;
    FailoverCase* const before = book_.OpenOf(primary);
    if (before != nullptr && !before->manual &&
        (before->back_ns != kNever || event.kind != Kind::kAskedToTakeOver)) {
      before->closed_ns = event.at_ns;
    }
    // Another request, after one that came to nothing.
    FailoverCase* const earlier = book_.Last([&](const FailoverCase& one) {
      return one.manual && one.is_open() && one.last_ns + kNewsNs < event.at_ns &&
             (one.HasCandidate(replica) || (primary != kNoNode && one.primary == primary));
    });
    if (earlier != nullptr && event.kind != Kind::kHasAllData) earlier->closed_ns = event.at_ns;
    const size_t count = book_.all().size();
    FailoverCase& one = book_.CaseOf(replica, primary, event.at_ns);
    one.requested = true;
    one.unreachable = !handover && book_.state(replica).unreachable_ns < event.at_ns - kNewsNs;
    if (book_.all().size() == count) return;
    one.manual = one.begin_known = handover;
  }

  // A primary that stood still or was cut off pauses for a request that its replica has given up, or after that one's victory.
  void HandsOver(const Event& event) {
    const NodeState& replica = book_.state(event.about);
    const bool still_leads =
        replica.promoted_ns > std::max(replica.followed_ns, event.at_ns - kManualNs);
    const bool has_won =
        (still_leads || replica.promoted_ns > event.at_ns - FailoverCase::kClockNs) &&
        roles_.RoleOf(event.about, event.at_ns) == RoleBook::Role::kPrimary;
    if (replica.gave_up_ns > event.at_ns - kManualNs || has_won) return;
    AskedByUser(event.about, event.node, event);
  }

  // The request may be missing.
  void TimedOut(const Event& event) {
    book_.state(event.node).gave_up_ns = event.at_ns;
    const bool known = book_.Last([&](const FailoverCase& one) {
      return one.HasCandidate(event.node) && one.last_ns + kManualNs > event.at_ns;
    }) != nullptr;
    if (known || roles_.RoleOf(event.node, event.at_ns) != RoleBook::Role::kReplica) return;
    FailoverCase& one = book_.Open(book_.PrimaryOf(event.node, event.at_ns), event.at_ns);
    one.replicas.push_back(event.node);
    one.manual = one.requested = true;
    one.closed_ns = event.at_ns;
  }

  void Tries(const Event& event, bool proves_failure) {
    FailoverCase& one = book_.ElectionOf(event.node, event.at_ns);
    one.failed |= proves_failure && !one.manual;
  }

  // Tells whether a vote is for a node that leads already, and so replaces no other. A norn primary that was cut off asks to be
  // confirmed, and a voter that stood still answers a request of long ago.
  bool AsksAsPrimary(size_t candidate, uint64_t epoch, int64_t at_ns) const {
    const NodeState& state = book_.state(candidate);
    if (const std::optional<Kind> own = roles_.VictoryIn(candidate, epoch))
      return own == Kind::kConfirmed;
    if (state.slots_ns > std::max({at_ns - kNewsNs, state.followed_ns, state.replaced_ns}))
      return true;
    return roles_.RoleOf(candidate, at_ns) == RoleBook::Role::kPrimary &&
           roles_.RoleOf(candidate, at_ns - kNewsNs / 10) == RoleBook::Role::kPrimary &&
           (roles_.LastLineOf(candidate) >= at_ns ||
            (epoch == 0 && state.promoted_ns + kManualNs > at_ns));
  }

  // Tells whether a line of that epoch and time may tell of the victory that has ended the case.
  static bool IsRecentVictory(const FailoverCase& one, uint64_t epoch, int64_t at_ns) {
    const auto won = std::ranges::find(one.attempts, true, &Attempt::won);
    const bool other =
        epoch != 0 && won != one.attempts.end() && won->epoch != 0 && won->epoch < epoch;
    return at_ns < one.served_ns + (other ? kNewsNs / 4 : kNewsNs);
  }

  Attempt& AttemptOf(size_t candidate, uint64_t epoch, int64_t at_ns) {
    for (auto one = book_.recent().rbegin(); one != book_.recent().rend(); ++one) {
      std::vector<Attempt>& attempts = one->get().attempts;
      for (auto attempt = attempts.rbegin(); attempt != attempts.rend(); ++attempt) {
        if (attempt->candidate != candidate) continue;
        // A denial does not always name the epoch: then it answers the last request.
        const bool recent = at_ns < attempt->asked_ns + kNewsNs;
        if (epoch == 0 || attempt->epoch == 0 ? !recent : attempt->epoch != epoch) continue;
        attempt->epoch = std::max(attempt->epoch, epoch);
        return *attempt;
      }
    }
    FailoverCase* const won = book_.Last([&](const FailoverCase& one) {
      if (one.winner != candidate || one.outcome != Outcome::kTookOver) return false;
      return one.epoch != 0 ? one.epoch == epoch : IsRecentVictory(one, epoch, at_ns);
    });
    if (won == nullptr && AsksAsPrimary(candidate, epoch, at_ns)) return ignored_ = {};
    FailoverCase& one = won != nullptr ? *won : book_.ElectionOf(candidate, at_ns);
    one.attempts.push_back(
        {.candidate = candidate, .epoch = epoch, .asked_ns = at_ns, .won = won != nullptr});
    return one.attempts.back();
  }

  void Called(const Event& event) {
    Attempt& attempt = AttemptOf(event.node, event.epoch, event.at_ns);
    if (!attempt.told) attempt.asked_ns = event.at_ns;
    attempt.told = true;
    attempt.config_epoch = static_cast<uint64_t>(event.amount);
  }

  // `exact`: it took over at that time; otherwise by then.
  void End(FailoverCase& one, size_t winner, uint64_t epoch, int64_t at_ns, bool exact) {
    one.winner = winner;
    one.outcome = Outcome::kTookOver;
    one.served_ns = at_ns;
    one.end_known = exact;
    one.epoch = epoch;
    book_.state(winner).promoted_ns = at_ns;
    book_.state(winner).lost_primary = false;
    book_.state(winner).unreachable_ns = kNever;
    one.manual |= one.requested && !one.failed && !one.unreachable;
    one.guessed |= !IsOldPrimaryProved(incident_, roles_, book_, one);
    if (one.primary != kNoNode) book_.state(one.primary).replaced_ns = at_ns;
    if (FailoverCase* const own = book_.OpenOf(winner)) own->closed_ns = at_ns;
    MarkWon(one);
  }

  // Tells whether the node ran at that time, and would have heard of an earlier victory. A vote may also answer an old request, or
  // confirm a node that leads already.
  bool WasInformed(size_t node, const FailoverCase& one, int64_t at_ns) const {
    if (roles_.FirstLineOf(node) > at_ns) return false;
    if (node == one.winner) return true;
    const NodeState& state = book_.state(node);
    const auto is_own = [&](const Event& event) {
      return event.node == node && event.kind != Kind::kIsPrimary &&
             event.kind != Kind::kIsReplica && (event.at_ns < one.served_ns || event.is_vote());
    };
    const auto rejoins = [&](const Event& event) {
      return event.kind == Kind::kSeesAgain && event.node == node && event.about == one.winner;
    };
    if (incident_.LastUntil(one.served_ns + kNewsNs / 50, rejoins, at_ns) != nullptr) return false;
    const bool starts = state.starting && at_ns < state.started_ns + 10 * kNewsNs;
    return !starts && state.joined_ns + kNewsNs < at_ns &&
           incident_.LastUntil(at_ns + kNewsNs / 50, is_own,
                               std::min(one.from_ns(), at_ns - 3 * kNewsNs)) != nullptr;
  }

  void MarkWon(FailoverCase& one) const {
    for (auto attempt = one.attempts.rbegin(); attempt != one.attempts.rend(); ++attempt) {
      if (attempt->candidate != one.winner || (one.epoch != 0 && attempt->epoch != one.epoch)) {
        continue;
      }
      attempt->won = true;
      // Votes come at once or never, so a vote and the news of the victory enclose it.
      one.end_known |= !attempt->granted.empty() &&
                       one.served_ns < attempt->asked_ns + kNewsNs / 4 &&
                       WasInformed(writer_, one, attempt->asked_ns);
      // Without its time and epoch, any attempt may have been the one.
      if (one.end_known || one.epoch != 0) return;
    }
  }

  // Its own log says when.
  void Won(size_t winner, uint64_t epoch, int64_t at_ns) {
    FailoverCase* const known = book_.Last([&](const FailoverCase& one) {
      return one.winner == winner && one.outcome == Outcome::kTookOver &&
             IsRecentVictory(one, epoch, at_ns) &&
             (book_.state(winner).replaced_ns <= one.served_ns || one.epoch == epoch) &&
             book_.state(winner).seized_ns < one.served_ns + FailoverCase::kClockNs &&
             (book_.state(winner).followed_ns < one.served_ns + kNewsNs / 1000 ||
              (epoch != 0 && one.epoch == epoch)) &&
             (one.epoch == 0 || epoch == 0 || one.epoch == epoch);
    });
    if (known == nullptr) {
      return End(book_.CaseOf(winner, book_.PrimaryOf(winner, at_ns), at_ns), winner, epoch, at_ns,
                 true);
    }
    if (!known->end_known || known->epoch == 0) known->served_ns = at_ns;
    known->end_known = true;
    known->by_role = false;
    known->epoch = std::max(known->epoch, epoch);
    MarkWon(*known);
  }

  // The lines of the victory are missing, but its later lines are a primary's. A node that starts is one for a moment, too.
  void Leads(const Event& event) {
    FailoverCase* const tried = book_.Last(
        [&](const FailoverCase& one) { return one.is_open() && one.HasCandidate(event.node); });
    if (tried == nullptr) return;
    // Otherwise it may be the line of its start that is missing.
    const bool asked =
        tried->requested || std::ranges::find(tried->attempts, event.node, &Attempt::candidate) !=
                                tried->attempts.end();
    const NodeState& state = book_.state(event.node);
    if (!asked || std::max(state.started_ns, state.reset_ns) >= tried->lost_ns ||
        roles_.RoleOf(event.node, event.at_ns - 1) != RoleBook::Role::kReplica ||
        roles_.RoleOf(event.node, event.at_ns + kNewsNs) != RoleBook::Role::kPrimary) {
      return;
    }
    const auto later = std::ranges::lower_bound(incident_.events, event.at_ns, {}, &Event::at_ns);
    for (auto next = later; next != incident_.events.end() && next->at_ns <= event.at_ns + kNewsNs;
         ++next) {
      const bool tells = next->kind == Kind::kStarted || next->kind == Kind::kLoaded ||
                         next->kind == Kind::kReset || next->kind == Kind::kWinsElection;
      if (tells && next->node == event.node) return;
    }
    tried->guessed |= book_.IsPast(*tried, event.at_ns);
    End(*tried, event.node, 0, event.at_ns, false);
    // A replica that is reset is a primary too, and not every release logs that.
    tried->by_role = true;
  }

  // A survivor hears that a replica is a primary now. Where the winner's log covers that time, it says more.
  void SeenAsPrimary(const Event& event) {
    const size_t winner = event.about;
    const NodeState& state = book_.state(winner);
    const bool tried = book_.Last([&](const FailoverCase& one) {
      return one.is_open() && one.HasCandidate(winner);
    }) != nullptr;
    if (roles_.RoleOf(winner, event.at_ns - 1) == RoleBook::Role::kPrimary ||
        (state.promoted_ns > state.replaced_ns && !tried)) {
      return;
    }
    // A replica that was reset is a primary too, but then its old primary goes on as one.
    const size_t primary = book_.PrimaryOf(winner, event.at_ns);
    const int64_t later_ns = event.at_ns + 3 * kNewsNs;
    if (!tried && primary != kNoNode && book_.OpenOf(primary) == nullptr &&
        roles_.LastLineOf(primary) >= later_ns &&
        roles_.RoleOf(primary, later_ns) == RoleBook::Role::kPrimary) {
      return;
    }
    FailoverCase& one = book_.CaseOf(winner, primary, event.at_ns);
    one.guessed |= one.primary != primary;
    End(one, winner, 0, event.at_ns, false);
    one.by_role = true;
  }

  // A survivor names both. It may do so only when the old primary returns, long after the election.
  void SeenTakeover(size_t primary, size_t winner, uint64_t epoch, int64_t at_ns) {
    FailoverCase* one = book_.Last([&](const FailoverCase& known) {
      return known.winner == winner && known.outcome == Outcome::kTookOver &&
             (known.epoch == 0 || epoch == 0 || known.epoch == epoch);
    });
    if (one == nullptr)
      one = book_.Last([&](const FailoverCase& tried) {
        return !tried.is_over() && std::ranges::any_of(tried.attempts, [&](const Attempt& attempt) {
          return attempt.candidate == winner && attempt.epoch == epoch;
        });
      });
    FailoverCase* const declared = book_.OpenOf(primary);
    if (one == nullptr) one = declared != nullptr ? declared : &book_.Open(primary, at_ns);
    if (one->primary == kNoNode) {
      one->primary = primary;
      one->guessed = false;
      if (declared != nullptr && declared != one && declared->from_ns() <= one->last_ns) {
        Absorb(*one, *declared);
      }
    }
    one->named = one->primary == primary && (!one->is_over() || at_ns < one->served_ns + kNewsNs);
    one->by_role = false;
    if (one->is_over()) {
      if (one->primary == primary && at_ns < one->served_ns + kNewsNs && epoch == 0)
        one->guessed = false;
      book_.state(primary).replaced_ns = std::max(book_.state(primary).replaced_ns, one->served_ns);
      return;
    }
    End(*one, winner, epoch, std::min(at_ns, UpAfterVote(*one)), false);
  }

  // Returns when the cluster was up again for a voter, if that was just after its vote, and no other candidate got one meanwhile.
  int64_t UpAfterVote(const FailoverCase& one) const {
    if (one.attempts.empty() || one.up_ns != one.back_ns || one.up_by_return) return kNever;
    const Attempt& last = one.attempts.back();
    if (one.back_ns < last.asked_ns || one.back_ns >= last.asked_ns + kNewsNs) return kNever;
    return OtherGotVotes(last.candidate, last.asked_ns - kNewsNs, one.back_ns) ? kNever
                                                                               : one.back_ns;
  }

  // Tells whether another node than the candidate, of any shard, got a vote in that time.
  bool OtherGotVotes(size_t candidate, int64_t from_ns, int64_t to_ns) const {
    return std::ranges::any_of(book_.recent(), [&](const FailoverCase& one) {
      return std::ranges::any_of(one.attempts, [&](const Attempt& other) {
        return other.candidate != candidate && !other.granted.empty() &&
               other.asked_ns >= from_ns && other.asked_ns <= to_ns;
      });
    });
  }

  // Moves what is known of the failure to the case of its election, unless the failure was over before.
  void Absorb(FailoverCase& election, FailoverCase& failure) const {
    if (book_.IsPast(failure, election.lost_ns)) {
      failure.closed_ns = election.lost_ns;
      election.after_ns = std::max(election.after_ns, std::min(failure.back_ns, election.lost_ns));
      return;
    }
    election.declared_ns = failure.declared_ns;
    election.after_ns = std::max(election.after_ns, failure.after_ns);
    election.failed |= failure.failed;
    election.tried_ns = std::min(election.tried_ns, failure.tried_ns);
    election.attempts.insert(election.attempts.begin(), failure.attempts.begin(),
                             failure.attempts.end());
    election.replicas.insert(election.replicas.end(), failure.replicas.begin(),
                             failure.replicas.end());
    failure = FailoverCase();
    failure.closed_ns = INT64_MIN;
  }

  // A winner without a log is known by the old primary or another replica that follows it.
  void Followed(const Event& event) {
    if (event.about == kNoNode || event.line.starts_with("Migrating")) return;
    const size_t winner = event.about;
    const bool slots_moved = event.line.starts_with("Configuration change detected");
    const bool led = roles_.RoleOf(event.node, event.at_ns - 1) != RoleBook::Role::kReplica;
    const size_t before = led ? event.node : book_.PrimaryOf(event.node, event.at_ns);
    // Hearsay may turn it to another node for a moment.
    const bool returns =
        !slots_moved && !led && roles_.PrimaryOf(event.node, event.at_ns + kNewsNs / 100) == before;
    if (before == winner || returns) return;
    if (slots_moved && before == kNoNode) Leaves(event);
    if (slots_moved) book_.state(winner).slots_ns = event.at_ns;
    FailoverCase* const failure = book_.OpenOf(before);
    FailoverCase* const tried = book_.Last([&](const FailoverCase& one) {
      return one.is_open() && std::ranges::any_of(one.attempts, [&](const Attempt& attempt) {
               // Its own log may show that these votes were not enough.
               const int64_t after_ns = attempt.asked_ns + kNewsNs;
               const bool lost = after_ns < event.at_ns && after_ns <= roles_.LastLineOf(winner) &&
                                 roles_.RoleOf(winner, after_ns) == RoleBook::Role::kReplica;
               return attempt.candidate == winner && !attempt.granted.empty() && !lost;
             });
    });
    // It leads already, unless it has just been elected again.
    const bool old_news = !slots_moved || (led && book_.IsReplaced(event.node));
    if (book_.state(winner).promoted_ns > book_.state(winner).replaced_ns &&
        (tried == nullptr || tried->last_ns + kNewsNs < event.at_ns || old_news)) {
      return;
    }
    // A node that starts may follow one that has failed since its votes, and was a primary before them.
    const FailoverCase* const own = book_.OpenOf(winner);
    if (tried != nullptr && own != nullptr && own->declared_ns != kNever &&
        own->declared_ns > tried->last_ns && own->back_ns == kNever)
      return;
    // Votes may confirm a primary, whose recording begins later as a replica's.
    const bool was_replica =
        tried != nullptr && (tried->failed || tried->requested ||
                             roles_.FollowsSince(winner, event.at_ns) != INT64_MIN ||
                             roles_.FirstLineOf(winner) <= event.at_ns);
    if (tried != nullptr && (slots_moved || (tried == failure && was_replica))) {
      const bool same = tried->primary == kNoNode && failure != nullptr && !failure->of_replica &&
                        failure->from_ns() <= tried->last_ns;
      if (same) {
        tried->primary = before;
        // A replica that starts logs as a primary at first, and a primary that was cut off may have been replaced before.
        tried->guessed =
            book_.IsPast(*failure, tried->last_ns) ||
            OtherGotVotes(winner, failure->from_ns(), tried->last_ns) ||
            (led && roles_.RoleOf(before, failure->from_ns()) != RoleBook::Role::kPrimary);
        Absorb(*tried, *failure);
      }
      // The node that it has replaced by now may be a later one.
      tried->guessed |= led && tried->primary != before;
      return End(*tried, winner, 0, event.at_ns, false);
    }
    if (!slots_moved) return;
    if (!led) return Outrun(event);
    if (failure == nullptr) return Demoted(event);
    if (failure->of_replica) return;
    End(*failure, winner, 0, event.at_ns, false);
  }

  // A replica whose primary no line names has a new one, so its next election belongs to another failure.
  void Leaves(const Event& event) {
    for (FailoverCase& one : book_.recent()) {
      if (one.is_open() && one.primary == kNoNode && one.HasCandidate(event.node))
        one.left_ns = std::min(one.left_ns, event.at_ns);
    }
  }

  // A replica that was about to replace its failed primary follows another node. Without that it may have moved to another shard.
  void Outrun(const Event& event) {
    FailoverCase* const own = book_.Last([&](const FailoverCase& one) {
      return one.is_open() && one.failed && one.back_ns == kNever && one.primary != event.about &&
             one.last_ns + 3 * kNewsNs > event.at_ns &&
             book_.state(event.node).started_ns < one.lost_ns &&
             std::ranges::find(one.replicas, event.node) != one.replicas.end();
    });
    if (own != nullptr) End(*own, event.about, 0, event.at_ns, false);
  }

  // A primary whose last slots were moved follows their new owner in the same words. That one has been a primary all along.
  bool GaveItsSlotsAway(const Event& event) const {
    const NodeState& follower = book_.state(event.node);
    const NodeState& owner = book_.state(event.about);
    const Event* const before =
        incident_.LastUntil(event.at_ns - 3 * kNewsNs,
                            [&event](const Event& line) { return line.IsLineOf(event.node); });
    return before != nullptr && !follower.starting && follower.down_ns < before->at_ns &&
           !follower.cluster_down && roles_.FirstLineOf(event.about) <= before->at_ns &&
           roles_.LastLineOf(event.about) > before->at_ns &&
           roles_.RoleOf(event.about, before->at_ns) == RoleBook::Role::kPrimary &&
           std::max(owner.promoted_ns, owner.followed_ns) < before->at_ns;
  }

  // A primary hears that another node has its slots, and no other line tells of that takeover.
  void Demoted(const Event& event) {
    const bool told = book_.Last([&](const FailoverCase& one) {
      return one.outcome == Outcome::kTookOver &&
             (one.primary == event.node || one.primary == kNoNode) &&
             one.served_ns >= book_.state(event.node).promoted_ns;
    }) != nullptr;
    if (told || !book_.state(event.node).logs_as_primary || GaveItsSlotsAway(event)) return;
    FailoverCase& one = book_.Open(event.node, event.at_ns);
    one.replicas.push_back(event.about);
    End(one, event.about, 0, event.at_ns, false);
  }

  const Incident& incident_;
  const RoleBook& roles_;
  CaseBook book_;
  size_t writer_ = kNoNode;  // of the line at hand
  Attempt ignored_;          // takes the votes that belong to no case
};

}  // namespace

std::vector<FailoverCase> SortIntoCases(const Incident& incident, const RoleBook& roles) {
  return CaseSorter(incident, roles).Sort();
}

}  // namespace norn::scenarios
