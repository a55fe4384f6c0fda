#include "engine/node/node_statistics.h"

#include <algorithm>
#include <optional>
#include <ranges>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "engine/base/check.h"
#include "engine/command/usage_control.h"
#include "engine/config/budget_plan.h"
#include "engine/exec/indexes/index_service.h"
#include "engine/exec/memory/memory_budget.h"
#include "engine/exec/memory/tier_account.h"
#include "engine/exec/partition/copies/hot_copies.h"
#include "engine/exec/partition/locks/shared_sum.h"
#include "engine/exec/partition/partition.h"
#include "engine/exec/partition/script_home.h"
#include "engine/exec/summary/partition_summary.h"
#include "engine/exec/wait/wait_reasons.h"
#include "engine/fiber/gather.h"
#include "engine/fiber/visit.h"
#include "engine/node/client_memory.h"

namespace norn {
namespace {

void AddExecutor(const NodeStats& part, NodeStats* sum) {
  sum->totals.Add(part.totals);
  const ScriptStats before = sum->scripts;
  sum->scripts = part.scripts;
  sum->scripts.vm_eval_bytes += before.vm_eval_bytes;
  sum->scripts.vm_functions_bytes += before.vm_functions_bytes;
  sum->active_threads += part.active_threads;
  sum->connected_clients += part.connected_clients;
  sum->endpoint_clients += part.endpoint_clients;
  sum->endpoint_links += part.endpoint_links;
  sum->endpoint_streams += part.endpoint_streams;
  sum->paused_clients += part.paused_clients;
  sum->blocked_clients += part.blocked_clients;
  for (const auto& [reason, count] : part.waiting_clients) {
    if (count != 0) sum->waiting_clients[reason] += count;
  }
  sum->watching_clients += part.watching_clients;
  sum->pubsub_clients += part.pubsub_clients;
  sum->tracking_clients += part.tracking_clients;
  sum->tracked_prefixes += part.tracked_prefixes;
  sum->client_memory_bytes += part.client_memory_bytes;
  sum->used_memory_peak_bytes += part.used_memory_peak_bytes;
  sum->script_cache_bytes += part.script_cache_bytes;
  sum->migrate_cached_sockets += part.migrate_cached_sockets;
  sum->largest_input_buffer_bytes =
      std::max(sum->largest_input_buffer_bytes, part.largest_input_buffer_bytes);
  sum->largest_output_buffer_bytes =
      std::max(sum->largest_output_buffer_bytes, part.largest_output_buffer_bytes);
  sum->instantaneous_ops_per_s += part.instantaneous_ops_per_s;
  sum->instantaneous_input_kbps += part.instantaneous_input_kbps;
  sum->instantaneous_output_kbps += part.instantaneous_output_kbps;
}

// Tells whether any element of stats.commands may be above zero.
bool HasCountedCommands(const ExecutorStats& stats) {
  return stats.commands_processed + stats.total_errors != 0;
}

// Holds CachedReport::lock if it was free. Nobody waits for it.
class ReportLock {
 public:
  static constexpr uint64_t kFree = 1;  // not 0: see Executor::CompareAndSwap
  static constexpr uint64_t kTaken = 2;

  ReportLock(env::Executor& executor, env::SharedWord& word)
      : executor_(executor),
        word_(word),
        held_(executor.CompareAndSwap(&word, kFree, kTaken) == kFree) {}
  ReportLock(const ReportLock&) = delete;
  ReportLock& operator=(const ReportLock&) = delete;
  ~ReportLock() {
    if (held_) executor_.CompareAndSwap(&word_, kTaken, kFree);
  }

  bool held() const { return held_; }

 private:
  env::Executor& executor_;
  env::SharedWord& word_;
  const bool held_;
};

}  // namespace

// What one executor adds to the node's figures.
struct NodeStatistics::Report {
  NodeStats stats;  // without the next two
  bool has_details = false;
  std::vector<std::pair<uint32_t, CommandStats>> commands;  // by id; those that were used
  meter::UsageByUser usage;
};

// An executor's last report. It is true for as long as that executor runs nothing.
struct NodeStatistics::CachedReport {
  alignas(64) env::SharedWord lock{ReportLock::kFree};  // guards the next two
  std::optional<uint64_t> steps;                        // of the executor, when it made the report
  Report report;
  // ---- the executor's own ----
  bool was_asked = false;
  bool was_asked_for_details = false;
};

struct NodeStatistics::Sum {
  void Add(const Report& report, bool details) {
    AddExecutor(report.stats, &stats);
    // Each executor has seen the requests of all, so only the most that one of them adds to its peak counts.
    request_peak_bytes = std::max(request_peak_bytes, report.stats.request_memory_bytes);
    if (!details) return;
    for (const auto& [id, command] : report.commands) stats.totals.commands[id].Add(command);
    for (const auto& [user, usage] : report.usage) stats.usage[user].Add(usage);
  }

  NodeStats stats;
  uint64_t request_peak_bytes = 0;
};

NodeStatistics::NodeStatistics(std::vector<ExecutorState*> states, const Sources& sources)
    : states_(std::move(states)),
      env_(states_[0]->env),
      node_(states_[0]->node),
      shards_(states_[0]->partitions),
      clients_(sources.clients),
      balancer_(sources.balancer),
      persistence_(sources.persistence),
      access_(sources.access),
      shutdown_(sources.shutdown),
      executors_(states_.size()),
      metered_(env::MeteredExecutor::Of(env_.executor())),
      cached_(states_.size()) {}

NodeStatistics::~NodeStatistics() = default;

void NodeStatistics::Sample(const ExecutorState& state, Instant now) {
  PerExecutor& here = executors_[state.index];
  here.commands_rate.Sample(state.stats.commands_processed, now);
  here.input_rate.Sample(state.stats.net_input_bytes, now);
  here.output_rate.Sample(state.stats.net_output_bytes, now);
  if (state.index != 0 || replication_ == nullptr) return;
  const ReplicationStats replication = replication_->Stats();
  repl_input_rate_.Sample(replication.received_bytes, now);
  repl_output_rate_.Sample(replication.sent_bytes, now);
}

void NodeStatistics::NoteUsedBytes(const ExecutorState& state, uint64_t used_bytes) {
  PerExecutor& here = executors_[state.index];
  here.used_memory_peak_bytes = std::max(here.used_memory_peak_bytes, used_bytes);
  const uint64_t request_bytes = std::exchange(states_[state.index]->stats.request_peak_bytes, 0);
  here.peak_with_requests_bytes =
      std::max(here.peak_with_requests_bytes, used_bytes + request_bytes);
}

bool NodeStatistics::IsIdle(const ExecutorState& state) const {
  const PerExecutor& here = executors_[state.index];
  return here.commands_rate.PerSecond() == 0 && here.input_rate.PerSecond() == 0 &&
         here.output_rate.PerSecond() == 0;
}

void NodeStatistics::DescribeExecutor(uint32_t executor, NodeStats* part) {
  ExecutorState& state = *states_[executor];
  ClientRegistry& clients = clients_.registry(executor);
  const PerExecutor& here = executors_[executor];
  std::vector<CommandStats> commands = std::exchange(state.stats.commands, {});  // too long to copy
  const absl::Cleanup put_back = [&] { state.stats.commands = std::move(commands); };
  part->totals = state.stats;
  part->scripts = state.scripts->stats();
  part->script_cache_bytes = ScriptCacheBytes(state);
  part->active_threads = balancer_.is_active(executor) ? 1 : 0;
  const ClientCounts& counts = clients.Count();
  part->endpoint_clients = counts.of_endpoint;
  part->endpoint_links = counts.endpoint_links;
  part->endpoint_streams = counts.endpoint_streams;
  part->connected_clients = counts.connected;
  part->paused_clients = counts.paused;
  part->blocked_clients = counts.blocked;
  part->waiting_clients = clients.waiting();
  part->watching_clients = counts.watching;
  part->pubsub_clients = counts.subscribed;
  part->tracking_clients = node_.invalidations().clients();
  part->tracked_prefixes = node_.invalidations().prefixes();
  part->client_memory_bytes = ClientMemoryBytes(clients, ReplicaBuffers::kCount);
  part->largest_input_buffer_bytes = clients.largest_input_bytes();
  part->largest_output_buffer_bytes = clients.largest_output_bytes();
  part->used_memory_peak_bytes = here.used_memory_peak_bytes;
  part->request_memory_bytes = std::max(here.peak_with_requests_bytes - here.used_memory_peak_bytes,
                                        state.stats.request_peak_bytes);
  part->migrate_cached_sockets = node_.migration().cached_connections();
  part->instantaneous_ops_per_s = here.commands_rate.PerSecond();
  part->instantaneous_input_kbps = here.input_rate.PerSecond() / 1024;
  part->instantaneous_output_kbps = here.output_rate.PerSecond() / 1024;
}

void NodeStatistics::MakeReport(uint32_t executor, bool details, Report* report) {
  DescribeExecutor(executor, &report->stats);
  report->stats.totals.hot_copy_bytes = states_[executor]->copies->used_bytes();
  report->has_details = details;
  if (!details) return;
  const ExecutorState& state = *states_[executor];
  state.meter.AddTo(&report->usage);
  if (!HasCountedCommands(state.stats)) return;
  for (uint32_t id = 0; id < state.stats.commands.size(); ++id) {
    const CommandStats& command = state.stats.commands[id];
    if (command.calls + command.rejected + command.failed != 0)
      report->commands.emplace_back(id, command);
  }
}

// Requires: the executor changes nothing more in this step.
void NodeStatistics::KeepReport(uint32_t executor, const Report& report) {
  CachedReport& cached = cached_[executor];
  const ReportLock lock(env_.executor(), cached.lock);
  if (!lock.held() || metered_ == nullptr) return;
  cached.steps = metered_->StepsOf(executor);
  cached.report = report;
}

void NodeStatistics::CacheReport(const ExecutorState& state) {
  const CachedReport& cached = cached_[state.index];
  if (!cached.was_asked || !IsIdle(state)) return;
  Report report;
  MakeReport(state.index, cached.was_asked_for_details, &report);
  KeepReport(state.index, report);
}

bool NodeStatistics::AddCachedReport(uint32_t executor, bool details, Sum* sum) {
  CachedReport& cached = cached_[executor];
  const ReportLock lock(env_.executor(), cached.lock);
  if (!lock.held() || !cached.steps || cached.steps != metered_->StepsOf(executor)) return false;
  if (details && !cached.report.has_details) return false;
  sum->Add(cached.report, details);
  return true;
}

NodeStats NodeStatistics::GatherExecutors(bool details) {
  Sum sum;
  const auto here = static_cast<uint32_t>(env_.executor().Current());
  if (details) sum.stats.totals.commands.resize(states_[here]->stats.commands.size());
  const NodeClients::InPlace in_place(clients_);
  std::vector<uint32_t> asked;
  for (uint32_t i = 0; i < executor_count(); ++i) {
    if (i != here && !AddCachedReport(i, details, &sum)) asked.push_back(i);
  }
  std::vector<Report> reports(asked.size() + 1);
  OnExecutors(env_.executor(), asked, [&](uint32_t i) {
    CachedReport& cached = cached_[i];
    cached.was_asked = true;
    cached.was_asked_for_details |= details;
    Report& report =
        reports[static_cast<size_t>(std::ranges::lower_bound(asked, i) - asked.begin())];
    MakeReport(i, cached.was_asked_for_details, &report);
    KeepReport(i, report);
  });
  MakeReport(here, details, &reports.back());
  for (const Report& report : reports) sum.Add(report, details);
  for (const WaitRow& row : kWaitRows) sum.stats.waiting_clients.try_emplace(row.name, 0);
  sum.stats.used_memory_peak_bytes += sum.request_peak_bytes;
  return std::move(sum.stats);
}

void NodeStatistics::AddShards(Looks looks, NodeStats* sum) {
  env::Executor& executor = env_.executor();
  const ExecutorState& state = *states_[executor.Current()];
  const auto databases = static_cast<size_t>(state.options().databases);
  if (looks == Looks::kInSummary) {
    CHECK(shards_[PartitionSummary::kGuardPartition]->lock().IsHeld(executor));  // by the caller
    sum->used_memory_bytes += state.indexes->UsedBytes();
    return state.summary->totals().AddTo(sum, databases);
  }
  PartitionTotals totals(state.shard_count);
  PartitionFigures figures;
  for (uint32_t i = 0; i < state.shard_count; ++i) {
    PartitionLock& token = shards_[i]->lock();
    const auto look = [&] {
      figures.Read(state, i);
      if (i == 0) sum->used_memory_bytes += state.indexes->UsedBytes();
    };
    if (looks == Looks::kInPassing) {
      token.Visit(executor, look);
    } else {
      CHECK(token.IsHeld(executor));  // by the caller, or this would be a race
      look();
    }
    totals.Add(i, figures);
  }
  totals.AddTo(sum, databases);
}

NodeStats NodeStatistics::Gather(Looks looks, bool details) {
  NodeStats sum = GatherExecutors(details);
  sum.request_memory_bytes = states_[0]->memory->requests().Load(env_.executor());
  AddShards(looks, &sum);
  sum.keyspace.hits += sum.totals.hot_copy_hits;
  if (ScriptLock* const lock = shards_[0]->script_lock()) {
    const LockWaits waits = lock->Waits(env_.executor());
    sum.shard_waits += waits.count;
    sum.shard_wait_us += waits.nanos / 1000;
  }
  OnExecutor(env_.executor(), 0, [&] {
    sum.tls = tls_facts_;
    BufferAccount& buffers = states_[0]->memory->buffers();
    sum.budget_used_bytes = states_[0]->budget.on() ? BufferBytes(*states_[0]) : 0;
    sum.asked_peak_bytes = AskedMemoryPeak(*states_[0]);
    sum.process_bytes = MeasureProcess(*states_[0]);
    const bool has_only_limit = states_[0]->options().maxmemory == 0 && states_[0]->budget.on();
    sum.data_limit_bytes =
        has_only_limit ? config::DataCapacity(states_[0]->options()) : DataLimit(*states_[0]);
    sum.snapshot_buffer_bytes = buffers.sum(BufferKind::kSentSnapshot).Load(env_.executor()) +
                                buffers.sum(BufferKind::kSavedSnapshot).Load(env_.executor());
    sum.data_dropped = persistence_.data_dropped();
    sum.write_holds = states_[0]->write_holds;
    sum.persistence = persistence_.Stats(sum.keyspace.changes);
    sum.denials = access_.log().totals();
    UsageControl* const usage = details ? node_.usage() : nullptr;
    if (usage != nullptr) sum.usage_sums = usage->KnownSums(sum.usage);
    const std::optional<Instant> ends_by = shutdown_.deadline();
    if (ends_by) sum.shutdown_in_ms = (*ends_by - env_.clock().Now()).millis();
    sum.instantaneous_repl_input_kbps = repl_input_rate_.PerSecond() / 1024;
    sum.instantaneous_repl_output_kbps = repl_output_rate_.PerSecond() / 1024;
  });
  if (replication_ != nullptr) sum.replication = replication_->Stats();
  if (ClusterControl* const cluster = node_.cluster()) {
    const ClusterLinks links = cluster->Links();
    sum.cluster_links = links.count;
    sum.cluster_link_bytes = links.buffer_bytes;
  }
  if (details) sum.hot_keys = GatherHotKeys();
  sum.process = env_.Stats();
  sum.compressor = states_[0]->compressor->Stats();
  if (ExecutorState& here = *states_[env_.executor().Current()]; here.tier != nullptr)
    sum.tier = here.tier->Stats(here);
  sum.used_memory_bytes +=
      sum.script_cache_bytes + sum.snapshot_buffer_bytes + sum.compressor.dictionary_bytes;
  sum.startup_memory_bytes = startup_memory_bytes_;
  sum.used_memory_bytes +=
      sum.client_memory_bytes + sum.request_memory_bytes + startup_memory_bytes_;
  const uint64_t reported =
      RaiseWord(env_.executor(), &reported_peak_bytes_, sum.used_memory_bytes);
  sum.used_memory_peak_bytes =
      std::max(sum.used_memory_peak_bytes + startup_memory_bytes_, reported);
  return sum;
}

NodeStats NodeStatistics::GatherPartitions(Looks looks) {
  NodeStats sum;
  AddShards(looks, &sum);
  return sum;
}

std::vector<CommandStats> NodeStatistics::GatherCommandStats(
    const std::vector<uint32_t>& command_ids) {
  // For each executor, the commands that it has called, by their position in command_ids.
  std::vector<std::vector<std::pair<size_t, CommandStats>>> called(executor_count());
  VisitEveryExecutor(env_.executor(), executor_count(), [&](uint32_t i) {
    for (size_t at = 0; at < command_ids.size(); ++at) {
      const CommandStats& command = states_[i]->stats.commands[command_ids[at]];
      if (command.calls != 0) called[i].emplace_back(at, command);
    }
  });
  std::vector<CommandStats> sums(command_ids.size());
  for (const auto& [at, command] : std::views::join(called)) sums[at].Add(command);
  return sums;
}

HotKeyReport NodeStatistics::GatherHotKeys() {
  const std::unique_ptr<HotKeySampler>& own = states_[env_.executor().Current()]->hot_keys;
  if (own == nullptr) return {};
  const Instant now = env_.clock().Now();
  std::vector<HotKeySampler::Window> windows(executor_count());
  VisitEveryExecutor(env_.executor(), executor_count(), [&](uint32_t i) {
    if (states_[i]->hot_keys != nullptr) windows[i] = states_[i]->hot_keys->LastWindow(now);
  });
  return own != nullptr ? own->Report(windows) : HotKeyReport();
}

void NodeStatistics::ResetHotKeys() {
  const Instant now = env_.clock().Now();
  VisitEveryExecutor(env_.executor(), executor_count(), [&](uint32_t i) {
    if (states_[i]->hot_keys != nullptr) states_[i]->hot_keys->Reset(now);
  });
}

void NodeStatistics::Reset() {
  VisitEveryExecutor(env_.executor(), executor_count(), [this](uint32_t i) {
    ExecutorStats& stats = states_[i]->stats;
    std::vector<CommandStats> commands = std::move(stats.commands);
    if (HasCountedCommands(stats)) {
      for (CommandStats& command : commands) {
        if (command.calls + command.rejected + command.failed != 0) command = {};
      }
    }
    stats = ExecutorStats();
    stats.commands = std::move(commands);
    states_[i]->scripts->ResetStats();
    for (GroupState& group : states_[i]->group_states) group.copy_hits = 0;
    if (states_[i]->slot_counters != nullptr) *states_[i]->slot_counters = SlotCounters();
    executors_[i].used_memory_peak_bytes = executors_[i].peak_with_requests_bytes = 0;
  });
  // This fails only if Gather has just stored the present figure.
  env_.executor().CompareAndSwap(&reported_peak_bytes_,
                                 LoadWord(env_.executor(), &reported_peak_bytes_), 1);
  OnExecutor(env_.executor(), 0, [this] { ResetAskedMemoryPeak(*states_[0]); });
  if (replication_ != nullptr) replication_->ResetStats();
  node_.OnEveryShard([](uint32_t, Keyspace& keyspace) {
    // Not a counter of work but a fact about the data.
    const uint64_t changes = keyspace.stats().changes;
    keyspace.stats() = KeyspaceStats();
    keyspace.stats().changes = changes;
    keyspace.reclaimer().ResetReclaimedCount();
    std::ranges::fill(keyspace.group_counters(), GroupCounters());
  });
}

void NodeStatistics::ResetLatency(const std::vector<uint32_t>& command_ids) {
  VisitEveryExecutor(env_.executor(), executor_count(), [&](uint32_t i) {
    std::vector<CommandStats>& commands = states_[i]->stats.commands;
    for (const uint32_t id : command_ids) commands[id].latency = {};
    if (!command_ids.empty()) return;
    for (CommandStats& command : commands) command.latency = {};
  });
}

}  // namespace norn
