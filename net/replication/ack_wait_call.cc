#include "net/replication/ack_wait_call.h"

#include "engine/command/errors.h"
#include "engine/exec/wait/wait.h"
#include "engine/fiber/gather.h"

namespace norn::net {

void AckWaitCall::Begin(Instant deadline, ReplySink* sink) {
  deadline_ = deadline;
  sink_ = sink;
  session_.blocked = true;
  session_.blocked_call = this;
}

void AckWaitCall::Unblock(End end) {
  if (end_) return;
  end_ = end;
  if (fiber_) return executor_.Wake(*fiber_);
  if (sink_ != nullptr) sink_->WakeSuspended();
}

AckCounts AckWaitCall::Finish() {
  fiber_ = executor_.Self();
  Wait(reason(), session_, [this] {
    while (!end_ && executor_.Park(deadline_) == env::ParkResult::kWoken) {
    }
  });
  end_ = end_.value_or(End::kTimeout);
  session_.blocked = false;
  session_.blocked_call = nullptr;
  AckCounts counts;
  // Through a post even at executor 0: a wake that is under way comes before it.
  OnExecutor(executor_, 0, [&] { counts = leave_(waiter_); });
  if (end_ == End::kError) counts.error = kUnblockedByClient;
  if (end_ == End::kRoleChange) {
    counts.error = kUnblockedByRole;
    session_.close_after_reply |= !session_.endpoint.routed;
  }
  return counts;
}

}  // namespace norn::net
