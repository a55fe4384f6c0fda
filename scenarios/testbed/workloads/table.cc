// All workloads. A new one is a file that defines its function, and a row here.

#include <array>
#include <memory>
#include "scenarios/testbed/operations/director.h"
#include "scenarios/testbed/spec/check_choice.h"
#include "scenarios/testbed/spec/workload_row.h"

namespace norn::scenarios {

using WorkloadFactory = std::unique_ptr<Workload>(Run&);
WorkloadFactory MakeCommandsWorkload, MakeReplicationWorkload, MakeAdministrationWorkload,
    MakeListAppendWorkload, MakeReshardingWorkload, MakeUpgradeWorkload, MakeConvergenceWorkload;

namespace workloads {

using ExclusiveFunction = void(Site&);
ExclusiveFunction LongReads, BigValues, BigSlots, FirstAndLastSlots, Propagation, Contention,
    UndeclaredKeys, Memory, MemoryBudget, Housekeeping, Caches, Subscribers, Functions, Scans,
    Edits, DamagedFiles, Connections, MovingClients, Users, Certificates, Refusals, ClusterOptions,
    SharedState, Metering, TypedSlots, Addresses, Seeds, WitnessVotes, EmptyPrimaries, LogSwitches,
    DataTranscripts, ServerSessions, ClusterSessions, SyncWindows, SyncChanges, SyncMassLoss,
    SyncMinimum, SyncOldNodes, SyncForced, SyncVoters, SyncExpiry, SyncCleanSlots, SyncOff,
    SearchUpgrade, SearchCluster, SearchDefinitions, SearchFailover, SearchGraph, SearchQueries,
    SearchLongQueries, SeriesCluster, SeriesQueries, Script;

using ConcurrentFunction = void(Stage&);
ConcurrentFunction RunKeyspaceClient, CheckKeyspace, WatchCommits, WatchDocuments, WatchJobs,
    WatchStatus, WatchBackups, CheckFinalBackup, WatchPrometheus, WatchEndpoints, WatchPipelines,
    WatchCaches, WatchRights, WatchScans, WatchSessions, WatchChannels, WatchSentinels,
    WatchReplies, WatchSharedConfig, WatchRestore, CheckInitialData, WatchMovingSlots, WatchArchive,
    CheckFinalArchive;

namespace {

using namespace needs;
using enum FaultKind;

constexpr FaultSet kLinkFaults = FaultsOf({kReset, kSlowLink, kHalfOpen, kPartition, kPause});
constexpr FaultSet kRestarts = FaultsOf({kKill, kPowerLoss, kTornWrites, kStop});
constexpr FaultSet kClusterFaults =
    FaultsOf({kReset, kCrash, kKill, kPause, kKPrimaries, kPartitionBoth, kSplit, kIsolate});

bool IsStandalone(const Scenario& scenario) { return ScopeOf(scenario) == scope::kStandalone; }
bool IsCluster(const Scenario& scenario) { return ScopeOf(scenario) == scope::kCluster; }
bool Replicates(const Scenario& scenario) {
  return IsStandalone(scenario) && Director::IsWanted(scenario);
}
bool Reshards(const Scenario& scenario) {
  return IsCluster(scenario) && scenario.cluster.moves_slots();
}
bool Upgrades(const Scenario& scenario) {
  return IsCluster(scenario) && scenario.upgrade.enabled();
}
bool Converges(const Scenario& scenario) {
  return IsCluster(scenario) && scenario.ending.kind != Ending::kSlo;
}

// clang-format off
constexpr auto kWorkloads = std::to_array<WorkloadRow>({
    // With phases, which Run takes in this order.
    {.name = "commands", .make = MakeCommandsWorkload, .is_selected = IsStandalone, .needs = kStandalone, .tolerates = kLinkFaults | kRestarts, .weight = 3,
     .settings = "duration=1s clients.count=6 workload.read=8 workload.write=8 workload.expiry=3 workload.multi_key=4 workload.watch=2 workload.token=2 clients.think_time=0s..30ms ; "
                 "duration=2s appendonly=yes node.replicas=0|1|1 clients.think_time=1ms..20ms workload.ledger=30 workload.select=3 workload.rewrite=1 workload.typed=6"},
    {.name = "replication", .make = MakeReplicationWorkload, .is_selected = Replicates, .needs = kStandalone, .tolerates = kLinkFaults | kRestarts | FaultsOf({kLinkKill, kPromote, kRefollow}), .weight = 8,
     .settings = "duration=2s node.replicas=2 clients.think_time=1ms..20ms clients.databases=3 workload.write=6 workload.counter=6 workload.expiry=4 workload.transaction=4 workload.select=1 workload.typed=|8 clients.value_bytes=1..400|1..20000 appendonly=yes|no save=|1~1 replication.chained_percent=30 replication.witnesses=0|1 replication.rewrites=||true replica.rename-command=||||getset"},
    {.name = "administration", .make = MakeAdministrationWorkload, .is_selected = IsCluster, .needs = kCluster, .tolerates = kClusterFaults, .weight = 12,
     .settings = "cluster.failover_every=200ms..1s ; "
                 "cluster.bump_every=50ms..200ms cluster.failover_every=|300ms..2s ; "
                 "cluster.move_every=300ms..1s repl-diskless-sync-delay=0|1 except.bounded_outage=a~shard~may~lose~all~its~replicas ; "
                 "cluster.membership_every=1s..3s cluster-blacklist-ttl=1|10 except.none_refused=a~node~that~is~reset~refuses~clients ; "
                 "duration=2s cluster.seed_config=false cluster.form_in_trouble=true cluster.node_timeout=1s network.latency=1ms..10ms faults.reset.every=5ms..30ms"},
    {.name = "list_append", .make = MakeListAppendWorkload, .is_selected = IsCluster, .needs = kCluster, .tolerates = kClusterFaults | FaultsOf({kCorrupt, kZone, kPowerLoss}), .weight = 8,
     .settings = "cluster.replicas=1|2 ; "
                 "target-sync-replicas=1|-1 appendfsync=always cluster.shards=1|3 cluster.replicas=2 except.none_refused=a~write~may~be~refused~until~the~set~is~agreed ; "
                 "cluster.old_nodes=1..6|9 cluster.outage_timeouts=3 faults.k_primaries.every=1s..2s faults.k_primaries.lasts=6s budget.machines_down=1 budget.recovery=3s"},
    {.name = "resharding", .make = MakeReshardingWorkload, .is_selected = Reshards, .needs = kCluster, .tolerates = FaultsOf({kReset, kCrash, kKill, kPause, kPartitionBoth}), .weight = 6,
     .settings = "duration=5s cluster.migrate_slots_every=50ms..500ms cluster.reshard_every=|50ms..500ms"},
    {.name = "upgrade", .make = MakeUpgradeWorkload, .is_selected = Upgrades, .needs = kCluster},
    {.name = "convergence", .make = MakeConvergenceWorkload, .is_selected = Converges, .needs = kCluster},

    // Exclusive.
    {.name = "long_reads", .exclusive = LongReads, .needs = kStandalone, .tolerates = kNoFaults, .examines = "replies_true"},
    {.name = "big_values", .exclusive = BigValues, .needs = kStandalone, .replicas_min = 1, .tolerates = kNoFaults, .examines = "copies_equal"},
    {.name = "big_slots", .exclusive = BigSlots, .needs = kCluster, .shards_min = 2, .tolerates = kNoFaults, .examines = "replies_true copies_equal"},
    {.name = "first_and_last_slots", .exclusive = FirstAndLastSlots, .needs = kCluster, .shards_min = 3, .replicas_min = 1, .tolerates = kNoFaults, .examines = "replies_true options_hold copies_equal"},
    {.name = "propagation", .exclusive = Propagation, .needs = kStandalone, .replicas_min = 1, .tolerates = kNoFaults, .examines = "copies_equal", .weight = 1, .settings = "drill.rounds=4 appendonly=yes"},
    {.name = "contention", .exclusive = Contention, .needs = kStandalone, .replicas_min = 1, .tolerates = kNoFaults, .examines = "replies_true copies_equal"},
    {.name = "undeclared_keys", .exclusive = UndeclaredKeys, .needs = kStandalone, .replicas_min = 1, .tolerates = kNoFaults, .examines = "replies_true copies_equal"},
    {.name = "memory", .exclusive = Memory, .needs = kStandalone, .replicas_min = 1, .tolerates = kNoFaults, .examines = "options_hold copies_equal"},
    {.name = "memory_budget", .exclusive = MemoryBudget, .needs = kStandalone, .replicas_min = 1, .tolerates = kNoFaults, .examines = "options_hold copies_equal"},
    {.name = "housekeeping", .exclusive = Housekeeping, .needs = kStandalone, .tolerates = kNoFaults, .examines = "replies_true options_hold"},
    {.name = "caches", .exclusive = Caches, .needs = kStandalone, .replicas_min = 1, .tolerates = kNoFaults, .examines = "replies_true copies_equal"},
    {.name = "subscribers", .exclusive = Subscribers, .needs = kStandalone, .replicas_min = 1, .tolerates = kNoFaults, .examines = "replies_true copies_equal"},
    {.name = "functions", .exclusive = Functions, .needs = kStandalone, .replicas_min = 1, .tolerates = kNoFaults, .examines = "replies_true copies_equal"},
    {.name = "scans", .exclusive = Scans, .needs = kStandalone, .tolerates = kNoFaults, .examines = "replies_true"},
    {.name = "edits", .exclusive = Edits, .needs = kStandalone, .replicas_min = 1, .tolerates = kNoFaults, .examines = "replies_true copies_equal"},
    {.name = "damaged_files", .exclusive = DamagedFiles, .needs = kStandalone, .tolerates = kNoFaults, .examines = "copies_equal"},
    {.name = "connections", .exclusive = Connections, .needs = kStandalone, .tolerates = kNoFaults, .examines = "replies_true options_hold"},
    {.name = "moving_clients", .exclusive = MovingClients, .needs = kStandalone, .tolerates = kNoFaults, .examines = "replies_true options_hold"},
    {.name = "users", .exclusive = Users, .needs = kStandalone, .replicas_min = 1, .tolerates = kNoFaults, .examines = "options_hold copies_equal"},
    {.name = "certificates", .exclusive = Certificates, .needs = kStandalone, .replicas_min = 1, .tolerates = kNoFaults, .examines = "options_hold copies_equal"},
    {.name = "refusals", .exclusive = Refusals, .shards_min = 3, .replicas_min = 1, .tolerates = kNoFaults, .examines = "options_hold"},
    {.name = "cluster_options", .exclusive = ClusterOptions, .needs = kCluster, .shards_min = 3, .replicas_min = 1, .tolerates = kNoFaults, .examines = "options_hold"},
    {.name = "shared_state", .exclusive = SharedState, .needs = kCluster, .shards_min = 2, .replicas_min = 1, .tolerates = kNoFaults, .examines = "options_hold"},
    {.name = "metering", .exclusive = Metering, .needs = kCluster, .shards_min = 2, .replicas_min = 1, .tolerates = kNoFaults, .examines = "replies_true options_hold"},
    {.name = "typed_slots", .exclusive = TypedSlots, .needs = kCluster, .shards_min = 3, .replicas_min = 1, .tolerates = kNoFaults, .examines = "replies_true copies_equal"},
    {.name = "addresses", .exclusive = Addresses, .needs = kCluster, .shards_min = 3, .replicas_min = 1, .tolerates = kNoFaults, .examines = "options_hold copies_equal"},
    {.name = "seeds", .exclusive = Seeds, .needs = kCluster, .shards_min = 3, .replicas_min = 1, .tolerates = kNoFaults, .examines = "options_hold"},
    {.name = "witness", .exclusive = WitnessVotes, .needs = kCluster, .shards_min = 1, .replicas_min = 2, .tolerates = kNoFaults, .examines = "options_hold copies_equal"},
    {.name = "empty_primaries", .exclusive = EmptyPrimaries, .needs = kCluster, .shards_min = 3, .replicas_min = 1, .tolerates = kNoFaults, .examines = "replies_true options_hold copies_equal"},
    {.name = "log_switches", .exclusive = LogSwitches, .needs = kStandalone, .replicas_min = 1, .tolerates = kNoFaults, .examines = "options_hold copies_equal"},
    {.name = "data_transcripts", .exclusive = DataTranscripts, .needs = kStandalone, .replicas_min = 1, .tolerates = kNoFaults, .examines = "replies_true copies_equal"},
    {.name = "server_transcripts", .exclusive = ServerSessions, .needs = kStandalone, .replicas_min = 1, .tolerates = kNoFaults, .examines = "replies_true copies_equal"},
    {.name = "cluster_transcripts", .exclusive = ClusterSessions, .needs = kCluster, .shards_min = 3, .replicas_min = 1, .tolerates = kNoFaults, .examines = "replies_true copies_equal"},
    {.name = "sync_windows", .exclusive = SyncWindows, .needs = kCluster, .shards_min = 1, .replicas_min = 4, .tolerates = kNoFaults, .examines = "replies_true options_hold inner_rules"},
    {.name = "sync_changes", .exclusive = SyncChanges, .needs = kCluster, .shards_min = 3, .replicas_min = 1, .tolerates = kNoFaults, .examines = "replies_true options_hold inner_rules"},
    {.name = "sync_mass_loss", .exclusive = SyncMassLoss, .needs = kCluster, .shards_min = 2, .replicas_min = 1, .tolerates = kNoFaults, .examines = "options_hold inner_rules"},
    {.name = "sync_minimum", .exclusive = SyncMinimum, .needs = kCluster, .shards_min = 1, .replicas_min = 1, .tolerates = kNoFaults, .examines = "replies_true options_hold inner_rules"},
    {.name = "sync_old_nodes", .exclusive = SyncOldNodes, .needs = kCluster, .shards_min = 3, .replicas_min = 1, .tolerates = kNoFaults, .examines = "replies_true options_hold"},
    {.name = "sync_forced", .exclusive = SyncForced, .needs = kCluster, .shards_min = 3, .replicas_min = 1, .tolerates = kNoFaults, .examines = "replies_true options_hold inner_rules"},
    {.name = "sync_voters", .exclusive = SyncVoters, .needs = kCluster, .shards_min = 1, .replicas_min = 2, .tolerates = kNoFaults, .examines = "replies_true options_hold inner_rules"},
    {.name = "sync_expiry", .exclusive = SyncExpiry, .needs = kCluster, .shards_min = 1, .replicas_min = 2, .tolerates = kNoFaults, .examines = "replies_true options_hold inner_rules"},
    {.name = "sync_clean_slots", .exclusive = SyncCleanSlots, .needs = kCluster, .shards_min = 1, .replicas_min = 1, .tolerates = kNoFaults, .examines = "replies_true options_hold inner_rules"},
    {.name = "sync_off", .exclusive = SyncOff, .needs = kCluster, .shards_min = 1, .replicas_min = 1, .tolerates = kNoFaults, .examines = "replies_true options_hold inner_rules"},
    {.name = "search_upgrade", .exclusive = SearchUpgrade, .needs = kCluster, .shards_min = 3, .replicas_min = 1, .tolerates = kNoFaults, .examines = "replies_true"},
    {.name = "search_cluster", .exclusive = SearchCluster, .needs = kCluster, .shards_min = 3, .replicas_min = 1, .tolerates = kNoFaults, .examines = "replies_true inner_rules"},
    {.name = "search_definitions", .exclusive = SearchDefinitions, .needs = kCluster, .shards_min = 3, .tolerates = kNoFaults, .examines = "replies_true inner_rules"},
    {.name = "search_failover", .exclusive = SearchFailover, .needs = kCluster, .shards_min = 1, .replicas_min = 1, .tolerates = kNoFaults, .examines = "replies_true inner_rules"},
    {.name = "search_graph", .exclusive = SearchGraph, .needs = kStandalone, .replicas_min = 1, .tolerates = kNoFaults, .examines = "copies_equal inner_rules"},
    {.name = "search_queries", .exclusive = SearchQueries, .needs = kStandalone, .replicas_min = 1, .tolerates = kNoFaults, .examines = "replies_true copies_equal inner_rules"},
    {.name = "search_long_queries", .exclusive = SearchLongQueries, .needs = kCluster, .shards_min = 2, .tolerates = kNoFaults, .examines = "replies_true inner_rules"},
    {.name = "series_cluster", .exclusive = SeriesCluster, .needs = kCluster, .shards_min = 3, .replicas_min = 1, .tolerates = kNoFaults, .examines = "replies_true copies_equal"},
    {.name = "series_queries", .exclusive = SeriesQueries, .needs = kStandalone, .replicas_min = 1, .tolerates = kNoFaults, .examines = "replies_true copies_equal"},
    {.name = "script", .exclusive = Script, .shards_min = 1},

    // Concurrent.
    {.name = "keyspace", .concurrent = RunKeyspaceClient, .final_check = CheckKeyspace, .weight = 16, .settings = "cluster-databases=8"},
    {.name = "commits", .concurrent = WatchCommits, .needs = kSynchronous, .weight = 8, .settings = "cluster-databases=|8"},
    {.name = "documents", .concurrent = WatchDocuments, .needs = kRichRun, .weight = 2},
    {.name = "jobs", .concurrent = WatchJobs, .needs = kRichRun, .weight = 2},
    {.name = "status", .concurrent = WatchStatus, .needs = kCluster | kFixedNodes | kPlaintext, .weight = 3, .settings = "metrics-port=9121"},
    {.name = "backups", .concurrent = WatchBackups, .final_check = CheckFinalBackup, .needs = kRichRun | kCluster | kServices | kPlaintext, .weight = 2},
    {.name = "prometheus", .concurrent = WatchPrometheus, .needs = kRichRun | kOwnEngine | kFixedNodes | kPlaintext, .weight = 2, .settings = "metrics-port=9121"},
    {.name = "endpoints", .concurrent = WatchEndpoints, .needs = kEndpoints | kPlaintext, .weight = 8},
    {.name = "pipelines", .concurrent = WatchPipelines, .needs = kEndpoints, .weight = 6},
    {.name = "caches", .concurrent = WatchCaches, .needs = kEndpoints, .weight = 4},
    {.name = "rights", .concurrent = WatchRights, .needs = kEndpoints | kPlaintext | kFixedNodes, .weight = 2},
    {.name = "scans", .concurrent = WatchScans, .needs = kEndpoints | kPlaintext, .weight = 3},
    {.name = "sessions", .concurrent = WatchSessions, .needs = kEndpoints | kPlaintext, .weight = 4},
    {.name = "channels", .concurrent = WatchChannels, .needs = kEndpoints | kPlaintext, .weight = 4, .settings = "notify-keyspace-events=|KEA"},
    {.name = "sentinels", .concurrent = WatchSentinels, .needs = kSentinel, .weight = 40},
    {.name = "replies", .concurrent = WatchReplies, .needs = kEndpoints | kPlaintext, .weight = 6, .settings = "cluster-databases=8"},
    {.name = "shared", .concurrent = WatchSharedConfig, .needs = kEndpoints | kPlaintext, .weight = 4},
    {.name = "restore", .concurrent = WatchRestore, .needs = kRichRun | kCluster | kServices | kFixedNodes | kPlaintext, .weight = 1},
    {.name = "initial", .concurrent = [](Stage&) {}, .final_check = CheckInitialData, .needs = kCluster | kPlaintext, .weight = 6},
    {.name = "moving", .concurrent = WatchMovingSlots, .needs = kEndpoints | kKeyMove, .weight = 40},
    {.name = "archive", .concurrent = WatchArchive, .final_check = CheckFinalArchive, .needs = kRichRun | kCluster | kOwnEngine | kPlaintext, .weight = 2, .settings = "archive-url=s3://bucket archive-interval=200 archive-mark-interval=700 archive-keep=3 archive-buffer=||16kb s3-endpoint=http://10.9.0.1:9000 s3-token-service=http://10.9.0.1:9000 s3-role=archiver s3-web-identity-file=nodes.conf"},
});
// clang-format on

}  // namespace
}  // namespace workloads

std::span<const WorkloadRow> WorkloadTable() { return workloads::kWorkloads; }

}  // namespace norn::scenarios
