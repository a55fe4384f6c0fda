#include "scenarios/testbed/spec/ignored_keys.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <string_view>

#include "scenarios/testbed/spec/check_choice.h"
#include "scenarios/testbed/spec/exact_run.h"
#include "scenarios/testbed/spec/scenario_file.h"
#include "scenarios/testbed/spec/shard_zones.h"
#include "scenarios/testbed/spec/vocabulary.h"
#include "scenarios/testbed/spec/workload_row.h"

namespace norn::scenarios {
namespace {

enum class KeyNeeds : uint8_t { kNothing, kWorkload, kNoCluster, kFaultsOfDrill };

struct KeyScope {
  std::string_view name;  // a key, or a whole section
  Scope read_by;
  KeyNeeds needs = KeyNeeds::kNothing;
};

// Any other key is read wherever the parser accepts it.
constexpr auto kKeyScopes = std::to_array<KeyScope>({
    {"duration", scope::kAll, KeyNeeds::kFaultsOfDrill},

    {"clients.count", scope::kAll & ~scope::kDrill},
    {"node.replicas", scope::kAll, KeyNeeds::kNoCluster},
    {"node.replica_options", scope::kAll, KeyNeeds::kNoCluster},
    {"replication", scope::kStandalone},
    {"clients.pipeline", scope::kStandalone},
    {"clients.keys_per_group", scope::kStandalone},
    {"clients.databases", scope::kStandalone},
    {"clients.value_bytes", scope::kStandalone},
    {"clients.resp3_percent", scope::kStandalone},
    {"clients.think_time", scope::kStandalone | scope::kAnyCluster, KeyNeeds::kWorkload},
    {"clients.timeout", scope::kStandalone | scope::kAnyCluster, KeyNeeds::kWorkload},
    {"clients.groups", scope::kStandalone | scope::kAnyCluster, KeyNeeds::kWorkload},
    {"clients.newer_commands", scope::kStandalone | scope::kAnyCluster, KeyNeeds::kWorkload},
    {"clients.module_commands", scope::kStandalone | scope::kAnyCluster, KeyNeeds::kWorkload},
    {"cluster.replica_reads_percent", scope::kAnyCluster, KeyNeeds::kWorkload},
    {"cluster.wait_percent", scope::kAnyCluster, KeyNeeds::kWorkload},
    {"cluster.failover_every", scope::kAnyCluster},
    {"cluster.takeover_percent", scope::kAnyCluster},
    {"cluster.membership_every", scope::kAnyCluster},
    {"cluster.move_every", scope::kAnyCluster},
    {"cluster.bump_every", scope::kAnyCluster},
    {"cluster.reshard_every", scope::kAnyCluster},
    {"cluster.migrate_slots_every", scope::kAnyCluster},
    {"cluster.begins_in_step", scope::kCluster},
    {"cluster.old_nodes", scope::kCluster},
    {"cluster.form_in_trouble", scope::kCluster},
    {"cluster.restarts_keep", scope::kCluster},
    {"cluster.outage_timeouts", scope::kCluster},
    {"cluster.outage_extra", scope::kCluster},
    {"cluster.drain_percent", scope::kCluster},
    {"ending", scope::kCluster},
    {"drill.rounds", scope::kDrill},
});

bool HasDefaultValue(const Row& row, const Scenario& scenario) {
  const Value value = row.get(scenario);
  const Value usual = row.get(Scenario());
  return value.flag == usual.flag && value.ending == usual.ending && value.options.empty() &&
         value.range.low == usual.range.low && value.range.high == usual.range.high;
}

// Returns "" if the key is read.
std::string WhereIgnored(const KeyScope& key, const Scenario& scenario) {
  if ((key.read_by & ScopeOf(scenario)) == 0) return "for " + ScopeText(ScopeOf(scenario));
  if (key.needs == KeyNeeds::kNoCluster && scenario.cluster.enabled()) return "in a cluster";
  if (key.needs == KeyNeeds::kFaultsOfDrill && (ScopeOf(scenario) & scope::kDrill) != 0 &&
      FirstFaultOutside(kNoFaults, scenario) == nullptr)
    return "for fixed drills without faults";
  const bool lacks_workload = HasSteps(scenario) && std::ranges::max(scenario.weights) == 0;
  return key.needs == KeyNeeds::kWorkload && lacks_workload ? "without [workload]" : "";
}

// A step may set the option too, so the whole text is searched.
std::vector<std::string> FindIdleWatchers(const Scenario& scenario) {
  const std::string text = ScenarioText(scenario);
  const auto lacks = [&text](std::string_view option) {
    return text.find(option) == std::string::npos;
  };
  std::vector<std::string> found;
  for (const std::string& name : scenario.drill.watchers) {
    const WorkloadRow* const row = FindConcurrentWorkload(name);
    if (row == nullptr) continue;
    if ((row->needs & needs::kSynchronous) != 0 && lacks("-sync-replicas") &&
        !IsAlwaysSynchronous(scenario))
      found.push_back(fmt::format("the watcher {} is ignored without target-sync-replicas", name));
    if ((row->needs & needs::kSentinel) != 0 && lacks("sentinel-port") &&
        lacks("sentinel-tls-port"))
      found.push_back(fmt::format("the watcher {} is ignored without sentinel-port", name));
  }
  return found;
}

}  // namespace

std::vector<std::string> FindIgnoredKeys(const Scenario& scenario) {
  std::vector<std::string> found = FindIdleWatchers(scenario);
  for (const Row& row : Vocabulary()) {
    const std::string name = row.section.empty() ? row.key : row.section + "." + row.key;
    for (const KeyScope& key : kKeyScopes) {
      if ((key.name != name && key.name != row.section) || HasDefaultValue(row, scenario)) continue;
      const std::string where = WhereIgnored(key, scenario);
      if (!where.empty()) found.push_back(fmt::format("{} is ignored {}", name, where));
    }
  }
  const ClusterSection& cluster = scenario.cluster;
  const int64_t listed = cluster.layout.empty() ? 0 : std::ssize(ParseShardZones(cluster.layout));
  if (listed > cluster.shards.high) {
    found.push_back(
        fmt::format("cluster.layout has {} shards, but cluster.shards uses only the first {}: "
                    "remove cluster.shards to run all",
                    listed, cluster.shards.high));
  }
  return found;
}

}  // namespace norn::scenarios
