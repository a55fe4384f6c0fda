// INFO: server, clients, persistence, replication, cpu, modules, cluster, keyspace.

#include <algorithm>
#include <cstdint>
#include <string>

#include "engine/base/saturating_cast.h"
#include "engine/base/version.h"
#include "engine/families/server/info.h"

#include "engine/families/modules.h"

#include <fmt/format.h>

namespace norn {
namespace {

constexpr int64_t kSecondsPerDay = 24 * 3600;
constexpr uint64_t kAccessClockMask = (1 << 24) - 1;  // seconds, as entries keep them

std::string_view ModeName(const config::Options& options) {
  return HasSlotRules(options) ? "cluster" : "standalone";
}

// "listener0:name=tcp,bind=*,bind=-::*,port=6379"
void AddListeners(InfoLines& lines, const InfoFacts& facts) {
  int index = 0;
  const auto add_ports = [&](std::string listener, int64_t port) {
    if (port == 0) return;
    for (const std::string& address : facts.options.bind) listener += ",bind=" + address;
    lines.Add(fmt::format("listener{}", index++), fmt::format("{},port={}", listener, port));
  };
  add_ports("name=tcp", facts.options.port);
  if (!facts.options.unixsocket.empty()) {
    lines.Add(fmt::format("listener{}", index++),
              fmt::format("name=unix,bind={}", facts.options.unixsocket));
  }
  add_ports("name=tls", facts.options.tls_port);
}

std::string_view PauseReason(uint8_t write_holds) {
  const auto holds = [&](WriteHold hold) {
    return (write_holds & static_cast<uint8_t>(hold)) != 0;
  };
  if (holds(WriteHold::kShutdown)) return "shutdown_in_progress";
  if (holds(WriteHold::kFailover) || holds(WriteHold::kSwitchover)) return "failover_in_progress";
  const bool backs_up = holds(WriteHold::kBackup) || holds(WriteHold::kArchive);
  return backs_up ? "backup_in_progress" : "client_pause";
}

std::string Seconds(int64_t micros) {
  return fmt::format("{}.{:06}", micros / 1000000, micros % 1000000);
}

}  // namespace

std::string InfoServer(const InfoFacts& facts) {
  const int64_t uptime_s = (facts.instant - facts.start_instant).ns / 1000000000;
  const auto& options = facts.options;
  InfoLines lines("Server");
  lines.Add("redis_version", kRedisVersion)
      .Add("server_name", kServerName)
      .Add("valkey_version", kValkeyVersion)
      .Add("norn_version", kVersion)
      .Add("redis_git_sha1", "00000000")
      .Add("redis_git_dirty", 0)
      .Add(options.extended_redis_compatibility ? "redis_mode" : "server_mode", ModeName(options))
      .Add("os", facts.host.os)
      .Add("arch_bits", 64)
      .Add("multiplexing_api", facts.host.event_loop)
      .Add("process_id", facts.stats.process.pid)
      .Add("process_supervised", facts.host.supervisor)
      .Add("run_id", facts.run_id)
      .Add("tcp_port", facts.port)
      .Add("server_time_usec", facts.now.us)
      .Add("uptime_in_seconds", uptime_s)
      .Add("uptime_in_days", uptime_s / kSecondsPerDay)
      .Add("hz", options.hz)
      .Add("configured_hz", options.hz)
      .Add("lru_clock", static_cast<uint64_t>(facts.now.unix_s()) & kAccessClockMask)
      .Add("executable", facts.host.executable)
      .Add("config_file", facts.config_file)
      .Add("io_threads_active", facts.stats.active_threads > 1 ? 1 : 0)
      .Add("threads", facts.threads)
      .Add("active_threads", facts.stats.active_threads)
      .Add("availability_zone", options.availability_zone);
  if (facts.stats.shutdown_in_ms) {
    lines.Add("shutdown_in_milliseconds", *facts.stats.shutdown_in_ms);
  }
  AddListeners(lines, facts);
  return lines.Take();
}

std::string InfoClients(const InfoFacts& facts) {
  const NodeStats& stats = facts.stats;
  const bool pausing = facts.pause.mode != PauseMode::kNone && facts.pause.until > facts.instant;
  const std::string_view paused = !pausing                              ? "none"
                                  : facts.pause.mode == PauseMode::kAll ? "all"
                                                                        : "write";
  std::string waiting;
  for (const auto& [reason, count] : stats.waiting_clients) {
    waiting.append(waiting.empty() ? "" : ",").append(reason).append("=");
    waiting += std::to_string(count);
  }
  return InfoLines("Clients")
      .Add("connected_clients", stats.connected_clients)
      .Add("cluster_connections", stats.cluster_links)
      .Add("maxclients", facts.options.maxclients)
      .Add("client_recent_max_input_buffer", stats.largest_input_buffer_bytes)
      .Add("client_recent_max_output_buffer", stats.largest_output_buffer_bytes)
      .Add("blocked_clients", stats.blocked_clients)
      .Add("tracking_clients", stats.tracking_clients)
      .Add("pubsub_clients", stats.pubsub_clients)
      .Add("watching_clients", stats.watching_clients)
      .Add("total_watched_keys", stats.watched_keys)
      .Add("total_blocking_keys", stats.blocking_keys)
      .Add("total_blocking_keys_on_nokey", stats.blocking_keys_nokey)
      .Add("paused_reason", pausing ? PauseReason(stats.write_holds) : "none")
      .Add("paused_actions", paused)
      .Add("paused_timeout_milliseconds",
           pausing ? (facts.pause.until - facts.instant).millis() : 0)
      .Add("waiting_clients", waiting)
      .Take();
}

namespace {

std::string_view OkOrErr(bool ok) { return ok ? "ok" : "err"; }

// Only while a file is being read.
void AddLoading(InfoLines& lines, const PersistenceStats& p) {
  const uint64_t total = std::max(p.loading_total_bytes, p.loading_loaded_bytes);
  const double percent =
      total == 0 ? 0
                 : 100.0 * static_cast<double>(p.loading_loaded_bytes) / static_cast<double>(total);
  const double left_bytes = static_cast<double>(total - p.loading_loaded_bytes);
  const int64_t eta_s =
      p.loading_bytes_per_s < 1 ? 1 : SaturatingCast<int64_t>(left_bytes / p.loading_bytes_per_s);
  lines.Add("loading_start_time", p.loading_start_unix_s)
      .Add("loading_total_bytes", total)
      .Add("loading_loaded_bytes", p.loading_loaded_bytes)
      .Add("loading_loaded_perc", fmt::format("{:.2f}", percent))
      .Add("loading_eta_seconds", eta_s);
}

// Only while the log is on.
void AddLogSizes(InfoLines& lines, const persist::AofInfo& aof) {
  lines.Add("aof_current_size", aof.aof_current_size)
      .Add("aof_base_size", aof.aof_base_size)
      .Add("aof_pending_rewrite", aof.aof_pending_rewrite ? 1 : 0)
      .Add("aof_buffer_length", aof.aof_buffer_length)
      .Add("aof_pending_bio_fsync", aof.aof_pending_bio_fsync)
      .Add("aof_delayed_fsync", aof.aof_delayed_fsync)
      .Add("aof_first_rewrite", aof.aof_first_rewrite);
}

}  // namespace

// Snapshots copy no pages, and there is nothing to tell of them.
std::string InfoPersistence(const InfoFacts& facts) {
  const PersistenceStats& p = facts.stats.persistence;
  InfoLines lines("Persistence");
  lines.Add("loading", p.loading ? 1 : 0)
      .Add("current_save_keys_processed", p.save_keys_processed)
      .Add("current_save_keys_total", p.save_keys_total)
      .Add("rdb_changes_since_last_save", p.changes_since_last_save)
      .Add("rdb_bgsave_in_progress", p.bgsave_in_progress ? 1 : 0)
      .Add("rdb_last_save_time", p.last_save_unix_s)
      .Add("rdb_last_bgsave_status", OkOrErr(p.last_bgsave_ok))
      .Add("rdb_last_bgsave_time_sec", p.last_bgsave_s)
      .Add("rdb_current_bgsave_time_sec", p.current_bgsave_s)
      .Add("rdb_saves", p.saves)
      .Add("rdb_last_load_keys_expired", p.last_load_keys_expired)
      .Add("rdb_last_load_keys_loaded", p.last_load_keys_loaded)
      .Add("aof_enabled", p.aof.aof_enabled ? 1 : 0)
      .Add("aof_rewrite_in_progress", p.aof.aof_rewrite_in_progress ? 1 : 0)
      .Add("aof_rewrite_scheduled", p.aof.aof_rewrite_scheduled ? 1 : 0)
      .Add("aof_last_rewrite_time_sec", p.aof.aof_last_rewrite_time_sec)
      .Add("aof_current_rewrite_time_sec", p.aof.aof_current_rewrite_time_sec)
      .Add("aof_last_bgrewrite_status", OkOrErr(p.aof.aof_last_bgrewrite_status))
      .Add("aof_rewrites", p.aof.aof_rewrites)
      .Add("aof_rewrites_consecutive_failures", p.aof.aof_rewrites_consecutive_failures)
      .Add("aof_last_write_status", OkOrErr(p.aof.aof_last_write_status));
  if (p.aof.aof_enabled) AddLogSizes(lines, p.aof);
  if (!p.aof_off_by.empty()) lines.Add("aof_off_by", p.aof_off_by);
  lines.Add("aside_files", p.aside_files).Add("aside_files_deleted", p.aside_files_deleted);
  if (p.loading) AddLoading(lines, p);
  return lines.Take() + facts.archive;
}

std::string InfoReplication(const InfoFacts& facts) {
  return InfoLines("Replication").Take() + facts.replication;
}

std::string InfoCpu(const InfoFacts& facts) {
  return InfoLines("CPU")
      .Add("used_cpu_sys", Seconds(facts.stats.process.cpu_system_us))
      .Add("used_cpu_user", Seconds(facts.stats.process.cpu_user_us))
      .Add("used_cpu_sys_children", Seconds(0))
      .Add("used_cpu_user_children", Seconds(0))
      .Take();
}

std::string InfoModules(const InfoFacts&) {
  InfoLines lines("Modules");
  for (const Family* family : ModuleFamilies()) {
    lines.Add("module", fmt::format("name={},ver={},api=1,filters=0,usedby=[],using=[],options=[]",
                                    family->module, family->module_version));
  }
  return lines.Take();
}

std::string InfoCluster(const InfoFacts& facts) {
  return InfoLines("Cluster").Add("cluster_enabled", HasSlotRules(facts.options) ? 1 : 0).Take() +
         facts.cluster;
}

std::string InfoClusterState(const InfoFacts& facts) {
  const std::string lines = facts.cluster_state ? facts.cluster_state() : "";
  return lines.empty() ? "" : InfoLines("Cluster Info").Take() + lines;
}

std::string InfoKeyspace(const InfoFacts& facts) {
  InfoLines lines("Keyspace");
  for (size_t index = 0; index < facts.stats.dbs.size(); ++index) {
    const DbStats& db = facts.stats.dbs[index];
    if (db.keys == 0 && db.expires == 0) continue;
    lines.Add(fmt::format("db{}", index),
              fmt::format("keys={},expires={},avg_ttl={},keys_with_volatile_items={}", db.keys,
                          db.expires, db.avg_ttl_ms, db.timed_objects));
  }
  return lines.Take();
}

// Valkey: of 9.1. Its lines are there without TLS too, and tell nothing.
std::string InfoTls(const InfoFacts& facts) {
  const TlsFacts& tls = facts.stats.tls;
  if (!tls.in_use) return "";
  InfoLines lines("TLS");
  const auto add = [&](std::string_view whose, const CertificateFacts& certificate) {
    const bool there = !certificate.serial.empty();
    const int64_t left_s = std::max<int64_t>(certificate.expires_unix_s - facts.now.unix_s(), 0);
    lines
        .Add(fmt::format("tls_{}_cert_serial", whose),
             there ? std::string_view(certificate.serial) : std::string_view("none"))
        .Add(fmt::format("tls_{}_cert_expires_in_seconds", whose), there ? left_s : 0);
  };
  add("server", tls.server);
  if (!tls.alt.serial.empty()) add("alt", tls.alt);
  add("client", tls.client);
  add("ca", tls.ca);
  return lines.Add("tls_handshakes_failed", facts.stats.totals.tls_handshakes_failed).Take();
}

}  // namespace norn
