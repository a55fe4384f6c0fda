#include "scenarios/tools/explain/failovers.h"

#include <algorithm>
#include <cstdlib>
#include <map>
#include <set>
#include <utility>

#include "scenarios/tools/explain/failover_cases.h"
#include "scenarios/tools/explain/role_book.h"

namespace norn::scenarios {
namespace {

using Kind = Incident::Kind;
using Event = Incident::Event;
using Outcome = Failover::Outcome;

constexpr int64_t kSecondNs = 1'000'000'000;
// An end, a lost connection and a verdict belong together when they are not further apart.
constexpr int64_t kTogetherNs = 120 * kSecondNs;
// A replica that is connected again after less was not without its primary.
constexpr int64_t kSoonNs = 3 * kSecondNs;
// Clocks of nodes agree within this, once they are aligned.
constexpr int64_t kClockNs = kSecondNs / 5;

bool Contains(const std::vector<size_t>& nodes, size_t node) {
  return std::ranges::find(nodes, node) != nodes.end();
}

bool IsConnection(const Event& event) {
  return event.kind == Kind::kHasCopied || event.kind == Kind::kResumes;
}

// Completes the cases with what only the whole of the logs says.
class Finder {
 public:
  explicit Finder(const Incident& incident)
      : incident_(incident), roles_(incident), found_(SortIntoCases(incident, roles_)) {}

  std::vector<Failover> Find() {
    std::erase_if(found_, [](const FailoverCase& one) { return one.closed_ns == INT64_MIN; });
    JoinStrangers();
    // Without a cluster there are no elections.
    if (incident_.IsOfCluster()) AddUndeclared();
    JoinSilent();
    std::vector<Failover> failovers;
    for (FailoverCase& one : found_) {
      if (one.of_replica && one.replicas.empty() && !one.is_over()) continue;
      Complete(one);
      failovers.push_back(one);
    }
    for (Failover& one : failovers) {
      DoubtReturn(one, failovers);
      if (one.by_role) one.outcome = Outcome::kProbably;
    }
    std::ranges::stable_sort(failovers, {}, &Failover::from_ns);
    return failovers;
  }

 private:
  // Returns the failures that were declared and not over when the election began.
  std::vector<size_t> FailuresBefore(const FailoverCase& stranger) const {
    std::vector<size_t> failures;
    for (size_t i = 0; i < found_.size(); ++i) {
      const FailoverCase& one = found_[i];
      if (one.primary == Incident::kNoNode || one.declared_ns == Failover::kNever ||
          one.of_replica || one.declared_ns > stranger.lost_ns + kSecondNs ||
          one.last_ns + kTogetherNs < stranger.lost_ns || one.declared_ns < stranger.after_ns ||
          std::min({one.back_ns, one.closed_ns, one.served_ns}) < stranger.lost_ns - kClockNs ||
          stranger.HasCandidate(one.primary)) {
        continue;
      }
      failures.push_back(i);
    }
    return failures;
  }

  // Joins the elections of replicas whose primary no line names. If one node alone had failed, it was most likely that one.
  void JoinStrangers() {
    std::map<size_t, std::vector<size_t>> strangers;  // by failure
    std::set<size_t> named;
    for (size_t i = 0; i < found_.size(); ++i) {
      const FailoverCase& stranger = found_[i];
      if (stranger.primary != Incident::kNoNode || stranger.manual) continue;
      std::vector<size_t> failures = FailuresBefore(stranger);
      const auto follows_it_now = [&](size_t failure) {
        return stranger.is_over() &&
               incident_.nodes[found_[failure].primary].later_primary == stranger.winner;
      };
      if (std::ranges::count_if(failures, follows_it_now) == 1) {
        // It may have been a replica of another failed node, which is not back yet.
        const bool alone = std::ranges::all_of(failures, [&](size_t failure) {
          const Incident::Node& node = incident_.nodes[found_[failure].primary];
          return !node.slots.empty() || node.later_primary != Incident::kNoNode ||
                 node.primary != Incident::kNoNode;
        });
        failures = {*std::ranges::find_if(failures, follows_it_now)};
        if (alone) named.insert(i);
      }
      if (failures.size() == 1) strangers[failures[0]].push_back(i);
    }
    for (const auto& [failure, elections] : strangers) {
      if (AreOfSeveralShards(elections)) continue;
      for (const size_t i : elections) {
        if (found_[failure].is_over() && !LostTo(found_[i], found_[failure])) continue;
        Join(found_[failure], found_[i], !named.contains(i));
        found_[i].closed_ns = INT64_MIN;
      }
    }
    std::erase_if(found_, [](const FailoverCase& one) { return one.closed_ns == INT64_MIN; });
  }

  // Tells whether the candidates of an election without a winner followed the winner of the other case right after it.
  bool LostTo(const FailoverCase& election, const FailoverCase& over) const {
    if (election.is_over() || over.outcome != Outcome::kTookOver) return false;
    return std::ranges::all_of(election.replicas, [&](size_t replica) {
      const int64_t after_ns = over.served_ns + 2 * kSecondNs;
      return replica == over.winner || (roles_.PrimaryOf(replica, after_ns) == over.winner &&
                                        roles_.FollowsSince(replica, after_ns) >= election.lost_ns);
    });
  }

  static void Join(FailoverCase& known, const FailoverCase& stranger, bool guessed) {
    if (!known.is_over()) known.guessed |= guessed;
    known.attempts.insert(known.attempts.end(), stranger.attempts.begin(), stranger.attempts.end());
    known.replicas.insert(known.replicas.end(), stranger.replicas.begin(), stranger.replicas.end());
    std::ranges::stable_sort(known.attempts, {}, &Attempt::asked_ns);
    known.after_ns = std::max(known.after_ns, stranger.after_ns);
    known.last_ns = std::max(known.last_ns, stranger.last_ns);
    if (!stranger.is_over()) known.back_ns = std::min(known.back_ns, stranger.back_ns);
    if (known.address.empty()) known.address = stranger.address;
    if (!stranger.is_over()) return;
    // The primary was reachable in between: the time before that is another outage.
    const int64_t back_ns = std::min(known.back_ns, known.closed_ns);
    if (back_ns < stranger.served_ns - kSecondNs && stranger.end_known) {
      known.after_ns = std::max(known.after_ns, back_ns);
      known.failed = false;
      known.declared_ns = Failover::kNever;
      known.lost_ns = std::max(stranger.lost_ns, back_ns);
    }
    known.winner = stranger.winner;
    known.outcome = stranger.outcome;
    known.served_ns = stranger.served_ns;
    known.end_known = stranger.end_known;
    known.requested = stranger.requested;
    known.by_role = stranger.by_role;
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
          vote->at_ns - before->at_ns < kSecondNs) {
        return true;
      }
    }
    return false;
  }

  // Adds the primaries that are gone for a replica while no majority says so.
  void AddUndeclared() {
    for (size_t i = 0; i < incident_.events.size(); ++i) {
      const Event& event = incident_.events[i];
      if (event.kind != Kind::kLosesPrimary || !roles_.HasOwnPrimary(event.node, event.at_ns))
        continue;
      const size_t primary = roles_.PrimaryOf(event.node, event.at_ns);
      if (primary == Incident::kNoNode) continue;
      const bool known = std::ranges::any_of(found_, [&](const FailoverCase& one) {
        return (one.primary == primary || one.HasCandidate(event.node)) &&
               std::min(one.served_ns, one.closed_ns) > event.at_ns - kSecondNs;
      });
      if (known || !StaysLost(i) || LivesOn(primary, event.at_ns)) continue;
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
      if (IsConnection(event) || event.kind == Kind::kIsPrimary) cut_off.erase(event.node);
      if (event.kind != Kind::kCannotReachPrimary) continue;
      cut_off.try_emplace(event.node, event.at_ns, 0).first->second.second =
          std::max(event.at_ns, event.until_ns);
    }
    for (const auto& [replica, times] : cut_off) {
      std::vector<FailoverCase*> heard;
      bool known = roles_.PrimaryOf(replica, times.second) != Incident::kNoNode;
      for (FailoverCase& one : found_) {
        known |= one.HasCandidate(replica) && one.last_ns >= times.first;
        if (one.accusers.contains(replica) && !one.of_replica && one.declared_ns >= times.first) {
          heard.push_back(&one);
        }
      }
      if (known || heard.size() != 1 || heard[0]->is_over() ||
          heard[0]->declared_ns > times.second || heard[0]->back_ns != Failover::kNever) {
        continue;
      }
      heard[0]->replicas.push_back(replica);
      heard[0]->guessed = true;
      if (heard[0]->address.empty()) heard[0]->address = roles_.AddressOf(replica, times.second);
    }
  }

  // Tells whether only a later line places the primary at the address that its replicas follow, and another node may have been there.
  bool MayHaveMoved(const FailoverCase& one) const {
    const int64_t from_ns = one.from_ns();
    const bool by_later_line = std::ranges::any_of(one.replicas, [&](size_t replica) {
      return roles_.PrimaryOf(replica, from_ns) == one.primary &&
             roles_.PlacedSince(replica, from_ns) > from_ns;
    });
    if (!by_later_line || one.named || one.manual || one.primary == Incident::kNoNode) return false;
    return one.declared_ns == Failover::kNever ||
           std::ranges::any_of(found_, [&](const FailoverCase& other) {
             return &other != &one && other.primary != one.primary && !other.manual &&
                    !other.of_replica && other.from_ns() <= one.last_ns + kSecondNs &&
                    std::min({other.back_ns, other.closed_ns, other.served_ns}) >= from_ns;
           });
  }

  // Its own log goes on: only the connection was lost.
  bool LivesOn(size_t node, int64_t at_ns) const {
    return std::ranges::any_of(incident_.events, [&](const Event& event) {
      return event.node == node && event.at_ns > at_ns + kSoonNs && event.kind != Kind::kStarted;
    });
  }

  // The logs go on, and the replica neither has a primary again, nor is one, nor was about to stop.
  bool StaysLost(size_t lost) const {
    const Event& event = incident_.events[lost];
    for (size_t i = lost; i < incident_.events.size(); ++i) {
      const Event& next = incident_.events[i];
      if (next.node != event.node) continue;
      const bool stops = next.kind == Kind::kStopping || next.kind == Kind::kStopped;
      if (IsConnection(next) || next.kind == Kind::kIsPrimary ||
          (stops && next.at_ns - event.at_ns <= kSoonNs)) {
        return false;
      }
    }
    return incident_.end_ns - event.at_ns > kSoonNs;
  }

  // Tells whether the primary was active between a replica's first attempt and the verdict: then that attempt dates nothing.
  bool OutlivedAttempt(const FailoverCase& one) const {
    if (one.declared_ns == Failover::kNever || one.manual) return false;
    return std::ranges::any_of(incident_.events, [&one](const Event& event) {
      const bool acts =
          (event.node == one.primary && !IsEnd(event) && event.kind != Kind::kLastSign) ||
          (event.about == one.primary && event.kind == Kind::kGrantsVote);
      return acts && event.at_ns > one.lost_ns && event.at_ns < one.declared_ns;
    });
  }

  // Tells whether only votes date the takeover, and the winner got earlier ones that may have been enough.
  bool MayHaveWonBefore(const FailoverCase& one) const {
    const auto is_earlier = [&one](const Attempt& attempt) {
      return attempt.candidate == one.winner && !attempt.told && !attempt.granted.empty() &&
             attempt.asked_ns + kSecondNs < one.served_ns;
    };
    const auto is_own_line = [&one](const Event& event) {
      return event.kind == Kind::kWinsElection && event.node == one.winner &&
             event.at_ns == one.served_ns;
    };
    return one.outcome == Outcome::kTookOver && std::ranges::any_of(one.attempts, is_earlier) &&
           std::ranges::none_of(incident_.events, is_own_line);
  }

  // Tells whether the only verdict arrived as a partition healed, and no replica acted on it: it may be of any age.
  bool HasLateVerdict(const FailoverCase& one) const {
    if (!one.hearsay || one.lost_ns < one.declared_ns || one.attempts.empty() ||
        one.attempts.front().asked_ns < one.declared_ns + kSecondNs) {
      return false;
    }
    return std::ranges::any_of(incident_.events, [&one](const Event& event) {
      return event.kind == Kind::kSeesAgain && one.accusers.contains(event.node) &&
             std::llabs(event.at_ns - one.declared_ns) < kClockNs;
    });
  }

  // Notes a sign that the primary may have served at that time, and so until the next request for votes.
  static void Doubt(FailoverCase& one, int64_t at_ns) {
    if (one.begin_known || at_ns < one.from_ns() + kSecondNs || at_ns > one.served_ns) return;
    const auto next = std::ranges::find_if(
        one.attempts, [at_ns](const Attempt& attempt) { return attempt.asked_ns >= at_ns; });
    if (next != one.attempts.end()) at_ns = std::min(next->asked_ns, one.served_ns);
    one.doubted_ns = std::max(one.doubted_ns, at_ns);
  }

  // A verdict may be a minority's. Signs of that: a voter has the primary up, others come to the verdict much later, or the primary's
  // own log goes on with the cluster up.
  void FindDoubts(FailoverCase& one) const {
    if (one.declared_ns == Failover::kNever) return;
    bool refuses = false;
    for (const Event& event : incident_.events) {
      if (event.at_ns > one.served_ns) break;
      const bool own = event.node == one.primary;
      if (own && event.kind == Kind::kClusterUp) refuses = false;
      refuses |= own && (event.kind == Kind::kClusterDown || IsEnd(event));
      const bool denial = event.kind == Kind::kDeniesVote && event.reason == Reason::kPrimaryUp &&
                          one.HasCandidate(event.about);
      const bool verdict =
          (event.kind == Kind::kDeclaresFailed || event.kind == Kind::kHearsFailed) &&
          event.about == one.primary && event.at_ns > one.declared_ns + kSecondNs;
      const bool runs = own && !refuses && event.kind != Kind::kStarted;
      if (denial || verdict || runs) Doubt(one, event.at_ns);
    }
  }

  void Complete(FailoverCase& one) const {
    const int64_t late_ns = HasLateVerdict(one) ? one.attempts.front().asked_ns : INT64_MIN;
    if (OutlivedAttempt(one)) {
      one.lost_ns = one.declared_ns;
      std::erase_if(one.attempts, [&one](const Attempt& attempt) {
        return attempt.granted.empty() && attempt.asked_ns + kSecondNs < one.lost_ns;
      });
    }
    if (MayHaveWonBefore(one)) one.end_known = false;
    const int64_t known_ns = one.from_ns();
    for (size_t i = 0; i < incident_.nodes.size() && one.primary != Incident::kNoNode; ++i) {
      if (i != one.primary && roles_.PrimaryOf(i, known_ns) == one.primary &&
          roles_.RoleOf(i, known_ns) == RoleBook::Role::kReplica) {
        one.replicas.push_back(i);
      }
    }
    for (const Attempt& attempt : one.attempts) one.replicas.push_back(attempt.candidate);
    std::ranges::sort(one.replicas);
    one.replicas.erase(std::unique(one.replicas.begin(), one.replicas.end()), one.replicas.end());
    if (one.outcome == Outcome::kTookOver && incident_.nodes[one.winner].id.empty()) {
      // A candidate that only the voters name may be the winner itself.
      const auto has_no_log = [this](size_t node) { return incident_.nodes[node].sources.empty(); };
      std::erase_if(one.replicas, has_no_log);
      std::erase_if(one.attempts,
                    [&](const Attempt& attempt) { return has_no_log(attempt.candidate); });
    }
    one.guessed |= MayHaveMoved(one);
    if (!one.manual) FindFirstSign(one, known_ns);
    if (!one.is_over()) FindReturn(one);
    if (!one.is_over()) FindLikely(one);
    if (!one.is_over()) FindNobody(one);
    Doubt(one, late_ns);
    FindDoubts(one);
    for (Attempt& attempt : one.attempts) attempt.lost = !attempt.won && IsLost(attempt);
  }

  // Tells whether the candidate's own log goes on as a replica's, to its end or to its next request.
  bool IsLost(const Attempt& attempt) const {
    const size_t candidate = attempt.candidate;
    if (incident_.nodes[candidate].sources.empty() ||
        roles_.RoleOf(candidate, attempt.asked_ns) == RoleBook::Role::kPrimary) {
      return false;
    }
    bool covers = false, goes_on = false, leads = false, settled = false;
    for (const Event& event : incident_.events) {
      const bool vote = event.kind == Kind::kGrantsVote || event.kind == Kind::kDeniesVote;
      if (vote && event.about == candidate && attempt.epoch != 0 && event.epoch > attempt.epoch &&
          event.at_ns >= attempt.asked_ns + kSecondNs) {
        settled |= goes_on;
      }
      // Other nodes may have told of its votes.
      if (event.node != candidate || vote) continue;
      const bool wins = event.kind == Kind::kWinsElection || event.kind == Kind::kConfirmed;
      if (wins && event.epoch != 0 && event.epoch == attempt.epoch) return false;
      covers |= event.at_ns <= attempt.asked_ns;
      if (event.at_ns < attempt.asked_ns || settled) continue;
      // The last second of a process may be missing.
      if (event.kind == Kind::kStarted) {
        settled = true;
        continue;
      }
      const bool asks_again = event.kind == Kind::kCallsElection && event.epoch > attempt.epoch &&
                              event.at_ns > attempt.asked_ns + kSecondNs;
      const bool gives_up =
          (event.reason == Reason::kHopeless || event.reason == Reason::kOvertaken) &&
          (event.epoch == 0 || event.epoch >= attempt.epoch);
      // One that follows another node at once may have led for a moment.
      leads =
          wins || event.kind == Kind::kIsPrimary || event.kind == Kind::kToldToLead ||
          (event.kind == Kind::kFollows && !goes_on && event.at_ns < attempt.asked_ns + kSecondNs);
      goes_on |= gives_up || event.at_ns >= attempt.asked_ns + kSecondNs ||
                 (wins && event.epoch > attempt.epoch);
      if (wins && event.epoch > attempt.epoch && attempt.epoch != 0) leads = false;
      settled = leads || wins || asks_again || gives_up;
    }
    return covers && goes_on && !leads;
  }

  // That a primary leads again does not prove that it led all the time: it may have been replaced, and elected again.
  void DoubtReturn(Failover& one, const std::vector<Failover>& all) const {
    if (one.outcome != Outcome::kReturned) return;
    bool witnessed = false, covered = false, restarted = false, served_before = false;
    bool was_replica = false;
    std::set<size_t> accusers, down;
    for (const Event& event : incident_.events) {
      if (event.at_ns > one.served_ns) break;
      if (event.kind == Kind::kSeesAgain && event.about == one.primary &&
          event.at_ns < one.from_ns()) {
        was_replica = event.amount == Incident::kSeenAsReplica;
      }
      witnessed |= event.kind == Kind::kSeesAgain && event.about == one.primary &&
                   event.amount == Incident::kSeenWithSlots && event.at_ns == one.served_ns;
      if (event.at_ns >= one.from_ns()) {
        const bool verdict =
            event.kind == Kind::kDeclaresFailed || event.kind == Kind::kHearsFailed;
        if (verdict && event.about == one.primary) accusers.insert(event.node);
        if (event.kind == Kind::kClusterDown && accusers.contains(event.node))
          down.insert(event.node);
        if (event.kind == Kind::kStarted ||
            (event.kind == Kind::kSeesAgain && event.about == one.primary)) {
          down.erase(event.node);
        }
        // The slots had a primary for a node that still held this one to be failed.
        served_before |= event.kind == Kind::kClusterUp && down.contains(event.node) &&
                         event.at_ns + kSecondNs < one.served_ns;
      }
      if (event.node != one.primary) continue;
      covered |= event.at_ns <= one.from_ns() || event.kind == Kind::kStarted;
      was_replica &= event.kind != Kind::kWinsElection || event.at_ns > one.from_ns();
      if (event.at_ns <= one.from_ns()) continue;
      restarted |= event.kind == Kind::kStarted;
      // It ran, and reached others: it may have served in between.
      if (event.kind == Kind::kSeesAgain && !restarted && event.at_ns + kSecondNs < one.served_ns) {
        one.end_known = false;
      }
    }
    const auto may_replace_it = [&one](const Failover& other) {
      if (&other == &one || (other.primary != Incident::kNoNode && !other.guessed)) return false;
      const auto during = [&one](int64_t at_ns) {
        return at_ns >= one.from_ns() && at_ns <= one.served_ns;
      };
      return (other.winner != one.primary && during(other.served_ns)) ||
             std::ranges::any_of(other.attempts, [&](const Attempt& attempt) {
               return attempt.candidate != one.primary && !attempt.granted.empty() &&
                      !attempt.lost && during(attempt.asked_ns);
             });
    };
    // One that was last seen as a replica got its slots at a time that is not known.
    if (!served_before && !was_replica &&
        (witnessed || (covered && std::ranges::none_of(all, may_replace_it)))) {
      return;
    }
    one.seen_again_ns = std::min(one.seen_again_ns, one.served_ns);
    one.outcome = Outcome::kNotKnown;
    one.winner = Incident::kNoNode;
    one.served_ns = Failover::kNever;
    one.end_known = false;
  }

  static bool IsEnd(const Event& event) {
    return event.kind == Kind::kStopped || event.kind == Kind::kCrashed ||
           event.kind == Kind::kStoodStill;
  }

  // Finds the last sign that the primary was there, and the first one after it that it was gone.
  void FindFirstSign(FailoverCase& one, int64_t known_ns) const {
    int64_t from_ns = std::max(one.after_ns, known_ns - kTogetherNs);
    for (const Event& event : incident_.events) {
      if (event.at_ns > known_ns) break;
      const bool own = event.node == one.primary && !IsEnd(event);
      const bool answers =
          (event.kind == Kind::kIsRefused || IsConnection(event)) && IsReplicaOf(event, one);
      if (own || answers) one.alive_ns = std::max({one.alive_ns, event.at_ns, event.until_ns});
      // A primary that starts again serves nothing for a while: its outage goes on.
      const bool restarts = own && one.after_ns <= event.at_ns &&
                            event.at_ns + kSoonNs > known_ns && IsRestart(event, known_ns);
      if ((own && !restarts) || answers) from_ns = std::max(from_ns, one.alive_ns - kClockNs);
    }
    one.lost_ns = known_ns;
    one.begin_known = false;
    for (const Event& event : incident_.events) {
      if (event.at_ns > known_ns) break;
      if (event.at_ns < from_ns) continue;
      // Not the last line of its log: a healthy node may say nothing for days.
      const bool own = event.node == one.primary && IsEnd(event) && !one.guessed;
      const bool loses = event.kind == Kind::kLosesPrimary;
      const bool lost = (loses || event.kind == Kind::kCannotReachPrimary) &&
                        IsReplicaOf(event, one) && roles_.HasOwnPrimary(event.node, event.at_ns) &&
                        !IsVoid(event, known_ns) && !OthersKeptIt(event, one, known_ns);
      const bool suspected = event.kind == Kind::kSuspects && event.about == one.primary;
      const bool over = event.kind == Kind::kStoodStill &&
                        event.at_ns + event.amount * 1'000'000 + kSecondNs < known_ns;
      if ((!own && !lost && !suspected) || over) continue;
      one.failed |= own;
      if (event.at_ns >= one.lost_ns) continue;
      one.lost_ns = event.at_ns;
      one.begin_known = own || (lost && loses && !IsLate(event, one));
    }
  }

  // Tells whether the node logged the event in a life that began a moment ago and has not served yet.
  bool IsRestart(const Event& event, int64_t until_ns) const {
    bool starts = false;
    for (const Event& other : incident_.events) {
      if (other.at_ns > until_ns) break;
      if (other.node != event.node) continue;
      if (other.kind == Kind::kStarted)
        starts = other.at_ns <= event.at_ns && event.at_ns < other.at_ns + kSoonNs &&
                 until_ns < other.at_ns + kSoonNs;
      if (other.kind == Kind::kClusterUp || other.kind == Kind::kServesSlots) starts = false;
    }
    return starts;
  }

  // The replica had its primary again before `until_ns`, or lost it once more, which says the same.
  bool IsVoid(const Event& lost, int64_t until_ns) const {
    const size_t primary = roles_.PrimaryOf(lost.node, lost.at_ns);
    return std::ranges::any_of(incident_.events, [&](const Event& event) {
      // Within the same millisecond, the order of the lines counts.
      if (event.node == lost.node && IsConnection(event) && event.at_ns == lost.at_ns) {
        return &event > &lost;
      }
      // It left its primary for another one, or asked it for data again.
      const bool leaves = event.kind == Kind::kToldToFollow && event.node == lost.node &&
                          std::llabs(event.at_ns - lost.at_ns) < kClockNs;
      const bool asks = event.kind == Kind::kServesReplica && event.about == lost.node &&
                        event.at_ns > lost.at_ns && event.at_ns < until_ns;
      if (leaves || asks) return true;
      // It stood still or was cut off itself.
      if (event.kind == Kind::kSeesAgain && event.about == lost.node &&
          lost.kind == Kind::kLosesPrimary && std::llabs(event.at_ns - lost.at_ns) < kClockNs) {
        return true;
      }
      // Its primary noticed the loss too, so it was alive.
      if (event.node == primary && event.kind == Kind::kDropsReplica &&
          lost.kind == Kind::kLosesPrimary) {
        return std::llabs(event.at_ns - lost.at_ns) < kClockNs / 10;
      }
      return event.node == lost.node && event.at_ns > lost.at_ns && event.at_ns < until_ns &&
             (IsConnection(event) || event.kind == Kind::kCopiesAll ||
              event.kind == Kind::kIsPrimary ||
              (event.kind == Kind::kLosesPrimary && event.at_ns > lost.at_ns + kClockNs));
    });
  }

  // Tells whether another replica was connected with the primary for a while longer.
  bool OthersKeptIt(const Event& lost, const FailoverCase& one, int64_t until_ns) const {
    return std::ranges::any_of(incident_.events, [&](const Event& event) {
      return event.kind == Kind::kLosesPrimary && event.node != lost.node &&
             event.at_ns > lost.at_ns + kSecondNs && event.at_ns < until_ns &&
             IsReplicaOf(event, one) && !IsLate(event, one);
    });
  }

  // Which primary a replica follows is not always logged; that it asked for votes to replace this one is enough.
  bool IsReplicaOf(const Event& event, const FailoverCase& one) const {
    const size_t primary = roles_.PrimaryOf(event.node, event.at_ns);
    if (primary != Incident::kNoNode && one.primary != Incident::kNoNode) {
      return primary == one.primary;
    }
    return Contains(one.replicas, event.node);
  }

  // A connection ends long after its primary if nothing came any more, if the replica stood still itself, or if only the primary's
  // restart reset it.
  bool IsLate(const Event& lost, const FailoverCase& one) const {
    for (const std::string_view mark : {"timeout", "timed out", "no data"}) {
      if (lost.line.find(mark) != std::string::npos) return true;
    }
    return std::ranges::any_of(incident_.events, [&](const Event& event) {
      const bool near = event.at_ns > lost.at_ns - kSoonNs && event.at_ns < lost.at_ns + kSecondNs;
      return near && event.kind == Kind::kStarted && event.node == one.primary;
    });
  }

  // Tells whether the node's own log shows it as a primary from before `from_ns` until after `to_ns`.
  bool StaysPrimary(size_t node, int64_t from_ns, int64_t to_ns) const {
    // A primary that starts again believes in its slots until it hears of its successor.
    for (const int64_t at_ns : {from_ns, to_ns + kSecondNs}) {
      if (roles_.RoleOf(node, at_ns) != RoleBook::Role::kPrimary) return false;
    }
    for (const Event& event : incident_.events) {
      if (event.node != node || event.at_ns < from_ns) continue;
      if (event.kind == Kind::kIsReplica || event.kind == Kind::kFollows ||
          event.kind == Kind::kWinsElection) {
        return false;
      }
      if (event.at_ns >= to_ns && event.kind == Kind::kClusterUp) return true;
      if (event.at_ns >= to_ns + kSoonNs) return true;
    }
    return false;
  }

  // A replica has its old primary again, or the others see that one again and its own log goes on as a primary's.
  void FindReturn(FailoverCase& one) const {
    if (one.primary == Incident::kNoNode || one.manual || one.lost_slots ||
        // No line shows that it had slots.
        (one.replicas.empty() && !one.took_cluster_down()) ||
        std::ranges::any_of(one.attempts,
                            [](const Attempt& attempt) { return !attempt.granted.empty(); }))
      return;
    for (const Event& event : incident_.events) {
      if (event.at_ns <= std::min(one.declared_ns, one.last_ns)) continue;
      if (event.at_ns > one.closed_ns) return;
      const bool seen = event.kind == Kind::kSeesAgain && event.about == one.primary;
      const bool has_it =
          IsConnection(event) && roles_.PrimaryOf(event.node, event.at_ns) == one.primary;
      if ((!seen && !has_it) || !StaysPrimary(one.primary, one.from_ns(), event.at_ns)) continue;
      one.winner = one.primary;
      one.outcome = Outcome::kReturned;
      one.served_ns = event.at_ns;
      return;
    }
  }

  // A voter gave its vote, and the cluster was up for it a moment later.
  void FindLikely(FailoverCase& one) const {
    constexpr int64_t kMomentNs = 5 * kSecondNs;
    for (auto attempt = one.attempts.rbegin(); attempt != one.attempts.rend(); ++attempt) {
      const size_t candidate = attempt->candidate;
      // Its own log would show it as a primary.
      if (!incident_.nodes[candidate].sources.empty() &&
          LastOf(candidate) > attempt->asked_ns + kSecondNs) {
        continue;
      }
      for (const size_t vote : attempt->granted) {
        const Event& granted = incident_.events[vote];
        bool down = false;
        for (const Event& event : incident_.events) {
          if (event.node != granted.node) continue;
          if (event.at_ns > granted.at_ns + kMomentNs) break;
          const bool was_down = down;
          if (event.kind == Kind::kClusterDown) down = true;
          if (event.kind != Kind::kClusterUp) continue;
          down = false;
          if (event.at_ns < granted.at_ns || !was_down) continue;
          one.winner = candidate;
          one.outcome = Outcome::kProbably;
          one.served_ns = event.at_ns;
          return;
        }
      }
      if (attempt->granted.empty() || !one.lost_slots || one.seen_again_ns < attempt->asked_ns) {
        continue;
      }
      one.winner = candidate;
      one.outcome = Outcome::kProbably;
      one.served_ns = one.seen_again_ns;
      return;
    }
  }

  // Returns where the log of a node ends.
  int64_t LastOf(size_t node) const {
    int64_t last_ns = INT64_MIN;
    for (const Event& event : incident_.events) {
      const bool end = event.kind == Kind::kLastSign || event.kind == Kind::kStopped ||
                       event.kind == Kind::kCrashed;
      if (event.node == node && end) last_ns = event.at_ns;
    }
    return last_ns == INT64_MIN ? incident_.end_ns : last_ns;
  }

  // A process is a primary until it has read its configuration.
  bool StartsAt(size_t node, int64_t at_ns) const {
    return std::ranges::any_of(incident_.events, [&](const Event& event) {
      return event.kind == Kind::kStarted && event.node == node && event.at_ns > at_ns - kSoonNs &&
             event.at_ns < at_ns + kSecondNs;
    });
  }

  // Tells whether the replica's log covers the case, and shows no other role and no other primary after its beginning.
  bool StaysReplica(size_t replica, const FailoverCase& one) const {
    bool covers = false;
    for (const Event& event : incident_.events) {
      if (event.node != replica) continue;
      covers |= event.at_ns <= one.last_ns + kSecondNs;
      if (event.at_ns < one.from_ns()) continue;
      const bool leads = event.kind == Kind::kWinsElection ||
                         (event.kind == Kind::kIsPrimary && !StartsAt(replica, event.at_ns));
      const bool moves = event.kind == Kind::kFollows && event.at_ns > one.last_ns &&
                         (event.about != one.primary || event.about == Incident::kNoNode) &&
                         !one.address.empty() && event.details != one.address;
      if (leads || moves || (IsConnection(event) && event.at_ns > one.last_ns && !one.manual))
        return false;
    }
    return covers && roles_.RoleOf(replica, LastOf(replica)) != RoleBook::Role::kPrimary;
  }

  // The logs of its replicas go on, and none of them leads by their end.
  void FindNobody(FailoverCase& one) const {
    if (one.replicas.empty() || one.back_ns != Failover::kNever ||
        (one.closed_ns != Failover::kNever && !one.manual)) {
      return;
    }
    int64_t until_ns = std::min(incident_.end_ns, one.closed_ns);
    for (const size_t replica : one.replicas) {
      if (incident_.nodes[replica].sources.empty() || !StaysReplica(replica, one)) return;
      until_ns = std::min(until_ns, LastOf(replica));
    }
    const bool gave_up = std::ranges::any_of(incident_.events, [&](const Event& event) {
      return event.kind == Kind::kHandoverTimedOut && event.at_ns == until_ns &&
             Contains(one.replicas, event.node);
    });
    if (until_ns < one.from_ns() + kSecondNs && !gave_up) return;
    one.outcome = Outcome::kNobody;
    one.until_ns = until_ns;
  }

  const Incident& incident_;
  const RoleBook roles_;
  std::vector<FailoverCase> found_;
};

// Tells whether both are known to be about the same slots.
bool IsSameShard(const Failover& before, const Failover& later) {
  for (const size_t node : {before.primary, before.winner}) {
    if (node != Incident::kNoNode && (node == later.primary || node == later.winner)) return true;
  }
  if (before.winner == Incident::kNoNode && before.primary == Incident::kNoNode &&
      std::ranges::find_first_of(before.replicas, later.replicas) != before.replicas.end()) {
    return true;
  }
  return later.winner != Incident::kNoNode && Contains(before.replicas, later.winner);
}

}  // namespace

std::vector<Failover> FindFailovers(const Incident& incident) { return Finder(incident).Find(); }

bool TookPart(const Incident& incident, const Failover& failover, size_t replica) {
  const int64_t to_ns = std::min(failover.served_ns, failover.until_ns);
  return std::ranges::find(failover.attempts, replica, &Attempt::candidate) !=
             failover.attempts.end() ||
         std::ranges::any_of(incident.events, [&](const Event& event) {
           // A connection that outlasts the verdict may have been one with another primary.
           const bool loses =
               event.kind == Kind::kLosesPrimary && event.at_ns - kClockNs <= failover.declared_ns;
           const bool acts =
               loses || event.kind == Kind::kCannotReachPrimary ||
               event.kind == Kind::kPlansElection || event.kind == Kind::kCannotElect ||
               event.kind == Kind::kAskedToTakeOver || event.kind == Kind::kHandoverTimedOut;
           const bool named = event.kind == Kind::kHandsOver && event.about == replica;
           return (named || (acts && event.node == replica)) && event.at_ns <= to_ns &&
                  std::max(event.at_ns, event.until_ns) + kClockNs >= failover.from_ns();
         });
}

std::vector<Failover> LastOfShards(const Incident& incident,
                                   const std::vector<Failover>& failovers) {
  std::vector<Failover> last;
  for (const Failover& failover : failovers) {
    // A handover that did not come about changes nothing.
    if (failover.manual && failover.outcome != Outcome::kTookOver) continue;
    std::erase_if(last, [&](const Failover& before) { return IsSameShard(before, failover); });
    last.push_back(failover);
  }
  // A later failover is missing in these logs.
  const RoleBook roles(incident);
  std::erase_if(last, [&](const Failover& one) {
    return one.winner != Incident::kNoNode &&
           roles.RoleOf(one.winner, INT64_MAX) == RoleBook::Role::kReplica &&
           std::ranges::any_of(incident.events, [&one](const Event& event) {
             return event.node == one.winner && event.at_ns >= one.served_ns &&
                    (event.kind == Kind::kIsReplica || event.kind == Kind::kFollows);
           });
  });
  return last;
}

}  // namespace norn::scenarios
