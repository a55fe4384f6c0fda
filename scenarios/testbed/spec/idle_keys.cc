#include "scenarios/testbed/spec/idle_keys.h"

#include <fmt/format.h>

#include <algorithm>
#include <string_view>

#include "engine/base/words.h"
#include "scenarios/testbed/spec/scenario_file.h"
#include "scenarios/testbed/spec/story_options.h"

namespace norn::scenarios {
namespace {

// The kinds that are over once they ended: without a span nothing is left of them. Others are deaths, after which nodes start again.
bool NeedsSpan(FaultKind kind) {
  switch (kind) {
    case FaultKind::kCrash:
    case FaultKind::kKill:
    case FaultKind::kPowerLoss:
    case FaultKind::kTornWrites:
    case FaultKind::kReorderedWrites:
    case FaultKind::kWipe:
    case FaultKind::kDiskSwap:
    case FaultKind::kHostDead:
    case FaultKind::kZone:
    case FaultKind::kMajority:
    case FaultKind::kKPrimaries:
    case FaultKind::kPrimaryAndReplica:
    case FaultKind::kAllReplicas:
    case FaultKind::kStop:
      return false;
    default:
      return faults::kFaultRows[static_cast<size_t>(kind)].lasts;
  }
}

// The kinds that do nothing with an amount of 0.
bool NeedsAmount(FaultKind kind) {
  switch (kind) {
    case FaultKind::kIoError:
    case FaultKind::kFailingSync:
    case FaultKind::kKPrimaries:
    case FaultKind::kSwizzle:
    case FaultKind::kLoss:
    case FaultKind::kCorrupt:
    case FaultKind::kClockOffset:
    case FaultKind::kClockStep:
    case FaultKind::kClockJump:
    case FaultKind::kClockDrift:
    case FaultKind::kMemoryPressure:
      return true;
    default:
      return false;
  }
}

// What makes a fault of these measures nothing at all: its key and why; "": none.
struct Measures {
  int64_t lasts_ns = 0;
  int64_t latency_ns = 0;
  int64_t amount = 0;
};
IdleKey EmptyMeasure(const FaultRow& row, const Measures& greatest) {
  if (NeedsSpan(row.kind) && greatest.lasts_ns == 0) {
    return {.key = "lasts", .reason = "is missing or 0: it ends as it begins"};
  }
  if (row.latency && greatest.latency_ns == 0) {
    return {.key = "latency", .reason = "is missing or 0: nothing is slower"};
  }
  if (NeedsAmount(row.kind) && greatest.amount == 0) {
    return {.key = std::string(row.amount_key), .reason = "is 0: nothing happens"};
  }
  return {};
}

// Why no node, client or role is there that the kind strikes; "": there may be.
std::string_view WithoutVictim(FaultKind kind, const Scenario& scenario) {
  const bool cluster = scenario.cluster.enabled();
  const bool replicas =
      (cluster ? scenario.cluster.replicas.high : scenario.node.replicas.high) > 0;
  switch (kind) {
    case FaultKind::kLinkKill:
    case FaultKind::kRefollow:
      if (cluster && !scenario.drill.enabled()) return "is not for a cluster";
      [[fallthrough]];
    case FaultKind::kPromote:
    case FaultKind::kPrimaryAndReplica:
    case FaultKind::kAllReplicas:
      return replicas ? "" : "strikes replicas, and there are none";
    case FaultKind::kCorrupt:
      return cluster ? "" : "strikes the cluster bus, and there is no cluster";
    case FaultKind::kClientsCut:
      return scenario.clients.count.high > 0 || scenario.drill.enabled()
                 ? ""
                 : "strikes clients, and there are none";
    default:
      return "";
  }
}

class Finder {
 public:
  Finder(const Scenario& scenario, const KeyLines& lines) : scenario_(scenario), lines_(lines) {}

  std::optional<IdleKey> Find() {
    FindPlanned();
    for (const FaultRow& row : kFaultRows) FindRule(row);
    FindSections();
    FindOverruled();
    return std::move(found_);
  }

 private:
  void Note(uint32_t line, std::string key, std::string reason) {
    if (!found_) found_ = IdleKey{line, std::move(key), std::move(reason)};
  }
  void NoteKey(const std::string& key, std::string reason) {
    const auto line = lines_.keys.find(key);
    if (line != lines_.keys.end()) Note(line->second, key, std::move(reason));
  }
  std::string End() const { return FormatDuration(scenario_.duration_ns); }

  void FindPlanned() {
    for (size_t i = 0; scenario_.plan && i < scenario_.plan->size(); ++i) {
      const faults::PlannedFault& fault = (*scenario_.plan)[i];
      const uint32_t line = i < lines_.plan.size() ? lines_.plan[i] : 1;
      const FaultRow& row = kFaultRows[static_cast<size_t>(fault.kind)];
      if (fault.at.ns >= scenario_.duration_ns) {
        Note(line, "plan.at", fmt::format("behind the end of the scenario ({})", End()));
      }
      if (const std::string_view why = WithoutVictim(fault.kind, scenario_); !why.empty()) {
        Note(line, "plan.kind", fmt::format("{} {}", row.name, why));
      }
      const bool of_one = faults::MachineOf(fault, 1).has_value();
      if (fault.role != faults::AimedRole::kAny && !(of_one && scenario_.cluster.enabled())) {
        Note(line, "plan.role", "is for a fault of one node of a cluster");
      }
      const IdleKey empty = EmptyMeasure(row, {fault.lasts.ns, fault.latency.ns, fault.amount});
      if (!empty.key.empty()) Note(line, "plan." + empty.key, empty.reason);
    }
  }

  void FindRule(const FaultRow& row) {
    const std::string section = fmt::format("faults.{}", row.name);
    const FaultRule& rule = scenario_.faults[static_cast<size_t>(row.kind)];
    const std::string every = section + ".every";
    if (!lines_.Has(every)) {
      const auto first = lines_.keys.lower_bound(section + ".");
      if (first == lines_.keys.end() || !first->first.starts_with(section + ".")) return;
      return Note(first->second, first->first, "without `every` it never happens");
    }
    if (!rule.enabled()) return;  // said to be off
    if (rule.every_ns.low >= scenario_.duration_ns) {
      NoteKey(every, fmt::format("the scenario is over before ({})", End()));
    }
    if (const std::string_view why = WithoutVictim(row.kind, scenario_); !why.empty()) {
      NoteKey(every, fmt::format("{} {}", row.name, why));
    }
    const IdleKey empty =
        EmptyMeasure(row, {rule.lasts_ns.high, rule.latency_ns.high, rule.amount.high});
    if (empty.key.empty()) return;
    const std::string key = section + "." + empty.key;
    Note(lines_.keys.at(lines_.Has(key) ? key : every), key, empty.reason);
  }

  // Of a section whose subject is missing every key is idle.
  void FindSections() {
    const bool cluster = scenario_.cluster.enabled();
    for (const auto& [key, line] : lines_.keys) {
      if (!cluster && key.starts_with("cluster.") && key != "cluster.shards") {
        Note(line, key, "there is no cluster without cluster.shards");
      }
      if (!scenario_.drill.enabled() && key.starts_with("drill.")) {
        Note(line, key, "there is no drill without drill.kind");
      }
      if (!scenario_.fleet.enabled() && key.starts_with("fleet.") && key != "fleet.machines") {
        Note(line, key, "there is no fleet without fleet.machines");
      }
      if (!cluster && key.starts_with("ending.")) Note(line, key, "is for a cluster");
      if (!cluster && scenario_.node.replicas.high == 0 && key.starts_with("replication.")) {
        Note(line, key, "there are no replicas without node.replicas");
      }
      if (!cluster && scenario_.node.replicas.high == 0 && key == "node.replica_options") {
        Note(line, key, "there are no replicas without node.replicas");
      }
      if (scenario_.clients.count.high == 0 && key.starts_with("workload.")) {
        Note(line, key, "clients.count is 0");
      }
    }
  }

  // What another key says otherwise.
  void FindOverruled() {
    if (!scenario_.cluster.layout.empty()) {
      NoteKey("cluster.replicas", "cluster.layout says how many there are");
      NoteKey("node.zones", "cluster.layout names the zones");
    }
    if (!scenario_.cluster.enabled()) return;
    for (const OptionChoice& option : scenario_.node.options) {
      if (WordIs(option.name, kNodeTimeoutOption) && lines_.Has("cluster.node_timeout")) {
        Note(option.line, "node.options", option.name + " and cluster.node_timeout: keep one");
      }
      const auto is_no = [](const std::string& value) { return WordIs(value, "no"); };
      if (WordIs(option.name, "cluster-enabled") && std::ranges::any_of(option.values, is_no)) {
        Note(option.line, "node.options",
             "cluster-enabled is no, and the scenario has a [cluster]");
      }
    }
  }

  const Scenario& scenario_;
  const KeyLines& lines_;
  std::optional<IdleKey> found_;
};

}  // namespace

std::optional<IdleKey> FindIdleKey(const Scenario& scenario, const KeyLines& lines) {
  return Finder(scenario, lines).Find();
}

}  // namespace norn::scenarios
