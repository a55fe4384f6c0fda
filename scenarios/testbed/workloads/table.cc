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
ExclusiveFunction LongReads, BigValues, BigSlots, FirstAndLastSlots, Contention, HotStrings,
    ParallelApply, UndeclaredKeys, Memory, MemoryBudget, Housekeeping, Caches, Subscribers,
    Functions, Scans, Edits, DamagedFiles, Connections, MovingClients, Users, Certificates,
    Refusals, ClusterOptions, SharedState, Metering, TypedSlots, Addresses, Seeds, Passwords,
    Survival, StatusAgainstTruth, DeadLinks, FullVoter, OrderWaits, WitnessVotes, EmptyPrimaries,
    LogSwitches, DataTranscripts, ServerSessions, ClusterSessions, SyncWindows, SyncChanges,
    SyncMassLoss, SyncMinimum, SyncOldNodes, SyncForced, SyncVoters, SyncExpiry, SyncCleanSlots,
    SyncOff, SearchCluster, SearchDefinitions, SearchFailover, SearchGraph, SearchQueries,
    SearchLongQueries, SeriesCluster, SeriesQueries, ArchiveOwners, RequestSessions, LeaseSessions,
    Script, Batches, MovingListeners, StandbyShard, Switchovers, Promotion, Rejoin;

using ConcurrentFunction = void(Stage&);
ConcurrentFunction RunKeyspaceClient, CheckKeyspace, WatchCommits, WatchDocuments, WatchJobs,
    WatchStatus, WatchBackups, CheckFinalBackup, WatchPrometheus, WatchEndpoints, WatchPipelines,
    WatchCaches, WatchRights, WatchScans, WatchSessions, WatchChannels, WatchSentinels,
    WatchReplies, WatchSharedConfig, WatchRestore, CheckInitialData, WatchMovingSlots, WatchArchive,
    CheckFinalArchive, RunBigValuesClient, RunContentionClients, FloodGroups, CheckGroupsSettle,
    WatchStandby;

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

// For exclusive workloads. run/site_faults.h says how these strike them.
constexpr FaultSet kSlowNode = FaultsOf({kPause, kSlowDisk});
constexpr FaultSet kDelays = FaultsOf({kSlowLink, kLoss, kSlowDisk});
constexpr FaultSet kStalls = kDelays | FaultsOf({kPause, kPartition, kPartitionBoth, kIsolate});
constexpr FaultSet kReplicationFaults = kStalls | FaultsOf({kBandwidth, kLinkKill});
constexpr FaultSet kReplicaDeaths = FaultsOf({kKill, kPowerLoss, kTornWrites});

// clang-format off
constexpr auto kWorkloads = std::to_array<WorkloadRow>({
    // With phases, which Run takes in this order.
    {.name = "commands", .make = MakeCommandsWorkload, .is_selected = IsStandalone, .needs = kStandalone, .tolerates = kLinkFaults | kRestarts, .weight = 3,
     .settings = "duration=1s clients.count=6 workload.read=8 workload.write=8 workload.expiry=3 workload.multi_key=4 workload.watch=2 workload.token=2 clients.think_time=0s..30ms ; "
                 "duration=2s appendonly=yes node.replicas=0|1|1 clients.think_time=1ms..20ms workload.ledger=30 workload.select=3 workload.rewrite=1 workload.typed=6"},
    {.name = "replication", .make = MakeReplicationWorkload, .is_selected = Replicates, .needs = kStandalone, .tolerates = kLinkFaults | kRestarts | FaultsOf({kLinkKill, kPromote, kRefollow}), .weight = 8,
     .settings = "duration=2s node.replicas=2 clients.think_time=1ms..20ms clients.databases=3 workload.write=6 workload.counter=6 workload.expiry=4 workload.transaction=4 workload.select=1 workload.typed=|8 clients.value_bytes=1..400|1..20000 appendonly=yes|no save=|1~1 replication.chained_percent=30 replication.witnesses=0|1 replication.rewrites=||true replica.rename-command=||||getset except.reply_order=a~demoted~node~refuses~queued~commands"},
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

    // Exclusive. One that draws among several cases needs a higher weight to reach each.
    // A concurrent form of the same workload follows in a row of its own, since its needs and settings differ.
    {.name = "long_reads", .exclusive = LongReads, .needs = kStandalone, .tolerates = kNoFaults, .examines = "replies_true", .weight = 1,
     .settings = "drill.rounds=4 node.threads=1..4 network.latency=10us..30us network.jitter=0s..20us"},
    {.name = "archive_owners", .exclusive = ArchiveOwners, .needs = kStandalone | kOwnEngine | kPlaintext, .tolerates = kNoFaults, .examines = "replies_true", .weight = 4,
     .settings = "drill.rounds=6"},
    {.name = "big_values", .exclusive = BigValues, .needs = kStandalone, .replicas_min = 1, .tolerates = kReplicationFaults | kReplicaDeaths, .examines = "copies_equal", .varies_links = true, .weight = 4,
     .settings = "drill.rounds=2 drill.users_percent=25 node.threads=1..2 dual-channel-replication-enabled=yes|no appendonly=yes|yes|yes|no aof-use-rdb-preamble=yes|no|no repl-diskless-sync=yes|no repl-diskless-load=disabled|swapdb rdbcompression=yes|no bf.bloom-redis-format=yes|no hll-sparse-max-bytes=200|3000 list-compress-depth=0|1 lazyfree-lazy-server-del=yes|no network.latency=1ms..3ms duration=2s repl-backlog-size=|16kb"},
    {.name = "big_values", .concurrent = RunBigValuesClient, .needs = kOwnEngine, .weight = 4},
    {.name = "big_slots", .exclusive = BigSlots, .needs = kCluster, .shards_min = 2, .tolerates = kStalls, .examines = "replies_true copies_equal", .varies_links = true, .weight = 40,
     .settings = "drill.rounds=2 drill.users_percent=50 node.threads=1..2 cluster-databases=2 appendonly=yes|no|no cluster.shards=3 cluster.replicas=0..1 network.latency=10us..30us network.jitter=0s..20us duration=3s"},
    {.name = "first_and_last_slots", .exclusive = FirstAndLastSlots, .needs = kCluster, .shards_min = 3, .replicas_min = 1, .tolerates = kStalls, .examines = "replies_true options_hold copies_equal", .varies_links = true, .weight = 4,
     .settings = "drill.rounds=2 node.threads=1 appendonly=no cluster-allow-replica-migration=no target-sync-replicas=0|1 network.latency=1ms cluster.node_timeout=500ms..2s duration=16s"},
    {.name = "contention", .exclusive = Contention, .needs = kStandalone, .replicas_min = 1, .tolerates = kReplicationFaults | kReplicaDeaths, .examines = "replies_true copies_equal", .varies_links = true, .weight = 2,
     .settings = "drill.rounds=3 node.threads=2..4 appendonly=yes appendfsync=always|everysec network.latency=10us..30us network.jitter=0s..20us duration=40ms ; "
                 "drill.rounds=6 node.threads=2..4 appendonly=yes appendfsync=always|everysec network.latency=1ms..3ms duration=2s"},
    {.name = "contention", .concurrent = RunContentionClients, .needs = kCluster, .weight = 4},
    {.name = "hot_keys", .exclusive = HotStrings, .needs = kStandalone, .replicas_min = 1, .tolerates = kNoFaults, .examines = "replies_true", .weight = 2,
     .settings = "drill.rounds=3 node.threads=2..4 io-threads-always-active=yes network.latency=10us..30us network.jitter=0s..20us duration=40ms enable-debug-command=yes maxmemory-policy=|allkeys-adaptive"},
    {.name = "hot_slot", .exclusive = HotStrings, .needs = kCluster, .shards_min = 1, .replicas_min = 1, .tolerates = kNoFaults, .examines = "replies_true", .weight = 1,
     .settings = "drill.rounds=3 node.threads=2..4 io-threads-always-active=yes network.latency=10us..30us network.jitter=0s..20us duration=40ms enable-debug-command=yes maxmemory-policy=|allkeys-adaptive target-sync-replicas=|1 cluster-single-shard=||yes"},
    {.name = "parallel_apply", .exclusive = ParallelApply, .needs = kStandalone, .replicas_min = 1, .tolerates = kReplicationFaults, .examines = "replies_true copies_equal", .varies_links = true, .weight = 8,
     .settings = "drill.rounds=8 node.threads=2..4 io-threads-always-active=yes network.latency=10us..30us network.jitter=0s..20us duration=40ms appendonly=yes|no drill.knobs=parallel-apply-bytes~32|parallel-apply-bytes~200"},
    {.name = "undeclared_keys", .exclusive = UndeclaredKeys, .needs = kStandalone, .replicas_min = 1, .tolerates = kReplicationFaults | kReplicaDeaths, .examines = "replies_true copies_equal", .varies_links = true, .weight = 2,
     .settings = "drill.rounds=3 node.threads=2..4 appendonly=yes busy-reply-threshold=0 network.latency=10us..30us network.jitter=0s..20us duration=40ms ; "
                 "drill.rounds=6 node.threads=2..4 appendonly=yes busy-reply-threshold=0 network.latency=1ms..3ms duration=2s"},
    {.name = "memory", .exclusive = Memory, .needs = kStandalone, .replicas_min = 1, .tolerates = kNoFaults, .examines = "options_hold copies_equal", .weight = 1,
     .settings = "drill.rounds=2 node.threads=1..3 maxmemory=2mb|3mb maxmemory-policy=noeviction|noeviction|noeviction|noeviction|allkeys-lru|allkeys-lfu|allkeys-random|volatile-lru|volatile-lfu|volatile-random|volatile-ttl lfu-log-factor=0 appendonly=yes|no|no lazyfree-lazy-user-del=yes|no lazyfree-lazy-eviction=yes|no lazyfree-lazy-expire=yes|no replica.maxmemory=1mb key-groups=cache:*~16kb~evict~cache:job:*~16kb~noeviction|"},
    {.name = "memory_budget", .exclusive = MemoryBudget, .needs = kStandalone, .replicas_min = 1, .tolerates = kNoFaults, .examines = "options_hold copies_equal", .weight = 1,
     .settings = "drill.rounds=1 node.threads=1..3 memory-limit=12mb maxmemory=75% repl-diskless-load=disabled|disabled|flush-before-load dual-channel-replication-enabled=no|no|yes appendonly=yes|no save=3600~1"},
    {.name = "housekeeping", .exclusive = Housekeeping, .needs = kStandalone, .tolerates = kNoFaults, .examines = "replies_true options_hold", .weight = 1,
     .settings = "drill.rounds=1 node.threads=1..2 maxmemory-policy=allkeys-lru|allkeys-adaptive|allkeys-random"},
    {.name = "caches", .exclusive = Caches, .needs = kStandalone, .replicas_min = 1, .tolerates = kReplicationFaults, .examines = "replies_true copies_equal", .weight = 2,
     .settings = "drill.rounds=8 drill.users_percent=25 node.threads=1..4 tracking-table-max-keys=1|1000000 network.latency=1ms..3ms duration=2s"},
    {.name = "caches", .concurrent = WatchCaches, .needs = kEndpoints, .weight = 4},
    {.name = "subscribers", .exclusive = Subscribers, .needs = kStandalone, .replicas_min = 1, .tolerates = kReplicationFaults, .examines = "replies_true copies_equal", .weight = 2,
     .settings = "drill.rounds=10 drill.users_percent=25 node.threads=1..4 network.latency=1ms..3ms duration=2s"},
    {.name = "channels", .concurrent = WatchChannels, .needs = kEndpoints | kPlaintext, .weight = 4, .settings = "notify-keyspace-events=|KEA"},
    {.name = "functions", .exclusive = Functions, .needs = kStandalone, .replicas_min = 1, .tolerates = kReplicationFaults | kReplicaDeaths, .examines = "replies_true copies_equal", .varies_links = true, .weight = 2,
     .settings = "drill.rounds=12 drill.users_percent=25 node.threads=1..3 appendonly=yes|yes|no aof-use-rdb-preamble=yes|no repl-diskless-load=disabled|swapdb network.latency=1ms..3ms duration=2s repl-backlog-size=|16kb"},
    {.name = "scans", .exclusive = Scans, .needs = kStandalone, .tolerates = kSlowNode, .examines = "replies_true", .weight = 1,
     .settings = "drill.rounds=3 drill.users_percent=25 node.threads=1..3 duration=500ms"},
    {.name = "scans", .concurrent = WatchScans, .needs = kEndpoints | kPlaintext, .weight = 3},
    {.name = "edits", .exclusive = Edits, .needs = kStandalone, .replicas_min = 1, .tolerates = kReplicationFaults | kReplicaDeaths, .examines = "replies_true copies_equal", .varies_links = true, .weight = 2,
     .settings = "drill.rounds=2 node.threads=1..2 appendonly=yes|no aof-use-rdb-preamble=yes|no list-max-listpack-size=-2|-1|16|128 list-compress-depth=0|0|1|2 network.latency=1ms..3ms duration=2s repl-backlog-size=|16kb"},
    {.name = "damaged_files", .exclusive = DamagedFiles, .needs = kStandalone, .tolerates = kSlowNode, .examines = "copies_equal", .weight = 1,
     .settings = "drill.rounds=6 node.threads=1..2 appendonly=yes|yes|no aof-use-rdb-preamble=yes|no aof-timestamp-enabled=yes|no rdbcompression=no duration=200ms"},
    {.name = "connections", .exclusive = Connections, .needs = kStandalone, .tolerates = kNoFaults, .examines = "replies_true options_hold", .weight = 1,
     .settings = "drill.rounds=14 node.threads=1..3 busy-reply-threshold=1 drill.knobs=|blocked-fibers~1"},
    {.name = "moving_clients", .exclusive = MovingClients, .needs = kStandalone, .tolerates = kNoFaults, .examines = "replies_true options_hold", .weight = 1,
     .settings = "drill.rounds=100 node.threads=2..4 io-threads-always-active=no maxmemory-clients=0|64mb"},
    {.name = "moving_listeners", .exclusive = MovingListeners, .needs = kCluster, .shards_min = 1, .replicas_min = 1, .tolerates = kNoFaults, .examines = "replies_true options_hold", .weight = 1,
     .settings = "drill.rounds=3 node.threads=2..4 cluster.shards=1 cluster.replicas=1 drill.knobs=|client-fibers~1 network.latency=10us..30us network.jitter=0s..20us"},
    {.name = "batches", .exclusive = Batches, .needs = kStandalone, .tolerates = kNoFaults, .examines = "replies_true options_hold", .weight = 3,
     .settings = "drill.rounds=6 node.threads=1..3 node.replicas=0|1 appendonly=yes|no appendfsync=always drill.knobs=|client-fibers~1|client-fibers~1 drill.knobs=||batch-clients~2|batch-clients~5 drill.knobs=|blocked-fibers~1 network.latency=10us..30us network.jitter=0s"},
    {.name = "users", .exclusive = Users, .needs = kStandalone, .replicas_min = 1, .tolerates = kNoFaults, .examines = "options_hold copies_equal", .weight = 10,
     .settings = "drill.rounds=20 node.threads=1..3 dual-channel-replication-enabled=yes|no appendonly=yes|yes|no"},
    {.name = "certificates", .exclusive = Certificates, .needs = kStandalone, .replicas_min = 1, .tolerates = kNoFaults, .examines = "options_hold copies_equal", .weight = 1,
     .settings = "drill.rounds=3 node.threads=1..3 dual-channel-replication-enabled=yes|no tls-session-caching=no tls-protocols=|TLSv1.2|TLSv1.3 tls-ciphers=|HIGH tls-ciphersuites=|TLS_AES_256_GCM_SHA384 tls-auth-clients=yes|yes|optional|no tls-auth-clients-user=off|CN tls-auto-reload-interval=0|1"},
    {.name = "refusals", .exclusive = Refusals, .shards_min = 3, .replicas_min = 1, .tolerates = kNoFaults, .examines = "options_hold", .weight = 12,
     .settings = "drill.rounds=1 drill.users_percent=25 node.threads=1..2 appendonly=yes|no appendfsync=everysec|no save=|3600~1|3600~1 stop-writes-on-bgsave-error=yes|yes|no flight-recorder=yes|yes|no cluster.shards=3 cluster.replicas=1 cluster.node_timeout=2s..4s node.replicas=0 ; "
                 "drill.rounds=3 drill.users_percent=25 node.threads=1..3 node.replicas=1..2 appendonly=yes|no appendfsync=everysec|no save=|3600~1|3600~1 stop-writes-on-bgsave-error=yes|yes|no replica-serve-stale-data=yes|no"},
    {.name = "cluster_options", .exclusive = ClusterOptions, .needs = kCluster, .shards_min = 3, .replicas_min = 1, .tolerates = kNoFaults, .examines = "options_hold", .weight = 26,
     .settings = "drill.users_percent=25 node.threads=1..2 appendonly=yes cluster-require-full-coverage=yes|no cluster-allow-reads-when-down=yes|no cluster-allow-pubsubshard-when-down=yes|no cluster-replica-no-failover=yes|no cluster-allow-replica-migration=yes|no cluster-slot-stats-enabled=yes|no cluster-migration-barrier=1|1|2 cluster-replica-validity-factor=0|10 cluster-preferred-endpoint-type=ip|unknown-endpoint cluster-ping-interval=0|300 cluster-config-save-behavior=sync|best-effort cluster.replicas=1..2"},
    {.name = "shared_state", .exclusive = SharedState, .needs = kCluster, .shards_min = 2, .replicas_min = 1, .tolerates = kStalls, .examines = "options_hold", .weight = 4,
     .settings = "drill.rounds=3 node.threads=1..2 appendonly=yes appendfsync=always target-sync-replicas=0|0|1 endpoint-port=6380 endpoint-timeout=2000 cluster-secret=|a-secret-of-the-scenario cluster.shards=2..3 cluster.node_timeout=500ms duration=5s"},
    {.name = "metering", .exclusive = Metering, .needs = kCluster, .shards_min = 2, .replicas_min = 1, .tolerates = kStalls, .examines = "replies_true options_hold", .weight = 2,
     .settings = "drill.rounds=1 node.threads=1..2 appendonly=yes appendfsync=always endpoint-port=6380 meter-get-nanoseconds=2000000000 cluster-secret=|a-secret-of-the-scenario cluster.shards=2..3 cluster.node_timeout=500ms duration=16s"},
    {.name = "typed_slots", .exclusive = TypedSlots, .needs = kCluster, .shards_min = 3, .replicas_min = 1, .tolerates = kStalls, .examines = "replies_true copies_equal", .varies_links = true, .weight = 10,
     .settings = "drill.rounds=2 drill.users_percent=25 node.threads=1..2 appendonly=yes cluster-databases=2 cluster-allow-replica-migration=no cluster.node_timeout=1s..2s network.latency=10us..30us network.jitter=0s..20us duration=1s drill.knobs=|held-value-bytes~1 drill.knobs=|move-value-bytes~1 drill.knobs=|move-portion-bytes~400"},
    {.name = "addresses", .exclusive = Addresses, .needs = kCluster, .shards_min = 3, .replicas_min = 1, .tolerates = kNoFaults, .examines = "options_hold copies_equal", .weight = 12,
     .settings = "drill.rounds=2 node.threads=1..2 appendonly=yes cluster.node_timeout=1s..2s"},
    {.name = "seeds", .exclusive = Seeds, .needs = kCluster, .shards_min = 3, .replicas_min = 1, .tolerates = kNoFaults, .examines = "options_hold", .weight = 8,
     .settings = "drill.rounds=1 node.threads=1..2 cluster-secret=the-secret-of-this-scenario cluster.node_timeout=1s..2s"},
    {.name = "passwords", .exclusive = Passwords, .needs = kCluster | kOwnEngine | kPlaintext, .shards_min = 2, .replicas_min = 1, .tolerates = kNoFaults, .examines = "options_hold", .weight = 4,
     .settings = "drill.rounds=1 node.threads=1..2 appendonly=yes endpoint-port=6380 cluster.shards=2..3 cluster.node_timeout=1s..2s"},
    {.name = "witness", .exclusive = WitnessVotes, .needs = kCluster, .shards_min = 1, .replicas_min = 2, .tolerates = kNoFaults, .examines = "options_hold copies_equal", .varies_links = true, .weight = 10,
     .settings = "node.threads=1 appendonly=yes target-sync-replicas=0|1 cluster.node_timeout=500ms..2s"},
    {.name = "survival", .exclusive = Survival, .needs = kCluster, .shards_min = 1, .tolerates = kNoFaults, .examines = "replies_true", .varies_links = true, .weight = 4,
     .settings = "drill.rounds=2 node.threads=1 appendonly=yes appendfsync=always target-sync-replicas=0|0|1|-1 cluster-require-full-coverage=yes|no cluster.shards=1..4 cluster.replicas=0|1|1|2|2 cluster.node_timeout=1s..2s"},
    {.name = "status", .exclusive = StatusAgainstTruth, .needs = kCluster | kOwnEngine | kPlaintext, .shards_min = 1, .replicas_min = 1, .tolerates = kNoFaults, .examines = "replies_true", .weight = 60,
     .settings = "drill.rounds=8 node.threads=1|1|2 appendonly=yes endpoint-port=6380 metrics-port=9121 metrics-bind=* target-sync-replicas=0|1|1|-1 cluster-single-shard=|yes cluster.shards=1 cluster.replicas=2 cluster.node_timeout=500ms..1s ; "
                 "drill.rounds=3 node.threads=1 appendonly=yes endpoint-port=6380 metrics-port=9121 metrics-bind=* target-sync-replicas=0|1|1 cluster-require-full-coverage=yes|no cluster-allow-replica-migration=no cluster.shards=1|2|2|3 cluster.replicas=1 cluster.node_timeout=500ms..1s"},
    {.name = "dead_links", .exclusive = DeadLinks, .needs = kCluster | kOwnEngine | kPlaintext, .shards_min = 1, .replicas_min = 2, .tolerates = kNoFaults, .examines = "replies_true options_hold", .needs_backoff = true, .weight = 3,
     .settings = "node.threads=1..3 appendonly=yes endpoint-port=6380 endpoint-timeout=35000 target-sync-replicas=0|1 cluster-secret=|a-secret-of-the-scenario cluster.shards=1 cluster.replicas=2 cluster.node_timeout=2s"},
    {.name = "full_voter", .exclusive = FullVoter, .needs = kCluster | kOwnEngine | kPlaintext, .shards_min = 1, .replicas_min = 2, .tolerates = kNoFaults, .examines = "replies_true options_hold", .weight = 3,
     .settings = "node.threads=1..2 appendonly=no cluster.shards=1 cluster.replicas=2 cluster.node_timeout=1s..2s"},
    {.name = "order_waits", .exclusive = OrderWaits, .needs = kCluster | kOwnEngine, .shards_min = 3, .replicas_min = 1, .tolerates = kNoFaults, .examines = "replies_true options_hold", .weight = 1,
     .settings = "node.threads=1..3 appendonly=yes|no cluster.shards=3 cluster.replicas=1 cluster.node_timeout=2s..15s"},
    {.name = "empty_primaries", .exclusive = EmptyPrimaries, .needs = kCluster, .shards_min = 3, .replicas_min = 1, .tolerates = kStalls, .examines = "replies_true options_hold copies_equal", .varies_links = true, .weight = 14,
     .settings = "node.threads=1 appendonly=no cluster.node_timeout=500ms..2s duration=6s"},
    {.name = "log_switches", .exclusive = LogSwitches, .needs = kStandalone, .replicas_min = 1, .tolerates = kReplicationFaults, .examines = "options_hold copies_equal", .varies_links = true, .weight = 3,
     .settings = "drill.rounds=3 node.threads=1..3 appendonly=yes|no appendfsync=everysec aof-use-rdb-preamble=yes|no rdbcompression=no replica-ignore-disk-write-errors=yes duration=8s"},
    {.name = "data_transcripts", .exclusive = DataTranscripts, .needs = kStandalone, .replicas_min = 1, .tolerates = kNoFaults, .examines = "replies_true copies_equal", .weight = 1,
     .settings = "node.threads=1..3 bf.bloom-use-random-seed=no appendonly=yes|yes|no aof-use-rdb-preamble=yes|no zset-max-listpack-entries=2|128 list-max-listpack-size=2|-2 stream-node-max-entries=2|100"},
    {.name = "server_transcripts", .exclusive = ServerSessions, .needs = kStandalone, .replicas_min = 1, .tolerates = kNoFaults, .examines = "replies_true copies_equal", .weight = 1,
     .settings = "node.threads=1..3 appendonly=yes|no ts-compaction-policy=max:10m:1h;sum:1s:0m:5m ts-duplicate-policy=sum"},
    {.name = "cluster_transcripts", .exclusive = ClusterSessions, .needs = kCluster, .shards_min = 3, .replicas_min = 1, .tolerates = kNoFaults, .examines = "replies_true copies_equal", .weight = 7,
     .settings = "node.threads=1..2 appendonly=yes cluster.node_timeout=1s..2s"},
    {.name = "sync_windows", .exclusive = SyncWindows, .needs = kCluster, .shards_min = 1, .replicas_min = 4, .tolerates = kStalls, .examines = "replies_true options_hold inner_rules", .weight = 72,
     .settings = "node.threads=1..3 target-sync-replicas=1 appendonly=yes appendfsync=always sync-eligible=no repl-backlog-size=1mb cluster.node_timeout=1s..1500ms duration=4s"},
    {.name = "sync_changes", .exclusive = SyncChanges, .needs = kCluster, .shards_min = 3, .replicas_min = 1, .tolerates = kDelays, .examines = "replies_true options_hold inner_rules", .weight = 16,
     .settings = "node.threads=1..3 target-sync-replicas=1 notify-keyspace-events=EA maxmemory-policy=volatile-random appendonly=no|yes cluster.node_timeout=700ms..2s duration=4s"},
    {.name = "sync_mass_loss", .exclusive = SyncMassLoss, .needs = kCluster, .shards_min = 2, .replicas_min = 1, .tolerates = kDelays, .examines = "options_hold inner_rules", .weight = 1,
     .settings = "node.threads=1..3 target-sync-replicas=1 flight-recorder=no cluster.shards=4..6 cluster.node_timeout=1s..3s duration=3s"},
    {.name = "sync_minimum", .exclusive = SyncMinimum, .needs = kCluster, .shards_min = 1, .replicas_min = 1, .tolerates = kStalls | FaultsOf({kLinkKill}), .examines = "replies_true options_hold inner_rules", .varies_links = true, .weight = 1,
     .settings = "drill.rounds=2 node.threads=1..3 target-sync-replicas=1 min-sync-replicas=1 notify-keyspace-events=Ex|E$ flight-recorder=no cluster.node_timeout=5s duration=8s"},
    {.name = "sync_old_nodes", .exclusive = SyncOldNodes, .needs = kCluster, .shards_min = 3, .replicas_min = 1, .tolerates = kStalls, .examines = "replies_true options_hold", .weight = 14,
     .settings = "node.threads=1..3 target-sync-replicas=1 appendonly=yes appendfsync=always cluster.node_timeout=700ms..1500ms duration=4s"},
    {.name = "sync_forced", .exclusive = SyncForced, .needs = kCluster, .shards_min = 3, .replicas_min = 1, .tolerates = kStalls, .examines = "replies_true options_hold inner_rules", .varies_links = true, .weight = 3,
     .settings = "node.threads=1..3 target-sync-replicas=1 appendonly=no|yes appendfsync=always cluster.node_timeout=700ms..1500ms duration=6s"},
    {.name = "sync_voters", .exclusive = SyncVoters, .needs = kCluster, .shards_min = 1, .replicas_min = 2, .tolerates = kStalls, .examines = "replies_true options_hold inner_rules", .varies_links = true, .weight = 14,
     .settings = "node.threads=1..2 target-sync-replicas=-1 cluster-require-full-coverage=no cluster.shards=1..3 cluster.node_timeout=700ms..1500ms duration=6s"},
    {.name = "sync_expiry", .exclusive = SyncExpiry, .needs = kCluster, .shards_min = 1, .replicas_min = 2, .tolerates = kDelays, .examines = "replies_true options_hold inner_rules", .varies_links = true, .weight = 2,
     .settings = "node.threads=1..3 target-sync-replicas=-1 enable-debug-command=yes cluster.node_timeout=1s..2s duration=4s"},
    {.name = "sync_clean_slots", .exclusive = SyncCleanSlots, .needs = kCluster, .shards_min = 1, .replicas_min = 1, .tolerates = kNoFaults, .examines = "replies_true options_hold inner_rules", .weight = 10,
     .settings = "drill.rounds=12 node.threads=2..4 target-sync-replicas=1 min-sync-replicas=1 cluster.node_timeout=1s..2s"},
    {.name = "sync_off", .exclusive = SyncOff, .needs = kCluster, .shards_min = 1, .replicas_min = 1, .tolerates = kNoFaults, .examines = "replies_true options_hold inner_rules", .varies_links = true, .weight = 1,
     .settings = "node.threads=1..3 enable-debug-command=yes repl-ping-replica-period=3600 cluster.node_timeout=1s..2s"},
    {.name = "search_cluster", .exclusive = SearchCluster, .needs = kCluster, .shards_min = 3, .replicas_min = 1, .tolerates = kNoFaults, .examines = "replies_true inner_rules", .weight = 1,
     .settings = "drill.rounds=4 drill.users_percent=50 node.threads=1..2 cluster-allow-replica-migration=no appendonly=yes|no network.latency=10us..30us network.jitter=0s..20us"},
    {.name = "search_definitions", .exclusive = SearchDefinitions, .needs = kCluster, .shards_min = 3, .tolerates = kNoFaults, .examines = "replies_true inner_rules", .weight = 1,
     .settings = "drill.rounds=3 drill.users_percent=50 node.threads=1..2 cluster-require-full-coverage=no appendonly=yes appendfsync=always aof-use-rdb-preamble=yes|no"},
    {.name = "search_failover", .exclusive = SearchFailover, .needs = kCluster, .shards_min = 1, .replicas_min = 1, .tolerates = kNoFaults, .examines = "replies_true inner_rules", .weight = 8,
     .settings = "drill.rounds=3 node.threads=1..2 cluster-allow-replica-migration=no appendonly=yes|no cluster.shards=3"},
    {.name = "search_graph", .exclusive = SearchGraph, .needs = kStandalone, .replicas_min = 1, .tolerates = kNoFaults, .examines = "copies_equal inner_rules", .weight = 1,
     .settings = "drill.rounds=3 node.threads=1..3"},
    {.name = "search_queries", .exclusive = SearchQueries, .needs = kStandalone, .replicas_min = 1, .tolerates = kNoFaults, .examines = "replies_true copies_equal inner_rules", .weight = 1,
     .settings = "drill.rounds=2 node.threads=1..3 appendonly=yes|no appendfsync=always aof-use-rdb-preamble=yes|no"},
    {.name = "search_long_queries", .exclusive = SearchLongQueries, .needs = kCluster, .shards_min = 2, .tolerates = kNoFaults, .examines = "replies_true inner_rules", .weight = 1,
     .settings = "drill.rounds=3 node.threads=1..2 network.latency=5us..20us network.jitter=0s..20us"},
    {.name = "series_cluster", .exclusive = SeriesCluster, .needs = kCluster, .shards_min = 3, .replicas_min = 1, .tolerates = kNoFaults, .examines = "replies_true copies_equal", .weight = 1,
     .settings = "drill.rounds=3 drill.users_percent=50 node.threads=1..2 cluster-allow-replica-migration=no appendonly=yes|no metrics-port=9121 metrics-bind=* network.latency=10us..30us network.jitter=0s..20us"},
    {.name = "series_queries", .exclusive = SeriesQueries, .needs = kStandalone, .replicas_min = 1, .tolerates = kNoFaults, .examines = "replies_true copies_equal", .weight = 1,
     .settings = "drill.rounds=120 drill.users_percent=30 node.threads=1..3 appendonly=yes|no aof-use-rdb-preamble=yes|no metrics-port=9121 metrics-bind=*"},
    {.name = "standby_shard", .exclusive = StandbyShard, .needs = kStandalone | kOwnEngine | kPlaintext, .replicas_min = 5, .tolerates = kNoFaults, .examines = "replies_true copies_equal", .weight = 2,
     .settings = "drill.rounds=4 node.replicas=5 node.threads=1..2 appendonly=yes|yes|no appendfsync=always|everysec network.latency=100us..2ms drill.knobs=copy-spool-bytes~16384"},
    {.name = "switchover", .exclusive = Switchovers, .needs = kStandalone | kOwnEngine | kPlaintext, .replicas_min = 5, .tolerates = kNoFaults, .examines = "replies_true copies_equal", .strikes_itself = true, .weight = 4,
     .settings = "drill.rounds=3 node.replicas=5 node.threads=1..2 appendonly=yes|yes|no appendfsync=always|everysec network.latency=100us..2ms"},
    {.name = "promotion", .exclusive = Promotion, .needs = kStandalone | kOwnEngine | kPlaintext, .replicas_min = 5, .tolerates = kNoFaults, .examines = "replies_true copies_equal", .strikes_itself = true, .weight = 1,
     .settings = "drill.rounds=1 node.replicas=5 node.threads=1..2 appendonly=yes|yes|no appendfsync=always|everysec network.latency=100us..2ms"},
    {.name = "rejoin", .exclusive = Rejoin, .needs = kStandalone | kOwnEngine | kPlaintext, .replicas_min = 5, .tolerates = kNoFaults, .examines = "replies_true copies_equal", .strikes_itself = true, .weight = 1,
     .settings = "drill.rounds=1 node.replicas=5 node.threads=1..2 appendonly=yes|yes|no appendfsync=always|everysec network.latency=100us..2ms"},
    {.name = "request_transcripts", .exclusive = RequestSessions, .needs = kStandalone, .tolerates = kNoFaults, .examines = "replies_true"},
    {.name = "lease_transcripts", .exclusive = LeaseSessions, .needs = kCluster, .shards_min = 1, .replicas_min = 2, .tolerates = kNoFaults, .examines = "replies_true"},
    {.name = "script", .exclusive = Script, .shards_min = 1},

    // Concurrent.
    {.name = "keyspace", .concurrent = RunKeyspaceClient, .final_check = CheckKeyspace, .weight = 16, .settings = "cluster-databases=8"},
    {.name = "commits", .concurrent = WatchCommits, .needs = kSynchronous, .weight = 8, .settings = "cluster-databases=|8"},
    {.name = "documents", .concurrent = WatchDocuments, .needs = kLowLatency, .weight = 2},
    {.name = "jobs", .concurrent = WatchJobs, .needs = kLowLatency | kOwnEngine, .weight = 2},
    {.name = "status", .concurrent = WatchStatus, .needs = kCluster | kFixedNodes | kPlaintext, .weight = 3, .settings = "metrics-port=9121"},
    {.name = "backups", .concurrent = WatchBackups, .final_check = CheckFinalBackup, .needs = kLowLatency | kCluster | kPlaintext, .weight = 2},
    {.name = "prometheus", .concurrent = WatchPrometheus, .needs = kLowLatency | kOwnEngine | kFixedNodes | kPlaintext, .weight = 2, .settings = "metrics-port=9121"},
    {.name = "endpoints", .concurrent = WatchEndpoints, .needs = kEndpoints | kPlaintext, .weight = 8},
    {.name = "pipelines", .concurrent = WatchPipelines, .needs = kEndpoints, .weight = 6},
    {.name = "rights", .concurrent = WatchRights, .needs = kEndpoints | kPlaintext | kFixedNodes, .weight = 2},
    {.name = "sessions", .concurrent = WatchSessions, .needs = kEndpoints | kPlaintext, .weight = 4},
    {.name = "sentinels", .concurrent = WatchSentinels, .needs = kSentinel, .weight = 40},
    {.name = "standby", .concurrent = WatchStandby, .needs = kSingleShard | kEndpoints | kPlaintext | kOwnEngine | kFixedNodes, .weight = 8},
    {.name = "replies", .concurrent = WatchReplies, .needs = kEndpoints | kPlaintext, .weight = 6, .settings = "cluster-databases=8"},
    {.name = "shared", .concurrent = WatchSharedConfig, .needs = kEndpoints | kPlaintext, .weight = 4},
    {.name = "restore", .concurrent = WatchRestore, .needs = kLowLatency | kCluster | kFixedNodes | kPlaintext, .weight = 1},
    {.name = "initial", .concurrent = [](Stage&) {}, .final_check = CheckInitialData, .needs = kCluster | kPlaintext, .weight = 6},
    {.name = "restart", .concurrent = [](Stage&) {}, .needs = kFixedNodes},  // concurrent/final_restart.h
    {.name = "guarantees", .concurrent = [](Stage&) {}, .needs = kCluster},  // spec/exact_run.h
    {.name = "groups", .concurrent = FloodGroups, .final_check = CheckGroupsSettle, .needs = kOwnEngine},  // explore's feature `key-groups`
    {.name = "moving", .concurrent = WatchMovingSlots, .needs = kEndpoints | kKeyMove, .weight = 40},
    {.name = "archive", .concurrent = WatchArchive, .final_check = CheckFinalArchive, .needs = kLowLatency | kCluster | kOwnEngine | kPlaintext, .weight = 6, .settings = "archive-url=s3://bucket archive-interval=200 archive-mark-interval=700 archive-keep=3 archive-buffer=||16kb s3-endpoint=http://10.9.0.1:9000 s3-token-service=http://10.9.0.1:9000 s3-role=archiver s3-web-identity-file=nodes.conf"},
});
// clang-format on

}  // namespace
}  // namespace workloads

std::span<const WorkloadRow> WorkloadTable() { return workloads::kWorkloads; }

}  // namespace norn::scenarios
