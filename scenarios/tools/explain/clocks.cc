#include "scenarios/tools/explain/clocks.h"

#include <algorithm>
#include <cstdlib>
#include <map>
#include <optional>
#include <queue>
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

struct Evidence {
  Leads bounds;
  // Verdicts on the same failure, which nodes reach at about the same time: how much later the second of the pair did. Tells a clock that
  // is ahead from a message that was late.
  Leads sightings;
};

// What may be the cause of which effect. A vote and a victory are no such pair: a vote may come after the victory.
struct Link {
  Kind cause;
  Kind effect;
};
constexpr Link kLinks[] = {{Kind::kCallsElection, Kind::kGrantsVote},

                           {Kind::kDeclaresFailed, Kind::kHearsFailed}};

bool Fits(const Event& cause, const Event& effect) {
  switch (effect.kind) {
    case Kind::kGrantsVote:
      return effect.about == cause.node && effect.epoch == cause.epoch;

    case Kind::kHearsFailed:
      return effect.from == cause.node && effect.about == cause.about;
    default:
      return false;
  }
}

// By node: its event that may be the cause. Where that repeats, the right one is the one that needs the least correction.
std::map<size_t, int64_t> LeadsOf(const std::vector<const Event*>& causes, const Event& effect) {
  std::map<size_t, int64_t> leads;
  for (const Event* cause : causes) {
    if (cause->node == effect.node || !Fits(*cause, effect)) continue;
    const int64_t ns = effect.at_ns - cause->at_ns;
    const auto [lead, fresh] = leads.try_emplace(cause->node, ns);
    if (std::llabs(ns) < std::llabs(lead->second)) lead->second = ns;
  }
  return leads;
}

Leads BoundsOf(const Incident& incident) {
  Leads bounds = incident.message_ns;
  for (const Link& link : kLinks) {
    std::vector<const Event*> causes;
    for (const Event& event : incident.events) {
      if (event.kind == link.cause) causes.push_back(&event);
    }
    for (const Event& event : incident.events) {
      if (event.kind != link.effect) continue;
      for (const auto& [node, lead] : LeadsOf(causes, event)) {
        const auto [known, fresh] = bounds.try_emplace({node, event.node}, lead);
        known->second = std::min(known->second, lead);
      }
    }
  }
  return bounds;
}

Leads SightingsOf(const Incident& incident) {
  std::vector<const Event*> verdicts;
  for (const Event& event : incident.events) {
    if (event.is_verdict()) {
      verdicts.push_back(&event);
    }
  }
  Leads sightings;
  for (const Event* one : verdicts) {
    for (const Event* other : verdicts) {
      if (one->node == other->node || one->about != other->about) continue;
      const int64_t ns = other->at_ns - one->at_ns;
      const auto [known, fresh] = sightings.try_emplace({one->node, other->node}, ns);
      if (std::llabs(ns) < std::llabs(known->second)) known->second = ns;
    }
  }
  return sightings;
}

// Tells whether two times differ by quarters of an hour, as zones do.
bool IsZone(int64_t ns) {
  constexpr int64_t kQuarterNs = 900 * kMessageNs;
  constexpr int64_t kDriftNs = 5 * kMessageNs;
  const int64_t shifted_ns = std::llabs(ns) + kDriftNs;
  return shifted_ns >= kQuarterNs && shifted_ns % kQuarterNs <= 2 * kDriftNs;
}

// How far the clock of `other` is ahead of that of `known`; nullopt: nothing connects them.
std::optional<int64_t> Ahead(const Evidence& evidence, size_t known, size_t other) {
  const auto most = evidence.bounds.find({known, other});
  const auto least = evidence.bounds.find({other, known});
  const auto seen = evidence.sightings.find({known, other});
  const bool has_most = most != evidence.bounds.end(), has_least = least != evidence.bounds.end();
  // Bounds that contradict each other come from an effect whose cause is missing, and was taken for that of a later one.
  if (has_most && has_least && most->second + least->second > -kMessageNs / 2) {
    if (-least->second <= 0 && most->second >= 0) return 0;
    return (most->second - least->second) / 2;
  }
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
size_t ReferenceOf(const Incident& incident, const Evidence& evidence) {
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

}  // namespace

void AlignClocks(Incident& incident) {
  const Evidence evidence{BoundsOf(incident), SightingsOf(incident)};
  if (evidence.bounds.empty() && evidence.sightings.empty()) return;
  const size_t reference = ReferenceOf(incident, evidence);
  incident.nodes[reference].clock_known = true;
  std::queue<size_t> next;
  for (next.push(reference); !next.empty(); next.pop()) {
    const size_t known = next.front();
    for (size_t i = 0; i < incident.nodes.size(); ++i) {
      Incident::Node& node = incident.nodes[i];
      if (node.clock_known) continue;
      const std::optional<int64_t> ahead = Ahead(evidence, known, i);
      if (!ahead) continue;
      node.clock_known = true;
      node.clock_ahead_ns = incident.nodes[known].clock_ahead_ns + *ahead;
      next.push(i);
    }
  }
  for (Event& event : incident.events) {
    const int64_t ahead_ns = incident.nodes[event.node].clock_ahead_ns;
    event.at_ns -= ahead_ns;
    event.until_ns -= event.times > 1 ? ahead_ns : 0;
  }
  incident.Order();
}

}  // namespace norn::scenarios
