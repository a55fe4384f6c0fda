#pragma once
// What the parser, Run and `norn-sim explore` know of a workload. The rows are in workloads/table.cc.

#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>
#include "scenarios/testbed/spec/fault_set.h"
#include "scenarios/testbed/spec/scenario.h"

namespace norn::scenarios {

class Run;
class Workload;

namespace workloads {
class Site;
struct Stage;
}  // namespace workloads

// What a workload requires of a scenario. An exclusive workload is refused without it; a concurrent one is not drawn.
using Needs = uint32_t;
namespace needs {
inline constexpr Needs kNothing = 0;
inline constexpr Needs kStandalone = 1U << 0;
inline constexpr Needs kCluster = 1U << 1;
inline constexpr Needs kSynchronous = 1U << 2;
inline constexpr Needs kEndpoints = 1U << 3;
inline constexpr Needs kSentinel = 1U << 4;
inline constexpr Needs kPlaintext = 1U << 5;   // it connects often, or to a server without TLS
inline constexpr Needs kFixedNodes = 1U << 6;  // no controller adds or removes nodes
inline constexpr Needs kOwnEngine = 1U << 7;
inline constexpr Needs kKeyMove = 1U << 8;     // a step moves a slot key by key
inline constexpr Needs kLowLatency = 1U << 9;  // below a millisecond
inline constexpr Needs kSingleShard = 1U << 10;
}  // namespace needs

struct WorkloadRow {
  std::string_view name;

  // A workload has one of three forms. With phases (run/workload.h), selected by the sections of a file:
  std::unique_ptr<Workload> (*make)(Run&) = nullptr;
  bool (*is_selected)(const Scenario&) = nullptr;
  // A function that has the nodes to itself, and so knows each reply. `drill.kind` names it.
  void (*exclusive)(workloads::Site&) = nullptr;
  // A client that runs beside steps and other clients, and a check after all have ended. `drill.watchers` names it.
  void (*concurrent)(workloads::Stage&) = nullptr;
  void (*final_check)(workloads::Stage&) = nullptr;

  Needs needs = needs::kNothing;
  int64_t shards_min = 0;    // in a cluster
  int64_t replicas_min = 0;  // of the primary, or of each shard
  // `explore` draws only these. An exclusive workload is refused with others; a concurrent one must tolerate all.
  FaultSet tolerates = kAllFaults;
  // The checks for which it must provide an occasion, beside `connection` and `short_turns`.
  std::string_view examines = {};
  // With `clients.varied` the links of this exclusive workload draw their state too, since it checks nothing that depends on that.
  bool varies_links = false;
  // It tolerates no drawn cut, but its own cuts are about TCP's backoff.
  bool needs_backoff = false;
  // It strikes its own operation at a protocol step. One line of `drill.steps` may name that step and the fault.
  bool strikes_itself = false;

  // How often `explore` draws it among the rows of its form; 0: never.
  int weight = 0;
  // What `explore` and the sweep set for it (tools/explore/settings.h).
  std::string_view settings = {};
};

std::span<const WorkloadRow> WorkloadTable();

// These return null if no workload of that form has the name.
const WorkloadRow* FindExclusiveWorkload(std::string_view name);
const WorkloadRow* FindConcurrentWorkload(std::string_view name);
std::string ExclusiveWorkloadNames();
std::string ConcurrentWorkloadNames();

// Translates the sections of a scenario into its workloads. The concurrent ones come last, in the scenario's order.
std::vector<const WorkloadRow*> WorkloadsOf(const Scenario& scenario);

// Returns which nodes the exclusive workload lacks, or which fault of the scenario it does not tolerate; "": none.
std::string UnmetRequirement(const Scenario& scenario);

}  // namespace norn::scenarios
