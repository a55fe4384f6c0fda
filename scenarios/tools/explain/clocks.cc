#include "scenarios/tools/explain/clocks.h"

#include <algorithm>
#include <cstdlib>
#include <map>
#include <optional>
#include <tuple>
#include <utility>
#include <vector>

namespace norn::scenarios {
namespace {

using Kind = Incident::Kind;
using Event = Incident::Event;

// As long as a message may take; less is no sign of another clock.
constexpr int64_t kMessageNs = 1'000'000'000;

// By (cause's node, effect's node): the effect's clock is ahead of the cause's by this at most.
using Leads = std::map<std::pair<size_t, size_t>, int64_t>;

struct ClockEvidence {
  Leads bounds;
  // Verdicts on the same failure, which nodes reach at about the same time: how much later the second of the pair did. Tells a clock that
  // is ahead from a message that was late.
  Leads sightings;
};

// Returns how much later `at_ns` is than the nearest of these times. Requires: they are in order, and there is one.
int64_t AfterNearest(const std::vector<int64_t>& times_ns, int64_t at_ns) {
  const auto next = std::ranges::lower_bound(times_ns, at_ns);
  if (next == times_ns.begin()) return at_ns - *next;
  const int64_t after_ns = at_ns - *(next - 1);
  return next == times_ns.end() || after_ns <= *next - at_ns ? after_ns : at_ns - *next;
}

// A request for votes causes a vote, and a verdict the news of it. A vote and a victory are no such pair: a vote may come after the
// victory. Where a cause repeats, the right one is the one that needs the least correction.
Leads BoundsOf(const Incident& incident) {
  using Cause = std::tuple<Kind, size_t, uint64_t>;  // its node; the epoch, or the failed node
  std::map<Cause, std::vector<int64_t>> causes;
  for (const Event& event : incident.events) {
    if (event.kind != Kind::kCallsElection && event.kind != Kind::kDeclaresFailed) continue;
    const uint64_t subject = event.kind == Kind::kCallsElection ? event.epoch : event.about;
    causes[{event.kind, event.node, subject}].push_back(event.at_ns);
  }
  Leads bounds = incident.message_ns;
  for (const Event& event : incident.events) {
    if (event.kind != Kind::kGrantsVote && event.kind != Kind::kHearsFailed) continue;
    const Cause cause = event.kind == Kind::kGrantsVote
                            ? Cause{Kind::kCallsElection, event.about, event.epoch}
                            : Cause{Kind::kDeclaresFailed, event.from, event.about};
    const size_t sender = std::get<1>(cause);
    const auto times = causes.find(cause);
    if (sender == event.node || times == causes.end()) continue;
    const int64_t lead_ns = AfterNearest(times->second, event.at_ns);
    const auto [known, fresh] = bounds.try_emplace({sender, event.node}, lead_ns);
    known->second = std::min(known->second, lead_ns);
  }
  return bounds;
}

Leads SightingsOf(const Incident& incident) {
  std::map<size_t, std::map<size_t, std::vector<int64_t>>>
      verdicts;  // by the failed node, and by who logs them
  for (const Event& event : incident.events) {
    if (event.is_verdict()) verdicts[event.about][event.node].push_back(event.at_ns);
  }
  Leads sightings;
  for (const Event& event : incident.events) {
    if (!event.is_verdict()) continue;
    for (const auto& [other, times_ns] : verdicts[event.about]) {
      if (other == event.node) continue;
      const int64_t ns = AfterNearest(times_ns, event.at_ns);
      const auto [known, fresh] = sightings.try_emplace({other, event.node}, ns);
      if (std::llabs(ns) < std::llabs(known->second)) known->second = ns;
    }
  }
  return sightings;
}

// Tells whether two times differ by quarters of an hour, as zones do.
bool IsZone(int64_t ns) {
  constexpr int64_t kDriftNs = 5 * kMessageNs;
  const int64_t shifted_ns = std::llabs(ns) + kDriftNs;
  return shifted_ns >= Incident::kZoneStepNs && shifted_ns % Incident::kZoneStepNs <= 2 * kDriftNs;
}

// How far the clock of `other` is ahead of that of `known`, by bounds from both sides; nullopt: there are none that agree.
std::optional<int64_t> AheadByBothSides(const ClockEvidence& evidence, size_t known, size_t other) {
  const auto most = evidence.bounds.find({known, other});
  const auto least = evidence.bounds.find({other, known});
  if (most == evidence.bounds.end() || least == evidence.bounds.end()) return std::nullopt;
  // Bounds that contradict each other come from an effect whose cause is missing, and was taken for that of a later one.
  if (most->second + least->second <= -kMessageNs / 2) return std::nullopt;
  if (-least->second <= 0 && most->second >= 0) return 0;
  return (most->second - least->second) / 2;
}

// The same by any evidence; nullopt: nothing connects them.
std::optional<int64_t> Ahead(const ClockEvidence& evidence, size_t known, size_t other) {
  if (const std::optional<int64_t> ahead = AheadByBothSides(evidence, known, other)) return ahead;
  const auto most = evidence.bounds.find({known, other});
  const auto least = evidence.bounds.find({other, known});
  const auto seen = evidence.sightings.find({known, other});
  const bool has_most = most != evidence.bounds.end(), has_least = least != evidence.bounds.end();
  if (seen != evidence.sightings.end() && std::llabs(seen->second) <= kMessageNs) return 0;
  if (has_most && has_least) return std::nullopt;
  // From one side only. An effect before its cause proves another clock. A late one may be a node that stood still or was cut off,
  // unless it is late by a time zone.
  if (has_most && (most->second < 0 || IsZone(most->second))) return most->second;
  if (has_least && (least->second < 0 || IsZone(least->second))) return -least->second;
  if (seen != evidence.sightings.end() && IsZone(seen->second)) return seen->second;
  if (has_most && most->second <= kMessageNs) return 0;
  if (has_least && least->second <= kMessageNs) return 0;
  return std::nullopt;
}

// The node whose clock most others agree with.
size_t ReferenceOf(const Incident& incident, const ClockEvidence& evidence) {
  size_t best = 0, most = 0;
  for (size_t i = 0; i < incident.nodes.size(); ++i) {
    size_t points = 0;
    for (size_t other = 0; other < incident.nodes.size(); ++other) {
      const std::optional<int64_t> ahead = other == i ? std::nullopt : Ahead(evidence, i, other);
      points += !ahead ? 0 : *ahead == 0 ? incident.nodes.size() : 1;
    }
    if (points <= most) continue;
    most = points;
    best = i;
  }
  return best;
}

// Relates the clocks that `ahead_of` connects with a known one. Returns false if there is none.
bool RelateClocks(Incident& incident, const ClockEvidence& evidence, decltype(Ahead)& ahead_of) {
  std::vector<size_t> known_before;
  for (size_t i = 0; i < incident.nodes.size(); ++i) {
    if (incident.nodes[i].clock_known) known_before.push_back(i);
  }
  bool found = false;
  for (const size_t known : known_before) {
    for (size_t i = 0; i < incident.nodes.size(); ++i) {
      Incident::Node& node = incident.nodes[i];
      const std::optional<int64_t> ahead =
          node.clock_known ? std::nullopt : ahead_of(evidence, known, i);
      if (!ahead) continue;
      found = node.clock_known = true;
      node.clock_ahead_ns = incident.nodes[known].clock_ahead_ns + *ahead;
    }
  }
  return found;
}

}  // namespace

void AlignClocks(Incident& incident) {
  const ClockEvidence evidence{BoundsOf(incident), SightingsOf(incident)};
  if (evidence.bounds.empty() && evidence.sightings.empty()) return;
  incident.nodes[ReferenceOf(incident, evidence)].clock_known = true;
  // One side alone may have taken a message for another, so it counts only where nothing better does.
  do {
    while (RelateClocks(incident, evidence, AheadByBothSides)) {
    }
  } while (RelateClocks(incident, evidence, Ahead));
  for (Event& event : incident.events) {
    const int64_t ahead_ns = incident.nodes[event.node].clock_ahead_ns;
    event.at_ns -= ahead_ns;
    event.until_ns -= event.times > 1 ? ahead_ns : 0;
  }
  incident.Order();
}

}  // namespace norn::scenarios
