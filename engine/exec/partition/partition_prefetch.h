#pragma once
// Prefetches the cache lines between a partition and its keys. With hundreds of partitions, these
// lines are seldom in the nearest caches.

#include <cstddef>
#include <cstdint>
#include <span>

#include "engine/exec/partition/executor_state.h"
#include "engine/structs/prefetch.h"

namespace norn {

// Prefetches the lock of `partition`, and what every command reads of its keyspace. Requires no
// lock.
inline void PrefetchPartition(uint32_t partition, const ExecutorState& state) {
  Prefetch(&state.partitions[partition]->lock());
  Prefetch(state.keyspaces[partition]);
}

// Tells whether there are several partitions, but so few that the cache keeps their lines until
// they are used.
inline bool IsWorthPrefetching(std::span<const uint32_t> partitions) {
  constexpr size_t kPartitionsMax = 48;
  return partitions.size() > 1 && partitions.size() <= kPartitionsMax;
}

// Prefetches the partitions of a command, before it takes their locks.
inline void PrefetchPartitions(std::span<const uint32_t> partitions, const ExecutorState& state) {
  if (!IsWorthPrefetching(partitions)) return;
  for (const uint32_t partition : partitions) PrefetchPartition(partition, state);
}

// Prefetches the partitions' tables. Reaching a table takes several dependent loads, which overlap
// in this short loop. Requires the locks.
inline void PrefetchTables(std::span<const uint32_t> partitions, const ExecutorState& state,
                           DbIndex db) {
  if (!IsWorthPrefetching(partitions)) return;
  for (const uint32_t partition : partitions) {
    Keyspace& keyspace = *state.keyspaces[partition];
    Prefetch(&keyspace.deletions());
    if (db.value < keyspace.databases_used() && !keyspace.slots())
      keyspace.db(db).PrefetchBucket(Key{});
  }
}

}  // namespace norn
