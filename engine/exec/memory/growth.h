#pragma once
// Makes room for a permit (request_memory.h) whose work stores data: a write of known size, or a
// script that has written. room.h keeps the data within maxmemory, which is not enough for such
// work. The process needs free pages, which evicted keys rarely leave.
//
//   G1  Nothing is evicted for an amount that would not fit even after all allowed evictions.
//   G2  The eviction follows the policy, spares Growth::spared, and stops at a write pause.
//   G3  No partition's lock is awaited. Partitions that other fibers have locked are skipped.
//
// The functions here take the locks that the caller holds in `held`. They may yield, and they
// invalidate every EntryRef.

#include <cstdint>
#include <span>

#include "engine/exec/memory/room.h"
#include "engine/exec/partition/executor_state.h"
#include "engine/keyspace/spared_keys.h"

namespace norn {

struct Growth {
  uint64_t bytes = 0;         // that the process must have room for, beside the open permits
  uint64_t data_bytes = 0;    // that must fit into maxmemory beside the keys that stay (G1)
  uint64_t source_bytes = 0;  // of the command's own keys, which stay
  uint64_t evicted_bytes_max = UINT64_MAX;  // does not limit moves to tier-dir
  const SparedKeys* spared = nullptr;
};

// Tells whether the node is a cache with a memory budget, so that MakeRoomFor may evict.
bool EvictsForGrowth(const ExecutorState& state);

// Evicts and defragments until the process has room for `growth` below max_bytes. Returns false if
// that is not possible.
bool MakeRoomFor(ExecutorState& state, EvictionHost& host, std::span<const uint32_t> held,
                 const Growth& growth);

// Tells whether maxmemory has room for a large amount of `bytes` but the process has not, because
// deleted values have left no free pages. That is the state of a replica whose primary has just
// evicted for a large write.
bool NeedsCompaction(ExecutorState& state, uint64_t bytes);

// Frees deleted values, and moves the remaining ones out of sparse pages.
void Compact(ExecutorState& state, EvictionHost& host, std::span<const uint32_t> held);

}  // namespace norn
