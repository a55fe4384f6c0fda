#include "engine/exec/partition/locks/turn_queue.h"
#include "engine/base/check.h"

namespace norn {

// If the node stops during `work`, the unwinding wakes no fiber, because the waiting fibers may
// already be destroyed.
void TurnQueue::Run(env::Executor& executor, env::Clock& clock, absl::FunctionRef<void()> work) {
  if (!waiting_.empty() || clock.Now() < ends_at_) Await(executor, clock);
  const uint64_t turn = ++turns_;
  ends_at_ = clock.Now() + kTurnMax;
  work();
  if (turn != turns_) return;  // T2
  ends_at_ = Instant::Past();
  if (!waiting_.empty()) executor.Wake(waiting_.front());
}

// Parks until the caller's turn begins. Only the first fiber in the queue parks with a deadline.
void TurnQueue::Await(env::Executor& executor, env::Clock& clock) {
  const env::FiberId self = executor.Self();
  waiting_.push_back(self);
  while (waiting_.front() != self) executor.Park(Instant::Never());
  while (clock.Now() < ends_at_) executor.Park(ends_at_);
  CHECK(waiting_.front() == self);  // T1
  waiting_.pop_front();
  if (!waiting_.empty()) executor.Wake(waiting_.front());
}

}  // namespace norn
