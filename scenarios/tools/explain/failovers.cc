#include "scenarios/tools/explain/failovers.h"

#include <algorithm>
#include <cstdlib>
#include <functional>
#include <iterator>
#include <map>
#include <set>
#include <utility>

#include "scenarios/tools/explain/case_joins.h"
#include "scenarios/tools/explain/failover_cases.h"
#include "scenarios/tools/explain/outage_begin.h"
#include "scenarios/tools/explain/role_book.h"

namespace norn::scenarios {
namespace {

using Kind = Incident::Kind;
using Event = Incident::Event;
using Outcome = Failover::Outcome;

constexpr int64_t kSecondNs = 1'000'000'000;
constexpr int64_t kSoonNs = FailoverCase::kSoonNs;
constexpr int64_t kClockNs = FailoverCase::kClockNs;

bool Contains(const std::vector<size_t>& nodes, size_t node) {
  return std::ranges::find(nodes, node) != nodes.end();
}

using Others = std::vector<std::reference_wrapper<const Failover>>;

// Finds the failovers that had a request, a vote or a winner in some time.
class ElectionIndex {
 public:
  // The failovers outlive it.
  ElectionIndex(const Incident& incident, const std::vector<Failover>& failovers) {
    for (const Failover& one : failovers) {
      moments_.emplace(one.served_ns, &one);
      for (const Attempt& attempt : one.attempts) {
        moments_.emplace(attempt.asked_ns, &one);
        for (const size_t vote : attempt.granted)
          moments_.emplace(incident.events[vote].at_ns, &one);
      }
    }
  }

  Others Between(int64_t from_ns, int64_t to_ns) const {
    std::set<const Failover*> seen;
    Others found;
    for (auto at = moments_.lower_bound(from_ns); at != moments_.end() && at->first <= to_ns;
         ++at) {
      if (seen.insert(at->second).second) found.emplace_back(*at->second);
    }
    return found;
  }

 private:
  std::multimap<int64_t, const Failover*> moments_;
};

// Finds whether another primary was gone at the same time as that of a case.
class OutageIndex {
 public:
  explicit OutageIndex(const std::vector<FailoverCase>& cases) {
    std::multimap<int64_t, Outage> outages;  // by their beginning
    for (const FailoverCase& one : cases) {
      // A node that came back as a replica may have failed as a primary.
      if (one.manual || (one.of_replica && one.seen_again_ns == Failover::kNever)) continue;
      outages.emplace(one.from_ns(),
                      Outage{one.primary, std::min({one.back_ns, one.closed_ns, one.served_ns})});
    }
    Longest longest;
    for (auto [from_ns, outage] : outages) {
      if (outage.to_ns > longest.first.to_ns) std::swap(outage, longest.first);
      if (outage.primary != longest.first.primary && outage.to_ns > longest.second.to_ns)
        longest.second = outage;
      longest_[from_ns] = longest;
    }
  }

  bool HasRival(const FailoverCase& one) const {
    const auto later = longest_.upper_bound(one.last_ns + kSecondNs);
    if (later == longest_.begin()) return false;
    const auto& [first, second] = std::prev(later)->second;
    return (first.primary != one.primary ? first : second).to_ns >= one.from_ns();
  }

 private:
  struct Outage {
    size_t primary = Incident::kNoNode;
    int64_t to_ns = INT64_MIN;
  };
  using Longest = std::pair<Outage, Outage>;  // the two that end last, of different primaries

  std::map<int64_t, Longest> longest_;  // of those that have begun by that time
};

// Completes the cases with what only the whole of the logs says.
class Finder {
 public:
  explicit Finder(const Incident& incident)
      : incident_(incident),
        roles_(incident),
        begin_(incident, roles_),
        found_(JoinCases(incident, roles_, SortIntoCases(incident, roles_))),
        outages_(found_) {
    for (const Event& event : incident.events) {
      if (event.epoch > (epochs_.empty() ? 0 : epochs_.rbegin()->first))
        epochs_[event.epoch] = event.at_ns;
    }
  }

  std::vector<Failover> Find() {
    std::vector<Failover> failovers;
    for (FailoverCase& one : found_) {
      if (one.of_replica && one.replicas.empty() && !one.is_over()) continue;
      Complete(one);
      Failover& told = failovers.emplace_back(one);
      if (one.is_over()) told.closed_ns = std::min(one.closed_ns, one.served_ns + kSoonNs);
    }
    const ElectionIndex elections(incident_, failovers);
    for (Failover& one : failovers) {
      if (one.outcome == Outcome::kReturned) {
        const Others others = elections.Between(one.from_ns(), one.served_ns);
        DoubtReturn(one, others);
        one.never_replaced = one.outcome == Outcome::kReturned && WasNeverReplaced(one, others);
      }
      if (one.by_role) one.outcome = Outcome::kProbably;
    }
    std::ranges::stable_sort(failovers, {}, &Failover::from_ns);
    return failovers;
  }

 private:
  // Tells whether only a later line places the primary at the address that its replicas follow, and another node may have been there.
  bool MayHaveMoved(const FailoverCase& one) const {
    const int64_t from_ns = one.from_ns();
    const bool by_later_line = std::ranges::any_of(one.replicas, [&](size_t replica) {
      return roles_.PrimaryOf(replica, from_ns) == one.primary &&
             roles_.PlacedSince(replica, from_ns) > from_ns;
    });
    if (!by_later_line || one.named || one.manual || one.primary == Incident::kNoNode) return false;
    return one.declared_ns == Failover::kNever || outages_.HasRival(one);
  }

  // Tells whether only votes date the takeover, and the winner got earlier ones that may have been enough.
  bool MayHaveWonBefore(const FailoverCase& one) const {
    const auto is_earlier = [&one](const Attempt& attempt) {
      return attempt.candidate == one.winner && !attempt.told && !attempt.granted.empty() &&
             attempt.asked_ns + kSecondNs < one.served_ns;
    };
    const auto is_own_line = [&one](const Event& event) {
      return event.kind == Kind::kWinsElection && event.node == one.winner;
    };
    return one.outcome == Outcome::kTookOver && std::ranges::any_of(one.attempts, is_earlier) &&
           std::ranges::none_of(incident_.At(one.served_ns), is_own_line);
  }

  void Complete(FailoverCase& one) const {
    begin_.DropOutlivedAttempts(one);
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
    // Other failovers may lie between the failure and news of any later time.
    one.guessed |= one.outcome == Outcome::kTookOver && !one.end_known && !one.named;
    one.guessed |= MayHaveMoved(one);
    // The lines in which its replicas turn to the other one may be among the missing.
    const bool may_be_rivals =
        incident_.has_gaps && !one.named && !one.replicas.empty() && outages_.HasRival(one);
    one.guessed |= may_be_rivals && one.outcome == Outcome::kTookOver;
    if (!one.manual) begin_.FindFirstSign(one);
    if (!one.is_over()) FindReturn(one);
    if (!one.is_over()) FindLikely(one);
    for (Attempt& attempt : one.attempts) attempt.lost = !attempt.won && IsLost(attempt);
    if (!one.is_over()) FindNobody(one);
    begin_.FindDoubts(one);
    std::ranges::copy_if(one.replicas, std::back_inserter(one.unsure), [&](size_t replica) {
      return may_be_rivals || !IsSureReplica(replica, one);
    });
  }

  // Tells whether the node followed the primary before the case ended, and no line that says otherwise may be missing.
  bool IsSureReplica(size_t node, const FailoverCase& one) const {
    const int64_t last_ns = std::max(one.from_ns(), std::min(one.last_ns, one.served_ns - 1));
    const auto follows = [&](int64_t at_ns) {
      return roles_.PrimaryOf(node, at_ns) == one.primary;
    };
    // CLUSTER NODES and the head of a recording tell of another time.
    const bool dated = roles_.FollowsSince(node, last_ns) != INT64_MIN ||
                       roles_.FirstLineOf(node) <= one.from_ns();
    const size_t in_the_end = roles_.PrimaryOf(node, std::min(one.served_ns, one.until_ns) - 1);
    if (in_the_end != one.primary && in_the_end != one.winner && one.outcome != Outcome::kNotKnown)
      return false;
    const int64_t ends_ns = std::min(GapAfter(node, last_ns), roles_.LastLineOf(node));
    if (!incident_.nodes[node].sources.empty() && ends_ns < one.from_ns() - kSecondNs) return false;
    return dated && (follows(one.from_ns()) || follows(last_ns)) &&
           !roles_.MayHaveMoved(node, last_ns);
  }

  // A voter that stood still answers a request of long ago. By then there were later epochs.
  bool MayBeOld(const Attempt& attempt) const {
    const auto later = epochs_.upper_bound(attempt.epoch);
    return !attempt.told && attempt.epoch != 0 && later != epochs_.end() &&
           later->second < attempt.asked_ns;
  }

  // Tells whether the candidate's own log goes on as a replica's, to its end or to its next request.
  bool IsLost(const Attempt& attempt) const {
    const size_t candidate = attempt.candidate;
    if (incident_.nodes[candidate].sources.empty() ||
        roles_.RoleOf(candidate, attempt.asked_ns) == RoleBook::Role::kPrimary ||
        MayBeOld(attempt) || roles_.FirstLineOf(candidate) > attempt.asked_ns ||
        roles_.VictoryIn(candidate, attempt.epoch)) {
      return false;
    }
    // The last votes may come long after the request, and more may have been on their way.
    int64_t settled_ns = attempt.asked_ns + kSecondNs;
    for (const size_t vote : attempt.granted) {
      settled_ns = std::max(settled_ns, incident_.events[vote].at_ns + kClockNs * 2);
    }
    bool goes_on = false, leads = false;
    for (const Event& event : incident_.Since(attempt.asked_ns)) {
      if (event.is_vote() && event.about == candidate && attempt.epoch != 0 &&
          event.epoch > attempt.epoch && event.at_ns >= attempt.asked_ns + kSecondNs && goes_on) {
        break;
      }
      if (!event.IsLineOf(candidate)) continue;
      // The last second of a process may be missing.
      if (event.kind == Kind::kStarted) break;
      const bool wins = event.is_victory();
      const bool asks_again = event.kind == Kind::kCallsElection && event.epoch > attempt.epoch &&
                              event.at_ns > attempt.asked_ns + kSecondNs;
      const bool gives_up =
          (event.reason == Reason::kHopeless || event.reason == Reason::kOvertaken) &&
          (event.epoch == 0 || event.epoch >= attempt.epoch);
      // One that follows another node at once, or its own primary anew, may have led for a moment.
      const bool returns = (event.kind == Kind::kFollows && event.about != Incident::kNoNode &&
                            event.about == roles_.PrimaryOf(candidate, event.at_ns - 1)) ||
                           (event.kind == Kind::kToldToFollow &&
                            event.details == roles_.AddressOf(candidate, event.at_ns - 1));
      const bool follows = event.kind == Kind::kFollows || returns ||
                           (event.is_connection() && event.amount == Incident::kUnnamedPrimary);
      leads = wins || event.kind == Kind::kIsPrimary || event.kind == Kind::kToldToLead ||
              (follows && !goes_on && (returns || event.at_ns < attempt.asked_ns + kSecondNs));
      const bool as_replica =
          event.at_ns >= settled_ns && !roles_.LogsAsPrimary(candidate, event.at_ns);
      goes_on |= gives_up || as_replica || (wins && event.epoch > attempt.epoch);
      if (wins && event.epoch > attempt.epoch && attempt.epoch != 0) leads = false;
      if (leads || wins || asks_again || gives_up) break;
    }
    return goes_on && !leads;
  }

  // Tells whether the primary's own log is a primary's until its return, and no replica that may be its own got a vote meanwhile.
  bool WasNeverReplaced(const Failover& one, const Others& others) const {
    const auto during = [&](size_t event) {
      const int64_t at_ns = incident_.events[event].at_ns;
      return at_ns >= one.from_ns() && at_ns <= one.served_ns;
    };
    for (const Failover& other : others) {
      if (other.primary != one.primary && other.primary != Incident::kNoNode && !other.guessed)
        continue;
      for (const Attempt& attempt : other.attempts) {
        if (!attempt.lost && std::ranges::any_of(attempt.granted, during)) return false;
      }
    }
    for (const Event& event : incident_.Between(one.from_ns(), one.served_ns)) {
      const bool changes = event.kind == Kind::kIsReplica || event.kind == Kind::kFollows ||
                           event.kind == Kind::kWinsElection;
      if (changes && event.node == one.primary) return false;
    }
    // Another primary that follows it at its return had led the shard too.
    for (const Event& event : incident_.Between(one.from_ns(), one.served_ns + kSecondNs)) {
      if (event.kind == Kind::kIsReplica && !StartsAt(event.node, event.at_ns) &&
          roles_.RoleOf(event.node, one.from_ns()) == RoleBook::Role::kPrimary &&
          roles_.PrimaryOf(event.node, event.at_ns + kClockNs) == one.primary) {
        return false;
      }
    }
    return roles_.RoleOf(one.primary, one.from_ns()) == RoleBook::Role::kPrimary &&
           incident_.LivesOn(one.primary, one.served_ns - kClockNs);
  }

  // Tells whether it was last seen as a replica, or got a vote with no line that shows it as a primary then.
  bool MayHaveBeenReplica(const Failover& one) const {
    const auto elects_it = [&](const Event& event) {
      return event.kind == Kind::kGrantsVote && event.about == one.primary &&
             roles_.RoleOf(one.primary, event.at_ns - 1) != RoleBook::Role::kPrimary;
    };
    if (std::ranges::any_of(incident_.Between(one.from_ns(), one.served_ns), elects_it))
      return true;
    const Event* const last = incident_.LastUntil(one.from_ns(), [&one](const Event& event) {
      if (event.kind == Kind::kWinsElection) return event.node == one.primary;
      return event.kind == Kind::kSeesAgain && event.about == one.primary &&
             event.at_ns < one.from_ns();
    });
    return last != nullptr && last->kind == Kind::kSeesAgain &&
           last->amount == Incident::kSeenAsReplica;
  }

  // That a primary leads again does not prove that it led all the time: it may have been replaced, and elected again.
  void DoubtReturn(Failover& one, const Others& others) const {
    bool witnessed = false, restarted = false, served_before = false;
    bool covered = roles_.FirstLineOf(one.primary) <= one.from_ns();
    std::set<size_t> accusers, down;
    for (const Event& event : incident_.Between(one.from_ns(), one.served_ns)) {
      const bool seen = event.kind == Kind::kSeesAgain && event.about == one.primary;
      witnessed |= seen && event.amount == Incident::kSeenWithSlots && event.at_ns == one.served_ns;
      if (event.is_verdict() && event.about == one.primary) accusers.insert(event.node);
      if (event.kind == Kind::kClusterDown && accusers.contains(event.node))
        down.insert(event.node);
      if (event.kind == Kind::kStarted || seen) down.erase(event.node);
      // The slots had a primary for a node that still held this one to be failed.
      served_before |= event.kind == Kind::kClusterUp && down.contains(event.node) &&
                       event.at_ns + kSecondNs < one.served_ns;
      if (event.node != one.primary) continue;
      covered |= event.kind == Kind::kStarted;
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
    if (!served_before && !MayHaveBeenReplica(one) &&
        (witnessed || (covered && std::ranges::none_of(others, may_replace_it)))) {
      return;
    }
    one.seen_again_ns = std::min(one.seen_again_ns, one.served_ns);
    one.outcome = Outcome::kNotKnown;
    one.winner = Incident::kNoNode;
    one.served_ns = Failover::kNever;
    one.end_known = false;
  }

  // Tells whether the node's own log shows it as a primary from before `from_ns` until after `to_ns`.
  bool StaysPrimary(size_t node, int64_t from_ns, int64_t to_ns) const {
    // A primary that starts again believes in its slots until it hears of its successor.
    for (const int64_t at_ns : {from_ns, to_ns + kClockNs, to_ns + kSecondNs}) {
      if (roles_.RoleOf(node, at_ns) != RoleBook::Role::kPrimary) return false;
    }
    for (const Event& event : incident_.Since(from_ns)) {
      if (!event.IsLineOf(node)) continue;
      if (event.kind == Kind::kIsReplica || event.kind == Kind::kFollows ||
          event.kind == Kind::kWinsElection) {
        return false;
      }
      // The lines of a later life prove nothing: those of the life in between may be lost.
      if (event.kind == Kind::kStarted && event.at_ns > to_ns + kClockNs) return false;
      if (event.at_ns >= to_ns && event.kind == Kind::kClusterUp)
        return roles_.RoleOf(node, event.at_ns + kClockNs) == RoleBook::Role::kPrimary;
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
    for (const Event& event :
         incident_.Between(std::min(one.declared_ns, one.last_ns) + 1, one.closed_ns)) {
      const bool seen = event.kind == Kind::kSeesAgain && event.about == one.primary;
      const bool has_it =
          event.is_connection() && roles_.PrimaryOf(event.node, event.at_ns) == one.primary;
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
          roles_.LastLineOf(candidate) > attempt->asked_ns + kSecondNs) {
        continue;
      }
      for (const size_t vote : attempt->granted) {
        const Event& granted = incident_.events[vote];
        const auto is_state = [&granted](const Event& event) {
          return event.node == granted.node &&
                 (event.kind == Kind::kClusterDown || event.kind == Kind::kClusterUp);
        };
        const Event* before = incident_.LastUntil(granted.at_ns - 1, is_state);
        for (const Event& event : incident_.Between(granted.at_ns, granted.at_ns + kMomentNs)) {
          if (!is_state(event)) continue;
          const bool was_down = before != nullptr && before->kind == Kind::kClusterDown;
          before = &event;
          if (event.kind != Kind::kClusterUp || !was_down) continue;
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

  // Returns where the recordings of a node, or a log with gaps, first break off for a time that ends after that time. Whole lives may be missing in it.
  int64_t GapAfter(size_t node, int64_t from_ns) const {
    const Event* const before =
        incident_.LastUntil(from_ns, [node](const Event& event) { return event.IsLineOf(node); });
    const bool broke_off = before != nullptr && before->kind == Kind::kLastSign;
    int64_t last_ns = broke_off ? before->at_ns : Failover::kNever;
    for (const Event& event : incident_.Since(from_ns)) {
      if (event.node != node) continue;
      if (event.kind == Kind::kLastSign) last_ns = event.at_ns;
      if (event.kind == Kind::kStarted && (event.line.empty() || incident_.has_gaps) &&
          last_ns < event.at_ns - kSecondNs)
        return last_ns;
    }
    return Failover::kNever;
  }

  // A process logs as a primary until it has read its configuration. A recording begins after that.
  bool StartsAt(size_t node, int64_t at_ns) const {
    return std::ranges::any_of(
        incident_.Between(at_ns - kSoonNs + 1, at_ns + kSecondNs - 1), [node](const Event& event) {
          return event.kind == Kind::kStarted && event.node == node && !event.line.empty();
        });
  }

  // Tells whether the replica's log covers the case, and shows no other role and no other primary after its beginning.
  bool StaysReplica(size_t replica, const FailoverCase& one) const {
    for (const Event& event : incident_.Since(one.from_ns())) {
      if (event.node != replica) continue;
      const bool leads = event.kind == Kind::kWinsElection ||
                         (event.kind == Kind::kIsPrimary && !StartsAt(replica, event.at_ns));
      const bool moves = event.kind == Kind::kFollows && event.at_ns > one.last_ns &&
                         (event.about != one.primary || event.about == Incident::kNoNode) &&
                         !one.address.empty() && event.details != one.address;
      if (leads || moves || (event.is_connection() && event.at_ns > one.last_ns && !one.manual))
        return false;
    }
    return roles_.FirstLineOf(replica) <= std::min(one.last_ns, one.tried_ns) + kSecondNs &&
           roles_.RoleOf(replica, roles_.LastLineOf(replica)) != RoleBook::Role::kPrimary;
  }

  // The logs of its replicas go on, and none of them leads by their end.
  void FindNobody(FailoverCase& one) const {
    if (one.replicas.empty() || std::min(one.back_ns, one.left_ns) != Failover::kNever ||
        (one.closed_ns != Failover::kNever && !one.manual)) {
      return;
    }
    const auto may_have_won = [](const Attempt& attempt) {
      return !attempt.granted.empty() && !attempt.lost;
    };
    if (std::ranges::any_of(one.attempts, may_have_won)) return;
    // A request for votes alone does not say that the primary is gone.
    if (!one.failed && !one.manual && one.lost_ns >= one.tried_ns &&
        one.primary != Incident::kNoNode && !incident_.nodes[one.primary].sources.empty())
      return;
    int64_t until_ns = std::min(incident_.end_ns, one.closed_ns);
    for (const size_t replica : one.replicas) {
      if (incident_.nodes[replica].sources.empty() || !StaysReplica(replica, one)) return;
      until_ns = std::min({until_ns, roles_.LastLineOf(replica), GapAfter(replica, one.from_ns())});
    }
    const bool gave_up = std::ranges::any_of(incident_.At(until_ns), [&](const Event& event) {
      return event.kind == Kind::kHandoverTimedOut && Contains(one.replicas, event.node);
    });
    if (until_ns < one.from_ns() + kSecondNs && !gave_up) return;
    one.outcome = Outcome::kNobody;
    one.until_ns = until_ns;
  }

  const Incident& incident_;
  const RoleBook roles_;
  const OutageBegin begin_;
  std::vector<FailoverCase> found_;
  const OutageIndex outages_;
  std::map<uint64_t, int64_t>
      epochs_;  // when each was first logged, of those that were the greatest then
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

const Event* UpAgainAfter(const Incident& incident, const Failover& failover) {
  constexpr int64_t kAtOnceNs = 200'000'000;
  if (failover.declared_ns == Failover::kNever) return nullptr;
  std::map<size_t, int64_t> verdicts;  // by node
  std::set<size_t> down;
  for (const Event& event : incident.Since(failover.declared_ns)) {
    if (down.empty() && event.at_ns > failover.declared_ns + FailoverCase::kTogetherNs) break;
    if (event.is_verdict() && event.about == failover.primary) {
      verdicts.try_emplace(event.node, event.at_ns);
    }
    const auto verdict = verdicts.find(event.node);
    if (verdict == verdicts.end()) continue;
    if (event.kind == Kind::kClusterDown && event.at_ns < verdict->second + kAtOnceNs) {
      down.insert(event.node);
    }
    // A node that starts has forgotten the verdict.
    if (event.kind == Kind::kStarted) down.erase(event.node);
    if (event.kind == Kind::kClusterUp && down.contains(event.node)) return &event;
  }
  return nullptr;
}

bool TookPart(const Incident& incident, const Failover& failover, size_t replica) {
  const int64_t to_ns = std::min(failover.served_ns, failover.until_ns);
  if (std::ranges::find(failover.unsure, replica) != failover.unsure.end()) return false;
  if (std::ranges::find(failover.attempts, replica, &Attempt::candidate) != failover.attempts.end())
    return true;
  // Its last event before the failover may have been repeated since.
  const int64_t from_ns = failover.from_ns() - kClockNs;
  const Event* const before = incident.LastUntil(
      from_ns, [replica](const Event& event) { return event.IsLineOf(replica); });
  return std::ranges::any_of(
      incident.Between(before != nullptr ? before->at_ns : from_ns, to_ns),
      [&](const Event& event) {
        // A connection that outlasts the verdict may have been one with another primary.
        const bool loses =
            event.kind == Kind::kLosesPrimary && event.at_ns - kClockNs <= failover.declared_ns;
        const bool acts = loses || event.kind == Kind::kCannotReachPrimary ||
                          event.kind == Kind::kPlansElection || event.kind == Kind::kCannotElect ||
                          event.kind == Kind::kAskedToTakeOver ||
                          event.kind == Kind::kHandoverTimedOut;
        const bool named = event.kind == Kind::kHandsOver && event.about == replica;
        return (named || (acts && event.node == replica)) &&
               std::max(event.at_ns, event.until_ns) >= from_ns;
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
           std::ranges::any_of(incident.Since(one.served_ns),
                               [&one](const Event& event) { return event.IsLineOf(one.winner); });
  });
  return last;
}

}  // namespace norn::scenarios
