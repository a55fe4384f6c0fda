#pragma once
// The rows of the cluster commands; engine/command/family.h tells the columns.

#include "engine/command/family.h"
#include "engine/families/cluster/cluster_handlers.h"

namespace norn {

// For a command that collects its tokens itself, because it waits for others in between: in a transaction it would wait for ever.
constexpr Placement AtHome(std::span<const std::string_view>) { return Placement::kHome; }

// clang-format off
inline constexpr CommandSpec kClusterRows[] = {
    {"asking", 1, kFast | kAsksForNext, "connection", "", Placement::kHome, handlers::Asking, "cluster", "3.0.0", "O(1)", "Signals that the next command follows an -ASK redirection.", ""},
    {"cluster", -2, 0, "", "", Placement::kHome, nullptr, "cluster", "3.0.0", "That of the subcommand", "Commands for the cluster.", ""},
    {"clusterscan", -2, kReadonly | kTouchesArbitraryKeys, "keyspace", "idx:1>range:0:1:0(NOT_KEY)", Placement::kAllShards, handlers::Cluster<ClusterOrder::kScan>, "cluster", "9.1.0", "O(1) for each call, O(N) for a whole iteration, N the keys of the cluster", "Iterates over the keys of a cluster.", "cursor:string [pattern:pattern=MATCH] [count:integer=COUNT] [type:string=TYPE] [slot:integer=SLOT]", "nondeterministic_output,request_policy:special,response_policy:special"},
    {"nodeauth", -3, kAdmin | kNoScript | kLoading | kStale | kNoAuth | kNoMulti | kAllowBusy, "", "", Placement::kHome, handlers::NodeAuth, "cluster", "9.1.0", "O(1)", "Logs in another node of the cluster; internal.", "step:string argument:string...", "", {}, {}, nullptr, nullptr, handlers::IsSecretOfNodeAuth},
    {"nodeshare", -2, kAdmin | kNoScript | kLoading | kStale | kNoMulti | kAllowBusy, "", "", Placement::kHome, handlers::NodeShare, "cluster", "9.1.0", "O(N), N the bytes of the request", "Exchanges users and settings with another node of the cluster; internal.", "piece:string...", "", {}, {}, nullptr, nullptr, handlers::IsSecretOfNodeShare},
    {"nodearchive", 2, kAdmin | kNoScript | kLoading | kStale | kNoMulti | kAllowBusy, "", "", Placement::kHome, handlers::NodeArchive, "cluster", "9.1.0", "O(1)", "Takes a step of a mark in the archive for another node of the cluster; internal.", "request:string", "", {}, {}, nullptr, nullptr, handlers::IsSecretOfNodeShare},
    {"nodeusage", 2, kAdmin | kNoScript | kLoading | kStale | kNoMulti | kAllowBusy, "", "", Placement::kHome, handlers::NodeUsage, "cluster", "9.1.0", "O(N), N the bytes of the request", "Exchanges what users have consumed with another node of the cluster; internal.", "request:string", "", {}, {}, nullptr, nullptr, handlers::IsSecretOfNodeShare},
    {"readonly", 1, kFast | kLoading | kStale, "connection", "", Placement::kHome, handlers::ReadOnly, "cluster", "3.0.0", "O(1)", "Enables read-only queries at a replica.", ""},
    {"readwrite", 1, kFast | kLoading | kStale, "connection", "", Placement::kHome, handlers::ReadWrite, "cluster", "3.0.0", "O(1)", "Disables read-only queries at a replica.", ""},
    {"trimslots", -5, kWrite | kEveryDb | kWholeDbs, "keyspace,dangerous", "", Placement::kAllShards, handlers::TrimSlots, "cluster", "8.4.0", "O(N), N the keys of the slots", "Deletes the keys of hash slots that the node does not serve.", "ranges:block(numranges:integer slots:block(startslot:integer endslot:integer)...)=RANGES"},
};

// The subcommands of one container stand together.
inline constexpr CommandSpec kClusterSubcommandRows[] = {
    {"cluster|addslots", -3, kNoAsyncLoading | kAdmin | kStale | kTakesTokens, "", "", Placement::kHome, handlers::Cluster<ClusterOrder::kAddSlots>, "cluster", "3.0.0", "O(N), N the slots given", "Assigns unassigned hash slots to the node.", "slot:integer..."},
    {"cluster|addslotsrange", -4, kNoAsyncLoading | kAdmin | kStale | kTakesTokens, "", "", Placement::kHome, handlers::Cluster<ClusterOrder::kAddSlotsRange>, "cluster", "7.0.0", "O(N), N the slots of the ranges", "Assigns ranges of unassigned hash slots to the node.", "range:block(start-slot:integer end-slot:integer)..."},
    {"cluster|bumpepoch", 2, kNoAsyncLoading | kAdmin | kStale | kTakesTokens, "", "", Placement::kHome, handlers::Cluster<ClusterOrder::kBumpEpoch>, "cluster", "3.0.0", "O(N), N the nodes", "Advances the config epoch of the node.", "", "nondeterministic_output"},
    {"cluster|cancelslotmigrations", -2, kNoAsyncLoading | kAdmin | kStale | kTakesTokens | kEveryDb, "", "", Placement::kAllShards, handlers::Cluster<ClusterOrder::kCancelSlotMigrations>, "cluster", "9.0.0", "O(N), N the migrations under way", "Cancels the slot migrations of the node.", "[all:ALL]", "", "", "", AtHome},
    {"cluster|count-failure-reports", 3, kAdmin | kStale | kTakesTokens, "", "", Placement::kHome, handlers::Cluster<ClusterOrder::kCountFailureReports>, "cluster", "3.0.0", "O(N), N the reports", "Returns the number of active failure reports about a node.", "node-id:string", "nondeterministic_output"},
    {"cluster|countkeysinslot", 3, kStale | kShowsData, "", "", Placement::kAllShards, handlers::Cluster<ClusterOrder::kCountKeysInSlot>, "cluster", "3.0.0", "O(1)", "Returns the number of keys in a hash slot.", "slot:integer", {}, {}, {}, nullptr, nullptr, nullptr, nullptr, FewPartitions::kOfSlot},
    {"cluster|delslots", -3, kNoAsyncLoading | kAdmin | kStale | kTakesTokens, "", "", Placement::kHome, handlers::Cluster<ClusterOrder::kDelSlots>, "cluster", "3.0.0", "O(N), N the slots given", "Unassigns hash slots.", "slot:integer..."},
    {"cluster|delslotsrange", -4, kNoAsyncLoading | kAdmin | kStale | kTakesTokens, "", "", Placement::kHome, handlers::Cluster<ClusterOrder::kDelSlotsRange>, "cluster", "7.0.0", "O(N), N the slots of the ranges", "Unassigns ranges of hash slots.", "range:block(start-slot:integer end-slot:integer)..."},
    {"cluster|elastic", -3, kAdmin | kNoScript | kLoading | kStale | kNoMulti | kAllowBusy, "", "", Placement::kHome, handlers::Cluster<ClusterOrder::kElastic>, "cluster", "9.1.0", "O(N), N the nodes", "Shows or steers the controller that heals, grows and shrinks the cluster.", "action:oneof(status:STATUS|pause:PAUSE|resume:RESUME|range:string=SHARDS|drained<node>:string=DRAIN|undrained<node>:string=UNDRAIN)", "nondeterministic_output"},
    {"cluster|failover", -2, kNoAsyncLoading | kAdmin | kStale | kTakesTokens, "", "", Placement::kHome, handlers::Cluster<ClusterOrder::kFailover>, "cluster", "3.0.0", "O(1)", "Forces a replica to take over from its primary.", "[options:oneof(force:FORCE|takeover:TAKEOVER)]"},
    {"cluster|flushslot", -3, kWrite | kAdmin | kNoAsyncLoading | kEveryDb | kWholeDbs, "keyspace", "", Placement::kAllShards, handlers::ClusterFlushSlot, "cluster", "9.0.0", "O(N), N the keys of the slot", "Deletes all keys of a hash slot.", "slot:integer [flush-type:oneof(async:ASYNC|sync:SYNC)]"},
    {"cluster|flushslots", 2, kNoAsyncLoading | kAdmin | kStale | kTakesTokens, "", "", Placement::kAllShards, handlers::Cluster<ClusterOrder::kFlushSlots>, "cluster", "3.0.0", "O(N), N the slots of the node", "Removes all hash slots from the node.", ""},
    {"cluster|forget", 3, kNoAsyncLoading | kAdmin | kStale | kTakesTokens, "", "", Placement::kHome, handlers::Cluster<ClusterOrder::kForget>, "cluster", "3.0.0", "O(N), N the nodes", "Removes a node from the nodes table.", "node-id:string"},
    {"cluster|getkeysinslot", 4, kStale | kShowsData, "", "", Placement::kAllShards, handlers::Cluster<ClusterOrder::kGetKeysInSlot>, "cluster", "3.0.0", "O(N), N the keys asked for", "Returns keys of a hash slot.", "slot:integer count:integer", "nondeterministic_output", {}, {}, nullptr, nullptr, nullptr, nullptr, FewPartitions::kOfSlot},
    {"cluster|getslotmigrations", 2, kAdmin | kStale | kTakesTokens, "", "", Placement::kHome, handlers::Cluster<ClusterOrder::kGetSlotMigrations>, "cluster", "9.0.0", "O(N), N the migrations remembered", "Lists the slot migrations of the node.", "", "nondeterministic_output"},
    {"cluster|help", 2, kLoading | kStale, "", "", Placement::kHome, handlers::ClusterHelp, "cluster", "5.0.0", "O(1)", "Lists the subcommands of CLUSTER.", ""},
    {"cluster|info", 2, kLoading | kStale, "", "", Placement::kHome, handlers::Cluster<ClusterOrder::kInfo>, "cluster", "3.0.0", "O(N), N the nodes", "Returns the state of the cluster.", "", "nondeterministic_output"},
    {"cluster|keyslot", 3, kStale, "", "", Placement::kHome, handlers::Cluster<ClusterOrder::kKeySlot>, "cluster", "3.0.0", "O(N), N the bytes of the key", "Returns the hash slot of a key.", "key:string"},
    {"cluster|links", 2, kStale, "", "", Placement::kHome, handlers::Cluster<ClusterOrder::kLinks>, "cluster", "7.0.0", "O(N), N the nodes", "Lists the cluster bus links of the node.", "", "nondeterministic_output"},
    {"cluster|meet", -4, kNoAsyncLoading | kAdmin | kStale | kTakesTokens, "", "", Placement::kHome, handlers::Cluster<ClusterOrder::kMeet>, "cluster", "3.0.0", "O(1)", "Makes the node join the cluster of another node.", "ip:string port:integer [cluster-bus-port:integer@4.0.0]"},
    {"cluster|migrateslots", -4, kNoAsyncLoading | kAdmin | kStale | kTakesTokens | kEveryDb, "", "", Placement::kAllShards, handlers::Cluster<ClusterOrder::kMigrateSlots>, "cluster", "9.0.0", "O(N), N the slots of the ranges", "Migrates ranges of hash slots with their keys to other nodes.", "slotsrange:block(start-slot:integer=SLOTSRANGE end-slot:integer node-id:string=NODE)...", "", "", "", AtHome},
    {"cluster|myid", 2, kLoading | kStale, "", "", Placement::kHome, handlers::Cluster<ClusterOrder::kMyId>, "cluster", "3.0.0", "O(1)", "Returns the id of the node.", ""},
    {"cluster|myshardid", 2, kLoading | kStale, "", "", Placement::kHome, handlers::Cluster<ClusterOrder::kMyShardId>, "cluster", "7.2.0", "O(1)", "Returns the id of the shard of the node.", "", "nondeterministic_output"},
    {"cluster|nodes", 2, kLoading | kStale, "", "", Placement::kHome, handlers::Cluster<ClusterOrder::kNodes>, "cluster", "3.0.0", "O(N), N the nodes", "Lists the nodes of the cluster.", "", "nondeterministic_output"},
    {"cluster|replicas", 3, kAdmin | kStale | kTakesTokens, "", "", Placement::kHome, handlers::Cluster<ClusterOrder::kReplicas>, "cluster", "5.0.0", "O(N), N the nodes", "Lists the replicas of a primary.", "node-id:string", "nondeterministic_output"},
    {"cluster|replicate", -3, kNoAsyncLoading | kAdmin | kStale | kTakesTokens, "", "", Placement::kAllShards, handlers::Cluster<ClusterOrder::kReplicate>, "cluster", "3.0.0", "O(1)", "Configures the node as a replica of a primary, or makes it an empty primary.", "args:oneof(node-id:string|no-one:block(no:NO one:ONE)@9.0.0)", "", "", "", AtHome},
    {"cluster|reset", -2, kAdmin | kNoScript | kStale | kTakesTokens, "", "", Placement::kAllShards, handlers::Cluster<ClusterOrder::kReset>, "cluster", "3.0.0", "O(N), N the nodes; and that of FLUSHALL on a replica", "Resets the node.", "[reset-type:oneof(hard:HARD|soft:SOFT)]", "", "", "", AtHome},
    {"cluster|saveconfig", 2, kNoAsyncLoading | kAdmin | kStale | kTakesTokens, "", "", Placement::kHome, handlers::Cluster<ClusterOrder::kSaveConfig>, "cluster", "3.0.0", "O(N), N the nodes", "Saves the cluster configuration to disk.", ""},
    {"cluster|set-config-epoch", 3, kNoAsyncLoading | kAdmin | kStale | kTakesTokens, "", "", Placement::kHome, handlers::Cluster<ClusterOrder::kSetConfigEpoch>, "cluster", "3.0.0", "O(1)", "Sets the config epoch of a new node.", "config-epoch:integer"},
    {"cluster|setslot", -4, kNoAsyncLoading | kAdmin | kStale | kMayReplicate | kTakesTokens, "", "", Placement::kAllShards, handlers::Cluster<ClusterOrder::kSetSlot>, "cluster", "3.0.0", "O(1)", "Assigns a hash slot to a node, or sets its migration state.", "slot:integer subcommand:oneof(importing<node-id>:string=IMPORTING|migrating<node-id>:string=MIGRATING|node<node-id>:string=NODE|stable:STABLE) [timeout<timeout>:integer=TIMEOUT@8.0.0]", "", "", "", AtHome},
    {"cluster|shards", 2, kLoading | kStale, "", "", Placement::kHome, handlers::Cluster<ClusterOrder::kShards>, "cluster", "7.0.0", "O(N), N the nodes", "Lists the shards of the cluster with their slots and nodes.", "", "nondeterministic_output"},
    {"cluster|slaves", 3, kAdmin | kStale | kTakesTokens, "", "", Placement::kHome, handlers::Cluster<ClusterOrder::kReplicas>, "cluster", "3.0.0", "O(N), N the nodes", "Lists the replicas of a primary.", "node-id:string", "nondeterministic_output", "5.0.0", "`CLUSTER REPLICAS`"},
    {"cluster|slot-stats", -4, kStale | kLoading | kShowsData, "", "", Placement::kAllShards, handlers::Cluster<ClusterOrder::kSlotStats>, "cluster", "8.0.0", "O(N), N the slots asked for; O(N*log(N)) with ORDERBY", "Returns usage statistics of the hash slots of the node.", "filter:oneof(slotsrange:block(start-slot:integer end-slot:integer)=SLOTSRANGE|orderby:block(metric:string [limit:integer=LIMIT] [order:oneof(asc:ASC|desc:DESC)])=ORDERBY)", "nondeterministic_output,request_policy:all_shards"},
    {"cluster|slots", 2, kLoading | kStale, "", "", Placement::kHome, handlers::Cluster<ClusterOrder::kSlots>, "cluster", "3.0.0", "O(N), N the nodes", "Returns the mapping of hash slots to nodes.", "", "nondeterministic_output"},
    {"cluster|syncslots", -3, kNoAsyncLoading | kAdmin | kStale | kTakesTokens | kImportsSlots, "", "", Placement::kAllShards, handlers::Cluster<ClusterOrder::kSyncSlots>, "cluster", "9.0.0", "O(N), N the bytes of the message", "An internal command of slot migrations between nodes.", "", "", "", "", AtHome},
};

inline constexpr UndrawnCommand kClusterUndrawn[] = {
    {"cluster|flushslot", "needs the slots of a cluster"},
    {"trimslots", "needs the slots of a cluster"},
};
// clang-format on

inline constexpr Family kClusterFamily = {.name = "cluster",
                                          .commands = kClusterRows,
                                          .subcommands = kClusterSubcommandRows,
                                          .undrawn = kClusterUndrawn};

}  // namespace norn
