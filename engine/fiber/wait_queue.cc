#include "engine/fiber/wait_queue.h"

namespace norn {

struct WaitQueue::Registration {
  Registration(WaitQueue& queue, Waiter* waiter) : queue(queue), waiter(waiter) {
    queue.Add(waiter);
  }
  ~Registration() {
    if (!waiter->woken) queue.Remove(waiter);  // else whoever woke it took it off
  }
  WaitQueue& queue;
  Waiter* waiter;
};

// Not inlined: gcc would take the waiter, which its Registration removes in time, for one that is left behind.
[[gnu::noinline]] void WaitQueue::Add(Waiter* waiter) {
  waiter->previous = last_;
  (last_ != nullptr ? last_->next : first_) = waiter;
  last_ = waiter;
}

void WaitQueue::Remove(Waiter* waiter) {
  (waiter->previous != nullptr ? waiter->previous->next : first_) = waiter->next;
  (waiter->next != nullptr ? waiter->next->previous : last_) = waiter->previous;
}

env::ParkResult WaitQueue::Wait(Instant deadline) { return WaitUnless(false, deadline); }

env::ParkResult WaitQueue::WaitUnless(const bool& abandoned, Instant deadline) {
  Waiter waiter{.fiber = executor_.Self()};
  Registration registration(*this, &waiter);
  while (!waiter.woken && !abandoned) {
    const bool expired = executor_.Park(deadline) == env::ParkResult::kDeadline;
    if (expired && !waiter.woken) return env::ParkResult::kDeadline;
  }
  return env::ParkResult::kWoken;
}

void WaitQueue::WakeOne() {
  if (empty()) return;
  Waiter* const waiter = first_;
  Remove(waiter);
  waiter->woken = true;
  executor_.Wake(waiter->fiber);
}

// No fiber runs in between, so none can begin to wait.
void WaitQueue::WakeAll() {
  while (!empty()) WakeOne();
}

}  // namespace norn
