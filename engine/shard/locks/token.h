#pragma once
// A shard's token: the right to touch its keyspace. Any executor takes a free one with one instruction. For a held one, a fiber spins
// briefly and then parks.
//
// A token that is handed to a parked fiber stays held until that fiber runs, so all who come meanwhile park too: a lock convoy. Therefore
// a release frees the token and then wakes the first waiter, which competes again. The other waiters of its
// executor are woken with it, since they will run in turn. Further releases wake no others until these have tried, or kStarving has passed.
//
//   I1  At most one holder at any time, and what it did is visible to the next.
//   I2  Waiters are woken oldest first, but a newcomer may overtake them. A waiter that has lost and is kStarving old is handed the
//       token. Such hand-offs are kStarving apart, or they would form a convoy. After kLateLossesMax losses at that age, it is handed
//       the token in any case.
//   I3  A waiter that holds other tokens is always handed the token, since it keeps others waiting.
//   I4  While waiters are parked, the token is held, or a woken waiter is on its way to it.
//
// Who only wants to look need not wait for a long holder to end: a visit takes place when the holder pauses, on its executor.
//
// One word tells all that executors share: 0 where the token is free; else kHeld, what the holder is busy with, whether it waits, and
// the newest of the claims that came since the holder last looked, each of which knows the one before. The rest is the holder's.

#include <cstdint>

#include "absl/functional/function_ref.h"
#include "engine/base/time.h"
#include "engine/env/clock.h"
#include "engine/env/executor.h"
#include "engine/shard/locks/use_watch.h"

namespace norn {

// What a holder that takes too long is at, for those whom it keeps waiting.
enum class BusyWith : uint8_t { kNothing, kScript, kFunction };

// How long tokens were waited for.
struct TokenWaits {
  uint64_t count = 0;  // of parks
  uint64_t nanos = 0;
};

class Token {
 public:
  static constexpr Duration kStarving = Duration::Millis(1);
  static constexpr uint32_t kLateLossesMax = 16;

  // Makes waiters compete as I2 says. Otherwise the token is handed over in the order of arrival, which suits long holds.
  enum class Spinning : uint8_t { kOff, kOn };
  void AllowOvertaking(env::Clock& clock, Spinning spinning) {
    clock_ = &clock;
    spinning_ = spinning;
  }

  // Takes it if it is free. Never parks.
  bool TryTake(env::Executor& executor) { return executor.CompareAndSwap(&word_, 0, kHeld) == 0; }
  // The same, but waits some microseconds for a holder that runs.
  bool TakeSpinning(env::Executor& executor) { return TryTake(executor) || Spin(executor); }

  // Parks until it is held. `refusable`: unless its holder is busy: then says with what, and it is not held.
  BusyWith Take(env::Executor& executor, bool refusable) {
    return Take(executor, refusable, Duration(), nullptr);
  }
  // The same for a caller that holds other tokens. Calls `give_back`, which releases these and must not park, at most once: after
  // `patience`, or as soon as the holder is marked as waiting. Then it goes on waiting. Without patience, it calls it before it parks.
  enum class GiveBackReason : uint8_t { kLongWait, kHolderWaits };
  using GiveBack = const absl::FunctionRef<void(GiveBackReason)>*;
  BusyWith Take(env::Executor& executor, bool refusable, Duration patience, GiveBack give_back);
  // The same for the holder of the script lock, which keeps its other tokens. Calls `tick` after each `interval` of waiting.
  BusyWith TakeOutOfOrder(env::Executor& executor, bool refusable, Duration interval,
                          absl::FunctionRef<void()> tick);

  // Never parks.
  void Release(env::Executor& executor) {
    uses_.OnRelease();
    if (first_ == nullptr && executor.CompareAndSwap(&word_, kHeld, 0) == kHeld) return;
    PassOn(executor);
  }

  // Until it is released: claims that may be refused are, those that wait already too. Requires: held by the caller.
  void MarkBusy(env::Executor& executor, BusyWith with);
  // Until it is released: callers that wait for it give their other tokens back (L2 of script_lock.h). Requires: held by the caller.
  void MarkWaiting(env::Executor& executor);

  // Runs `look`, which must not park or change anything, while nobody changes what the token guards: here if it is free, else where
  // its holder is, when that pauses. Parks until it is done.
  void Visit(env::Executor& executor, absl::FunctionRef<void()> look);
  // The holder pauses, and nothing is half done: visits take place. Never parks. Requires: held by the caller.
  void ServeVisits(env::Executor& executor);

  // By anybody.
  bool IsHeld(env::Executor& executor) {
    return executor.CompareAndSwap(&word_, kHeld, kHeld) != 0;
  }

  // For a look from outside, while no executor runs.
  bool IsFreeAtRest() const { return word_.bits == 0; }

  // Requires: held by the caller.
  const TokenWaits& waits() const { return waits_; }
  UseWatch& uses() { return uses_; }

 private:
  // Of one fiber, on its stack. It travels to its executor when it is answered.
  struct Claim;

  static constexpr uint64_t kHeld = 1;
  static constexpr int kBusyShift = 1;
  static constexpr uint64_t kWaiting = 8;
  static constexpr uint64_t kHandedOver = 16;  // to a fiber that has not run yet
  static constexpr uint64_t kFlags = 31;

  static BusyWith BusyIn(uint64_t bits) {
    return static_cast<BusyWith>((bits & (kWaiting - 1)) >> kBusyShift);
  }
  Instant Now() const { return clock_ != nullptr ? clock_->Now() : Instant(); }
  bool Spin(env::Executor& executor);
  // Parks until `claim` has its outcome. `on_timeout` runs after each `interval`, until it returns false.
  void Await(Claim& claim, Duration interval, absl::FunctionRef<bool()> on_timeout);
  // Returns false if the claim has its outcome at once.
  bool Enqueue(Claim& claim);
  // Moves the claims that came since into the holder's list, and sets the word's flags to the holder's and `more_flags`.
  void TakeArrivals(env::Executor& executor, uint64_t more_flags = 0);
  void Insert(Claim* claim);
  // Wakes the claims for which `ends` sets an outcome and returns true. The others keep their order.
  void AnswerSome(absl::FunctionRef<bool(Claim&)> ends);
  bool DecideHandOff(const Claim& claim);
  // Takes the claims that should compete now off the list, and returns them as a list. Requires a waiter.
  Claim* TakeCompetitors();
  void PassOn(env::Executor& executor);

  env::SharedWord word_;
  // ---- the holder's ----
  Claim* first_ = nullptr;  // the longest waiting
  Claim* last_ = nullptr;
  UseWatch uses_;
  BusyWith busy_ = BusyWith::kNothing;
  bool waiting_ = false;
  TokenWaits waits_;
  Instant next_hand_off_ = Instant::Past();
  const Claim* last_woken_ = nullptr;  // until it has tried; never dereferenced
  Instant woken_at_;
  // ---- constant ----
  env::Clock* clock_ = nullptr;  // null: no overtaking, and waits are not timed
  Spinning spinning_ = Spinning::kOff;
};

}  // namespace norn
