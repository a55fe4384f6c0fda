#pragma once
// The rows of the server commands; engine/command/family.h tells the columns.

#include "engine/command/family.h"
#include "engine/families/keys/key_handlers.h"
#include "engine/families/pubsub/pubsub_handlers.h"
#include "engine/families/server/server_forms.h"
#include "engine/families/server/server_handlers.h"

namespace norn {

// clang-format off
inline constexpr CommandSpec kServerRows[] = {
    {"archive", -2, 0, "", "", Placement::kHome, nullptr, "server", "9.1.0", "That of the subcommand", "Commands for the continuous backup.", ""},
    {"bgrewriteaof", 1, kNoAsyncLoading | kAdmin | kNoScript, "", "", Placement::kHome, handlers::BgRewriteAof, "server", "1.0.0", "O(N), N the keys, in the background", "Rewrites the append-only log in the background.", ""},
    {"bgsave", -1, kNoAsyncLoading | kAdmin | kNoScript, "", "", Placement::kHome, handlers::BgSave, "server", "1.0.0", "O(N), N the keys, in the background", "Saves a snapshot to disk in the background.", "[operation:oneof(schedule:SCHEDULE@3.2.2|cancel:CANCEL@8.1.0)]"},
    {"command", -1, kLoading | kStale | kSentinel, "connection", "", Placement::kHome, handlers::Command, "server", "2.8.13", "O(N), N all commands", "Returns details of all commands.", "", "nondeterministic_output_order"},
    {"commandlog", -2, 0, "", "", Placement::kHome, nullptr, "server", "8.1.0", "That of the subcommand", "Commands for the logs of slow and large commands.", ""},
    {"config", -2, 0, "", "", Placement::kHome, nullptr, "server", "2.0.0", "That of the subcommand", "Commands for the configuration.", ""},
    {"dbsize", 1, kReadonly | kFast, "keyspace", "", Placement::kAllShards, handlers::DbSize, "server", "1.0.0", "O(1)", "Returns the number of keys in the database.", "", "request_policy:all_shards,response_policy:agg_sum", {}, {}, nullptr, nullptr, nullptr, nullptr, FewPartitions::kKeyCount},
    {"debug", -2, kAdmin | kNoScript | kLoading | kStale | kProtected | kForDevelopers, "", "", Placement::kAllShards, handlers::Debug, "server", "1.0.0", "That of the subcommand", "Commands for debugging the server.", "", {}, {}, {}, handlers::DebugPlacement, nullptr, nullptr, handlers::DebugShowsData},
    {"failover", -1, kAdmin | kNoScript | kStale | kTakesTokens, "", "", Placement::kHome, handlers::Failover, "server", "6.2.0", "O(1)", "Starts a coordinated failover to a replica, without losing a write.", "[target:block(host:string port:integer [force:FORCE])=TO] [abort:ABORT] [milliseconds:integer=TIMEOUT]"},
    {"flushall", -1, kWrite | kEveryDb | kWholeDbs, "keyspace,dangerous", "", Placement::kAllShards, handlers::FlushAll, "server", "1.0.0", "O(N), N the keys of all databases", "Deletes all keys of all databases.", "[flush-type:oneof(async:ASYNC@4.0.0|sync:SYNC@6.2.0)]", "request_policy:all_shards,response_policy:all_succeeded", {}, {}, nullptr, nullptr, nullptr, nullptr, FewPartitions::kOccupied},
    {"flushdb", -1, kWrite | kWholeDbs, "keyspace,dangerous", "", Placement::kAllShards, handlers::FlushDb, "server", "1.0.0", "O(N), N the keys of the database", "Deletes all keys of the current database.", "[flush-type:oneof(async:ASYNC@4.0.0|sync:SYNC@6.2.0)]", "request_policy:all_shards,response_policy:all_succeeded", {}, {}, nullptr, nullptr, nullptr, nullptr, FewPartitions::kOccupied},
    {"hotkeys", -2, 0, "", "", Placement::kHome, nullptr, "server", "9.2.0", "That of the subcommand", "Commands for the detection of hot keys.", ""},
    {"info", -1, kLoading | kStale | kSentinel, "dangerous", "", Placement::kAllShards, handlers::Info, "server", "1.0.0", "O(1)", "Returns information and statistics about the server.", "[section:string]...", "nondeterministic_output,request_policy:all_shards,response_policy:special", {}, {}, nullptr, nullptr, nullptr, nullptr, FewPartitions::kFigures},
    {"lastsave", 1, kLoading | kStale | kFast, "admin,dangerous", "", Placement::kHome, handlers::LastSave, "server", "1.0.0", "O(1)", "Returns the Unix timestamp of the last successful save.", "", "nondeterministic_output"},
    {"latency", -2, 0, "", "", Placement::kHome, nullptr, "server", "2.8.13", "That of the subcommand", "Commands for latency diagnostics.", ""},
    {"lolwut", -1, kReadonly | kFast, "", "", Placement::kHome, handlers::Lolwut, "server", "5.0.0", "", "Displays computer art and the server's version.", "[version:integer=VERSION]"},
    {"memory", -2, 0, "", "", Placement::kHome, nullptr, "server", "4.0.0", "That of the subcommand", "Commands for memory diagnostics.", ""},
    {"module", -2, 0, "", "", Placement::kHome, nullptr, "server", "4.0.0", "That of the subcommand", "Commands for modules.", ""},
    {"psync", -3, kNoAsyncLoading | kAdmin | kNoMulti | kNoScript, "", "", Placement::kHome, handlers::PSync, "server", "2.8.0", "", "An internal command that starts a partial or full resynchronization.", "replicationid:string offset:integer"},
    {"replconf", -1, kAdmin | kNoScript | kLoading | kStale | kAllowBusy, "", "", Placement::kHome, handlers::ReplConf, "server", "3.0.0", "O(1)", "An internal command of the replication protocol.", ""},
    {"replicaof", -3, kNoAsyncLoading | kAdmin | kNoScript | kStale | kTakesTokens, "", "", Placement::kHome, handlers::ReplicaOf, "server", "5.0.0", "O(1)", "Configures the server as a replica of another, or promotes it to primary.", "args:oneof(host-port:block(host:string port:integer)|no-one:block(no:NO one:ONE)) [force:FORCE]"},
    {"monitor", 1, kAdmin | kNoScript | kLoading | kStale, "", "", Placement::kHome, handlers::Monitor, "server", "1.0.0", "O(1)", "Streams every command that the server processes.", ""},
    {"role", 1, kNoScript | kLoading | kStale | kFast | kSentinel, "admin,dangerous", "", Placement::kHome, handlers::Role, "server", "2.8.12", "O(1)", "Returns the replication role.", ""},
    {"save", 1, kNoAsyncLoading | kAdmin | kNoScript | kNoMulti, "", "", Placement::kHome, handlers::Save, "server", "1.0.0", "O(N), N the keys", "Saves a snapshot to disk synchronously.", ""},
    {"shutdown", -1, kAdmin | kNoScript | kLoading | kStale | kNoMulti | kSentinel | kAllowBusy, "", "", Placement::kHome, handlers::Shutdown, "server", "1.0.0", "O(N) when saving, N the keys of all databases; else O(1)", "Shuts the server down.", "[abort-selector:oneof(save-selector-block:block([save-selector:oneof(nosave:NOSAVE|save:SAVE)] [now:NOW@7.0.0] [force:FORCE@7.0.0] [safe:SAFE@9.0.0] [failover:FAILOVER@9.0.0])|abort:ABORT@7.0.0)]"},
    {"slaveof", 3, kNoAsyncLoading | kAdmin | kNoScript | kStale | kTakesTokens, "", "", Placement::kHome, handlers::ReplicaOf, "server", "1.0.0", "O(1)", "Configures the server as a replica of another, or promotes it to primary.", "args:oneof(host-port:block(host:string port:integer)|no-one:block(no:NO one:ONE))", "", "5.0.0", "`REPLICAOF`"},
    {"slowlog", -2, 0, "", "", Placement::kHome, nullptr, "server", "2.2.12", "That of the subcommand", "Commands for the slow log.", "", "", "8.1.0", "`COMMANDLOG`"},
    {"noderecords", -2, kAdmin | kNoScript | kLoading | kStale | kNoMulti | kAllowBusy, "", "", Placement::kHome, handlers::NodeRecords, "server", "9.1.0", "O(N), N the bytes returned", "An internal command by which norn-server --status --bundle fetches recordings and log lines.", "request:string..."},
    {"nodestatus", -1, kNoScript | kLoading | kStale | kNoMulti | kAllowBusy, "dangerous", "", Placement::kHome, handlers::NodeStatus, "server", "9.1.0", "O(N), N the nodes", "An internal command by which norn-server --status reads a node's view.", "[self:SELF]"},
    {"snapshot", 2, kAdmin | kNoMulti | kNoScript | kTakesTokens, "", "", Placement::kHome, handlers::Snapshot, "server", "1.0.0", "", "An internal command by which norn-server --backup fetches a snapshot.", "step:string"},
    {"swapdb", 3, kWrite | kFast | kSwapsDbs | kWholeDbs, "keyspace,dangerous", "", Placement::kAllShards, handlers::SwapDb, "server", "4.0.0", "O(N), N the watched keys of both databases", "Swaps two databases.", "index1:integer index2:integer", {}, {}, {}, nullptr, nullptr, nullptr, nullptr, FewPartitions::kOccupied},
    {"sync", 1, kNoAsyncLoading | kAdmin | kNoMulti | kNoScript, "", "", Placement::kHome, handlers::Sync, "server", "1.0.0", "", "An internal command that starts a full synchronization.", ""},
    {"time", 1, kLoading | kStale | kFast, "", "", Placement::kHome, handlers::Time, "server", "2.6.0", "O(1)", "Returns the server time.", "", "nondeterministic_output"},
};

// The subcommands of one container stand together.
inline constexpr CommandSpec kServerSubcommandRows[] = {
    {"archive|help", 2, kLoading | kStale, "", "", Placement::kHome, handlers::ArchiveHelp, "server", "9.1.0", "O(1)", "Lists the subcommands of ARCHIVE.", ""},
    {"archive|mark", 3, kAdmin | kNoMulti | kNoScript | kTakesTokens, "", "", Placement::kHome, handlers::ArchiveMark, "server", "9.1.0", "O(N), N the shards", "Names the present moment of all shards in the archive, and returns its time.", "name:string"},
    {"commandlog|get", 4, kAdmin | kLoading | kStale, "", "", Placement::kHome, handlers::CommandLogGet, "server", "8.1.0", "O(N), N the entries replied", "Returns the entries of a command log.", "count:integer type:oneof(slow:string|large-request:string|large-reply:string)", "request_policy:all_nodes,nondeterministic_output"},
    {"commandlog|help", 2, kLoading | kStale, "", "", Placement::kHome, handlers::CommandLogHelp, "server", "8.1.0", "O(1)", "Lists the subcommands of COMMANDLOG.", ""},
    {"commandlog|len", 3, kAdmin | kLoading | kStale, "", "", Placement::kHome, handlers::CommandLogLen, "server", "8.1.0", "O(1)", "Returns the length of a command log.", "type:oneof(slow:string|large-request:string|large-reply:string)", "request_policy:all_nodes,response_policy:agg_sum,nondeterministic_output"},
    {"commandlog|reset", 3, kAdmin | kLoading | kStale, "", "", Placement::kHome, handlers::CommandLogReset, "server", "8.1.0", "O(N), N the entries of the log", "Clears a command log.", "type:oneof(slow:string|large-request:string|large-reply:string)", "request_policy:all_nodes,response_policy:all_succeeded"},
    {"command|count", 2, kLoading | kStale | kSentinel, "connection", "", Placement::kHome, handlers::CommandCount, "server", "2.8.13", "O(1)", "Returns the number of commands.", ""},
    {"command|docs", -2, kLoading | kStale | kSentinel, "connection", "", Placement::kHome, handlers::CommandDocs, "server", "7.0.0", "O(N), N the commands asked for", "Returns the documentation of commands.", "[command-name:string]...", "nondeterministic_output_order"},
    {"command|getkeys", -3, kLoading | kStale | kSentinel, "connection", "", Placement::kHome, handlers::CommandGetKeys, "server", "2.8.13", "O(N), N the words of the command", "Extracts the keys from a command.", "command:string [arg:string]..."},
    {"command|getkeysandflags", -3, kLoading | kStale | kSentinel, "connection", "", Placement::kHome, handlers::CommandGetKeysAndFlags, "server", "7.0.0", "O(N), N the words of the command", "Extracts the keys and their access flags from a command.", "command:string [arg:string]..."},
    {"command|help", 2, kLoading | kStale | kSentinel, "connection", "", Placement::kHome, handlers::CommandHelp, "server", "5.0.0", "O(1)", "Lists the subcommands of COMMAND.", ""},
    {"command|info", -2, kLoading | kStale | kSentinel, "connection", "", Placement::kHome, handlers::CommandInfo, "server", "2.8.13", "O(N), N the commands asked for", "Returns details of some or all commands.", "[command-name:string]...", "nondeterministic_output_order"},
    {"command|list", -2, kLoading | kStale | kSentinel, "connection", "", Placement::kHome, handlers::CommandList, "server", "7.0.0", "O(N), N all commands", "Returns the names of commands.", "[filterby:oneof(module-name:string=MODULE|category:string=ACLCAT|pattern:pattern=PATTERN)=FILTERBY]", "nondeterministic_output_order"},
    {"config|get", -3, kAdmin | kNoScript | kLoading | kStale, "", "", Placement::kHome, handlers::ConfigGet, "server", "2.0.0", "O(N), N the parameters of the server", "Returns the values of configuration parameters.", "parameter:string..."},
    {"config|help", 2, kLoading | kStale, "", "", Placement::kHome, handlers::ConfigHelp, "server", "5.0.0", "O(1)", "Lists the subcommands of CONFIG.", ""},
    {"config|resetstat", 2, kAdmin | kNoScript | kLoading | kStale, "", "", Placement::kAllShards, handlers::ConfigResetStat, "server", "2.0.0", "O(1)", "Resets the server's statistics.", "", "request_policy:all_nodes,response_policy:all_succeeded"},
    {"config|rewrite", 2, kAdmin | kNoScript | kLoading | kStale, "", "", Placement::kHome, handlers::ConfigRewrite, "server", "2.8.0", "O(1)", "Writes the current configuration to the configuration file.", "", "request_policy:all_nodes,response_policy:all_succeeded"},
    {"config|set", -4, kAdmin | kNoScript | kLoading | kStale, "", "", Placement::kAllShards, handlers::ConfigSet, "server", "2.0.0", "O(N), N the parameters given", "Sets configuration parameters of the running server.", "data:block(parameter:string value:string)...", "request_policy:all_nodes,response_policy:all_succeeded", {}, {}, nullptr, nullptr, handlers::IsSecretOfConfigSet},
    {"hotkeys|get", 2, kAdmin | kNoScript | kLoading | kStale, "", "", Placement::kHome, handlers::HotKeysGet, "server", "9.2.0", "O(N log N), N hotkeys-top-k times the threads", "Returns the most accessed keys of the last whole window.", "", "nondeterministic_output,request_policy:all_nodes,response_policy:special"},
    {"hotkeys|help", 2, kLoading | kStale, "", "", Placement::kHome, handlers::HotKeysHelp, "server", "9.2.0", "O(1)", "Lists the subcommands of HOTKEYS.", ""},
    {"hotkeys|reset", 2, kAdmin | kNoScript | kLoading | kStale, "", "", Placement::kHome, handlers::HotKeysReset, "server", "9.2.0", "O(N), N the keys counted", "Discards the counts of hot keys.", "", "request_policy:all_nodes,response_policy:all_succeeded"},
    {"latency|doctor", 2, kAdmin | kNoScript | kLoading | kStale, "", "", Placement::kHome, handlers::LatencyDoctor, "server", "2.8.13", "O(1)", "Returns a latency report.", "", "nondeterministic_output,request_policy:all_nodes,response_policy:special"},
    {"latency|graph", 3, kAdmin | kNoScript | kLoading | kStale, "", "", Placement::kHome, handlers::LatencyGraph, "server", "2.8.13", "O(1)", "Returns a latency graph of an event.", "event:string", "nondeterministic_output,request_policy:all_nodes,response_policy:special"},
    {"latency|help", 2, kLoading | kStale, "", "", Placement::kHome, handlers::LatencyHelp, "server", "2.8.13", "O(1)", "Lists the subcommands of LATENCY.", ""},
    {"latency|histogram", -2, kAdmin | kNoScript | kLoading | kStale, "", "", Placement::kHome, handlers::LatencyHistogram, "server", "7.0.0", "O(N), N the commands with latencies", "Returns the latency histograms of commands.", "[command:string]...", "nondeterministic_output,request_policy:all_nodes,response_policy:special"},
    {"latency|history", 3, kAdmin | kNoScript | kLoading | kStale, "", "", Placement::kHome, handlers::LatencyHistory, "server", "2.8.13", "O(1)", "Returns the latency samples of an event.", "event:string", "nondeterministic_output,request_policy:all_nodes,response_policy:special"},
    {"latency|latest", 2, kAdmin | kNoScript | kLoading | kStale, "", "", Placement::kHome, handlers::LatencyLatest, "server", "2.8.13", "O(1)", "Returns the latest latency samples of all events.", "", "nondeterministic_output,request_policy:all_nodes,response_policy:special"},
    {"latency|reset", -2, kAdmin | kNoScript | kLoading | kStale, "", "", Placement::kHome, handlers::LatencyReset, "server", "2.8.13", "O(1)", "Resets the latency data of events.", "[event:string]...", "request_policy:all_nodes,response_policy:agg_sum"},
    {"memory|doctor", 2, 0, "", "", Placement::kAllShards, handlers::MemoryDoctor, "server", "4.0.0", "O(1)", "Reports problems with the use of memory.", "", "nondeterministic_output,request_policy:all_shards,response_policy:special", {}, {}, nullptr, nullptr, nullptr, nullptr, FewPartitions::kFigures},
    {"memory|groups", 2, kAdmin | kNoScript | kNoMulti | kStale | kTakesTokens, "", "", Placement::kHome, handlers::MemoryGroups, "server", "9.2.0", "O(N), N the groups of key-groups", "Returns the keys, memory and counters of each key group.", "", "nondeterministic_output,request_policy:all_shards,response_policy:special"},
    {"memory|help", 2, kLoading | kStale, "", "", Placement::kHome, handlers::MemoryHelp, "server", "4.0.0", "O(1)", "Lists the subcommands of MEMORY.", ""},
    {"memory|malloc-stats", 2, kLoading, "", "", Placement::kAllShards, handlers::MemoryMallocStats, "server", "4.0.0", "O(1)", "Returns the statistics of the allocator.", "", "nondeterministic_output,request_policy:all_shards,response_policy:special", {}, {}, nullptr, nullptr, nullptr, nullptr, FewPartitions::kFigures},
    {"memory|prefixes", -2, kAdmin | kNoScript | kNoMulti | kStale | kTakesTokens | kEveryDb, "", "", Placement::kHome, handlers::MemoryPrefixes, "server", "9.2.0", "O(N), N the keys", "Returns the key prefixes that take the most memory, and the key groups.", "[prefix:string=PREFIX] [count:integer=COUNT]", "nondeterministic_output,request_policy:all_shards,response_policy:special"},
    {"memory|purge", 2, kLoading, "", "", Placement::kAllShards, handlers::MemoryPurge, "server", "4.0.0", "O(N), N the memory that waits to be given back", "Returns unused memory to the operating system.", "", "request_policy:all_shards,response_policy:all_succeeded"},
    {"memory|stats", 2, 0, "", "", Placement::kAllShards, handlers::MemoryStats, "server", "4.0.0", "O(1)", "Returns details about memory usage.", "", "nondeterministic_output,request_policy:all_shards,response_policy:special", {}, {}, nullptr, nullptr, nullptr, nullptr, FewPartitions::kFigures},
    {"memory|usage", -3, kReadonly, "", "idx:2>range:0:1:0(RO)", Placement::kKeys, handlers::MemoryUsage, "server", "4.0.0", "O(N), N the samples", "Estimates the memory usage of a key in bytes.", "key:key [count:integer=SAMPLES]"},
    {"module|help", 2, kLoading | kStale, "", "", Placement::kHome, handlers::ModuleHelp, "server", "5.0.0", "O(1)", "Lists the subcommands of MODULE.", ""},
    {"module|list", 2, kAdmin | kNoScript, "", "", Placement::kHome, handlers::ModuleList, "server", "4.0.0", "O(1)", "Returns the modules whose commands the server has.", "", "nondeterministic_output_order"},
    {"slowlog|get", -2, kAdmin | kLoading | kStale, "", "", Placement::kHome, handlers::SlowLogGet, "server", "2.2.12", "O(N), N the entries replied", "Returns the entries of the slow log.", "[count:integer]", "request_policy:all_nodes,nondeterministic_output", "8.1.0", "`COMMANDLOG GET <count> SLOW`"},
    {"slowlog|help", 2, kLoading | kStale, "", "", Placement::kHome, handlers::SlowLogHelp, "server", "6.2.0", "O(1)", "Lists the subcommands of SLOWLOG.", "", "", "8.1.0", "`COMMANDLOG HELP`"},
    {"slowlog|len", 2, kAdmin | kLoading | kStale, "", "", Placement::kHome, handlers::SlowLogLen, "server", "2.2.12", "O(1)", "Returns the length of the slow log.", "", "request_policy:all_nodes,response_policy:agg_sum,nondeterministic_output", "8.1.0", "`COMMANDLOG LEN SLOW`"},
    {"slowlog|reset", 2, kAdmin | kLoading | kStale, "", "", Placement::kHome, handlers::SlowLogReset, "server", "2.2.12", "O(N), N the entries of the log", "Clears the slow log.", "", "request_policy:all_nodes,response_policy:all_succeeded", "8.1.0", "`COMMANDLOG RESET SLOW`"},
};
// clang-format on

inline constexpr Family kServerFamily = {.name = "server",
                                         .commands = kServerRows,
                                         .subcommands = kServerSubcommandRows,
                                         .undrawn = kServerUndrawn};

}  // namespace norn
