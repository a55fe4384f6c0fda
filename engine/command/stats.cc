#include "engine/command/stats.h"

#include <algorithm>

namespace norn {
namespace {

void AddCommand(CommandStats& to, const CommandStats& from) {
  to.calls += from.calls;
  to.nanos += from.nanos;
  to.rejected += from.rejected;
  to.failed += from.failed;
  for (size_t i = 0; i < kLatencyBuckets; ++i) to.latency[i] += from.latency[i];
}

void AddHttp(HttpStats& to, const HttpStats& from) {
  to.writes += from.writes;
  to.written_samples += from.written_samples;
  to.dropped_writes += from.dropped_writes;
  to.deferred_writes += from.deferred_writes;
  to.reads += from.reads;
  to.read_samples += from.read_samples;
  to.failed_reads += from.failed_reads;
  to.queued_requests += from.queued_requests;
  to.abandoned_requests += from.abandoned_requests;
  to.rejected_connections += from.rejected_connections;
  to.browser_requests += from.browser_requests;
}

void AddEndpointStats(EndpointStats& to, const EndpointStats& from) {
  to.forwarded_commands += from.forwarded_commands;
  to.repeated_commands += from.repeated_commands;
  to.unknown_outcomes += from.unknown_outcomes;
  to.timeouts += from.timeouts;
  to.lost_links += from.lost_links;
  to.lost_feeds += from.lost_feeds;
  to.cache_drops += from.cache_drops;
}

}  // namespace

void CommandStats::Add(const CommandStats& other) { AddCommand(*this, other); }

void ExecutorStats::Add(const ExecutorStats& other) {
  if (commands.size() < other.commands.size()) commands.resize(other.commands.size());
  for (size_t i = 0; i < other.commands.size(); ++i) AddCommand(commands[i], other.commands[i]);
  for (const auto& [code, count] : other.errors) errors[code] += count;
  for (const auto& [id, count] : other.cross_slot) cross_slot[id] += count;
  AddHttp(http, other.http);
  AddEndpointStats(endpoint, other.endpoint);
  commands_processed += other.commands_processed;
  connections_received += other.connections_received;
  connections_rejected += other.connections_rejected;
  tls_handshakes_failed += other.tls_handshakes_failed;
  tls_certificates_denied += other.tls_certificates_denied;
  net_input_bytes += other.net_input_bytes;
  net_output_bytes += other.net_output_bytes;
  unexpected_errors += other.unexpected_errors;
  total_errors += other.total_errors;
  query_buffer_limit_disconnections += other.query_buffer_limit_disconnections;
  output_buffer_limit_disconnections += other.output_buffer_limit_disconnections;
  evicted_clients += other.evicted_clients;
  memory_budget_disconnections += other.memory_budget_disconnections;
  memory_budget_waits += other.memory_budget_waits;
  memory_budget_wait_us += other.memory_budget_wait_us;
  requests_rejected_memory += other.requests_rejected_memory;
  oom_errors_of_caps += other.oom_errors_of_caps;
  defrag.hits += other.defrag.hits;
  defrag.misses += other.defrag.misses;
  defrag.key_hits += other.defrag.key_hits;
  defrag.key_misses += other.defrag.key_misses;
  defrag.percent = std::max(defrag.percent, other.defrag.percent);
  reads_processed += other.reads_processed;
  args_read_in_place += other.args_read_in_place;
  writes_processed += other.writes_processed;
  connections_moved += other.connections_moved;
  request_batches += other.request_batches;
  batched_requests += other.batched_requests;
  multi_shard_commands += other.multi_shard_commands;
  serialized_scripts += other.serialized_scripts;
  hot_copy_hits += other.hot_copy_hits;
  hot_copy_bytes += other.hot_copy_bytes;
  repl_parallel_commands += other.repl_parallel_commands;
  repl_throttled_us += other.repl_throttled_us;
}

}  // namespace norn
