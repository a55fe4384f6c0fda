#include "engine/exec/memory/reachable_partitions.h"

#include <algorithm>

#include "engine/base/plant.h"

namespace norn {

Keyspace* ReachablePartitions::Enter(uint32_t partition) {
  has_taken_lock_ = !IsHeld(partition) && !host_.IsLockedByWave(partition);
  return !has_taken_lock_ || TryLock(partition) ? state_.keyspaces[partition] : nullptr;
}

void ReachablePartitions::Leave(uint32_t partition, bool changed) {
  if (changed) PublishChanges(partition);
  if (has_taken_lock_) state_.partitions[partition]->lock().Release(state_.env.executor());
}

bool ReachablePartitions::Reclaim() {
  if (!state_.memory->HasGarbage(state_.env.executor())) return false;
  for (; unsearched_ < state_.shard_count; ++unsearched_) {
    const uint32_t partition = unsearched_;
    Keyspace* const keyspace = Enter(partition);
    if (keyspace == nullptr) {
      missed_some_ = true;
      continue;
    }
    Reclaimer& reclaimer = keyspace->reclaimer();
    const size_t before = reclaimer.PendingCount();
    const bool more = !reclaimer.ReclaimSome(kReclaimEffort);
    const bool freed = more || reclaimer.PendingCount() < before;  // a snapshot may need the rest
    // Housekeeping has freed the values, but the node's account learns that only now.
    const bool was_freed = before == 0 && state_.partitions[partition]->memory().has_garbage;
    Leave(partition, /*changed=*/true);
    if (freed || was_freed) return true;
  }
  return false;
}

// Upkeep spins, because it waits for a locked partition, and a busy one is rarely free.
bool ReachablePartitions::TryLock(uint32_t partition) {
  PartitionLock& lock = state_.partitions[partition]->lock();
  env::Executor& executor = state_.env.executor();
  return purpose_ == RoomFor::kUpkeep ? lock.TakeSpinning(executor) : lock.TryTake(executor);
}

void ReachablePartitions::PublishChanges(uint32_t partition) {
  if (state_.keyspaces[partition]->reclaimer().PendingCount() != 0)
    unsearched_ = std::min(unsearched_, partition);
  ReturnRoom(state_, partition);
  if (IsHeld(partition) && purpose_ == RoomFor::kLargeGrowth)
    return host_.JournalDeletions(partition);
  if (IsHeld(partition)) return host_.RecordDeletions({&partition, 1});
  if (NORN_PLANTED("evicted-untold")) state_.keyspaces[partition]->deletions().Clear();
  host_.PassOnDeletions(partition);
}

bool ReachablePartitions::IsHeld(uint32_t partition) const {
  return std::ranges::find(held_, partition) != held_.end();
}

}  // namespace norn
