#include "scenarios/tools/replay/incident_scenario.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <optional>
#include <utility>

#include "scenarios/testbed/nodes/layout.h"
#include "scenarios/testbed/spec/scenario_file.h"
#include "scenarios/testbed/spec/shard_zones.h"
#include "scenarios/tools/explain/clocks.h"
#include "scenarios/tools/explain/entry/calendar.h"
#include "scenarios/tools/explain/incident.h"

namespace norn::scenarios {
namespace {

using cluster::NodeId;
using faults::FaultKind;
using Kind = IncidentFault::Kind;
using View = RecordedNode::View;

// Faults that are further apart are of different incidents; the last one is written.
constexpr int64_t kApartNs = 300'000'000'000;
// Before the first fault clients and replicas are busy, and after the last one all is seen through.
constexpr int64_t kLeadNs = 3'000'000'000;
constexpr int64_t kRestNs = 10'000'000'000;

void Shift(RecordedNode& node, int64_t ahead_ns) {
  const auto shift = [ahead_ns](std::vector<RecordedNode::Span>& spans) {
    for (auto& span : spans) span = {span.from_ns - ahead_ns, span.to_ns - ahead_ns};
  };
  shift(node.lives);
  shift(node.pauses);
  shift(node.serving);
  for (auto& [peer, times] : node.refusals) {
    for (int64_t& at_ns : times) at_ns -= ahead_ns;
  }
  for (auto& [peer, spans] : node.silences) shift(spans);
  for (auto& order : node.failovers) order.at_ns -= ahead_ns;
  for (auto& offset : node.offsets) offset.at_ns -= ahead_ns;
  for (auto& view : node.views) view.at_ns -= ahead_ns;
}

// On one clock, as `norn-sim explain` does it.
void Align(std::vector<RecordedNode>& nodes, const MessageTimes& times) {
  Incident clocks;
  for (const RecordedNode& node : nodes) clocks.nodes.push_back({.name = node.name});
  for (const auto& [way, ns] : times) clocks.message_ns[{way.from, way.to}] = ns;
  AlignClocks(clocks);
  for (size_t i = 0; i < nodes.size(); ++i) Shift(nodes[i], clocks.nodes[i].clock_ahead_ns);
}

// The largest cluster that some node saw just before.
const View* ViewAt(const std::vector<RecordedNode>& nodes, int64_t at_ns) {
  const View* best = nullptr;
  for (const RecordedNode& node : nodes) {
    const auto after = std::ranges::upper_bound(node.views, at_ns, {}, &View::at_ns);
    if (after == node.views.begin()) continue;
    const View& view = *std::prev(after);
    if (best == nullptr || view.nodes.size() > best->nodes.size()) best = &view;
  }
  return best;
}

// Every slot has an owner, and every node slots or a primary: nobody is still making the cluster.
bool IsWhole(const View& view) {
  size_t slots = 0;
  for (const auto& [id, peer] : view.nodes) {
    if (peer.primary.empty() && peer.slots.empty() && !peer.witness) return false;
    for (const cluster::SlotRange& range : peer.slots) {
      slots += size_t{range.last.value} - range.first.value + 1;
    }
  }
  return slots == cluster::kSlotCount;
}

// When the last node saw the cluster whole; what happened before is not of the incident. INT64_MIN: nobody did.
int64_t WholeSince(const std::vector<RecordedNode>& nodes) {
  int64_t since_ns = INT64_MIN;
  for (const RecordedNode& node : nodes) {
    const auto first = std::ranges::find_if(node.views, IsWhole);
    if (first != node.views.end()) since_ns = std::max(since_ns, first->at_ns);
  }
  return since_ns;
}

struct Shard {
  NodeId primary;
  std::vector<NodeId> replicas;
};

// In the order of their slots, as the simulator's nodes have them.
std::vector<Shard> ShardsOf(const View& view) {
  std::map<uint16_t, Shard> by_slot;
  for (const auto& [id, peer] : view.nodes) {
    if (!peer.primary.empty() || peer.slots.empty()) continue;
    Shard& shard = by_slot[peer.slots.front().first.value];
    shard.primary = id;
    for (const auto& [other, follower] : view.nodes) {
      if (follower.primary == id) shard.replicas.push_back(other);
    }
  }
  std::vector<Shard> shards;
  for (auto& [slot, shard] : by_slot) shards.push_back(std::move(shard));
  return shards;
}

// Returns when a member of the shard took writes, in order. nullopt: one has no recording.
std::optional<std::vector<RecordedNode::Span>> ServingOf(const std::vector<RecordedNode>& nodes,
                                                         Shard shard,
                                                         const std::vector<IncidentFault>& faults) {
  std::vector<RecordedNode::Span> spans;
  shard.replicas.push_back(shard.primary);
  for (const NodeId& id : shard.replicas) {
    const auto node = std::ranges::find(nodes, id, &RecordedNode::id);
    if (node == nodes.end()) return std::nullopt;
    for (RecordedNode::Span span : node->serving) {
      // Where a recording ends, the node has served until others last heard it, or beyond the incident.
      if (std::ranges::count(node->lives, span.to_ns, &RecordedNode::Span::to_ns) > 0) {
        const auto end = std::ranges::find_if(faults, [&](const IncidentFault& fault) {
          return fault.kind == Kind::kEnded && fault.node == id && fault.at_ns >= span.to_ns;
        });
        if (end != faults.end()) {
          span.to_ns = end->at_ns;
        } else if (span.to_ns == node->lives.back().to_ns) {
          span.to_ns = INT64_MAX;
        }
      }
      spans.push_back(span);
    }
  }
  std::ranges::sort(spans, {}, &RecordedNode::Span::from_ns);
  return spans;
}

void MeasureOutage(const std::vector<RecordedNode>& nodes, const std::vector<Shard>& shards,
                   const std::vector<IncidentFault>& faults, IncidentScenario& scenario) {
  int64_t end_ns = 0, longest_ns = 0;
  for (const RecordedNode& node : nodes) {
    if (!node.lives.empty()) end_ns = std::max(end_ns, node.lives.back().to_ns);
  }
  for (const Shard& shard : shards) {
    const auto spans = ServingOf(nodes, shard, faults);
    if (!spans) return;
    int64_t until_ns = scenario.begin_ns;
    for (const RecordedNode::Span& span : *spans) {
      longest_ns = std::max(longest_ns, span.from_ns - until_ns);
      until_ns = std::max(until_ns, span.to_ns);
    }
    // A cluster that is shut down as a whole stops serving a moment before its recordings end.
    if (end_ns - kLeadNs < until_ns) continue;
    longest_ns = std::max(longest_ns, end_ns - until_ns);
    scenario.outage_ended = false;
  }
  scenario.outage_ns = longest_ns;
}

class Writer {
 public:
  Writer(const std::vector<RecordedNode>& nodes, const MessageTimes& times, const View& view)
      : nodes_(nodes), times_(times), view_(view), shards_(ShardsOf(view)) {
    const auto number = [this](const NodeId& id) {
      numbers_.emplace(id, static_cast<uint32_t>(numbers_.size()));
    };
    for (const Shard& shard : shards_) number(shard.primary);
    const ClusterLayout layout{shards_.size(), IsUniform() ? shards_[0].replicas.size() : 0};
    for (size_t n = layout.shards; n < layout.nodes(); ++n)
      number(shards_[layout.ShardOf(static_cast<NodeNumber>(n))].replicas[n / layout.shards - 1]);
    // The key `layout` numbers them shard by shard instead.
    for (const Shard& shard : shards_) std::ranges::for_each(shard.replicas, number);
    for (const auto& [id, peer] : view.nodes) {
      if (peer.witness) number(id);
    }
  }

  std::string Text(const std::string& name, const std::vector<IncidentFault>& faults) {
    const int64_t begin_ns = faults.empty() ? view_.at_ns : faults[0].at_ns - kLeadNs;
    int64_t duration_ns = kLeadNs + kRestNs;
    for (const IncidentFault& fault : faults) {
      const int64_t lasts_ns =
          fault.lasts_ns == IncidentFault::kForGood ? Timeout().ns * 4 : fault.lasts_ns;
      duration_ns = std::max(duration_ns, fault.at_ns + lasts_ns - begin_ns + kRestNs);
    }
    duration_ns = duration_ns / 1'000'000 * 1'000'000;
    std::string plan;
    for (const IncidentFault& fault : faults) {
      const std::string planned = PlannedText(fault, fault.at_ns - begin_ns, duration_ns);
      if (!planned.empty()) plan += "\n" + planned;
    }
    return HeadText(name, begin_ns, duration_ns, plan.empty()) + NodesText() + SectionsText() +
           plan;
  }

 private:
  Duration Timeout() const {
    Duration timeout;
    for (const RecordedNode& node : nodes_) timeout = std::max(timeout, node.node_timeout);
    return timeout;
  }

  std::string NameOf(const NodeId& id) const {
    const auto node = std::ranges::find(nodes_, id, &RecordedNode::id);
    std::string name = node == nodes_.end() ? id.short_name() : node->name;
    std::ranges::replace_if(
        name, [](char c) { return static_cast<unsigned char>(c) < ' ' || c == 0x7f; }, '?');
    return name;
  }

  static std::string HeadText(const std::string& name, int64_t begin_ns, int64_t duration_ns,
                              bool calm) {
    return fmt::format(
        "# Made by norn-sim replay --as-scenario. Times of the plan begin at {} {} UTC.\n"
        "name = \"{}\"\ndescription = \"a recorded incident of a real cluster\"\n"
        "duration = \"{}\"\nchecks = \"all\"\n{}",
        DateText(begin_ns), TimeOfDayText(begin_ns), name, FormatDuration(duration_ns),
        calm ? "plan = []\n" : "");
  }

  // Which node is which, so that the two worlds can be compared.
  std::string NodesText() const {
    std::map<uint32_t, NodeId> by_number;
    for (const auto& [id, number] : numbers_) by_number[number] = id;
    std::string text = "\n";
    for (const auto& [number, id] : by_number) {
      const View::Peer& peer = view_.nodes.at(id);
      text += fmt::format("# node{} is {} ({})", number, NameOf(id), id.view());
      text += peer.witness           ? ", a witness\n"
              : peer.primary.empty() ? ", a primary\n"
                                     : ", a replica of " + NameOf(peer.primary) + "\n";
    }
    return text;
  }

  // The least time that a message took, of the fastest and of the slowest pair.
  std::string LatencyText() const {
    int64_t least_ns = INT64_MAX, most_ns = 0;
    for (const auto& [way, ns] : times_) {
      const auto back = times_.find({.from = way.to, .to = way.from});
      if (back == times_.end()) continue;
      const int64_t one_way_ns = std::max<int64_t>((ns + back->second) / 2000 * 1000, 1000);
      least_ns = std::min(least_ns, one_way_ns);
      most_ns = std::max(most_ns, one_way_ns);
    }
    if (most_ns == 0) return "";
    return fmt::format("\n[network]\nlatency = [\"{}\", \"{}\"]\n", FormatDuration(least_ns),
                       FormatDuration(most_ns));
  }

  bool IsUniform() const {
    const auto differs = [this](const Shard& shard) {
      return shard.replicas.size() != shards_[0].replicas.size();
    };
    return std::ranges::none_of(shards_, differs) &&
           std::ranges::none_of(view_.nodes, [](const auto& node) { return node.second.witness; });
  }

  std::string LayoutText() const {
    if (IsUniform()) return fmt::format("replicas = {}", shards_[0].replicas.size());
    ShardZones zones;
    for (const Shard& shard : shards_) zones.emplace_back(1 + shard.replicas.size(), "a");
    for (const auto& [id, peer] : view_.nodes) {
      if (peer.witness) zones.back().emplace_back("witness:a");
    }
    return fmt::format("layout = \"{}\"", ShardZonesText(zones));
  }

  // Those that decide what is lost, of a node that has led a shard.
  std::string OptionsText() const {
    const RecordedNode& node = *std::ranges::max_element(
        nodes_, {}, [](const RecordedNode& one) { return !one.serving.empty(); });
    std::string text = fmt::format("appendonly = \"{}\"\n", node.keeps_log ? "yes" : "no");
    if (!node.keeps_files) text += "save = \"\"\n";
    if (node.single_shard) text += "cluster-single-shard = \"yes\"\n";
    if (!node.sync.on()) return text;
    return text + fmt::format("target-sync-replicas = {}\nmin-sync-replicas = {}\n",
                              node.sync.target, node.sync.minimum);
  }

  std::string SectionsText() const {
    return fmt::format(
        "\n[cluster]\nshards = {}\n{}\nnode_timeout = \"{}\"\nseed_config = true\n"
        "wait_percent = 10\n{}"
        "\n[node]\nthreads = [1, 3]\n[node.options]\n{}"
        "repl-diskless-sync-delay = 0\n"
        "\n[clients]\ncount = [4, 10]\nthink_time = [\"1ms\", \"30ms\"]\ntimeout = \"500ms\"\n"
        "groups = [6, 20]\n"
        "\n[workload]\nread = 8\nwrite = 8\ncounter = 3\ntransaction = 3\n",
        shards_.size(), LayoutText(), FormatDuration(Timeout().ns), LatencyText(), OptionsText());
  }

  // "" for a node that was none of the cluster then.
  std::string PlannedText(const IncidentFault& fault, int64_t at_ns, int64_t duration_ns) const {
    const auto node = numbers_.find(fault.node);
    const auto other = numbers_.find(fault.other);
    const bool pair = fault.kind == Kind::kCutOff;
    if (node == numbers_.end() || (pair && other == numbers_.end())) return "";
    faults::PlannedFault planned{
        .at = Duration::Nanos(at_ns / 1000 * 1000), .target = node->second, .other = fault.forced};
    const int64_t lasts_ns = std::min(fault.lasts_ns, duration_ns - at_ns);
    planned.lasts = Duration::Nanos(std::max<int64_t>(lasts_ns / 1000 * 1000, 0));
    std::string what = NameOf(fault.node);
    switch (fault.kind) {
      case Kind::kEnded:
        planned.kind = fault.silent ? FaultKind::kHostDead : FaultKind::kKill;
        what += fault.lasts_ns == IncidentFault::kForGood ? " ended, and did not come back"
                                                          : " ended, and was started again";
        break;
      case Kind::kPaused:
        planned.kind = FaultKind::kPause;
        what += " stood still";
        break;
      case Kind::kIsolated:
        planned.kind = FaultKind::kIsolate;
        what += " heard none of the others";
        break;
      case Kind::kCutOff:
        planned.kind = FaultKind::kPartialPartition;
        planned.target = PairTarget(node->second, other->second);
        what += " did not hear " + NameOf(fault.other);
        break;
      case Kind::kFailover:
        planned.kind = FaultKind::kPromote;
        what += fault.forced ? " got CLUSTER FAILOVER FORCE" : " got CLUSTER FAILOVER";
        break;
    }
    if (faults::MachineOf(planned, numbers_.size())) planned.role = RoleAt(fault);
    return fmt::format("# {} {}\n{}", TimeOfDayText(fault.at_ns), what,
                       PlanText({planned}, numbers_.size()));
  }

  // In the simulator another replica may have won an earlier election.
  faults::AimedRole RoleAt(const IncidentFault& fault) const {
    const View* const view = ViewAt(nodes_, fault.at_ns);
    if (view == nullptr || !view->nodes.contains(fault.node) || view->nodes.at(fault.node).witness)
      return faults::AimedRole::kAny;
    return view->nodes.at(fault.node).primary.empty() ? faults::AimedRole::kPrimary
                                                      : faults::AimedRole::kReplica;
  }

  // Pairs have numbers in the order (1, 0), (2, 0), (2, 1) ...; targets lie all over them where there are more.
  uint32_t PairTarget(size_t one, size_t other) const {
    const uint64_t high = std::max(one, other), low = std::min(one, other);
    const uint64_t number = high * (high - 1) / 2 + low;
    const uint64_t pairs = numbers_.size() * (numbers_.size() - 1) / 2;
    if (pairs <= faults::kTargets) return static_cast<uint32_t>(number);
    return static_cast<uint32_t>((number * faults::kTargets + pairs - 1) / pairs);
  }

  const std::vector<RecordedNode>& nodes_;
  const MessageTimes& times_;
  const View& view_;
  const std::vector<Shard> shards_;
  std::map<NodeId, uint32_t> numbers_;
};

}  // namespace

IncidentScenario ScenarioOfIncident(std::vector<RecordedNode> nodes, const MessageTimes& times,
                                    const std::string& name) {
  Align(nodes, times);
  std::vector<IncidentFault> faults = FaultsOf(nodes);
  std::erase_if(faults, [whole_ns = WholeSince(nodes)](const IncidentFault& fault) {
    return fault.at_ns < whole_ns;
  });
  size_t first = faults.empty() ? 0 : faults.size() - 1;
  while (first > 0 && faults[first].at_ns - faults[first - 1].at_ns < kApartNs) --first;
  faults.erase(faults.begin(), faults.begin() + static_cast<std::ptrdiff_t>(first));
  const View* const view = ViewAt(nodes, faults.empty() ? INT64_MAX : faults[0].at_ns);
  if (view == nullptr || ShardsOf(*view).empty()) return {};
  IncidentScenario scenario{.text = Writer(nodes, times, *view).Text(name, faults),
                            .begin_ns = faults.empty() ? INT64_MAX : faults[0].at_ns};
  scenario.synchronous = std::ranges::any_of(nodes, &cluster::SyncOptions::on, &RecordedNode::sync);
  MeasureOutage(nodes, ShardsOf(*view), faults, scenario);
  return scenario;
}

}  // namespace norn::scenarios
