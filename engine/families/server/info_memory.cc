// INFO: memory.

#include <algorithm>
#include <string>

#include "engine/config/budget_plan.h"
#include "engine/config/config.h"
#include "engine/config/table.h"
#include "engine/families/server/info.h"
#include "engine/families/server/memory_report.h"

#include <fmt/format.h>

namespace norn {
namespace {

std::string PolicyName(const config::Options& options) {
  return config::Format(*config::FindOption("maxmemory-policy"), options);
}

void AddScripts(const ScriptStats& scripts, InfoLines& lines) {
  lines.AddBytes("used_memory_lua", scripts.vm_eval_bytes)
      .Add("used_memory_vm_eval", scripts.vm_eval_bytes)
      .Add("used_memory_scripts_eval", scripts.scripts_bytes)
      .Add("number_of_cached_scripts", scripts.scripts)
      .Add("number_of_functions", scripts.functions)
      .Add("number_of_libraries", scripts.libraries)
      .Add("used_memory_vm_functions", scripts.vm_functions_bytes)
      .AddBytes("used_memory_vm_total", scripts.vm_eval_bytes + scripts.vm_functions_bytes)
      .Add("used_memory_functions", scripts.functions_bytes)
      .AddBytes("used_memory_scripts", scripts.scripts_bytes + scripts.functions_bytes);
}

void AddCompression(const InfoFacts& facts, InfoLines& lines) {
  const NodeStats& stats = facts.stats;
  const uint64_t cost_bytes = stats.compressed_stored_bytes + stats.compressor.dictionary_bytes;
  lines.Add("value_compression", facts.options.value_compression ? 1 : 0)
      .Add("compressed_values", stats.compressed_values)
      .Add("compressed_plain_bytes", stats.compressed_plain_bytes)
      .Add("compressed_stored_bytes", stats.compressed_stored_bytes)
      .Add("compression_saved_bytes",
           stats.compressed_plain_bytes - std::min(stats.compressed_plain_bytes, cost_bytes))
      .Add("compression_dictionaries", stats.compressor.dictionaries)
      .Add("compression_dictionary_bytes", stats.compressor.dictionary_bytes)
      .Add("compression_dictionaries_adopted", stats.compressor.adopted)
      .Add("compression_failed_values", stats.compressor.failed)
      .Add("compression_skipped_values", stats.compressor.skipped);
}

void AddTier(const tier::TierStats& tier, InfoLines& lines) {
  lines.Add("tier_size", tier.size_bytes)
      .Add("tier_cold_values", tier.cold_values)
      .Add("tier_cold_bytes", tier.cold_bytes)
      .Add("tier_movable_bytes", tier.movable_bytes)
      .Add("tier_resident_only_bytes", tier.resident_only_bytes)
      .Add("tier_fill_percent", tier.fill_percent)
      .Add("tier_full", tier.is_full ? 1 : 0)
      .Add("tier_room_waits", tier.room_waits)
      .Add("tier_values_read", tier.values_read)
      .Add("tier_late_reads", tier.late_reads)
      .Add("tier_reads", tier.reads)
      .Add("tier_read_bytes", tier.read_bytes)
      .Add("tier_read_errors", tier.read_errors)
      .Add("tier_moved_bytes", tier.moved_bytes)
      .Add("tier_written_bytes", tier.written_bytes)
      .Add("tier_write_errors", tier.write_errors)
      .Add("tier_write_failing", tier.is_write_failing ? 1 : 0);
}

}  // namespace

std::string InfoMemory(const InfoFacts& facts) {
  const MemoryReport memory = ReportMemory(facts.stats);
  InfoLines lines("Memory");
  lines.AddBytes("used_memory", memory.used_bytes)
      .AddBytes("used_memory_rss", memory.resident_bytes)
      .AddBytes("used_memory_peak", memory.peak_bytes)
      .AddDecimal("used_memory_peak_perc", memory.peak_percent, "%")
      .Add("used_memory_overhead", memory.overhead_bytes)
      .Add("used_memory_startup", memory.startup_bytes)
      .Add("used_memory_dataset", memory.dataset_bytes)
      .AddDecimal("used_memory_dataset_perc", memory.dataset_percent, "%")
      .Add("allocator_allocated", memory.allocated_bytes)
      .Add("allocator_active", memory.active_bytes)
      .Add("allocator_resident", memory.mapped_bytes)
      .AddBytes("total_system_memory", memory.system_bytes);
  AddScripts(facts.stats.scripts, lines);
  lines.AddBytes("maxmemory", facts.options.maxmemory)
      .Add("maxmemory_policy", PolicyName(facts.options))
      .AddDecimal("allocator_frag_ratio", memory.AllocatorFragmentation())
      .Add("allocator_frag_bytes",
           MemoryReport::Excess(memory.active_bytes, memory.allocated_bytes))
      .AddDecimal("allocator_rss_ratio", memory.AllocatorResident())
      .Add("allocator_rss_bytes", MemoryReport::Excess(memory.mapped_bytes, memory.active_bytes))
      .AddDecimal("rss_overhead_ratio", memory.ResidentOverhead())
      .Add("rss_overhead_bytes", MemoryReport::Excess(memory.resident_bytes, memory.mapped_bytes))
      .AddDecimal("mem_fragmentation_ratio", memory.Fragmentation())
      .Add("mem_fragmentation_bytes",
           MemoryReport::Excess(memory.resident_bytes, memory.used_bytes))
      .Add("mem_not_counted_for_evict",
           memory.aof_buffer_bytes + memory.replicas_bytes + memory.backlog_bytes +
               facts.stats.snapshot_buffer_bytes +
               (config::HasTightBudget(facts.options) ? memory.clients_bytes : 0))
      .Add("active_defrag_running", facts.stats.totals.defrag.percent)
      .Add("lazyfree_pending_objects", facts.stats.unfreed_objects)
      .Add("lazyfreed_objects", facts.stats.lazily_freed_objects)
      .Add("mem_replication_backlog", memory.backlog_bytes)
      .Add("mem_total_replication_buffers", memory.backlog_bytes + memory.replicas_bytes)
      .Add("mem_clients_slaves", memory.replicas_bytes)
      .Add("mem_clients_normal", memory.clients_bytes)
      .Add("mem_requests", facts.stats.request_memory_bytes)
      .Add("mem_asked_peak", facts.stats.asked_peak_bytes)
      .Add("mem_snapshot_buffers", facts.stats.snapshot_buffer_bytes)
      .Add("memory_limit", config::MemoryLimit(facts.options))
      .Add("memory_budget", config::BufferBudget(facts.options))
      .Add("memory_budget_used", facts.stats.budget_used_bytes)
      .Add("memory_limit_used", facts.stats.process_bytes)
      .Add("maxmemory_effective", facts.stats.data_limit_bytes)
      .Add("dataset_dropped", facts.stats.data_dropped ? 1 : 0)
      .Add("mem_cluster_links", facts.stats.cluster_link_bytes)
      .Add("mem_aof_buffer", memory.aof_buffer_bytes)
      .Add("mem_allocator", memory.mapped_bytes > 0 ? "jemalloc" : "libc");
  AddCompression(facts, lines);
  AddTier(facts.stats.tier, lines);
  return lines.Take();
}

}  // namespace norn
