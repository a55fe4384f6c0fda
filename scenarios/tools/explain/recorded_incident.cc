#include "scenarios/tools/explain/recorded_incident.h"

#include <algorithm>
#include <cstdlib>
#include <iterator>
#include <optional>
#include <utility>

#include "scenarios/tools/explain/clocks.h"
#include "scenarios/tools/explain/recorded_log.h"
#include "scenarios/tools/explain/rules.h"
#include "scenarios/tools/explain/sentences.h"

namespace norn::scenarios {
namespace {

using Kind = Incident::Kind;
using Offset = RecordedNode::Offset;

size_t IndexOf(const Incident& incident, const RecordedNode& node) {
  const auto found = std::ranges::find(incident.nodes, node.id.view(), &Incident::Node::id);
  return found == incident.nodes.end() ? Incident::kNoNode
                                       : static_cast<size_t>(found - incident.nodes.begin());
}

// Behind the last offset that was known at that time.
std::vector<Offset>::const_iterator Until(const std::vector<Offset>& offsets, int64_t at_ns) {
  return std::ranges::upper_bound(offsets, at_ns, {}, &Offset::at_ns);
}

void AddPauses(const RecordedNode& node, LogSource& source) {
  for (const RecordedNode::Span& pause : node.pauses) {
    source.lines.push_back(
        {.at_ns = pause.from_ns,
         .role = '?',
         .meaning = LogMeaning{.kind = Kind::kStoodStill,
                               .amount = (pause.to_ns - pause.from_ns) / 1'000'000},
         .text = ""});
  }
  std::ranges::stable_sort(source.lines, {}, &LogSource::Line::at_ns);
}

}  // namespace

NodeReplay RecordedIncident::Add(const std::string& name, const std::vector<RecordedFile>& files) {
  RecordedLog log;
  RecordedNodeReader reader(name, nodes_.size(), clocks_, &log);
  NodeReplay replay = Replay(files, &reader);
  nodes_.push_back(reader.Take());
  LogSource source = log.Take();
  source.name = name;
  for (const RecordedFile& file : files) source.paths.push_back(file.path);
  AddPauses(nodes_.back(), source);
  sources_.nodes.insert(sources_.nodes.end(), log.nodes().begin(), log.nodes().end());
  if (replay.inputs > 0) sources_.sources.push_back(std::move(source));
  return replay;
}

Incident RecordedIncident::Finish(const std::vector<LogFile>& logs,
                                  std::vector<std::string>* unread) {
  Incident incident = IncidentFromLogs(logs, unread, std::move(sources_));
  for (const auto& [way, ns] : clocks_.Times()) {
    const size_t from = IndexOf(incident, nodes_[way.from]);
    const size_t to = IndexOf(incident, nodes_[way.to]);
    if (from != Incident::kNoNode && to != Incident::kNoNode) incident.message_ns[{from, to}] = ns;
  }
  if (incident.events.empty()) return incident;
  AlignClocks(incident);
  AddLosses(incident);
  return incident;
}

void RecordedIncident::AddLosses(Incident& incident) const {
  const RoleBook roles(incident);
  const auto recording_of = [&](size_t node) -> const RecordedNode* {
    const auto found = std::ranges::find_if(
        nodes_, [&](const RecordedNode& one) { return IndexOf(incident, one) == node; });
    return found == nodes_.end() ? nullptr : &*found;
  };
  std::vector<Incident::Event> losses;
  for (const Incident::Event& won : incident.events) {
    const size_t old =
        won.kind == Kind::kConfirmed ? won.node : roles.PrimaryOf(won.node, won.at_ns - 1);
    if (!won.is_victory() || old == Incident::kNoNode) continue;
    const RecordedNode* const winner = recording_of(won.node);
    const RecordedNode* const primary = recording_of(old);
    if (winner == nullptr || primary == nullptr) continue;
    const int64_t ahead_ns = incident.nodes[old].clock_ahead_ns;
    const auto had = Until(winner->offsets, won.at_ns + incident.nodes[won.node].clock_ahead_ns);
    const auto next = std::ranges::lower_bound(primary->serving, won.at_ns + ahead_ns, {},
                                               &RecordedNode::Span::from_ns);
    if (next == primary->serving.begin()) continue;
    auto wrote = Until(primary->offsets, std::prev(next)->to_ns);
    if (had == winner->offsets.begin() || wrote == primary->offsets.begin()) continue;
    const StreamOffset arrived = std::prev(had)->offset;
    Incident::Event loss{.at_ns = won.at_ns, .node = won.node, .kind = Kind::kLacksWrites};
    loss.about = old;
    loss.amount = std::max<StreamOffset>(std::prev(wrote)->offset - arrived, 0);
    // The last time at which the winner had everything. Heartbeats come one at a time.
    StreamOffset step_max = 0;
    while (wrote != primary->offsets.begin() && std::prev(wrote)->offset > arrived) {
      --wrote;
      const StreamOffset before = wrote == primary->offsets.begin() ? 0 : std::prev(wrote)->offset;
      step_max = std::max(step_max, wrote->offset - std::max(before, arrived));
    }
    if (step_max <= inference::kPingBytes) loss.amount = 0;
    // Its files may show writes of the second that a kill left unrecorded.
    const auto loaded = Until(primary->offsets, std::prev(next)->to_ns);
    const auto starts = [&](const RecordedNode::Span& life) {
      return life.from_ns > std::prev(next)->to_ns &&
             std::abs(loaded->at_ns - life.from_ns) < inference::kAtOnceNs;
    };
    if (loss.amount == 0 && loaded != primary->offsets.end() &&
        loaded->offset > arrived + inference::kPingBytes &&
        std::ranges::any_of(primary->lives, starts))
      continue;
    if (loss.amount > 0 && wrote != primary->offsets.begin()) {
      loss.details = ClockText(incident, std::prev(wrote)->at_ns - ahead_ns);
    }
    if (old != won.node || loss.amount > 0) losses.push_back(std::move(loss));
  }
  incident.events.insert(incident.events.end(), std::make_move_iterator(losses.begin()),
                         std::make_move_iterator(losses.end()));
  incident.Order();
}

}  // namespace norn::scenarios
