#include "engine/node/node_statistics.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "engine/base/check.h"
#include "engine/command/usage_control.h"
#include "engine/node/client_memory.h"
#include "engine/session/peer_link.h"
#include "engine/shard/budget/memory_budget.h"
#include "engine/shard/gather.h"
#include "engine/shard/index_service.h"
#include "engine/shard/script_home.h"
#include "engine/shard/shard.h"

namespace norn {
namespace {

void AddExecutor(const NodeStats& part, NodeStats* sum) {
  sum->totals.Add(part.totals);
  for (const auto& [user, usage] : part.usage) sum->usage[user].Add(usage);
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

void AddKeyspace(const KeyspaceStats& from, KeyspaceStats* to) {
  to->hits += from.hits;
  to->misses += from.misses;
  to->expired_keys += from.expired_keys;
  to->expired_fields += from.expired_fields;
  to->evicted_keys += from.evicted_keys;
  to->changes += from.changes;
  to->expired_stale_percent = std::max(to->expired_stale_percent, from.expired_stale_percent);
}

void AddDb(const DbStats& from, DbStats* to) {
  // The mean of shards' means, weighted by their keys with a deadline.
  const uint64_t expires = to->expires + from.expires;
  if (expires > 0) {
    to->avg_ttl_ms = (to->avg_ttl_ms * static_cast<int64_t>(to->expires) +
                      from.avg_ttl_ms * static_cast<int64_t>(from.expires)) /
                     static_cast<int64_t>(expires);
  }
  to->keys += from.keys;
  to->expires = expires;
  to->timed_objects += from.timed_objects;
  to->used_bytes += from.used_bytes;
  to->overhead_bytes += from.overhead_bytes;
}

void AddShard(const NodeStats& part, NodeStats* sum) {
  AddKeyspace(part.keyspace, &sum->keyspace);
  sum->named.AddAll(part.named);
  sum->used_memory_bytes += part.used_memory_bytes;
  sum->watched_keys += part.watched_keys;
  sum->tracked_keys += part.tracked_keys;
  sum->unfreed_objects += part.unfreed_objects;
  sum->lazily_freed_objects += part.lazily_freed_objects;
  sum->tracked_items += part.tracked_items;
  sum->blocking_keys += part.blocking_keys;
  sum->blocking_keys_nokey += part.blocking_keys_nokey;
  sum->shard_waits += part.shard_waits;
  sum->shard_wait_us += part.shard_wait_us;
  sum->pubsub_channels += part.pubsub_channels;
  sum->pubsub_patterns += part.pubsub_patterns;
  sum->pubsub_shard_channels += part.pubsub_shard_channels;
  if (sum->dbs.size() < part.dbs.size()) sum->dbs.resize(part.dbs.size());
  for (size_t db = 0; db < part.dbs.size(); ++db) AddDb(part.dbs[db], &sum->dbs[db]);
}

}  // namespace

NodeStatistics::NodeStatistics(std::vector<ExecutorState*> states, const Sources& sources)
    : states_(std::move(states)),
      env_(states_[0]->env),
      node_(states_[0]->node),
      shards_(states_[0]->shards),
      clients_(sources.clients),
      balancer_(sources.balancer),
      persistence_(sources.persistence),
      access_(sources.access),
      shutdown_(sources.shutdown),
      executors_(states_.size()) {}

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

void NodeStatistics::DescribeExecutor(uint32_t executor, NodeStats* part) {
  ExecutorState& state = *states_[executor];
  const ClientRegistry& clients = clients_.registry(executor);
  const PerExecutor& here = executors_[executor];
  part->totals = state.stats;
  state.meter.AddTo(&part->usage);
  part->scripts = state.scripts->stats();
  part->script_cache_bytes = ScriptCacheBytes(state);
  part->active_threads = balancer_.is_active(executor) ? 1 : 0;
  for (const auto& [id, client] : clients) {
    const Session& session = client->session();
    const PeerLink* const peer = PeerOf(session);
    part->endpoint_clients += session.endpoint != nullptr ? 1 : 0;
    part->endpoint_links += peer != nullptr && peer->kind() == LinkKind::kForward ? 1 : 0;
    part->endpoint_streams += session.forwarded ? 1 : 0;
    part->connected_clients +=
        session.client_class != ClientClass::kReplica && !session.forwarded ? 1 : 0;
    part->paused_clients += session.paused ? 1 : 0;
    part->blocked_clients += session.blocked || session.paused ? 1 : 0;
    part->watching_clients += session.watched.empty() ? 0 : 1;
    part->pubsub_clients += session.client_class == ClientClass::kPubSub ? 1 : 0;
  }
  part->tracking_clients = node_.invalidations().clients();
  part->tracked_prefixes = node_.invalidations().prefixes();
  part->client_memory_bytes = ClientMemoryBytes(clients, ReplicaBuffers::kCount);
  for (const auto& [id, client] : clients) {
    const Session& session = client->session();
    part->largest_input_buffer_bytes =
        std::max<uint64_t>(part->largest_input_buffer_bytes, session.query_buffer_bytes);
    part->largest_output_buffer_bytes =
        std::max<uint64_t>(part->largest_output_buffer_bytes, session.output_pending_bytes);
  }
  part->used_memory_peak_bytes = here.used_memory_peak_bytes;
  part->request_memory_bytes = std::max(here.peak_with_requests_bytes - here.used_memory_peak_bytes,
                                        state.stats.request_peak_bytes);
  part->migrate_cached_sockets = node_.migration().cached_connections();
  part->instantaneous_ops_per_s = here.commands_rate.PerSecond();
  part->instantaneous_input_kbps = here.input_rate.PerSecond() / 1024;
  part->instantaneous_output_kbps = here.output_rate.PerSecond() / 1024;
}

NodeStats NodeStatistics::Gather(Looks looks) {
  std::vector<NodeStats> parts(executor_count());
  {
    const NodeClients::InPlace in_place(clients_);
    OnEveryExecutor(env_.executor(), executor_count(),
                    [&](uint32_t i) { DescribeExecutor(i, &parts[i]); });
  }
  NodeStats sum;
  // Each executor has seen the requests of all, so only the most that one of them adds to its peak counts.
  uint64_t request_peak_bytes = 0;
  for (const NodeStats& part : parts) {
    AddExecutor(part, &sum);
    request_peak_bytes = std::max(request_peak_bytes, part.request_memory_bytes);
  }
  sum.used_memory_peak_bytes += request_peak_bytes;
  sum.request_memory_bytes = states_[0]->memory->requests().Load(env_.executor());
  std::vector<NodeStats> of_shards(states_[0]->shard_count);
  for (uint32_t i = 0; i < states_[0]->shard_count; ++i) {
    Token& token = shards_[i]->token();
    const auto look = [&] { DescribeShard(i, &of_shards[i]); };
    if (looks == Looks::kInPassing) {
      token.Visit(env_.executor(), look);
    } else {
      CHECK(token.IsHeld(env_.executor()));  // by the caller, or this would be a race
      look();
    }
  }
  for (const NodeStats& part : of_shards) AddShard(part, &sum);
  OnExecutor(env_.executor(), 0, [&] {
    sum.tls = tls_facts_;
    BufferAccount& buffers = states_[0]->memory->buffers();
    sum.budget_used_bytes = states_[0]->budget.on() ? BufferBytes(*states_[0]) : 0;
    sum.snapshot_buffer_bytes = buffers.sum(BufferKind::kSentSnapshot).Load(env_.executor()) +
                                buffers.sum(BufferKind::kSavedSnapshot).Load(env_.executor());
    sum.data_dropped = persistence_.data_dropped();
    sum.write_holds = states_[0]->write_holds;
    sum.persistence = persistence_.Stats(sum.keyspace.changes);
    sum.denials = access_.log().totals();
    if (UsageControl* const usage = node_.usage()) sum.usage_sums = usage->KnownSums(sum.usage);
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
  sum.process = env_.Stats();
  sum.used_memory_bytes += sum.script_cache_bytes + sum.snapshot_buffer_bytes;
  sum.startup_memory_bytes = startup_memory_bytes_;
  sum.used_memory_bytes +=
      sum.client_memory_bytes + sum.request_memory_bytes + startup_memory_bytes_;
  sum.used_memory_peak_bytes =
      std::max(sum.used_memory_peak_bytes + startup_memory_bytes_, sum.used_memory_bytes);
  return sum;
}

void NodeStatistics::DescribeShard(uint32_t shard, NodeStats* out) {
  const ExecutorState& state = *states_[env_.executor().Current()];
  Keyspace& keyspace = shards_[shard]->keyspace();
  out->shard_waits = shards_[shard]->token().waits().count;
  out->shard_wait_us = shards_[shard]->token().waits().nanos / 1000;
  out->pubsub_channels = node_.pubsub().CountAt(shard, ChannelKind::kChannel);
  out->pubsub_patterns = node_.pubsub().CountAt(shard, ChannelKind::kPattern);
  out->pubsub_shard_channels = node_.pubsub().CountAt(shard, ChannelKind::kShardChannel);
  out->keyspace = keyspace.stats();
  out->used_memory_bytes = keyspace.UsedBytes() + (shard == 0 ? state.indexes->UsedBytes() : 0);
  out->used_memory_bytes += shards_[shard]->local_keys().UsedBytes();
  out->watched_keys = keyspace.watch().size();
  out->tracked_keys = keyspace.tracking().keys();
  out->unfreed_objects = keyspace.reclaimer().PendingCount();
  out->lazily_freed_objects = keyspace.reclaimer().ReclaimedCount();
  out->tracked_items = keyspace.tracking().readers();
  out->blocking_keys = keyspace.waits().KeyCount();
  out->blocking_keys_nokey = keyspace.waits().OnAnyChangeCount();
  const auto databases = static_cast<uint32_t>(state.options().databases);
  out->dbs.resize(databases);
  for (uint32_t i = 0; i < databases; ++i) {
    const Db* db = keyspace.FindDb(DbIndex{i});
    if (db == nullptr) continue;
    out->named.AddAll(db->NamedSums());
    out->dbs[i] = DbStats{.keys = keyspace.CountShown(DbIndex{i}),
                          .expires = keyspace.CountShownDeadlines(DbIndex{i}),
                          .avg_ttl_ms = db->AverageTtlMs(),
                          .timed_objects = db->TimedObjectCount(),
                          .used_bytes = db->UsedBytes(),
                          .overhead_bytes = db->OverheadBytes()};
  }
}

void NodeStatistics::Reset() {
  OnEveryExecutor(env_.executor(), executor_count(), [this](uint32_t i) {
    ExecutorStats& stats = states_[i]->stats;
    const size_t commands = stats.commands.size();
    stats = ExecutorStats();
    stats.commands.resize(commands);
    executors_[i].used_memory_peak_bytes = executors_[i].peak_with_requests_bytes = 0;
  });
  if (replication_ != nullptr) replication_->ResetStats();
  node_.OnEveryShard([](uint32_t, Keyspace& keyspace) {
    // Not a counter of work but a fact about the data.
    const uint64_t changes = keyspace.stats().changes;
    keyspace.stats() = KeyspaceStats();
    keyspace.stats().changes = changes;
  });
}

void NodeStatistics::ResetLatency(const std::vector<uint32_t>& command_ids) {
  OnEveryExecutor(env_.executor(), executor_count(), [&](uint32_t i) {
    std::vector<CommandStats>& commands = states_[i]->stats.commands;
    for (const uint32_t id : command_ids) commands[id].latency = {};
    if (!command_ids.empty()) return;
    for (CommandStats& command : commands) command.latency = {};
  });
}

}  // namespace norn
