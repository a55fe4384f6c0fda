#include "scenarios/tools/explore/scenario_draw.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <iterator>
#include <string>
#include <utility>

#include "engine/config/node_timeout.h"
#include "scenarios/testbed/nodes/server.h"
#include "scenarios/testbed/spec/drill_rows.h"
#include "scenarios/testbed/spec/steps.h"
#include "scenarios/testbed/spec/story_options.h"
#include "scenarios/tools/explore/blind_draw.h"
#include "scenarios/tools/explore/duration_draw.h"
#include "scenarios/tools/explore/exact_draw.h"
#include "scenarios/tools/explore/fault_patterns.h"
#include "scenarios/tools/explore/features.h"
#include "scenarios/tools/explore/plan_draw.h"
#include "scenarios/tools/explore/release_faults.h"
#include "scenarios/tools/explore/settings.h"
#include "scenarios/tools/explore/step_draw.h"
#include "sim/seed.h"

namespace norn::scenarios {
namespace {

// ---- deployments, as settings of settings.h ----

constexpr std::string_view kWitnessShard = "cluster.shards=1 cluster.replicas=2 drill.witness=true";
constexpr std::string_view kThreeNodeShards =
    "cluster.shards=1 cluster.replicas=2 drill.witness=true|false";
// Each shard has a replica, and the cluster at least three nodes.
constexpr std::string_view kFailoverClusters =
    "cluster.shards=1 cluster.replicas=2 drill.witness=true ; "
    "cluster.shards=1 cluster.replicas=2|2|4 ; "
    "cluster.shards=2 cluster.replicas=1|2 ; "
    "cluster.shards=2|3|3 cluster.replicas=1";
constexpr std::string_view kAnyCluster =
    "cluster.shards=1|2|2|3|3|3|4 cluster.replicas=0|1|1|1|1|2|2";

constexpr std::string_view kAsynchronous =
    "save= appendonly=no ; save=3600~1|1~1|1~1|1~1 appendonly=no ; save=1~1 appendonly=no ; "
    "appendonly=yes ; appendonly=yes appendfsync=always";
constexpr std::string_view kSynchronous =
    "target-sync-replicas=1|1|-1 min-sync-replicas=|||1 sync-unclean-recovery=|yes";

Range Exactly(int64_t value) { return {value, value}; }

Duration NodeTimeoutOf(const Scenario& scenario) {
  return Duration::Nanos(scenario.cluster.node_timeout_ns.low);
}

void DrawCluster(std::string_view layouts, Prng& prng, Scenario* scenario) {
  ApplySettings(layouts, prng, scenario);
  ApplySettings("cluster.node_timeout=500ms|500ms|700ms|1500ms", prng, scenario);
  if (scenario->cluster.shards.low == 1)
    ApplySettings("cluster-single-shard=|yes|yes", prng, scenario);
}

// Two thirds of the clusters have synchronous replication and an AOF, and so may lose nothing.
void DrawDurability(Prng& prng, Scenario* scenario) {
  const uint64_t twelfths = prng.Below(12);
  const bool has_replicas = scenario->cluster.enabled() && scenario->cluster.replicas.low > 0;
  if (twelfths < 5) return ApplySettings("appendonly=default", prng, scenario);
  ApplySettings(twelfths < 8 ? "appendonly=yes appendfsync=|always" : kAsynchronous, prng,
                scenario);
  if (twelfths < 9 && has_replicas) ApplySettings(kSynchronous, prng, scenario);
}

// ---- plans ----

// One pattern or two that overlap, and now and then a step of any kind in between.
void DrawPatternSteps(PatternGroup group, Prng& prng, Scenario* scenario) {
  PatternContext context{.group = group,
                         .layout = {static_cast<size_t>(scenario->cluster.shards.low),
                                    static_cast<size_t>(scenario->cluster.replicas.low)},
                         .has_witness = scenario->drill.witness,
                         .node_timeout = NodeTimeoutOf(*scenario)};
  std::vector<ScriptStep> steps = DrawFaultPattern(
      context, DrawSpan(prng, Duration::Millis(200), Duration::Millis(1500)), prng);
  // The survivors of a forced recovery have other roles than the patterns expect.
  const bool adds_steps = group != PatternGroup::kForcedRecovery;
  context.group = PatternGroup::kFailover;
  if (adds_steps && prng.OneIn(3)) {
    const Duration start =
        steps.back().at + DrawSpan(prng, Duration::Millis(10), context.node_timeout * 4);
    std::ranges::copy(DrawFaultPattern(context, start, prng), std::back_inserter(steps));
  }
  scenario->duration_ns = (steps.back().at + context.node_timeout * 3).ns;
  StepDrawer drawer(*scenario, prng);
  if (adds_steps && prng.OneIn(3))
    steps.push_back(drawer.DrawStep(drawer.DrawKind(), drawer.DrawTimeNear(steps)));
  AddSteps(steps, scenario);
}

void DrawFailoverPatterns(Prng& prng, Scenario* scenario) {
  DrawCluster(kFailoverClusters, prng, scenario);
  DrawDurability(prng, scenario);
  // A single shard has the short default, whose patterns fit into a run. Beside 0.7.0 it is the same.
  const bool has_default_timeout = !OptionOf(*scenario, "cluster-single-shard").empty();
  if (has_default_timeout)
    scenario->cluster.node_timeout_ns = Exactly(Duration::Millis(config::kShortNodeTimeoutMs).ns);
  DrawPatternSteps(PatternGroup::kFailover, prng, scenario);
  if (!has_default_timeout) return;
  // A scenario names its timeout once.
  SetOption(std::string(kNodeTimeoutOption), std::string(kUnsetNodeTimeout),
            &scenario->node.options);
  scenario->cluster.node_timeout_ns = Scenario().cluster.node_timeout_ns;
}

void DrawCrashLoop(Prng& prng, Scenario* scenario) {
  DrawCluster(kFailoverClusters, prng, scenario);
  // The members of an in-sync set wait for no load, so most of these are asynchronous.
  ApplySettings(
      "appendonly=default ; save=3600~1|1~1|1~1 appendonly=no ; appendonly=yes appendfsync=|always",
      prng, scenario);
  DrawPatternSteps(PatternGroup::kCrashLoop, prng, scenario);
}

void DrawCache(Prng& prng, Scenario* scenario) {
  DrawCluster(kFailoverClusters, prng, scenario);
  ApplySettings("cluster-replica-validity-factor=||0", prng, scenario);
  ApplySettings(prng.OneIn(8) ? kAsynchronous : "appendonly=no", prng, scenario);
  DrawPatternSteps(PatternGroup::kCache, prng, scenario);
}

void DrawFirewall(Prng& prng, Scenario* scenario) {
  DrawCluster(kFailoverClusters, prng, scenario);
  DrawDurability(prng, scenario);
  ApplySettings("cluster.node_timeout=2s", prng, scenario);
  DrawPatternSteps(PatternGroup::kFirewall, prng, scenario);
}

void DrawForcedRecovery(Prng& prng, Scenario* scenario) {
  DrawCluster(kFailoverClusters, prng, scenario);
  DrawDurability(prng, scenario);
  DrawPatternSteps(PatternGroup::kForcedRecovery, prng, scenario);
}

void DrawBlind(Prng& prng, Scenario* scenario) {
  DrawCluster(kThreeNodeShards, prng, scenario);
  DrawDurability(prng, scenario);
  scenario->node.threads = {1, 2};
  const std::vector<ScriptStep> steps =
      DrawBlindSequence(NodeTimeoutOf(*scenario), scenario->drill.witness, prng);
  scenario->duration_ns = (steps.back().at + NodeTimeoutOf(*scenario) * 3).ns;
  AddSteps(steps, scenario);
}

void DrawBursts(Prng& prng, Scenario* scenario) {
  const uint64_t sixths = prng.Below(6);
  if (sixths == 0 && !scenario->HasReleases()) {
    ApplySettings("node.replicas=0|1|2", prng, scenario);
  } else {
    DrawCluster(sixths == 1 ? kWitnessShard : kAnyCluster, prng, scenario);
  }
  DrawDurability(prng, scenario);
  AddSteps(StepDrawer(*scenario, prng).DrawBursts(), scenario);
}

void DrawPlannedSteps(Prng& prng, Scenario* scenario) {
  DrawCluster(prng.OneIn(3) ? kThreeNodeShards : "cluster.shards=2|3|3|4 cluster.replicas=0|1|1|2",
              prng, scenario);
  DrawDurability(prng, scenario);
  ApplySettings("endpoint-port=6380", prng, scenario);
  AddSteps(StepDrawer(*scenario, prng, true).DrawBursts(), scenario);
}

// Memory is plentiful and the threshold low, so that a provider in trouble causes no OOM. Each new controller waits 30 s again before
// it gives a retired node a role. A forgotten node that returns waits for cluster-blacklist-ttl.
constexpr std::string_view kFleetSettings =
    "cluster.shards=1|2 cluster.replicas=0|1|1|1|1|2 cluster.node_timeout=700ms|1500ms "
    "clients.count=2|3|4 fleet.arrival=0s..200ms|0s..2s fleet.rest_within=120s "
    "fleet.founds=|||true maxmemory=16mb elastic-grow-memory=10 elastic-shrink-after=2 "
    "elastic-replace-after=2|4|120 cluster-blacklist-ttl=3 "
    "cluster-secret=the~secret~of~this~scenario";

// Adds a load that rises, and mostly falls again.
void DrawFleetLoad(Prng& prng, Scenario* scenario) {
  const bool bytes = prng.OneIn(2);
  const auto change = [&](Duration at, int64_t tenths_of_shard) {
    AddSteps({{.at = at,
               .act = bytes ? Act::kFill : Act::kWork,
               .lasts = DrawSpan(prng, Duration::Millis(100), Duration::Seconds(2)),
               .words = {bytes ? fmt::format("{}kb", tenths_of_shard * 120)
                               : std::to_string(tenths_of_shard * 6)}}},
             scenario);
  };
  change(Duration(), prng.Between(12, 25));
  if (prng.OneIn(3)) return;
  // Executor time is measured for three seconds before it counts.
  const int64_t tenths = prng.Between(0, 3);
  change(Duration::Millis(prng.Between(3000, 6000) + (bytes ? 0 : 3000)), tenths);
}

template <bool kOnlyPlanned>
void DrawFleet(Prng& prng, Scenario* scenario) {
  ApplySettings(kFleetSettings, prng, scenario);
  DrawDurability(prng, scenario);
  if (kOnlyPlanned) ApplySettings("endpoint-port=6380", prng, scenario);
  const int64_t replicas = scenario->cluster.replicas.low;
  scenario->fleet.machines = 3 * (1 + replicas) + 12;
  scenario->fleet.link_bytes_per_second = 1'000'000;
  ApplySettings(fmt::format("elastic-shards=1..3|1..3|1..3|{}..3 elastic-replicas={}",
                            scenario->cluster.shards.low, replicas),
                prng, scenario);
  scenario->duration_ns = Duration::Millis(prng.Between(7000, 11'000)).ns;
  DrawFleetLoad(prng, scenario);
  AddSteps(StepDrawer(*scenario, prng, kOnlyPlanned).DrawBursts(), scenario);
}

void DrawPhasedWorkload(Prng& prng, Scenario* scenario) {
  const auto has_phases = [](const WorkloadRow& row) { return row.make != nullptr; };
  *scenario = DrawPlannedScenario(*scenario, *DrawWorkload(prng, has_phases), prng);
}

// One seed in this many draws an exclusive workload.
constexpr uint64_t kExclusiveOneIn = 4;

// Half of the seeds take the rows in turn, and half by their weights.
void DrawExclusiveWorkload(Prng& prng, Scenario* scenario) {
  const auto is_exclusive = [](const WorkloadRow& row) { return row.exclusive != nullptr; };
  std::vector<const WorkloadRow*> rows;
  for (const WorkloadRow& row : WorkloadTable()) {
    if (is_exclusive(row) && row.weight > 0) rows.push_back(&row);
  }
  const uint64_t turn = static_cast<uint64_t>(scenario->seed) / kExclusiveOneIn;
  const WorkloadRow* const row =
      turn % 2 == 0 ? rows[turn / 2 % rows.size()] : DrawWorkload(prng, is_exclusive);
  *scenario = DrawPlannedScenario(*scenario, *row, prng);
}

// With which engines a plan is drawn.
enum class Engines : uint8_t {
  kOwn,    // it describes this release
  kMixed,  // also beside the last one
  kAny,    // also for `--release`
};

struct Plan {
  std::string_view name;
  int weight;
  void (*draw)(Prng&, Scenario*);  // the deployment and its faults
  Needs allows;
  Engines engines = Engines::kOwn;
};

constexpr Needs kFixedSteps = needs::kSteps | needs::kOneMajority;
constexpr Needs kPlannedSteps = kFixedSteps | needs::kMoreOrders;
constexpr Needs kAnySteps = kPlannedSteps | needs::kMoreFaults;

constexpr Plan kExclusivePlan = {"exclusive", 0, DrawExclusiveWorkload, needs::kNothing};
constexpr auto kPlans = std::to_array<Plan>({
    {"exact", 44, DrawExactRun, kFixedSteps, Engines::kMixed},
    {"failover", 42, DrawFailoverPatterns, kAnySteps, Engines::kAny},
    {"blind", 22, DrawBlind, kAnySteps, Engines::kAny},
    {"bursts", 44, DrawBursts, kAnySteps, Engines::kAny},
    {"planned", 6, DrawPlannedSteps, kPlannedSteps, Engines::kAny},
    {"crash-loop", 6, DrawCrashLoop, kAnySteps},
    {"cache", 6, DrawCache, kAnySteps},
    {"firewall", 5, DrawFirewall, kAnySteps},
    {"forced-recovery", 6, DrawForcedRecovery, needs::kSteps},
    {"fleet", 3, DrawFleet<false>, kAnySteps, Engines::kAny},
    {"planned-fleet", 1, DrawFleet<true>, kPlannedSteps, Engines::kAny},
    {"phases", 15, DrawPhasedWorkload, needs::kNothing},
});

// The share of the seeds that may mix this release with the last one, and do: a quarter of all.
constexpr uint64_t kMixedPercent = 41;

const Plan& PlanOf(uint64_t seed, std::string_view release) {
  if (release.empty() && seed % kExclusiveOneIn == 1) return kExclusivePlan;
  Prng prng = sim::PrngFor(seed, "plan");
  const Plan* drawn = nullptr;
  int64_t total = 0;
  for (const Plan& plan : kPlans) {
    if (!release.empty() && plan.engines != Engines::kAny) continue;
    total += plan.weight;
    if (prng.Between(1, total) <= plan.weight) drawn = &plan;
  }
  return *drawn;
}

}  // namespace

DrawnScenario DrawScenario(uint64_t seed, std::string_view release) {
  const Plan& plan = PlanOf(seed, release);
  Prng prng = sim::PrngFor(seed, "deployment and faults");
  Scenario scenario;
  scenario.name = fmt::format("explored_{}", seed);
  scenario.description = "drawn by norn-sim explore";
  scenario.seed = static_cast<int64_t>(seed);
  scenario.judges_all = true;
  const std::string releases = MixesReleases(seed, release)
                                   ? fmt::format("{} {}", kLastRelease, kThisRelease)
                                   : std::string(release);
  if (!releases.empty()) SetOption(std::string(kReleaseOption), releases, &scenario.node.options);
  if ((plan.allows & needs::kSteps) != 0) {
    scenario.drill.kind = "script";
    scenario.drill.events_max = kExploredEventsMax;
  }
  // An exact run has the defaults instead.
  if ((plan.allows & needs::kSteps) != 0 && plan.draw != DrawExactRun) {
    ApplySettings("clients.count=2 repl-diskless-sync-delay=0", prng, &scenario);
    scenario.duration_ns = Duration::Millis(prng.Between(2000, 4000)).ns;
    if (prng.OneIn(3))
      scenario.network.latency_ns =
          Exactly(DrawSpan(prng, Duration::Micros(300), Duration::Millis(8)).ns);
  }
  plan.draw(prng, &scenario);
  scenario.clients.varied = true;
  std::vector<std::string_view> features = DrawFeatures(plan.allows, &scenario);
  scenario = WithoutKnownFaults(std::move(scenario));
  CompleteScript(&scenario);
  DrawDurations(sim::PrngFor(seed, "durations"), &scenario);
  return {std::move(scenario), plan.name, std::move(features)};
}

bool MixesReleases(uint64_t seed, std::string_view release) {
  return release.empty() && PlanOf(seed, release).engines != Engines::kOwn &&
         sim::PrngFor(seed, "releases").Below(100) < kMixedPercent;
}

}  // namespace norn::scenarios
