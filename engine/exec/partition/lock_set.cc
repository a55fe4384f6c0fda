#include "engine/exec/partition/lock_set.h"

#include <algorithm>
#include <utility>

#include "engine/base/check.h"
#include "engine/base/plant.h"
#include "engine/structs/prefetch.h"

namespace norn {
namespace {

// A set that has released its locks for scripts this often takes the script lock.
constexpr int kDisplacementsMax = 3;
constexpr size_t kLocksAhead = 8;
// How often a waiting script serves visits, and checks whether it has become busy.
constexpr Duration kWaitingScriptTick = Duration::Millis(5);

}  // namespace

ScriptLock* LockSet::ScriptLockFor(const std::vector<uint32_t>& wanted) const {
  if (script_time_) return partitions_[0]->script_lock();
  if (wanted.size() < 2 || wanted.back() + 1 != wanted.size()) return nullptr;
  ScriptLock* const script_lock = partitions_[0]->script_lock();
  return script_lock != nullptr && script_lock->shard_count() == wanted.size() ? script_lock
                                                                               : nullptr;  // L3
}

BusyWith LockSet::Take(const std::vector<uint32_t>& wanted, bool refusable) {
  CHECK(held_.empty());
  CHECK(script_lock_ == nullptr);
  ScriptLock* const required = ScriptLockFor(wanted);
  const bool takes_pool = uses_pool_ && required != nullptr && !script_time_;
  if (takes_pool) {
    const BusyWith busy = required->mutex().Take(executor_, refusable);
    if (busy != BusyWith::kNothing) return busy;
    script_lock_ = required;
    if (TryTakeAllThroughPool()) return BusyWith::kNothing;
  }
  held_.reserve(wanted.size());
  ScriptLock* script_lock = required;
  Duration patience;
  int attempts = 0;
  int displacements = 0;
  std::optional<PartitionLock::GiveBackReason> gave_back;
  const auto give_back = [&](PartitionLock::GiveBackReason reason) {
    gave_back = reason;
    Release();
  };
  const absl::FunctionRef<void(PartitionLock::GiveBackReason)> on_give_back = give_back;
  for (size_t next = 0;;) {
    if (script_lock != nullptr && script_lock_ == nullptr) {
      CHECK(held_.empty());  // L1
      const BusyWith busy = script_lock->mutex().Take(executor_, refusable);
      if (busy != BusyWith::kNothing) return busy;
      script_lock_ = script_lock;
    }
    if (next == wanted.size()) break;
    CHECK(next == 0 || wanted[next - 1] < wanted[next]);
    // An atomic instruction waits for its cache line, so the misses would not overlap.
    if (next + kLocksAhead < wanted.size()) {
      Partition& ahead = *partitions_[wanted[next + kLocksAhead]];
      Prefetch(&ahead.lock());
      Prefetch(&ahead.copy_versions());
    }
    const bool holds_any = !held_.empty() || script_lock_ != nullptr;
    const BusyWith busy = partitions_[wanted[next]]->lock().Take(
        executor_, refusable, patience, holds_any ? &on_give_back : nullptr);
    if (busy != BusyWith::kNothing) {
      Release();
      return busy;
    }
    CHECK(!gave_back || held_.empty());  // T1
    Add(wanted[next]);
    const std::optional<PartitionLock::GiveBackReason> reason =
        std::exchange(gave_back, std::nullopt);
    if (!reason || TryTakeAll(script_lock, std::span(wanted).first(next))) {
      ++next;
      continue;
    }
    Release();
    next = 0;
    if (*reason == PartitionLock::GiveBackReason::kLongWait) {
      if (++attempts >= kAttemptsWithoutPatience) patience = std::max(patience * 2, kPatience);
    } else if (++displacements == kDisplacementsMax) {
      script_lock = partitions_[0]->script_lock();  // no script can displace its holder
    }
  }
  if (required == nullptr) ReleaseScriptLock();
  CHECK(script_lock_ == required);  // L3
  if (takes_pool) TakePool();       // for Release, which may not take a lock
  if (may_grow()) script_lock_->LimitExpiry(executor_, script_time_->unix_ms());
  return BusyWith::kNothing;
}

bool LockSet::TryTakeAll(ScriptLock* script_lock, std::span<const uint32_t> wanted) {
  if (script_lock != nullptr && !script_lock->mutex().TryTake(executor_)) return false;
  script_lock_ = script_lock;
  return std::ranges::all_of(wanted, [this](uint32_t at) { return TakeSpinning(at); });
}

void LockSet::TakePool() {
  CHECK(script_lock_ != nullptr);  // P3 of lock_pool.h
  LockPool* const pool = partitions_[0]->lock_pool();
  pool->mutex.Take(executor_, /*refusable=*/false);
  pool_ = pool;
}

bool LockSet::TryTakeAllThroughPool() {
  TakePool();
  if (std::ranges::all_of(pool_->outside, [this](uint32_t at) { return TakeSpinning(at); }))
    return true;
  for (const uint32_t at : held_) partitions_[at]->lock().Release(executor_);
  held_.clear();
  std::exchange(pool_, nullptr)->mutex.Release(executor_);
  return false;
}

void LockSet::ReleaseIntoPool() {
  CHECK(pool_->outside.size() == held_.size());  // P1 of lock_pool.h
  pool_->outside.clear();
  for (const uint32_t at : held_) {
    Partition& partition = *partitions_[at];
    if (partition.copy_versions().MayHaveCopies()) {  // P2 of lock_pool.h
      partition.lock().Release(executor_);
    } else if (partition.lock().ReleaseInto(executor_, *pool_, at)) {
      continue;
    }
    pool_->outside.push_back(at);
  }
  held_.clear();
  std::exchange(pool_, nullptr)->mutex.Release(executor_);
}

bool LockSet::TryTake(uint32_t wanted) {
  if (!partitions_[wanted]->lock().TryTake(executor_)) return false;
  Add(wanted);
  return true;
}

bool LockSet::TakeSpinning(uint32_t wanted) {
  if (!partitions_[wanted]->lock().TakeSpinning(executor_)) return false;
  Add(wanted);
  return true;
}

void LockSet::Add(uint32_t partition) {
  held_.push_back(partition);
  if (NORN_PLANTED("copy-in-transaction")) return;
  if (!keeps_copies_) partitions_[partition]->copy_versions().EndCopies();  // T2
}

BusyWith LockSet::Grow(uint32_t partition, bool refusable,
                       absl::FunctionRef<void()> while_waiting) {
  CHECK(may_grow());  // L2
  PartitionLock& lock = partitions_[partition]->lock();
  if (!lock.TakeSpinning(executor_)) {
    for (; marked_ < held_.size(); ++marked_) {  // L2
      partitions_[held_[marked_]]->lock().MarkWaiting(executor_);
    }
    const BusyWith busy =
        lock.TakeOutOfOrder(executor_, refusable, kWaitingScriptTick, while_waiting);
    if (busy != BusyWith::kNothing) return busy;
  }
  Add(partition);
  if (busy_ != BusyWith::kNothing) lock.MarkBusy(executor_, busy_);
  return BusyWith::kNothing;
}

void LockSet::MarkBusy(BusyWith with) {
  CHECK(pool_ == nullptr);
  busy_ = with;
  if (script_lock_ != nullptr) script_lock_->mutex().MarkBusy(executor_, with);
  for (const uint32_t at : held_) partitions_[at]->lock().MarkBusy(executor_, with);
}

void LockSet::ServeVisits() {
  if (pool_ != nullptr) pool_->mutex.ServeVisits(executor_);
  for (const uint32_t at : held_) partitions_[at]->lock().ServeVisits(executor_);
}

void LockSet::Release() {
  if (pool_ != nullptr) ReleaseIntoPool();
  for (const uint32_t at : held_) partitions_[at]->lock().Release(executor_);
  held_.clear();
  marked_ = 0;
  busy_ = BusyWith::kNothing;
  ReleaseScriptLock();
}

void LockSet::ReleaseScriptLock() {
  if (script_lock_ != nullptr) std::exchange(script_lock_, nullptr)->Release(executor_);
}

}  // namespace norn
