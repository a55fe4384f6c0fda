#pragma once
// Fibers of one executor that wait for something, first come first served. Takes no memory of its own: every connection has one.

#include "engine/env/executor.h"

namespace norn {

class WaitQueue {
 public:
  explicit WaitQueue(env::Executor& executor) : executor_(executor) {}
  WaitQueue(const WaitQueue&) = delete;
  WaitQueue& operator=(const WaitQueue&) = delete;

  bool empty() const { return first_ == nullptr; }

  // Parks the calling fiber until a wake of this queue reaches it (kWoken) or the deadline
  // (kDeadline). Wakes that are not from this queue are absorbed.
  env::ParkResult Wait(Instant deadline);
  // The same, but any wake of the fiber ends the wait (kWoken) once `abandoned` is true.
  env::ParkResult WaitUnless(const bool& abandoned, Instant deadline);

  // Each wakes what waits now; a fiber that begins to wait later is not affected.
  void WakeOne();
  void WakeAll();

 private:
  // Lies on the stack of the fiber that waits.
  struct Waiter {
    env::FiberId fiber;
    Waiter* previous = nullptr;
    Waiter* next = nullptr;
    bool woken = false;
  };
  // Takes the waiter off the queue however Wait ends, also by FiberKilled.
  struct Registration;

  void Add(Waiter* waiter);
  void Remove(Waiter* waiter);

  env::Executor& executor_;
  Waiter* first_ = nullptr;
  Waiter* last_ = nullptr;
};

}  // namespace norn
