// INFO: stats, commandstats, errorstats, latencystats.

#include <cmath>
#include <string>

#include "engine/base/one_line.h"
#include "engine/command/latency.h"
#include "engine/command/table.h"
#include "engine/families/server/info.h"

#include <fmt/format.h>

namespace norn {
namespace {

// Names become part of "name:value" lines; error codes are what clients made handlers say.
std::string SafeName(std::string_view name) {
  std::string safe(name);
  for (char& c : safe) {
    if (c == '#' || c == ':' || c == '\n' || c == '\r') c = '_';
  }
  return OnOneLine(safe);
}

// EXEC stands for its transaction, and EVAL and its kin for their scripts.
void AddCrossSlot(InfoLines& lines, const ExecutorStats& totals) {
  uint64_t commands = 0;
  uint64_t transactions = 0;
  uint64_t scripts = 0;
  std::string by_command;
  for (const auto& [id, count] : totals.cross_slot) {
    const CommandSpec& spec = CommandById(id);
    const bool is_script = spec.placement == Placement::kScript;
    (is_script ? scripts : spec.Has(kRunsMulti) ? transactions : commands) += count;
    by_command += fmt::format("{}{}={}", by_command.empty() ? "" : ",", spec.full_name, count);
  }
  lines.Add("crossslot_commands", commands)
      .Add("crossslot_transactions", transactions)
      .Add("crossslot_scripts", scripts);
  if (!by_command.empty()) lines.Add("crossslot_by_command", by_command);
}

void AddTraffic(InfoLines& lines, const NodeStats& stats) {
  const ExecutorStats& totals = stats.totals;
  lines.Add("total_connections_received", totals.connections_received)
      .Add("total_commands_processed", totals.commands_processed)
      .Add("instantaneous_ops_per_sec", std::llround(stats.instantaneous_ops_per_s))
      .Add("total_net_input_bytes", totals.net_input_bytes)
      .Add("total_net_output_bytes", totals.net_output_bytes)
      .Add("total_net_repl_input_bytes", stats.replication.received_bytes)
      .Add("total_net_repl_output_bytes", stats.replication.sent_bytes)
      .AddDecimal("instantaneous_input_kbps", stats.instantaneous_input_kbps)
      .AddDecimal("instantaneous_output_kbps", stats.instantaneous_output_kbps)
      .AddDecimal("instantaneous_input_repl_kbps", stats.instantaneous_repl_input_kbps)
      .AddDecimal("instantaneous_output_repl_kbps", stats.instantaneous_repl_output_kbps)
      .Add("rejected_connections", totals.connections_rejected)
      .Add("sync_full", stats.replication.full_syncs)
      .Add("sync_partial_ok", stats.replication.partial_syncs)
      .Add("sync_partial_err", stats.replication.refused_partial_syncs);
}

void AddEndpoint(InfoLines& lines, const NodeStats& stats) {
  const EndpointStats& endpoint = stats.totals.endpoint;
  lines.Add("endpoint_clients", stats.endpoint_clients)
      .Add("endpoint_forwarded_commands", endpoint.forwarded_commands)
      .Add("endpoint_repeated_commands", endpoint.repeated_commands)
      .Add("endpoint_unknown_outcomes", endpoint.unknown_outcomes)
      .Add("endpoint_timeouts", endpoint.timeouts)
      .Add("endpoint_lost_links", endpoint.lost_links)
      .Add("endpoint_lost_feeds", endpoint.lost_feeds)
      .Add("endpoint_cache_drops", endpoint.cache_drops)
      .Add("endpoint_incoming_links", stats.endpoint_links)
      .Add("endpoint_incoming_streams", stats.endpoint_streams);
}

void AddHttpPort(InfoLines& lines, const HttpStats& http) {
  lines.Add("remote_write_requests", http.writes)
      .Add("remote_write_samples", http.written_samples)
      .Add("remote_write_dropped_requests", http.dropped_writes)
      .Add("remote_write_deferred_requests", http.deferred_writes)
      .Add("remote_read_requests", http.reads)
      .Add("remote_read_samples", http.read_samples)
      .Add("remote_read_failed_requests", http.failed_reads)
      .Add("http_queued_requests", http.queued_requests)
      .Add("http_abandoned_requests", http.abandoned_requests)
      .Add("http_rejected_connections", http.rejected_connections)
      .Add("http_rejected_browser_requests", http.browser_requests);
}

void AddKeys(InfoLines& lines, const NodeStats& stats) {
  const KeyspaceStats& keyspace = stats.keyspace;
  lines.Add("expired_keys", keyspace.expired_keys)
      .Add("expired_fields", keyspace.expired_fields)
      .AddDecimal("expired_stale_perc", keyspace.expired_stale_percent)
      .Add("evicted_keys", keyspace.evicted_keys)
      .Add("evicted_scripts", stats.scripts.evicted_scripts)
      .Add("rejected_requests_memory", stats.totals.requests_rejected_memory)
      .Add("evicted_clients", stats.totals.evicted_clients)
      .Add("keyspace_hits", keyspace.hits)
      .Add("keyspace_misses", keyspace.misses)
      .Add("pubsub_channels", stats.pubsub_channels)
      .Add("pubsub_patterns", stats.pubsub_patterns)
      .Add("pubsubshard_channels", stats.pubsub_shard_channels)
      .Add("latest_fork_usec", 0)
      .Add("migrate_cached_sockets", stats.migrate_cached_sockets)
      .Add("slave_expires_tracked_keys", stats.replica_local_expires)
      .Add("active_defrag_hits", stats.totals.defrag.hits)
      .Add("active_defrag_misses", stats.totals.defrag.misses)
      .Add("active_defrag_key_hits", stats.totals.defrag.key_hits)
      .Add("active_defrag_key_misses", stats.totals.defrag.key_misses);
}

std::string Percentiles(const CommandStats& stats, const std::vector<double>& percentiles) {
  std::string text;
  for (double percentile : percentiles) {
    if (!text.empty()) text += ',';
    text += fmt::format("p{}={:.3f}", percentile, LatencyAtPercentile(stats, percentile));
  }
  return text;
}

uint64_t DenialsOf(const InfoFacts& facts, acl::Denial reason) {
  return facts.stats.denials[static_cast<size_t>(reason)];
}

template <typename Visit>
void ForEachCommand(const InfoFacts& facts, Visit visit) {
  const std::vector<CommandStats>& commands = facts.stats.totals.commands;
  for (uint32_t id = 0; id < commands.size(); ++id) visit(CommandById(id), commands[id]);
}

}  // namespace

std::string InfoStats(const InfoFacts& facts) {
  const ExecutorStats& totals = facts.stats.totals;
  InfoLines lines("Stats");
  AddTraffic(lines, facts.stats);
  AddKeys(lines, facts.stats);
  AddCrossSlot(lines, totals);
  AddHttpPort(lines, totals.http);
  AddEndpoint(lines, facts.stats);
  lines.Add("tracking_total_keys", facts.stats.tracked_keys)
      .Add("tracking_total_items", facts.stats.tracked_items)
      .Add("tracking_total_prefixes", facts.stats.tracked_prefixes)
      .Add("unexpected_error_replies", totals.unexpected_errors)
      .Add("total_error_replies", totals.total_errors)
      .Add("total_reads_processed", totals.reads_processed)
      .Add("total_writes_processed", totals.writes_processed)
      .Add("args_read_in_place", totals.args_read_in_place)
      .Add("connections_moved", totals.connections_moved)
      .Add("request_batches", totals.request_batches)
      .Add("batched_requests", totals.batched_requests)
      .Add("multi_shard_commands", totals.multi_shard_commands)
      .Add("serialized_scripts", totals.serialized_scripts)
      .Add("shard_waits", facts.stats.shard_waits)
      .Add("shard_wait_us", facts.stats.shard_wait_us)
      .Add("hot_copy_hits", totals.hot_copy_hits)
      .Add("hot_copy_bytes", totals.hot_copy_bytes)
      .Add("repl_parallel_commands", totals.repl_parallel_commands)
      .Add("repl_throttled_us", totals.repl_throttled_us)
      .Add("client_query_buffer_limit_disconnections", totals.query_buffer_limit_disconnections)
      .Add("client_output_buffer_limit_disconnections", totals.output_buffer_limit_disconnections)
      .Add("memory_budget_disconnections", totals.memory_budget_disconnections)
      .Add("memory_budget_waits", totals.memory_budget_waits)
      .Add("memory_budget_wait_usec", totals.memory_budget_wait_us)
      .Add("acl_access_denied_auth", DenialsOf(facts, acl::Denial::kAuth))
      .Add("acl_access_denied_cmd", DenialsOf(facts, acl::Denial::kCommand))
      .Add("acl_access_denied_key", DenialsOf(facts, acl::Denial::kKey))
      .Add("acl_access_denied_channel", DenialsOf(facts, acl::Denial::kChannel))
      .Add("acl_access_denied_tls_cert", totals.tls_certificates_denied)
      .Add("acl_access_denied_db", DenialsOf(facts, acl::Denial::kDatabase));
  return lines.Take();
}

std::string InfoCommandStats(const InfoFacts& facts) {
  InfoLines lines("Commandstats");
  ForEachCommand(facts, [&](const CommandSpec& spec, const CommandStats& stats) {
    if (stats.calls == 0 && stats.failed == 0 && stats.rejected == 0) return;
    const uint64_t micros = stats.nanos / 1000;
    const double each =
        stats.calls == 0 ? 0 : static_cast<double>(micros) / static_cast<double>(stats.calls);
    lines.Add(fmt::format("cmdstat_{}", spec.full_name),
              fmt::format("calls={},usec={},usec_per_call={:.2f},rejected_calls={},failed_calls={}",
                          stats.calls, micros, each, stats.rejected, stats.failed));
  });
  return lines.Take();
}

std::string InfoHotKeys(const InfoFacts& facts) {
  if (facts.options.hotkeys_top_k == 0) return {};
  return InfoLines("Hotkeys")
      .Add("hotkeys_last_window_samples", facts.stats.hot_keys.samples)
      .Add("hotkeys_last_window_duration_ms", facts.stats.hot_keys.window_ms)
      .Take();
}

// A name is a value, in the form of a URL: it may hold any of the separators.
std::string InfoUsage(const InfoFacts& facts) {
  InfoLines lines("Usage");
  const NodeStats& stats = facts.stats;
  lines.Add("usage_scope", stats.usage_sums && facts.options.cluster_enabled ? "cluster" : "node");
  size_t number = 0;
  for (const auto& [user, usage] : stats.usage_sums ? *stats.usage_sums : stats.usage) {
    std::string name;
    for (const char c : user) {
      const bool plain = c > ' ' && c <= '~' && c != ',' && c != '=' && c != ':' && c != '%';
      name += plain ? std::string{c} : fmt::format("%{:02X}", static_cast<unsigned char>(c));
    }
    lines.Add(fmt::format("user{}", number++),
              fmt::format("name={},units={},commands={},delayed_ms={}", name, usage.whole_units(),
                          usage.commands, usage.delayed_us / 1000));
  }
  return lines.Take();
}

std::string InfoErrorStats(const InfoFacts& facts) {
  InfoLines lines("Errorstats");
  for (const auto& [code, count] : facts.stats.totals.errors) {
    lines.Add(fmt::format("errorstat_{}", SafeName(code)), fmt::format("count={}", count));
  }
  return lines.Take();
}

std::string InfoLatencyStats(const InfoFacts& facts) {
  InfoLines lines("Latencystats");
  if (!facts.options.latency_tracking) return lines.Take();
  ForEachCommand(facts, [&](const CommandSpec& spec, const CommandStats& stats) {
    if (LatencySteps(stats).empty()) return;
    lines.Add(fmt::format("latency_percentiles_usec_{}", spec.full_name),
              Percentiles(stats, facts.options.latency_tracking_info_percentiles));
  });
  return lines.Take();
}

}  // namespace norn
