#pragma once
// Prefetches the way from a shard to its keys. With hundreds of shards, these lines are seldom in the nearest caches.

#include <cstddef>
#include <cstdint>
#include <span>

#include "engine/shard/state/executor_state.h"
#include "engine/structs/prefetch.h"

namespace norn {

// Prefetches the token of `shard`, and what every command reads of its keyspace. Requires no token.
inline void PrefetchShard(uint32_t shard, const ExecutorState& state) {
  Keyspace& keyspace = *state.keyspaces[shard];
  Prefetch(&state.shards[shard]->token());
  Prefetch(&keyspace.evicted_keys());  // beside the list of databases
  Prefetch(&keyspace.access_policy());
}

// The cache would not keep the lines of more shards until they are used.
inline bool IsWorthPrefetching(std::span<const uint32_t> shards) {
  constexpr size_t kShardsMax = 48;
  return shards.size() > 1 && shards.size() <= kShardsMax;
}

// For a command on several shards, before it takes their tokens.
inline void PrefetchShards(std::span<const uint32_t> shards, const ExecutorState& state) {
  if (!IsWorthPrefetching(shards)) return;
  for (const uint32_t shard : shards) PrefetchShard(shard, state);
}

// Requires their tokens. The way to a table takes several dependent loads; in a loop this short, those of many shards overlap.
inline void PrefetchTables(std::span<const uint32_t> shards, const ExecutorState& state,
                           DbIndex db) {
  if (!IsWorthPrefetching(shards)) return;
  for (const uint32_t shard : shards) {
    Keyspace& keyspace = *state.keyspaces[shard];
    Prefetch(&keyspace.deletions());
    Prefetch(&keyspace.tracking());
    if (db.value < keyspace.databases_used() && !keyspace.slots())
      keyspace.db(db).PrefetchBucket(Key{});
  }
}

}  // namespace norn
