#include "scenarios/tools/explore/plan_draw.h"
#include <string_view>
#include <vector>
#include "engine/base/check.h"
#include "scenarios/testbed/run/fault_costs.h"
#include "scenarios/testbed/spec/check_choice.h"
#include "scenarios/testbed/spec/scenario_file.h"
#include "scenarios/tools/explore/settings.h"

namespace norn::scenarios {
namespace {

// A row's settings override these.
constexpr std::string_view kPhasedSettings =
    "node.threads=1|1..2 clients.count=2 clients.timeout=500ms repl-ping-replica-period=1 "
    "repl-timeout=3 repl-backlog-size=16kb|1mb dual-channel-replication-enabled=yes|no "
    "appendfsync=always|everysec";
constexpr std::string_view kPhasedClusterSettings =
    "duration=8s cluster.shards=3 cluster.replicas=1|1|2 cluster.node_timeout=500ms "
    "cluster.seed_config=true cluster.replica_reads_percent=20 cluster.wait_percent=20 "
    "cluster.outage_extra=2s appendonly=yes clients.think_time=1ms..40ms clients.groups=6 "
    "workload.read=6 workload.write=8 workload.counter=2 workload.transaction=3 workload.typed=|4 "
    "network.latency=||500us..3ms";

// The measures are parts of the scenario's duration.
FaultRule DrawFaultRule(const FaultRow& row, int64_t duration_ns, Prng& prng) {
  const workloads::FaultCost& cost = workloads::CostOfFault(row.kind);
  const bool is_local = cost.scope == workloads::FaultScope::kLink ||
                        cost.scope == workloads::FaultScope::kConnection ||
                        row.kind == FaultKind::kLinkKill;
  const bool is_brief = prng.OneIn(2);
  const int64_t every_ns = duration_ns / (is_local ? 10 : 2) / (is_brief ? 4 : 1);
  FaultRule rule{.every_ns = {every_ns / 5, every_ns}};
  if (row.lasts)
    rule.lasts_ns = {duration_ns / 1000, duration_ns / (is_brief ? 20 : is_local ? 5 : 2)};
  if (row.latency) rule.latency_ns = {duration_ns / 8000, duration_ns / 400};
  if (!row.amount_key.empty())
    rule.amount = cost.amount > 0 ? Range{(cost.amount + 1) / 2, cost.amount} : Range{1, 2000};
  return rule;
}

}  // namespace

Scenario DrawPlannedScenario(Scenario scenario, const WorkloadRow& row, Prng& prng) {
  CHECK(row.make != nullptr || row.exclusive != nullptr);
  const bool cluster = (row.needs & needs::kCluster) != 0;
  if (cluster) scenario.cluster.shards = {row.shards_min, row.shards_min};
  (cluster ? scenario.cluster.replicas : scenario.node.replicas) = {row.replicas_min,
                                                                    row.replicas_min};
  ApplySettings("repl-diskless-sync-delay=0", prng, &scenario);
  if (row.exclusive != nullptr) {
    scenario.drill.kind = row.name;
  } else {
    ApplySettings(kPhasedSettings, prng, &scenario);
    if (cluster) ApplySettings(kPhasedClusterSettings, prng, &scenario);
  }
  ApplySettings(row.settings, prng, &scenario);
  // Settings that name their faults get no others.
  std::vector<const FaultRow*> kinds;
  for (const FaultRow& fault : kFaultRows) {
    if (HasKind(row.tolerates, fault.kind)) kinds.push_back(&fault);
  }
  if (FirstFaultOutside(kNoFaults, scenario) != nullptr || prng.OneIn(8)) kinds.clear();
  for (int64_t count = prng.Between(1, 4); count > 0 && !kinds.empty(); --count) {
    const FaultRow& fault = *kinds[prng.Below(kinds.size())];
    scenario.faults[static_cast<size_t>(fault.kind)] =
        DrawFaultRule(fault, scenario.duration_ns, prng);
  }
  // The parser selects the checks.
  return ParseScenario(ScenarioText(scenario), scenario.name).value();
}

}  // namespace norn::scenarios
