#include "scenarios/tools/explain/headlines.h"

#include <fmt/format.h>

#include <algorithm>

#include "scenarios/tools/explain/failure_cause.h"
#include "scenarios/tools/explain/sentences.h"

namespace norn::scenarios {
namespace {

using Kind = Incident::Kind;
using Event = Incident::Event;
using Outcome = Failover::Outcome;

// A node logs the cluster as down within this time after a verdict.
constexpr int64_t kDownNs = 200'000'000;

// ": 5.3 s until a majority declared it failed, 0.7 s until the votes were asked for, 0.011 s for the votes"
std::string PartsOf(const Failover& failover) {
  const auto won = std::ranges::find_if(
      failover.attempts, [](const Attempt& attempt) { return attempt.won && attempt.told; });
  if (won == failover.attempts.end() || failover.declared_ns == Failover::kNever) return "";
  if (won->asked_ns < failover.declared_ns || failover.outage_ns() != failover.from_ns()) return "";
  std::string parts;
  if (failover.lost_ns < failover.declared_ns) {
    parts = fmt::format("{} until it was declared failed, ",
                        SpanText(failover.declared_ns - failover.lost_ns));
  }
  return fmt::format(": {}{} until votes were asked for{}, {} until they were there", parts,
                     SpanText(won->asked_ns - failover.declared_ns),
                     std::ranges::count(failover.attempts, won->candidate, &Attempt::candidate) > 1
                         ? " in the attempt that won"
                         : "",
                     SpanText(failover.served_ns - won->asked_ns));
}

// Whose logs would say what these do not.
std::string MissingText(const Incident& incident, const Failover& failover) {
  std::vector<size_t> missing;
  for (const size_t replica : failover.replicas) {
    if (incident.nodes[replica].sources.empty()) missing.push_back(replica);
  }
  if (!missing.empty()) {
    return fmt::format("the log of {} would settle it", NamesText(incident, missing));
  }
  if (!failover.replicas.empty()) {
    return fmt::format("later lines of {} would settle it", NamesText(incident, failover.replicas));
  }
  return "the logs of its replicas would settle it";
}

std::string OutageText(const Incident& incident, const Failover& failover) {
  if (!incident.has_times) return "";
  if (!failover.end_known) {
    const Event* const up = UpAgainAfter(incident, failover);
    const bool earlier = up != nullptr && up->at_ns < failover.served_ns;
    const std::string after =
        SpanText((earlier ? up->at_ns : failover.served_ns) - failover.from_ns()) +
        " after the first sign of the failure";
    return fmt::format(
        " by {}; when exactly is not known from these logs. {}",
        ClockText(incident, failover.served_ns),
        earlier ? fmt::format("The cluster was up again for {} at {}, {}",
                              incident.nodes[up->node].name, ClockText(incident, up->at_ns), after)
                : "That is " + after);
  }
  return fmt::format(": its slots had no primary for {}{}{}",
                     failover.begin_known ? "" : "at least ",
                     SpanText(failover.served_ns - failover.outage_ns()), PartsOf(failover));
}

std::string ManualText(const Incident& incident, const Failover& failover,
                       const std::string& primary) {
  if (failover.outcome == Outcome::kTookOver) {
    // The primary pauses writes for longer than this.
    constexpr int64_t kPausedNs = 5'000'000'000;
    const auto has_all = [&failover](const Event& event) {
      return event.kind == Kind::kHasAllData && event.node == failover.winner;
    };
    const bool had_all =
        failover.served_ns < failover.from_ns() + kPausedNs &&
        std::ranges::any_of(incident.Between(failover.from_ns(), failover.served_ns), has_all);
    return fmt::format("{} took over{} at a user's request{}.{}",
                       incident.nodes[failover.winner].name,
                       failover.guessed && failover.primary != Incident::kNoNode
                           ? ", most likely from " + primary + ","
                           : " from " + primary,
                       failover.end_known && incident.has_times
                           ? ", in " + SpanText(failover.served_ns - failover.from_ns())
                           : "",
                       had_all ? " It had all writes of that primary by then." : "");
  }
  const std::string replica =
      failover.replicas.empty() ? "a replica" : NamesText(incident, failover.replicas);
  if (failover.outcome == Outcome::kNobody) {
    return fmt::format("{} was to take over from {} at a user's request, and did not by {}.",
                       replica, primary, ClockText(incident, failover.until_ns));
  }
  return fmt::format(
      "{} was to take over from {} at a user's request. Whether it did is not known: {}.", replica,
      primary, MissingText(incident, failover));
}

// A lost connection alone does not prove a failure.
std::string FailedText(const Incident& incident, const Failover& failover) {
  const std::string primary = OldPrimaryText(incident, failover);
  // Only an address says which one.
  if (failover.failed && failover.guessed && failover.declared_ns == Failover::kNever &&
      !primary.empty()) {
    return fmt::format("A primary failed (most likely {})", primary);
  }
  if (failover.failed) {
    return primary.empty() ? "A primary failed (these logs do not name it)" : primary + " failed";
  }
  const std::string replicas = NamesText(incident, failover.replicas);
  const bool lost = std::ranges::any_of(incident.At(failover.lost_ns), [](const Event& event) {
    return event.kind == Kind::kLosesPrimary || event.kind == Kind::kCannotReachPrimary;
  });
  return fmt::format("{} {} {}", replicas, lost ? "lost the connection with" : "tried to replace",
                     primary.empty() ? "its primary" : primary);
}

// Tells of a takeover where no line says that the primary had failed: it may have been a handover.
std::string UnexplainedText(const Incident& incident, const Failover& failover) {
  const std::string primary = OldPrimaryText(incident, failover);
  if (failover.requested) {
    return fmt::format(
        "{} could not reach its primary{}, and took over at a user's request{}. No verdict that "
        "the "
        "primary had failed is logged; if it was down, its slots had no primary for that long.",
        incident.nodes[failover.winner].name,
        primary.empty() ? ""
                        : fmt::format(" ({}{})", failover.guessed ? "most likely " : "", primary),
        incident.has_times
            ? fmt::format(" {} later", SpanText(failover.served_ns - failover.from_ns()))
            : "");
  }
  return fmt::format(
      "{} took over{} from {}{} {} {}. These logs do not say whether that was after a failure or "
      "on request{}.",
      incident.nodes[failover.winner].name,
      failover.guessed && !primary.empty() ? ", most likely" : "",
      primary.empty() ? "its primary" : primary, failover.guessed && !primary.empty() ? "," : "",
      failover.end_known ? "at" : "by", ClockText(incident, failover.served_ns),
      failover.end_known || !failover.attempts.empty() ? "" : ", such as a move of all its slots");
}

// Returns ", and 7104" before what the nodes did, or " and" where the sentence began with them.
std::string AndText(const Incident& incident, const Failover& failover,
                    const std::vector<size_t>& nodes) {
  return !failover.failed && nodes == failover.replicas ? " and"
                                                        : ", and " + NamesText(incident, nodes);
}

// Tells of a takeover that only the role of later lines shows.
std::string ByRoleText(const Incident& incident, const Failover& failover) {
  return fmt::format(
      "{} most likely took over: it was a replica, and is a primary by {}. So is a replica that "
      "was reset; more lines of its log, or CLUSTER NODES, would settle it.",
      incident.nodes[failover.winner].name, ClockText(incident, failover.served_ns));
}

std::string NotKnownText(const Incident& incident, const Failover& failover) {
  const Event* const up = UpAgainAfter(incident, failover);
  if (up != nullptr && up->at_ns < failover.seen_again_ns) {
    return fmt::format(
        " The cluster was up again for {} {} after the verdict, so a replica most likely took "
        "over. Which one is not known from these logs: {}.",
        incident.nodes[up->node].name, SpanText(up->at_ns - failover.declared_ns),
        MissingText(incident, failover));
  }
  if (failover.seen_again_ns == Failover::kNever) {
    // Also by a replica whose primary no line names.
    const bool asked =
        !failover.attempts.empty() ||
        std::ranges::any_of(incident.Since(failover.from_ns()), [](const Event& event) {
          return event.kind >= Kind::kCallsElection && event.kind <= Kind::kDeniesVote;
        });
    return fmt::format("{} Whether a replica took over is not known from these logs: {}.",
                       asked ? "" : " No request for votes is logged.",
                       MissingText(incident, failover));
  }
  return fmt::format(
      " It was reachable again at {}{}: {}.", ClockText(incident, failover.seen_again_ns),
      failover.lost_slots
          ? ", without slots. Which node has them, if it had any, is not known from these logs"
          : ". Whether a replica had taken over is not known from these logs",
      MissingText(incident, failover));
}

// Tells whether a node logs the cluster as down with a verdict of that time.
bool WentDown(const Incident& incident, int64_t declared_ns) {
  return std::ranges::any_of(incident.Between(declared_ns, declared_ns + kDownNs - 1),
                             [](const Event& event) { return event.kind == Kind::kClusterDown; });
}

// Says what came before a verdict that is the first sign of an outage.
std::string SilenceText(const Incident& incident, const Failover& failover) {
  constexpr int64_t kStepNs = 100'000'000;
  constexpr int64_t kPauseMaxNs = 600'000'000'000;
  const Event* last = nullptr;  // the verdict of the node that heard the primary last
  const auto heard_ns = [](const Event& verdict) {
    return verdict.at_ns - verdict.amount * 1'000'000;
  };
  for (const Event& event : incident.Between(failover.from_ns(), failover.served_ns)) {
    if (event.kind != Kind::kDeclaresFailed || event.about != failover.primary || event.amount == 0)
      continue;
    // A node does not count its own pause as the other's silence.
    const auto paused = [&](const Event& own) {
      return own.kind == Kind::kStoodStill && own.node == event.node &&
             own.resumed_ns() + kStepNs > heard_ns(event);
    };
    if (incident.LastUntil(event.at_ns, paused, event.at_ns - kPauseMaxNs) != nullptr) continue;
    if (last == nullptr || heard_ns(event) > heard_ns(*last)) last = &event;
  }
  if (last == nullptr || heard_ns(*last) >= failover.from_ns()) {
    return "The outage began before this first sign: a node that stands still or is cut off is "
           "suspected only after cluster-node-timeout (15 s by default) without an answer.";
  }
  return fmt::format(
      "{} last heard from {} at {}. If it stood still or was gone since, the outage lasted {}.",
      incident.nodes[last->node].name, incident.nodes[failover.primary].name,
      ClockText(incident, heard_ns(*last)), SpanText(failover.served_ns - heard_ns(*last)));
}

}  // namespace

std::string OldPrimaryText(const Incident& incident, const Failover& failover) {
  return failover.primary == Incident::kNoNode ? failover.address
                                               : incident.nodes[failover.primary].name;
}

std::string HeadlineOf(const Incident& incident, const Failover& failover) {
  const std::string primary = OldPrimaryText(incident, failover);
  if (failover.by_role) {
    return (failover.failed ? FailedText(incident, failover) + ". " : "") +
           ByRoleText(incident, failover);
  }
  if (failover.manual)
    return ManualText(incident, failover, primary.empty() ? "its primary" : primary);
  if (failover.outcome == Outcome::kTookOver && !failover.has_outage()) {
    return UnexplainedText(incident, failover);
  }
  const std::string failed = FailedText(incident, failover);
  const std::string winner =
      failover.winner == Incident::kNoNode ? "" : incident.nodes[failover.winner].name;
  switch (failover.outcome) {
    case Outcome::kTookOver:
      return fmt::format("{}{} took over{}{}{}.", failed,
                         AndText(incident, failover, {failover.winner}),
                         failover.requested ? " at a user's request" : "",
                         failover.guessed && !primary.empty() ? ", most likely in its place" : "",
                         OutageText(incident, failover));
    case Outcome::kProbably:
      return fmt::format(
          "{}{} most likely took over: it got a vote, and {} at {}. The log of {} would "
          "settle it.",
          failed, AndText(incident, failover, {failover.winner}),
          failover.served_ns == failover.seen_again_ns ? "the old primary was back without slots"
                                                       : "the voter logged the cluster as up again",
          ClockText(incident, failover.served_ns), winner);
    case Outcome::kReturned:
      return fmt::format("{}, and {}came back{}: {}no replica took over{}.", failed,
                         failover.failed ? "" : primary + " ",
                         failover.end_known ? "" : " by " + ClockText(incident, failover.served_ns),
                         failover.never_replaced ? "" : "most likely ",
                         failover.end_known && incident.has_times
                             ? fmt::format(", and its slots were not served for {}{}",
                                           failover.begin_known ? "" : "at least ",
                                           SpanText(failover.served_ns - failover.outage_ns()))
                             : "");
    case Outcome::kNobody:
      return fmt::format(
          "{}{}{} did not take over by {}, where {} end{}.{}", failed,
          AndText(incident, failover, failover.replicas),
          failover.guessed && failover.declared_ns != Failover::kNever
              ? ", most likely of that shard,"
              : "",
          ClockText(incident, failover.until_ns),
          failover.replicas.size() == 1 ? "its log" : "their logs",
          failover.replicas.size() == 1 ? "s" : "",
          incident.all_nodes
              ? ""
              : " Whether the shard has other replicas is not known from these logs.");
    case Outcome::kNotKnown:
      break;
  }
  return failed + "." + NotKnownText(incident, failover);
}

std::string StateOf(const Incident& incident, const Failover& failover) {
  const std::string primary = OldPrimaryText(incident, failover);
  std::string slots = "The slots of " + primary;
  if (primary.empty()) slots = "The shard of " + NamesText(incident, failover.replicas);
  const bool guessed = failover.guessed && !primary.empty() && !failover.replicas.empty() &&
                       failover.outcome != Outcome::kProbably;
  if (guessed) {
    const size_t member =
        failover.winner == Incident::kNoNode ? failover.replicas[0] : failover.winner;
    slots = fmt::format("The shard of {} (most likely the slots of {})",
                        incident.nodes[member].name, primary);
  }
  for (const size_t node : {guessed ? Incident::kNoNode : failover.primary, failover.winner}) {
    if (node != Incident::kNoNode && !incident.nodes[node].slots.empty()) {
      slots = "Slots " + incident.nodes[node].slots;
    }
  }
  for (const Event& event : incident.events) {
    if (event.kind == Kind::kServesSlots && event.node == failover.winner) {
      slots = "Slots " + event.details;
    }
  }
  const std::string since = ClockText(incident, failover.served_ns);
  switch (failover.outcome) {
    case Outcome::kTookOver:
    case Outcome::kReturned:
      return fmt::format("{}: served {} {}, by {}.", slots,
                         !failover.has_outage()
                             ? (failover.end_known ? "since" : "at the latest since")
                         : failover.end_known ? "again since"
                                              : "again, at the latest since",
                         since, incident.nodes[failover.winner].name);
    case Outcome::kProbably:
      return fmt::format("{}: most likely served again since {}, by {}.", slots, since,
                         incident.nodes[failover.winner].name);
    case Outcome::kNobody:
      if (failover.manual) break;
      return fmt::format("{}: no primary is known since {}; the last line of {} is from {}.", slots,
                         ClockText(incident, failover.from_ns()),
                         NamesText(incident, failover.replicas),
                         ClockText(incident, failover.until_ns));
    case Outcome::kNotKnown:
      break;
  }
  if (const Event* up = UpAgainAfter(incident, failover)) {
    return fmt::format(
        "{}: most likely served again since {}, when {} logged the cluster as up; by which node "
        "is not known.",
        slots, ClockText(incident, up->at_ns), incident.nodes[up->node].name);
  }
  return fmt::format("{}: not known whether there is a primary.", slots);
}

std::vector<std::string> RemarksOn(const Incident& incident, const Failover& failover,
                                   const std::vector<Failover>& all) {
  std::vector<std::string> remarks = CausesOf(incident, failover);
  const bool from_timeout =
      std::ranges::any_of(incident.At(failover.from_ns()), [&failover](const Event& event) {
        return event.about == failover.primary && event.kind >= Kind::kSuspects &&
               event.kind <= Kind::kHearsFailed;
      });
  const bool has_length = failover.has_outage() && failover.end_known && incident.has_times;
  if (has_length && failover.outage_ns() != failover.from_ns()) {
    remarks.push_back(
        fmt::format("The earlier signs do not prove that it was gone: it may have served until {}. "
                    "If it did not, the outage lasted {}.",
                    ClockText(incident, failover.outage_ns()),
                    SpanText(failover.served_ns - failover.from_ns())));
    if (const Event* const up = UpAgainAfter(incident, failover)) {
      remarks.push_back(fmt::format("The cluster was up again for {} at {}, {} after the verdict.",
                                    incident.nodes[up->node].name, ClockText(incident, up->at_ns),
                                    SpanText(up->at_ns - failover.declared_ns)));
    }
  } else if (has_length && !failover.begin_known && from_timeout) {
    remarks.push_back(SilenceText(incident, failover));
  } else if (has_length && failover.begin_known &&
             (failover.primary == Incident::kNoNode ||
              incident.nodes[failover.primary].sources.empty())) {
    // Redis and Valkey keep their connections open while they write a crash report.
    remarks.emplace_back(
        "This counts from the lost connection. If the primary crashed, it may have stopped "
        "answering a second or two earlier: its log would tell.");
  }
  if (failover.outcome != Outcome::kNotKnown || !failover.replicas.empty()) return remarks;
  if (failover.declared_ns != Failover::kNever && !WentDown(incident, failover.declared_ns) &&
      failover.primary != Incident::kNoNode && incident.nodes[failover.primary].sources.empty() &&
      incident.nodes[failover.primary].slots.empty() &&
      failover.seen_again_ns == Failover::kNever) {
    remarks.emplace_back(
        "No node logs the cluster as down with that verdict, so it may have been a replica.");
  }
  for (const Failover& before : all) {
    if (before.outcome != Outcome::kTookOver || before.winner != failover.primary ||
        before.guessed || before.primary == Incident::kNoNode || !before.has_outage() ||
        before.served_ns > failover.from_ns()) {
      continue;
    }
    const bool back =
        std::ranges::any_of(incident.Since(before.served_ns + 1), [&before](const Event& event) {
          return event.node == before.primary ||
                 (event.about == before.primary && event.kind == Kind::kSeesAgain);
        });
    if (back) continue;
    remarks.push_back(fmt::format(
        "These logs name no replica of it. It had replaced {}, and no line shows that node back.",
        incident.nodes[before.primary].name));
  }
  return remarks;
}

}  // namespace norn::scenarios
