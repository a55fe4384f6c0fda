#pragma once
// Which story finds which planted mistake, and by which check: what `norn-sim plants` prints and ci/plants tries.

#include <array>
#include <cstdint>
#include <string_view>

#include "engine/base/plant.h"

namespace norn::scenarios {

// A plant of engine/base/plant.h. `scenario`: a file, or the words of `norn-sim failover`, where nodes are too many to be played
// whole. "": no story tells it yet, which ci/plants says.
struct PlantStory {
  std::string_view id;
  std::string_view scenario;
  std::string_view checks;  // any of these, with " or " between
  // Where ci/plants begins: seeds before it do not show the mistake, and are not played each time.
  uint64_t first_seed = 1;
};

// clang-format off
inline constexpr std::array<PlantStory, kPlants.size()> kPlantStories = {{
    {"B01", "scenarios/cluster/reparented.toml", "copied_promotions"},
    {"B03", "scenarios/cluster/takeover_ties.toml", "ties_go_to_data"},
    {"B06", "scenarios/cluster/old_nodes_two_at_once.toml", "bounded_outage"},
    {"B11", "scenarios/cluster/bumped_epochs.toml", "bounded_outage or replicas_converge"},
    {"B12", "scenarios/cluster/old_nodes_only.toml", "verdicts_told"},
    {"B21", "failover --shards 50 --old-bus --patience-ms 6000", "over_in_time"},
    {"B27", "scenarios/cluster/bumped_epochs.toml", "one_claimant"},
    {"B28", "scenarios/cluster/manual_failover.toml", "backed_promotions or views_converge", 8},
    {"B35", "scenarios/cluster/formation_trouble.toml", "form"},
    {"B36", "scenarios/cluster/membership.toml", "forgotten_stays"},
    {"B41", "scenarios/durability/aof_always.toml", "durable_prefix"},
    {"B41-kill", "scenarios/durability/aof_killed.toml", "durable_prefix"},
    {"B41-switch", "scenarios/durability/rewrite_under_load.toml",
     "start_or_reason or durable_prefix"},
    {"B42", "scenarios/replication/links.toml", "same_history_same_data or continue_along_history"},
    {"B42-missed", "scenarios/replication/missed_writes.toml", "same_history_same_data"},
    {"B45", "scenarios/replication/links.toml", "same_history_same_data or continue_along_history"},
    {"B47", "scenarios/upgrade/copies.toml", "bounded_full_syncs or replicas_converge"},
    {"B50", "scenarios/replication/primary_restarts.toml", "durable_prefix"},
    {"B50-role", "scenarios/replication/rewritten_roles.toml", "roles_survive"},
    {"B50-cluster", "scenarios/cluster/empty_restarts.toml", "loss_model"},
    {"B51", "scenarios/replication/wait.toml", "wait_never_over_reports"},
    {"B55", "scenarios/cluster/reshard_quorum.toml",
     "slots_served or views_converge or one_claimant"},
    {"B58", "scenarios/cluster/slot_grant.toml", "one_writer or loss_model or one_order", 112},
    {"replicas-outvote", "scenarios/cluster/replicas_lost.toml", "service_level"},
    {"hasty-tables", "scenarios/regress/hasty-tables.heal_quorum.toml", "slots_served"},
    {"sync-outsider", "scenarios/sync/sync_lost_tails.toml", "loss_model"},
    {"sync-unread", "", ""},
    {"sync-early-removal", "scenarios/sync/sync_isolated.toml", "loss_model"},
    {"sync-late-addition", "", ""},
    {"sync-lagging-joins", "", ""},
    {"sync-short-log", "", ""},
    {"sync-table-forgets", "", ""},
    {"sync-kept-id", "scenarios/sync/sync_lost_tails.toml", "loss_model"},
    {"sync-unheld-write", "scenarios/sync/sync_isolated.toml", "loss_model"},
    {"sync-dirty-read", "scenarios/sync/sync_isolated.toml", "loss_model"},
    {"sync-unfenced-read", "scenarios/sync/sync_isolated.toml", "loss_model"},
    {"B63", "scenarios/durability/aof_tail.toml", "durable_prefix or start_or_reason"},
    {"B64", "scenarios/durability/aof_tail.toml", "durable_prefix or start_or_reason"},
    {"B68", "scenarios/cluster/old_nodes.toml", "form"},
    {"B69", "scenarios/cluster/old_nodes.toml", "bounded_outage", 80},
    {"B73", "scenarios/regress/B73.corrupt_bus.toml", "crash"},
    {"any-replica", "scenarios/cluster/uneven_replicas.toml", "best_promotions", 14},
    {"stop-early", "scenarios/replication/planned_end.toml", "end_keeps_all"},
    {"torn-transaction", "scenarios/replication/torn_transactions.toml", "continue_along_history"},
    {"migrate-unheard", "scenarios/cluster/torn_moves.toml", "loss_model or one_order"},
    {"past-deadline", "scenarios/replication/past_deadlines.toml", "same_history_same_data"},
    {"late-shard", "scenarios/durability/aof_everysec.toml", "durable_prefix"},
    {"last-slot", "scenarios/cluster/drained_shards.toml", "views_converge"},
    {"lent-value", "scenarios/lent_values.toml", "linearizability"},
    {"early-tables", "scenarios/upgrade/mixed.toml", "bounded_outage or backed_promotions"},
    {"early-field", "scenarios/upgrade/mixed.toml", "slots_served or bounded_outage"},
    {"file-letter", "scenarios/upgrade/restarts.toml", "exit or start"},
    {"old-default", "scenarios/upgrade/files.toml", "durable_prefix"},
    {"emptied-early", "scenarios/upgrade/copies.toml", "same_history_same_data"},
    {"unrecorded", "scenarios/cluster/single_failover.toml", "decisions_replay"},
    {"unseen-event", "scenarios/replication/long_events.toml", "end_keeps_all"},
    {"half-event", "scenarios/cluster/long_events.toml", "one_order or loss_model"},
    {"N04", "scenarios/production/long_reads.toml", "replies_true or crash"},
    {"mget-latest", "scenarios/production/long_reads.toml", "replies_true"},
    {"flush-unheard", "scenarios/production/long_reads.toml", "replies_true or crash"},
    {"N08", "scenarios/production/big_values.toml", "copies_equal"},
    {"rewritten-deadlines", "scenarios/production/big_values.toml", "copies_equal"},
    {"idle-consumer", "scenarios/production/big_values.toml", "copies_equal"},
    {"spop-batch", "scenarios/production/big_values.toml", "copies_equal"},
    {"slot-portion", "scenarios/production/big_slots.toml", "replies_true"},
    {"slot-again", "scenarios/production/big_slots.toml", "replies_true"},
    {"slot-not-live", "scenarios/production/big_slots.toml", "replies_true"},
    {"deep-waiters", "scenarios/production/contention.toml", "replies_true"},
    {"wave-rest", "scenarios/production/long_reads.toml", "connection"},
    {"N10", "scenarios/production/cluster_disks.toml", "connection"},
    {"N14", "scenarios/production/memory.toml", "errors_justified"},
    {"evicted-untold", "scenarios/production/memory.toml", "copies_equal"},
    {"replica-evicts", "scenarios/production/memory.toml", "copies_equal"},
    {"gone-clients", "scenarios/production/memory.toml", "errors_justified"},
    {"old-rights", "scenarios/production/users.toml", "errors_justified or options_hold"},
    {"deleted-user", "scenarios/production/users.toml", "options_hold"},
    {"script-rights", "scenarios/production/users.toml", "options_hold"},
    {"first-selector", "scenarios/production/users.toml", "errors_justified"},
    {"load-as-default", "scenarios/production/users.toml", "start or copies_equal"},
    {"migration-user", "scenarios/production/big_slots.toml", "errors_justified"},
    {"channel-user", "scenarios/production/users.toml", "copies_equal"},
    {"tls-one-thread", "scenarios/production/certificates.toml", "options_hold"},
    {"tls-same-name", "scenarios/production/certificates.toml", "options_hold"},
    {"tls-watch-ends", "scenarios/production/certificates.toml", "options_hold"},
    {"tls-old-ca", "scenarios/production/certificates.toml", "options_hold"},
    {"always-migrates", "scenarios/production/cluster_options.toml", "options_hold"},
    {"always-covered", "scenarios/production/cluster_options.toml", "errors_justified"},
    {"always-stands", "scenarios/production/cluster_options.toml", "options_hold"},
    {"no-reads-when-down", "scenarios/production/cluster_options.toml", "errors_justified"},
    {"misconf-stays", "scenarios/production/refusals.toml", "errors_justified"},
    {"log-misconf-stays", "scenarios/production/refusals.toml", "errors_justified"},
    {"one-replica-more", "scenarios/production/refusals.toml", "errors_justified"},
    {"down-stays", "scenarios/production/cluster_options.toml", "errors_justified"},
    {"condition-one-thread", "scenarios/production/refusals.toml", "errors_justified"},
    {"N13", "scenarios/production/propagation.toml", "copies_equal"},
    {"float-deadline", "scenarios/production/propagation.toml", "copies_equal"},
    {"merge-deadline", "scenarios/production/propagation.toml", "copies_equal"},
    {"kept-deadline", "scenarios/production/propagation.toml", "copies_equal"},
    {"relative-deadline", "scenarios/production/propagation.toml", "copies_equal"},
    {"claim-count", "scenarios/production/propagation.toml", "copies_equal"},
    {"release-first", "scenarios/production/contention.toml", "copies_equal"},
    {"release-first-multi", "scenarios/production/contention.toml", "copies_equal"},
    {"answer-first", "scenarios/production/contention.toml", "crash or connection or hang"},
    {"served-first", "scenarios/production/contention.toml", "copies_equal"},
    {"served-late", "scenarios/production/contention.toml", "crash or connection or replies_true"},
}};
// clang-format on

}  // namespace norn::scenarios
