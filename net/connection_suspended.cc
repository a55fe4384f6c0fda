// A connection whose last command is blocked. It gives back its work area and its fiber, and rests like a silent client until the
// command is due or the client sends something. From then on it waits on a fiber, like any other blocked command.

#include <utility>

#include "engine/base/check.h"
#include "net/connection.h"

namespace norn::net {

// An endpoint drains its clients and forwarded sessions by whether they have a work area.
bool Connection::MaySuspend(const std::string_view* args) const {
  if (keeper_ == nullptr || quiet_ == nullptr || extension_ != nullptr || session_.forwarded) {
    return false;
  }
  // The copy of its arguments counts for no limit.
  constexpr size_t kSuspendedBytesMax = 4096;
  if (area_->commands.back().request_bytes > kSuspendedBytesMax) return false;
  return area_->commands.back().words == args && area_->input.size() == running_bytes_ &&
         input_.empty() && !HasPlacedArgs();
}

void Connection::Suspend(std::unique_ptr<SuspendedCommand> command) {
  CHECK(suspended_ == nullptr);
  suspended_ = std::move(command);
}

bool Connection::RestSuspended() {
  CHECK(!arrival_.awaited);
  wake_at_ = Instant::Never();
  const Instant due_at = suspended_->DueAt();
  if (closing_ || due_at <= state_->env.clock().Now()) return false;
  if (stream_->Read({}, Instant::Past()).code != env::IoCode::kDeadline) return false;
  // Other fibers may have run during the read.
  if (closing_ || suspended_->DueAt() != due_at) return false;
  ShrinkBuffers();
  rests_ = arrival_.awaited = quiet_->PostWhenReadable(&arrival_);
  if (rests_) wake_at_ = due_at;
  return rests_;
}

// If the task cannot be taken back, it is about to run and has the same effect.
void Connection::WakeSuspended() {
  if (rests_ && arrival_.awaited && !unattended_ && quiet_->CancelPost()) OnArrival();
}

bool Connection::ResumeSuspended(WorkArea& area) {
  std::unique_ptr<SuspendedCommand> command = std::move(suspended_);
  if (closing_) command->Unblock(BlockedCall::End::kClosed);
  LimitReplies(area);
  ReplyWriter reply(area.replies, session_.resp);
  area.service->Resume(*command, session_, reply, *this);
  command.reset();  // the client does not count as blocked while its reply waits for a commit
  return !closing_ && Drain();
}

}  // namespace norn::net
