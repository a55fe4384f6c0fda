#pragma once
// LockSet: the locks of several partitions, which one fiber takes and releases together. In
// between, the fiber may touch the keyspaces of all those partitions.
//
// Locks are taken in ascending order, so two sets never wait for each other. That is not enough: a
// fiber that wants every lock may take some, and then meet a script that holds the next one for
// seconds. Commands on the partitions that the fiber holds would then wait for the script too.
//
// So a set that must wait releases its other locks, and waits for that one alone. Once it has that
// lock, it takes the others if they are free, and otherwise starts again. After a few attempts it
// keeps its locks while it waits, for a time (its patience) that doubles with each attempt. So a
// series of long commands cannot starve it.
//
// A set that holds the script lock may grow later (script_lock.h). Other sets release their locks
// at once for a script that waits. A set to which that keeps happening queues for the script lock,
// so that a stream of scripts cannot starve it.
//
//   T1  A set waits for a lock longer than its patience only while it holds no other lock.
//   T2  No thread serves a hot copy of a partition that a set holds, unless the set's owner has
//       called KeepCopies.

#include <cstddef>
#include <cstdint>
#include <exception>
#include <optional>
#include <span>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "absl/functional/function_ref.h"
#include "engine/env/executor.h"
#include "engine/exec/partition/partition.h"

namespace norn {

class LockSet {
 public:
  // The first patience, which is how long a waiting set may delay commands on its other partitions.
  static constexpr Duration kPatience = Duration::Millis(1);
  static constexpr int kAttemptsWithoutPatience = 4;

  // `partitions` are all partitions of the node, by index.
  LockSet(env::Executor& executor, Partition* const* partitions)
      : executor_(executor), partitions_(partitions) {}
  LockSet(const LockSet&) = delete;
  LockSet& operator=(const LockSet&) = delete;
  // Releases nothing while a stopping node unwinds the fiber, because the waiters may be gone
  // already.
  ~LockSet() {
    if (std::uncaught_exceptions() == unwinding_) Release();
  }

  // Parks until the set holds the lock of each partition in `wanted` (ascending, distinct).
  // Requires that it holds none.
  void Collect(const std::vector<uint32_t>& wanted) { Take(wanted, /*refusable=*/false); }
  // As Collect. But if `refusable` and a busy script has one of the locks, takes none and returns
  // what that script is.
  [[nodiscard]] BusyWith TryCollect(const std::vector<uint32_t>& wanted, bool refusable = true) {
    return Take(wanted, refusable);
  }
  // Adds this partition's lock if it is free. Never parks.
  [[nodiscard]] bool TryTake(uint32_t wanted);
  // As TryTake, but spins for a few microseconds.
  [[nodiscard]] bool TakeSpinning(uint32_t wanted);

  // Leaves hot copies valid. For a single command on keys, which shows nothing to others before its
  // last write (C3 of copies/hot_copies.h).
  void KeepCopies() { keeps_copies_ = true; }

  // Makes later calls of Collect use the LockPool if they want every partition. Such a set may not
  // call MarkBusy, and may not access PartitionLock::uses.
  void UsePool() { uses_pool_ = true; }

  // Makes later calls of Collect take the script lock too. `now` is no later than the time at which
  // the script will run.
  void AllowGrowth(WallTime now) { script_time_ = now; }
  bool may_grow() const { return script_lock_ != nullptr && script_time_.has_value(); }
  // Adds the partition's lock, which the set does not hold. Parks, and calls `while_waiting`
  // periodically. If `refusable` and the lock's holder is busy, returns what the holder is instead,
  // and keeps the other locks. Requires may_grow().
  [[nodiscard]] BusyWith Grow(uint32_t partition, bool refusable,
                              absl::FunctionRef<void()> while_waiting);

  // These two call the function of that name on each held lock. MarkBusy also applies to the locks
  // that Grow adds later.
  void MarkBusy(BusyWith with);
  void ServeVisits();

  // Releases all locks. Never parks. Idempotent.
  void Release();

 private:
  BusyWith Take(const std::vector<uint32_t>& wanted, bool refusable);
  // Returns the script lock if a set with these partitions must hold it, or else null.
  ScriptLock* ScriptLockFor(const std::vector<uint32_t>& wanted) const;
  // Takes the script lock, unless it is null, and the locks of `wanted`, without parking. Returns
  // false if one of them is not free.
  bool TryTakeAll(ScriptLock* script_lock, std::span<const uint32_t> wanted);
  void TakePool();
  // Takes the pool and the locks outside it, or none of them if one would need a wait. Requires the
  // script lock.
  bool TryTakeAllThroughPool();
  void ReleaseIntoPool();
  void Add(uint32_t partition);
  void ReleaseScriptLock();

  env::Executor& executor_;
  Partition* const* partitions_;
  absl::InlinedVector<uint32_t, 12> held_;
  ScriptLock* script_lock_ = nullptr;  // while it is held
  LockPool* pool_ = nullptr;           // likewise; held_ then has the locks outside it
  std::optional<WallTime> script_time_;
  uint32_t marked_ = 0;  // so many of held_ are marked as waiting
  BusyWith busy_ = BusyWith::kNothing;
  bool keeps_copies_ = false;
  bool uses_pool_ = false;
  const int unwinding_ = std::uncaught_exceptions();
};

}  // namespace norn
