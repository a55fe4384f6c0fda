#include "scenarios/testbed/run/guarantees.h"
#include <algorithm>
#include <array>
#include <string>
#include <utility>
#include <vector>
#include "absl/strings/str_split.h"
#include "engine/base/number.h"
#include "engine/base/words.h"
#include "scenarios/testbed/run/fault_costs.h"
#include "scenarios/testbed/spec/check_choice.h"
#include "scenarios/testbed/spec/shard_zones.h"
#include "scenarios/testbed/spec/story_options.h"

namespace norn::scenarios {
namespace {

bool IsNonZero(const Drawn& drawn, std::string_view option) {
  const std::string value = drawn.Option(option);
  return !value.empty() && value != "0";
}

// Returns the node timeout, or a longer one that a step `send` sets. A step `set` does not count,
// because the checkers know it as a disruption.
Duration LongestNodeTimeout(const Scenario& scenario, const Drawn& drawn) {
  Duration longest = drawn.node_timeout;
  for (const std::string& step : scenario.drill.steps) {
    const std::vector<std::string> words = absl::StrSplit(step, ' ', absl::SkipEmpty());
    for (size_t i = 2; i < words.size() && words[1] == "send"; ++i) {
      if (WordIs(words[i - 1], kNodeTimeoutOption))
        longest = std::max(longest, Duration::Millis(ParseInt64(words[i]).value_or(0)));
    }
  }
  return longest;
}

WriteChecker::Settings WriteSettingsOf(const Scenario& scenario, const Drawn& drawn, size_t nodes) {
  WriteChecker::Settings settings{.nodes = nodes,
                                  .synchronous = drawn.shards > 0 &&
                                                 IsNonZero(drawn, "target-sync-replicas") &&
                                                 !IsNonZero(drawn, "durability-max-lag"),
                                  .recovery = Duration::Seconds(5)};
  settings.reads_await_log = LogsAlways(drawn) && !scenario.HasReleases() &&
                             drawn.Option("no-appendfsync-on-rewrite") != "yes";
  // A plan changes no option and edits no file, so the options alone say what a restart keeps.
  if (!scenario.drill.enabled()) {
    settings.restarts_keep = LogsAlways(drawn) || scenario.cluster.restarts_keep;
    return settings;
  }
  // A start (2 s), a lease that must run out, an election, and a full sync.
  settings.recovery = LongestNodeTimeout(scenario, drawn) * 2 + Duration::Seconds(4);
  return settings;
}

}  // namespace

std::unique_ptr<Observer> MakeObserver(const Scenario& scenario, const Drawn& drawn,
                                       sim::World& world, std::vector<ServerHost*> hosts,
                                       ClusterRecord& record) {
  hosts.resize(hosts.size() - static_cast<size_t>(scenario.fleet.neighbours));
  const WriteChecker::Settings writes = WriteSettingsOf(scenario, drawn, hosts.size());
  const ClusterLayout layout = drawn.layout();
  const bool has_replicas = layout.shards > 0 && layout.replicas > 0;
  const auto endpoints =
      static_cast<size_t>(std::ranges::count(drawn.places, kShardOfEndpoint, &NodePlace::shard));
  ServiceBounds bounds{.outage_ns = drawn.node_timeout.ns * scenario.cluster.outage_timeouts +
                                    scenario.cluster.outage_extra_ns,
                       .recovery = writes.recovery,
                       .cluster = layout.shards > 0,
                       .synchronous = writes.synchronous,
                       .survives_one = has_replicas && !IsNonZero(drawn, "min-sync-replicas") &&
                                       layout.nodes() - endpoints >= 3,
                       .keeps_quorum = has_replicas && scenario.fleet.enabled()};
  bounds.old_data_ns = std::max(bounds.old_data_ns, 2 * drawn.node_timeout.ns);
  std::vector<SlotId> watched;
  for (size_t shard = 0; shard < layout.shards; ++shard)
    watched.push_back(layout.SlotsOf(shard).first);
  auto observer =
      std::make_unique<Observer>(world, std::move(hosts), watched, bounds, record.checks);
  observer->CheckWrites(writes, record.history);
  // Polling would be most of the time of a run with a loaded engine.
  const bool may_load = scenario.upgrade.enabled() || scenario.drill.enabled();
  if (layout.shards == 0 || (may_load && !IsEnforced(CheckId::kBestPromotions, scenario)))
    observer->LookOnlyAtChanges();
  return observer;
}

bool LogsAlways(const Drawn& drawn) {
  return drawn.Option("appendonly") == "yes" && drawn.Option("appendfsync") == "always";
}

bool SavesAtEnd(const Drawn& drawn) {
  return drawn.Option("appendonly") == "yes" || !drawn.Option("save").empty();
}

Costs CostOfPlanned(FaultKind kind) {
  using workloads::FaultScope;
  const workloads::FaultCost& row = workloads::CostOfFault(kind);
  if (row.scope == FaultScope::kDeath || row.scope == FaultScope::kStep) return cost::kNothing;
  // Plans keep these too mild to have a primary replaced.
  constexpr std::array kMild = {FaultKind::kReset, FaultKind::kSlowLink, FaultKind::kRefused,
                                FaultKind::kClientsCut, FaultKind::kSlowDisk};
  const bool mild = row.scope == FaultScope::kDisk || std::ranges::count(kMild, kind) > 0;
  return row.costs & (cost::kOutage | cost::kFault | cost::kSlow | (mild ? 0 : cost::kAway));
}

bool MayHaveCause(const Scenario& scenario, const Drawn& drawn, const ServerHost& host,
                  std::string_view code) {
  const auto has_option = [&drawn](std::string_view part) {
    return std::ranges::any_of(drawn.replica_options, [part](const auto& option) {
      return option.first.find(part) != std::string::npos;
    });
  };
  const sim::DiskCounters& disk = host.disk().counters();
  const ClusterSection& cluster = scenario.cluster;
  if (code == "OOM")
    return has_option("maxmemory") || scenario.HasFault(FaultKind::kMemoryPressure);
  if (code == "MISCONF") return disk.errors + disk.full + disk.slowed > 0;
  if (code == "NOREPLICAS") return has_option("-to-write") || has_option("-sync-replicas");
  if (code == "MASTERDOWN") return has_option("serve-stale-data");
  if (code == "NOPERM" || code == "NOAUTH" || code == "WRONGPASS") {
    return has_option("requirepass") || has_option("aclfile");
  }
  if (code == "BUSY") return scenario.weights[static_cast<size_t>(Family::kScript)] > 0;
  if (code == "READONLY") return drawn.replicas > 0;
  if (code == "LOADING") return drawn.replicas > 0 || host.deaths() > 0;
  return cluster.enabled();  // when it may be down is for bounded_outage and none_refused to say
}

}  // namespace norn::scenarios
