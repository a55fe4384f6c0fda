#include "scenarios/tools/explore/sweep.h"

#include <absl/strings/str_join.h>
#include <absl/strings/str_split.h>
#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <map>
#include <tuple>
#include <utility>

#include "engine/base/prng.h"
#include "scenarios/testbed/nodes/server.h"
#include "scenarios/testbed/spec/check_choice.h"
#include "scenarios/testbed/spec/drill_rows.h"
#include "scenarios/testbed/spec/steps.h"
#include "scenarios/tools/explore/duration_draw.h"
#include "scenarios/tools/explore/scenario_draw.h"
#include "scenarios/tools/explore/settings.h"
#include "sim/seed.h"

namespace norn::scenarios {
namespace {

using enum SweepSetup;
using Persistence = SweepVariant::Persistence;

// Primaries have the first numbers, and tag T begins at shard T. Shard 0 keeps a slot, as the watchers need.
constexpr std::string_view kEmptyShard2 =
    "0s send 2 CLUSTER MIGRATESLOTS SLOTSRANGE $first(2) $last(2) NODE $id(0)";
constexpr std::string_view kSmallFill = "0s fill 100ms 96kb";

// clang-format off
constexpr auto kSweepOperations = std::to_array<SweepOperation>({
    {"migrate-slot", "CLUSTER MIGRATESLOTS of one slot", 2, 1, kPlain, 400, 700, {"400ms send 0 CLUSTER MIGRATESLOTS SLOTSRANGE $slot(0) $slot(0) NODE $id(1)"}},
    {"migrate-first", "CLUSTER MIGRATESLOTS to a shard without slots", 3, 1, kEmptyShards, 1500, 1900, {kEmptyShard2, "1500ms send 0 CLUSTER MIGRATESLOTS SLOTSRANGE $slot(2) $slot(2) NODE $id(2)"}},
    {"migrate-last", "CLUSTER MIGRATESLOTS of all slots of a shard", 3, 1, kPlain, 400, 800, {"400ms send 2 CLUSTER MIGRATESLOTS SLOTSRANGE $first(2) $last(2) NODE $id(0)"}},
    {"reshard-slot", "one slot moves key by key", 2, 1, kPlain, 400, 700, {"400ms move 1 0 150ms"}},
    {"reshard-first", "a slot moves key by key to a shard without slots", 3, 1, kEmptyShards, 1500, 1900, {kEmptyShard2, "1500ms move 2 2 10ms"}},
    {"reshard-last", "the last slot of a shard moves key by key", 3, 1, kEmptyShards, 2000, 2400, {kEmptyShard2, "400ms send 0 CLUSTER MIGRATESLOTS SLOTSRANGE $slot(2) $slot(2) NODE $id(2)", "2s move 0 2 10ms"}},
    {"failover-manual", "CLUSTER FAILOVER", 2, 1, kPlain, 400, 800, {"400ms send 2 CLUSTER FAILOVER"}},
    {"failover-forced", "CLUSTER FAILOVER FORCE", 2, 1, kPlain, 400, 1400, {"400ms send 2 CLUSTER FAILOVER FORCE"}},
    {"failover-takeover", "CLUSTER FAILOVER TAKEOVER", 2, 1, kPlain, 400, 1400, {"400ms send 2 CLUSTER FAILOVER TAKEOVER"}},
    {"failover-automatic", "a primary with two replicas is killed for good", 2, 2, kPlain, 400, 1600, {"400ms kill 0 forever"}},
    {"failover-isolated", "a primary is cut off, and is replaced while it runs", 2, 1, kPlain, 400, 1600, {"400ms isolate 0 2s"}},
    {"failover-contested", "two replicas that cannot reach each other stand at once", 2, 2, kPlain, 400, 1400, {"390ms cut 2 3 1500ms", "400ms send 2 CLUSTER FAILOVER FORCE", "400ms send 3 CLUSTER FAILOVER FORCE"}},
    {"failover-sentinel", "SENTINEL FAILOVER of one shard with a witness", 1, 2, kSentinel, 400, 800, {"400ms switch 1"}},
    {"stop", "a primary gets SIGTERM", 2, 1, kPlain, 400, 800, {"400ms term 0 1s"}},
    {"stop-endpoint", "a node with endpoint-only gets SIGTERM", 2, 1, kProxy, 400, 700, {"400ms term 4 200ms"}},
    {"start", "a former primary starts, and copies its successor", 2, 1, kPlain, 700, 3400, {"200ms term 0 700ms"}},
    {"remove", "a replica is stopped and forgotten", 2, 2, kPlain, 400, 900, {"400ms remove 5"}},
    {"join", "an empty node meets the cluster, and becomes a replica", 2, 2, kPlain, 800, 1800, {"0s remove 5", "800ms join 5"}},
    {"grow", "the controller adds a second shard", 1, 1, kController, 400, 6000, {kSmallFill, "400ms send 0 CLUSTER ELASTIC SHARDS 2"}},
    {"grow-manual", "it adds a second shard, and an operator starts one node after another", 1, 2, kControllerWithoutProvider, 400, 4000, {kSmallFill, "400ms send 0 CLUSTER ELASTIC SHARDS 2", "400ms provide 4", "2s provide 5"}},
    {"shrink", "the controller merges two shards", 2, 1, kController, 400, 6000, {kSmallFill, "400ms send 0 CLUSTER ELASTIC SHARDS 1"}},
    {"drain", "the controller hands a primary's role to a new node", 2, 1, kController, 400, 6000, {kSmallFill, "400ms send 0 CLUSTER ELASTIC DRAIN shop-1"}},
    {"backup", "norn-server --backup", 2, 1, kBackups, 0, 250},
    {"restore", "norn-server --restore", 2, 1, kRestore, 0, 300},
    {"shared-config", "users, options, libraries and scripts change at endpoints", 2, 1, kSharedConfig, 300, 800},
    {"user", "ACL SETUSER at an endpoint", 2, 1, kEndpoints, 400, 700, {"0s user 1", "400ms user 0"}},
    {"secret", "cluster-secret changes in two rounds", 2, 1, kSecret, 400, 1200, {"400ms rekey 0 80ms"}},
    {"switchover", "FAILOVER TO a standby", 2, 2, kRegions},
    {"promotion", "REPLICAOF NO ONE FORCE at a standby whose source is lost", 2, 2, kRegions},
    {"rejoin", "REPLICAOF ... FORCE at the former source", 2, 2, kRegions},
});

// Any two of the three choices meet in every way.
constexpr auto kSweepVariants = std::to_array<SweepVariant>({
    {"async-memory", false, Persistence::kNone, false},
    {"async-snapshots-endpoints", false, Persistence::kSnapshots, true, "replies"},
    {"async-everysec", false, Persistence::kLog, false},
    {"async-always-endpoints", false, Persistence::kSyncedLog, true, "channels"},
    {"sync-memory-endpoints", true, Persistence::kNone, true, "sessions"},
    {"sync-snapshots", true, Persistence::kSnapshots, false},
    {"sync-everysec-endpoints", true, Persistence::kLog, true, "replies"},
    {"sync-always", true, Persistence::kSyncedLog, false},
});
// clang-format on

constexpr Duration kSweepNodeTimeout = Duration::Millis(500);

// A restart ends before the others notice the failure; a pause or a cut ends after a failover.
constexpr auto kSweepFaults = std::to_array<SweepFault>({
    {"kill", "kill 0 forever"},
    {"wipe", "wipe 0 20ms"},
    {"restart", "kill 0 20ms"},
    {"pause", "pause 0 1500ms"},
    {"isolate", "isolate 0 1500ms"},
});

void AddSweepOption(Scenario& scenario, std::string name, std::string value) {
  SetOption(std::move(name), std::move(value), &scenario.node.options);
}

void ApplyPersistence(const SweepVariant& variant, Scenario& scenario) {
  const bool has_log = variant.persistence >= Persistence::kLog;
  // A save point that is not reached leaves only the snapshots that the operation itself must write.
  const std::string save_point = variant.sync ? "1 1" : "3600 1";
  AddSweepOption(scenario, "save",
                 variant.persistence == Persistence::kSnapshots ? save_point : "");
  if (has_log) AddSweepOption(scenario, "appendonly", "yes");
  if (variant.persistence == Persistence::kSyncedLog) {
    AddSweepOption(scenario, "appendfsync", "always");
  }
}

void ApplyVariant(const SweepVariant& variant, bool has_endpoints, Scenario& scenario) {
  ApplyPersistence(variant, scenario);
  if (variant.sync) AddSweepOption(scenario, "target-sync-replicas", "1");
  if (variant.endpoints || has_endpoints) AddSweepOption(scenario, "endpoint-port", "6380");
  if (!variant.endpoints) return;
  for (const char* const name : {"pipelines", "caches", "moving"})
    scenario.drill.watchers.emplace_back(name);
  scenario.drill.watchers.emplace_back(variant.watcher);
}

void ApplySetup(const SweepOperation& operation, Scenario& scenario) {
  switch (operation.setup) {
    case kEmptyShards:
      return AddSweepOption(scenario, "cluster-allow-replica-migration", "no");
    case kSentinel:
      scenario.drill.witness = true;
      scenario.drill.watchers.emplace_back("sentinels");
      AddSweepOption(scenario, "cluster-single-shard", "yes");
      return AddSweepOption(scenario, "sentinel-port", "26379");
    case kBackups:
      scenario.drill.watchers.emplace_back("backups");
      return;
    case kRestore:
      scenario.drill.watchers.emplace_back("restore");
      return;
    case kSharedConfig:
      scenario.drill.watchers.emplace_back("shared");
      return;
    case kSecret:
      return AddSweepOption(scenario, "cluster-secret", "the secret of this scenario");
    case kProxy:
      scenario.drill.proxies = {1, 1};
      if (std::ranges::count(scenario.drill.watchers, "sessions") > 0) return;
      scenario.drill.watchers.emplace_back("sessions");
      return;
    case kControllerWithoutProvider:
      AddSweepOption(scenario, "elastic-provider", "none");
      [[fallthrough]];
    case kController:
      scenario.fleet.machines = 7;
      scenario.fleet.arrival_ns = {Duration::Millis(100).ns, Duration::Millis(100).ns};
      scenario.fleet.value_bytes = 1024;
      AddSweepOption(scenario, "maxmemory", "16mb");
      AddSweepOption(scenario, "elastic-shards", std::to_string(operation.shards));
      AddSweepOption(scenario, "elastic-shrink-after", "1");
      AddSweepOption(scenario, "elastic-replace-after", "4");
      return AddSweepOption(scenario, "cluster-blacklist-ttl", "3");
    case kPlain:
    case kEndpoints:
    case kRegions:
      return;
  }
}

// Returns by how many nanoseconds slow saves, loads and syncs can postpone the last protocol step of an operation on a node.
int64_t DelayOfOperation(const SweepOperation& operation, const NodeSection& node) {
  const int64_t sync_ns = node.full_sync_time_ns.high;
  if (operation.name == "stop") return node.save_time_ns.high;
  if (operation.name == "start") return node.save_time_ns.high + node.load_time_ns.high + sync_ns;
  return operation.name == "join" ? sync_ns : 0;
}

std::string StepOfFault(const SweepFault& fault, const SweepRun& run) {
  // Only here does the page cache hold acknowledged writes.
  if (fault.name == "restart" && run.variant->persistence == Persistence::kLog)
    return "power 0 20ms";
  // A controller needs longer to react, and must still wait for the node.
  const bool outlasts_failover = fault.name == "pause" || fault.name == "isolate";
  if (outlasts_failover && run.operation->setup >= kController)
    return fmt::format("{} 0 3s", fault.name);
  return std::string(fault.step);
}

// A further step would change the whole run. So the run without faults has one too, which waits for more steps than there are.
void AddFaultStep(const SweepRun& run, Scenario& scenario) {
  scenario.drill.steps.push_back(fmt::format(
      "{}ms#{} {}", run.operation->from_ms, run.fault != nullptr ? run.step : kStepNumberMax,
      StepOfFault(run.fault != nullptr ? *run.fault : kSweepFaults[0], run)));
}

// The nodes begin outside a cluster, and always run this release.
void ApplyRegions(const SweepRun& run, Scenario& scenario) {
  const int64_t others = run.operation->shards * (1 + run.operation->replicas) - 1;
  scenario.node.replicas = {others, others};
  scenario.drill.kind = run.operation->name;
  scenario.drill.rounds = 1;
  ApplyPersistence(*run.variant, scenario);
  if (!run.variant->sync) AddSweepOption(scenario, "target-sync-replicas", "0");
  AddFaultStep(run, scenario);
  for (const CheckRow& check : kChecks) {
    if (check.AppliesTo(ScopeOf(scenario))) scenario.checks.emplace_back(check.name);
  }
}

// Returns a protocol step without its node, ids, offsets and times.
std::string KindOfStep(const std::string& step) {
  std::vector<std::string> words = absl::StrSplit(step, ' ');
  std::erase_if(words, [](const std::string& word) {
    return word.find_first_of("0123456789") != std::string::npos;
  });
  // A log line is cut at a length, so its end depends on the length of its numbers.
  constexpr size_t kWordsMax = 8;
  words.resize(std::min(words.size(), kWordsMax));
  return absl::StrJoin(words, " ");
}

template <typename Row>
std::vector<const Row*> ChosenRows(std::span<const Row> rows,
                                   const std::vector<std::string>& names) {
  std::vector<const Row*> chosen;
  for (const Row& row : rows) {
    if (names.empty() || std::ranges::count(names, row.name) > 0) chosen.push_back(&row);
  }
  return chosen;
}

template <typename Item>
std::vector<Item> InDrawnOrder(std::vector<Item> items, Prng& prng) {
  for (size_t left = items.size(); left > 1; --left) {
    std::swap(items[left - 1], items[prng.Below(left)]);
  }
  return items;
}

// Returns each fault at each step of one operation. The faults of a step take the variants that have it in turn, in a drawn order.
std::vector<SweepRun> SpreadOverVariants(const std::vector<const SweepTrace*>& traces,
                                         const std::vector<const SweepFault*>& faults) {
  // By how many of its kind the node has taken before, the kind, and the node.
  std::map<std::tuple<size_t, std::string, std::string>, std::vector<SweepRun>> places;
  for (const SweepTrace* const trace : traces) {
    std::map<std::pair<std::string, std::string>, size_t> taken;
    SweepRun run = trace->of.clean;
    for (const std::string& step : trace->steps) {
      ++run.step;
      const std::string kind = KindOfStep(step);
      const std::string node = step.substr(0, step.find(' '));
      places[{taken[{kind, node}]++, kind, node}].push_back(run);
    }
  }
  const SweepRun& clean = traces.front()->of.clean;
  Prng prng = sim::PrngFor(clean.seed, clean.operation->name);
  std::map<size_t, std::vector<SweepRun>> by_repetition;
  for (const auto& [step, runs] : places) {
    const std::vector<SweepRun> variants = InDrawnOrder(runs, prng);
    for (size_t i = 0; i < faults.size(); ++i) {
      by_repetition[std::get<0>(step)].emplace_back(variants[i % variants.size()]).fault =
          faults[i];
    }
  }
  std::vector<SweepRun> all;
  for (const auto& [repetition, runs] : by_repetition) {
    std::ranges::copy(InDrawnOrder(runs, prng), std::back_inserter(all));
  }
  return all;
}

}  // namespace

std::span<const SweepOperation> SweepOperations() { return kSweepOperations; }
std::span<const SweepVariant> SweepVariants() { return kSweepVariants; }
std::span<const SweepFault> SweepFaults() { return kSweepFaults; }

Scenario SweepRun::ToScenario(std::string_view release) const {
  Scenario scenario;
  scenario.name = fmt::format("swept_{}_{}_{}", operation->name, variant->name, seed);
  if (fault != nullptr) scenario.name += fmt::format("_{}_{}", fault->name, step);
  scenario.description = std::string(operation->summary);
  scenario.seed = static_cast<int64_t>(seed);
  scenario.judges_all = true;
  // A fault then strikes before any node has received the message of its step.
  scenario.network.latency_ns = {Duration::Millis(1).ns, Duration::Millis(1).ns};
  scenario.drill.events_max = kExploredEventsMax;
  if (operation->setup == kRegions) {
    ApplyRegions(*this, scenario);
    return scenario;
  }
  scenario.duration_ns = Duration::Millis(operation->until_ms).ns;
  scenario.cluster.shards = {operation->shards, operation->shards};
  scenario.cluster.replicas = {operation->replicas, operation->replicas};
  scenario.cluster.node_timeout_ns = {kSweepNodeTimeout.ns, kSweepNodeTimeout.ns};
  scenario.clients.count = {2, 2};  // a writer and a reader
  scenario.drill.kind = "script";
  scenario.drill.watchers = {"initial"};
  AddSweepOption(scenario, "repl-diskless-sync-delay", "0");
  if (!release.empty()) AddSweepOption(scenario, std::string(kReleaseOption), std::string(release));
  const SweepSetup setup = operation->setup;
  ApplyVariant(*variant, setup == kEndpoints || setup == kSharedConfig || setup == kProxy,
               scenario);
  ApplySetup(*operation, scenario);
  Prng prng = sim::PrngFor(seed, fmt::format("{} {} workloads", operation->name, variant->name));
  const Needs met =
      needs::kCluster | needs::kPlaintext | (variant->sync ? needs::kSynchronous : needs::kNothing);
  const auto fits = [met](const WorkloadRow& row) {
    return row.concurrent != nullptr && row.name != "initial" && (row.needs & ~met) == 0;
  };
  if (!variant->endpoints) scenario.drill.watchers.emplace_back(DrawWorkload(prng, fits)->name);
  for (const WorkloadRow* const row : WorkloadsOf(scenario))
    ApplySettings(row->settings, prng, &scenario);
  AddFaultStep(*this, scenario);
  for (const std::string_view line : operation->steps) {
    if (!line.empty()) scenario.drill.steps.emplace_back(line);
  }
  scenario.clients.varied = true;
  ApplySettings("drill.knobs=||||client-fibers~1 cluster-databases=|8", prng, &scenario);
  CompleteScript(&scenario);
  DrawDurations(prng, &scenario);
  scenario.duration_ns += DelayOfOperation(*operation, scenario.node);
  return scenario;
}

std::vector<SweepCase> SweepChoice::Cases(uint64_t seed) const {
  Prng prng = sim::PrngFor(seed, "sweep cases");
  auto chosen = ChosenRows(SweepOperations(), operations);
  const auto chosen_variants = ChosenRows(SweepVariants(), variants);
  if (sample > 0) chosen = InDrawnOrder(std::move(chosen), prng);
  std::vector<std::vector<const SweepVariant*>> turns;
  for (size_t i = 0; i < chosen.size(); ++i) {
    turns.push_back(sample > 0 ? InDrawnOrder(chosen_variants, prng) : chosen_variants);
  }
  std::vector<SweepCase> cases;
  for (size_t turn = 0; turn < chosen_variants.size(); ++turn) {
    for (size_t i = 0; i < chosen.size(); ++i) cases.push_back({{chosen[i], turns[i][turn], seed}});
  }
  if (sample == 0) return cases;
  // Each case costs a run without faults, so it gets each fault once before another case is added.
  const size_t kinds = ChosenRows(SweepFaults(), faults).size();
  cases.resize(std::min(cases.size(), (sample + kinds - 1) / kinds));
  for (size_t i = 0; i < cases.size(); ++i) {
    cases[i].runs_max = sample / cases.size() + (i < sample % cases.size() ? 1 : 0);
  }
  return cases;
}

std::vector<SweepRun> SweepChoice::RunsOf(const SweepCase& one, size_t steps) const {
  const SweepRun& clean = one.clean;
  Prng prng =
      sim::PrngFor(clean.seed, fmt::format("{} {}", clean.operation->name, clean.variant->name));
  std::vector<size_t> numbers;
  for (size_t number = 1; number <= steps; ++number) {
    if (step == 0 || step == number) numbers.push_back(number);
  }
  const auto chosen = ChosenRows(SweepFaults(), faults);
  std::vector<std::vector<size_t>> turns;
  for (size_t i = 0; i < chosen.size(); ++i) {
    turns.push_back(sample > 0 ? InDrawnOrder(numbers, prng) : numbers);
  }
  std::vector<SweepRun> runs;
  for (size_t turn = 0; turn < numbers.size(); ++turn) {
    for (size_t i = 0; i < chosen.size() && runs.size() < one.runs_max; ++i) {
      runs.push_back({clean.operation, clean.variant, clean.seed, chosen[i], turns[i][turn]});
    }
  }
  return runs;
}

std::vector<SweepRun> SweepChoice::Runs(std::span<const SweepTrace> traces) const {
  std::map<const SweepOperation*, std::vector<const SweepTrace*>> by_operation;
  for (const SweepTrace& trace : traces) by_operation[trace.of.clean.operation].push_back(&trace);
  std::vector<std::vector<SweepRun>> queues;
  size_t longest = 0;
  for (const auto& [operation, own] : by_operation) {
    std::vector<SweepRun>& queue = queues.emplace_back();
    if (variants.empty() && step == 0 && sample == 0) {
      queue = SpreadOverVariants(own, ChosenRows(SweepFaults(), faults));
    } else {
      for (const SweepTrace* const trace : own) {
        std::ranges::copy(RunsOf(trace->of, trace->steps.size()), std::back_inserter(queue));
      }
    }
    longest = std::max(longest, queue.size());
  }
  std::vector<SweepRun> runs;
  for (size_t turn = 0; turn < longest; ++turn) {
    for (const std::vector<SweepRun>& queue : queues) {
      if (turn < queue.size()) runs.push_back(queue[turn]);
    }
  }
  return runs;
}

}  // namespace norn::scenarios
