#include "engine/elastic/round.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <tuple>
#include <utility>

#include "engine/base/check.h"

namespace norn::elastic {
namespace {

// Stands for no limit; sums and products of it stay finite.
constexpr double kBoundless = 1e30;
// An import that reaches maxmemory fails, and writes go on while it runs.
constexpr double kBrimShare = 0.92;

const std::string& PrimaryOf(const NodeFacts& node) {
  return node.report ? node.report->primary : node.primary;
}

uint32_t SlotCountOf(const NodeFacts& node) {
  return node.report ? CountSlots(node.report->slots) : node.slot_count;
}

}  // namespace

Nodes Shard::members() const {
  Nodes all = {primary};
  all.insert(all.end(), replicas.begin(), replicas.end());
  return all;
}

Nodes Shard::followers() const {
  Nodes all = replicas;
  all.insert(all.end(), readers.begin(), readers.end());
  return all;
}

Nodes Shard::nodes() const {
  Nodes all = members();
  all.insert(all.end(), readers.begin(), readers.end());
  return all;
}

bool Shard::IsCalm() const {
  const auto keeps_up = [](const NodeFacts* node) { return node->away || node->report->in_step; };
  return sure && !moving && !report().open_slot && report().setback.empty() &&
         std::ranges::all_of(followers(), keeps_up);
}

Round::Round(const Survey& survey, Timers& timers) : survey(survey), timers(timers) {
  timers.BeginRound(survey.now);
  std::set<std::string> zones;
  std::set<std::string> hosts;
  for (const NodeFacts& node : survey.nodes) {
    if (!node.report) continue;
    may_tidy &= !node.report->manual;
    const bool holds_data = node.report->duty != Duty::kFixed && !IsDrained(node);
    any_may_lead_ |= holds_data && node.report->may_lead;
  }
  for (const NodeFacts& node : survey.nodes) {
    if (!node.report || node.report->duty == Duty::kFixed || IsDrained(node) || IsReadOnly(node))
      continue;
    if (!node.zone.empty()) zones.insert(node.zone);
    if (!node.host.empty()) hosts.insert(node.host);
  }
  zone_count = static_cast<uint32_t>(zones.size());
  host_count = static_cast<uint32_t>(hosts.size());
  Arrange();
}

void Round::Arrange() {
  Nodes by_rank;
  for (const NodeFacts& node : survey.nodes) by_rank.push_back(&node);
  // Names break ties, so that the same nodes get the same roles in each installation. Shorter ones go first: node-9, node-10.
  std::ranges::stable_sort(by_rank, {}, [](const NodeFacts* node) {
    return std::tuple(RankOf(*node), node->name.size(), std::string_view(node->name));
  });
  std::map<std::string, Nodes> replicas;  // by primary
  std::set<std::string> targets;
  for (const NodeFacts* node : by_rank) {
    if (!PrimaryOf(*node).empty()) replicas[PrimaryOf(*node)].push_back(node);
    if (node->report) targets.insert(node->report->targets.begin(), node->report->targets.end());
  }
  uint32_t slots = 0;
  for (const NodeFacts* node : by_rank) {
    if (!PrimaryOf(*node).empty()) continue;
    Shard shard{.primary = node, .slot_count = SlotCountOf(*node)};
    if (const auto entry = replicas.extract(node->id)) {
      for (const NodeFacts* one : entry.mapped())
        (IsReadOnly(*one) ? shard.readers : shard.replicas).push_back(one);
    }
    shard.moving = targets.contains(node->id) || (node->report && node->report->moving);
    const bool open = node->report && node->report->open_slot;
    if (open) {
      Say(State::kWaiting, fmt::format("slot {} is open on {}: complete its move (CLUSTER SETSLOT)",
                                       node->report->open_slot->value, node->name));
    }
    const bool serves = shard.slot_count > 0 || node->slot_count > 0 || shard.moving || open;
    if (!serves && shard.followers().empty()) {
      idle.push_back(node);
      continue;
    }
    Judge(shard, serves);
    slots += shard.slot_count;
    (serves ? shards : empty).push_back(std::move(shard));
  }
  for (const auto& [primary, nodes] : replicas)
    loose.insert(loose.end(), nodes.begin(), nodes.end());
  in_shards_.insert(loose.begin(), loose.end());
  if (slots == kSlotCount) return;
  whole = false;
  Say(State::kWaiting, fmt::format("the primaries own {} of {} slots", slots, kSlotCount));
}

void Round::Judge(Shard& shard, bool serves) {
  for (const NodeFacts* node : shard.nodes()) {
    in_shards_.insert(node);
    const std::optional<Report>& report = node->report;
    if (node->away && node != shard.primary) continue;
    std::string doubt;
    if (node->away) {
      doubt = serves ? "has failed, and no replica has taken over" : "has failed";
    } else if (!report) {
      doubt = node->silence.empty() ? "does not answer" : node->silence;
    } else if (!report->enabled) {
      doubt = "lacks the option elastic-shards";
    } else if (report->lacks_data) {
      doubt = "may lack its shard's data, and waits for a member that has it";
    } else if (report->failing_over) {
      doubt = "takes part in a failover";
    } else if (report->primary != node->primary || SlotCountOf(*node) != node->slot_count) {
      doubt = "has just changed its role or its slots";
    }
    if (doubt.empty()) continue;
    shard.sure = false;
    led &= !serves || !(node->away || (report && report->lacks_data));
    whole &= led && (!serves || report.has_value());
    Say(State::kWaiting, fmt::format("{} {}", node->name, doubt));
  }
}

bool Round::IsLost(const NodeFacts& node) const {
  return node.away && *node.away >= goals().replace_after;
}

bool Round::IsDrained(const NodeFacts& node) const {
  return std::ranges::any_of(
      goals().drain, [&](const std::string& name) { return name == node.id || name == node.name; });
}

bool Round::IsExcess(const NodeFacts& node) const {
  return node.number && excess_from && *node.number >= *excess_from;
}

uint32_t Round::CopiesOf(const Shard& shard) const {
  const auto copies = std::ranges::count_if(
      shard.replicas, [](const NodeFacts* node) { return node->report && node->report->in_step; });
  return std::min(static_cast<uint32_t>(copies), goals().replicas);
}

Use Round::MarkOf(const NodeFacts& node) const {
  CHECK(node.report.has_value());
  const Use& limit = node.report->limit;
  const bool heeds_load = limit.load > 0 && goals().grow_busy < 1;
  return {.bytes = limit.bytes > 0 ? limit.bytes * goals().grow_memory : kBoundless,
          .load = heeds_load ? limit.load * goals().grow_busy : kBoundless};
}

Use Round::BrimOf(const NodeFacts& node) const {
  CHECK(node.report.has_value());
  const double limit = node.report->limit.bytes;
  return {.bytes = limit > 0 ? limit * kBrimShare : kBoundless, .load = kBoundless};
}

double Round::PressureOf(const Shard& shard) const {
  return shard.report().used.ShareOf(MarkOf(*shard.primary));
}

void Round::Order(const NodeFacts& node, Step step, State state, const std::string& text) {
  CHECK(node.report.has_value());
  if (!stepped_.insert(&node).second) return;
  step.node = node.id;
  step.text = fmt::format("{} {}", node.name, text);
  Say(state, step.text);
  plan.steps.push_back(std::move(step));
}

void Round::Say(State state, std::string reason) {
  if (state < plan.state || (state == plan.state && !plan.reason.empty())) return;
  plan.state = state;
  plan.reason = std::move(reason);
}

bool Round::Weigh(const Shard& shard) {
  plan.weigh.insert(shard.primary->id);
  return shard.report().weights.has_value();
}

std::string Counted(uint64_t count, std::string_view noun) {
  return fmt::format("{} {}{}", count, noun, count == 1 ? "" : "s");
}

int64_t SecondsLeft(Duration held, Duration due) {
  return std::max<int64_t>(((due - held).millis() + 999) / 1000, 0);
}

}  // namespace norn::elastic
