// When an outage began, and how much of the time after its first sign is proved.

#include <map>
#include <utility>

#include "scenarios/tools/explain/rules.h"

namespace norn::scenarios::inference {
namespace {

// Which primary a replica follows is not always logged; that it asked for votes to replace this one is enough.
bool IsOfReplica(const Scene& s, const Event& event) {
  const size_t primary = s.roles.PrimaryOf(event.node, event.at_ns);
  if (primary != kNoNode && s.one.primary != kNoNode) return primary == s.one.primary;
  return s.one.HasReplica(event.node);
}

// ---- kAlive ----

template <typename Fits>
Found LastBeforeFailure(const Scene& s, int64_t to_ns, Fits fits) {
  const int64_t from_ns = std::min(s.one.after_ns, s.one.known_ns - kFailureNs);
  const Event* const last = s.Last(from_ns, to_ns, fits);
  return last == nullptr ? Found() : Found::At(last->last_ns(), kNoNode, last);
}

// A primary that starts again serves nothing for a while: its outage goes on.
Found PrimaryLogs(const Scene& s) {
  const auto is_own = [&s](const Event& event) { return event.node == s.one.primary; };
  const Event* const phase =
      s.Last(s.one.known_ns - kSoonNs, s.one.known_ns, [&](const Event& event) {
        return is_own(event) && event.Is({Kind::kStarted, Kind::kClusterUp, Kind::kServesSlots});
      });
  const bool restarts = phase != nullptr && phase->kind == Kind::kStarted;
  return LastBeforeFailure(s, restarts ? phase->at_ns - 1 : s.one.known_ns,
                           [&](const Event& event) { return is_own(event) && !event.is_end(); });
}

Found PrimaryAnswers(const Scene& s) {
  return LastBeforeFailure(s, s.one.known_ns, [&s](const Event& event) {
    return event.is_answer() && IsOfReplica(s, event);
  });
}

// ---- kMissed ----

// Not the last line of its log: a healthy node may say nothing for days.
Found PrimaryEnds(const Scene& s) {
  const Event& line = *s.line;
  const bool over = line.kind == Kind::kStoodStill && line.resumed_ns() + kClockNs < s.one.known_ns;
  return line.node == s.one.primary && line.is_end() && !s.one.guessed &&
         line.amount != Incident::kUndated && !over;
}

Found ReplicaLosesIt(const Scene& s) {
  return s.line->is_loss() && IsOfReplica(s, *s.line) &&
         s.roles.HasOwnPrimary(s.line->node, s.line->at_ns);
}

Found NodeSuspectsIt(const Scene& s) { return About(s.one.primary, Kind::kSuspects)(*s.line); }

// Asks a rule only of a replica's lost connection or failed attempt to connect.
template <Found (*kLook)(const Scene&)>
Found OfLoss(const Scene& s) {
  return s.line->is_loss() ? kLook(s) : Found();
}

// ---- kNoSign ----

// The replica had its primary again, or lost it once more, which says the same. Within a millisecond, the order of lines counts.
Found Reconnects(const Scene& s) {
  return s.First(
      s.line->at_ns, std::max(s.line->at_ns, s.one.known_ns - 1), [&s](const Event& event) {
        return event.node == s.line->node && &event > s.line &&
               (event.is_answer() || event.kind == Kind::kIsPrimary ||
                (event.kind == Kind::kLosesPrimary && event.at_ns > s.line->at_ns + kClockNs));
      });
}

Found PrimaryLogsTheLoss(const Scene& s) {
  return s.line->kind == Kind::kLosesPrimary &&
         s.Near(kAtOnceNs, By(s.one.primary, Kind::kDropsReplica)) != nullptr;
}

// ---- kLateSign ----

const Event* FailedRetry(const Scene& s) {
  return s.First(s.line->at_ns, s.line->at_ns + kRetryNs,
                 By(s.line->node, Kind::kCannotReachPrimary));
}

// A connection ends long after its primary if nothing came any more, or if only the primary's restart reset it.
Found SignTakesTime(const Scene& s) {
  if (s.line->kind != Kind::kLosesPrimary) return s.line->node != s.one.primary;
  return s.line->IsTimeout() || s.First(s.line->at_ns - kSoonNs, s.line->at_ns + kNewsNs,
                                        By(s.one.primary, Kind::kStarted));
}

// A verdict takes the node timeout, and only a process that has ended is found out sooner.
Found VerdictAtOnce(const Scene& s) {
  return s.line->at_ns + (FailedRetry(s) != nullptr ? kClockNs : kNewsNs) >= s.one.known_ns;
}

// ---- kConfirmed ----

Found OwnLine(const Scene& s) { return s.line->node == s.one.primary; }

Found SuspicionLasts(const Scene& s) {
  const auto ends = [&s](const Event& later) {
    return later.node == s.line->node &&
           (later.kind == Kind::kStarted ||
            (later.kind == Kind::kLastSign && later.at_ns + kNewsNs < s.one.known_ns));
  };
  return s.line->kind == Kind::kSuspects && !s.one.guessed &&
         s.First(s.line->at_ns + 1, s.one.known_ns, ends) == nullptr;
}

// One lost connection may have been reset, and the replica may have had its primary again after its log ends.
template <Found (*kLook)(const Scene&)>
Found OfCoveredLoss(const Scene& s) {
  const int64_t ends_ns = std::max(s.roles.LastLineOf(s.line->node), s.line->until_ns);
  return ends_ns + 2 * kRetryNs >= s.one.known_ns ? OfLoss<kLook>(s) : Found();
}

Found RetryFails(const Scene& s) { return FailedRetry(s); }

// No line is missing in the replica's log, and no other connection was lost and came back.
Found NoNewConnection(const Scene& s) {
  if (s.incident.has_gaps) return {};
  std::map<size_t, int64_t> lost_ns;  // by replica
  for (const Event& event : s.incident.Between(s.line->at_ns - kFailureNs, s.one.known_ns - 1)) {
    if (event.kind == Kind::kLosesPrimary) lost_ns[event.node] = event.at_ns;
    if (event.kind == Kind::kResumes && lost_ns[event.node] + kRetryNs > event.at_ns) return {};
  }
  return s.First(s.one.known_ns - kClockNs, s.one.known_ns + kNewsNs,
                 [&s](const Event& event) { return event.node == s.line->node; });
}

// ---- how much is proved ----

// Both are signs that the verdict was a minority's.
Found VerdictComesLater(const Scene& s) {
  if (s.one.declared_ns == kNever) return {};
  return s.Last(
      s.one.declared_ns + kNewsNs + 1, std::min(s.one.served_ns, s.one.closed_ns),
      [&s](const Event& event) { return event.is_verdict() && event.about == s.one.primary; });
}

Found PrimaryRunsOn(const Scene& s) {
  if (s.one.declared_ns == kNever) return {};
  const Event* runs = nullptr;
  bool refuses = false;
  for (const Event& event : s.incident.Between(s.one.from_ns() - kFailureNs,
                                               std::min(s.one.served_ns, s.one.closed_ns))) {
    if (event.node != s.one.primary) continue;
    refuses = event.kind != Kind::kClusterUp &&
              (refuses || event.kind == Kind::kClusterDown || event.is_end());
    if (!refuses && event.kind != Kind::kStarted) runs = &event;
  }
  return runs != nullptr && runs->at_ns >= s.one.from_ns() + kNewsNs ? runs : nullptr;
}

// ---- what else dates the beginning ----

// Returns the time that the line's amount of milliseconds counts from.
Found CountsBack(const Event* line) {
  return line == nullptr ? Found()
                         : Found::At(line->at_ns - line->amount * 1'000'000, kNoNode, line);
}

// Prefers a node that knows more than silence, and then the winner, as the status does.
Found NodeTimesIt(const Scene& s) {
  if (s.one.outcome != Outcome::kTookOver) return {};
  const auto rank = [&s](const Event& line) {
    return std::pair(line.Says("fell silent"), line.node != s.one.winner);
  };
  const Event* best = nullptr;
  for (const Event& line :
       s.incident.Between(s.one.served_ns - kClockNs, s.one.served_ns + kSoonNs)) {
    if (About(s.one.winner, Kind::kTimesOutage)(line) &&
        (s.one.epoch == 0 || line.epoch == s.one.epoch) &&
        (best == nullptr || rank(line) < rank(*best)))
      best = &line;
  }
  if (best == nullptr || !s.one.end_known) return CountsBack(best);
  // The line is written a moment after the election at which its outage ends.
  return Found::At(s.one.served_ns - best->amount * 1'000'000, kNoNode, best);
}

// Takes the verdict of the node that heard the primary last. A connection that was closed is a better sign than silence.
Found VerdictTimesSilence(const Scene& s) {
  const auto closes = [](const Event& line) { return line.is_loss() && !line.IsTimeout(); };
  if (s.one.guessed || std::ranges::any_of(s.incident.At(s.one.from_ns()), closes)) return {};
  Found last;
  for (const Event& line :
       s.incident.Between(s.one.from_ns(), std::min(s.one.served_ns, s.one.closed_ns))) {
    if (!About(s.one.primary, Kind::kDeclaresFailed)(line) || line.amount == 0) continue;
    const Found heard = CountsBack(&line);
    // A node does not count its own pause as the other's silence.
    const auto paused = [&](const Event& own) {
      return By(line.node, Kind::kStoodStill)(own) && own.resumed_ns() + kClockNs > heard.at_ns;
    };
    if ((!last.holds || heard.at_ns > last.at_ns) &&
        !s.Last(line.at_ns - kIdleNs, line.at_ns, paused))
      last = heard;
  }
  return last;
}

constexpr Rule kOutageRules[] = {
    {"primary-logs", Claim::kAlive, PrimaryLogs},
    {"primary-answers", Claim::kAlive, PrimaryAnswers},
    {"primary-ends", Claim::kMissed, PrimaryEnds},
    {"replica-loses-it", Claim::kMissed, ReplicaLosesIt},
    {"node-suspects-it", Claim::kMissed, NodeSuspectsIt},
    {"reconnects", Claim::kNoSign, OfLoss<Reconnects>},
    {"primary-logs-the-loss", Claim::kNoSign, PrimaryLogsTheLoss},
    {"sign-takes-time", Claim::kLateSign, SignTakesTime},
    {"verdict-at-once", Claim::kLateSign, OfLoss<VerdictAtOnce>},
    {"own-line", Claim::kConfirmed, OwnLine},
    {"suspicion-lasts", Claim::kConfirmed, SuspicionLasts},
    {"retry-fails", Claim::kConfirmed, OfCoveredLoss<RetryFails>},
    {"no-new-connection", Claim::kConfirmed, OfCoveredLoss<NoNewConnection>},
    {"verdict-comes-later", Claim::kMayHaveServed, VerdictComesLater},
    {"primary-runs-on", Claim::kMayHaveServed, PrimaryRunsOn},
    {"node-times-it", Claim::kTimedByNode, NodeTimesIt},
    {"verdict-times-silence", Claim::kLastHeard, VerdictTimesSilence},
};

}  // namespace

std::span<const Rule> OutageRules() { return kOutageRules; }

}  // namespace norn::scenarios::inference
