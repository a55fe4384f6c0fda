#pragma once
// LockPool: lets a fiber take the locks of all partitions at the cost of only those that were used
// since a fiber last did so.
//
// A holder of all locks may release them into the pool. Whoever holds the pool's mutex then holds
// every pooled lock. A fiber that wants one such lock takes the mutex for a moment, and takes the
// lock out of the pool.
//
//   P1  A lock enters and leaves the pool only under the mutex. `outside` has every other lock.
//   P2  A pooled lock has no waiter, and its partition has no hot copy and no watcher that waits
//       for a release (use_watch.h). So the holder of the mutex owes it no step.
//   P3  A fiber keeps the mutex for long only while it holds the script lock and all locks outside
//       the pool. So a fiber that holds any of those may wait for the mutex.

#include <cstdint>
#include <ranges>
#include <vector>

#include "engine/exec/partition/locks/partition_lock.h"

namespace norn {

struct LockPool {
  explicit LockPool(uint32_t partition_count)
      : outside(std::from_range, std::views::iota(0U, partition_count)) {}

  alignas(64) PartitionLock mutex;
  std::vector<uint32_t> outside;  // indexes of partitions, in any order; guarded by `mutex`
};

}  // namespace norn
