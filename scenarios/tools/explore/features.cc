#include "scenarios/tools/explore/features.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <string>
#include <utility>

#include "engine/base/knob.h"
#include "engine/config/table.h"
#include "scenarios/testbed/nodes/durability_options.h"
#include "scenarios/testbed/operations/steps/orders.h"
#include "scenarios/testbed/spec/exact_run.h"
#include "scenarios/testbed/spec/steps.h"
#include "scenarios/tools/explore/settings.h"
#include "scenarios/tools/explore/step_draw.h"
#include "sim/seed.h"

namespace norn::scenarios {
namespace {

// The probability of each feature, in sixths.
constexpr std::array<int64_t, 4> kFeatureSixths = {0, 1, 2, 3};

// Each concurrent workload is a client for the whole run, so more would multiply the cost of a seed.
constexpr size_t kDrawnWatchersMax = 3;

// Workloads that write strings, and neither fill memory nor compare sizes. "": those with phases.
constexpr auto kWorkloadsOfAnyValues = std::to_array<std::string_view>(
    {"", "script", "big_slots", "big_values", "caches", "contention", "damaged_files", "hot_keys",
     "hot_slot", "log_switches", "long_reads", "metering", "parallel_apply", "typed_slots",
     "undeclared_keys"});

std::vector<ScriptStep> StepsOf(const Scenario& scenario) {
  std::vector<ScriptStep> steps;
  for (const std::string& line : scenario.drill.steps) steps.push_back(ParseStep(line).value());
  return steps;
}

bool HasAct(const Scenario& scenario, Act act) {
  return std::ranges::count(StepsOf(scenario), act, &ScriptStep::act) > 0;
}

Needs NeedsMetBy(const Scenario& scenario) {
  using namespace needs;
  const auto has = [&scenario](std::string_view name) { return !OptionOf(scenario, name).empty(); };
  const auto given = [](bool is_met, Needs need) { return is_met ? need : kNothing; };
  const bool cluster = scenario.cluster.enabled();
  const bool fleet = scenario.fleet.enabled();
  const bool replicas = (cluster ? scenario.cluster.replicas : scenario.node.replicas).low > 0;
  const std::string log = OptionOf(scenario, "appendonly");
  const bool takes_any_values =
      has("key-groups") || std::ranges::count(kWorkloadsOfAnyValues, scenario.drill.kind) > 0;
  return (cluster ? kCluster : kStandalone) | (scenario.HasReleases() ? kReleases : kOwnEngine) |
         given(cluster && replicas && IsAlwaysSynchronous(scenario), kSynchronous) |
         given(has("endpoint-port") || scenario.drill.proxies.high > 0, kEndpoints) |
         given(has("sentinel-port") || has("sentinel-tls-port"), kSentinel) |
         given(!has("tls-port"), kPlaintext) | given(!fleet, kFixedNodes) |
         given(HasAct(scenario, Act::kMove), kKeyMove) |
         given(scenario.network.latency_ns.high < Duration::Micros(300).ns, kLowLatency) |
         given(!fleet && takes_any_values, kAnyValues) | given(replicas, kReplicas) |
         given(scenario.cluster.shards.low > 1, kShards) |
         given(OptionOf(scenario, "cluster-single-shard") == "yes", kSingleShard) |
         given(scenario.node.threads.high > 1, kThreads) |
         given(log == "yes" || (log == kRealDefaults && !scenario.HasReleases()), kLog) |
         given(std::ranges::none_of(StepsOf(scenario), &ScriptStep::at_protocol_step), kOpenBus);
}

// ---- steps ----

// Adds `count` steps, each of one of the kinds, and near a step of the scenario. Half of them choose that step's node.
void AddStepsNear(std::initializer_list<StepDrawer::Kind> kinds, int64_t count, Prng& prng,
                  Scenario* scenario) {
  const std::vector<ScriptStep> others = StepsOf(*scenario);
  StepDrawer drawer(*scenario, prng);
  std::vector<ScriptStep> steps;
  for (; count > 0; --count) {
    const ScriptStep other = Pick(prng, others);
    ScriptStep step =
        drawer.DrawStep(Pick(prng, std::span(kinds)), drawer.DrawTimeNear({&other, 1}));
    if (prng.OneIn(2)) step.node = other.node;
    step.live = true;
    steps.push_back(std::move(step));
  }
  AddSteps(steps, scenario);
}

void AddSaves(Needs /*plan*/, Prng& prng, Scenario* scenario) {
  const std::string_view form = (NeedsMetBy(*scenario) & needs::kLog) != 0
                                    ? "BGREWRITEAOF|BGREWRITEAOF|BGREWRITEAOF|BGSAVE"
                                    : "BGSAVE|BGSAVE|BGSAVE|SAVE";
  AddStepsNear({{Act::kSend, form}}, prng.Between(3, 10), prng, scenario);
}

void AddFailovers(Needs /*plan*/, Prng& prng, Scenario* scenario) {
  const std::string_view form = scenario->cluster.enabled() ? "CLUSTER FAILOVER" : "FAILOVER";
  AddStepsNear({{Act::kSend, form}}, prng.Between(2, 5), prng, scenario);
}

void AddSlotMoves(Needs /*plan*/, Prng& prng, Scenario* scenario) {
  AddStepsNear({{Act::kSend, "CLUSTER MIGRATESLOTS SLOTSRANGE $slot $slot NODE $id"}, {Act::kMove}},
               prng.Between(2, 5), prng, scenario);
}

void AddOptionChanges(Needs /*plan*/, Prng& prng, Scenario* scenario) {
  const StepDrawer::Kind kind = StepDrawer(*scenario, prng).DrawOptionKind();
  AddStepsNear({kind}, prng.Between(1, 2), prng, scenario);
}

// The nodes refuse writes, and under a volatile policy evict keys with a TTL.
void AddFullMemory(Needs /*plan*/, Prng& prng, Scenario* scenario) {
  AddStepsNear({{Act::kSet, "maxmemory 1"}, {Act::kSetAll, "maxmemory 1"}}, prng.Between(1, 2),
               prng, scenario);
}

// The data comes close to maxmemory, or a node without maxmemory close to its memory limit.
void AddNearlyFullMemory(Needs /*plan*/, Prng& prng, Scenario* scenario) {
  AddStepsNear({{Act::kSetAll, "maxmemory 24kb"},
                {Act::kSetAll, "maxmemory 64kb"},
                {Act::kSet, "memory-limit 256kb"},
                {Act::kSetAll, "memory-limit 1mb"}},
               prng.Between(1, 2), prng, scenario);
}

void AddRefusedPermits(Needs /*plan*/, Prng& prng, Scenario* scenario) {
  AddStepsNear({{Act::kSet, "debug-refuse-permits 2"}, {Act::kSetAll, "debug-refuse-permits 5"}},
               prng.Between(1, 2), prng, scenario);
}

void AddFileChanges(Needs /*plan*/, Prng& prng, Scenario* scenario) {
  AddStepsNear({{Act::kWipe}, {Act::kRestore}, {Act::kRepair}}, 1, prng, scenario);
}

void AddAddressChanges(Needs /*plan*/, Prng& prng, Scenario* scenario) {
  AddStepsNear({{Act::kReaddress}}, 1, prng, scenario);
}

template <Act kAct>
void AddOwnSteps(Needs plan, Prng& prng, Scenario* scenario) {
  if ((plan & needs::kMoreOrders) != 0) AddStepsNear({{kAct}}, prng.Between(0, 2), prng, scenario);
}

// A change of the secret waits for every node, and an endless crash loop for every other step.
void AddSecretChanges(Needs plan, Prng& prng, Scenario* scenario) {
  if (!HasAct(*scenario, Act::kCrashLoop)) AddOwnSteps<Act::kRekey>(plan, prng, scenario);
}

template <FaultGroups kGroups>
void AddInjectedFaults(Needs /*plan*/, Prng& prng, Scenario* scenario) {
  const std::vector<ScriptStep> others = StepsOf(*scenario);
  std::vector<ScriptStep> steps(static_cast<size_t>(prng.Between(1, 2)));
  for (ScriptStep& step : steps)
    step = StepDrawer(*scenario, prng).DrawInjectedFault(kGroups, others);
  AddSteps(steps, scenario);
}

// ---- options ----

void DrawHarmlessOptions(Needs /*plan*/, Prng& prng, Scenario* scenario) {
  const std::vector<const config::Row*> options = DrawnOptions(*scenario);
  for (int64_t count = prng.Between(2, 10); count > 0; --count) {
    const config::Row& option = *Pick(prng, options);
    if (workloads::CostOfOption(option.name) != cost::kNothing ||
        option.name.starts_with("cluster-single-shard") ||
        !OptionOf(*scenario, option.name).empty())
      continue;
    // The cost of a planned failover holds if the old primary can resume from the backlog.
    if (option.name == "repl-backlog-size" && IsExactRun(*scenario)) continue;
    std::string value = Pick(prng, workloads::ValuesOf(option));
    std::ranges::replace(value, '~', ' ');
    SetOption(std::string(option.name), std::move(value), &scenario->node.options);
  }
}

// Tells whether a step sets a memory limit of a few bytes, under which no permit is granted.
bool SetsTinyMemoryLimit(const Scenario& scenario) {
  return std::ranges::any_of(scenario.drill.steps, [](const std::string& step) {
    return step.contains(" memory-limit ") && !step.ends_with('b');
  });
}

void DrawKnobs(Needs /*plan*/, Prng& prng, Scenario* scenario) {
  // `fill` writes megabytes where other scenarios have kilobytes. Pieces of a few bytes would then take millions of events.
  constexpr size_t kFillScale = 64;
  constexpr size_t kFillBytesMin = 1024;
  const bool fills = HasAct(*scenario, Act::kFill);
  const uint64_t quarters = 1 + prng.Below(3);
  for (const KnobRow& knob : KnobTable()) {
    const bool is_of_feature = knob.id == "dictionary-bytes" || knob.id.starts_with("tier-");
    if (is_of_feature || prng.Below(4) >= quarters) continue;
    // The command that raises such a limit again would need a permit.
    if (knob.id == "small-request-bytes" && SetsTinyMemoryLimit(*scenario)) continue;
    size_t value = knob.least * Pick(prng, std::array<size_t, 4>{1, 1, 2, 7});
    if (fills && knob.id.ends_with("-bytes")) value = std::max(value * kFillScale, kFillBytesMin);
    scenario->drill.knobs.push_back(fmt::format("{} {}", knob.id, value));
  }
  // A slot's copy in such small pieces would take minutes on a slow link.
  scenario->fleet.link_bytes_per_second = 0;
}

void DrawClients(Needs /*plan*/, Prng& prng, Scenario* scenario) {
  const int64_t count = prng.OneIn(10) ? prng.Between(13, 60) : prng.Between(3, 8);
  scenario->clients.count = {count, count};
}

void DrawThreads(Needs /*plan*/, Prng& prng, Scenario* scenario) {
  scenario->node.threads = {1, prng.OneIn(20) ? 16 : prng.Between(2, 3)};
}

void DrawSentinel(Needs plan, Prng& prng, Scenario* scenario) {
  const bool tls = (NeedsMetBy(*scenario) & needs::kPlaintext) == 0;
  SetOption(tls ? "sentinel-tls-port" : "sentinel-port", "26379", &scenario->node.options);
  AddOwnSteps<Act::kSwitch>(plan, prng, scenario);
}

void DrawProxies(Needs plan, Prng& prng, Scenario* scenario) {
  const int64_t proxies = prng.Between(1, 2);
  scenario->drill.proxies = {proxies, proxies};
  if ((plan & needs::kMoreFaults) == 0 || scenario->fleet.enabled() || prng.OneIn(2)) return;
  StepDrawer drawer(*scenario, prng);
  ScriptStep step =
      drawer.DrawStep({Pick(prng, std::array{Act::kKill, Act::kTerm, Act::kPause, Act::kIsolate})},
                      drawer.DrawTimeNear(StepsOf(*scenario)));
  step.node =
      static_cast<size_t>(scenario->cluster.shards.low * (1 + scenario->cluster.replicas.low));
  step.live = false;
  AddSteps({step}, scenario);
}

void DrawEndpointOptions(Needs /*plan*/, Prng& prng, Scenario* scenario) {
  ApplySettings(
      "endpoint-read-port=||6381 endpoint-strict-order=|||no endpoint-split-commands=|yes", prng,
      scenario);
  if ((NeedsMetBy(*scenario) & needs::kPlaintext) == 0)
    SetOption("endpoint-tls", "yes", &scenario->node.options);
}

void DrawMemoryLimit(Needs /*plan*/, Prng& prng, Scenario* scenario) {
  ApplySettings(scenario->fleet.enabled() ? "memory-limit=22mb" : "memory-limit=8mb maxmemory=75%",
                prng, scenario);
}

// Compresses on all nodes or some, throughout or for a while, and mostly every string.
void DrawCompression(Needs plan, Prng& prng, Scenario* scenario) {
  const bool forced = !prng.OneIn(3);
  const std::string option = forced ? "debug-compress-all" : "value-compression";
  const bool switches = (plan & needs::kMoreFaults) != 0 && prng.OneIn(2);
  const bool replicas_differ =
      !scenario->cluster.enabled() && scenario->node.replicas.low > 0 && prng.OneIn(2);
  const bool starts_on = !(switches || replicas_differ) || prng.OneIn(2);
  const std::string opposite = starts_on ? "no" : "yes";
  SetOption(option, starts_on ? "yes" : "no", &scenario->node.options);
  if (!forced) ApplySettings("value-compression-min=|0|32", prng, scenario);
  if (replicas_differ) SetOption(option, opposite, &scenario->node.replica_options);
  if (scenario->drill.enabled())
    ApplySettings("drill.knobs=dictionary-bytes~64|dictionary-bytes~512", prng, scenario);
  const std::string change = option + " " + opposite;
  if (switches)
    AddStepsNear({{Act::kSet, change}, {Act::kSetAll, change}}, prng.Between(1, 3), prng, scenario);
}

void DrawTier(Needs /*plan*/, Prng& prng, Scenario* scenario) {
  if (scenario->drill.kind == "log_switches") return;  // it fills the disks
  ApplySettings("tier-dir=/ tier-size=1mb|4mb|128mb debug-tier-interval=5|20|100", prng, scenario);
  if (!scenario->cluster.enabled() && scenario->node.replicas.low > 0 && prng.OneIn(3))
    SetOption("debug-tier-interval", "-1", &scenario->node.replica_options);
  if (scenario->drill.enabled())
    ApplySettings("drill.knobs=||tier-batch-bytes~1|tier-batch-bytes~4096", prng, scenario);
}

void DrawBatches(Needs /*plan*/, Prng& prng, Scenario* scenario) {
  if (scenario->drill.enabled()) ApplySettings("drill.knobs=client-fibers~1", prng, scenario);
}

void DrawNodesFilePath(Needs /*plan*/, Prng& prng, Scenario* scenario) {
  // Without a drill the option is left out (story_options.h). The archive uses nodes.conf as a file that every node has.
  if (!scenario->drill.enabled() || !OptionOf(*scenario, "s3-web-identity-file").empty()) return;
  ApplySettings("cluster-config-file=state/nodes.conf|./state/node/own.conf|/data/nodes.conf", prng,
                scenario);
}

// Starts with groups that the watcher `groups` floods, and changes them on one node or all. A change of the prefixes starts a recount.
void DrawKeyGroups(Needs plan, Prng& prng, Scenario* scenario) {
  const config::Row* const option = config::FindOption("key-groups");
  ApplySettings("key-groups=" + Pick(prng, workloads::ValuesOf(*option)), prng, scenario);
  scenario->drill.watchers.emplace_back("groups");
  if ((plan & needs::kMoreFaults) == 0) return;
  AddStepsNear({{.act = Act::kSet, .option = option}, {.act = Act::kSetAll, .option = option}},
               prng.Between(1, 3), prng, scenario);
}

// ---- the table ----

constexpr std::string_view kOneShardMovesNothing = "a single shard moves no slot";

// clang-format off
std::vector<Feature> FeaturesBeforeWatchers() {
  using namespace needs;
  namespace group = fault_group;
  return {
      // What the deployment has drawn.
      {.name = "aof", .needs = kLog, .percent = Feature::kAlways},
      {.name = "synchronous", .needs = kSynchronous, .percent = Feature::kAlways},
      {.name = "releases", .needs = kReleases, .percent = Feature::kAlways},
      {.name = "single-shard", .needs = kSingleShard, .percent = Feature::kAlways, .never_with = group::kSlotMove, .why_never = kOneShardMovesNothing},
      // Further faults, and operations that go on during the faults.
      {.name = "disk-errors", .needs = kMoreFaults, .percent = 70, .draw = AddInjectedFaults<group::kDiskError>},
      {.name = "slow-disks", .needs = kMoreFaults, .percent = 40, .draw = AddInjectedFaults<group::kSlowDisk>},
      {.name = "clocks", .needs = kMoreFaults, .percent = 70, .draw = AddInjectedFaults<group::kClock>},
      {.name = "bad-links", .needs = kMoreFaults | kReplicas, .percent = 50, .draw = AddInjectedFaults<group::kBadLink>},
      {.name = "other-files", .needs = kMoreFaults | kFixedNodes, .percent = 30, .draw = AddFileChanges},
      {.name = "new-addresses", .needs = kMoreFaults | kCluster, .percent = 30, .draw = AddAddressChanges},
      {.name = "option-changes", .needs = kMoreFaults | kFixedNodes, .percent = 50, .draw = AddOptionChanges},
      {.name = "full-memory", .needs = kMoreFaults | kFixedNodes, .percent = 60, .settings = "maxmemory-policy=|volatile-lru|volatile-ttl", .draw = AddFullMemory},
      {.name = "nearly-full", .needs = kMoreFaults | kFixedNodes | kOwnEngine, .percent = 60, .draw = AddNearlyFullMemory},
      {.name = "refused-permits", .needs = kMoreFaults | kFixedNodes | kOwnEngine, .percent = 60, .draw = AddRefusedPermits},
      {.name = "saves", .needs = kMoreFaults, .percent = 150, .draw = AddSaves},
      {.name = "failovers", .needs = kMoreOrders | kReplicas, .percent = 70, .draw = AddFailovers},
      {.name = "slot-moves", .needs = kMoreOrders | kShards, .percent = 200, .draw = AddSlotMoves},
      // Settings.
      {.name = "options", .needs = kSteps, .percent = 300, .draw = DrawHarmlessOptions},
      {.name = "threads", .needs = kSteps, .percent = 130, .draw = DrawThreads},
      {.name = "moving-connections", .needs = kSteps | kThreads, .settings = "io-threads-always-active=no"},
      {.name = "knobs", .needs = kSteps | kOwnEngine, .draw = DrawKnobs},
      {.name = "batches", .needs = kOwnEngine, .percent = 80, .draw = DrawBatches},
      {.name = "databases", .needs = kSteps | kCluster, .percent = 200, .settings = "cluster-databases=8"},
      {.name = "users", .needs = kSteps, .percent = 60, .settings = "drill.users_percent=100"},
      {.name = "tls", .needs = kMoreOrders | kCluster | kOwnEngine | kFixedNodes | kOpenBus, .percent = 3,
       .settings = "tls-port=6379 tls-cluster=yes tls-replication=yes cluster-announce-tls-port=6379 tls-cert-file=tls.crt tls-key-file=tls.key tls-ca-cert-file=ca.crt tls-session-caching=no clients.count=4",
       .why_rare = "its handshakes make a scenario cost as much as thirty others"},
      {.name = "clients", .needs = kMoreOrders | kFixedNodes | kPlaintext, .percent = 130, .draw = DrawClients},
      {.name = "secret", .needs = kSteps | kCluster, .settings = "cluster-secret=the~secret~of~this~scenario", .draw = AddSecretChanges},
      {.name = "sentinel", .needs = kSteps | kSingleShard | kReplicas, .percent = 200, .draw = DrawSentinel, .never_with = group::kSlotMove, .why_never = kOneShardMovesNothing},
      {.name = "endpoint-port", .needs = kOneMajority | kCluster, .percent = 150, .settings = "endpoint-port=6380"},
      {.name = "proxies", .needs = kMoreOrders | kCluster, .percent = 70, .draw = DrawProxies},
      {.name = "endpoint-options", .needs = kSteps | kEndpoints, .percent = Feature::kAlways, .draw = DrawEndpointOptions},
      {.name = "shared-user", .needs = kMoreOrders | kEndpoints | kFixedNodes, .draw = AddOwnSteps<Act::kUser>},
      {.name = "memory-limit", .needs = kSteps | kOwnEngine, .percent = 70, .draw = DrawMemoryLimit},
      {.name = "compression", .needs = kAnyValues, .percent = 80, .draw = DrawCompression},
      {.name = "tier", .needs = kAnyValues | kOwnEngine, .draw = DrawTier, .never_with = group::kDiskError,
       .why_never = "a node exits when it cannot read a cold value"},
  };
}
// clang-format on

Feature FeatureOfWatcher(const WorkloadRow& row) {
  // One that needs another feature has fewer occasions.
  const bool is_dependent = (row.needs & (needs::kEndpoints | needs::kSentinel)) != 0;
  Feature feature{.name = row.name,
                  .needs = row.needs | needs::kOneMajority,
                  .percent = (is_dependent ? 25 : 12) * std::clamp(row.weight, 4, 8),
                  .settings = row.settings,
                  .is_watcher = true};
  if ((row.needs & (needs::kSentinel | needs::kSingleShard)) != 0) {
    feature.never_with = fault_group::kSlotMove;
    feature.why_never = kOneShardMovesNothing;
  }
  return feature;
}

std::vector<Feature> AllFeatures() {
  using namespace needs;
  std::vector<Feature> features = FeaturesBeforeWatchers();
  for (const WorkloadRow& row : WorkloadTable()) {
    if (row.concurrent != nullptr && row.weight > 0) features.push_back(FeatureOfWatcher(row));
  }
  features.push_back({.name = "restart",
                      .needs = kSteps | kFixedNodes,
                      .percent = Feature::kAlways,
                      .is_watcher = true});
  features.push_back(
      {.name = "nodes-file-path", .needs = kCluster | kOwnEngine, .draw = DrawNodesFilePath});
  features.push_back({.name = "key-groups",
                      .needs = kSteps | kOneMajority | kFixedNodes | kOwnEngine,
                      .draw = DrawKeyGroups});
  return features;
}

bool IsDrawnWatcher(const Feature* feature) {
  return feature->is_watcher && feature->percent != Feature::kAlways;
}

// The concurrent workloads are shuffled, so that their limit favours none.
std::vector<const Feature*> FeaturesInDrawnOrder(Prng& prng) {
  std::vector<const Feature*> order;
  size_t watchers = 0;
  for (const Feature& feature : Features()) {
    order.push_back(&feature);
    if (IsDrawnWatcher(&feature))
      std::swap(order.back(), order[order.size() - 1 - prng.Below(++watchers)]);
  }
  return order;
}

}  // namespace

std::span<const Feature> Features() {
  static const std::vector<Feature> kFeatures = AllFeatures();
  return kFeatures;
}

std::vector<std::string_view> DrawFeatures(Needs plan, Scenario* scenario) {
  const auto seed = static_cast<uint64_t>(scenario->seed);
  Prng of_seed = sim::PrngFor(seed, "features");
  const int64_t sixths = Pick(of_seed, kFeatureSixths);
  std::vector<std::string_view> names;
  size_t watchers = 0;
  for (const Feature* const row : FeaturesInDrawnOrder(of_seed)) {
    const Feature& feature = *row;
    // With a generator for each feature, a new row leaves most draws of the others as they are.
    Prng prng = sim::PrngFor(seed, feature.name);
    if (feature.percent != Feature::kAlways && prng.Between(1, 600) > sixths * feature.percent)
      continue;
    if ((feature.needs & ~(plan | NeedsMetBy(*scenario))) != 0 ||
        (feature.never_with & FaultGroupsOf(*scenario)) != 0)
      continue;
    if (IsDrawnWatcher(row) && ++watchers > kDrawnWatchersMax) continue;
    names.push_back(feature.name);
    if (feature.is_watcher) scenario->drill.watchers.emplace_back(feature.name);
    ApplySettings(feature.settings, prng, scenario);
    if (feature.draw != nullptr) feature.draw(plan, prng, scenario);
  }
  return names;
}

}  // namespace norn::scenarios
