#include "engine/metrics/node_metrics.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "engine/base/version.h"
#include "engine/command/table.h"
#include "engine/families/modules.h"

#include "engine/base/number.h"

namespace norn {
namespace {

constexpr MetricType kGauge = MetricType::kGauge;
constexpr MetricType kCounter = MetricType::kCounter;

// A field of INFO or CLUSTER INFO as a metric. A field that is not there (a replica's, on a primary) gives none.
struct MetricRow {
  std::string_view field;
  std::string_view name;
  MetricType type;
  std::string_view help;
  double unit = 1;  // the field's, in units of the metric
};

// clang-format off
constexpr MetricRow kRows[] = {
    {"uptime_in_seconds", "norn_uptime_seconds", kGauge, "Time since the start."},
    {"threads", "norn_threads", kGauge, "Threads that serve clients."},
    {"connected_clients", "norn_connected_clients", kGauge, "Clients that are connected, without replicas."},
    {"blocked_clients", "norn_blocked_clients", kGauge, "Clients that wait for a key, or for the end of a pause."},
    {"maxclients", "norn_max_clients", kGauge, "Clients that may be connected at once."},
    {"used_memory", "norn_memory_used_bytes", kGauge, "Memory of data, clients and replication."},
    {"used_memory_dataset", "norn_memory_dataset_bytes", kGauge, "Memory of the data alone."},
    {"used_memory_peak", "norn_memory_peak_bytes", kGauge, "The most memory that was used since the start."},
    {"used_memory_rss", "norn_memory_resident_bytes", kGauge, "Memory that the system has given the process."},
    {"maxmemory", "norn_memory_max_bytes", kGauge, "The limit maxmemory; 0: none."},
    {"mem_clients_normal", "norn_memory_clients_bytes", kGauge, "Buffers of clients."},
    {"mem_total_replication_buffers", "norn_memory_replication_bytes", kGauge, "Backlog and what replicas have yet to read."},
    {"mem_aof_buffer", "norn_memory_aof_buffer_bytes", kGauge, "Log entries that are not on disk yet."},
    {"mem_requests", "norn_memory_requests_bytes", kGauge, "Memory that running queries, scripts and requests of Prometheus hold."},
    {"rejected_requests_memory", "norn_requests_rejected_memory", kCounter, "Requests that maxmemory or maxmemory-request ended."},
    {"allocator_frag_ratio", "norn_memory_fragmentation_ratio", kGauge, "Memory of the allocator's pages in use, for each byte allocated."},
    {"allocator_frag_bytes", "norn_memory_fragmentation_bytes", kGauge, "Free memory within the allocator's pages in use."},
    {"active_defrag_running", "norn_defrag_running", kGauge, "Above 0 while allocations are moved to free pages."},
    {"active_defrag_hits", "norn_defrag_moved", kCounter, "Allocations that defragmentation has moved."},
    {"active_defrag_misses", "norn_defrag_skipped", kCounter, "Allocations that defragmentation has left in place."},
    {"tier_size", "norn_tier_size_bytes", kGauge, "Size of the file in tier-dir; 0 without that option."},
    {"tier_cold_values", "norn_tier_cold_values", kGauge, "Number of values that are in the file instead of memory."},
    {"tier_cold_bytes", "norn_tier_cold_bytes", kGauge, "Bytes that cold values and their keys take in the file."},
    {"tier_movable_bytes", "norn_tier_movable_bytes", kGauge, "Memory of the values that can move to the file."},
    {"tier_resident_only_bytes", "norn_tier_resident_only_bytes", kGauge, "Memory of the keys, and of the values that cannot move to the file."},
    {"tier_fill_percent", "norn_tier_fill_percent", kGauge, "Data as a percentage of what fits into memory and the file together."},
    {"tier_full", "norn_tier_full", kGauge, "1 while maxmemory-policy applies because the file or the keys have reached their limit."},
    {"tier_room_waits", "norn_tier_room_waits", kCounter, "Times that a command waited until other values had left memory."},
    {"tier_values_read", "norn_tier_values_read", kCounter, "Cold values that were read, also for snapshots."},
    {"tier_late_reads", "norn_tier_late_reads", kCounter, "Cold values that were read while their thread was blocked."},
    {"tier_reads", "norn_tier_reads", kCounter, "Read requests to the disk."},
    {"tier_read_bytes", "norn_tier_read_bytes", kCounter, "Bytes that were read from the file."},
    {"tier_read_errors", "norn_tier_read_errors", kCounter, "Reads of the file that failed or had a wrong checksum."},
    {"tier_moved_bytes", "norn_tier_moved_bytes", kCounter, "Bytes of the values that have moved to the file."},
    {"tier_written_bytes", "norn_tier_written_bytes", kCounter, "Bytes that were written to the file, including records that were copied to free their pages."},
    {"tier_write_errors", "norn_tier_write_errors", kCounter, "Writes to the file that failed."},
    {"tier_write_failing", "norn_tier_write_failing", kGauge, "1 while writes to the file fail, and values stay in memory."},
    {"value_compression", "norn_value_compression", kGauge, "1: strings are compressed when they are written."},
    {"compressed_values", "norn_compressed_values", kGauge, "Strings that are compressed in memory."},
    {"compressed_plain_bytes", "norn_compressed_plain_bytes", kGauge, "Memory that the compressed strings would take without compression."},
    {"compressed_stored_bytes", "norn_compressed_stored_bytes", kGauge, "Memory that the compressed strings take."},
    {"compression_saved_bytes", "norn_compression_saved_bytes", kGauge, "Memory that compression saves, less that of its dictionaries."},
    {"compression_dictionaries", "norn_compression_dictionaries", kGauge, "Compression dictionaries in memory."},
    {"compression_dictionary_bytes", "norn_compression_dictionary_bytes", kGauge, "Memory of the compression dictionaries."},
    {"compression_dictionaries_adopted", "norn_compression_dictionaries_adopted", kCounter, "Compression dictionaries that were put to use."},
    {"compression_failed_values", "norn_compression_failed_values", kCounter, "Strings that stayed plain because they shrank too little."},
    {"compression_skipped_values", "norn_compression_skipped_values", kCounter, "Strings that were not tried because similar ones had failed."},
    {"loading", "norn_loading", kGauge, "1 while the data is being loaded."},
    {"rdb_changes_since_last_save", "norn_changes_since_last_save", kGauge, "Writes that no snapshot holds yet."},
    {"rdb_last_save_time", "norn_last_save_timestamp_seconds", kGauge, "When the last snapshot was complete, in Unix time."},
    {"rdb_last_bgsave_status", "norn_last_save_ok", kGauge, "0: the last snapshot failed."},
    {"rdb_last_bgsave_time_sec", "norn_last_save_duration_seconds", kGauge, "How long the last snapshot took; -1: there was none."},
    {"aof_enabled", "norn_aof_enabled", kGauge, "1: the append-only log is on."},
    {"aside_files", "norn_aside_files", kGauge, "Files that were set aside because they may be the last copy of writes."},
    {"aside_files_deleted", "norn_aside_files_deleted", kCounter, "Such files that were deleted to stay within aside-max-size."},
    {"aof_last_write_status", "norn_aof_last_write_ok", kGauge, "0: the last write to the append-only log failed."},
    {"aof_last_bgrewrite_status", "norn_aof_last_rewrite_ok", kGauge, "0: the last rewrite of the append-only log failed."},
    {"aof_current_size", "norn_aof_size_bytes", kGauge, "Size of the append-only log."},
    {"aof_delayed_fsync", "norn_aof_delayed_syncs", kCounter, "Writes that waited for a slow sync of the log."},
    {"archive_active", "norn_archive_active", kGauge, "1: this node archives its shard."},
    {"archive_lag_milliseconds", "norn_archive_lag_seconds", kGauge, "Age of the oldest write of this shard that the archive cannot restore.", 1e-3},
    {"archive_pending_bytes", "norn_archive_pending_bytes", kGauge, "Writes that wait for their upload."},
    {"archive_uploaded_bytes", "norn_archive_uploaded_bytes", kCounter, "Writes and bases that were uploaded, before compression."},
    {"archive_bases", "norn_archive_bases", kCounter, "Bases that were uploaded."},
    {"archive_gaps", "norn_archive_gaps", kCounter, "Times that writes were dropped before their upload."},
    {"archive_errors", "norn_archive_errors", kCounter, "Uploads, listings and deletions that failed."},
    {"archive_marks", "norn_archive_marks", kCounter, "Marks that this node has stored."},
    {"archive_marks_missed", "norn_archive_marks_missed", kCounter, "Automatic marks that were skipped."},
    {"archive_newcomer", "norn_archive_newcomer", kGauge, "1: the archive has an earlier owner, and this node archives apart from it."},
    {"archive_other_owners", "norn_archive_other_owners", kGauge, "Other servers or clusters that have data in the archive."},
    {"archive_oldest_segment_seconds", "norn_archive_oldest_segment_seconds", kGauge, "Age of this owner's oldest segment after the last removal; 0 on a node that removes nothing."},
    {"total_connections_received", "norn_connections_received", kCounter, "Connections accepted."},
    {"rejected_connections", "norn_connections_rejected", kCounter, "Connections refused: maxclients, protected mode, or no room at metrics-port."},
    {"total_commands_processed", "norn_commands_processed", kCounter, "Commands that ran."},
    {"total_error_replies", "norn_error_replies", kCounter, "Replies that were errors."},
    {"crossslot_commands", "norn_crossslot_commands", kCounter, "Commands that a cluster of several shards would refuse with CROSSSLOT."},
    {"crossslot_transactions", "norn_crossslot_transactions", kCounter, "Transactions that a cluster of several shards would refuse with CROSSSLOT."},
    {"crossslot_scripts", "norn_crossslot_scripts", kCounter, "Runs of scripts that have declared or used keys of several slots."},
    {"total_net_input_bytes", "norn_network_received_bytes", kCounter, "Bytes read from clients."},
    {"total_net_output_bytes", "norn_network_sent_bytes", kCounter, "Bytes written to clients."},
    {"total_net_repl_input_bytes", "norn_replication_received_bytes", kCounter, "Bytes read from the primary."},
    {"total_net_repl_output_bytes", "norn_replication_sent_bytes", kCounter, "Bytes written to replicas."},
    {"client_output_buffer_limit_disconnections", "norn_output_limit_disconnections", kCounter, "Clients closed because they did not read their replies."},
    {"evicted_clients", "norn_evicted_clients", kCounter, "Clients closed by maxmemory-clients."},
    {"acl_access_denied_auth", "norn_acl_denied_logins", kCounter, "Logins that failed."},
    {"acl_access_denied_cmd", "norn_acl_denied_commands", kCounter, "Commands that their user may not run."},
    {"acl_access_denied_key", "norn_acl_denied_keys", kCounter, "Commands that were refused for a key."},
    {"acl_access_denied_channel", "norn_acl_denied_channels", kCounter, "Commands that were refused for a channel."},
    {"pubsub_channels", "norn_pubsub_channels", kGauge, "Channels that have a subscriber on this node."},
    {"expired_keys", "norn_expired_keys", kCounter, "Keys deleted at their deadline."},
    {"memory_budget_disconnections", "norn_memory_budget_disconnections", kCounter, "Clients, replicas, backups and slot migrations ended because the memory budget was short."},
    {"memory_budget", "norn_memory_budget_bytes", kGauge, "Memory above maxmemory that all buffers together may take; 0: there is no budget."},
    {"memory_budget_used", "norn_memory_budget_used_bytes", kGauge, "Memory of those buffers."},
    {"memory_budget_waits", "norn_memory_budget_waits", kCounter, "Times that a command, a request or a replica waited for memory."},
    {"memory_limit_used", "norn_memory_limit_used_bytes", kGauge, "Memory that counts against the limit of the process, that of the kernel included."},
    {"maxmemory_effective", "norn_maxmemory_effective_bytes", kGauge, "Where eviction begins: maxmemory, or less while the process needs the room."},
    {"dataset_dropped", "norn_dataset_dropped", kGauge, "1: this replica has dropped its data from memory, and waits for a full sync."},
    {"evicted_keys", "norn_evicted_keys", kCounter, "Keys deleted to make room (maxmemory-policy)."},
    {"serialized_scripts", "norn_serialized_scripts", kCounter, "Runs of scripts that may use undeclared keys. Only one of them runs at a time."},
    {"shard_waits", "norn_partition_waits", kCounter, "Times that a command was suspended until a partition or the script lock was free."},
    {"hot_copy_hits", "norn_hot_copy_hits", kCounter, "Reads that a thread answered from its own copy of a popular string."},
    {"request_batches", "norn_request_batches", kCounter, "Batches in which a thread served the requests of several clients together."},
    {"batched_requests", "norn_batched_requests", kCounter, "Requests in those batches."},
    {"repl_parallel_commands", "norn_repl_parallel_commands", kCounter, "Writes of its primary that this replica applied on several threads."},
    {"shard_wait_us", "norn_partition_wait_seconds", kCounter, "Time that commands have waited for a partition or the script lock.", 1e-6},
    {"hot_copy_bytes", "norn_memory_hot_copies_bytes", kGauge, "Memory of the threads' copies of popular strings."},
    {"repl_throttled_us", "norn_repl_throttled_seconds", kCounter, "Time that writers have waited for a replica or a slot migration to catch up.", 1e-6},
    {"repl_spool_bytes", "norn_repl_spool_bytes", kGauge, "Writes that wait on disk for replicas during and after their full syncs."},
    {"repl_spool_written_bytes", "norn_repl_spool_written_bytes", kCounter, "Writes that have gone to disk for such replicas."},
    {"repl_throttle_threads", "norn_repl_throttle_threads", kGauge, "Threads' worth of time to which writes are slowed for a replica or a slot migration; 0: no limit."},
    {"keyspace_hits", "norn_keyspace_hits", kCounter, "Reads of keys that were there."},
    {"keyspace_misses", "norn_keyspace_misses", kCounter, "Reads of keys that were not there."},
    {"sync_full", "norn_full_syncs", kCounter, "Full copies sent to replicas."},
    {"sync_partial_ok", "norn_partial_syncs", kCounter, "Replicas that resumed without a copy."},
    {"sync_partial_err", "norn_refused_partial_syncs", kCounter, "Replicas that wanted to resume and had to copy."},
    {"connected_slaves", "norn_connected_replicas", kGauge, "Replicas that follow this node."},
    {"master_repl_offset", "norn_replication_offset_bytes", kGauge, "Position in the replication stream."},
    {"master_link_status", "norn_primary_link_up", kGauge, "On replicas, 1: connected to the primary."},
    {"master_last_io_seconds_ago", "norn_primary_last_contact_seconds", kGauge, "On replicas: time since the primary was last heard of; -1: not connected."},
    {"master_sync_in_progress", "norn_primary_sync_in_progress", kGauge, "On replicas, 1: a full copy is being fetched."},
    {"standby_lag_seconds", "norn_standby_lag_seconds", kGauge, "On a standby: how far it is behind its source; -1: unknown."},
    {"standby_lag_bytes", "norn_standby_lag_bytes", kGauge, "On a standby: what it is known to lack of its source's writes; -1: unknown."},
    {"sync_writes_refused", "norn_sync_writes_refused", kGauge, "1: synchronous replication keeps this primary from taking writes."},
    {"sync_member", "norn_sync_member", kGauge, "1: this node is in its shard's in-sync set."},
    {"sync_replicas", "norn_sync_replicas", kGauge, "Replicas in the shard's in-sync set that are up."},
    {"sync_shard_replicas", "norn_sync_shard_replicas", kGauge, "Replicas of the shard, whether or not they are up or in the in-sync set."},
    {"sync_lag_milliseconds", "norn_sync_lag_seconds", kGauge, "Age of the oldest write that is not committed.", 1e-3},
    {"sync_clients_waiting", "norn_sync_clients_waiting", kGauge, "Clients whose replies wait for a commit."},
    {"sync_uncommitted_errors", "norn_sync_uncommitted_errors", kCounter, "Waits for a commit that ended in -UNCOMMITTED."},
    {"sync_committed_offset", "norn_sync_committed_offset_bytes", kGauge, "Position in the replication stream up to which writes are committed."},
    {"sync_set_version", "norn_sync_set_version", kGauge, "Grows with each change of the shard's in-sync set."},
    {"search_number_of_indexes", "norn_search_indexes", kGauge, "Search indexes."},
    {"search_total_indexed_documents", "norn_search_documents", kGauge, "Documents in all search indexes."},
    {"search_used_memory_bytes", "norn_search_memory_bytes", kGauge, "Memory of search indexes."},
    {"search_backfilling_indexes", "norn_search_backfilling_indexes", kGauge, "Indexes that still scan the keys that predate them."},
    {"search_rebuilding_indexes", "norn_search_rebuilding_indexes", kGauge, "Indexes that do not answer yet after a load."},
    {"search_paused_backfills", "norn_search_paused_backfills", kGauge, "Backfills that wait for memory."},
    {"search_indexing_failures", "norn_search_indexing_failures", kCounter, "Documents that the present indexes could not take."},
    {"search_query_timeouts", "norn_search_query_timeouts", kCounter, "Queries that ran out of time."},
    {"search_partial_replies", "norn_search_partial_replies", kCounter, "Queries answered without some of their results."},
    {"search_shard_failures", "norn_search_shard_failures", kCounter, "Parts of cluster queries that got no answer."},
    {"search_repeated_rounds", "norn_search_repeated_rounds", kCounter, "Further rounds that cluster queries needed."},
    {"timeseries_num_series", "norn_timeseries_series", kGauge, "Time series."},
    {"timeseries_stored_samples", "norn_timeseries_samples", kGauge, "Samples in all time series."},
    {"timeseries_sealed_chunks", "norn_timeseries_chunks", kGauge, "Compressed chunks of samples."},
    {"timeseries_total_memory_bytes", "norn_timeseries_memory_bytes", kGauge, "Memory of time series."},
    {"remote_write_requests", "norn_remote_write_requests", kCounter, "Remote writes of Prometheus."},
    {"remote_write_samples", "norn_remote_write_samples", kCounter, "Samples that remote writes to this node have stored, here or at other primaries."},
    {"remote_write_dropped_requests", "norn_remote_write_dropped_requests", kCounter, "Remote writes that got 4xx: Prometheus does not send them again."},
    {"remote_write_deferred_requests", "norn_remote_write_deferred_requests", kCounter, "Remote writes that got 5xx: Prometheus sends them again."},
    {"remote_read_requests", "norn_remote_read_requests", kCounter, "Remote reads of Prometheus."},
    {"remote_read_samples", "norn_remote_read_samples", kCounter, "Samples that remote reads have read."},
    {"remote_read_failed_requests", "norn_remote_read_failed_requests", kCounter, "Remote reads that were refused or broke off."},
    {"endpoint_clients", "norn_endpoint_clients", kGauge, "Clients of endpoint-port and endpoint-read-port."},
    {"endpoint_forwarded_commands", "norn_endpoint_forwarded_commands", kCounter, "Commands that the endpoint sent to other nodes."},
    {"endpoint_repeated_commands", "norn_endpoint_repeated_commands", kCounter, "Further tries of commands that did not run, and of reads that got no answer."},
    {"endpoint_unknown_outcomes", "norn_endpoint_unknown_outcomes", kCounter, "Forwarded commands that got no answer and may have run."},
    {"endpoint_timeouts", "norn_endpoint_timeouts", kCounter, "Commands that no node served in time."},
    {"endpoint_lost_links", "norn_endpoint_lost_links", kCounter, "Links of the endpoint to other nodes that broke."},
    {"endpoint_lost_feeds", "norn_endpoint_lost_feeds", kCounter, "Links for subscriptions and invalidations that broke or could not be opened."},
    {"endpoint_cache_drops", "norn_endpoint_cache_drops", kCounter, "Times that the endpoint's clients were told to drop their caches."},
    {"endpoint_incoming_links", "norn_endpoint_incoming_links", kGauge, "Links from the endpoints of other nodes."},
    {"endpoint_incoming_streams", "norn_endpoint_incoming_streams", kGauge, "Clients of other endpoints that have a session here."},
    {"http_queued_requests", "norn_http_queued_requests", kCounter, "Remote writes and reads that waited for their turn."},
    {"http_abandoned_requests", "norn_http_abandoned_requests", kCounter, "Remote writes and reads whose caller left before the response."},
    {"http_rejected_connections", "norn_http_rejected_connections", kCounter, "Connections to metrics-port that were refused or closed for lack of room."},
    {"http_rejected_browser_requests", "norn_http_rejected_browser_requests", kCounter, "Requests to metrics-port that were refused because a web page may have sent them."},
    {"cluster_state", "norn_cluster_ok", kGauge, "1: this node serves its cluster's slots."},
    {"cluster_slots_assigned", "norn_cluster_slots_assigned", kGauge, "Slots that have an owner, of 16384."},
    {"cluster_slots_ok", "norn_cluster_slots_ok", kGauge, "Slots whose owner is not suspected to have failed."},
    {"cluster_slots_fail", "norn_cluster_slots_failed", kGauge, "Slots whose owner has failed."},
    {"cluster_shared_current", "norn_cluster_shared_current", kGauge, "1: this node has caught up with the users and settings of its cluster."},
    {"cluster_shared_version", "norn_cluster_shared_version", kGauge, "The last change through an endpoint that this node has."},
    {"cluster_shared_bytes", "norn_cluster_shared_bytes", kGauge, "Size of the shared users, options, libraries and scripts."},
    {"cluster_shared_unapplied", "norn_cluster_shared_unapplied", kGauge, "Shared records that this node cannot put into force."},
    {"cluster_shared_last_save_status", "norn_cluster_shared_last_save_ok", kGauge, "0: this node cannot store the shared records."},
    {"cluster_shared_failed_changes", "norn_cluster_shared_failed_changes", kCounter, "Changes through this endpoint that other nodes refused or did not confirm."},
    {"elastic_controller", "norn_elastic_controller", kGauge, "1: this node is the controller, and has the other figures of norn_elastic."},
    {"elastic_shards", "norn_elastic_shards", kGauge, "Shards that have slots."},
    {"elastic_shards_wanted", "norn_elastic_shards_wanted", kGauge, "Shards that the controller works towards."},
    {"elastic_shards_most", "norn_elastic_shards_max", kGauge, "The most shards that elastic-shards allows."},
    {"elastic_nodes", "norn_elastic_nodes", kGauge, "Nodes that are up and may have roles."},
    {"elastic_nodes_wanted", "norn_elastic_nodes_wanted", kGauge, "Nodes that the wanted shards and their witness need."},
    {"elastic_replicas_missing", "norn_elastic_replicas_missing", kGauge, "Replicas that are absent or still copying."},
    {"elastic_capacity_percent", "norn_elastic_capacity_ratio", kGauge, "Use as a share of what the most shards take before they would have to grow.", 1e-2},
    {"elastic_hot_slot", "norn_elastic_hot_slot", kGauge, "A slot that is too large or too busy for one shard; -1: none."},
    {"elastic_provider_failing", "norn_elastic_provider_failing", kGauge, "1: the provider does not answer, or refuses nodes."},
    {"elastic_steps", "norn_elastic_steps", kCounter, "Steps that this node has taken as the controller."},
    {"elastic_steps_failed", "norn_elastic_steps_failed", kCounter, "Steps that were refused or got no answer."},
    {"elastic_slots_moved", "norn_elastic_slots_moved", kCounter, "Slots that this node has ordered to move."},
    {"cluster_known_nodes", "norn_cluster_known_nodes", kGauge, "Members of the cluster."},
    {"cluster_size", "norn_cluster_shards", kGauge, "Primaries that own slots."},
    {"cluster_current_epoch", "norn_cluster_epoch", kGauge, "The greatest epoch seen; it grows with each failover."},
    {"cluster_links_refused", "norn_cluster_links_refused", kCounter, "Links between nodes that were refused for want of the right cluster-secret."},
    {"cluster_links_to_renew", "norn_cluster_links_to_renew", kGauge, "Bus links that have not logged in with the current cluster-secret."},
    {"cluster_busy_nodes", "norn_cluster_busy_nodes", kGauge, "Other nodes that run, but are too busy to answer."},
    {"cluster_silent_nodes", "norn_cluster_silent_nodes", kGauge, "Other nodes that neither answer nor show that they are busy."},
    {"cluster_elections_won", "norn_cluster_elections_won", kCounter, "Elections that made this node the primary of its shard."},
    {"cluster_clones_refused", "norn_cluster_clones_refused", kCounter, "Processes that were refused because another one runs with their node id."},
    {"cluster_votes", "norn_cluster_votes", kGauge, "Votes of all voters."},
    {"cluster_votes_needed", "norn_cluster_votes_needed", kGauge, "Votes that are a majority."},
    {"cluster_votes_reachable", "norn_cluster_votes_reachable", kGauge, "Votes of the nodes that this node takes to be up, and able to save them."},
    {"cluster_my_votes", "norn_cluster_own_votes", kGauge, "Votes of this node."},
    {"cluster_fatal_nodes", "norn_cluster_fatal_nodes", kGauge, "Nodes whose loss alone would stop a shard or lose its only copy."},
    {"cluster_fatal_hosts", "norn_cluster_fatal_hosts", kGauge, "Hosts with several nodes, but not all, whose loss would stop a shard or lose its only copy."},
    {"cluster_fatal_zones", "norn_cluster_fatal_zones", kGauge, "Zones with some of the nodes whose loss would stop a shard or lose its only copy."},
    {"cluster_data_term", "norn_cluster_data_term", kGauge, "The term in which this node's last write was made."},
    {"cluster_replica_link_broken", "norn_cluster_replica_link_broken", kGauge, "1 on a replica whose link has been down or silent for seconds."},
    {"cluster_disk_stalled", "norn_cluster_disk_stalled", kGauge, "1 while the disk keeps writes from being acknowledged, or this node from voting."},
    {"cluster_aside_files", "norn_cluster_aside_files", kGauge, "Files that were set aside because they may be the last copy of writes."},
    {"cluster_lease_milliseconds", "norn_cluster_lease_seconds", kGauge, "How long this primary may take writes without hearing from voters.", 1e-3},
    {"cluster_follows_outside", "norn_cluster_follows_outside", kGauge, "1: this single shard copies a server outside its cluster."},
    {"sentinel_names_primary", "norn_sentinel_names_primary", kGauge, "1: sentinel-port names the primary; 0: it knows none, or hears no majority."},
    {"sentinel_clients", "norn_sentinel_clients", kGauge, "Connections to sentinel-port."},
    {"sentinel_commands", "norn_sentinel_commands", kCounter, "Commands that came to sentinel-port."},
    {"sentinel_failovers", "norn_sentinel_failovers", kCounter, "Failovers that SENTINEL FAILOVER started here."},
    {"local_nodes", "norn_local_nodes", kGauge, "Nodes that this process keeps running (elastic-provider local)."},
    {"local_nodes_running", "norn_local_nodes_running", kGauge, "Of these: with a process now."},
    {"local_node_restarts", "norn_local_node_restarts", kCounter, "Processes of nodes that ended unasked."},
    {"slot_migrations_done", "norn_slot_migrations", kCounter, "Slot migrations that completed."},
    {"slot_migrations_failed", "norn_slot_migrations_failed", kCounter, "Slot migrations that failed."},
};
// clang-format on

// Edges of the latency histograms, as exponents of two of nanoseconds: 1 us, 4 us, ... 4.3 s.
constexpr std::array<size_t, 12> kEdges = {10, 12, 14, 16, 18, 20, 22, 24, 26, 28, 30, 32};

using Fields = std::map<std::string_view, std::string_view>;

Fields FieldsOf(std::string_view text) {
  Fields fields;
  while (!text.empty()) {
    const size_t end = std::min(text.find("\r\n"), text.size());
    const std::string_view line = text.substr(0, end);
    text.remove_prefix(std::min(end + 2, text.size()));
    const size_t colon = line.find(':');
    if (colon != std::string_view::npos) fields[line.substr(0, colon)] = line.substr(colon + 1);
  }
  return fields;
}

bool Says(const Fields& fields, std::string_view name, std::string_view value) {
  const auto found = fields.find(name);
  return found != fields.end() && found->second == value;
}

std::string_view TextOf(const Fields& fields, std::string_view name) {
  const auto found = fields.find(name);
  return found == fields.end() ? std::string_view() : found->second;
}

// Voters whose disks are full still answer, so cluster_state stays ok without their votes. Only a primary can tell that it serves anyway.
bool NeedsLostVotes(const Fields& cluster, const Fields& replication) {
  if (ParseInt64(TextOf(cluster, "cluster_votes_reachable")) >=
      ParseInt64(TextOf(cluster, "cluster_votes_needed")))
    return false;
  return !Says(replication, "role", "master") || Says(cluster, "cluster_witness", "1") ||
         Says(cluster, "cluster_lease_milliseconds", "0") ||
         Says(replication, "sync_writes_refused", "1");
}

// The reasons that both probes have, around those of one.
std::string ReasonsAround(const Readiness& node, std::string_view own) {
  const Fields replication = FieldsOf(node.replication);
  std::string reasons;
  if (node.loading) reasons += "loading the data\n";
  if (node.rebuilding) reasons += "rebuilding search indexes\n";
  // A standby that has had its first sync serves without its source.
  const bool is_standby =
      replication.contains("standby_state") && !Says(replication, "slave_repl_offset", "0");
  if (replication.contains("master_link_status") && !is_standby &&
      !Says(replication, "master_link_status", "up")) {
    reasons += "not connected to the primary\n";
  }
  if (Says(FieldsOf(node.cluster), "cluster_routes_known", "0")) {  // endpoint-only
    reasons += "the routes are not known\n";
  }
  if (!node.cut_off_owner.empty()) {
    reasons += fmt::format("cannot reach node {}, which owns slots\n", node.cut_off_owner);
  }
  reasons += own;
  if (node.behind) reasons += "catching up with the cluster's users and settings\n";
  if (node.shutting_down) reasons += "shutting down\n";
  return reasons;
}

std::optional<double> ValueOf(std::string_view text) {
  if (text == "ok" || text == "up") return 1;
  if (text == "err" || text == "down" || text == "fail") return 0;
  double value = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  if (error != std::errc() || end != text.data() + text.size()) return std::nullopt;
  return value;
}

struct NodeFields {
  std::string_view node;  // empty: this one
  Fields fields;
};

void AddFields(std::span<const NodeFields> nodes, Exposition& out) {
  for (const MetricRow& row : kRows) {
    bool begun = false;
    for (const auto& [node, fields] : nodes) {
      const auto found = fields.find(row.field);
      if (found == fields.end()) continue;
      const std::optional<double> value = ValueOf(found->second);
      if (!value) continue;
      if (!std::exchange(begun, true)) out.Family(row.name, row.type, row.help);
      const double sample = *value * row.unit;
      node.empty() ? out.Sample(sample) : out.Sample(sample, {{"node", node}});
    }
  }
}

void AddIdentity(const InfoFacts& facts, const Fields& fields, Exposition& out) {
  out.Family("norn_info", kGauge, "Constantly 1; what this node is stands in the labels.");
  const auto field = fields.find("role");
  std::string_view role = "primary";
  if (field != fields.end() && field->second != "master") role = field->second;
  out.Sample(1, {{"version", kVersion},
                 {"mode", HasSlotRules(facts.options) ? "cluster" : "standalone"},
                 {"role", role == "slave" ? "replica" : role}});
  out.Family("norn_cpu_seconds", kCounter, "Processor time.");
  const env::ProcessStats& process = facts.stats.process;
  out.Sample(static_cast<double>(process.cpu_user_us) / 1e6, {{"mode", "user"}});
  out.Sample(static_cast<double>(process.cpu_system_us) / 1e6, {{"mode", "system"}});
}

void AddDatabases(const InfoFacts& facts, Exposition& out) {
  const auto add = [&](std::string_view name, std::string_view help, uint64_t DbStats::*field) {
    out.Family(name, kGauge, help);
    for (size_t index = 0; index < facts.stats.dbs.size(); ++index) {
      const DbStats& db = facts.stats.dbs[index];
      if (db.keys == 0 && index != 0) continue;
      out.Sample(static_cast<double>(db.*field), {{"db", std::to_string(index)}});
    }
  };
  add("norn_db_keys", "Keys in a database.", &DbStats::keys);
  add("norn_db_expiring_keys", "Of these: with a deadline.", &DbStats::expires);
}

void AddWaitingClients(const NodeStats& stats, Exposition& out) {
  out.Family("norn_waiting_clients", kGauge, "Clients whose command waits, by what it waits for.");
  for (const auto& [reason, count] : stats.waiting_clients) {
    out.Sample(static_cast<double>(count), {{"reason", reason}});
  }
}

// The port asks for no password, and a script's error may begin with a key or a value in place of a code.
void AddErrors(const InfoFacts& facts, Exposition& out) {
  out.Family("norn_errors", kCounter,
             "Error replies by their first word, or `other` if that is not in capitals.");
  uint64_t others = 0;
  for (const auto& [code, count] : facts.stats.totals.errors) {
    if (code.find_first_not_of("ABCDEFGHIJKLMNOPQRSTUVWXYZ_") == code.npos) {
      out.Sample(static_cast<double>(count), {{"code", code}});
    } else {
      others += count;
    }
  }
  if (others != 0) out.Sample(static_cast<double>(others), {{"code", "other"}});
}

// The port asks for no password, so without metrics-user-names all users are one sample without a label.
void AddUsage(const InfoFacts& facts, Exposition& out) {
  using meter::Usage;
  const auto add = [&](const meter::UsageByUser& users, double (*value)(const Usage&)) {
    Usage sum;
    for (const auto& [user, usage] : users) {
      sum.Add(usage);
      if (facts.options.metrics_user_names) out.Sample(value(usage), {{"user", user}});
    }
    if (!facts.options.metrics_user_names) out.Sample(value(sum));
  };
  const auto units = [](const Usage& usage) { return usage.units(); };
  const NodeStats& stats = facts.stats;
  out.Family("norn_node_user_units", kCounter,
             "Units that a user has consumed on this node since its start.");
  add(stats.usage, units);
  if (!stats.usage_sums) return;
  out.Family("norn_user_units", kCounter, "Units that a user has consumed in the whole cluster.");
  add(*stats.usage_sums, units);
  out.Family("norn_user_commands", kCounter, "Commands of a user in the whole cluster.");
  add(*stats.usage_sums, [](const Usage& usage) { return static_cast<double>(usage.commands); });
  out.Family("norn_user_delayed_seconds", kCounter,
             "Time in which a user's rate held clients back, summed over the cluster's threads.");
  add(*stats.usage_sums,
      [](const Usage& usage) { return static_cast<double>(usage.delayed_us) / 1e6; });
}

// By rank: the port asks for no password, and names of keys may be secrets. The first rank is always there.
void AddHotKeys(const HotKeyReport& report, Exposition& out) {
  constexpr size_t kRanksMax = 10;
  out.Family(
      "norn_hot_key_accesses_per_second", kGauge,
      "Estimated rate of the hottest keys, which HOTKEYS GET names; 0 without hotkeys-top-k.");
  for (size_t i = 0; i < std::clamp<size_t>(report.keys.size(), 1, kRanksMax); ++i) {
    const uint64_t rate = i < report.keys.size() ? report.keys[i].per_second : 0;
    out.Sample(static_cast<double>(rate), {{"rank", std::to_string(i + 1)}});
  }
}

template <typename Visit>
void ForEachUsedCommand(const InfoFacts& facts, Visit visit) {
  const std::vector<CommandStats>& commands = facts.stats.totals.commands;
  for (uint32_t id = 0; id < commands.size(); ++id) {
    const CommandStats& stats = commands[id];
    if (stats.calls != 0 || stats.rejected != 0) visit(CommandById(id).full_name, stats);
  }
}

void AddCommands(const InfoFacts& facts, Exposition& out) {
  out.Family("norn_command_duration_seconds", MetricType::kHistogram,
             "How long commands ran, without waiting and without the network.");
  ForEachUsedCommand(facts, [&](std::string_view name, const CommandStats& stats) {
    std::array<Exposition::Bucket, kEdges.size()> buckets;
    uint64_t below = 0;
    size_t next = 0;
    for (size_t i = 0; i < kEdges.size(); ++i) {
      while (next < kEdges[i]) below += stats.latency[next++];
      buckets[i] = {static_cast<double>(uint64_t{1} << kEdges[i]) / 1e9, below};
    }
    while (next < stats.latency.size()) below += stats.latency[next++];
    out.Histogram(buckets, below, static_cast<double>(stats.nanos) / 1e9, {{"command", name}});
  });
  out.Family("norn_command_errors", kCounter,
             "Calls that failed, or were refused before they ran.");
  ForEachUsedCommand(facts, [&](std::string_view name, const CommandStats& stats) {
    out.Sample(static_cast<double>(stats.failed), {{"command", name}, {"kind", "failed"}});
    out.Sample(static_cast<double>(stats.rejected), {{"command", name}, {"kind", "rejected"}});
  });
}

// "ip=10.0.0.1,port=6379,state=online,offset=12,lag=2,type=replica"
Fields PartsOf(std::string_view line) {
  Fields parts;
  while (!line.empty()) {
    const size_t end = std::min(line.find(','), line.size());
    const std::string_view part = line.substr(0, end);
    line.remove_prefix(std::min(end + 1, line.size()));
    const size_t equals = part.find('=');
    if (equals != std::string_view::npos) parts[part.substr(0, equals)] = part.substr(equals + 1);
  }
  return parts;
}

// A figure of one replica, standby or certificate of a node.
struct LabelledSample {
  std::string_view node;
  std::string label;
  double value;
};

// Adds a gauge, unless it has no samples.
void AddLabelled(std::string_view name, std::string_view help, std::string_view label,
                 std::span<const LabelledSample> samples, Exposition& out) {
  if (!samples.empty()) out.Family(name, kGauge, help);
  for (const LabelledSample& one : samples) {
    one.node.empty() ? out.Sample(one.value, {{label, one.label}})
                     : out.Sample(one.value, {{"node", one.node}, {label, one.label}});
  }
}

double NumberOf(const Fields& fields, std::string_view name, double otherwise = 0) {
  return ValueOf(TextOf(fields, name)).value_or(otherwise);
}

void AddReplicas(std::span<const NodeFields> nodes, Exposition& out) {
  std::vector<LabelledSample> lags_s;
  std::vector<LabelledSample> lags_bytes;
  for (const auto& [node, fields] : nodes) {
    for (const auto& [name, line] : fields) {
      if (!name.starts_with("slave") || !line.starts_with("ip=")) continue;
      const Fields parts = PartsOf(line);
      const std::string replica = fmt::format("{}:{}", TextOf(parts, "ip"), TextOf(parts, "port"));
      const double behind = NumberOf(fields, "master_repl_offset") - NumberOf(parts, "offset");
      lags_s.push_back({node, replica, NumberOf(parts, "lag")});
      lags_bytes.push_back({node, replica, std::max(0.0, behind)});
    }
  }
  AddLabelled("norn_replica_lag_seconds", "Time since a replica last acknowledged.", "replica",
              lags_s, out);
  AddLabelled("norn_replica_behind_bytes", "What a replica has not acknowledged yet.", "replica",
              lags_bytes, out);
}

void AddStandbys(std::span<const NodeFields> nodes, Exposition& out) {
  std::vector<LabelledSample> lags_s;
  std::vector<LabelledSample> lags_bytes;
  for (const auto& [node, fields] : nodes) {
    for (const auto& [name, line] : fields) {
      if (!name.starts_with("standby") || !line.starts_with("id=")) continue;
      const Fields parts = PartsOf(line);
      const std::string id(TextOf(parts, "id"));
      lags_s.push_back({node, id, NumberOf(parts, "lag_seconds", -1)});
      lags_bytes.push_back({node, id, NumberOf(parts, "lag_bytes", -1)});
    }
  }
  AddLabelled("norn_standby_behind_seconds",
              "On a source: how far a standby is behind, also after it disconnects; -1: unknown.",
              "standby", lags_s, out);
  AddLabelled("norn_standby_behind_bytes",
              "On a source: the writes that a standby has not acknowledged; -1: unknown.",
              "standby", lags_bytes, out);
}

// INFO has 0 seconds for a certificate that is not configured, which must not look like one that has expired.
void AddCertificates(std::span<const NodeFields> nodes, Exposition& out) {
  std::vector<LabelledSample> samples;
  for (const auto& [node, fields] : nodes) {
    for (const std::string kind : {"server", "alt", "client", "ca"}) {
      const std::string_view serial = TextOf(fields, fmt::format("tls_{}_cert_serial", kind));
      if (serial.empty() || serial == "none") continue;
      samples.push_back(
          {node, kind, NumberOf(fields, fmt::format("tls_{}_cert_expires_in_seconds", kind))});
    }
  }
  AddLabelled("norn_tls_certificate_expires_in_seconds",
              "Time until the server, alt, client or first CA certificate expires; 0: it has.",
              "certificate", samples, out);
}

std::string AllFields(const InfoFacts& facts) {
  constexpr std::string_view kModules[] = {"modules"};
  return ModuleFigures(facts.stats.named, kModules) +
         InfoText(facts, ~(Bit(InfoSection::kClusterInfo) | Bit(InfoSection::kCommandStats) |
                           Bit(InfoSection::kErrorStats) | Bit(InfoSection::kLatencyStats) |
                           Bit(InfoSection::kUsage) | Bit(InfoSection::kKeyspace)));
}

}  // namespace

std::string NodeMetrics(const InfoFacts& facts, std::string_view more_info, MetricFormat format,
                        std::span<const ChildFigures> children, std::span<const KeyFigures> keys) {
  const std::string info = AllFields(facts);
  Fields fields = FieldsOf(more_info);
  fields.merge(FieldsOf(info));
  Exposition out(format);
  AddIdentity(facts, fields, out);
  std::vector<NodeFields> nodes;
  nodes.push_back({"", std::move(fields)});
  for (const ChildFigures& child : children) nodes.push_back({child.name, FieldsOf(child.info)});
  AddFields(nodes, out);
  AddDatabases(facts, out);
  AddKeyMetrics(keys, out);
  AddReplicas(nodes, out);
  AddStandbys(nodes, out);
  AddCertificates(nodes, out);
  AddWaitingClients(facts.stats, out);
  AddErrors(facts, out);
  AddUsage(facts, out);
  AddHotKeys(facts.stats.hot_keys, out);
  AddCommands(facts, out);
  return out.Take();
}

std::string WhyNotReady(const Readiness& node) {
  const Fields cluster = FieldsOf(node.cluster);
  const bool is_down = cluster.contains("cluster_state") && !Says(cluster, "cluster_state", "ok") &&
                       !cluster.contains("cluster_routes_known");
  if (is_down) return ReasonsAround(node, "the cluster does not serve\n");
  return ReasonsAround(
      node, NeedsLostVotes(cluster, FieldsOf(node.replication)) ? "too few votes are left\n" : "");
}

std::string WhyNotInStep(const Readiness& node) {
  const Fields replication = FieldsOf(node.replication);
  std::string reasons;
  if (Says(FieldsOf(node.cluster), "cluster_slots_assigned", "0")) {
    reasons += "not yet in a cluster\n";
  } else if (node.awaits_role) {
    reasons += "waiting for a role in a shard that lacks a node\n";
  } else if (node.awaits_vote) {
    reasons += "waiting for its vote\n";
  }
  if (!node.indispensable_next.empty()) {
    reasons +=
        fmt::format("{} is stopped next, and is the last copy of its shard or a needed voter\n",
                    node.indispensable_next);
  }
  if (Says(replication, "master_link_status", "up") &&
      Says(FieldsOf(node.cluster), "cluster_replica_link_broken", "1")) {
    reasons += "its link to the primary is silent\n";
  }
  if (node.disk_stalled) reasons += "its disk takes no writes\n";
  if (Says(replication, "sync_state", "may-lack-writes")) reasons += "its data may lack writes\n";
  if (Says(replication, "sync_state", "replica") && Says(replication, "sync_member", "0")) {
    const auto members = replication.find("sync_replicas");
    if (members != replication.end() && ParseInt64(members->second) < node.joins_set_below) {
      reasons += "not yet in the in-sync set\n";
    }
  }
  return ReasonsAround(node, reasons);
}

}  // namespace norn
