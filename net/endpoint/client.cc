#include "net/endpoint/client.h"
#include "engine/exec/wait/wait.h"

#include <algorithm>

#include "net/client/connection.h"
#include "net/endpoint/feed_relay.h"

namespace norn::net::endpoint {
namespace {

// From then on a wait notices that its client has left. Before, that is not worth the system calls.
constexpr Duration kUnwatchedWait = Duration::Seconds(1);
constexpr Duration kIdleStreamsLast = Duration::Seconds(10);
// The limits of the output are checked each time that so many more bytes are held.
constexpr size_t kHeldBytesPerCheck = 64 * 1024;
// The command may not have begun to wait when the first request to unblock it arrives.
constexpr Duration kUnblockAgain = Duration::Millis(50);

}  // namespace

bool ReturnBlockedCommand(Session& session) {
  if (session.blocked_call == nullptr || session.last_command->key_spec_count == 0) return false;
  session.blocked_call->Unblock(BlockedCall::End::kRoleChange);
  return true;
}

void Client::Unwatch() {
  if (!watch_) return;
  if (Stream* const stream = FindStream(watch_->node)) stream->Unwatch();
  watch_.reset();
}

void Client::NoteWrite(const NodeId& node, uint64_t life) {
  if (session_.tracking != nullptr && node != hub().map().self() &&
      std::ranges::count(written_while_caching_, node) == 0) {
    written_while_caching_.push_back(node);
  }
  if (loss_ == Loss::kTold) loss_ = Loss::kNone;
  const auto found = std::ranges::find(written_, node, &Written::node);
  if (found == written_.end()) return written_.push_back({node, life});
  if (found->confirmed) *found = {node, life};
}

Stream& Client::StreamTo(const NodeId& node) {
  if (Stream* const stream = FindStream(node)) return *stream;
  std::erase_if(streams_, [&](const auto& stream) { return stream->node() == node; });
  if (watch_ && watch_->node == node) watch_->broken = true;
  StreamOwner& owner = *this;
  return *streams_.emplace_back(std::make_unique<Stream>(hub(), node, session_, owner));
}

Stream* Client::FindStream(const NodeId& node) const {
  for (const std::unique_ptr<Stream>& stream : streams_) {
    if (stream->node() == node) return stream->spent() ? nullptr : stream.get();
  }
  return nullptr;
}

void Client::ResumeStreams() {
  for (const std::unique_ptr<Stream>& stream : streams_) stream->Resume();
}

bool Client::Await(Wait wait, Instant deadline) {
  if (under_way_ == 0) return false;
  wait_ = wait;
  const bool blocks = wait != Wait::kReplies;
  env::Executor& executor = hub().state().env.executor();
  waiter_ = executor.Self();
  waits_long_ = blocks;
  while (waits() && !waits_long_ && executor.Park(deadline) == env::ParkResult::kWoken) {
  }
  if (waits() && waits_long_) AwaitWatched(blocks, deadline);
  waiter_.reset();
  if (under_way_ > 0) AbandonStreams();
  return std::exchange(cancelled_, false);
}

void Client::AbandonStreams() {
  for (const std::unique_ptr<Stream>& stream : streams_) {
    if (!stream->idle()) stream->Abandon();
  }
}

void Client::Halt(std::string_view error) {
  if (hub().state().options().endpoint_strict_order && halt_ != kAfterUnknownWrite) halt_ = error;
}

void Client::EndHaltIfAnswered(std::span<const RawCommand> ran) {
  CHECK(!halt_.empty());
  if (static_cast<Connection*>(session_.handle)->HasInputBehind(ran)) {
    halt_closes_ = true;
    return;
  }
  session_.close_after_reply |= halt_closes_ || session_.reply_mode == ReplyMode::kOff;
  halt_ = {};
}

void Client::OnUncommittedWrite() {
  Halt(kAfterUnknownWrite);
  if (!running_ && !halt_.empty()) EndHaltIfAnswered({});
}

void Client::AwaitStop() {
  CHECK(under_way_ == 0);
  const bool was_running = std::exchange(running_, false);
  while (hub().stopping() && WaitInQueue("endpoint_stop", session_, hub().stop_called_off())) {
  }
  running_ = was_running;
}

bool Client::PollStop() {
  if (!running_ || gone_) return false;
  if (session_.blocked_call == this) {
    if (wait_ != Wait::kBlockedWrite) return false;
    if (!unblocked_) {
      cancelled_ = true;
      Unblock(End::kError);
    }
  } else if (session_.blocked_call != nullptr) {
    return ReturnBlockedCommand(session_);
  }
  if (hub().stop_phase() >= StopPhase::kDrained) AbandonStreams();
  return !session_.paused || held_bytes_ > 0;
}

void Client::AwaitWatched(bool blocks, Instant deadline) {
  env::Env& env = hub().state().env;
  session_.blocked = blocks;
  session_.blocked_call = blocks ? this : nullptr;
  norn::Wait("forwarded", session_, [&] {
    while (waits() && env.clock().Now() < deadline) {
      for (const std::unique_ptr<Stream>& stream : streams_) {
        if (unblocked_ && !stream->idle()) stream->Unblock(*unblocked_ == End::kError);
      }
      env.executor().Park(unblocked_ ? env.clock().Now() + kUnblockAgain : deadline);
    }
  });
  session_.blocked = false;
  session_.blocked_call = nullptr;
  unblocked_.reset();
}

void Client::Pause(Instant until) { WaitInQueue("retry", session_, hub().map_changed(), until); }

size_t Client::memory_bytes() const {
  size_t bytes = sizeof(*this) + written_.capacity() * sizeof(Written);
  for (const std::unique_ptr<Stream>& stream : streams_) bytes += stream->memory_bytes();
  return bytes + held_bytes_;
}

void Client::Tick() {
  const Duration silent = hub().state().env.clock().Now() - session_.last_interaction;
  if (waiter_ && !waits_long_ && silent >= kUnwatchedWait) {
    waits_long_ = true;
    Wake();
  }
  if (!waiter_ && silent >= kIdleStreamsLast && MayMove()) streams_.clear();
}

void Client::OnKill() {
  gone_ = true;
  Wake();
}

bool Client::RelayFeed(env::Stream& replica) {
  return endpoint::RelayFeed(hub(), session_, replica);
}

// Only the connection of a plain stream knows what WAIT has to wait for.
bool Client::MayMove() const {
  return under_way_ == 0 && !watch_ && std::ranges::none_of(streams_, [](const auto& stream) {
           return stream->plain() && !stream->spent();
         });
}

void Client::OnEnded() {
  if (--under_way_ == 0) Wake();
}

void Client::OnGrowth(size_t bytes) {
  const size_t before = held_bytes_;
  held_bytes_ += bytes;
  if (under_way_ > 0 && held_bytes_ / kHeldBytesPerCheck != before / kHeldBytesPerCheck) {
    session_.handle->Tick();
  }
}

// A change of this node's role does not concern a wait at another.
void Client::Unblock(End end) {
  if (end != End::kTimeout && end != End::kError) return;
  unblocked_ = end;
  Wake();
}

void Client::Wake() {
  if (waiter_) hub().state().env.executor().Wake(*waiter_);
}

}  // namespace norn::net::endpoint
