// A connection without a fiber. An idle one gives its fiber up after a second, or at once while memory is short.
//
// One whose command is blocked also releases its work area, and is treated like an idle client until the command is due. The commands
// behind it stay in the input, and are parsed again then.

#include <algorithm>
#include <span>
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
