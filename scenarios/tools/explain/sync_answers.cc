// What the events of synchronous replication (sync_lines.h) come to: why a shard takes no writes, and which writes were at risk.

#include <fmt/format.h>

#include <algorithm>

#include "scenarios/tools/explain/advice.h"
#include "scenarios/tools/explain/episodes.h"
#include "scenarios/tools/explain/sync_lines.h"

namespace norn::scenarios {
namespace {

// Returns the part of the details between two marks, with names in place of node ids. An empty or missing mark is the beginning or
// the end.
std::string SyncDetail(const Incident& incident, const Incident::Event& event,
                       std::string_view from, std::string_view to) {
  const size_t begin = event.details.find(from);
  std::string text = event.details.substr(begin == std::string::npos ? 0 : begin + from.size());
  if (!to.empty()) text = text.substr(0, text.find(to));
  for (const Incident::Node& node : incident.nodes) {
    const size_t at = node.id.empty() ? std::string::npos : text.find(node.id);
    if (at != std::string::npos) text.replace(at, node.id.size(), node.name);
  }
  for (size_t at = text.find(','); at != std::string::npos; at = text.find(',', at + 1)) {
    if (text.compare(at, 2, ", ") != 0) text.insert(at + 1, " ");
  }
  return text;
}

// Returns what helps a node that takes no writes for this reason; no steps if it is no such reason.
std::vector<Step> RefusalSteps(const Incident& incident, const Incident::Event& event) {
  switch (SyncNewsOf(event)) {
    case SyncNews::kTooFew:
      return SyncAdvice(incident, event.node, "too-few-replicas");
    case SyncNews::kStalled:
      return {{"Bring back the node that is named, or a majority of the voters."}};
    case SyncNews::kUnfit:
    case SyncNews::kOutsider:
      return SyncAdvice(incident, event.node, "may-lack-writes");
    case SyncNews::kOldNodes:
      return SyncAdvice(incident, event.node, "old-nodes");
    default:
      return {};
  }
}

// Tells whether `later`, of the same node, ends a refusal.
bool EndsRefusal(SyncNews refusal, const Incident::Event& later) {
  using Kind = Incident::Kind;
  if (later.kind == Kind::kStarted || later.kind == Kind::kWinsElection || later.is_connection()) {
    return true;
  }
  if (later.kind == Kind::kFollows) return refusal != SyncNews::kOutsider;
  if (later.kind == Kind::kConfirmed) return refusal == SyncNews::kTooFew;
  if (later.kind != Kind::kSync) return false;
  const SyncNews news = SyncNewsOf(later);
  if (news == refusal || news == SyncNews::kSetEnded) return true;
  if (refusal == SyncNews::kTooFew) return news == SyncNews::kEnough;
  return news == (refusal == SyncNews::kStalled ? SyncNews::kCommitted : SyncNews::kSetAgreed);
}

// Returns which writes the event put at risk; empty: none.
std::string_view SyncRisk(SyncNews news) {
  switch (news) {
    case SyncNews::kSetEnded:
      return "A failover may lose the writes since then.";
    case SyncNews::kForced:
      return "Acknowledged writes that it lacked are lost.";
    case SyncNews::kFurthest:
      return "Writes that were on no member's disk, as after a power failure, are lost.";
    case SyncNews::kSetAside:
      return "The shard lacks them; that file may be their only copy.";
    case SyncNews::kReplaced:
      return "They may be lost. They were acknowledged only under durability-max-lag, or to a "
             "connection with CLIENT DURABILITY ASYNC.";
    default:
      return {};
  }
}

}  // namespace

std::string SyncSentence(const Incident& incident, const Incident::Event& event,
                         const std::string& who) {
  const auto detail = [&](std::string_view from, std::string_view to) {
    return SyncDetail(incident, event, from, to);
  };
  switch (SyncNewsOf(event)) {
    case SyncNews::kSetAgreed:
      return fmt::format("the voters agreed on in-sync set {} of {}: {}", detail("", " "), who,
                         detail(": ", ""));
    case SyncNews::kSetEnded:
      return who + " ended synchronous replication";
    case SyncNews::kTooFew:
      return who + " had fewer synchronous replicas than min-sync-replicas";
    case SyncNews::kEnough:
      return who + " had enough synchronous replicas again";
    case SyncNews::kStalled:
      return fmt::format("{} could not commit its writes {}: {}", who, detail("", ", for"),
                         detail(": ", "."));
    case SyncNews::kCommitted:
      return who + " committed writes again";
    case SyncNews::kUnfit:
      return fmt::format("{} refused to serve, as its data is not that of a member of the set ({})",
                         who, detail("", ")"));
    case SyncNews::kOutsider:
      return who + " was not elected, as it is outside the in-sync set";
    case SyncNews::kOldNodes:
      return who + " refused to serve, as the cluster has a node that is not norn";
    case SyncNews::kForced:
      return who + " took over by an operator's order, from outside the in-sync set";
    case SyncNews::kFurthest:
      return who + " took over as the furthest node, since no member could prove its data";
    case SyncNews::kSetAside:
      return fmt::format("the shard started again without the keys of {}, which it saved in {}",
                         who, detail("", ","));
    case SyncNews::kReplaced:
      break;
  }
  return fmt::format("{} gave up its uncommitted writes {} for the new primary's data", who,
                     detail("", " may be lost"));
}

void AddSyncEpisodes(const Incident& incident, int64_t to_ns, Episodes& episodes) {
  const auto end = std::ranges::find_if(
      incident.events, [to_ns](const Incident::Event& event) { return event.at_ns > to_ns; });
  for (auto event = incident.events.begin(); event != end; ++event) {
    if (event->kind != Incident::Kind::kSync) continue;
    const SyncNews news = SyncNewsOf(*event);
    const std::string sentence = SyncSentence(incident, *event, incident.nodes[event->node].name);
    if (!SyncRisk(news).empty()) {
      episodes.push_back({.at_ns = event->at_ns,
                          .state = news == SyncNews::kSetAside ? Episode::State::kDataLost
                                                               : Episode::State::kAtRisk,
                          .now = fmt::format("Writes at risk: {}. {}", sentence, SyncRisk(news)),
                          .data_unknown = news == SyncNews::kForced});
    }
    const auto ends_it = [&](const Incident::Event& later) {
      // A replica outside the set does not matter once a member is elected.
      return (later.node == event->node && EndsRefusal(news, later)) ||
             (news == SyncNews::kOutsider && later.is_victory());
    };
    const std::vector<Step> steps = RefusalSteps(incident, *event);
    // A primary that is still cut off does not know of its successor.
    const auto replaces_it = [&](const Episode& one) {
      return one.failover && one.failover->is_takeover() && one.failover->primary == event->node &&
             one.failover->served_ns >= event->at_ns && one.failover->served_ns <= to_ns;
    };
    if (steps.empty() || std::any_of(event + 1, end, ends_it) ||
        std::ranges::any_of(episodes, replaces_it))
      continue;
    episodes.push_back(
        {.at_ns = event->at_ns,
         .state = Episode::State::kDown,
         .now = fmt::format("No writes: {}. Its log does not show that this ended.", sentence),
         .steps = steps});
  }
}

}  // namespace norn::scenarios
