#pragma once
// A shard's token: the right to touch its keyspace. Whoever finds it free has it with one instruction, on any executor; for a held
// one a fiber waits, parked.
//
//   I1  At most one holder at any time, and what it did is visible to the next.
//   I2  Claims that wait are granted in the order in which they came. Nobody who comes later gets in between.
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
#include "engine/shard/summary/use_watch.h"

namespace norn {

// What a holder that takes too long is at, for those whom it keeps waiting.
enum class BusyWith : uint8_t { kNothing, kScript, kFunction };

// How long tokens were waited for.
struct TokenWaits {
  uint64_t count = 0;
  uint64_t nanos = 0;
};

class Token {
 public:
  // Takes it if it is free. Never parks.
  bool TryTake(env::Executor& executor) { return executor.CompareAndSwap(&word_, 0, kHeld) == 0; }

  // Parks until it is held. `refusable`: unless its holder is busy: then says with what, and it is not held.
  BusyWith Take(env::Executor& executor, bool refusable) {
    return Take(executor, refusable, Duration(), nullptr);
  }
  // The same for a caller that holds other tokens. Calls `give_back`, which releases these and must not park, at most once: after
  // `patience`, or as soon as the holder is marked as waiting. Then it goes on waiting.
  enum class GiveBackReason : uint8_t { kLongWait, kHolderWaits };
  using GiveBack = const absl::FunctionRef<void(GiveBackReason)>*;
  BusyWith Take(env::Executor& executor, bool refusable, Duration patience, GiveBack give_back);
  // The same for the holder of the script lock, which keeps its other tokens. Calls `tick` after each `interval` of waiting.
  BusyWith TakeOutOfOrder(env::Executor& executor, bool refusable, Duration interval,
                          absl::FunctionRef<void()> tick);

  // The holder is done; the next claim has it. Never parks.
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
  void set_clock(env::Clock* clock) { clock_ = clock; }

 private:
  // Of one fiber, on its stack. It travels to its executor when it is answered.
  struct Claim;

  static constexpr uint64_t kHeld = 1;
  static constexpr int kBusyShift = 1;
  static constexpr uint64_t kWaiting = 8;
  static constexpr uint64_t kFlags = 15;

  static BusyWith BusyIn(uint64_t bits) {
    return static_cast<BusyWith>((bits & kFlags & ~kWaiting) >> kBusyShift);
  }
  // Tries a few times to take it. Returns 0 if it did, else the word.
  uint64_t Spin(env::Executor& executor);
  // Queues `claim`, and parks until it is answered. `on_timeout` runs after each `interval`, until it returns false.
  BusyWith Await(env::Executor& executor, Claim& claim, uint64_t found, Duration interval,
                 absl::FunctionRef<bool()> on_timeout);
  bool Enqueue(env::Executor& executor, Claim* claim, uint64_t found);
  // Puts the claims that came since behind those that the holder knows.
  void TakeArrivals(env::Executor& executor);
  // Answers those that `is_over` says are, which it may make so itself; the others stay in their order.
  template <typename IsOver>
  void AnswerSome(BusyWith with, IsOver is_over);
  void PassOn(env::Executor& executor);

  env::SharedWord word_;
  // ---- the holder's ----
  Claim* first_ = nullptr;  // the longest waiting
  Claim* last_ = nullptr;
  UseWatch uses_;
  BusyWith busy_ = BusyWith::kNothing;
  bool waiting_ = false;
  TokenWaits waits_;
  env::Clock* clock_ = nullptr;  // null: waits are not timed
};

}  // namespace norn
