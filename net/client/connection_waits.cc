// The three ways in which a connection's request waits, and the wake-ups that end them:
//   parked     The command keeps its fiber. The connection watches for the client's departure.
//   suspended  The command is blocked, and the connection has no fiber until the command is due.
//   deferred   The request has not begun, and the connection has no fiber until the gate decides.

#include <memory>
#include <utility>

#include "engine/base/check.h"
#include "engine/exec/memory/memory_budget.h"
#include "engine/exec/run/runner.h"
#include "engine/exec/wait/wait.h"
#include "net/client/connection.h"

namespace norn::net {

// ---- wake-ups ----

bool Connection::TryWatchSocket() {
  if (!quiet_->PostWhenReadable(&readable_task_)) return false;
  lifecycle_.WatchSocket();
  return true;
}

void Connection::AwaitReadableTask() {
  while (lifecycle_.waker() == Waker::kSocket) state().env.executor().Yield();
}

// In the other phases the connection's fiber is about to read the input itself.
void Connection::OnReadable() {
  lifecycle_.ClearWaker(Waker::kSocket);
  if (lifecycle_.Is(Phase::kCommandParked)) return ReadAhead();
  if (lifecycle_.Is(Phase::kNoFiber)) RequestFiber();
}

void Connection::WakeSuspended() {
  if (!lifecycle_.Is(Phase::kNoFiber)) return;
  const Waker waker = lifecycle_.waker();
  // A task that cannot be cancelled is about to run, and requests the fiber itself.
  if (waker == Waker::kGate || (waker == Waker::kSocket && quiet_->CancelPost())) {
    lifecycle_.ClearWaker(waker);
    RequestFiber();
  }
}

void Connection::ShrinkBuffers() {
  NoteChange();
  if (sender_.pushes().empty()) sender_.pushes().Release();
  reader_.Shrink();
}

// ---- a parked command ----

bool Connection::BeginWait() {
  if (ticket_.held()) ReleaseSlotIfBlocked();
  lifecycle_.ParkCommand();
  parked_fiber_ = state().env.executor().Self();
  ReadAhead();
  return !client_.closing;
}

bool Connection::EndWait() {
  lifecycle_.UnparkCommand();
  NoteChange();
  if (lifecycle_.waker() == Waker::kSocket && quiet_->CancelPost())
    lifecycle_.ClearWaker(Waker::kSocket);
  AwaitReadableTask();
  return !client_.closing;
}

void Connection::ReadAhead() {
  CHECK(client_.area != nullptr || suspended_ != nullptr);
  if (lifecycle_.waker() == Waker::kSocket) return;
  NoteChange();
  const env::IoCode code = reader_.ReadAhead();
  if (code == env::IoCode::kOk) return;
  if (code != env::IoCode::kDeadline) return Kill(false);
  if (lifecycle_.Is(Phase::kCommandParked) && quiet_ != nullptr) TryWatchSocket();
}

void Connection::ReleaseSlotIfBlocked() {
  if (IsDeferred() || session().blocked_call == nullptr) return;
  const auto* const command = dynamic_cast<const SuspendedCommand*>(session().blocked_call);
  const bool is_due = command != nullptr && command->DueAt() <= client_.Now();
  if (ticket_.kind() != RequestClass::Kind::kBlocking && !commit_.HoldsReplies() && !is_due)
    owner_->gate().Release(ticket_);
}

// ---- a suspended command ----

// An endpoint that drains takes a client without a work area to be idle, so neither its clients nor
// forwarded sessions are suspended.
bool Connection::MaySuspend(const std::string_view* args) const {
  return CanGiveUpFiber() && client_.extension == nullptr && !session().endpoint.forwarded &&
         reader_.MayCutBatchAfter(args);
}

void Connection::Suspend(const std::string_view* args, std::unique_ptr<SuspendedCommand> command) {
  CHECK(suspended_ == nullptr);
  reader_.CutBatchAfter(args);
  BeginWaitWithoutFiber(command->reason(), session());
  suspended_ = std::move(command);
}

bool Connection::AwaitPendingRequest() {
  if (!IsDeferred()) {
    if (TryGiveUpSuspendedFiber()) return false;
    // The command passes the gate too, because thousands of commands may be due at once.
    if (!IsGated() || Admit(RequestClass())) return true;
  }
  return !TryGiveUpDeferredFiber() && EndDeferral();
}

bool Connection::TryGiveUpSuspendedFiber() {
  CHECK(lifecycle_.waker() == Waker::kNone);
  wake_at_ = Instant::Never();
  const Instant due_at = suspended_->DueAt();
  if (client_.closing || due_at <= client_.Now()) return false;
  if (!IsSilent()) {
    ReadAhead();
    limiter_.CountMemory();
    if (!IsSilent()) return false;
  }
  // Another fiber may have closed the connection or served the command during IsSilent.
  if (client_.closing || suspended_->DueAt() != due_at) return false;
  ShrinkBuffers();
  if (!TryWatchSocket()) return false;
  lifecycle_.GiveUpFiber(NoFiberReason::kSuspended);
  wake_at_ = due_at;
  return true;
}

// ---- a deferred request ----

// A paused or blocking command must not run after its client has left, so its socket is watched.
// Any other request runs even then, as it would have without the gate.
bool Connection::TryGiveUpDeferredFiber() {
  const auto waits = [this] {
    return ticket_.deferred() && (!client_.closing || suspended_ != nullptr);
  };
  if (!waits()) return false;
  const RequestClass::Kind kind = ticket_.kind();
  if (suspended_ == nullptr) {
    const PauseMode pause = state().PauseInForce().mode;
    const bool is_paused = pause == PauseMode::kAll ||
                           (pause == PauseMode::kWrite && kind >= RequestClass::Kind::kDeletion);
    BeginWaitWithoutFiber(is_paused ? WaitReason("pause") : WaitReason("deferred"), session());
  }
  const bool watches = session().paused || kind == RequestClass::Kind::kBlocking;
  while (watches && reader_.buffered().size() < RequestReader::kDeferredBytesMax) {
    const env::IoResult result = reader_.ReadWhileDeferred();
    if (!result.ok() && result.code != env::IoCode::kDeadline) Kill(false);
    if (!waits()) return false;  // other fibers may have run during the read
    if (result.ok()) continue;
    TryWatchSocket();
    break;
  }
  if (LacksRoomForRecord()) {
    owner_->gate().Refuse(ticket_);
    return false;
  }
  ShrinkBuffers();
  lifecycle_.GiveUpFiber(NoFiberReason::kDeferred);
  return true;
}

bool Connection::LacksRoomForRecord() {
  if (!session().tls || session().endpoint.forwarded || suspended_ != nullptr) return false;
  if (lifecycle_.waker() == Waker::kSocket) return false;  // all input has been read
  RefreshBudget(state());
  return state().budget.exhausted;
}

bool Connection::EndDeferral() {
  CountMemoryWait(state(), std::exchange(deferred_at_, Instant::Never()));
  if (suspended_ != nullptr) return true;
  EndWaitWithoutFiber(session());
  if (ticket_.refused() && !client_.closing) {
    ++state().stats.memory_budget_disconnections;
    ByteBuffer line;
    ReplyWriter reply(line, session().resp);
    Runner(state()).Refuse(nullptr,
                           "OOM the memory limit leaves no room for another blocked client", reply);
    SendNow(line);
    session().close_after_reply = true;
  }
  if (!client_.closing && !session().close_after_reply) return true;
  owner_->gate().Release(ticket_);
  return false;
}

}  // namespace norn::net
