#include "scenarios/tools/explain/sentences.h"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <cstdlib>
#include <string_view>

#include "scenarios/tools/explain/entry/calendar.h"
#include "scenarios/tools/explain/episodes.h"

namespace norn::scenarios {
namespace {

using Kind = Incident::Kind;
using Event = Incident::Event;

constexpr int64_t kSecondNs = 1'000'000'000;

std::string InBrackets(const std::string& text) { return text.empty() ? "" : " (" + text + ")"; }

std::string Behind(const std::string& text) { return text.empty() ? "" : ": " + text; }

std::string EpochText(uint64_t epoch) { return epoch == 0 ? "" : fmt::format(", epoch {}", epoch); }

std::string Failure(const Incident& incident, const Event& event, const std::string& who) {
  const std::string about = NameOf(incident, event.about);
  switch (event.kind) {
    case Kind::kSuspects:
      return fmt::format("{} suspected {}, which did not answer", who, about);
    case Kind::kDeclaresFailed:
      return fmt::format("{} declared {} failed: a majority suspected it", who, about);
    case Kind::kHearsFailed:
      return event.from == Incident::kNoNode
                 ? fmt::format("{} heard that {} had failed", who, about)
                 : fmt::format("{} heard from {} that {} had failed", who,
                               NameOf(incident, event.from), about);
    case Kind::kSeesPrimary:
      return fmt::format("{} learned that {} had become a primary", who, about);
    case Kind::kSeesTakeover:
      return fmt::format("{} learned that {} had taken over the slots of {}{}", who, about,
                         NameOf(incident, event.from), EpochText(event.epoch));
    default:
      return fmt::format("{} reached {} again{}", who, about,
                         event.amount == Incident::kSeenWithSlots
                             ? ": no other node had taken its slots"
                         : event.amount == Incident::kSeenWithoutSlots ? ", a primary without slots"
                         : event.amount == Incident::kSeenAsReplica    ? ", a replica"
                                                                       : "");
  }
}

std::string Obstacle(Reason reason) {
  switch (reason) {
    case Reason::kNoMajority:
      return " waited for more votes";
    case Reason::kWaiting:
      return " waited for its turn to ask for votes";
    case Reason::kExpired:
      return " had too few votes in time, and gave up this attempt";
    case Reason::kHopeless:
      return " could not get enough votes any more, and began another election";
    case Reason::kOvertaken:
      return " gave up this attempt: another node claimed its epoch";
    default:
      return fmt::format(" did not ask for votes: {}", RowOf(reason).name);
  }
}

// Whether writes may be lost by this failover.
std::string Losses(const Incident& incident, const Event& event, const std::string& who) {
  const std::string primary = NameOf(incident, event.about);
  if (event.amount == 0) {
    return fmt::format("{} had everything that {} is known to have written", who, primary);
  }
  return fmt::format(
      "{} lacked at least {} bytes of the replication stream of {}: writes{} may be lost", who,
      event.amount, primary, event.details.empty() ? "" : " since " + event.details);
}

std::string Election(const Incident& incident, const Event& event, const std::string& who) {
  const std::string epoch = EpochText(event.epoch);
  switch (event.kind) {
    case Kind::kPlansElection:
      return fmt::format("{} planned to ask for votes in {:.1f} s{}", who,
                         static_cast<double>(event.amount) / 1e3, InBrackets(event.details));
    case Kind::kCallsElection:
      return fmt::format("{} asked for votes{}", who, epoch);
    case Kind::kGrantsVote:
      return fmt::format("{} voted for {}{}", who, NameOf(incident, event.about), epoch);
    case Kind::kDeniesVote:
      return fmt::format(
          "{} denied {} the vote{}: {}", who, NameOf(incident, event.about), epoch,
          event.reason == Reason::kNone ? event.details : std::string(RowOf(event.reason).name));
    case Kind::kCannotElect:
      return who + Obstacle(event.reason);
    case Kind::kCountsVotes:
      return fmt::format("{} had {} of the {} votes that it needed", who, event.amount, event.of);
    case Kind::kWinsElection:
      return fmt::format("{} won the election and took over the slots{}", who, epoch);
    case Kind::kConfirmed:
      return fmt::format("{} was elected again as the primary that it had been{}", who, epoch);
    case Kind::kAskedToTakeOver:
      return fmt::format("a user asked {} to take over{}", who,
                         event.details == "TAKEOVER" ? " without votes" : "");
    case Kind::kHasAllData:
      return fmt::format("{} had all data of its paused primary", who);
    case Kind::kHandsOver:
      return fmt::format("{} paused writes to hand over to {}", who, NameOf(incident, event.about));
    case Kind::kServesSlots:
      return fmt::format("{} served slots {}", who, event.details);
    case Kind::kLacksWrites:
      return Losses(incident, event, who);
    default:
      return fmt::format("the handover of {} timed out", who);
  }
}

std::string Replication(const Incident& incident, const RoleBook& roles, const Event& event,
                        const std::string& who) {
  const bool leads = roles.RoleOf(event.node, event.at_ns) == RoleBook::Role::kPrimary;
  if (event.kind == Kind::kLosesPrimary && leads) return "";  // it has none any more
  const std::string primary = PrimaryText(incident, roles, event.node, event.at_ns);
  switch (event.kind) {
    case Kind::kLosesPrimary:
      return fmt::format("{} lost the connection with {}{}", who, primary, Behind(event.details));
    case Kind::kCannotReachPrimary:
      return fmt::format("{} could not replicate from {}{}", who, primary, Behind(event.details));
    case Kind::kIsRefused:
      return fmt::format("{} refused to let {} follow{}", primary, who, Behind(event.details));
    case Kind::kCopiesAll:
      return fmt::format("{} began a full resync from {}", who, primary);
    case Kind::kHasCopied:
      return fmt::format("{} completed the full resync from {}", who, primary);
    case Kind::kResumes:
      return fmt::format("{} resumed replication from {} where it had stopped", who, primary);
    case Kind::kDropsReplica:
      // The replica tells of that, and a full sync ends so too.
      if (event.details == "lost") return "";
      return fmt::format("{} disconnected a replica {}", who,
                         event.Says("buffer") ? "whose output buffer was full" : "that timed out");
    case Kind::kDiscards:
      return fmt::format("{} discarded {} bytes of {}", who, event.amount, event.details);
    case Kind::kFlushes:
      return fmt::format("{} deleted its data, to load the copy", who);
    case Kind::kFollows:
      return fmt::format(
          "{} {} {}", who,
          event.Says("onnecting to") ? "tried to connect to" : "became a replica of",
          event.about != Incident::kNoNode ? NameOf(incident, event.about) : event.details);
    default:
      return "";
  }
}

}  // namespace

std::string LifeSentence(const Event& event, const std::string& who) {
  const std::string_view undated =
      event.amount == Incident::kUndated ? " (the line has no time)" : "";
  switch (event.kind) {
    case Kind::kStarted:
      return fmt::format("{} started", who);
    case Kind::kStopping:
      return fmt::format("{} received the order to shut down", who);
    case Kind::kStopped:
      return fmt::format("{} shut down{}", who, undated);
    case Kind::kCrashed:
      if (event.details == Incident::kCannotStart)
        return fmt::format("{} could not start (\"{}\")", who, event.line);
      if (event.details == Incident::kExits)
        return fmt::format("{} exited (\"{}\")", who, event.line);
      return fmt::format("{} crashed{}{}", who, undated,
                         !event.details.empty() ? ", signal " + event.details
                         : event.Says("ASSERT") ? ": an assertion failed"
                                                : "");
    case Kind::kLastSign:
      if (event.amount == Incident::kUnlogged)
        return fmt::format("nothing more came from {}; no log covers that time", who);
      return fmt::format("nothing more came from {}, and no shutdown was logged", who);
    case Kind::kStoodStill:
      return fmt::format("{} stood still for {}: paused, or without CPU time", who,
                         SpanText(event.amount * 1'000'000));
    case Kind::kReset:
      return fmt::format("{} was reset, and left the cluster", who);
    case Kind::kClusterUp:
      return fmt::format("the cluster was up for {}", who);
    case Kind::kClusterDown:
      return fmt::format("the cluster was down for {}: {}", who,
                         event.details.empty() ? "commands got CLUSTERDOWN" : event.details);
    case Kind::kOutOfMemory:
      return fmt::format("{} had no memory left{}", who, InBrackets(event.details));
    case Kind::kSlowDisk:
      return fmt::format("{} waited for a slow disk (fsync of the append-only file)", who);
    case Kind::kSlowScript:
      return fmt::format("{} had been running a script for {}", who,
                         SpanText(event.amount * 1'000'000));
    case Kind::kToldToFollow:
      return fmt::format("{} was told to follow {}", who, event.details);
    case Kind::kToldToLead:
      return fmt::format("{} was told to be a primary", who);
    case Kind::kSentinel:
      return fmt::format("{}: {}", who, event.details);
    default:
      return fmt::format("{} could not write to its disk{}", who, Behind(event.details));
  }
}

std::string NameOf(const Incident& incident, size_t node) {
  return node == Incident::kNoNode ? "its primary" : incident.nodes[node].name;
}

std::string OldPrimaryText(const Incident& incident, const Failover& failover,
                           std::string_view otherwise) {
  if (failover.primary != Incident::kNoNode) return incident.nodes[failover.primary].name;
  return failover.address.empty() ? std::string(otherwise) : failover.address;
}

std::string ReasonText(Reason reason) {
  return reason == Reason::kNone ? "" : fmt::format(" [{}]", RowOf(reason).name);
}

std::string ListText(const std::vector<std::string>& names) {
  std::string text;
  for (size_t i = 0; i < names.size(); ++i) {
    text += (i == 0 ? "" : i + 1 == names.size() ? " and " : ", ") + names[i];
  }
  return text;
}

std::string NamesText(const Incident& incident, const std::vector<size_t>& nodes) {
  std::vector<std::string> names;
  for (const size_t node : nodes) names.push_back(NameOf(incident, node));
  return ListText(names);
}

std::string SpanText(int64_t ns) {
  const double exact = static_cast<double>(std::llabs(ns)) / 1e9;
  const int64_t seconds = std::llround(exact), minutes = std::llround(exact / 60);
  if (seconds >= 3600) return fmt::format("{} h {} min", minutes / 60, minutes % 60);
  if (seconds >= 60) return fmt::format("{} min {} s", seconds / 60, seconds % 60);
  if (exact < 0.001) return "under 0.001 s";
  return fmt::format("{:.{}f} s", exact, exact < 0.1 ? 3 : 1);
}

std::string ClockText(const Incident& incident, int64_t at_ns) {
  if (!incident.has_times) return fmt::format("line {}", at_ns + 1);
  return TimeOfDayText(at_ns + incident.zone_s.value_or(0) * kSecondNs);
}

std::string PrimaryText(const Incident& incident, const RoleBook& roles, size_t node,
                        int64_t at_ns) {
  const size_t primary = roles.PrimaryOf(node, at_ns);
  const std::string& address = roles.AddressOf(node, at_ns);
  return primary == Incident::kNoNode && !address.empty() ? address : NameOf(incident, primary);
}

std::string SentenceOf(const Incident& incident, const RoleBook& roles, const Event& event,
                       const std::vector<size_t>& nodes) {
  const std::string who = NamesText(incident, nodes);
  const auto is_in = [&event](Kind first, Kind last) {
    return event.kind >= first && event.kind <= last;
  };
  if (event.kind == Kind::kSync) return SyncSentence(incident, event, who);
  // In a cluster other lines say why a node is told what to be.
  if (event.Is({Kind::kIsPrimary, Kind::kIsReplica, Kind::kReplaces, Kind::kTakesEpoch,
                Kind::kSeesReplica, Kind::kLoaded}) ||
      (is_in(Kind::kToldToFollow, Kind::kToldToLead) && incident.IsOfCluster()))
    return "";
  if (is_in(Kind::kSuspects, Kind::kSeesPrimary)) return Failure(incident, event, who);
  if (is_in(Kind::kPlansElection, Kind::kLacksWrites)) return Election(incident, event, who);
  if (event.kind == Kind::kFollows || is_in(Kind::kLosesPrimary, Kind::kMovesSlots))
    return Replication(incident, roles, event, who);
  return LifeSentence(event, who);
}

}  // namespace norn::scenarios
