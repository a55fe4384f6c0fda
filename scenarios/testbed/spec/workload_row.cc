#include "scenarios/testbed/spec/workload_row.h"
#include <fmt/format.h>
#include "scenarios/testbed/spec/check_choice.h"

namespace norn::scenarios {
namespace {

template <typename Function>
const WorkloadRow* FindWithForm(Function WorkloadRow::*form, std::string_view name) {
  for (const WorkloadRow& row : WorkloadTable()) {
    if (row.*form != nullptr && row.name == name) return &row;
  }
  return nullptr;
}

template <typename Function>
std::string NamesWithForm(Function WorkloadRow::*form) {
  std::string names;
  for (const WorkloadRow& row : WorkloadTable()) {
    if (row.*form != nullptr) names.append(names.empty() ? "" : ", ").append(row.name);
  }
  return names;
}

std::string MissingNodes(const WorkloadRow& row, const Scenario& scenario) {
  const bool cluster = scenario.cluster.enabled();
  if (cluster && (row.needs & needs::kStandalone) != 0) return "is not for a cluster";
  if ((cluster || (row.needs & needs::kCluster) != 0) &&
      scenario.cluster.shards.low < row.shards_min) {
    return fmt::format("needs cluster.shards of at least {}", row.shards_min);
  }
  const Range& replicas = cluster ? scenario.cluster.replicas : scenario.node.replicas;
  if (replicas.low >= row.replicas_min) return "";
  return fmt::format("needs {}.replicas of at least {}", cluster ? "cluster" : "node",
                     row.replicas_min);
}

std::string ToleratedFaults(const WorkloadRow& row) {
  std::string names;
  for (const FaultRow& fault : kFaultRows) {
    if (HasKind(row.tolerates, fault.kind))
      names.append(names.empty() ? "" : ", ").append(fault.name);
  }
  return names.empty() ? "none" : names;
}

}  // namespace

const WorkloadRow* FindExclusiveWorkload(std::string_view name) {
  return FindWithForm(&WorkloadRow::exclusive, name);
}

const WorkloadRow* FindConcurrentWorkload(std::string_view name) {
  return FindWithForm(&WorkloadRow::concurrent, name);
}

std::string ExclusiveWorkloadNames() { return NamesWithForm(&WorkloadRow::exclusive); }

std::string ConcurrentWorkloadNames() { return NamesWithForm(&WorkloadRow::concurrent); }

std::vector<const WorkloadRow*> WorkloadsOf(const Scenario& scenario) {
  std::vector<const WorkloadRow*> rows;
  for (const WorkloadRow& row : WorkloadTable()) {
    if (row.is_selected != nullptr && row.is_selected(scenario)) rows.push_back(&row);
  }
  rows.push_back(FindExclusiveWorkload(scenario.drill.kind));
  for (const std::string& name : scenario.drill.watchers)
    rows.push_back(FindConcurrentWorkload(name));
  std::erase(rows, nullptr);
  return rows;
}

std::string UnmetRequirement(const Scenario& scenario) {
  if (const WorkloadRow* const row = FindExclusiveWorkload(scenario.drill.kind)) {
    const std::string missing = MissingNodes(*row, scenario);
    if (!missing.empty()) return fmt::format("drill: {} {}", row->name, missing);
    if (const FaultRow* const fault = FirstFaultOutside(row->tolerates, scenario)) {
      return fmt::format("faults: the workload {} does not tolerate {}; it tolerates {}", row->name,
                         fault->name, ToleratedFaults(*row));
    }
  }
  return "";
}

}  // namespace norn::scenarios
