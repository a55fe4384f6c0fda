// A connection without a fiber. An idle one gives its fiber up after a second, or at once while memory is short.
//
// One whose last command is blocked also releases its work area, and is treated like an idle client until the command is due or the
// client sends something. From then on it waits on a fiber, like any other blocked command.

#include <utility>

#include "engine/base/check.h"
#include "net/client/connection.h"

namespace norn::net {
namespace {

// A client that has been silent for so long may stay so.
constexpr Duration kSilentUntilRest = Duration::Seconds(1);

// All clients may send a request at the same moment. If their stacks would not fit, none keeps its fiber between requests.
bool LacksRoomForStacks(Node& node, const ExecutorState& state) {
  constexpr uint64_t kResidentStackBytes = uint64_t{16} * 1024;
  const uint64_t clients = node.clients().registry(state.index).size() * node.executor_count();
  return clients * kResidentStackBytes > state.budget.free_bytes + state.budget.budget_bytes / 8;
}

}  // namespace

bool Connection::AwaitInput() {
  const bool can_rest = keeper_ != nullptr && quiet_ != nullptr;
  if (state_->budget.tight && can_rest && LacksRoomForStacks(node_, *state_) &&
      stream_->Read({}, Instant::Past()).code == env::IoCode::kDeadline) {
    if (closing_) return false;  // other fibers may have run during the read
    ShrinkBuffers();
    rests_ = arrival_.awaited = quiet_->PostWhenReadable(&arrival_);
    if (rests_) return false;
  }
  const int64_t timeout_s = IdleTimeout();
  const Instant deadline =
      timeout_s == 0 ? Instant::Never() : state_->env.clock().Now() + Duration::Seconds(timeout_s);
  waits_ = true;
  const env::IoResult result = stream_->Read({}, deadline);
  waits_ = false;
  NoteChange();
  if (arrival_.awaited && result.code == env::IoCode::kDeadline) {
    rests_ = true;
    return false;
  }
  // It came just then, and so did the task, which must have its turn before anything else can happen to this connection.
  while (arrival_.awaited) state_->env.executor().Yield();
  if (result.code == env::IoCode::kDeadline && !closing_)
    state_->log.Verbose("Closing idle client");
  return result.ok() && !closing_;
}

void Connection::MayRest() {
  if (!waits_ || arrival_.awaited || keeper_ == nullptr || quiet_ == nullptr) return;
  if (state_->env.clock().Now() - session_.last_interaction < kSilentUntilRest) return;
  ShrinkBuffers();
  arrival_.awaited = quiet_->PostWhenReadable(&arrival_);
}

// An endpoint drains its clients and forwarded sessions by whether they have a work area.
bool Connection::MaySuspend(const std::string_view* args) const {
  if (keeper_ == nullptr || quiet_ == nullptr || extension_ != nullptr ||
      session_.endpoint.forwarded) {
    return false;
  }
  // The copy of its arguments is not counted against any limit.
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

// If the task cannot be cancelled, it is about to run and has the same effect.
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
