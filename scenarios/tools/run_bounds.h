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
#include "scenarios/testbed/trace/page/write_page.h"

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

  // Returns the bounds that were given. Keeps an earlier failure. A figure that was not measured meets no bound.
  std::vector<CheckedBound> Apply(RunResult& result) const {
    std::vector<CheckedBound> bounds;
    if (lost_)
      bounds.push_back({"max_lost", fmt::format("at most {} acknowledged writes are lost", *lost_),
                        LossExcess(result, *lost_)});
    if (outage_ns_)
      bounds.push_back({"max_outage", "no outage is longer than " + FormatDuration(*outage_ns_),
                        OutageExcess(result, *outage_ns_)});
    for (const CheckedBound& bound : bounds) {
      if (!result.passed() || bound.excess.empty()) continue;
      result.failed_check = bound.name;
      result.message = bound.excess;
    }
    return bounds;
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

  static std::string LossExcess(const RunResult& result, uint64_t lost_max) {
    if (!CountsLosses(result))
      return "lost writes were not counted: that needs acknowledged writes of workload.write in a "
             "cluster, or of workload.ledger";
    if (result.writes_lost <= lost_max) return "";
    return fmt::format("{} acknowledged writes were lost, and the bound is {}", result.writes_lost,
                       lost_max);
  }

  static std::string OutageExcess(const RunResult& result, int64_t outage_ns_max) {
    if (result.outages_measured == 0) return "no outage was measured: the nodes never took writes";
    if (result.outages_unended > 0)
      return "an outage lasted until the scenario's end, which meets no bound";
    // In milliseconds, as it is printed.
    if (std::cmp_less_equal((result.outage_us + 500) / 1000,
                            Duration::Nanos(outage_ns_max).millis()))
      return "";
    return fmt::format("the longest outage took {:.3f} s, and the bound is {}",
                       OutageSeconds(result), FormatDuration(outage_ns_max));
  }

  std::optional<int64_t> outage_ns_;
  std::optional<uint64_t> lost_;
};

}  // namespace norn::scenarios
