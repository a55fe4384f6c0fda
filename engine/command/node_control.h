#pragma once
// What a handler of Placement::kHome may ask of the node it runs in. Implemented by engine/node; an interface because
// commands stand below it on the ladder.
//
// Calls marked "parks" gather from or reach every executor and suspend the calling fiber.

#include <array>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "engine/acl/access.h"
#include "engine/base/ids.h"
#include "engine/base/request_budget.h"
#include "engine/base/time.h"
#include "engine/command/client_control.h"
#include "engine/command/cluster_control.h"
#include "engine/command/hot_keys.h"
#include "engine/command/migration_control.h"
#include "engine/command/performance_log.h"
#include "engine/command/persistence_control.h"
#include "engine/command/replication_control.h"
#include "engine/command/script_control.h"
#include "engine/command/stats.h"
#include "engine/command/table.h"
#include "engine/config/fwd.h"
#include "engine/env/env.h"
#include "engine/keyspace/keyspace.h"
#include "engine/meter/usage.h"
#include "engine/pubsub/invalidations.h"
#include "engine/pubsub/monitors.h"
#include "engine/pubsub/pubsub.h"
#include "engine/session/client_tally.h"
#include "engine/tier/tier_stats.h"

namespace norn {

class AccessControl;
class ArchiveControl;
class BackupControl;
class KeyReportControl;
class RetainingLog;
class StatusControl;
class SharedConfigControl;
class PeerLinks;
class UsageControl;
struct InexactSet;

// What else holds writes back, as bits. Each lets go of its own hold only: neither CLIENT UNPAUSE nor a failover that is over lets
// clients write while the node ends.
enum class WriteHold : uint8_t {
  kFailover = 1,
  kShutdown = 2,
  kBackup = 4,
  kArchive = 8,
  kSwitchover = 16,
};

// Per shard and database, gathered for INFO, DBSIZE-like needs and MEMORY STATS.
struct DbStats {
  uint64_t keys = 0;
  uint64_t expires = 0;
  int64_t avg_ttl_ms = 0;
  uint64_t timed_objects = 0;  // hashes with fields that expire
  uint64_t used_bytes = 0;
  uint64_t overhead_bytes = 0;
};

// A certificate in use; an empty serial number: there is none.
struct CertificateFacts {
  std::string serial = {};  // hexadecimal
  int64_t expires_unix_s = 0;
};

struct TlsFacts {
  CertificateFacts server;
  CertificateFacts alt = {};  // tls-alt-cert-file
  CertificateFacts client;
  CertificateFacts ca;  // the first of them to expire
  bool in_use = false;
};

struct NodeStats {
  TlsFacts tls;
  PersistenceStats persistence;
  ScriptStats scripts;
  ReplicationStats replication;
  ExecutorStats totals;                          // summed over executors
  KeyspaceStats keyspace;                        // summed over shards (keyspace.h)
  std::vector<DbStats> dbs;                      // by database index, summed over shards
  SumsByType named;                              // values of types that name themselves
  meter::UsageByUser usage;                      // on this node, since its start
  std::optional<meter::UsageByUser> usage_sums;  // UsageControl::KnownSums
  HotKeyReport hot_keys;                         // only with StatsRequest::details
  uint64_t active_threads = 0;                   // whose clients send requests
  uint64_t connected_clients = 0;
  uint64_t endpoint_clients = 0;
  uint64_t endpoint_links = 0;    // from the endpoints of other nodes
  uint64_t endpoint_streams = 0;  // on those links; no part of connected_clients
  uint64_t paused_clients = 0;
  uint64_t blocked_clients = 0;
  WaitingClients waiting_clients;  // has every reason
  uint64_t watching_clients = 0;
  uint64_t watched_keys = 0;
  uint64_t blocking_keys = 0;        // waited for
  uint64_t blocking_keys_nokey = 0;  // of those: also for their deletion
  uint64_t pubsub_clients = 0;
  uint64_t pubsub_channels = 0;
  uint64_t pubsub_patterns = 0;
  uint64_t pubsub_shard_channels = 0;
  uint64_t tracking_clients = 0;
  uint64_t tracked_keys = 0;
  uint64_t unfreed_objects = 0;  // deleted, and not freed yet
  uint64_t lazily_freed_objects = 0;
  uint64_t replica_local_expires = 0;  // keys with a TTL that clients wrote on this replica
  uint64_t tracked_items = 0;          // readers of all keys
  uint64_t tracked_prefixes = 0;
  std::array<uint64_t, acl::kDenialCount> denials = {};  // by acl::Denial
  uint64_t migrate_cached_sockets = 0;
  uint64_t client_memory_bytes = 0;
  uint64_t script_cache_bytes = 0;          // cached scripts and functions, on all executors
  uint64_t budget_used_bytes = 0;           // of the memory budget
  uint64_t process_bytes = 0;               // what counts against the memory limit
  uint64_t data_limit_bytes = 0;            // maxmemory, or less while the process needs the room
  uint64_t snapshot_buffer_bytes = 0;       // old values kept for a snapshot
  bool data_dropped = false;                // for a full sync that is not loaded yet
  uint64_t asked_peak_bytes = 0;            // the largest growth of counted memory and permits
  uint64_t request_memory_bytes = 0;        // that running requests have reserved
  uint64_t largest_input_buffer_bytes = 0;  // of any client now
  uint64_t largest_output_buffer_bytes = 0;
  uint64_t shard_waits = 0;  // for shards that another command held
  uint64_t shard_wait_us = 0;
  uint64_t used_memory_bytes = 0;  // dataset + tables + client buffers + the engine's own
  uint64_t used_memory_peak_bytes = 0;
  uint64_t startup_memory_bytes = 0;
  uint8_t write_holds = 0;                // bits of WriteHold
  std::optional<int64_t> shutdown_in_ms;  // while the end waits for replicas: at most so long
  double instantaneous_ops_per_s = 0;
  double instantaneous_input_kbps = 0;
  double instantaneous_output_kbps = 0;
  double instantaneous_repl_input_kbps = 0;
  double instantaneous_repl_output_kbps = 0;
  uint64_t compressed_values = 0;  // as CompressedSums
  uint64_t compressed_plain_bytes = 0;
  uint64_t compressed_stored_bytes = 0;
  compression::CompressorStats compressor;
  tier::TierStats tier;
  uint64_t cluster_links = 0;  // of the cluster bus, both directions
  uint64_t cluster_link_bytes = 0;
  env::ProcessStats process;
};

// Of the program and machine that a node runs in; constant. Empty where it does not know.
struct HostFacts {
  std::string os;          // as uname: "Linux 6.1.0 x86_64"
  std::string executable;  // absolute path
  std::string supervisor = "no";
  std::string sources = {};  // which decide in a cluster (engine/cluster/flight/sources.h)
  std::string event_loop = "simulated";
  RetainingLog* log = nullptr;  // status_control.h; null: no lines are retained
};

struct ShutdownRequest {
  bool save = false;
  bool nosave = false;
  bool now = false;
  bool force = false;
  bool abort = false;
  bool safe = false;      // refused while this node is a primary with slots
  bool failover = false;  // a replica takes over first
  std::string who = {};   // describes the client for the log; empty: a signal
};

// What PUBLISH or SPUBLISH sends.
struct ChannelMessage {
  bool sharded = false;
  std::string_view channel;
  std::string_view text;
};

// What a caller of NodeControl::GatherSomeStats needs, and holds.
struct StatsRequest {
  bool details = true;  // the counters of each command, the usage of each user, and hot keys
  // The caller holds the guard of the node's summary alone, and has refreshed that (engine/exec/summary). Else it holds every token.
  bool from_summary = false;
  // The caller needs only the figures of keys and databases, so no other thread is asked.
  bool only_partitions = false;
};

class NodeControl {
 public:
  virtual ~NodeControl() = default;

  virtual env::Env& env() = 0;
  virtual const config::Config& config() = 0;  // of the current executor
  virtual Instant start_instant() = 0;
  virtual WallTime start_wall() = 0;
  virtual std::string_view run_id() = 0;        // 40 hexadecimal characters
  virtual std::string ListeningPortText() = 0;  // the TCP port in use
  virtual const HostFacts& host() = 0;
  // Logs each of them that this node has not logged yet (inexact_arguments.h). Never parks.
  virtual void WarnOnce(const InexactSet&) {}
  // The data or the log changes in a way that the replication stream does not carry (PrimaryStream::diverged). Requires: the change's
  // effects are not handed to the journal yet. Never parks.
  virtual void NoteUnreplicatedChange() {}
  // Returns a budget on the node's memory, for the current executor. Handlers use it through command_budget.h. Never parks.
  virtual std::unique_ptr<RequestBudget> NewBudget() { return std::make_unique<RequestBudget>(); }
  // Tells whether the data may grow by so much without an eviction. For a command that maxmemory does not check. Never parks.
  virtual bool DataMayGrow(uint64_t /*bytes*/) { return true; }
  // Parks while the process is close to its limit and memory is being freed. For long work that allocates as it goes.
  virtual void AwaitMemory() {}
  // Tells whether a read may expand a compressed string for good. Never parks.
  virtual bool AllowsExpansionByRead() { return true; }
  // Updates the node's memory total, as the runner does after a write. Requires the partition's lock. Never parks.
  virtual void CountGrowthByRead(uint32_t /*partition*/) {}
  // Tells whether a string that a command has just expanded may stay plain. Never parks.
  virtual bool AllowsExpansion(bool /*from_primary*/) { return true; }

  // All or nothing, on every executor and shard when it returns. The error names the parameter and reason as CONFIG SET
  // replies it; Unavailable: not while the data is being loaded. `by_local_client`: asked from this machine. Requires: the caller
  // holds every token. Parks.
  virtual absl::Status SetConfig(const std::vector<std::pair<std::string, std::string>>& pairs,
                                 bool by_local_client) = 0;
  // Writes the file that the node was started with. Parks.
  virtual absl::Status RewriteConfig() = 0;

  // These look at every shard. Require: the caller holds every token (Placement::kAllShards). Park.
  virtual NodeStats GatherSomeStats(const StatsRequest& request) = 0;
  virtual void ResetStats() = 0;                                            // CONFIG RESETSTAT
  virtual void ResetLatency(const std::vector<uint32_t>& command_ids) = 0;  // parks; empty: all
  // Returns the counters of these commands, summed over all threads. Needs no lock. Parks.
  virtual std::vector<CommandStats> GatherCommandStats(
      const std::vector<uint32_t>& command_ids) = 0;

  // Empty while hotkeys-top-k is 0. Both park.
  virtual HotKeyReport GatherHotKeys() { return {}; }
  virtual void ResetHotKeys() {}

  // Returns the command that clients reach by that name, after rename-command; null: none. Never parks.
  virtual const CommandSpec* CommandCalled(std::string_view name) { return FindCommand(name); }

  // Runs `work` on each shard, one after the other. Requires: the caller holds every token. Never parks.
  virtual void OnEveryShard(const std::function<void(uint32_t shard, Keyspace&)>& work) = 0;

  // A clean stop (engine/node/shutdown.h). An error's message is the reply (behind "ERR "); on success the caller's connection ends
  // without one, but for `abort`, which is answered. Parks until the node ends, or will not.
  virtual absl::Status Shutdown(const ShutdownRequest& request) = 0;
  virtual void SetActiveExpire(bool on) = 0;  // DEBUG SET-ACTIVE-EXPIRE; parks

  virtual SharedConfigControl* shared_config() {
    return nullptr;
  }  // spread_control.h; null outside a cluster

  virtual ClientControl& clients() = 0;           // client_control.h
  virtual PersistenceControl& persistence() = 0;  // persistence_control.h
  virtual PerformanceLog& performance_log() = 0;  // performance_log.h
  virtual PubSub& pubsub() = 0;                   // pubsub.h says what each call needs
  virtual Invalidations& invalidations() = 0;     // invalidations.h
  virtual Monitors& monitors() = 0;               // monitors.h
  // Returns true if the message waits for a commit, and is published later. Requires the token of the channel's shard. Never parks.
  virtual bool HoldMessage(Session&, const ChannelMessage&) { return false; }
  virtual AccessControl& access() = 0;                   // access_control.h
  virtual UsageControl* usage() { return nullptr; }      // usage_control.h; null: there is none
  virtual BackupControl* backup() { return nullptr; }    // backup_control.h; null: there is none
  virtual ArchiveControl* archive() { return nullptr; }  // archive_control.h; null: it is off
  virtual KeyReportControl* key_reports() { return nullptr; }  // key_reports.h; may be null
  virtual ReplicationControl& replication() = 0;               // replication_control.h
  virtual MigrationControl& migration() = 0;  // of the current executor; migration_control.h
  virtual ClusterControl* cluster() = 0;      // cluster_control.h; null: this node is in no cluster
  virtual PeerLinks* peers() { return nullptr; }               // peer_links.h; null likewise
  virtual StatusControl* status_service() { return nullptr; }  // status_control.h; may be null
};

}  // namespace norn
