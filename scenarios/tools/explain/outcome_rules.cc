// How a case ended where no line states it, and which of its replicas and elections the lines prove.

#include "scenarios/tools/explain/rules.h"

namespace norn::scenarios::inference {
namespace {

bool GotVotes(const Attempt& attempt) { return !attempt.granted.empty(); }

// ---- kReturned ----

// Tells whether the primary's own log shows it as a primary from before the case until after that time.
bool StaysPrimary(const Scene& s, int64_t to_ns) {
  const size_t node = s.one.primary;
  // A primary that starts again believes in its slots until it hears of its successor.
  for (const int64_t at_ns : {s.one.from_ns(), to_ns + kClockNs, to_ns + kNewsNs}) {
    if (s.roles.RoleOf(node, at_ns) != Role::kPrimary) return false;
  }
  for (const Event& event : s.incident.Since(s.one.from_ns())) {
    if (!event.IsLineOf(node)) continue;
    if (event.changes_role()) return false;
    // The lines of a later life prove nothing: those of the life in between may be lost.
    if (event.kind == Kind::kStarted && event.at_ns > to_ns + kClockNs) return false;
    if (event.at_ns >= to_ns && event.kind == Kind::kClusterUp)
      return s.roles.RoleOf(node, event.at_ns + kClockNs) == Role::kPrimary;
    if (event.at_ns >= to_ns + kSoonNs) return true;
  }
  return false;
}

// A replica has its old primary again, or the others see that one again, and its own log goes on as a primary's.
Found PrimaryGoesOn(const Scene& s) {
  const FailoverCase& one = s.one;
  const bool had_slots = !one.replicas.empty() || one.took_down;
  if (one.primary == kNoNode || one.manual || one.lost_slots || !had_slots ||
      std::ranges::any_of(one.attempts, GotVotes)) {
    return {};
  }
  return s.First(
      std::min(one.declared_ns, one.last_ns) + 1, one.closed_ns, [&](const Event& event) {
        const bool has_it =
            event.is_connection() && s.roles.PrimaryOf(event.node, event.at_ns) == one.primary;
        return (has_it || About(one.primary, Kind::kSeesAgain)(event)) &&
               StaysPrimary(s, event.at_ns);
      });
}

// ---- kLikelyWinner ----

// A voter gave its vote, and the cluster was up for it a moment later. The candidate's own log would show it as a primary.
Found UpAfterVote(const Scene& s) {
  for (auto attempt = s.one.attempts.rbegin(); attempt != s.one.attempts.rend(); ++attempt) {
    if (s.roles.LastLineOf(attempt->candidate) > attempt->asked_ns + kNewsNs) continue;
    for (const size_t vote : attempt->granted) {
      const Event& granted = s.incident.events[vote];
      const Event* const up =
          s.First(granted.at_ns, granted.at_ns + kSoonNs, By(granted.node, Kind::kClusterUp));
      if (up == nullptr) continue;
      const Event* const before = s.Last(INT64_MIN, up->at_ns, [up](const Event& event) {
        return &event < up && event.node == up->node && event.is_cluster_state();
      });
      if (before != nullptr && before->kind == Kind::kClusterDown)
        return Found::At(up->at_ns, attempt->candidate, up);
    }
  }
  return {};
}

// ---- kLostElection ----

// The candidate's own log goes on as a replica's, to its end or to its next request.
Found GoesOnAsReplica(const Scene& s) {
  const Attempt& attempt = *s.attempt;
  const int64_t answered_ns = attempt.asked_ns + kNewsNs;
  const auto is_later = [&attempt](const Event& event) { return event.epoch > attempt.epoch; };
  if (attempt.won || s.roles.RoleOf(s.node, attempt.asked_ns) == Role::kPrimary ||
      s.roles.FirstLineOf(s.node) > attempt.asked_ns || s.roles.VictoryIn(s.node, attempt.epoch)) {
    return {};
  }
  // The last votes may come long after the request, and more may have been on their way.
  int64_t settled_ns = answered_ns;
  for (const size_t vote : attempt.granted)
    settled_ns = std::max(settled_ns, s.incident.events[vote].at_ns + 2 * kClockNs);
  bool goes_on = false;
  for (const Event& event : s.incident.Since(attempt.asked_ns)) {
    const bool next = is_later(event) && attempt.epoch != 0 && event.at_ns > answered_ns;
    if (next && goes_on && event.is_vote() && event.about == s.node) break;
    if (!event.IsLineOf(s.node)) continue;
    // The last second of a process may be missing.
    if (event.kind == Kind::kStarted) break;
    // One that follows another node at once may have led for a moment.
    const bool follows = event.kind == Kind::kFollows ||
                         (event.is_connection() && event.amount == Incident::kUnnamedPrimary);
    if (event.is_victory())
      return is_later(event) && attempt.epoch != 0 ? Found::At(attempt.asked_ns) : Found();
    if (event.Is({Kind::kIsPrimary, Kind::kToldToLead}) || (follows && event.at_ns < answered_ns)) {
      return {};
    }
    const bool gives_up =
        (event.reason == Reason::kHopeless || event.reason == Reason::kOvertaken) &&
        (event.epoch == 0 || event.epoch >= attempt.epoch);
    goes_on |=
        gives_up || (event.at_ns >= settled_ns && !s.roles.LogsAsPrimary(s.node, event.at_ns));
    if (gives_up || (next && event.kind == Kind::kCallsElection)) break;
  }
  return goes_on ? Found::At(attempt.asked_ns) : Found();
}

// ---- kNoWinner ----

// A process logs as a primary until it has read its configuration. A recording begins after that.
bool StartsAt(const Scene& s, const Event& line) {
  return s.First(line.at_ns - kSoonNs, line.at_ns + kNewsNs, [&line](const Event& event) {
    return By(line.node, Kind::kStarted)(event) && !event.line.empty();
  });
}

// Tells whether the replica's log covers the case, and shows no other role and no other primary after its beginning.
bool StaysReplica(const Scene& s, size_t replica) {
  const FailoverCase& one = s.one;
  const auto changes = [&](const Event& event) {
    if (event.node != replica) return false;
    const bool moves = event.kind == Kind::kFollows && !one.address.empty() &&
                       (event.about != one.primary || event.about == kNoNode) &&
                       event.details != one.address;
    return event.kind == Kind::kWinsElection ||
           (event.kind == Kind::kIsPrimary && !StartsAt(s, event)) ||
           (event.at_ns > one.last_ns && (moves || (event.is_connection() && !one.manual)));
  };
  return s.roles.FirstLineOf(replica) <= std::min(one.last_ns, one.tried_ns) + kNewsNs &&
         s.roles.RoleOf(replica, s.roles.LastLineOf(replica)) != Role::kPrimary &&
         s.First(one.from_ns(), kNever, changes) == nullptr;
}

Found ReplicasStay(const Scene& s) {
  const FailoverCase& one = s.one;
  const auto may_have_won = [](const Attempt& attempt) {
    return GotVotes(attempt) && !attempt.lost;
  };
  // A request for votes alone does not say that the primary is gone.
  const bool only_asked = !one.failed && !one.manual && one.lost_ns >= one.tried_ns &&
                          one.primary != kNoNode && s.HasLog(one.primary);
  if (one.replicas.empty() || std::min(one.back_ns, one.left_ns) != kNever || only_asked ||
      (one.closed_ns != kNever && !one.manual) || std::ranges::any_of(one.attempts, may_have_won)) {
    return {};
  }
  int64_t until_ns = one.closed_ns;
  for (const size_t replica : one.replicas) {
    if (!StaysReplica(s, replica)) return {};
    until_ns = std::min(until_ns, s.roles.LastLineOf(replica));
  }
  const Event* const gave_up = s.First(until_ns, until_ns, [&one](const Event& event) {
    return event.kind == Kind::kHandoverTimedOut && one.HasReplica(event.node);
  });
  return until_ns >= one.from_ns() + kNewsNs || gave_up ? Found::At(until_ns) : Found();
}

// ---- kNoSureReturn, kNeverReplaced: that a primary leads again does not prove that it led all the time ----

// Returns a vote or a victory, during the case, of a node that may be one of its replicas.
const Event* VoteForReplica(const Scene& s) {
  return s.First(s.one.from_ns(), s.one.served_ns, [&s](const Event& event) {
    if (!event.Is({Kind::kGrantsVote, Kind::kWinsElection, Kind::kSeesPrimary})) return false;
    const size_t node = event.kind == Kind::kWinsElection ? event.node : event.about;
    const int64_t before_ns = event.at_ns - kClockNs;
    const size_t primary = s.roles.PrimaryOf(node, before_ns);
    const auto has_lost = [&](const Attempt& attempt) {
      return attempt.candidate == node && attempt.epoch == event.epoch && attempt.lost;
    };
    return node != s.one.primary && s.roles.VictoryIn(node, event.epoch) != Kind::kConfirmed &&
           std::ranges::none_of(s.one.attempts, has_lost) &&
           (primary == kNoNode || primary == s.one.primary ||
            s.roles.MayHaveMoved(node, before_ns));
  });
}

// The slots had a primary for a node that still held this one to be failed.
Found UpBeforeReturn(const Scene& s) {
  std::set<size_t> accusers, down;
  return s.First(s.one.from_ns(), s.one.served_ns - kNewsNs, [&](const Event& event) {
    if (event.is_verdict() && event.about == s.one.primary) accusers.insert(event.node);
    if (event.kind == Kind::kClusterDown && accusers.contains(event.node)) down.insert(event.node);
    if (event.kind == Kind::kStarted || About(s.one.primary, Kind::kSeesAgain)(event))
      down.erase(event.node);
    return event.kind == Kind::kClusterUp && down.contains(event.node);
  });
}

// No other node saw it return with its slots, and its own log does not settle it.
Found ReturnUnwitnessed(const Scene& s) {
  const FailoverCase& one = s.one;
  const bool covered = s.roles.FirstLineOf(one.primary) <= one.from_ns() ||
                       s.First(one.from_ns(), one.served_ns, By(one.primary, Kind::kStarted));
  return (!covered || VoteForReplica(s)) &&
         !s.First(one.served_ns, one.served_ns, [&one](const Event& event) {
           return About(one.primary, Kind::kSeesAgain)(event) &&
                  event.amount == Incident::kSeenWithSlots;
         });
}

Found PrimaryThroughout(const Scene& s) {
  const FailoverCase& one = s.one;
  const auto shows_change = [&one](const Event& event) {
    return event.node == one.primary && event.changes_role();
  };
  return s.roles.RoleOf(one.primary, one.from_ns()) == Role::kPrimary && !VoteForReplica(s) &&
         s.incident.LivesOn(one.primary, one.served_ns - kClockNs) &&
         !s.First(one.from_ns(), one.served_ns, shows_change);
}

// ---- kMayHaveMoved: `node` is a replica ----

int64_t LastMoment(const FailoverCase& one) {
  return std::max(one.from_ns(), std::min(one.last_ns, one.served_ns - 1));
}

Found FollowsAnother(const Scene& s) {
  const auto follows = [&s](int64_t at_ns) { return s.roles.PrimaryOf(s.node, at_ns); };
  const size_t last = follows(std::min(s.one.served_ns, s.one.until_ns) - 1);
  return (last != s.one.primary && last != s.one.winner && s.one.outcome != Outcome::kNotKnown) ||
         (follows(s.one.from_ns()) != s.one.primary && follows(LastMoment(s.one)) != s.one.primary);
}

// CLUSTER NODES and the head of a recording tell of another time.
Found FollowsAtAnotherTime(const Scene& s) {
  return s.roles.FollowsSince(s.node, LastMoment(s.one)) == INT64_MIN &&
         s.roles.FirstLineOf(s.node) > s.one.from_ns();
}

Found ReplicasLogBreaksOff(const Scene& s) {
  return s.roles.MayHaveMoved(s.node, LastMoment(s.one));
}

constexpr Rule kOutcomeRules[] = {
    {"primary-goes-on", Claim::kReturned, PrimaryGoesOn},
    {"up-after-vote", Claim::kLikelyWinner, UpAfterVote},
    {"goes-on-as-replica", Claim::kLostElection, GoesOnAsReplica},
    {"replicas-stay", Claim::kNoWinner, ReplicasStay},
    {"up-before-return", Claim::kNoSureReturn, UpBeforeReturn},
    {"return-unwitnessed", Claim::kNoSureReturn, ReturnUnwitnessed},
    {"primary-throughout", Claim::kNeverReplaced, PrimaryThroughout},
    {"follows-another", Claim::kMayHaveMoved, FollowsAnother},
    {"follows-at-another-time", Claim::kMayHaveMoved, FollowsAtAnotherTime},
    {"replicas-log-breaks-off", Claim::kMayHaveMoved, ReplicasLogBreaksOff},
};

}  // namespace

std::span<const Rule> OutcomeRules() { return kOutcomeRules; }

}  // namespace norn::scenarios::inference
