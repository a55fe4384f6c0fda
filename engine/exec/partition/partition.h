#pragma once
// One partition: a keyspace and the lock that guards it. Any executor may use it; one looks after it (executor_state.h).

#include <cstdint>
#include <memory>

#include "engine/base/ids.h"
#include "engine/exec/partition/copies/copy_versions.h"
#include "engine/exec/partition/local_keys.h"
#include "engine/exec/partition/locks/lock_pool.h"
#include "engine/exec/partition/locks/partition_lock.h"
#include "engine/exec/partition/locks/script_lock.h"
#include "engine/exec/partition/memory_account.h"
#include "engine/exec/partition/partition_lender.h"
#include "engine/keyspace/keyspace.h"

namespace norn {

class Partition {
 public:
  Partition(ShardId id, std::unique_ptr<Keyspace> keyspace)
      : id_(id), keyspace_(std::move(keyspace)) {
    keyspace_->MoveStatsTo(stats_);
    if (id == ShardId{0} && keyspace_->shard_count() > 1) {
      script_lock_ = std::make_unique<ScriptLock>(keyspace_->shard_count());
      lock_pool_ = std::make_unique<LockPool>(keyspace_->shard_count());
    }
  }

  // Required before several executors use it. `clock` outlives the partition.
  void SetClock(env::Clock& clock) {
    lock_.AllowOvertaking(clock, PartitionLock::Spinning::kOn);
    if (script_lock_ == nullptr) return;
    // Scripts that take turns on several cores cost more than a series on one.
    script_lock_->mutex().AllowOvertaking(clock, PartitionLock::Spinning::kOff);
    lock_pool_->mutex.AllowOvertaking(clock, PartitionLock::Spinning::kOn);
  }

  ShardId id() const { return id_; }
  PartitionLock& lock() { return lock_; }
  // The first of a node's several partitions owns the node's script lock and lock pool. Null for any other partition.
  ScriptLock* script_lock() const { return script_lock_.get(); }
  LockPool* lock_pool() const { return lock_pool_.get(); }
  // ---- under the lock ----
  Keyspace& keyspace() { return *keyspace_; }
  CopyVersions& copy_versions() { return copy_versions_; }
  MemoryShare& memory() { return memory_; }
  LocalKeys& local_keys() { return local_keys_; }
  // From now on long strings are lent to replies. `executor` outlives the partition.
  void LendThrough(env::Executor& executor) {
    lender_ = std::make_unique<PartitionLender>(executor, lock_);
    keyspace_->set_lender(lender_.get());
  }
  // Frees what was given back while others held the lock.
  void TakeBackLoans() {
    if (lender_ != nullptr) lender_->Collect();
  }

 private:
  // What every command writes is one cache line, the second: the last counters of stats_, and the beginning of the lock.
  alignas(64) MemoryShare memory_;
  const ShardId id_;
  KeyspaceStats stats_;
  PartitionLock lock_;
  std::unique_ptr<PartitionLender> lender_;  // outlives what it lends
  const std::unique_ptr<Keyspace> keyspace_;
  std::unique_ptr<ScriptLock> script_lock_;
  std::unique_ptr<LockPool> lock_pool_;
  LocalKeys local_keys_;
  CopyVersions copy_versions_{keyspace_->open_reads()};
};

}  // namespace norn
