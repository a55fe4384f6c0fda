#pragma once
// PartitionLock: a mutex for fibers, mainly used to guard the keyspace of a partition. Any executor can
// take a free lock with one atomic instruction. If the lock is held, a fiber spins briefly and then
// parks.
//
// A lock that is handed directly to a parked fiber stays held until that fiber runs, so every fiber
// that arrives meanwhile parks too: a lock convoy. Therefore Release frees the lock and then wakes
// the first waiter, which competes for the lock again. The other waiters on the same executor are
// woken too, since they will run one after another. Later releases wake no more waiters until the
// woken ones have tried, or until kStarving has passed.
//
//   I1  The lock has at most one holder at a time, and a holder's writes are visible to the next.
//   I2  Waiters are woken oldest first, but a newly arrived fiber may overtake them. A waiter that
//       has lost the competition and has waited for kStarving is handed the lock directly. Such
//       hand-offs are at least kStarving apart, or they would form a convoy. After kLateLossesMax
//       losses at that age, a waiter is handed the lock regardless of that interval.
//   I3  A waiter that holds other locks is always handed the lock directly, because it keeps other
//       fibers waiting.
//   I4  While any waiter is parked, either the lock is held or a woken waiter is about to try it.
//
// A fiber that only reads need not wait until a long hold ends. It can request a visit: the holder
// runs the reader's callback on the holder's executor, at the holder's next pause.
//
// Executors share only one word. The word is 0 while the lock is free, and kPooled while it is in a
// LockPool. Otherwise it contains kHeld,
// the holder's BusyWith, whether the holder is waiting, and a pointer to a stack of the claims
// (waiters) that arrived since the holder last emptied that stack. Only the holder accesses the
// other mutable members.

#include <cstdint>

#include "absl/functional/function_ref.h"
#include "engine/base/check.h"
#include "engine/base/time.h"
#include "engine/env/clock.h"
#include "engine/env/executor.h"
#include "engine/exec/partition/locks/use_watch.h"

namespace norn {

// The kind of work that a holder has been running for too long. Waiters that are refused receive
// this value.
enum class BusyWith : uint8_t { kNothing, kScript, kFunction };

// Statistics of the waits for a lock.
struct LockWaits {
  uint64_t count = 0;  // the number of times that a waiter parked
  uint64_t nanos = 0;
};

struct LockPool;

class PartitionLock {
 public:
  static constexpr Duration kStarving = Duration::Millis(1);
  static constexpr uint32_t kLateLossesMax = 16;

  // AllowOvertaking makes waiters compete for the lock as I2 describes. Without that call, the lock
  // is handed to waiters in order of arrival, which suits long holds.
  enum class Spinning : uint8_t { kOff, kOn };
  void AllowOvertaking(env::Clock& clock, Spinning spinning) {
    clock_ = &clock;
    spinning_ = spinning;
  }

  // Takes the lock if it is free, and returns whether it did. Never parks.
  bool TryTake(env::Executor& executor) {
    const uint64_t found = executor.CompareAndSwap(&word_, 0, kHeld);
    return __builtin_expect(found == 0, 1) || (found == kPooled && TryTakeFromPool(executor));
  }
  // Like TryTake, but spins for some microseconds while the holder is running.
  bool TakeSpinning(env::Executor& executor) { return TryTake(executor) || Spin(executor); }

  // Parks until the caller holds the lock, and returns kNothing. If `refusable` is true and the
  // holder is marked as busy, returns the holder's BusyWith instead, without the lock.
  BusyWith Take(env::Executor& executor, bool refusable) {
    return Take(executor, refusable, Duration(), nullptr);
  }
  // This overload of Take is for a caller that holds other locks. `give_back` must release those
  // locks and must not park. Take calls it at most once: after waiting for `patience`, or as soon
  // as the holder is marked as waiting. Take then continues to wait. If `patience` is zero, Take
  // calls `give_back` before parking.
  enum class GiveBackReason : uint8_t { kLongWait, kHolderWaits };
  using GiveBack = const absl::FunctionRef<void(GiveBackReason)>*;
  BusyWith Take(env::Executor& executor, bool refusable, Duration patience, GiveBack give_back);
  // Like Take, but for the holder of the script lock, which keeps its other locks while it waits.
  // Calls `tick` after each `interval` of waiting.
  BusyWith TakeOutOfOrder(env::Executor& executor, bool refusable, Duration interval,
                          absl::FunctionRef<void()> tick);

  // Releases the lock. Never parks.
  void Release(env::Executor& executor) {
    uses_.OnRelease();
    if (first_ == nullptr && executor.CompareAndSwap(&word_, kHeld, 0) == kHeld) return;
    PassOn(executor);
  }
  // Like Release, but the lock enters `pool` unless a fiber or a watcher waits for it. Returns
  // whether it did. `index` is its partition's. Requires the pool's mutex.
  bool ReleaseInto(env::Executor& executor, LockPool& pool, uint32_t index);

  // Marks the holder as busy until it releases the lock. Current and future waiters that are
  // `refusable` are refused. Requires that the caller holds the lock.
  void MarkBusy(env::Executor& executor, BusyWith with);
  // Marks the holder as waiting until it releases the lock. Current and future waiters release
  // their other locks (L2 of script_lock.h). Requires that the caller holds the lock.
  void MarkWaiting(env::Executor& executor);

  // Runs `look` while no fiber changes the guarded data. If the lock is free, the caller runs
  // `look`; otherwise the holder runs it in ServeVisits, unless the caller gets the lock first.
  // `look` must not park or change anything. Parks until `look` has run.
  void Visit(env::Executor& executor, absl::FunctionRef<void()> look);
  // Runs the callbacks of the fibers that wait in Visit. The holder calls this when it pauses with
  // no change half done. Never parks. Requires that the caller holds the lock.
  void ServeVisits(env::Executor& executor);

  // Returns true if any fiber holds the lock.
  bool IsHeld(env::Executor& executor);

  // Returns true if the lock is free, without synchronization. Requires that no executor is
  // running.
  bool IsFreeAtRest() const;

  // Both accessors require that the caller holds the lock.
  const LockWaits& waits() const { return waits_; }
  UseWatch& uses() {
    CHECK(!is_pooled_);  // P2 of lock_pool.h
    return uses_;
  }

 private:
  // One fiber's request for the lock, stored on that fiber's stack. To wake the fiber, the holder
  // posts the claim to the fiber's executor.
  struct Claim;

  static constexpr uint64_t kHeld = 1;
  static constexpr int kBusyShift = 1;
  static constexpr uint64_t kWaiting = 8;
  // The lock was handed to a fiber that has not run yet.
  static constexpr uint64_t kHandedOver = 16;
  static constexpr uint64_t kFlags = 31;
  static constexpr uint64_t kPooled = 2;  // the whole word; it lacks kHeld, unlike any held one

  static BusyWith BusyIn(uint64_t bits) {
    return static_cast<BusyWith>((bits & (kWaiting - 1)) >> kBusyShift);
  }
  Instant Now() const { return clock_ != nullptr ? clock_->Now() : Instant(); }
  bool Spin(env::Executor& executor);
  // These three take the lock out of the pool, or return false if another fiber has done so. The
  // first also fails if the pool's mutex is held, the second parks for it, and the third requires it.
  bool TryTakeFromPool(env::Executor& executor);
  bool TakeFromPool(env::Executor& executor);
  bool LeavePool(env::Executor& executor);
  // Parks until `claim` has an outcome. Calls `on_timeout` after each `interval`, until
  // `on_timeout` returns false.
  void Await(Claim& claim, Duration interval, absl::FunctionRef<bool()> on_timeout);
  // Pushes `claim` onto the stack in word_. Returns false instead if the claim has an outcome at
  // once, because the lock was free or pooled, or the waiter gives up.
  bool Enqueue(Claim& claim);
  // Moves the newly arrived claims from word_ to the holder's queue, and sets the flags of word_ to
  // the holder's state plus `more_flags`.
  void TakeArrivals(env::Executor& executor, uint64_t more_flags = 0);
  void Insert(Claim* claim);
  // Removes and wakes each claim for which `ends` sets an outcome and returns true. The other
  // claims keep their order.
  void AnswerSome(absl::FunctionRef<bool(Claim&)> ends);
  // Returns true if the lock goes directly to `claim`, without competition (I2, I3).
  bool DecideHandOff(const Claim& claim);
  // Removes from the queue the claims that should compete for the lock now, and returns them as a
  // list. Returns null while earlier woken claims have yet to try. Requires a non-empty queue.
  Claim* TakeCompetitors();
  // The slow path of Release: hands the lock to a waiter, or frees the lock and wakes waiters.
  void PassOn(env::Executor& executor);

  env::SharedWord word_;
  // ---- accessed only by the holder ----
  Claim* first_ = nullptr;  // the head of the holder's queue: the claim that has waited longest
  Claim* last_ = nullptr;
  UseWatch uses_;
  BusyWith busy_ = BusyWith::kNothing;
  bool waiting_ = false;
  bool is_pooled_ = false;  // changes only under the pool's mutex, whose holder may also read it
  LockWaits waits_;
  Instant next_hand_off_ = Instant::Past();
  // The claim that was woken last, until it has tried to take the lock. Never dereferenced.
  const Claim* last_woken_ = nullptr;
  Instant woken_at_;
  // ---- constant after AllowOvertaking ----
  env::Clock* clock_ = nullptr;  // if null, there is no overtaking, and waits are not timed
  Spinning spinning_ = Spinning::kOff;
  // ---- constant after the first ReleaseInto ----
  uint32_t index_in_pool_ = 0;
  LockPool* pool_ = nullptr;
};

}  // namespace norn
