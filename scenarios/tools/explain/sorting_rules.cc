// Lines that look like a return, a request, an election or a takeover and are none; and whether it is proved which primary a winner
// replaced. These rules are asked while the lines are sorted, so the book knows the events up to the line at hand.

#include "scenarios/tools/explain/rules.h"

namespace norn::scenarios::inference {
namespace {

// ---- kNoReturn: `node` is a failed primary that the line shows with slots ----

// A primary that starts again believes in its slots until it hears of its successor.
Found TurnsReplica(const Scene& s) {
  return s.roles.RoleOf(s.node, s.line->at_ns + kNewsNs) == Role::kReplica;
}

// ---- kNoRequest: a primary that stood still or was cut off pauses late for the request of `node` ----

Found RequestGivenUp(const Scene& s) {
  return s.book.state(s.node).gave_up_ns > s.line->at_ns - kManualNs;
}

Found RequestFulfilled(const Scene& s) {
  const CaseBook::NodeState& replica = s.book.state(s.node);
  const int64_t at_ns = s.line->at_ns;
  return (replica.promoted_ns > std::max(replica.followed_ns, at_ns - kManualNs) ||
          replica.promoted_ns > at_ns - kClockNs) &&
         s.roles.RoleOf(s.node, at_ns) == Role::kPrimary;
}

// ---- kNoElection: the vote is for a `node` that leads already ----

// A norn primary that was cut off asks to be confirmed.
Found ConfirmsPrimary(const Scene& s) {
  return s.roles.VictoryIn(s.node, s.line->epoch) == Kind::kConfirmed;
}

Found CandidateHasSlots(const Scene& s) {
  const CaseBook::NodeState& state = s.book.state(s.node);
  return !s.roles.VictoryIn(s.node, s.line->epoch) &&
         state.slots_ns > std::max({s.line->at_ns - kNewsNs, state.followed_ns, state.replaced_ns});
}

// A voter that stood still answers a request of long ago.
Found CandidateLeads(const Scene& s) {
  const int64_t at_ns = s.line->at_ns;
  return !s.roles.VictoryIn(s.node, s.line->epoch) &&
         s.roles.RoleOf(s.node, at_ns) == Role::kPrimary &&
         s.roles.RoleOf(s.node, at_ns - kClockNs) == Role::kPrimary &&
         (s.roles.LastLineOf(s.node) >= at_ns ||
          (s.line->epoch == 0 && s.book.state(s.node).promoted_ns + kManualNs > at_ns));
}

// ---- kNoTakeover: the line shows `node` as a primary ----

// A node that starts or is reset logs as a primary too.
Found CandidateRestarted(const Scene& s) {
  const auto starts = [&s](const Event& event) {
    return event.node == s.node && event.Is({Kind::kStarted, Kind::kLoaded, Kind::kReset});
  };
  return s.line->kind == Kind::kIsPrimary &&
         (s.book.state(s.node).started_ns >= s.one.lost_ns ||
          s.First(s.line->at_ns, s.line->at_ns + kNewsNs, starts) != nullptr);
}

// A replica that was reset is a primary too, but then its old primary goes on as one.
Found OldPrimaryGoesOn(const Scene& s) {
  if (s.line->kind != Kind::kSeesPrimary || s.book.OpenFor(s.node) != nullptr) return {};
  const size_t primary = s.book.PrimaryOf(s.node, s.line->at_ns);
  const int64_t later_ns = s.line->at_ns + kSoonNs;
  return primary != kNoNode && s.book.OpenOf(primary) == nullptr &&
         s.roles.LastLineOf(primary) >= later_ns &&
         s.roles.RoleOf(primary, later_ns) == Role::kPrimary;
}

// Two connections join each pair of nodes. So the claim of an old primary that has just returned may arrive after its word that it is
// a replica now, and Valkey believes it for a moment.
Found OvertakenClaim(const Scene& s) {
  return s.line->kind == Kind::kSeesPrimary && s.book.OpenFor(s.node) == nullptr &&
         s.roles.FollowsSince(s.node, s.line->at_ns - 1) > s.line->at_ns - kNewsNs;
}

// A primary whose last slots were moved follows their new owner in the words of a failover.
Found SlotsMigrated(const Scene& s) {
  if (s.line->kind != Kind::kFollows || !s.one.attempts.empty()) return {};
  return s.Last(s.line->at_ns - kSoonNs, s.line->at_ns, [&s](const Event& event) {
    return event.node == s.line->node && About(s.node, Kind::kMovesSlots)(event);
  });
}

// Redis logs no such move, but the new owner has been a primary all along.
Found OwnerLedBefore(const Scene& s) {
  if (s.line->kind != Kind::kFollows || !s.one.attempts.empty()) return {};
  const CaseBook::NodeState& follower = s.book.state(s.line->node);
  const CaseBook::NodeState& owner = s.book.state(s.node);
  if (!follower.logs_as_primary || s.book.OpenOf(s.line->node) != nullptr) return {};
  const Event* const before = s.Last(INT64_MIN, s.line->at_ns - kSoonNs, [&s](const Event& event) {
    return event.IsLineOf(s.line->node);
  });
  return before != nullptr && !follower.starting && follower.down_ns < before->at_ns &&
         !follower.cluster_down && s.roles.LastLineOf(s.node) > before->at_ns &&
         s.roles.RoleOf(s.node, before->at_ns) == Role::kPrimary &&
         std::max(owner.promoted_ns, owner.followed_ns) < before->at_ns;
}

// ---- kOtherPrimary ----

// Asks a rule only at the line that gives the case its winner. Its primary is then the one that the winner named last.
template <Found (*kLook)(const Scene&)>
Found AtVictory(const Scene& s) {
  return s.line != nullptr ? kLook(s) : Found();
}

Found NoVerdictNoHandover(const Scene& s) {
  return !s.one.failed && s.book.state(s.one.winner).handover_ns <
                              std::max(s.one.served_ns - kManualNs, s.one.lost_ns);
}

Found JustReplaced(const Scene& s) {
  return s.one.primary != kNoNode &&
         s.book.state(s.one.primary).replaced_ns > s.one.served_ns - kNewsNs;
}

Found RivalGotVotes(const Scene& s) {
  return !s.one.end_known && std::ranges::any_of(s.one.attempts, [&s](const Attempt& attempt) {
    return attempt.candidate != s.one.winner && !attempt.granted.empty();
  });
}

Found WinnersLogBreaksOff(const Scene& s) {
  const int64_t named_ns = s.roles.FollowsSince(s.one.winner, s.one.served_ns - 1);
  return named_ns != INT64_MIN && s.HasLog(s.one.winner) &&
         (s.roles.LastLineOf(s.one.winner) < s.one.served_ns ||
          s.book.state(s.one.winner).logged_start_ns > named_ns);
}

Found UnnamedConnection(const Scene& s) {
  return s.roles.MayHaveMoved(s.one.winner, s.one.served_ns - 1);
}

Found PrimaryWasReplica(const Scene& s) {
  const size_t primary = s.one.primary;
  return primary != kNoNode &&
         (s.one.of_replica ||
          (s.roles.RoleOf(primary, s.one.served_ns - kClockNs) == Role::kReplica &&
           s.roles.RoleOf(primary, s.one.served_ns - 1) == Role::kReplica &&
           (!s.HasLog(primary) ||
            s.roles.LastLineOf(primary) > s.book.state(primary).promoted_ns)));
}

Found LinkedByTime(const Scene& s) { return s.line == nullptr && s.one.by_time; }

// Other failovers may lie between the failure and news of any later time.
Found LateNews(const Scene& s) {
  return s.line == nullptr && s.one.outcome == Outcome::kTookOver && !s.one.end_known &&
         !s.one.named;
}

// Tells whether another primary was gone at the same time.
bool HasRival(const Scene& s) {
  return std::ranges::any_of(s.book.cases, [&s](const FailoverCase& other) {
    // A node that came back as a replica may have failed as a primary.
    return other.primary != s.one.primary && other.from_ns() <= s.one.last_ns + kNewsNs &&
           std::min({other.back_ns, other.closed_ns, other.served_ns}) >= s.one.known_ns &&
           !other.manual && (!other.of_replica || other.seen_again_ns != kNever);
  });
}

// Only a later line places the primary at the address that its replicas follow, and another node may have been there.
Found AddressKnownLater(const Scene& s) {
  if (s.line != nullptr || s.one.named || s.one.manual || s.one.primary == kNoNode) return {};
  const auto by_later_line = [&s](size_t replica) {
    const Event* const follows = s.Last(INT64_MIN, s.one.known_ns, By(replica, Kind::kFollows));
    return follows != nullptr && follows->about == s.one.primary && follows->of > s.one.known_ns;
  };
  return std::ranges::any_of(s.one.replicas, by_later_line) &&
         (s.one.declared_ns == kNever || HasRival(s));
}

// The lines in which its replicas turn to the other failed primary may be among the missing.
Found GapsAndRival(const Scene& s) {
  return s.line == nullptr && s.one.outcome == Outcome::kTookOver && s.incident.has_gaps &&
         !s.one.named && HasRival(s);
}

constexpr Rule kSortingRules[] = {
    {"turns-replica", Claim::kNoReturn, TurnsReplica},
    {"request-given-up", Claim::kNoRequest, RequestGivenUp},
    {"request-fulfilled", Claim::kNoRequest, RequestFulfilled},
    {"confirms-primary", Claim::kNoElection, ConfirmsPrimary},
    {"candidate-has-slots", Claim::kNoElection, CandidateHasSlots},
    {"candidate-leads", Claim::kNoElection, CandidateLeads},
    {"candidate-restarted", Claim::kNoTakeover, CandidateRestarted},
    {"old-primary-goes-on", Claim::kNoTakeover, OldPrimaryGoesOn},
    {"overtaken-claim", Claim::kNoTakeover, OvertakenClaim},
    {"slots-migrated", Claim::kNoTakeover, SlotsMigrated},
    {"owner-led-before", Claim::kNoTakeover, OwnerLedBefore},
    {"no-verdict-no-handover", Claim::kOtherPrimary, AtVictory<NoVerdictNoHandover>},
    {"just-replaced", Claim::kOtherPrimary, AtVictory<JustReplaced>},
    {"rival-got-votes", Claim::kOtherPrimary, AtVictory<RivalGotVotes>},
    {"winners-log-breaks-off", Claim::kOtherPrimary, AtVictory<WinnersLogBreaksOff>},
    {"unnamed-connection", Claim::kOtherPrimary, AtVictory<UnnamedConnection>},
    {"primary-was-replica", Claim::kOtherPrimary, AtVictory<PrimaryWasReplica>},
    {"linked-by-time", Claim::kOtherPrimary, LinkedByTime},
    {"late-news", Claim::kOtherPrimary, LateNews},
    {"address-known-later", Claim::kOtherPrimary, AddressKnownLater},
    {"gaps-and-rival", Claim::kOtherPrimary, GapsAndRival},
};

}  // namespace

std::span<const Rule> SortingRules() { return kSortingRules; }

}  // namespace norn::scenarios::inference
