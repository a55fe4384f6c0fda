#include "scenarios/testbed/spec/contradictions.h"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <string_view>

#include "engine/base/number.h"
#include "engine/base/words.h"
#include "scenarios/testbed/spec/ignored_keys.h"
#include "scenarios/testbed/spec/scenario_file.h"
#include "scenarios/testbed/spec/shard_zones.h"
#include "scenarios/testbed/spec/story_options.h"

namespace norn::scenarios {
namespace {

// Tells whether the nodes have the option, and each of its values passes the test.
bool OptionAlways(const Scenario& scenario, std::string_view name,
                  const std::function<bool(const std::string&)>& holds) {
  return std::ranges::any_of(scenario.node.options, [&](const OptionChoice& option) {
    return WordIs(option.name, name) && std::ranges::all_of(option.values, holds);
  });
}

int64_t ReplicasMaxOf(const Scenario& scenario) {
  const ClusterSection& cluster = scenario.cluster;
  if (!cluster.enabled()) return scenario.node.replicas.high;
  if (cluster.layout.empty()) return cluster.replicas.high;
  int64_t most = 0;
  for (const auto& shard : ParseShardZones(cluster.layout))
    most = std::max<int64_t>(most, std::ssize(shard) - 1);
  return most;
}

void AddOfOptions(const Scenario& scenario, std::vector<std::string>& found) {
  const auto is = [](std::string_view word) {
    return [word](const std::string& value) { return WordIs(value, word); };
  };
  const int64_t replicas = ReplicasMaxOf(scenario);
  const auto too_many = [replicas](const std::string& value) {
    return ParseInt64(value) > replicas;
  };
  for (const char* const name : {"min-replicas-to-write", "min-sync-replicas"}) {
    if (!OptionAlways(scenario, name, too_many)) continue;
    found.push_back(
        fmt::format("{} asks for more replicas than the {} that a primary has: no write is taken",
                    name, replicas));
  }
  const auto has_log = [](const OptionChoice& option) {
    return WordIs(option.name, "appendonly") && option.values != std::vector<std::string>{"no"};
  };
  if (OptionAlways(scenario, "appendfsync", is("always")) &&
      std::ranges::none_of(scenario.node.options, has_log) &&
      std::ranges::none_of(scenario.node.replica_options, has_log)) {
    found.emplace_back("appendfsync is always, but appendonly is not yes: no write reaches a disk");
  }
  if (OptionAlways(scenario, "cluster-replica-no-failover", is("yes")) &&
      scenario.Checks("bounded_outage")) {
    found.emplace_back(
        "the check bounded_outage expects failovers, which cluster-replica-no-failover forbids");
  }
}

void AddOfLayout(const Scenario& scenario, std::vector<std::string>& found) {
  const std::string& layout = scenario.cluster.layout;
  for (const LayoutEntry& node : LayoutEntries(layout, ParseShardZones(layout).size())) {
    if (node.role != LayoutRole::kData || node.zone.find(':') == std::string::npos) continue;
    found.push_back(
        fmt::format("cluster.layout: {} is read as the zone of a data node; the roles are "
                    "witness:, endpoint: and nofailover:",
                    QuoteWord(node.zone)));
    return;
  }
}

void AddOfTimes(const Scenario& scenario, std::vector<std::string>& found) {
  const int64_t round_trip_ns = 2 * scenario.network.latency_ns.low;
  const auto add = [&](std::string_view key) {
    found.push_back(fmt::format("{} is shorter than a round trip ({}, by network.latency)", key,
                                FormatDuration(round_trip_ns)));
  };
  const auto too_short = [=](const std::string& ms) {
    return ms != kUnsetNodeTimeout && ParseInt64(ms) < round_trip_ns / 1'000'000;
  };
  const bool by_option =
      OptionAlways(scenario, kNodeTimeoutOption, [](const std::string&) { return true; });
  if (scenario.clients.timeout_ns.high < round_trip_ns) add("clients.timeout");
  if (scenario.cluster.enabled() &&
      (by_option ? OptionAlways(scenario, kNodeTimeoutOption, too_short)
                 : scenario.cluster.node_timeout_ns.high < round_trip_ns)) {
    add("the node timeout");
  }
  if (scenario.clients.count.high > 0 && scenario.clients.think_time_ns.low >= scenario.duration_ns)
    found.emplace_back("clients.think_time is longer than the scenario's duration");
}

// `norn-sim plan` keeps the rules from which it drew the plan, so only those count that the plan has nothing of.
void AddOfFaults(const Scenario& scenario, std::vector<std::string>& found) {
  if (!scenario.plan) return;
  const bool drawn_from_rules =
      std::ranges::all_of(*scenario.plan, [&](const faults::PlannedFault& fault) {
        return scenario.faults[static_cast<size_t>(fault.kind)].enabled();
      });
  for (const FaultRow& row : kFaultRows) {
    if (drawn_from_rules || scenario.HasFault(row.kind) ||
        !scenario.faults[static_cast<size_t>(row.kind)].enabled())
      continue;
    found.push_back(
        fmt::format("[faults.{}] never happens: [[plan]] takes the place of all rules", row.name));
  }
}

}  // namespace

std::vector<std::string> FindContradictions(const Scenario& scenario) {
  std::vector<std::string> found = FindIgnoredKeys(scenario);
  AddOfFaults(scenario, found);
  if (scenario.drill.enabled()) return found;  // its steps change options and add nodes
  AddOfOptions(scenario, found);
  AddOfLayout(scenario, found);
  AddOfTimes(scenario, found);
  return found;
}

}  // namespace norn::scenarios
