#include "engine/exec/summary/partition_figures.h"

#include <algorithm>
#include <iterator>

namespace norn {
namespace {

struct FigureSource {
  Keyspace& keyspace;
  const PartitionLock& lock;
  const LocalKeys& local_keys;
  const PubSub& pubsub;
  uint32_t partition;
};

struct PartitionCounter {
  uint64_t NodeStats::*sum;
  uint64_t (*read)(const FigureSource& of);
};

// clang-format off
constexpr PartitionCounter kPartitionCounters[] = {
    {&NodeStats::used_memory_bytes, [](const FigureSource& of) -> uint64_t { return of.keyspace.UsedBytes() + of.local_keys.UsedBytes(); }},
    {&NodeStats::watched_keys, [](const FigureSource& of) -> uint64_t { return of.keyspace.watch().size(); }},
    {&NodeStats::tracked_keys, [](const FigureSource& of) -> uint64_t { return of.keyspace.tracking().keys(); }},
    {&NodeStats::tracked_items, [](const FigureSource& of) -> uint64_t { return of.keyspace.tracking().readers(); }},
    {&NodeStats::unfreed_objects, [](const FigureSource& of) -> uint64_t { return of.keyspace.reclaimer().PendingCount(); }},
    {&NodeStats::lazily_freed_objects, [](const FigureSource& of) -> uint64_t { return of.keyspace.reclaimer().ReclaimedCount(); }},
    {&NodeStats::compressed_values, [](const FigureSource& of) -> uint64_t { return of.keyspace.Compressed().values; }},
    {&NodeStats::compressed_plain_bytes, [](const FigureSource& of) -> uint64_t { return of.keyspace.Compressed().plain_bytes; }},
    {&NodeStats::compressed_stored_bytes, [](const FigureSource& of) -> uint64_t { return of.keyspace.Compressed().stored_bytes; }},
    {&NodeStats::replica_local_expires, [](const FigureSource& of) -> uint64_t { return of.local_keys.size(); }},
    {&NodeStats::blocking_keys, [](const FigureSource& of) -> uint64_t { return of.keyspace.waits().KeyCount(); }},
    {&NodeStats::blocking_keys_nokey, [](const FigureSource& of) -> uint64_t { return of.keyspace.waits().OnAnyChangeCount(); }},
    {&NodeStats::shard_waits, [](const FigureSource& of) -> uint64_t { return of.lock.waits().count; }},
    {&NodeStats::shard_wait_us, [](const FigureSource& of) -> uint64_t { return of.lock.waits().nanos / 1000; }},
    {&NodeStats::pubsub_channels, [](const FigureSource& of) -> uint64_t { return of.pubsub.CountAt(of.partition, ChannelKind::kChannel); }},
    {&NodeStats::pubsub_patterns, [](const FigureSource& of) -> uint64_t { return of.pubsub.CountAt(of.partition, ChannelKind::kPattern); }},
    {&NodeStats::pubsub_shard_channels, [](const FigureSource& of) -> uint64_t { return of.pubsub.CountAt(of.partition, ChannelKind::kShardChannel); }},
};
// clang-format on

constexpr uint64_t KeyspaceStats::*kKeyspaceCounters[] = {
    &KeyspaceStats::hits,           &KeyspaceStats::misses,       &KeyspaceStats::expired_keys,
    &KeyspaceStats::expired_fields, &KeyspaceStats::evicted_keys, &KeyspaceStats::changes};

constexpr uint64_t DbStats::*kDbCounters[] = {&DbStats::keys, &DbStats::expires,
                                              &DbStats::timed_objects, &DbStats::used_bytes,
                                              &DbStats::overhead_bytes};

}  // namespace

void PartitionFigures::Read(const ExecutorState& state, uint32_t partition) {
  const FigureSource source{*state.keyspaces[partition], state.partitions[partition]->lock(),
                            state.partitions[partition]->local_keys(), state.node.pubsub(),
                            partition};
  counters.clear();
  for (const PartitionCounter& counter : kPartitionCounters)
    counters.push_back(counter.read(source));
  keyspace = source.keyspace.stats();
  named = {};
  dbs.assign(source.keyspace.databases_used(), {});
  for (uint32_t i = 0; i < dbs.size(); ++i) {
    const Db* const db = source.keyspace.FindDb(DbIndex{i});
    if (db == nullptr) continue;
    named.AddAll(db->NamedSums());
    dbs[i] = DbStats{.keys = source.keyspace.CountShown(DbIndex{i}),
                     .expires = source.keyspace.CountShownDeadlines(DbIndex{i}),
                     .avg_ttl_ms = std::max<int64_t>(db->AverageTtlMs(), 0),
                     .timed_objects = db->TimedObjectCount(),
                     .used_bytes = db->UsedBytes(),
                     .overhead_bytes = db->OverheadBytes()};
  }
}

PartitionTotals::PartitionTotals(uint32_t shard_count)
    : counters_(std::size(kPartitionCounters)), stale_percents_(shard_count) {}

void PartitionTotals::Add(uint32_t partition, const PartitionFigures& figures) {
  stale_percents_[partition] = figures.keyspace.expired_stale_percent;
  Change(figures, 1);
}

void PartitionTotals::Change(const PartitionFigures& figures, uint64_t sign) {
  for (size_t i = 0; i < figures.counters.size(); ++i) counters_[i] += sign * figures.counters[i];
  for (const auto counter : kKeyspaceCounters)
    keyspace_.*counter += sign * figures.keyspace.*counter;
  if (dbs_.size() < figures.dbs.size()) dbs_.resize(figures.dbs.size());
  for (size_t i = 0; i < figures.dbs.size(); ++i) {
    const DbStats& db = figures.dbs[i];
    for (const auto counter : kDbCounters) dbs_[i].sums.*counter += sign * db.*counter;
    const auto ttl_ms = static_cast<unsigned __int128>(db.avg_ttl_ms) * db.expires;
    dbs_[i].ttl_ms += sign == 1 ? ttl_ms : -ttl_ms;
  }
  if (sign == 1) {
    named_.AddAll(figures.named);
  } else {
    named_.RemoveAll(figures.named);
  }
}

void PartitionTotals::AddTo(NodeStats* stats, size_t databases) const {
  for (size_t i = 0; i < counters_.size(); ++i) stats->*kPartitionCounters[i].sum += counters_[i];
  stats->keyspace = keyspace_;
  stats->keyspace.expired_stale_percent = std::ranges::max(stale_percents_);
  stats->named.AddAll(named_);
  stats->dbs.assign(std::max(databases, dbs_.size()), {});
  for (size_t i = 0; i < dbs_.size(); ++i) {
    DbStats& db = stats->dbs[i];
    db = dbs_[i].sums;
    if (db.expires > 0) db.avg_ttl_ms = static_cast<int64_t>(dbs_[i].ttl_ms / db.expires);
  }
}

}  // namespace norn
