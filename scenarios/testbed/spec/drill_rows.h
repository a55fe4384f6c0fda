#pragma once
// The drills that a scenario may name in [drill], and the nodes that each needs. scenarios/testbed/workloads plays them.

#include <array>
#include <cstdint>
#include <string>
#include <string_view>

#include "scenarios/testbed/spec/checks.h"
#include "scenarios/testbed/spec/scenario.h"

namespace norn::scenarios {

struct DrillRow {
  std::string_view name;
  int64_t replicas_min;  // of the primary, or of each shard
  int64_t shards_min;    // in a cluster; 0: it is not for a cluster
  bool needs_cluster;
  std::string_view
      checks;  // beside `connection`, `errors_justified` and `short_turns`, which judge all
};

inline constexpr auto kDrillRows = std::to_array<DrillRow>({
    {"long_reads", 0, 0, false, "replies_true"},
    {"big_values", 1, 0, false, "copies_equal"},
    {"big_slots", 0, 2, true, "replies_true copies_equal"},
    {"first_and_last_slots", 1, 3, true, "replies_true options_hold copies_equal"},
    {"propagation", 1, 0, false, "copies_equal"},
    {"contention", 1, 0, false, "replies_true copies_equal"},
    {"undeclared_keys", 1, 0, false, "replies_true copies_equal"},
    {"memory", 1, 0, false, "options_hold copies_equal"},
    {"memory_budget", 1, 0, false, "options_hold copies_equal"},
    {"housekeeping", 0, 0, false, "replies_true options_hold"},
    {"caches", 1, 0, false, "replies_true copies_equal"},
    {"subscribers", 1, 0, false, "replies_true copies_equal"},
    {"functions", 1, 0, false, "replies_true copies_equal"},
    {"scans", 0, 0, false, "replies_true"},
    {"edits", 1, 0, false, "replies_true copies_equal"},
    {"damaged_files", 0, 0, false, "copies_equal"},
    {"connections", 0, 0, false, "replies_true options_hold"},
    {"moving_clients", 0, 0, false, "replies_true options_hold"},
    {"users", 1, 0, false, "options_hold copies_equal"},
    {"certificates", 1, 0, false, "options_hold copies_equal"},
    {"refusals", 1, 3, false, "options_hold"},
    {"cluster_options", 1, 3, true, "options_hold"},
    {"shared_state", 1, 2, true, "options_hold"},
    {"metering", 1, 2, true, "replies_true options_hold"},
    {"typed_slots", 1, 3, true, "replies_true copies_equal"},
    {"addresses", 1, 3, true, "options_hold copies_equal"},
    {"seeds", 1, 3, true, "options_hold"},
    {"witness", 2, 1, true, "options_hold copies_equal"},
    {"empty_primaries", 1, 3, true, "replies_true options_hold copies_equal"},
    {"log_switches", 1, 0, false, "options_hold copies_equal"},
    {"data_transcripts", 1, 0, false, "replies_true copies_equal"},
    {"server_transcripts", 1, 0, false, "replies_true copies_equal"},
    {"cluster_transcripts", 1, 3, true, "replies_true copies_equal"},
    {"sync_windows", 4, 1, true, "replies_true options_hold inner_rules"},
    {"sync_changes", 1, 3, true, "replies_true options_hold inner_rules"},
    {"sync_mass_loss", 1, 2, true, "options_hold inner_rules"},
    {"sync_minimum", 1, 1, true, "replies_true options_hold inner_rules"},
    {"sync_old_nodes", 1, 3, true, "replies_true options_hold"},
    {"sync_forced", 1, 3, true, "replies_true options_hold inner_rules"},
    {"sync_voters", 2, 1, true, "replies_true options_hold inner_rules"},
    {"sync_expiry", 2, 1, true, "replies_true options_hold inner_rules"},
    {"sync_clean_slots", 1, 1, true, "replies_true options_hold inner_rules"},
    {"sync_off", 1, 1, true, "replies_true options_hold inner_rules"},
    {"search_upgrade", 1, 3, true, "replies_true"},
    {"search_cluster", 1, 3, true, "replies_true inner_rules"},
    {"search_definitions", 0, 3, true, "replies_true inner_rules"},
    {"search_failover", 1, 1, true, "replies_true inner_rules"},
    {"search_graph", 1, 0, false, "copies_equal inner_rules"},
    {"search_queries", 1, 0, false, "replies_true copies_equal inner_rules"},
    {"search_long_queries", 0, 2, true, "replies_true inner_rules"},
    {"series_cluster", 1, 3, true, "replies_true copies_equal"},
    {"series_queries", 1, 0, false, "replies_true copies_equal"},
    {"script", 0, 1, false, ""},  // the rows of kChecks say which apply
});

// Makes a scenario with steps or watchers one of the drill `script`, and selects all checks that apply to it.
// A list of checks that is empty, or names one that does not apply, is left for DrillContradiction to refuse.
void CompleteScript(Scenario* scenario);
// Returns whether the check judges the scenario's drill.
bool JudgesDrill(CheckId check, const Scenario& scenario);
// Returns why the scenario's drill cannot be played, or "".
std::string DrillContradiction(const Scenario& scenario);

}  // namespace norn::scenarios
