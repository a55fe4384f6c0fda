#pragma once
// The options of one server as plain fields: what hot code reads. Names, bounds, defaults and
// meaning stand in table.cc, one row each; a field has the name of its row, with underscores.
// A value: every executor owns a copy, nobody shares one, so there is no lock. Numbers are 64 bits
// wide whatever their range; bytes unless a comment gives another unit.

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "engine/config/archive_options.h"
#include "engine/config/data_options.h"
#include "engine/config/key_groups.h"
#include "engine/config/option_values.h"

namespace norn::config {

struct Options : DataOptions, ArchiveOptions {
  // All at the defaults of table.cc.
  Options();
  bool operator==(const Options&) const = default;

  // Network
  std::vector<std::string> bind;
  int64_t port = 0;
  bool protected_mode = false;
  int64_t tcp_backlog = 0;
  std::string unixsocket;
  std::string unixsocketgroup;
  int64_t unixsocketperm = 0;  // printed in octal
  int64_t timeout = 0;         // seconds
  int64_t tcp_keepalive = 0;   // seconds
  std::string bind_source_addr;
  int64_t socket_mark_id = 0;
  bool mptcp = false;
  int64_t max_new_connections_per_cycle = 0;
  int64_t max_new_tls_connections_per_cycle = 0;
  int64_t endpoint_port = 0;
  int64_t endpoint_read_port = 0;
  std::vector<std::string> endpoint_bind;
  bool endpoint_tls = false;
  int64_t endpoint_timeout = 0;  // ms; 0: by cluster-node-timeout
  bool endpoint_strict_order = false;
  SplitCommands endpoint_split_commands{};
  SingleShardMode cluster_single_shard_mode{};
  std::string endpoint_announce_host;
  int64_t endpoint_announce_port = 0;
  int64_t endpoint_announce_read_port = 0;
  int64_t metrics_port = 0;
  std::vector<std::string> metrics_bind;
  bool metrics_user_names = false;
  bool metrics_key_prefixes = false;
  std::vector<std::string> rdma_bind;
  int64_t rdma_port = 0;
  int64_t rdma_rx_size = 0;
  int64_t rdma_completion_vector = 0;

  // Tls
  int64_t tls_port = 0;
  std::string tls_cert_file;
  std::string tls_key_file;
  std::string tls_key_file_pass;
  std::string tls_alt_cert_file;
  std::string tls_alt_key_file;
  std::string tls_alt_key_file_pass;
  std::string tls_client_cert_file;
  std::string tls_client_key_file;
  std::string tls_client_key_file_pass;
  std::string tls_dh_params_file;
  std::string tls_ca_cert_file;
  std::string tls_ca_cert_dir;
  TlsAuthClients tls_auth_clients{};
  TlsUserField tls_auth_clients_user{};
  bool tls_replication = false;
  bool tls_cluster = false;
  std::string tls_protocols;
  std::string tls_ciphers;
  std::string tls_ciphersuites;
  bool tls_prefer_server_ciphers = false;
  bool tls_session_caching = false;
  int64_t tls_session_cache_size = 0;
  int64_t tls_session_cache_timeout = 0;
  int64_t tls_auto_reload_interval = 0;

  // Clients
  int64_t maxclients = 0;
  int64_t maxclients_reserved = 0;
  std::string priority_subnets;
  int64_t client_query_buffer_limit = 0;
  std::array<OutputLimit, kClientClassCount> client_output_buffer_limit{};  // by ClientClass
  int64_t client_output_buffer_ceiling = 0;
  int64_t maxmemory_clients = 0;  // negative: a percentage of maxmemory
  int64_t tracking_table_max_keys = 0;

  // Process
  bool daemonize = false;
  std::string pidfile;
  std::string dir;  // absolute once the caller gave a working directory
  int64_t hz = 0;
  bool dynamic_hz = false;
  int64_t shutdown_timeout = 0;      // seconds
  uint32_t shutdown_on_sigint = 0;   // kShutdown bits
  uint32_t shutdown_on_sigterm = 0;  // kShutdown bits
  bool extended_redis_compatibility = false;
  Supervised supervised{};
  bool set_proc_title = false;
  std::string proc_title_template;
  bool crash_log_enabled = false;
  bool crash_memcheck_enabled = false;
  bool always_show_logo = false;
  bool disable_thp = false;
  OomScoreAdj oom_score_adj{};
  std::array<int64_t, 3> oom_score_adj_values{};  // primary, replica, background process
  std::string server_cpulist;
  std::string bio_cpulist;
  std::string aof_rewrite_cpulist;
  std::string bgsave_cpulist;
  std::string ignore_warnings;
  std::string locale_collate;
  std::string availability_zone;
  std::string availability_host;

  // Log
  Verbosity loglevel{};
  std::string logfile;
  LogFormat log_format{};
  LogTimestamp log_timestamp_format{};
  bool hide_user_data_from_log = false;
  bool syslog_enabled = false;
  std::string syslog_ident;
  SyslogFacility syslog_facility{};

  // Security
  std::string requirepass;
  std::string requirepass_previous;
  bool requirepass_overrides_shared = false;
  std::string aclfile;
  AclPubsubDefault acl_pubsub_default{};
  int64_t acllog_max_len = 0;
  int64_t meter_get_nanoseconds = 0;
  ProtectedAction enable_protected_configs{};
  ProtectedAction enable_debug_command{};
  ProtectedAction enable_module_command{};
  bool lua_enable_insecure_api = false;

  // Threads
  int64_t threads = 0;  // 0: one a core
  int64_t shards_per_thread = 0;
  EventLoopKind event_loop{};
  int64_t fiber_stack_size = 0;
  int64_t prefetch_batch_max_size = 0;
  int64_t events_per_io_thread = 0;
  int64_t priority_preemptive_poll_interval_us = 0;
  bool io_threads_always_active = false;
  int64_t min_io_threads_avoid_copy_reply = 0;
  int64_t min_string_size_avoid_copy_reply = 0;
  int64_t min_string_size_avoid_copy_reply_threaded = 0;

  // Memory
  int64_t maxmemory_percent = 0;     // of the memory limit; 0: maxmemory was given as a size
  uint64_t usable_memory_bytes = 0;  // of the cgroup or machine; no option, the node sets it
  bool has_kill_limit = false;       // a cgroup kills the process at some size; likewise
  uint64_t memory_limit = 0;         // bytes; 0: usable_memory_bytes
  int64_t maxmemory_scripts = 0;     // negative: a percentage of maxmemory
  std::vector<KeyGroup> key_groups;
  int64_t maxmemory_samples = 0;
  int64_t maxmemory_eviction_tenacity = 0;
  bool value_compression = false;
  int64_t value_compression_min = 0;
  bool debug_compress_all = false;
  std::string tier_dir;
  int64_t tier_size = 0;  // bytes
  int64_t debug_refuse_permits = 0;
  int64_t debug_tier_interval = 0;  // milliseconds
  bool activedefrag = false;
  int64_t active_defrag_ignore_bytes = 0;
  int64_t active_defrag_threshold_lower = 0;
  int64_t active_defrag_threshold_upper = 0;
  int64_t active_defrag_cycle_min = 0;
  int64_t active_defrag_cycle_max = 0;
  int64_t active_defrag_cycle_us = 0;
  int64_t active_defrag_max_scan_fields = 0;
  bool jemalloc_bg_thread = false;

  // Events
  uint32_t notify_keyspace_events = 0;  // kNotify bits

  // Latency
  int64_t commandlog_execution_slower_than = 0;  // microseconds; -1: none
  int64_t commandlog_slow_execution_max_len = 0;
  int64_t commandlog_request_larger_than = 0;  // bytes; -1: none
  int64_t commandlog_large_request_max_len = 0;
  int64_t commandlog_reply_larger_than = 0;  // bytes; -1: none
  int64_t commandlog_large_reply_max_len = 0;
  bool latency_tracking = false;
  std::vector<double> latency_tracking_info_percentiles;
  int64_t latency_monitor_threshold = 0;  // ms
  int64_t busy_reply_threshold = 0;       // ms
  int64_t hotkeys_top_k = 0;              // 0: off
  int64_t hotkeys_sampling_percentage = 0;
  int64_t hotkeys_window_seconds = 0;

  // Snapshots
  std::vector<SavePoint> save;
  std::string dbfilename;
  bool stop_writes_on_bgsave_error = false;
  bool forkless_infrastructure_enabled = false;
  ForklessPolicy forkless_policy{};
  bool rdbchecksum = false;
  bool rdb_del_sync_files = false;
  bool rdb_save_incremental_fsync = false;
  SanitizePayload sanitize_dump_payload{};
  int64_t aside_max_size = 0;  // bytes; 0: no limit

  // AppendLog
  bool appendonly = false;
  DerivedValue appendonly_derived;
  bool has_started = false;  // no option: the defaults of durability.h are final
  std::string appendfilename;
  std::string appenddirname;
  AppendSync appendfsync{};
  bool no_appendfsync_on_rewrite = false;
  int64_t auto_aof_rewrite_percentage = 0;
  int64_t auto_aof_rewrite_min_size = 0;
  bool aof_load_truncated = false;
  bool aof_use_rdb_preamble = false;
  bool aof_timestamp_enabled = false;
  bool aof_rewrite_incremental_fsync = false;

  // Replication
  ReplicaOf replicaof;
  std::string primaryauth;
  std::string primaryuser;
  bool replica_serve_stale_data = false;
  bool replica_read_only = false;
  bool replica_ignore_maxmemory = false;
  bool replica_lazy_flush = false;
  int64_t replica_priority = 0;
  bool replica_announced = false;
  std::string replica_announce_ip;
  int64_t replica_announce_port = 0;
  bool replica_ignore_disk_write_errors = false;
  int64_t repl_backlog_size = 0;
  DerivedValue repl_backlog_size_derived;
  int64_t repl_backlog_ttl = 0;          // seconds
  int64_t repl_timeout = 0;              // seconds
  int64_t repl_ping_replica_period = 0;  // seconds
  bool repl_disable_tcp_nodelay = false;
  bool repl_mptcp = false;
  Compression repl_compression{};
  bool repl_throttling_enabled = false;
  uint64_t repl_spool_size = 0;  // bytes
  bool repl_diskless_sync = false;
  int64_t repl_diskless_sync_delay = 0;
  int64_t repl_diskless_sync_max_replicas = 0;
  DisklessLoad repl_diskless_load{};
  bool dual_channel_replication_enabled = false;
  int64_t min_replicas_to_write = 0;
  int64_t min_replicas_max_lag = 0;  // seconds
  PropagationError propagation_error_behavior{};
  DerivedValue target_sync_replicas_derived;
  bool is_sync_by_default = false;  // no option: as the start has decided (durability.h)
  int64_t min_sync_replicas = 0;
  bool sync_eligible = false;
  bool sync_unclean_recovery = false;
  int64_t durability_max_lag = 0;  // seconds

  // Cluster
  int64_t cluster_databases = 0;
  std::string cluster_config_file;
  ClusterSave cluster_config_save_behavior{};
  int64_t cluster_node_timeout = 0;  // ms
  DerivedValue cluster_node_timeout_derived;
  int64_t cluster_manual_failover_timeout = 0;  // ms
  int64_t cluster_slot_migration_log_max_len = 0;
  int64_t slot_migration_max_failover_repl_bytes = 0;
  int64_t cluster_port = 0;
  bool cluster_bus_port_protected_mode = false;
  std::string cluster_secret;
  std::string cluster_secret_previous;
  std::string cluster_secret_file;
  bool cluster_secret_required = false;
  std::string cluster_name;
  std::vector<std::string> cluster_seeds;
  int64_t cluster_founders = 0;
  bool cluster_replace_by_name = false;
  ShardRange elastic_shards;
  int64_t elastic_replicas = 0;
  ElasticProvider elastic_provider{};
  std::string elastic_provider_address;
  std::string elastic_kubernetes_account;
  int64_t elastic_grow_memory = 0;    // percent of maxmemory
  int64_t elastic_grow_busy = 0;      // percent of the executors' time
  int64_t elastic_shrink_after = 0;   // seconds
  int64_t elastic_replace_after = 0;  // seconds
  bool elastic_paused = false;
  std::string elastic_drain;  // names or ids, with spaces between them
  int64_t cluster_replica_validity_factor = 0;
  int64_t cluster_migration_barrier = 0;
  bool cluster_allow_replica_migration = false;
  bool cluster_require_full_coverage = false;
  bool cluster_allow_reads_when_down = false;
  bool cluster_allow_pubsubshard_when_down = false;
  NoFailover cluster_replica_no_failover{};
  int64_t cluster_replica_priority = 0;
  int64_t sentinel_port = 0;
  int64_t sentinel_tls_port = 0;
  std::string sentinel_name;
  std::string sentinel_password;
  std::string sentinel_password_previous;
  uint64_t cluster_link_sendbuf_limit = 0;
  uint64_t cluster_blacklist_ttl = 0;
  bool cluster_slot_stats_enabled = false;
  EndpointType cluster_preferred_endpoint_type{};
  std::string cluster_announce_ip;
  std::string cluster_announce_client_ipv4;
  std::string cluster_announce_client_ipv6;
  std::string cluster_announce_hostname;
  std::string cluster_announce_human_nodename;
  int64_t cluster_announce_port = 0;
  int64_t cluster_announce_tls_port = 0;
  int64_t cluster_announce_client_port = 0;
  int64_t cluster_announce_client_tls_port = 0;
  int64_t cluster_announce_bus_port = 0;
  int64_t cluster_ping_interval = 0;  // ms
  int64_t cluster_message_gossip_perc = 0;
  bool flight_recorder = false;
  int64_t flight_recorder_size = 0;
  bool cluster_old_bus = false;

  // Debug
  bool use_exit_on_panic = false;
  bool enable_debug_assert = false;
  std::string debug_context;
  int64_t watchdog_period = 0;
  bool aof_disable_auto_gc = false;
  int64_t rdb_key_save_delay = 0;  // microseconds
  int64_t key_load_delay = 0;      // microseconds
  int64_t loading_process_events_interval_bytes = 0;

  // Defaults of time series, as text for engine/families/timeseries/series_defaults.h; empty: not set.
  std::string ts_retention_policy;
  std::string ts_chunk_size_bytes;
  std::string ts_encoding;
  std::string ts_duplicate_policy;
  std::string ts_ignore_max_time_diff;
  std::string ts_ignore_max_val_diff;
  std::string ts_compaction_policy;
};

}  // namespace norn::config
