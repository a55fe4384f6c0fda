#include "engine/elastic/fleet.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>

#include "engine/base/plant.h"

namespace norn::elastic {
namespace {

// The size may have fallen and risen again, and a node that the provider is ending must get no role.
constexpr Duration kRetiredGrace = Duration::Seconds(30);
// Longer than the controller pauses after a request that the provider has refused.
constexpr Duration kRenewalTurn = Duration::Seconds(5);
constexpr uint32_t kHolesMin = 3;

using ByNumber = std::map<uint32_t, const NodeFacts*>;

// Of two nodes with one number, the one that runs counts.
ByNumber NumberedNodes(const Round& round) {
  ByNumber nodes;
  for (const NodeFacts& node : round.survey.nodes) {
    if (!node.number) continue;
    const NodeFacts*& place = nodes[*node.number];
    if (place == nullptr || place->away) place = &node;
  }
  return nodes;
}

bool IsRetired(const NodeFacts& node) { return node.report && node.report->duty == Duty::kRetired; }

bool IsRetiredNow(const Round& round, const NodeFacts& node) {
  return IsRetired(node) && node.report->retired_at == round.survey.fleet->version;
}

enum class Prospect : uint8_t { kThere, kComing, kHole };

// `node`: null if none has that number.
Prospect ProspectOf(Round& round, const NodeFacts* node, uint32_t number) {
  const FleetFacts& fleet = *round.survey.fleet;
  if (number >= fleet.size) return Prospect::kComing;
  if (node != nullptr && (round.IsDrained(*node) || IsRetiredNow(round, *node))) {
    return Prospect::kHole;
  }
  if (node != nullptr && !node->away && round.IsInShard(*node)) return Prospect::kThere;
  if (node != nullptr && node->report) {
    const Report& report = *node->report;
    if (report.duty == Duty::kFixed || report.manual) return Prospect::kHole;
    if (report.enabled && !report.has_keys && !IsRetired(*node)) return Prospect::kThere;
  }
  const Duration away = node != nullptr ? node->away.value_or(Duration{}) : Duration{};
  const Duration missed = round.timers.Held(fmt::format("node {} is missed", number), away);
  return missed >= round.goals().replace_after ? Prospect::kHole : Prospect::kComing;
}

class Prospects {
 public:
  explicit Prospects(Round& round) : nodes_least_(round.goals().nodes_least) {
    const ByNumber nodes = NumberedNodes(round);
    for (uint32_t number = 0; number < round.survey.fleet->size; ++number) {
      const auto found = nodes.find(number);
      all_.push_back(ProspectOf(round, found == nodes.end() ? nullptr : found->second, number));
      if (found == nodes.end() && all_.back() == Prospect::kComing) coming_below_ = number + 1;
      if (found != nodes.end() && !found->second->away) running_below_ = number + 1;
    }
    for (const NodeFacts& node : round.survey.nodes) {
      const bool holds_data = node.report
                                  ? node.report->duty != Duty::kFixed && node.report->enabled
                                  : round.IsInShard(node);
      outside_ += !node.number && holds_data && !round.IsLost(node) && !round.IsDrained(node);
    }
  }

  // F3.
  uint32_t SizeFor(uint32_t needed) const {
    uint32_t missing = needed - std::min(needed, outside_);
    const uint32_t size_max = std::max(missing, running_below_) + std::max(missing, kHolesMin);
    uint32_t size = 0;
    for (; missing > 0 && size < size_max; ++size) {
      missing -= size >= all_.size() || all_[size] != Prospect::kHole;
    }
    return std::max(size, nodes_least_);
  }

  // Returns one above the highest number whose node is expected and has not joined.
  uint32_t coming_below() const { return coming_below_; }

  uint32_t CountBelow(uint32_t size, Prospect prospect) const {
    const auto end = all_.begin() + std::min<ptrdiff_t>(size, std::ssize(all_));
    return static_cast<uint32_t>(std::count(all_.begin(), end, prospect));
  }

 private:
  const uint32_t nodes_least_;
  std::vector<Prospect> all_;  // by number
  uint32_t outside_ = 0;
  uint32_t coming_below_ = 0;
  uint32_t running_below_ = 0;
};

// Another party may have lowered the size past a node that holds data.
uint32_t SizeOfData(const Round& round) {
  uint32_t size = 0;
  for (const Shard& shard : round.shards) {
    for (const NodeFacts* node : shard.nodes()) {
      const bool needed = node == shard.primary || !node->away;
      if (needed && node->number) size = std::max(size, *node->number + 1);
    }
  }
  return size;
}

// A node's time runs from when fewer shards would have done, so it is released as soon as its shard is empty.
void FindExcess(Round& round, uint32_t size_now, uint32_t size_shrunk) {
  const ByNumber nodes = NumberedNodes(round);
  const Duration due = round.goals().shrink_after;
  uint32_t from = round.survey.fleet->size;
  for (uint32_t number = from; number-- > std::min(size_now, size_shrunk);) {
    const auto found = nodes.find(number);
    const bool retired = found != nodes.end() && IsRetiredNow(round, *found->second);
    const Duration held =
        round.timers.Held(fmt::format("node {} is not needed", number), retired ? due : Duration{});
    if (number < size_now || number + 1 != from) continue;
    if (held >= due) {
      from = number;
    } else {
      round.Say(State::kWaiting,
                fmt::format("releasing {} in {} s", Counted(from - size_now, "node"),
                            SecondsLeft(held, due)));
    }
  }
  round.excess_from = from;
}

// F2.
void FreeRetired(Round& round) {
  for (const NodeFacts* node : round.idle) {
    if (!IsRetired(*node) || round.IsExcess(*node) || IsRetiredNow(round, *node)) continue;
    // One that has restarted was ended already, and is back with its disk.
    if (node->report->restarted || round.timers.Held("retired " + node->id) >= kRetiredGrace) {
      round.Order(*node, {.kind = Step::Kind::kFree}, State::kHealing,
                  "is no longer retired: it is needed");
    } else {
      round.Say(State::kWaiting, fmt::format("{} may still be ended by the provider", node->name));
    }
  }
}

// Tells whether the provider may end the node once it is retired.
bool MayRetire(const Round& round, const NodeFacts& node) {
  if (!node.report || round.IsInShard(node) || round.HasStep(node)) return false;
  const Report& report = *node.report;
  const bool dutiless = report.duty == Duty::kNone || report.duty == Duty::kRetired;
  return dutiless && report.enabled && !report.has_keys;
}

// F4. Requires: the set is too small. Not every provider takes the same size for a change, and not every one allows a lower size, so
// the two requests take turns.
void RenewVersion(Round& round) {
  const FleetFacts& fleet = *round.survey.fleet;
  const NodeFacts* highest = nullptr;
  for (const auto& [number, node] : NumberedNodes(round)) {
    if (number < fleet.size && IsRetiredNow(round, *node)) highest = node;
  }
  if (highest == nullptr) return;
  const Duration held = round.timers.Held("a retired node is needed");
  if (!fleet.refuses) return;
  const bool lowers = held.ns / kRenewalTurn.ns % 2 == 1 && *highest->number + 1 == fleet.size &&
                      MayRetire(round, *highest) && !highest->votes && round.whole;  // F1
  const uint32_t size = fleet.size - lowers;
  round.plan.resize = {size,
                       fmt::format("asking the provider for {}: it refuses more, and {} stays "
                                   "retired until the set changes",
                                   Counted(size, "node"), highest->name)};
}

}  // namespace

void SizeFleet(Round& round, const Demand& demand, ExtraNodes extra) {
  const auto shards = static_cast<uint32_t>(round.shards.size()) + demand.new_shards;
  const uint32_t needed = shards * round.shard_size() + extra.now;
  round.plan.figures.nodes_wanted = needed;
  if (!round.survey.fleet) return;
  const FleetFacts& fleet = *round.survey.fleet;
  const Prospects prospects(round);
  const uint32_t size = prospects.SizeFor(needed);
  round.expects_nodes =
      prospects.CountBelow(size, Prospect::kComing) > 0 || (size > fleet.size && !fleet.refuses);
  if (round.expects_nodes) round.Say(State::kWaiting, "the provider has yet to bring nodes");
  if (const uint32_t raised = std::max(size, SizeOfData(round)); raised > fleet.size) {
    const uint32_t holes = prospects.CountBelow(size, Prospect::kHole);
    const std::string why = raised > size ? "a node above the size holds data"
                            : holes > 0
                                ? fmt::format("{} needed, and {} away or drained", needed, holes)
                                : fmt::format("that is what {} {}", Counted(shards, "shard"),
                                              shards == 1 ? "needs" : "need");
    round.plan.resize = {raised, fmt::format("asking the provider for {} instead of {}: {}",
                                             Counted(raised, "node"), fleet.size, why)};
    if (raised == size) RenewVersion(round);
  }
  round.excess_from = fleet.size;
  round.coming_below = prospects.coming_below();
  if (round.may_tidy) {
    FindExcess(round, size, prospects.SizeFor(demand.enough * round.shard_size() + extra.shrunk));
  }
  FreeRetired(round);
}

void ReleaseNodes(Round& round) {
  if (!round.survey.fleet || round.plan.resize || !round.whole) return;
  const FleetFacts& fleet = *round.survey.fleet;
  uint32_t size = *round.excess_from;
  for (const NodeFacts& node : round.survey.nodes) {
    if (!node.number || *node.number >= fleet.size || MayRetire(round, node)) continue;
    size = std::max(size, *node.number + 1);
  }
  if (round.coming_below > size) {  // F1: it cannot retire before it has joined
    size = round.coming_below;
    round.Say(State::kWaiting, "a node that is to be released has yet to join");
  }
  if (size >= fleet.size) return;
  bool ready = true;  // F1
  for (const NodeFacts& node : round.survey.nodes) {
    if (!node.number || *node.number < size || *node.number >= fleet.size) continue;
    if (node.votes) {
      round.Say(State::kShrinking, fmt::format("{} still has a vote", node.name));
    } else if (!IsRetiredNow(round, node)) {
      round.Order(node, {.kind = Step::Kind::kRetire, .version = fleet.version}, State::kShrinking,
                  "retires: it is not needed");
    }
    ready &= !node.votes && IsRetiredNow(round, node);
  }
  if (!ready) return;
  round.plan.resize = {
      size, fmt::format("releasing {}: {} are enough", Counted(fleet.size - size, "node"), size)};
  round.Say(fleet.refuses ? State::kWaiting : State::kShrinking, round.plan.resize->text);
}

void ForgetNodes(Round& round) {
  if (NORN_PLANTED("elastic-never-forget")) return;
  const auto consider = [&](const NodeFacts& node) {
    if (!node.away) return;
    const std::optional<FleetFacts>& fleet = round.survey.fleet;
    const bool released = fleet && node.number && *node.number >= fleet->size;
    if (!released && !round.IsLost(node)) {
      return round.Say(State::kWaiting,
                       fmt::format("{} is away, and is given up in {} s", node.name,
                                   SecondsLeft(*node.away, round.goals().replace_after)));
    }
    round.plan.forget.push_back(
        {node.id, fmt::format("forgetting {}: {}", node.name,
                              released ? "it was released" : "it stays away")});
    round.Say(released ? State::kShrinking : State::kHealing, round.plan.forget.back().text);
  };
  // While a shard has no primary, any node that is away may be the one with its data.
  if (!round.whole) return;
  for (const Nodes* nodes : {&round.idle, &round.loose}) {
    for (const NodeFacts* node : *nodes) consider(*node);
  }
  for (const std::vector<Shard>* shards : {&round.shards, &round.empty}) {
    for (const Shard& shard : *shards) {
      for (const NodeFacts* node : shard.followers()) consider(*node);
    }
  }
}

}  // namespace norn::elastic
