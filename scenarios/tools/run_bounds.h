#pragma once
// `norn-sim run --max-outage` and `--max-lost`: a seed above a bound fails as if a check had failed.

#include <fmt/format.h>
#include <CLI/CLI.hpp>

#include <algorithm>
#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "scenarios/testbed/run/drawn.h"
#include "scenarios/testbed/run/report.h"
#include "scenarios/testbed/spec/check_choice.h"
#include "scenarios/testbed/spec/names.h"
#include "scenarios/testbed/spec/scenario_file.h"

namespace norn::scenarios {

class RunBounds {
 public:
  // This must outlive the parsing.
  void AddTo(CLI::App& verb) {
    const auto take = [this](const std::string& text) -> std::string {
      return ParseDuration(text, &outage_ns_.emplace())
                 ? ""
                 : "takes a time with its unit, as 6s or 500ms";
    };
    verb.add_option("--max-outage")
        ->description("fail a seed whose outage is longer, or does not end: 6s, 500ms")
        ->type_name("TIME")
        ->check(take);
    verb.add_option("--max-lost", lost_, "fail a seed that loses more acknowledged writes")
        ->check(CLI::Range(0, 1'000'000'000));
  }

  // Returns the arguments that give another process the same bounds.
  std::vector<std::string> Flags() const {
    std::vector<std::string> flags;
    if (outage_ns_) flags.push_back("--max-outage=" + FormatDuration(*outage_ns_));
    if (lost_) flags.push_back(fmt::format("--max-lost={}", *lost_));
    return flags;
  }

  // Returns why the scenario cannot be held to the bounds, or "".
  std::string Refusal(const Scenario& scenario) const {
    if (!lost_) return "";
    const bool is_cluster = (ScopeOf(scenario) & scope::kAnyCluster) != 0;
    for (const FamilyRow& row : kFamilyRows) {
      if (scenario.weights[static_cast<size_t>(row.family)] == 0 ||
          !HasUncountedWrites(row.family, is_cluster))
        continue;
      return fmt::format("--max-lost: lost writes of workload.{} are not counted; use {}", row.name,
                         is_cluster ? "workload.write or workload.transaction" : "workload.ledger");
    }
    return "";
  }

  // Keeps an earlier failure. A figure that was not measured meets no bound.
  void Apply(RunResult& result) const {
    for (const auto& [check, excess] : {std::pair("max_lost", LossExcess(result)),
                                        std::pair("max_outage", OutageExcess(result))}) {
      if (!result.passed() || excess.empty()) continue;
      result.failed_check = check;
      result.message = excess;
    }
  }

  // Drawn plans have targets above the number of nodes. In a plan that is held to a bound, such a one is more likely a mistake.
  std::string TargetWarning(const Scenario& scenario, uint64_t seed) const {
    if (Flags().empty() || !scenario.plan) return "";
    const size_t nodes = Draw(scenario, seed).replicas + 1;
    for (const faults::PlannedFault& fault : *scenario.plan) {
      const std::optional<size_t> node = faults::MachineOf(fault, nodes);
      if (node && fault.target >= nodes)
        return fmt::format("  WARNING: there are {} nodes, so target = {} strikes node{}.\n", nodes,
                           fault.target, *node);
    }
    return "";
  }

 private:
  static bool HasUncountedWrites(Family family, bool is_cluster) {
    using enum Family;
    constexpr std::array kWithoutWrites = {kRead,   kScan,    kSelect, kSave,
                                           kBgSave, kRewrite, kPublish};
    if (std::ranges::count(kWithoutWrites, family) != 0) return false;
    return is_cluster ? family != kWrite && family != kTransaction : family != kLedger;
  }

  std::string LossExcess(const RunResult& result) const {
    if (!lost_) return "";
    if (!CountsLosses(result))
      return "lost writes were not counted: that needs acknowledged writes of workload.write in a "
             "cluster, or of workload.ledger";
    if (result.writes_lost <= *lost_) return "";
    return fmt::format("{} acknowledged writes were lost, and the bound is {}", result.writes_lost,
                       *lost_);
  }

  std::string OutageExcess(const RunResult& result) const {
    if (!outage_ns_) return "";
    if (result.outages_measured == 0) return "no outage was measured: the nodes never took writes";
    if (result.outages_unended > 0)
      return "an outage lasted until the scenario's end, which meets no bound";
    // In milliseconds, as it is printed.
    if (std::cmp_less_equal((result.outage_us + 500) / 1000, Duration::Nanos(*outage_ns_).millis()))
      return "";
    return fmt::format("the longest outage took {:.3f} s, and the bound is {}",
                       OutageSeconds(result), FormatDuration(*outage_ns_));
  }

  std::optional<int64_t> outage_ns_;
  std::optional<uint64_t> lost_;
};

}  // namespace norn::scenarios
