#include "scenarios/testbed/spec/drill_rows.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>
#include <vector>

#include "scenarios/testbed/spec/check_choice.h"
#include "scenarios/testbed/spec/exact_run.h"
#include "scenarios/testbed/spec/steps.h"
#include "scenarios/testbed/spec/workload_row.h"

namespace norn::scenarios {
namespace {

std::string FleetContradiction(const Scenario& scenario) {
  if (!scenario.fleet.enabled()) {
    for (const std::string& line : scenario.drill.steps) {
      const absl::StatusOr<ScriptStep> step = ParseStep(line);
      if (!step.ok() || !IsOfFleet(step->act)) continue;
      return fmt::format("drill.steps: \"{}\" needs fleet.machines", line);
    }
    return "";
  }
  const ClusterSection& cluster = scenario.cluster;
  if (scenario.drill.kind != "script" || !cluster.enabled()) {
    return "fleet: is for the drill script in a cluster";
  }
  const int64_t first = cluster.shards.high * (1 + cluster.replicas.high);
  if (scenario.fleet.machines < first) {
    return fmt::format("fleet.machines: the cluster begins with up to {} nodes", first);
  }
  if (scenario.drill.witness) return "drill.witness: in a fleet the controller appoints witnesses";
  const auto& options = scenario.node.options;
  if (std::ranges::find(options, "elastic-shards", &OptionChoice::name) == options.end()) {
    return "fleet: needs elastic-shards in node.options";
  }
  return "";
}

// What `[faults]`, `[[plan]]` and `[workload]` cannot be combined with.
std::string MixContradiction(const Scenario& scenario) {
  const bool has_faults = std::ranges::any_of(
      kFaultRows, [&](const FaultRow& fault) { return scenario.HasFault(fault.kind); });
  const bool has_workload = std::ranges::any_of(scenario.weights, [](int64_t w) { return w > 0; });
  if (!has_faults && !has_workload) return "";
  if (scenario.drill.kind != "script") {
    return has_workload ? "workload: this drill has its own clients" : "";
  }
  if (has_workload && !scenario.cluster.enabled()) return "workload: with steps it needs a cluster";
  if (scenario.ending.kind != Ending::kHealAll) return "ending.kind: after steps everything heals";
  if (scenario.cluster.old_nodes.high > 0 || scenario.cluster.form_in_trouble) {
    return "cluster: old_nodes and form_in_trouble are not for a scenario with steps";
  }
  return "";
}

// Tells whether the step is one of the sweep's faults.
bool IsStrike(const std::string& line) {
  constexpr std::array kActs = {Act::kKill, Act::kPower, Act::kWipe, Act::kPause, Act::kIsolate};
  const absl::StatusOr<ScriptStep> step = ParseStep(line);
  return step.ok() && step->at_protocol_step && std::ranges::contains(kActs, step->act);
}

// The script reports what these checks find under names of its own.
constexpr auto kScriptAliases = std::to_array<std::pair<std::string_view, std::string_view>>({
    {"waited_survives", "loss_model"},  // outside a cluster

    {"views_converge", "copies_equal"},
    {"replicas_converge", "copies_equal"},
    {"same_history_same_data", "copies_equal"},
});

}  // namespace

void CompleteScript(Scenario* scenario) {
  DrillSection& drill = scenario->drill;
  if (drill.kind.empty() && (!drill.steps.empty() || !drill.watchers.empty()))
    drill.kind = "script";
  if (drill.kind != "script") return;
  for (const auto& [alias, name] : kScriptAliases) {
    if (std::erase(scenario->checks, alias) == 0 || scenario->Checks(std::string(name))) continue;
    scenario->checks.emplace_back(name);
  }
  if (scenario->checks.empty() && !scenario->judges_all) return;
  std::vector<std::string> all;
  for (const CheckRow& row : kChecks) {
    const bool applies = row.AppliesTo(ScopeOf(*scenario));
    if (!applies && scenario->Checks(std::string(row.name))) return;
    if (applies && IsEnforced(row.id, *scenario)) all.emplace_back(row.name);
  }
  scenario->checks = std::move(all);
  scenario->judges_all = true;
}

std::string DrillContradiction(const Scenario& scenario) {
  const WorkloadRow* const row = FindExclusiveWorkload(scenario.drill.kind);
  if (row == nullptr) {
    return fmt::format("drill.kind: no such drill: {}; there are {}", scenario.drill.kind,
                       ExclusiveWorkloadNames());
  }
  if (std::string unmet = UnmetRequirement(scenario); !unmet.empty()) return unmet;
  const DrillSection& drill = scenario.drill;
  const bool names_strike =
      row->strikes_itself && drill.steps.size() == 1 && IsStrike(drill.steps[0]);
  const bool has_steps = !drill.steps.empty() && !names_strike;
  if (row->name != "script" && (has_steps || !drill.watchers.empty() || drill.witness)) {
    return "drill: steps, watchers and witness are for the drill script";
  }
  if (drill.proxies.high > 0 && (row->name != "script" || !scenario.cluster.enabled())) {
    return "drill: proxies are for the drill script in a cluster";
  }
  if (std::string fleet = FleetContradiction(scenario); !fleet.empty()) return fleet;
  if (row->name == "script" && scenario.checks.empty() && !scenario.judges_all) {
    return "checks: is missing, so nothing would judge the script; \"all\" takes every check";
  }
  if (std::string mixed = MixContradiction(scenario); !mixed.empty()) return mixed;
  if (std::string exact = ExactRunContradiction(scenario); !exact.empty()) return exact;
  if (scenario.upgrade.enabled()) return "upgrade: is not for a drill";
  for (const CheckRow& check : kChecks) {
    if (!scenario.Checks(std::string(check.name)) || check.AppliesTo(ScopeOf(scenario))) continue;
    return fmt::format("checks: {} does not judge the drill {}", check.name, row->name);
  }
  return "";
}

}  // namespace norn::scenarios
