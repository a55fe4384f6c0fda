#include "scenarios/testbed/spec/exact_run.h"

#include <fmt/format.h>

#include <algorithm>
#include <vector>

#include "engine/base/words.h"
#include "scenarios/testbed/spec/check_choice.h"
#include "scenarios/testbed/spec/steps.h"

namespace norn::scenarios {

bool IsAlwaysSynchronous(const Scenario& scenario) {
  const std::vector<OptionChoice>& options = scenario.node.options;
  const auto target = std::ranges::find(options, "target-sync-replicas", &OptionChoice::name);
  if (target != options.end()) {
    // The default is 0 in a cache, and beside an older release.
    return std::ranges::none_of(target->values, [](const std::string& value) {
      return value == "0" || value == "default";
    });
  }
  const auto log = std::ranges::find(options, "appendonly", &OptionChoice::name);
  return log != options.end() && log->values == std::vector<std::string>{"default"} &&
         !scenario.HasReleases();
}

namespace {

bool IsGuaranteedCommand(const std::vector<std::string>& command) {
  if (command.size() < 2 || !WordIs(command[0], "cluster")) return false;
  return command.size() == 2 ? WordIs(command[1], "failover") : WordIs(command[1], "migrateslots");
}

bool IsGuaranteedStep(const ScriptStep& step, const Scenario& scenario) {
  if (step.moments > 0 || step.lasts == kForever) return false;
  switch (step.act) {
    case Act::kKill:
    case Act::kTerm:
    case Act::kMove:
    case Act::kSwitch:
    case Act::kBlip:
      return true;
    case Act::kBlockExecutor:
      return step.lasts < kExactBusyMax || IsAlwaysSynchronous(scenario);
    case Act::kPower:
      return IsAlwaysSynchronous(scenario);
    case Act::kSend:
      return IsGuaranteedCommand(step.words);
    default:
      return false;
  }
}

bool HasPeriodicOrders(const ClusterSection& cluster) {
  return cluster.failover_every_ns.high > 0 || cluster.membership_every_ns.high > 0 ||
         cluster.move_every_ns.high > 0 || cluster.bump_every_ns.high > 0 || cluster.moves_slots();
}

}  // namespace

bool IsExactRun(const Scenario& scenario) {
  return std::ranges::count(scenario.drill.watchers, kExactWatcher) > 0;
}

std::string ExactRunContradiction(const Scenario& scenario) {
  if (!IsExactRun(scenario)) return "";
  const ClusterSection& cluster = scenario.cluster;
  const int64_t replicas_min = cluster.shards.low == 1 || scenario.drill.witness ? 2 : 1;
  if (cluster.shards.low < 1 || cluster.replicas.low < replicas_min || scenario.fleet.enabled()) {
    return fmt::format(
        "drill.watchers: {} needs a cluster of at least three nodes, with a replica in each "
        "shard and without a fleet",
        kExactWatcher);
  }
  if (FirstFaultOutside(kNoFaults, scenario) != nullptr || HasPeriodicOrders(cluster)) {
    return fmt::format("drill.watchers: {} takes faults and orders only from drill.steps",
                       kExactWatcher);
  }
  for (const std::string& line : scenario.drill.steps) {
    const absl::StatusOr<ScriptStep> step = ParseStep(line);
    if (!step.ok() || IsGuaranteedStep(*step, scenario)) continue;
    return fmt::format(
        "drill.steps: no guarantee covers \"{}\". The watcher {} takes kill, term, move, switch, "
        "CLUSTER FAILOVER, CLUSTER MIGRATESLOTS, power with target-sync-replicas, and "
        "blip and block-executor, the latter from 15s on with "
        "target-sync-replicas; each at a plain time, and not forever",
        line, kExactWatcher);
  }
  return "";
}

}  // namespace norn::scenarios
