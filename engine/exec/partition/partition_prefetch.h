#pragma once
// Prefetches the way from a shard to its keys. With hundreds of shards, these lines are seldom in the nearest caches.

#include <cstddef>
#include <cstdint>
#include <span>

#include "engine/exec/partition/executor_state.h"
#include "engine/structs/prefetch.h"

namespace norn {

// Prefetches the token of `partition`, and what every command reads of its keyspace. Requires no token.
inline void PrefetchPartition(uint32_t partition, const ExecutorState& state) {
  Keyspace& keyspace = *state.keyspaces[partition];
  Prefetch(&state.partitions[partition]->lock());
  Prefetch(&keyspace.evicted_keys());  // beside the list of databases
  Prefetch(&keyspace.access_policy());
}

// The cache would not keep the lines of more shards until they are used.
inline bool IsWorthPrefetching(std::span<const uint32_t> partitions) {
  constexpr size_t kPartitionsMax = 48;
  return partitions.size() > 1 && partitions.size() <= kPartitionsMax;
}

// For a command on several shards, before it takes their tokens.
inline void PrefetchPartitions(std::span<const uint32_t> partitions, const ExecutorState& state) {
  if (!IsWorthPrefetching(partitions)) return;
  for (const uint32_t partition : partitions) PrefetchPartition(partition, state);
}

// Requires their tokens. The way to a table takes several dependent loads; in a loop this short, those of many shards overlap.
inline void PrefetchTables(std::span<const uint32_t> partitions, const ExecutorState& state,
                           DbIndex db) {
  if (!IsWorthPrefetching(partitions)) return;
  for (const uint32_t partition : partitions) {
    Keyspace& keyspace = *state.keyspaces[partition];
    Prefetch(&keyspace.deletions());
    Prefetch(&keyspace.tracking());
    if (db.value < keyspace.databases_used() && !keyspace.slots())
      keyspace.db(db).PrefetchBucket(Key{});
  }
}

}  // namespace norn
