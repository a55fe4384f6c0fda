#include "scenarios/testbed/spec/check_choice.h"

#include <algorithm>
#include <array>
#include <string_view>
#include <utility>
#include "scenarios/testbed/spec/workload_row.h"

namespace norn::scenarios {
namespace {

bool HasWeight(const Scenario& scenario, Family family) {
  return scenario.weights[static_cast<size_t>(family)] > 0;
}

bool CanJudgeNodes(CheckId check, const Scenario& scenario) {
  const bool keeps_data = HasWeight(scenario, Family::kLedger);
  const bool replicates = scenario.node.replicas.high > 0;
  switch (check) {
    case CheckId::kConnection:
    case CheckId::kLinearizability:
    case CheckId::kModelEquality:
      return !keeps_data && !replicates;
    case CheckId::kStartOrReason:
      return keeps_data || replicates;
    case CheckId::kExpiredNeverSeen:
      return replicates && scenario.replication.witnesses.high > 0;
    case CheckId::kSameHistorySameData:
    case CheckId::kContinueAlongHistory:
    case CheckId::kBoundedFullSyncs:
    case CheckId::kReplicasConverge:
      return replicates;
    default:
      return true;  // or refused, where its section of the file is missing
  }
}

bool HasOccasionAmongNodes(CheckId check, const Scenario& scenario) {
  switch (check) {
    case CheckId::kReplyOrder:
      return HasWeight(scenario, Family::kToken);
    case CheckId::kStartOrReason:
      return HasWeight(scenario, Family::kLedger);
    case CheckId::kContinueAlongHistory:
      return scenario.HasFault(FaultKind::kLinkKill);
    default:
      return true;
  }
}

// The occasions of the other checks depend on the steps and watchers.
constexpr std::array kExaminedWithAnySteps = {
    CheckId::kConnection,    CheckId::kOneClaimant, CheckId::kEpochsNeverFall,
    CheckId::kOneOrder,      CheckId::kLossModel,   CheckId::kCopiesEqual,
    CheckId::kBoundedOutage, CheckId::kInnerRules,  CheckId::kShortTurns};

// A list of checks need not name these.
bool IsImplied(CheckId check, const Scenario& scenario) {
  if (check == CheckId::kBoundedFullSyncs) return scenario.resume.forbids_full_syncs;
  return check == CheckId::kContinueAlongHistory &&
         (scenario.resume.samples || scenario.resume.forbids_full_syncs ||
          scenario.Checks("same_history_same_data"));
}

// A set comes before its parts.
constexpr auto kScopeNames = std::to_array<std::pair<Scope, std::string_view>>({
    {scope::kAll, "all scenarios"},
    {scope::kSteps, "scenarios with steps"},
    {scope::kEveryCluster, "clusters"},
    {scope::kAnyCluster, "clusters without a fixed drill"},
    {scope::kStandalone, "standalone nodes without steps"},
    {scope::kCluster, "clusters without steps"},
    {scope::kStandaloneSteps, "standalone nodes with steps"},
    {scope::kClusterSteps, "clusters with steps"},
    {scope::kDrill, "fixed drills"},
    {scope::kStandaloneDrill, "fixed drills outside a cluster"},
    {scope::kClusterDrill, "fixed drills in a cluster"},
});

}  // namespace

Scope ScopeOf(const Scenario& scenario) {
  const bool cluster = scenario.cluster.enabled();
  if (scenario.drill.kind == "script")
    return cluster ? scope::kClusterSteps : scope::kStandaloneSteps;
  if (scenario.drill.enabled()) return cluster ? scope::kClusterDrill : scope::kStandaloneDrill;
  return cluster ? scope::kCluster : scope::kStandalone;
}

std::string ScopeText(Scope kinds) {
  std::string text;
  for (const auto& [set, name] : kScopeNames) {
    if ((kinds & set) != set) continue;
    kinds &= ~set;
    text.append(text.empty() ? "" : ", ").append(name);
  }
  return text;
}

bool HasBackoff(const Scenario& scenario) {
  return scenario.network.backoff && (ToleratesFault(scenario, FaultKind::kPartition) ||
                                      FindExclusiveWorkload(scenario.drill.kind)->needs_backoff);
}

bool ToleratesFault(const Scenario& scenario, FaultKind kind) {
  return !scenario.drill.enabled() || HasSteps(scenario) ||
         HasKind(FindExclusiveWorkload(scenario.drill.kind)->tolerates, kind);
}

const FaultRow* FirstFaultOutside(FaultSet set, const Scenario& scenario) {
  for (const FaultRow& row : kFaultRows) {
    if (!HasKind(set, row.kind) && scenario.HasFault(row.kind)) return &row;
  }
  return nullptr;
}

bool IsEnforced(CheckId check, const Scenario& scenario) {
  const std::string name(kChecks[static_cast<size_t>(check)].name);
  if (std::ranges::count(scenario.except, name, &CheckException::check) > 0) return false;
  return HasSteps(scenario) || scenario.Checks(name) || IsImplied(check, scenario);
}

const CheckRow* FirstFailedCheck(const CheckTallies& tallies, const Scenario& scenario) {
  const CheckRow* first = nullptr;
  for (size_t i = 0; i < kCheckCount; ++i) {
    if (tallies[i].failures == 0 || !IsEnforced(kChecks[i].id, scenario)) continue;
    if (!kChecks[i].AppliesTo(scope::kStandalone)) return &kChecks[i];
    if (first == nullptr) first = &kChecks[i];
  }
  return first;
}

bool CanJudge(CheckId check, const Scenario& scenario) {
  if (scenario.drill.enabled()) return true;  // or refused, where it is not of that drill
  if (!scenario.cluster.enabled()) return CanJudgeNodes(check, scenario);
  return check != CheckId::kServiceLevel || scenario.ending.kind == Ending::kSlo;
}

bool HasOccasion(CheckId check, const Scenario& scenario) {
  const ClusterSection& cluster = scenario.cluster;
  if (check == CheckId::kErrorsJustified) return false;  // a run without errors is a good one
  if (check == CheckId::kNoResurrection) return false;   // only between faults that are far apart
  if (HasSteps(scenario)) return std::ranges::count(kExaminedWithAnySteps, check) > 0;
  if (const WorkloadRow* const row = FindExclusiveWorkload(scenario.drill.kind)) {
    return check == CheckId::kConnection || check == CheckId::kShortTurns ||
           row->examines.find(kChecks[static_cast<size_t>(check)].name) != std::string_view::npos;
  }
  if (!cluster.enabled()) return HasOccasionAmongNodes(check, scenario);
  const bool hands_over = cluster.failover_every_ns.high > 0;
  const bool primaries_die = scenario.HasFault(FaultKind::kKPrimaries);
  switch (check) {
    case CheckId::kBackedPromotions:
    case CheckId::kCopiedPromotions:
    case CheckId::kBestPromotions:
      return (hands_over || primaries_die) && cluster.old_nodes.high == 0;
    case CheckId::kLossModel:
    case CheckId::kBoundedOutage:
      return hands_over || primaries_die;
    case CheckId::kWaitedSurvives:
      return (hands_over || primaries_die) && cluster.wait_percent > 0;
    case CheckId::kForgottenStays:
      return cluster.membership_every_ns.high > 0;
    case CheckId::kTiesGoToData:
      return cluster.takeover_percent > 0 && cluster.replicas.low > 1;
    case CheckId::kShortPause:
    case CheckId::kNoneRefused:
      return hands_over && FirstFaultOutside(kNoFaults, scenario) == nullptr;
      // The engine of an earlier release does not show what these examine.
    case CheckId::kContinueAlongHistory:
    case CheckId::kInnerRules:
      return scenario.NotedForms() == 0 && cluster.replicas.high > 0;
    case CheckId::kMovedKeysEqual:
      return scenario.NotedForms() == 0 && cluster.migrate_slots_every_ns.high > 0;
    case CheckId::kOneHolder:
      return cluster.moves_slots();
    default:
      return true;
  }
}

}  // namespace norn::scenarios
