#include "scenarios/tools/explore/step_draw.h"

#include <algorithm>
#include <array>
#include <optional>
#include <string>
#include <utility>

#include "engine/base/check.h"
#include "scenarios/testbed/operations/steps/orders.h"
#include "scenarios/testbed/operations/steps/stage.h"
#include "scenarios/testbed/run/fault_costs.h"
#include "scenarios/tools/explore/release_faults.h"
#include "scenarios/tools/explore/settings.h"

namespace norn::scenarios {
namespace {

struct ActWeight {
  Act act;
  int weight;
};

constexpr auto kActWeights = std::to_array<ActWeight>({
    {Act::kKill, 10},     {Act::kPower, 5},         {Act::kWipe, 4},     {Act::kTerm, 8},
    {Act::kShutdown, 5},  {Act::kPause, 6},         {Act::kIsolate, 8},  {Act::kCut, 6},
    {Act::kBlock, 3},     {Act::kSend, 36},         {Act::kSet, 8},      {Act::kSetAll, 6},
    {Act::kMove, 10},     {Act::kForget, 2},        {Act::kRestore, 3},  {Act::kRepair, 3},
    {Act::kReaddress, 2}, {Act::kSwap, 3},          {Act::kSlowDisk, 5}, {Act::kLag, 4},
    {Act::kSplit, 4},     {Act::kBlockExecutor, 5},
});
static_assert(kActWeights.size() + 2 == static_cast<size_t>(Act::kFault),
              "all before `fault`, except `rekey` and `switch`, which their features add");

constexpr std::array kLinkActs = {Act::kIsolate, Act::kCut, Act::kBlock, Act::kLag, Act::kSplit};

// Scenarios in which no client of an endpoint may see an error.
constexpr auto kPlannedActWeights = std::to_array<ActWeight>({
    {Act::kMove, 10},
    {Act::kSend, 20},
});

// No step in a scenario with the controller on needs an operator.
constexpr auto kFleetActWeights = std::to_array<ActWeight>({
    {Act::kKill, 10}, {Act::kPower, 5},    {Act::kWipe, 3},      {Act::kTerm, 8},
    {Act::kPause, 6}, {Act::kIsolate, 8},  {Act::kCut, 6},       {Act::kBlock, 3},
    {Act::kSend, 24}, {Act::kMove, 4},     {Act::kReaddress, 2}, {Act::kSlowDisk, 4},
    {Act::kLag, 4},   {Act::kSplit, 4},    {Act::kHeat, 4},      {Act::kProvider, 12},
    {Act::kLose, 6},  {Act::kBlackout, 6}, {Act::kShuffle, 3},   {Act::kTopple, 14},
});
constexpr auto kPlannedFleetActWeights = std::to_array<ActWeight>({
    {Act::kSend, 20},
    {Act::kMove, 4},
    {Act::kHeat, 4},
    {Act::kProvider, 10},
});
constexpr auto kFleetOrders = std::to_array<std::string_view>({
    "CLUSTER FAILOVER",
    "CLUSTER MIGRATESLOTS SLOTSRANGE $slot $slot NODE $id",
    "CLUSTER CANCELSLOTMIGRATIONS",
    "CLUSTER ELASTIC PAUSE|RESUME",
    "CLUSTER ELASTIC DRAIN|DRAIN|UNDRAIN shop-0|shop-1|shop-2",
    "CLUSTER ELASTIC SHARDS 1..1|1..3|2..3|3..3",
});

// Longer than costs.md lets a cluster wait that is able to serve, with the longest node timeout that is drawn.
constexpr Duration kOutlastsRecovery = Duration::Seconds(22);

// Some steps take no notice of the layout or the state, so that refusals are drawn too.
constexpr uint64_t kUnfitOneIn = 10;

constexpr std::string_view kShutdownForm = "|SAVE|NOSAVE |NOW |||FORCE |||SAFE|FAILOVER";

template <typename Rows>
const auto& PickWeighted(const Rows& rows, Prng& prng) {
  int64_t total = 0;
  for (const auto& row : rows) total += row.weight;
  int64_t left = prng.Between(1, total);
  return *std::ranges::find_if(rows, [&](const auto& row) { return (left -= row.weight) <= 0; });
}

ClusterLayout FirstLayoutOf(const Scenario& scenario) {
  if (!scenario.cluster.enabled()) return {};
  return {static_cast<size_t>(scenario.cluster.shards.low),
          static_cast<size_t>(scenario.cluster.replicas.low)};
}

}  // namespace

std::vector<const config::Row*> DrawnOptions(const Scenario& scenario) {
  std::vector<const config::Row*> options;
  for (const config::Row& row : config::OptionTable()) {
    const bool is_of_feature = row.name.starts_with("value-compression") ||
                               row.name == "debug-compress-all" || row.name == "key-groups";
    const bool is_known = !scenario.HasReleases() || !IsNewOption(row.name);
    if (is_known && !is_of_feature && !workloads::ValuesOf(row).empty()) options.push_back(&row);
  }
  return options;
}

void AddSteps(const std::vector<ScriptStep>& steps, Scenario* scenario) {
  std::vector<std::string>& lines = scenario->drill.steps;
  for (const ScriptStep& step : steps) lines.push_back(StepText(step));
  std::ranges::stable_sort(lines, {}, [](const std::string& line) { return ParseStep(line)->at; });
}

StepDrawer::StepDrawer(const Scenario& scenario, Prng& prng, bool only_planned)
    : scenario_(scenario),
      prng_(prng),
      only_planned_(only_planned),
      fleet_(scenario.fleet.enabled()),
      layout_(FirstLayoutOf(scenario)),
      nodes_(fleet_               ? 3 * (1 + layout_.replicas)
             : layout_.shards > 0 ? layout_.nodes()
                                  : 1 + static_cast<size_t>(scenario.node.replicas.low)) {}

StepDrawer::Kind StepDrawer::DrawFleetKind() {
  Kind kind{.act = only_planned_ ? PickWeighted(kPlannedFleetActWeights, prng_).act
                                 : PickWeighted(kFleetActWeights, prng_).act};
  if (kind.act == Act::kSend) kind.form = Pick(prng_, kFleetOrders);
  if (kind.act == Act::kHeat) kind.form = "0|40|90";
  if (kind.act == Act::kProvider || kind.act == Act::kTopple) {
    const std::string_view form = kActRows[static_cast<size_t>(kind.act)].form;
    kind.form = form.substr(form.rfind(' ') + 1);
  }
  return kind;
}

bool StepDrawer::FitsLayout(std::string_view order) const {
  const auto has = [order](std::string_view word) { return order.find(word) != order.npos; };
  if (layout_.shards == 0) return nodes_ > 1 || !(has("FAILOVER") || has("REPLICAOF"));
  if ((has("MIGRAT") || has("REPLICATE")) && layout_.shards < 2) return false;
  if (has("FORGET")) return layout_.nodes() > 2;
  return layout_.replicas > 0 || !(has("FAILOVER") || has("REPLICATE") || has("RESET"));
}

StepDrawer::Kind StepDrawer::DrawKind() {
  if (fleet_) return DrawFleetKind();
  const bool cluster = layout_.shards > 0;
  for (;;) {
    Kind kind{.act = only_planned_ ? PickWeighted(kPlannedActWeights, prng_).act
                                   : PickWeighted(kActWeights, prng_).act};
    if (kind.act == Act::kMove && layout_.shards < 2) continue;
    if (nodes_ == 1 && std::ranges::count(kLinkActs, kind.act) > 0) continue;
    const bool of_cluster =
        kind.act == Act::kForget || kind.act == Act::kReaddress || kind.act == Act::kSwap;
    if (of_cluster && !cluster) continue;
    if (kind.act == Act::kShutdown) kind.form = kShutdownForm;
    if (kind.act == Act::kSend) {
      const workloads::OrderForm& order = PickWeighted(workloads::OrderForms(), prng_);
      using enum workloads::OrderPlace;
      if (order.place == (cluster ? kNoCluster : kCluster)) continue;
      if (!FitsLayout(order.text) && (only_planned_ || !prng_.OneIn(kUnfitOneIn))) continue;
      if (only_planned_ && workloads::CostOfOrder(workloads::DrawForm(order.text, prng_, nodes_)) !=
                               cost::kHandOver) {
        continue;
      }
      kind.form = order.text;
    }
    if (kind.act == Act::kSet || kind.act == Act::kSetAll) kind.option = DrawOptionKind().option;
    return kind;
  }
}

StepDrawer::Kind StepDrawer::DrawOptionKind() {
  const std::vector<const config::Row*> options = DrawnOptions(scenario_);
  Kind kind{.act = prng_.OneIn(2) ? Act::kSet : Act::kSetAll};
  // Those that cost something meet more.
  for (int draw = 0; draw < 6; ++draw) {
    kind.option = Pick(prng_, options);
    if (workloads::CostOfOption(kind.option->name) != cost::kNothing) break;
  }
  return kind;
}

size_t StepDrawer::DrawNode() {
  for (const bool anywhere = layout_.shards == 0 || prng_.OneIn(3);;) {
    const auto node = static_cast<NodeNumber>(prng_.Below(nodes_));
    if (anywhere || node >= layout_.nodes() || layout_.ShardOf(node) == 0) return node;
  }
}

ScriptStep StepDrawer::DrawStep(const Kind& kind, Duration at) {
  const ActRow& row = kActRows[static_cast<size_t>(kind.act)];
  ScriptStep step{.at = at, .act = kind.act, .node = row.numbered ? DrawNode() : 0};
  if (kind.act == Act::kTopple) step.node = 1 + prng_.Below(2);
  step.live = !IsOfFleet(kind.act) && kind.act != Act::kSplit && !prng_.OneIn(kUnfitOneIn);
  if (row.other) step.other = DrawNode();
  if (row.other && step.other == step.node && nodes_ > 1) {
    step.other = (step.node + 1 + prng_.Below(nodes_ - 1)) % nodes_;
  }
  if (kind.act == Act::kBlockExecutor) step.other = prng_.Below(3);
  if (row.lasts) step.lasts = DrawSpan(prng_, Duration::Millis(1), Duration::Seconds(4));
  if (kind.act == Act::kMove) {
    step.other = prng_.Below(workloads::kScriptTags);
    // Mostly away from where the tag begins; else it may come back.
    const size_t shards = fleet_ ? nodes_ : layout_.shards;
    const size_t further = prng_.OneIn(5) ? 0 : 1 + prng_.Below(shards - 1);
    step.node = (step.other + further) % shards;
  }
  if (!kind.form.empty()) step.words = workloads::DrawForm(kind.form, prng_, nodes_);
  if (kind.option != nullptr) {
    step.words = {std::string(kind.option->name), Pick(prng_, workloads::ValuesOf(*kind.option))};
  }
  return step;
}

// Makes the step wait for a moment of the work that the step at `cause` sets off.
void StepDrawer::AimAtWorkOf(Duration cause, ScriptStep* step) {
  if (!step->live) return;
  const uint64_t kind = layout_.shards == 0 ? 0 : prng_.Below(scenario_.HasReleases() ? 3 : 5);
  step->at = cause;
  step->at_protocol_step = kind == 1 || kind == 2;
  step->at_marks = kind > 2;
  step->moments = static_cast<size_t>(prng_.Between(1, step->at_protocol_step ? 40
                                                       : step->at_marks       ? 3
                                                                              : 6));
  if (kind > 0) step->node = 0;  // the node whose moment it is
}

// The nodes that fail with the step's own: mostly none, else its zone, its shard, the primaries, or all.
std::vector<size_t> StepDrawer::DrawFellows(const ScriptStep& step) {
  const bool ends = step.act == Act::kKill || step.act == Act::kPower || step.act == Act::kTerm;
  uint64_t group = ends && layout_.shards > 0 ? prng_.Below(24) : 4;
  if (ends && step.at_marks && prng_.OneIn(2)) group = 3;
  if (step.moments > 0 && !step.at_marks) group = 4;
  const auto shard = [this](size_t node) { return layout_.ShardOf(static_cast<NodeNumber>(node)); };
  std::vector<size_t> fellows;
  for (size_t node = 0; group < 4 && node < nodes_; ++node) {
    const std::array<bool, 4> is_of = {node % kScriptZones == step.node % kScriptZones,
                                       shard(node) == shard(step.node), node < layout_.shards,
                                       true};
    if (node != step.node && is_of[group]) fellows.push_back(node);
  }
  return fellows;
}

Duration StepDrawer::DrawTimeNear(std::span<const ScriptStep> steps) {
  CHECK(!steps.empty());
  const ScriptStep& step = Pick(prng_, steps);
  const bool at_end = step.lasts != kForever && prng_.OneIn(4);
  const Duration at = at_end ? step.at + step.lasts : step.at;
  const Duration apart = DrawSpan(prng_, Duration::Micros(5), Duration::Millis(300));
  return prng_.OneIn(3) && apart < at ? at - apart : at + apart;
}

ScriptStep StepDrawer::DrawInjectedFault(FaultGroups groups, std::span<const ScriptStep> steps) {
  std::vector<FaultKind> kinds;
  for (const workloads::FaultCost& row : workloads::kFaultCosts) {
    const bool needs_operator = (row.costs & (cost::kRuin | cost::kMending)) != 0;
    if (!needs_operator && row.scope != workloads::FaultScope::kStep &&
        (GroupOfFault(row.kind) & groups) != 0)
      kinds.push_back(row.kind);
  }
  ScriptStep step = DrawStep({.act = Act::kFault}, DrawTimeNear(steps));
  step.fault = Pick(prng_, kinds);
  if (prng_.OneIn(3)) AimAtWorkOf(Pick(prng_, steps).at, &step);
  return step;
}

// The cluster must recover while this fault lasts. One that never ends is the cheaper, because the run need not wait for it.
ScriptStep StepDrawer::DrawLongFault(std::span<const ScriptStep> steps) {
  const bool endless = !fleet_ && !prng_.OneIn(5);
  const Act act =
      endless ? Pick(prng_, std::array{Act::kKill, Act::kKill, Act::kPower, Act::kTerm})
              : Pick(prng_, std::array{Act::kKill, Act::kPause, Act::kIsolate, Act::kSplit});
  ScriptStep step = DrawStep({.act = act}, DrawTimeNear(steps));
  if (!prng_.OneIn(3)) step.node = prng_.Below(layout_.shards);
  if (prng_.OneIn(4)) AimAtWorkOf(Pick(prng_, steps).at, &step);
  step.lasts = endless ? kForever : kOutlastsRecovery;
  return step;
}

std::vector<ScriptStep> StepDrawer::DrawBursts() {
  std::vector<Kind> kinds(static_cast<size_t>(prng_.Between(2, 5)));
  for (Kind& kind : kinds) kind = DrawKind();
  std::vector<ScriptStep> steps;
  for (int64_t bursts = prng_.Between(1, 3); bursts > 0; --bursts) {
    Duration at = Duration::Millis(prng_.Between(300, scenario_.duration_ns / 1'000'000 - 1000));
    std::optional<Duration> cause;
    for (int64_t count = prng_.Between(2, 4); count > 0; --count) {
      ScriptStep step = DrawStep(Pick(prng_, kinds), at);
      if (cause && prng_.OneIn(2)) AimAtWorkOf(*cause, &step);
      cause = step.at;
      const std::vector<size_t> fellows = DrawFellows(step);
      // A group that fails at a fixed time is of fixed nodes.
      step.live &= fellows.empty() || step.at_marks;
      steps.push_back(step);
      for (const size_t fellow : fellows) {
        step.node = fellow;
        if (!prng_.OneIn(4))
          step.lasts = DrawSpan(prng_, Duration::Millis(1), Duration::Seconds(4));
        steps.push_back(step);
      }
      at = at + DrawSpan(prng_, Duration::Micros(5), Duration::Seconds(1));
    }
  }
  if (!only_planned_) {
    for (int64_t count = prng_.OneIn(3) ? prng_.Between(1, 3) : 0; count > 0; --count)
      steps.push_back(DrawInjectedFault(~FaultGroups{0}, steps));
    const bool may_fail_over = layout_.replicas > 0 && layout_.nodes() >= 3;
    if (may_fail_over && prng_.OneIn(fleet_ ? 8 : 2)) steps.push_back(DrawLongFault(steps));
  }
  return steps;
}

}  // namespace norn::scenarios
