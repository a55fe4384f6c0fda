#include "scenarios/tools/explain/failovers.h"

#include <algorithm>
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
    AddUndeclared();
    std::vector<Failover> failovers;
    for (FailoverCase& one : found_) {
      if (one.of_replica && one.replicas.empty() && !one.is_over()) continue;
      Complete(one);
      failovers.push_back(one);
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
        failures = {*std::ranges::find_if(failures, follows_it_now)};
        named.insert(i);
      }
      if (failures.size() == 1) strangers[failures[0]].push_back(i);
    }
    for (const auto& [failure, elections] : strangers) {
      if (AreOfSeveralShards(elections)) continue;
      for (const size_t i : elections) {
        if (found_[failure].is_over() && found_[i].is_over()) continue;
        Join(found_[failure], found_[i], !named.contains(i));
        found_[i].closed_ns = INT64_MIN;
      }
    }
    std::erase_if(found_, [](const FailoverCase& one) { return one.closed_ns == INT64_MIN; });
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

  void Complete(FailoverCase& one) const {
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
    if (!one.manual) FindFirstSign(one, known_ns);
    if (!one.is_over()) FindReturn(one);
    if (!one.is_over()) FindLikely(one);
    if (!one.is_over()) FindNobody(one);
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
                        !IsVoid(event, known_ns);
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
    return std::ranges::any_of(incident_.events, [&](const Event& event) {
      return event.node == lost.node && event.at_ns > lost.at_ns && event.at_ns < until_ns &&
             (IsConnection(event) || event.kind == Kind::kCopiesAll ||
              event.kind == Kind::kIsPrimary ||
              (event.kind == Kind::kLosesPrimary && event.at_ns > lost.at_ns + kClockNs));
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
    if (roles_.RoleOf(node, from_ns) != RoleBook::Role::kPrimary) return false;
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
    if (until_ns < one.from_ns() + kSecondNs) return;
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
  return later.winner != Incident::kNoNode && Contains(before.replicas, later.winner);
}

}  // namespace

std::vector<Failover> FindFailovers(const Incident& incident) { return Finder(incident).Find(); }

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
    return one.winner != Incident::kNoNode && !incident.nodes[one.winner].sources.empty() &&
           roles.RoleOf(one.winner, INT64_MAX) == RoleBook::Role::kReplica &&
           roles.RoleOf(one.winner, one.served_ns) == RoleBook::Role::kPrimary;
  });
  return last;
}

}  // namespace norn::scenarios
