#include "engine/exec/partition/locks/partition_lock.h"

#include <algorithm>
#include <bit>
#include <utility>
#include "engine/base/check.h"
#include "engine/base/plant.h"
#include "engine/env/metered_executor.h"
#include "engine/exec/partition/locks/lock_pool.h"

namespace norn {
namespace {

// A waiter spins because a typical command ends sooner than a parked fiber can be woken. The waiter
// spins for kSpinPerHold on one holder, and for up to kSpinMax while the lock keeps changing
// holders.
constexpr Duration kSpinPerHold = Duration::Micros(5);
constexpr Duration kSpinMax = Duration::Micros(80);
// A spinning waiter backs off, because each poll takes the lock's cache line from the holder.
constexpr Duration kBackoffMin = Duration::Nanos(40);
constexpr Duration kBackoffMax = Duration::Nanos(320);
// On a lock without spinning, two threads with many waiters would take the lock from each other
// after every hold. So waiters that another thread wakes delay their retry, which lets that thread
// continue. The delay grows with the number of woken waiters; a single waiter has no delay.
constexpr Duration kTurnPerWaiter = Duration::Micros(40);
constexpr Duration kTurnMax = Duration::Micros(800);

}  // namespace

// The alignment leaves the low bits of a claim's address free for kFlags.
struct alignas(32) PartitionLock::Claim : env::Task {
  enum class Outcome : uint8_t {
    kTaken,
    kRetry,      // the lock was released, and the waiter must compete for it
    kRefused,    // the holder is marked as busy
    kDisplaced,  // the holder is waiting, possibly for a lock that this waiter holds
    kVisited,
    kPooled,  // the waiter must go through the pool's mutex
  };

  explicit Claim(env::Executor& executor)
      : executor(&executor), home(executor.Current()), fiber(executor.Self()) {}

  bool NeedsHandOff() const { return holds_others || late_losses >= kLateLossesMax; }  // I2, I3
  // Wakes this claim and the claims linked after it, which all belong to one executor. The claims
  // may already be destroyed when this function returns.
  void Wake() {
    if (executor->Current() == home) return Arrive(this);
    run = Arrive;
    executor->Post(home, this);
  }
  static void Arrive(env::Task* task) {
    for (auto* claim = static_cast<Claim*>(task); claim != nullptr; claim = claim->other) {
      claim->woken = true;
      claim->executor->Wake(claim->fiber);
    }
  }
  // Returns true if the waiter must stop waiting for a holder in the given state. `outcome` then
  // gives the reason.
  bool GivesUp(BusyWith busy, bool holder_waits) {
    refused_by = refusable ? busy : BusyWith::kNothing;
    outcome = refused_by != BusyWith::kNothing ? Outcome::kRefused : Outcome::kDisplaced;
    return outcome == Outcome::kRefused || (holder_waits && gives_back);
  }

  env::Executor* executor;
  size_t home;  // the index of the fiber's executor
  env::FiberId fiber;
  // The next older claim while this one is in word_; the next claim in line while this one is in
  // the holder's queue.
  Claim* other = nullptr;
  const absl::FunctionRef<void()>* look = nullptr;  // the callback of Visit, or null
  Instant since;
  Instant retry_at = Instant::Past();
  uint32_t late_losses = 0;
  bool has_lost = false;
  bool refusable = false;
  bool holds_others = false;
  bool gives_back = false;  // the waiter can release the other locks that it holds
  bool woken = false;
  Outcome outcome = Outcome::kRetry;
  BusyWith refused_by = BusyWith::kNothing;
};

bool PartitionLock::Spin(env::Executor& executor) {
  if (spinning_ == Spinning::kOff) return false;
  env::MeteredExecutor* const spinner = env::MeteredExecutor::Of(executor);
  if (spinner == nullptr) return false;
  Duration backoff = kBackoffMin;
  for (Duration spent, limit = kSpinPerHold; spent < limit && spinner->Spin(backoff);) {
    spent = spent + backoff;
    backoff = std::min(backoff * 2, kBackoffMax);
    const uint64_t flags = executor.CompareAndSwap(&word_, kHeld, kHeld) & kFlags;
    if (flags == kHeld) continue;
    if (flags != 0) return false;  // pooled; or the holder is busy, waits, or has not run yet
    if (TryTake(executor)) return true;
    limit = std::min(spent + kSpinPerHold, kSpinMax);
  }
  return false;
}

BusyWith PartitionLock::Take(env::Executor& executor, bool refusable, Duration patience,
                             GiveBack give_back) {
  if (TakeSpinning(executor)) return BusyWith::kNothing;
  const auto stop_holding = [&give_back](GiveBackReason reason) {
    if (give_back != nullptr) (*std::exchange(give_back, nullptr))(reason);
  };
  if (patience == Duration()) stop_holding(GiveBackReason::kLongWait);
  Claim claim(executor);
  claim.refusable = refusable;
  claim.holds_others = claim.gives_back = give_back != nullptr;
  Await(claim, claim.gives_back ? patience : Duration(), [&] {
    stop_holding(GiveBackReason::kLongWait);
    return false;
  });
  if (claim.outcome == Claim::Outcome::kPooled && !TakeFromPool(executor))
    return Take(executor, refusable, patience, give_back);
  if (claim.outcome != Claim::Outcome::kDisplaced) return claim.refused_by;
  stop_holding(GiveBackReason::kHolderWaits);
  return Take(executor, refusable);
}

BusyWith PartitionLock::TakeOutOfOrder(env::Executor& executor, bool refusable, Duration interval,
                                       absl::FunctionRef<void()> tick) {
  if (TakeSpinning(executor)) return BusyWith::kNothing;
  Claim claim(executor);
  claim.refusable = refusable;
  claim.holds_others = true;
  Await(claim, interval, [&] {
    tick();
    return true;
  });
  if (claim.outcome == Claim::Outcome::kPooled && !TakeFromPool(executor))
    return TakeOutOfOrder(executor, refusable, interval, tick);
  return claim.refused_by;
}

void PartitionLock::Visit(env::Executor& executor, absl::FunctionRef<void()> look) {
  if (!TakeSpinning(executor)) {
    Claim claim(executor);
    claim.look = &look;
    Await(claim, Duration(), [] { return false; });
    if (claim.outcome == Claim::Outcome::kVisited) return;
    if (claim.outcome == Claim::Outcome::kPooled) {
      bool has_looked = false;
      pool_->mutex.Visit(executor, [&] {
        has_looked = is_pooled_;
        if (has_looked) look();
      });
      return has_looked ? void() : Visit(executor, look);
    }
  }
  look();
  Release(executor);
}

void PartitionLock::Await(Claim& claim, Duration interval, absl::FunctionRef<bool()> on_timeout) {
  env::Executor& executor = *claim.executor;
  claim.since = Now();
  const bool timed = interval > Duration() && clock_ != nullptr;
  Instant deadline = timed ? claim.since + interval : Instant::Never();
  uint64_t parks = 0;
  while (Enqueue(claim)) {
    ++parks;
    while (!std::exchange(claim.woken, false)) {
      const bool overdue = executor.Park(deadline) == env::ParkResult::kDeadline;
      if (overdue && !claim.woken) deadline = on_timeout() ? Now() + interval : Instant::Never();
    }
    if (claim.outcome == Claim::Outcome::kTaken) TakeArrivals(executor);  // clears kHandedOver
    while (Now() < claim.retry_at) executor.Park(claim.retry_at);
    if (claim.outcome == Claim::Outcome::kRetry && TakeSpinning(executor))
      claim.outcome = Claim::Outcome::kTaken;
    if (claim.outcome != Claim::Outcome::kRetry) break;
    claim.has_lost = true;
    if (Now() - claim.since >= kStarving) ++claim.late_losses;
  }
  if (claim.outcome != Claim::Outcome::kTaken) return;
  if (last_woken_ == &claim) last_woken_ = nullptr;
  if (claim.look != nullptr) return;
  waits_.count += parks;
  waits_.nanos += static_cast<uint64_t>((Now() - claim.since).ns);
}

bool PartitionLock::Enqueue(Claim& claim) {
  for (uint64_t found = claim.executor->CompareAndSwap(&word_, kHeld, kHeld);;) {
    if (found == kPooled) {
      claim.outcome = Claim::Outcome::kPooled;
      return false;
    }
    if (claim.GivesUp(BusyIn(found), (found & kWaiting) != 0)) return false;
    claim.outcome = Claim::Outcome::kTaken;
    claim.other = std::bit_cast<Claim*>(found & ~kFlags);
    const uint64_t wanted = found == 0 ? kHeld : std::bit_cast<uint64_t>(&claim) | (found & kFlags);
    const uint64_t before = claim.executor->CompareAndSwap(&word_, found, wanted);
    if (before == found) return found != 0;
    found = before;
  }
}

void PartitionLock::TakeArrivals(env::Executor& executor, uint64_t more_flags) {
  const uint64_t bits =
      kHeld | static_cast<uint64_t>(busy_) << kBusyShift | (waiting_ ? kWaiting : 0) | more_flags;
  uint64_t found = bits;
  for (uint64_t before = 0; (before = executor.CompareAndSwap(&word_, found, bits)) != found;) {
    CHECK(before != 0);  // I1
    found = before;
  }
  Claim* oldest = nullptr;
  for (auto* claim = std::bit_cast<Claim*>(found & ~kFlags); claim != nullptr;) {
    Claim* const before = std::exchange(claim->other, oldest);
    oldest = std::exchange(claim, before);
  }
  while (oldest != nullptr) Insert(std::exchange(oldest, oldest->other));
}

// Adds a claim to the holder's queue. A new claim goes to the end. A claim that has competed for
// the lock and lost returns to the front, in order of age.
void PartitionLock::Insert(Claim* claim) {
  if (last_woken_ == claim) last_woken_ = nullptr;
  Claim** place = claim->has_lost || first_ == nullptr ? &first_ : &last_->other;
  while (*place != nullptr && (*place)->has_lost && (*place)->since <= claim->since)
    place = &(*place)->other;
  claim->other = std::exchange(*place, claim);
  if (claim->other == nullptr) last_ = claim;
}

bool PartitionLock::DecideHandOff(const Claim& claim) {
  if (clock_ == nullptr || claim.holds_others) return true;  // I3
  if (NORN_PLANTED("starved-waiter")) return false;
  if (!claim.has_lost) return false;
  const Instant now = Now();
  const bool is_due = now - claim.since >= kStarving && now >= next_hand_off_;
  if (!is_due && !claim.NeedsHandOff()) return false;  // I2
  next_hand_off_ = now + kStarving;
  return true;
}

PartitionLock::Claim* PartitionLock::TakeCompetitors() {
  constexpr int kSearchedMax = 128;
  CHECK(!first_->holds_others);  // I3
  const Instant now = Now();
  if (last_woken_ != nullptr && now - woken_at_ < kStarving) return nullptr;
  Claim* const taken = std::exchange(first_, first_->other);
  Claim* last = taken;
  Claim** place = &first_;
  Claim* skipped = nullptr;
  Duration turn;
  for (int i = 0; i < kSearchedMax && *place != nullptr; ++i) {
    Claim* const claim = *place;
    if (claim->home == taken->home && !claim->NeedsHandOff()) {
      *place = claim->other;
      last = last->other = claim;
      turn = std::min(turn + kTurnPerWaiter, kTurnMax);
    } else {
      skipped = claim;
      place = &claim->other;
    }
  }
  if (*place == nullptr) last_ = skipped;
  last->other = nullptr;
  const bool waits = spinning_ == Spinning::kOff && taken->home != taken->executor->Current();
  for (Claim* claim = taken; claim != nullptr; claim = claim->other) {
    claim->outcome = Claim::Outcome::kRetry;
    claim->retry_at = waits ? now + turn : Instant::Past();
  }
  last_woken_ = last;
  woken_at_ = now;
  return taken;
}

void PartitionLock::PassOn(env::Executor& executor) {
  busy_ = BusyWith::kNothing;
  waiting_ = false;
  Claim* next = nullptr;
  do {
    TakeArrivals(executor);
    if (first_ == nullptr || next != nullptr) continue;
    if (DecideHandOff(*first_)) {
      next = std::exchange(first_, std::exchange(first_->other, nullptr));
      next->outcome = Claim::Outcome::kTaken;
      TakeArrivals(executor, kHandedOver);
      break;
    }
    next = TakeCompetitors();  // the next holder will wake the remaining waiters (I4)
    CHECK(next != nullptr || last_woken_ != nullptr);  // I4
  } while (executor.CompareAndSwap(&word_, kHeld, 0) != kHeld);
  if (next != nullptr) next->Wake();
}

void PartitionLock::AnswerSome(absl::FunctionRef<bool(Claim&)> ends) {
  for (Claim** place = &first_; *place != nullptr;) {
    Claim* const claim = *place;
    if (ends(*claim)) {
      *place = std::exchange(claim->other, nullptr);
      claim->Wake();
    } else {
      last_ = claim;
      place = &claim->other;
    }
  }
}

void PartitionLock::MarkBusy(env::Executor& executor, BusyWith with) {
  busy_ = with;
  last_woken_ = nullptr;  // the woken waiter may give up without clearing this pointer

  TakeArrivals(executor);
  AnswerSome([this](Claim& claim) { return claim.GivesUp(busy_, waiting_); });
}

void PartitionLock::MarkWaiting(env::Executor& executor) {
  waiting_ = true;
  MarkBusy(executor, busy_);
}

void PartitionLock::ServeVisits(env::Executor& executor) {
  if (is_pooled_) return pool_->mutex.ServeVisits(executor);
  TakeArrivals(executor);
  AnswerSome([](Claim& claim) {
    if (claim.look == nullptr) return false;
    (*claim.look)();
    claim.outcome = Claim::Outcome::kVisited;
    return true;
  });
}

bool PartitionLock::IsHeld(env::Executor& executor) {
  const uint64_t found = executor.CompareAndSwap(&word_, kHeld, kHeld);
  return found == kPooled ? pool_->mutex.IsHeld(executor) : found != 0;
}

bool PartitionLock::IsFreeAtRest() const {
  return word_.bits == kPooled ? pool_->mutex.IsFreeAtRest() : word_.bits == 0;
}

// ---- the pool (lock_pool.h) ----

bool PartitionLock::ReleaseInto(env::Executor& executor, LockPool& pool, uint32_t index) {
  if (pool_ == nullptr) {
    pool_ = &pool;
    index_in_pool_ = index;
  }
  CHECK(pool_ == &pool);
  uses_.OnRelease();
  is_pooled_ = first_ == nullptr && last_woken_ == nullptr && !uses_.is_armed() &&  // P2
               executor.CompareAndSwap(&word_, kHeld, kPooled) == kHeld;
  if (is_pooled_) return true;
  PassOn(executor);
  return false;
}

bool PartitionLock::LeavePool(env::Executor& executor) {
  if (!is_pooled_) return false;
  is_pooled_ = false;
  pool_->outside.push_back(index_in_pool_);  // P1
  CHECK(executor.CompareAndSwap(&word_, kPooled, kHeld) == kPooled);
  return true;
}

bool PartitionLock::TryTakeFromPool(env::Executor& executor) {
  if (!pool_->mutex.TryTake(executor)) return false;
  const bool is_taken = LeavePool(executor);
  pool_->mutex.Release(executor);
  return is_taken;
}

bool PartitionLock::TakeFromPool(env::Executor& executor) {
  const bool parks = !pool_->mutex.TakeSpinning(executor);
  const Instant since = Now();
  if (parks) pool_->mutex.Take(executor, /*refusable=*/false);  // P3
  const bool is_taken = LeavePool(executor);
  pool_->mutex.Release(executor);
  if (is_taken && parks) {
    ++waits_.count;
    waits_.nanos += static_cast<uint64_t>((Now() - since).ns);
  }
  return is_taken;
}

}  // namespace norn
