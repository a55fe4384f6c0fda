#include "scenarios/tools/explain/outage_begin.h"

#include <algorithm>
#include <cstdlib>
#include <map>
#include <set>
#include <string>

namespace norn::scenarios {
namespace {

using Kind = Incident::Kind;
using Event = Incident::Event;

constexpr int64_t kSecondNs = 1'000'000'000;
constexpr int64_t kNever = Failover::kNever;
constexpr int64_t kSoonNs = FailoverCase::kSoonNs;
constexpr int64_t kClockNs = FailoverCase::kClockNs;
constexpr int64_t kTogetherNs = FailoverCase::kTogetherNs;
// A replica tries to reconnect once a second.
constexpr int64_t kRetryNs = 1'150'000'000;
// The best replica of Redis or Valkey asks for votes within this time after the verdict.
constexpr int64_t kDelayNs = 1'150'000'000;

bool IsEnd(const Event& event) {
  return event.kind == Kind::kStopped || event.kind == Kind::kCrashed ||
         event.kind == Kind::kStoodStill;
}

// Only a process that runs takes part in a handshake.
bool IsTlsError(const Event& event) {
  return event.kind == Kind::kCannotReachPrimary &&
         (event.details.find("TLS") != std::string::npos ||
          event.details.find("SSL") != std::string::npos);
}

// Notes a sign that the primary may have served at that time, and so until the next request for votes.
void Doubt(FailoverCase& one, int64_t at_ns) {
  if (one.begin_known || at_ns < one.from_ns() + kSecondNs || at_ns > one.served_ns) return;
  const auto next = std::ranges::find_if(
      one.attempts, [at_ns](const Attempt& attempt) { return attempt.asked_ns >= at_ns; });
  if (next != one.attempts.end()) at_ns = std::min(next->asked_ns, one.served_ns);
  one.doubted_ns = std::max(one.doubted_ns, at_ns);
}

}  // namespace

void OutageBegin::DropOutlivedAttempts(FailoverCase& one) const {
  if (one.declared_ns == kNever || one.manual) return;
  const bool outlived = std::ranges::any_of(
      incident_.Between(one.lost_ns + 1, one.declared_ns - 1), [&one](const Event& event) {
        return (event.node == one.primary && !IsEnd(event) && event.kind != Kind::kLastSign) ||
               (event.about == one.primary && event.kind == Kind::kGrantsVote);
      });
  if (!outlived) return;
  one.lost_ns = one.declared_ns;
  std::erase_if(one.attempts, [&one](const Attempt& attempt) {
    return attempt.granted.empty() && attempt.asked_ns + kSecondNs < one.lost_ns;
  });
}

// ---- the first sign ----

// Returns the time from which signs count.
int64_t OutageBegin::FindLastSignOfLife(FailoverCase& one) const {
  const int64_t known_ns = one.from_ns();
  int64_t from_ns = std::max(one.after_ns, known_ns - kTogetherNs);
  const auto is_own = [&one](const Event& event) {
    return event.node == one.primary && !IsEnd(event);
  };
  const auto is_answer = [&](const Event& event) {
    return event.is_answer() && IsReplicaOf(event, one);
  };
  const Event* const earlier = incident_.LastUntil(
      known_ns - kTogetherNs, [&](const Event& event) { return is_own(event) || is_answer(event); },
      one.after_ns);
  for (const Event& event :
       incident_.Between(earlier != nullptr ? earlier->at_ns : known_ns - kTogetherNs, known_ns)) {
    const bool own = is_own(event), answers = is_answer(event);
    if (own || answers) one.alive_ns = std::max({one.alive_ns, event.at_ns, event.until_ns});
    // A primary that starts again serves nothing for a while: its outage goes on.
    const bool restarts = own && one.after_ns <= event.at_ns && event.at_ns + kSoonNs > known_ns &&
                          IsRestart(event, known_ns);
    if ((own && !restarts) || answers) from_ns = std::max(from_ns, one.alive_ns - kClockNs);
  }
  return from_ns;
}

void OutageBegin::FindFirstSign(FailoverCase& one) const {
  const int64_t known_ns = one.from_ns();
  const int64_t from_ns = FindLastSignOfLife(one);
  const int64_t suspected_ns = LastSuspectedSince(one, from_ns);
  one.lost_ns = known_ns;
  one.begin_known = false;
  for (const Event& event : incident_.Between(from_ns, known_ns)) {
    // Not the last line of its log: a healthy node may say nothing for days.
    const bool own = event.node == one.primary && IsEnd(event) && !one.guessed &&
                     event.amount != Incident::kUndated;
    const bool lost = IsLoss(event, one, known_ns);
    const bool suspected =
        event.kind == Kind::kSuspects && event.about == one.primary && event.at_ns >= suspected_ns;
    const bool over = event.kind == Kind::kStoodStill && event.resumed_ns() + kClockNs < known_ns;
    if ((!own && !lost && !suspected) || over) continue;
    one.failed |= own;
    if (own || (suspected && !one.guessed && LivesUntil(event, known_ns)) ||
        (lost && IsConfirmed(event, one, known_ns))) {
      one.proven_ns = std::min(one.proven_ns, event.at_ns);
    }
    if (event.at_ns >= one.lost_ns) continue;
    one.lost_ns = event.at_ns;
    one.begin_known = own || (event.kind == Kind::kLosesPrimary && IsTimely(event, one, known_ns) &&
                              IsOfTheWinnersShard(event, one));
  }
}

// No line tells of the end of a suspicion, but a node that suspects the primary again had heard from it in between.
int64_t OutageBegin::LastSuspectedSince(const FailoverCase& one, int64_t from_ns) const {
  std::set<size_t> suspecting;
  int64_t since_ns = from_ns;
  for (const Event& event : incident_.Between(from_ns, one.from_ns() + kSecondNs)) {
    if (event.kind != Kind::kSuspects || event.about != one.primary) continue;
    if (!suspecting.insert(event.node).second) since_ns = event.at_ns - kSecondNs;
  }
  return since_ns;
}

// Tells whether the process that logged the event logs until that time.
bool OutageBegin::LivesUntil(const Event& event, int64_t until_ns) const {
  const auto ends = [&](const Event& later) {
    const bool falls_silent = later.kind == Kind::kLastSign && later.at_ns + kSecondNs < until_ns;
    return later.node == event.node && (later.kind == Kind::kStarted || falls_silent);
  };
  return roles_.LastLineOf(event.node) + kSecondNs >= until_ns &&
         std::ranges::none_of(incident_.Between(event.at_ns + 1, until_ns), ends);
}

// Tells whether the node logged the event in a life that began a moment ago and has not served yet.
bool OutageBegin::IsRestart(const Event& event, int64_t until_ns) const {
  bool starts = false;
  for (const Event& other : incident_.Between(until_ns - kSoonNs + 1, until_ns)) {
    if (other.node != event.node) continue;
    if (other.kind == Kind::kStarted) {
      starts = other.at_ns <= event.at_ns && event.at_ns < other.at_ns + kSoonNs;
    }
    if (other.kind == Kind::kClusterUp || other.kind == Kind::kServesSlots) starts = false;
  }
  return starts;
}

// Tells whether a replica misses the primary from that event until that time.
bool OutageBegin::IsLoss(const Event& event, const FailoverCase& one, int64_t until_ns) const {
  return (event.kind == Kind::kLosesPrimary || event.kind == Kind::kCannotReachPrimary) &&
         IsReplicaOf(event, one) && roles_.HasOwnPrimary(event.node, event.at_ns) &&
         !IsVoid(event, one, until_ns) && !OthersKeptIt(event, one, until_ns);
}

// The replica had its primary again before `until_ns`, or lost it once more, which says the same.
bool OutageBegin::IsVoid(const Event& lost, const FailoverCase& one, int64_t until_ns) const {
  const size_t named = roles_.PrimaryOf(lost.node, lost.at_ns);
  const size_t primary = named != Incident::kNoNode ? named : one.primary;
  const auto events =
      incident_.Between(lost.at_ns - kClockNs, std::max(until_ns, lost.at_ns + kClockNs));
  return std::ranges::any_of(events, [&](const Event& event) {
    if (event.node == lost.node && &event >= &lost && event.at_ns < until_ns && IsTlsError(event))
      return true;
    // Within the same millisecond, the order of the lines counts.
    if (event.node == lost.node && event.is_connection() && event.at_ns == lost.at_ns) {
      return &event > &lost;
    }
    // It left its primary for another one, or asked it for data again.
    const bool moves = (event.kind == Kind::kToldToFollow && event.node == lost.node) ||
                       (event.kind == Kind::kSeesReplica && event.about == lost.node);
    const bool leaves = moves && std::llabs(event.at_ns - lost.at_ns) < kClockNs;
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
           (event.is_answer() || event.kind == Kind::kIsPrimary ||
            (event.kind == Kind::kLosesPrimary && event.at_ns > lost.at_ns + kClockNs));
  });
}

// Tells whether another replica was connected with the primary for a while longer.
bool OutageBegin::OthersKeptIt(const Event& lost, const FailoverCase& one, int64_t until_ns) const {
  return std::ranges::any_of(
      incident_.Between(lost.at_ns + kSecondNs + 1, until_ns - 1), [&](const Event& event) {
        return event.kind == Kind::kLosesPrimary && event.node != lost.node &&
               IsReplicaOf(event, one) && !IsLate(event, one);
      });
}

// Which primary a replica follows is not always logged; that it asked for votes to replace this one is enough.
bool OutageBegin::IsReplicaOf(const Event& event, const FailoverCase& one) const {
  const size_t primary = roles_.PrimaryOf(event.node, event.at_ns);
  if (primary != Incident::kNoNode && one.primary != Incident::kNoNode) {
    return primary == one.primary;
  }
  return std::ranges::find(one.replicas, event.node) != one.replicas.end();
}

// A connection ends long after its primary if nothing came any more, or if only the primary's restart reset it.
bool OutageBegin::IsLate(const Event& lost, const FailoverCase& one) const {
  if (lost.IsTimeout()) return true;
  return std::ranges::any_of(
      incident_.Between(lost.at_ns - kSoonNs + 1, lost.at_ns + kSecondNs - 1),
      [&one](const Event& event) {
        return event.kind == Kind::kStarted && event.node == one.primary;
      });
}

// Tells whether the replica noticed the loss at once.
bool OutageBegin::IsTimely(const Event& lost, const FailoverCase& one, int64_t known_ns) const {
  // A verdict takes the node timeout, and only a process that has ended is found out sooner.
  const int64_t ahead_ns = FailsAgain(lost) ? kClockNs : kSecondNs;
  return lost.at_ns + ahead_ns < known_ns && !IsLate(lost, one) && !WasAway(lost) &&
         !MayHaveTimedOut(lost, one, known_ns);
}

// Where the old primary is a guess, another replica's loss dates the outage only if the winner lost its primary then too.
bool OutageBegin::IsOfTheWinnersShard(const Event& lost, const FailoverCase& one) const {
  if (!one.guessed || one.outcome != Failover::Outcome::kTookOver) return true;
  return std::ranges::any_of(incident_.Between(lost.at_ns - kClockNs, lost.at_ns + kClockNs),
                             [&one](const Event& event) {
                               return event.kind == Kind::kLosesPrimary && event.node == one.winner;
                             });
}

// Tells whether the primary was silent, so that only a timeout whose line is missing can have ended the connection.
bool OutageBegin::MayHaveTimedOut(const Event& lost, const FailoverCase& one,
                                  int64_t known_ns) const {
  for (const Event& event : incident_.Between(lost.at_ns, known_ns + kSoonNs)) {
    if (event.kind != Kind::kCannotReachPrimary || !IsReplicaOf(event, one)) continue;
    return event.IsTimeout();
  }
  return false;
}

// Tells whether the replica's next attempt to connect failed.
bool OutageBegin::FailsAgain(const Event& lost) const {
  return std::ranges::any_of(
      incident_.Between(lost.at_ns, lost.at_ns + kRetryNs), [&lost](const Event& event) {
        return event.node == lost.node && event.kind == Kind::kCannotReachPrimary;
      });
}

// Tells whether the replica stood still or was cut off itself, and so may have noticed the loss late.
bool OutageBegin::WasAway(const Event& lost) const {
  bool away = false;
  for (const Event& event : incident_.Between(lost.at_ns - kTogetherNs, lost.at_ns + kSoonNs)) {
    const bool seen = event.kind == Kind::kSeesAgain && event.about == lost.node;
    if (event.at_ns < lost.at_ns) {
      away = !seen && (away || (event.is_verdict() && event.about == lost.node));
      continue;
    }
    away |= seen || (event.kind == Kind::kSeesAgain && event.node == lost.node &&
                     event.at_ns < lost.at_ns + kClockNs);
  }
  return away;
}

// One lost connection may have been reset, and the line of the next one may be missing.
bool OutageBegin::IsConfirmed(const Event& lost, const FailoverCase& one, int64_t until_ns) const {
  // It may have had its primary again after its log ends.
  const int64_t ends_ns = std::max(roles_.LastLineOf(lost.node), lost.until_ns);
  if (ends_ns != INT64_MIN && ends_ns + 2 * kRetryNs < until_ns) return false;
  if (FailsAgain(lost) || (lost.IsTimeout() && !incident_.has_gaps)) return true;
  bool goes_on = false, resets = false;
  std::map<size_t, int64_t> lost_ns;  // by replica
  for (const Event& event : incident_.Between(lost.at_ns - kTogetherNs, until_ns + kSecondNs)) {
    if (event.kind == Kind::kLosesPrimary) lost_ns[event.node] = event.at_ns;
    goes_on |= event.node == lost.node && event.at_ns + kClockNs >= until_ns;
    // Other connections were lost and came back.
    resets |= event.kind == Kind::kResumes && event.at_ns < until_ns &&
              lost_ns.contains(event.node) && lost_ns[event.node] + kRetryNs > event.at_ns;
    const bool together = event.node != lost.node && event.kind == Kind::kLosesPrimary &&
                          std::llabs(event.at_ns - lost.at_ns) < kClockNs / 10;
    if (together && IsReplicaOf(event, one)) return true;
  }
  return goes_on && !resets && !incident_.has_gaps && lost.amount != Incident::kRetryMissing;
}

// ---- doubts ----

void OutageBegin::FindDoubts(FailoverCase& one) const {
  if (one.manual) return;
  DoubtFirstSign(one);
  DoubtPause(one);
  DoubtBack(one);
  if (one.declared_ns == kNever) return;
  DoubtVerdict(one);
  DoubtSilence(one);
}

// Between the sign that the shard had a primary again and the takeover there may have been another failure.
void OutageBegin::DoubtBack(FailoverCase& one) const {
  if (one.outcome != Failover::Outcome::kTookOver || one.back_ns > one.served_ns - kSecondNs)
    return;
  one.begin_known = false;
  Doubt(one, std::max(one.back_ns, one.served_ns - 1));
}

// A verdict stands for a while after its node is back. So time after it counts only if a replica acts on it at once, or misses the primary too.
void OutageBegin::DoubtSilence(FailoverCase& one) const {
  if (one.outcome != Failover::Outcome::kTookOver || one.proven_ns != kNever) return;
  const auto won = std::ranges::find(one.attempts, true, &Attempt::won);
  const int64_t asked_ns = won != one.attempts.end() ? won->asked_ns : one.served_ns;
  const auto explains = [&](const Event& event) {
    const bool plans = event.kind == Kind::kPlansElection && event.node == one.winner;
    return plans || IsLoss(event, one, asked_ns);
  };
  if (asked_ns > one.declared_ns + kDelayNs &&
      std::ranges::none_of(incident_.Between(one.from_ns(), asked_ns), explains)) {
    Doubt(one, asked_ns);
  }
}

// A primary that runs again answers reads before it is confirmed or replaced, unless it logs the cluster as down.
void OutageBegin::DoubtPause(FailoverCase& one) const {
  if (one.served_ns == kNever) return;
  int64_t runs_ns = kNever;
  for (const Event& event : incident_.Between(one.from_ns(), one.served_ns)) {
    if (event.node != one.primary) continue;
    // Time between two pauses counts like time after the last one.
    if (event.kind == Kind::kStoodStill && runs_ns > event.at_ns - kClockNs)
      runs_ns = event.resumed_ns();
    if (event.kind == Kind::kClusterDown && event.at_ns - kSecondNs < runs_ns) runs_ns = kNever;
  }
  if (runs_ns > one.served_ns - kSecondNs) return;
  if (one.outcome == Failover::Outcome::kReturned) {
    one.end_known = false;
    return;
  }
  one.begin_known = false;
  Doubt(one, runs_ns);
}

// The outage counts from the first sign that proves something.
void OutageBegin::DoubtFirstSign(FailoverCase& one) const {
  int64_t proven_ns = one.declared_ns != kNever ? one.declared_ns : one.tried_ns;
  // The verdict may be on a node of another shard. It also stands for a while after its node is back, which only a replica notices.
  const bool unwatched =
      one.guessed || (one.is_over() && incident_.nodes[one.winner].sources.empty());
  if (unwatched && one.tried_ns != kNever && one.tried_ns - kDelayNs > proven_ns)
    proven_ns = one.tried_ns;
  proven_ns = std::min({proven_ns, one.proven_ns, one.served_ns});
  if (proven_ns == kNever || proven_ns < one.from_ns() + kSecondNs) return;
  one.doubted_ns = proven_ns;
  one.begin_known = false;
}

// Tells whether the only verdict arrived as a partition healed, and no replica acted on it: it may be of any age.
bool OutageBegin::HasLateVerdict(const FailoverCase& one) const {
  if (!one.hearsay || one.lost_ns < one.declared_ns ||
      (!one.attempts.empty() && one.attempts.front().asked_ns < one.declared_ns + kSecondNs)) {
    return false;
  }
  return std::ranges::any_of(
      incident_.Between(one.declared_ns - kClockNs + 1, one.declared_ns + kClockNs - 1),
      [&one](const Event& event) {
        return event.kind == Kind::kSeesAgain && one.accusers.contains(event.node);
      });
}

// A verdict may be a minority's. Signs of that: a voter has the primary up or has lent it a lease, others come to the verdict much later, or the primary's
// own log goes on with the cluster up.
void OutageBegin::DoubtVerdict(FailoverCase& one) const {
  if (HasLateVerdict(one)) {
    one.end_known &= one.outcome != Failover::Outcome::kReturned;
    Doubt(one, one.attempts.empty() ? one.served_ns : one.attempts.front().asked_ns);
  }
  bool refuses = false;
  for (const Event& event :
       incident_.Between(one.from_ns() - kTogetherNs, std::min(one.served_ns, one.closed_ns))) {
    const bool own = event.node == one.primary;
    if (own && event.kind == Kind::kClusterUp) refuses = false;
    refuses |= own && (event.kind == Kind::kClusterDown || IsEnd(event));
    const bool denial =
        event.kind == Kind::kDeniesVote &&
        (event.reason == Reason::kPrimaryUp || event.reason == Reason::kLeaseHeld) &&
        one.HasCandidate(event.about);
    const bool verdict = event.is_verdict() && event.about == one.primary &&
                         event.at_ns > one.declared_ns + kSecondNs;
    const bool runs = own && !refuses && event.kind != Kind::kStarted;
    if (denial || verdict || runs) Doubt(one, event.at_ns);
  }
}

}  // namespace norn::scenarios
