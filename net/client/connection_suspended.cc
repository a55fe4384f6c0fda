// A connection without a fiber. An idle one gives its fiber up after a second, or at once while memory is short.
//
// One whose command is blocked also releases its work area, and is treated like an idle client until the command is due. The commands
// behind it stay in the input, and are parsed again then. The same holds for a request that is deferred (request_gate.h).

#include <algorithm>
#include <array>
#include <span>
#include <utility>

#include "engine/base/check.h"
#include "engine/shard/budget/memory_budget.h"
#include "engine/shard/runner.h"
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

size_t RequestBytes(std::span<const RawCommand> commands) {
  size_t bytes = 0;
  for (const RawCommand& command : commands) bytes += command.request_bytes;
  return bytes;
}

// Returns the commands up to and including the one with these args; none if it is not among them.
std::span<const RawCommand> CommandsThrough(std::span<const RawCommand> commands,
                                            const std::string_view* args) {
  const auto found = std::ranges::find(commands, args, &RawCommand::words);
  if (found == commands.end()) return {};
  return {commands.begin(), found + 1};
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

void Connection::CloseIfIdle() {
  const int64_t timeout_s = IdleTimeout();
  if (timeout_s == 0) return;
  if (state_->env.clock().Now() - session_.last_interaction < Duration::Seconds(timeout_s)) return;
  state_->log.Verbose("Closing idle client");
  Kill(false);
}

// An endpoint drains its clients and forwarded sessions by whether they have a work area.
bool Connection::MaySuspend(const std::string_view* args) const {
  if (keeper_ == nullptr || quiet_ == nullptr || extension_ != nullptr ||
      session_.endpoint.forwarded) {
    return false;
  }
  const std::span<const RawCommand> begun = CommandsThrough(area_->commands, args);
  if (begun.empty() || !input_.empty() || HasPlacedArgs()) return false;
  if (RequestBytes(area_->commands) != running_bytes_) return false;  // there are empty lines
  // The copy of its arguments is not counted against any limit, and each command behind it may block again.
  constexpr size_t kSuspendedBytesMax = 4096;
  constexpr size_t kBytesBehindMax = size_t{64} * 1024;
  return begun.back().request_bytes <= kSuspendedBytesMax &&
         area_->input.size() - RequestBytes(begun) <= kBytesBehindMax;
}

void Connection::Suspend(const std::string_view* args, std::unique_ptr<SuspendedCommand> command) {
  CHECK(suspended_ == nullptr);
  running_bytes_ = RequestBytes(CommandsThrough(area_->commands, args));
  parser_ = {};
  suspended_ = std::move(command);
}

bool Connection::RestSuspended() {
  CHECK(!arrival_.awaited);
  wake_at_ = Instant::Never();
  const Instant due_at = suspended_->DueAt();
  if (closing_ || due_at <= state_->env.clock().Now()) return false;
  const auto is_silent = [this] {
    return stream_->Read({}, Instant::Past()).code == env::IoCode::kDeadline;
  };
  if (!is_silent()) {
    ReadAhead();
    CountMemory();
    if (!is_silent()) return false;
  }
  // Other fibers may have run during the read.
  if (closing_ || suspended_->DueAt() != due_at) return false;
  ShrinkBuffers();
  rests_ = arrival_.awaited = quiet_->PostWhenReadable(&arrival_);
  if (rests_) wake_at_ = due_at;
  return rests_;
}

// If the task cannot be cancelled, it is about to run and has the same effect.
void Connection::WakeSuspended() {
  if (std::exchange(unwatched_, false)) return OnArrival();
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

// A long request that has its room must use it, and another node must not wait behind clients.
bool Connection::MayDefer() const {
  return quiet_ != nullptr && reserved_input_bytes_ == 0 && !HasPlacedArgs() &&
         session_.peer_link == nullptr && session_.replica == nullptr;
}

bool Connection::Admit(const RequestClass& request) {
  if (keeper_->gate().Admit(ticket_, request)) return true;
  deferred_at_ = state_->env.clock().Now();
  return false;
}

bool Connection::MayGoOn() {
  if (!IsDeferred()) {
    if (RestSuspended()) return false;
    if (!IsGated() || Admit(RequestClass())) return true;  // thousands may be due at once
  }
  RestDeferred();
  return !rests_ && EndDeferral();
}

// A paused or blocking command must not run once its client has left, so its stream is watched. Any other runs, as it would have.
void Connection::RestDeferred() {
  constexpr size_t kWatchedBytesMax = 512;
  const auto waits = [this] { return ticket_.deferred() && (!closing_ || suspended_ != nullptr); };
  if (!waits()) return;
  const RequestClass::Kind kind = ticket_.kind();
  const PauseMode pause = suspended_ == nullptr ? state_->PauseInForce().mode : PauseMode::kNone;
  session_.paused = pause == PauseMode::kAll ||
                    (pause == PauseMode::kWrite && kind >= RequestClass::Kind::kDeletion);
  const bool watches = session_.paused || kind == RequestClass::Kind::kBlocking;
  while (watches && input_.size() < kWatchedBytesMax) {
    std::array<char, kWatchedBytesMax> bytes{};
    const env::IoResult result =
        stream_->Read({bytes.data(), bytes.size() - input_.size()}, Instant::Past());
    if (result.ok()) {
      input_.Append(std::string_view(bytes.data(), result.bytes));
      CountInput(result.bytes);
    } else if (result.code != env::IoCode::kDeadline) {
      Kill(false);
    }
    if (!waits()) return;  // other fibers may have run during the read
    if (result.ok()) continue;
    arrival_.awaited = quiet_->PostWhenReadable(&arrival_);
    break;
  }
  if (LacksRoomForRecord()) return keeper_->gate().Refuse(ticket_);
  ShrinkBuffers();
  unwatched_ = !arrival_.awaited;
  rests_ = true;
}

bool Connection::LacksRoomForRecord() {
  if (!session_.tls || session_.endpoint.forwarded || suspended_ != nullptr || arrival_.awaited)
    return false;
  RefreshBudget(*state_);
  return state_->budget.exhausted;
}

bool Connection::EndDeferral() {
  CountMemoryWait(*state_, std::exchange(deferred_at_, Instant::Never()));
  session_.paused = false;
  if (suspended_ != nullptr) return true;
  if (ticket_.refused() && !closing_) {
    ++state_->stats.memory_budget_disconnections;
    ByteBuffer line;
    ReplyWriter reply(line, session_.resp);
    Runner(*state_).Refuse(nullptr,
                           "OOM the memory limit leaves no room for another blocked client", reply);
    SendNow(line);
    session_.close_after_reply = true;
  }
  if (!closing_ && !session_.close_after_reply) return true;
  keeper_->gate().Release(ticket_);
  return false;
}

void Connection::ReleaseSlotIfBlocked() {
  if (IsDeferred() || session_.blocked_call == nullptr) return;
  const bool awaits_commit = held_ != nullptr && held_->replies.waits();
  const auto* const command = dynamic_cast<const SuspendedCommand*>(session_.blocked_call);
  const bool is_due = command != nullptr && command->DueAt() <= state_->env.clock().Now();
  if (ticket_.kind() != RequestClass::Kind::kBlocking && !awaits_commit && !is_due)
    keeper_->gate().Release(ticket_);
}

}  // namespace norn::net
