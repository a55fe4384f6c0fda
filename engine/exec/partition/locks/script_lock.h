#pragma once
// ScriptLock: gives its holder the right to take partition locks in any order, and to wait for one
// while holding others. A node with several partitions has one script lock.
//
// A script that computes key names locks a partition when it first uses a key there, and keeps all
// its locks until it ends (strict two-phase locking). Its writes cannot be undone, so it can never
// release a lock early. Two such scripts could deadlock, so only the holder of the script lock may
// work that way.
//
//   L1  The script lock comes before all partition locks: a fiber waits for the script lock only
//       while it holds no partition lock.
//   L2  Before the script waits for a partition lock, it marks the locks that it holds
//       (PartitionLock::MarkWaiting). A fiber that waits for a marked lock releases its own locks. Every
//       cycle of waits would include such a fiber, so there is no deadlock.
//   L3  A fiber that locks all partitions takes the script lock too. So no script runs while a
//       fiber holds all partition locks.
//   L4  While a script holds the script lock, active expiry deletes only keys that had already
//       expired when the script began.
//   L5  Until that script ends, the memory that it adds causes no eviction. Eviction would delete
//       keys in partitions that the script has not locked yet.

#include <algorithm>
#include <cstdint>

#include "engine/base/check.h"
#include "engine/env/executor.h"
#include "engine/exec/partition/locks/partition_lock.h"
#include "engine/exec/partition/locks/shared_sum.h"

namespace norn {

class ScriptLock {
 public:
  explicit ScriptLock(uint32_t shard_count) : partition_count_(shard_count) {}

  // Returns the node's number of partitions, which never changes.
  uint32_t shard_count() const { return partition_count_; }
  PartitionLock& mutex() { return mutex_; }

  // Parks until the current holder has released the script lock. Requires that the caller holds no
  // partition lock (L1).
  void AwaitHolder(env::Executor& executor) {
    mutex_.Take(executor, /*refusable=*/false);
    mutex_.Release(executor);
  }

  // Keeps active expiry from deleting keys that expire after `unix_ms` (L4). Call it before the
  // script reads its clock. Requires the script lock.
  void LimitExpiry(env::Executor& executor, int64_t unix_ms) {
    CHECK(limit_ms_ == kNoLimit);  // L4: the previous script has ended its limit
    limit_ms_ = static_cast<uint64_t>(std::max<int64_t>(unix_ms, 1));
    executor.CompareAndSwap(&expiry_limit_ms_, kNoLimit, limit_ms_);
  }
  // Releases the script lock, and removes the limit that LimitExpiry set. Never parks.
  void Release(env::Executor& executor) {
    if (limit_ms_ != kNoLimit) executor.CompareAndSwap(&expiry_limit_ms_, limit_ms_, kNoLimit);
    limit_ms_ = kNoLimit;
    if (const LockWaits& waits = mutex_.waits(); waits.count != shown_.count) {
      wait_count_.Add(executor, static_cast<int64_t>(waits.count - shown_.count));
      wait_nanos_.Add(executor, static_cast<int64_t>(waits.nanos - shown_.nanos));
      shown_ = waits;
    }
    mutex_.Release(executor);
  }
  // Returns the statistics of waits for the script lock, as of the last Release. Needs no lock.
  LockWaits Waits(env::Executor& executor) {
    return {.count = wait_count_.Load(executor), .nanos = wait_nanos_.Load(executor)};
  }
  // Returns the latest expiry time of the keys that active expiry may delete (L4). Read `now_ms`
  // before the call. May be called on any executor.
  int64_t ExpiryTime(env::Executor& executor, int64_t now_ms) {
    return std::min(now_ms, static_cast<int64_t>(LoadWord(executor, &expiry_limit_ms_)));
  }

  // Returns the bytes that the running script has added to the node's memory (L5). May be called on
  // any executor.
  uint64_t GrowthBytes(env::Executor& executor) { return shown_growth_bytes_.Load(executor); }
  // The holder's getter and setter for the value of GrowthBytes. Both require the script lock.
  uint64_t growth_bytes() const { return growth_bytes_; }
  void SetGrowth(env::Executor& executor, uint64_t bytes) {
    if (bytes != growth_bytes_) shown_growth_bytes_.Store(executor, bytes);
    growth_bytes_ = bytes;
  }

 private:
  static constexpr uint64_t kNoLimit = INT64_MAX;

  const uint32_t partition_count_;
  alignas(64) PartitionLock mutex_;
  env::SharedWord expiry_limit_ms_{kNoLimit};
  uint64_t limit_ms_ = kNoLimit;  // the holder's copy of expiry_limit_ms_
  LockWaits shown_;               // the holder's copy of wait_count_ and wait_nanos_
  SharedSum wait_count_{SharedSum::NeverZero()};
  SharedSum wait_nanos_{SharedSum::NeverZero()};
  SharedSum shown_growth_bytes_{SharedSum::NeverZero()};
  uint64_t growth_bytes_ = 0;  // the holder's copy of shown_growth_bytes_
};

}  // namespace norn
