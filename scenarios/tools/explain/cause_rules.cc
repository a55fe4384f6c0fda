// Causes that stand in the logs: why no replica took over or only late, why it had no copy, and why the primary was gone.

#include <fmt/format.h>

#include <map>

#include "scenarios/tools/explain/advice.h"
#include "scenarios/tools/explain/rules.h"
#include "scenarios/tools/explain/sentences.h"

namespace norn::scenarios::inference {
namespace {

std::string Who(const Scene& s, size_t node) { return NameOf(s.incident, node); }

// Returns the first line of a replica during the failover that fits. Of a takeover, only the winner's lines explain anything.
template <typename Fits>
const Event* OfReplicas(const Scene& s, Fits fits) {
  return s.First(s.one.from_ns(), s.one.to_ns(), [&](const Event& event) {
    const size_t replica = event.is_vote() ? event.about : event.node;
    return (s.one.is_takeover() ? replica == s.one.winner : s.one.HasReplica(replica)) &&
           fits(event);
  });
}

// Returns the last attempt that did not win, if it has delayed the takeover or there was none.
const Attempt* FailedAttempt(const Scene& s) {
  const auto last =
      std::find_if(s.one.attempts.rbegin(), s.one.attempts.rend(), [&s](const Attempt& attempt) {
        return !attempt.won &&
               (!s.one.is_takeover() || (attempt.lost && attempt.candidate == s.one.winner));
      });
  return last == s.one.attempts.rend() ? nullptr : &*last;
}

// ---- kWhyNoTakeover ----

Found MayNotAsk(const Scene& s) {
  const Event* const line = OfReplicas(s, [](const Event& event) {
    return event.kind == Kind::kCannotElect && RowOf(event.reason).forbids;
  });
  if (line == nullptr) return {};
  return {line, fmt::format("{} was not allowed to ask for votes{}.", Who(s, line->node),
                            ReasonText(line->reason))};
}

// To Redis and Valkey, a replica that has not reached its primary since it started has been disconnected for ever.
Found StartedWithoutPrimary(const Scene& s) {
  if (s.one.outcome != Outcome::kNobody) return {};
  const Event* const last = s.Last(INT64_MIN, kNever, [&s](const Event& event) {
    return event.node == s.one.replicas[0] &&
           (event.is_connection() || event.Is({Kind::kStarted, Kind::kLosesPrimary,
                                               Kind::kCallsElection, Kind::kPlansElection}));
  });
  if (last == nullptr || last->kind != Kind::kStarted || last->line.empty() || last->Says("norn"))
    return {};
  return {last, fmt::format("{} has not synced since it started at {}: such a replica asks for "
                            "votes only with cluster-replica-validity-factor 0.",
                            Who(s, last->node), ClockText(s.incident, last->at_ns))};
}

Found SecondRequest(const Scene& s) {
  const Event* const first =
      OfReplicas(s, [](const Event& event) { return event.kind == Kind::kAskedToTakeOver; });
  if (first == nullptr || s.one.is_takeover()) return {};
  const Event* const second =
      s.First(first->at_ns, first->at_ns + kNewsNs, [&](const Event& event) {
        return &event > first && By(first->node, Kind::kAskedToTakeOver)(event);
      });
  if (second == nullptr) return {};
  const auto client = [](const Event& request) {
    const size_t at = request.line.find(" addr=");
    if (at == std::string::npos) return std::string("a client");
    return request.line.substr(at + 6, request.line.find_first_of(" '", at + 1) - at - 6);
  };
  return {second,
          fmt::format("{} and {} both asked {} to take over, {} apart; the second request began "
                      "the election again.",
                      client(*first), client(*second), Who(s, first->node),
                      SpanText(second->at_ns - first->at_ns)),
          {"Let only one caller send CLUSTER FAILOVER, and wait for its outcome."}};
}

Found HandoverTimedOut(const Scene& s) {
  const Event* const line = s.First(s.one.from_ns(), s.one.to_ns(), [&s](const Event& event) {
    return event.kind == Kind::kHandoverTimedOut &&
           (s.one.HasReplica(event.node) || event.node == s.one.primary);
  });
  if (line == nullptr || s.one.is_takeover()) return {};
  const bool own = line->node != s.one.primary && line->at_ns > s.one.from_ns();
  const bool had_all =
      OfReplicas(s, [](const Event& event) { return event.kind == Kind::kHasAllData; });
  return {line, fmt::format("{} gave up the manual failover at {}: the replica {}.",
                            Who(s, line->node), ClockText(s.incident, line->at_ns),
                            !s.one.attempts.empty() ? "had too few votes in time"
                            : !own    ? "had not caught up in time, or had too few votes"
                            : had_all ? "did not ask for votes, as after an election that it lost"
                                      : "had not caught up with its primary in time")};
}

// A voter said "its primary is up", and declared it failed a moment later.
Found AskedTooEarly(const Scene& s) {
  const Attempt* const attempt = FailedAttempt(s);
  if (attempt == nullptr) return {};
  for (const size_t vote : attempt->denied) {
    const Event& denial = s.incident.events[vote];
    const Event* const verdict = s.First(denial.at_ns, s.one.to_ns(), [&](const Event& event) {
      return event.is_verdict() && event.node == denial.node && event.about == s.one.primary;
    });
    if (denial.reason != Reason::kPrimaryUp || verdict == nullptr) continue;
    return {&denial, fmt::format("{} asked too early: {} denied the vote {} before it learnt of "
                                 "the failure. The next attempt comes four node timeouts later.",
                                 Who(s, denial.about), Who(s, denial.node),
                                 SpanText(verdict->at_ns - denial.at_ns))};
  }
  return {};
}

Found VotesDenied(const Scene& s) {
  const Attempt* const attempt = FailedAttempt(s);
  if (attempt == nullptr || !attempt->lost || attempt->denied.empty() || AskedTooEarly(s).holds)
    return {};
  const Event& last = s.incident.events[attempt->denied.back()];
  if (last.reason == Reason::kNone) return {};
  return {&last, fmt::format("{} was denied the vote{}. {}", Who(s, last.about),
                             ReasonText(last.reason), RowOf(last.reason).meaning)};
}

// Returns ": replicas lost a and b at about the same time", or "" if they lost only one primary for good.
std::string OthersLostText(const Scene& s) {
  std::map<size_t, size_t> lost;  // the primary, by replica
  for (const Event& event : s.incident.Between(s.one.from_ns() - kManualNs, s.one.to_ns())) {
    if (event.is_connection()) lost.erase(event.node);
    if (event.kind == Kind::kLosesPrimary && event.at_ns < s.one.from_ns() + kManualNs &&
        s.roles.HasOwnPrimary(event.node, event.at_ns))
      lost[event.node] = s.roles.PrimaryOf(event.node, event.at_ns);
  }
  std::set<size_t> gone;
  for (const auto& [replica, primary] : lost) gone.insert(primary);
  gone.erase(kNoNode);
  if (gone.size() < 2) return "";
  return fmt::format(": replicas lost {} at about the same time",
                     NamesText(s.incident, {gone.begin(), gone.end()}));
}

// In norn, replicas and witnesses vote too.
std::string_view Voters(const Scene& s) {
  return HasValkeyLines(s.incident) ? "primaries" : "voters";
}

Found TooFewVotes(const Scene& s) {
  const Attempt* const attempt = FailedAttempt(s);
  const Event* const line = OfReplicas(s, [](const Event& event) {
    return event.reason == Reason::kNoMajority || event.reason == Reason::kExpired;
  });
  if (s.one.manual) return {};
  const bool stuck = s.one.outcome == Outcome::kNobody;
  if (attempt != nullptr ? !attempt->lost || !attempt->denied.empty() : !stuck || !line) return {};
  return Found(fmt::format("No majority of the {} voted{}{}.", Voters(s),
                           ReasonText(Reason::kNoMajority),
                           stuck                 ? OthersLostText(s)
                           : s.one.is_takeover() ? " in an earlier election"
                                                 : ""));
}

Found NoVerdict(const Scene& s) {
  if (s.one.outcome != Outcome::kNobody || s.one.declared_ns != kNever ||
      s.one.tried_ns != kNever || s.one.manual)
    return {};
  return Found(fmt::format(
      "No majority of the {} declared the failure, so no replica may ask for votes{}{}.", Voters(s),
      ReasonText(Reason::kNoMajority), OthersLostText(s)));
}

Found NoReplicaLeft(const Scene& s) {
  if (s.one.outcome != Outcome::kNotKnown || !s.one.replicas.empty()) return {};
  for (const FailoverCase& before : s.book.cases) {
    const auto is_back = [&before](const Event& event) {
      return event.node == before.primary || About(before.primary, Kind::kSeesAgain)(event);
    };
    if (before.winner != s.one.primary || before.outcome != Outcome::kTookOver ||
        before.primary == kNoNode || !before.has_outage() || before.served_ns > s.one.from_ns() ||
        s.First(before.served_ns + 1, kNever, is_back)) {
      continue;
    }
    return Found(fmt::format(
        "These logs name no replica of it. It had replaced {}, and no line shows that node back.",
        Who(s, before.primary)));
  }
  return {};
}

// ---- kWhyNoCopy ----

Found ReplicationFails(const Scene& s) {
  if (s.one.is_takeover() && !s.one.lost_data()) return {};
  for (const size_t replica : s.one.is_takeover() ? std::vector{s.one.winner} : s.one.replicas) {
    if (auto found = ObstacleOf(s.incident, replica, s.one.primary, s.one.to_ns()))
      return {found->line, found->text, found->remedy};
  }
  return {};
}

// ---- kWhyGone ----

int64_t DeclaredBy(const FailoverCase& one) {
  return one.declared_ns != kNever ? one.declared_ns
                                   : std::min(one.served_ns, one.from_ns() + kSoonNs);
}

Found Dated(const Scene& s, const Event* line, std::string_view advice = "") {
  if (line == nullptr || s.one.guessed || s.one.manual) return {};
  const std::string when =
      line->amount == Incident::kUndated ? "" : "At " + ClockText(s.incident, line->at_ns) + " ";
  return {line, fmt::format("{}{}.{}", when, LifeSentence(*line, Who(s, line->node)), advice)};
}

Found MachineTrouble(const Scene& s) {
  return Dated(s,
               s.Last(s.one.from_ns() - 2 * kManualNs, DeclaredBy(s.one), [&s](const Event& event) {
                 return event.node == s.one.primary && event.kind >= Kind::kOutOfMemory &&
                        event.kind <= Kind::kDiskFails;
               }));
}

Found EndsOrPauses(const Scene& s) {
  const int64_t from_ns = s.one.from_ns() - kNewsNs;
  const auto ends = [from_ns](const Event& event) {
    return event.Is({Kind::kStopping, Kind::kStopped, Kind::kCrashed}) ||
           (event.kind == Kind::kStoodStill && event.resumed_ns() > from_ns);
  };
  if (s.one.primary == kNoNode || !s.HasLog(s.one.primary)) return {};
  const Event* const last = s.Last(INT64_MIN, DeclaredBy(s.one), [&](const Event& event) {
    return event.IsLineOf(s.one.primary) && event.kind != Kind::kLastSign &&
           (ends(event) || event.at_ns < from_ns);
  });
  if (last == nullptr || !ends(*last)) return {};
  const bool planned = last->Is({Kind::kStopping, Kind::kStopped}) && !s.one.replicas.empty();
  return Dated(s, last,
               planned ? " CLUSTER FAILOVER on a replica beforehand avoids the outage." : "");
}

Found ConnectionRefused(const Scene& s) {
  const Event* const line = s.First(s.one.from_ns(), DeclaredBy(s.one), [&s](const Event& event) {
    return event.is_connection_refused() && s.one.HasReplica(event.node) &&
           (event.node == s.one.winner || std::ranges::count(s.one.unsure, event.node) == 0);
  });
  if (line == nullptr || s.one.manual || EndsOrPauses(s).holds) return {};
  std::string_view log = "Its log may say why.";
  if (s.one.primary != kNoNode && s.HasLog(s.one.primary) && !s.one.guessed) {
    log = s.incident.HasLogAt(s.one.primary, s.one.from_ns())
              ? "Its log shows no shutdown and no crash: look for a kill, such as the OOM killer's "
                "(dmesg) or a container's."
              : "Why is not known: the log of that process is missing.";
  }
  return {line, fmt::format("The process of {} had most likely ended (\"connection refused\"). {}",
                            OldPrimaryText(s.incident, s.one, "the primary"), log)};
}

// Its own log goes on, and misses the others.
Found WasCutOff(const Scene& s) {
  if (!s.one.has_outage() || EndsOrPauses(s).holds) return {};
  const Event* const line = s.First(
      s.one.from_ns() - kNewsNs, std::min(s.one.served_ns, DeclaredBy(s.one) + kSoonNs),
      [&s](const Event& event) {
        return event.node == s.one.primary && event.Is({Kind::kStarted, Kind::kClusterDown});
      });
  if (line == nullptr || line->kind == Kind::kStarted) return {};
  return {line, fmt::format("{} ran, and logged the cluster as down at {}: most likely the network "
                            "had cut it off.",
                            Who(s, line->node), ClockText(s.incident, line->at_ns))};
}

constexpr Rule kCauseRules[] = {
    {"may-not-ask", Claim::kWhyNoTakeover, MayNotAsk},
    {"started-without-primary", Claim::kWhyNoTakeover, StartedWithoutPrimary},
    {"second-request", Claim::kWhyNoTakeover, SecondRequest},
    {"asked-too-early", Claim::kWhyNoTakeover, AskedTooEarly},
    {"votes-denied", Claim::kWhyNoTakeover, VotesDenied},
    {"handover-timed-out", Claim::kWhyNoTakeover, HandoverTimedOut},
    {"too-few-votes", Claim::kWhyNoTakeover, TooFewVotes},
    {"no-verdict", Claim::kWhyNoTakeover, NoVerdict},
    {"no-replica-left", Claim::kWhyNoTakeover, NoReplicaLeft},
    {"replication-fails", Claim::kWhyNoCopy, ReplicationFails},
    {"machine-trouble", Claim::kWhyGone, MachineTrouble},
    {"ends-or-pauses", Claim::kWhyGone, EndsOrPauses},
    {"connection-refused", Claim::kWhyGone, ConnectionRefused},
    {"was-cut-off", Claim::kWhyGone, WasCutOff},
};

}  // namespace

std::span<const Rule> CauseRules() { return kCauseRules; }

}  // namespace norn::scenarios::inference
