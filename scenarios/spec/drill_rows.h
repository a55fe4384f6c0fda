#pragma once
// The drills that a scenario may name in [drill], and the nodes that each needs. scenarios/drills plays them.

#include <array>
#include <cstdint>
#include <string>
#include <string_view>

#include "scenarios/spec/checks.h"
#include "scenarios/spec/scenario.h"

namespace norn::scenarios {

struct DrillRow {
  std::string_view name;
  int64_t replicas_min;  // of the primary, or of each shard
  int64_t shards_min;    // in a cluster; 0: it is not for a cluster
  bool needs_cluster;
  std::string_view checks;  // beside `connection` and `errors_justified`, which judge every drill
};

inline constexpr std::array<DrillRow, 10> kDrillRows = {{
    {"long_reads", 0, 0, false, "replies_true"},
    {"big_values", 1, 0, false, "copies_equal"},
    {"big_slots", 0, 2, true, "replies_true copies_equal"},
    {"propagation", 1, 0, false, "copies_equal"},
    {"contention", 1, 0, false, "replies_true copies_equal"},
    {"memory", 1, 0, false, "options_hold copies_equal"},
    {"users", 1, 0, false, "options_hold copies_equal"},
    {"certificates", 0, 0, false, "options_hold"},
    {"refusals", 1, 3, false, "options_hold"},
    {"cluster_options", 1, 3, true, "options_hold"},
}};

// Returns whether the check judges the scenario's drill.
bool JudgesDrill(CheckId check, const Scenario& scenario);
// Returns why the scenario's drill cannot be played, or "".
std::string DrillContradiction(const Scenario& scenario);

}  // namespace norn::scenarios
