// A connection's part in the memory budget (engine/shard/budget/memory_budget.h).

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <utility>

#include "engine/base/cover.h"
#include "engine/shard/budget/memory_budget.h"
#include "engine/shard/runner.h"
#include "engine/shard/transaction.h"
#include "net/client/connection.h"
#include "net/wire/buffered_stream.h"

namespace norn::net {
namespace {

// A client that holds less is not delayed, and is closed only as the largest holder.
constexpr uint64_t kSmallClientBytes = uint64_t{32} * 1024;
// A client that reads nothing for this long may be one that sends its whole pipeline before it reads.
constexpr Duration kReaderPatience = Duration::Seconds(1);
// A request up to this length never waits to be read.
constexpr uint64_t kUnreservedBytesMax = uint64_t{16} * 1024;
// A refused client may go on sending for so long. Closing with unread bytes would reset the connection before it reads the error.
constexpr Duration kDiscardMax = Duration::Seconds(5);
// All executors together gather messages of an eighth of the budget.
constexpr uint64_t kGatheredSteps = 8;

// Keeps a message of many subscribers alive while one of them has yet to read it.
class MessageLoan final : public Loan {
 public:
  MessageLoan(std::shared_ptr<const ByteBuffer> message, std::string_view part)
      : Loan{.bytes = part, .lender = &owner_}, message_(std::move(message)) {}

 private:
  struct Owner final : Lender {
    void TakeBack(Loan* loan) override { delete static_cast<MessageLoan*>(loan); }
    void Settle() override {}
  };
  static Owner owner_;

  const std::shared_ptr<const ByteBuffer> message_;
};
MessageLoan::Owner MessageLoan::owner_;

}  // namespace

uint64_t Connection::InputBytes() const {
  return input_.size() + session_.transaction.queued_bytes +
         (area_ == nullptr ? 0 : area_->input.size()) +
         (placed_ == nullptr ? 0 : placed_->size_bytes());
}

// Room in a buffer that was never written is not resident. The connection itself is overhead, which is measured.
uint64_t Connection::BudgetedBytes() {
  const size_t output_peak = output_.peak_bytes();
  uint64_t bytes = std::min(output_.capacity_bytes(), output_peak + output_peak / 4) +
                   pushes_.size() + std::max(InputBytes(), reserved_input_bytes_) +
                   session_.name.size() + NameBytes();
  if (area_ != nullptr) bytes += area_->replies.size();
  if (extension_ != nullptr) bytes += extension_->memory_bytes();
  if (session_.endpoint.forwarded) bytes += BufferedStream::UnreadBytesOf(*stream_);
  return bytes;
}

bool Connection::RecountInBudget() {
  const uint64_t bytes = state_->budget.on() ? BudgetedBytes() : 0;
  const uint64_t before = std::exchange(budgeted_bytes_, bytes);
  CountClientBuffers(*state_, static_cast<int64_t>(bytes - before));
  return bytes > before;
}

uint64_t Connection::ReleasableBytes() {
  RecountInBudget();
  return closing_ ? 0 : budgeted_bytes_;
}

Duration Connection::StalledFor() {
  const Instant now = state_->env.clock().Now();
  const bool has_output = output_.pending_bytes() > 0;
  // It has already had its patience, and goes on asking for more.
  if (has_output && output_.sent_bytes() == stalled_at_ && area_ != nullptr)
    return Duration{INT64_MAX};
  const uint64_t bytes = has_output ? output_.sent_bytes() : session_.net_input_bytes;
  const bool waits_for_node =
      !has_output && (IsDeferred() || (area_ != nullptr && (!command_waits_ || session_.paused)));
  // Subscriptions and watched keys oblige a client to nothing.
  const bool owes_progress = budgeted_bytes_ > kSmallClientBytes + NameBytes();
  if (!progress_at_ || waits_for_node || !owes_progress ||
      bytes - progress_bytes_ >= kSmallClientBytes) {
    progress_bytes_ = bytes;
    progress_at_ = now;
  }
  return now - *progress_at_;
}

bool Connection::CountInBudget() {
  const BudgetView& budget = state_->budget;
  if (!budget.on() && budgeted_bytes_ == 0) return true;
  if (!RecountInBudget() || budgeted_bytes_ <= kSmallClientBytes || !budget.is_critical())
    return true;
  if (UnsentBytes() == 0 && area_ == nullptr) return true;  // its input has a reservation
  const bool can_wait = area_ != nullptr && pushes_.empty();
  if (can_wait && area_->replies.size() < ReplyPace::kStepBytes) return true;
  RefreshBudget(*state_);
  // A long read takes its turn next.
  if (can_wait && !budget.exhausted && budgeted_bytes_ <= budget.budget_bytes / 16) return true;
  return !budget.is_critical();
}

bool Connection::ReserveInput(WorkArea& area) {
  const uint64_t bytes =
      InputBytes() + (FillsPlacedArg() ? 0 : parser_.BytesWanted(area.input.size()));
  if (bytes <= kUnreservedBytesMax || !session_.authenticated) return true;
  const auto is_gone = [this] { return closing_; };
  if (bytes <= reserved_input_bytes_) return true;
  SetRunningInput(0);
  if (bytes > RequestInputBytesMax(*state_)) RefreshBudget(*state_);
  if (bytes > RequestInputBytesMax(*state_)) {
    RefuseInput(area, bytes);
    return false;
  }
  const uint64_t wanted = bytes + kSmallClientBytes;
  // A forwarded request has left its socket already, and another node must not wait behind clients.
  if (!session_.endpoint.forwarded && session_.peer_link == nullptr) {
    const uint64_t more = wanted - std::max(InputBytes(), reserved_input_bytes_);
    if (!turn_.held() && !FitsWithoutTurn(*state_, more)) {  // it may wait, beside many others
      if (!area.replies.empty() && !Drain()) return false;
      area.replies.Release();
      if (area.input.size() <= kUnreservedBytesMax) {
        ByteBuffer fitting;
        fitting.Append(area.input.view());
        area.input.Swap(fitting);
      }
    }
    turn_.AwaitForInput(*state_, {.own_bytes = budgeted_bytes_, .more_bytes = more}, is_gone);
  }
  reserved_input_bytes_ = wanted;
  SetRunningInput(bytes);
  RecountInBudget();
  return !closing_;
}

void Connection::EndReservation() {
  reserved_input_bytes_ = 0;
  turn_.Release(*state_);
}

void Connection::SetRunningInput(uint64_t bytes) {
  // B4 of memory_budget.h
  if (!state_->budget.tight || bytes < state_->budget.step_bytes) bytes = 0;
  const auto change = static_cast<int64_t>(bytes - std::exchange(running_input_bytes_, bytes));
  if (change != 0) state_->memory->buffers().running_input.Add(state_->env.executor(), change);
}

// Earlier replies in the buffer are lost too, and the client would take the error for the first of them.
void Connection::RefuseReply() {
  if (session_.commands_processed != answered_commands_ + 1 || extension_ != nullptr ||
      session_.endpoint.forwarded || session_.reply_mode != ReplyMode::kOn)
    return;
  ByteBuffer line;
  ReplyWriter(line, session_.resp)
      .Error(fmt::format("ERR the reply exceeds the {} bytes that the memory limit leaves; the "
                         "command is not undone",
                         area_->reply_limit.bytes_max));
  output_.Send(line);
}

void Connection::RefuseInput(WorkArea& area, uint64_t bytes) {
  NORN_COVER("budget_drops_client");
  ++state_->stats.memory_budget_disconnections;
  const std::string why = fmt::format(
      "the request or transaction has {} bytes or more, and the memory limit leaves room for {}",
      bytes, RequestInputBytesMax(*state_));
  state_->log.Warning("The memory budget is short: disconnecting a client, because {}: {}", why,
                      Describe());
  EndReservation();
  placed_.reset();
  area.input.Release();
  AbandonTransaction(session_, *state_);
  RecountInBudget();
  if (!Drain()) return;
  ReplyWriter reply(area.replies, session_.resp);
  Runner(*state_).Refuse(nullptr, "OOM " + why, reply);
  session_.close_after_reply = true;
  if (!SendNow(area.replies) || session_.endpoint.forwarded) return;
  if (output_.pending_bytes() == 0) stream_->ShutdownWrite();
  const Instant deadline = state_->env.clock().Now() + kDiscardMax;
  const std::span<char> room(area.input.Reserve(kSmallClientBytes), kSmallClientBytes);
  while (state_->env.clock().Now() < deadline && stream_->Read(room, deadline).ok())
    state_->env.executor().Yield();
}

bool Connection::PushShared(const std::shared_ptr<const ByteBuffer>& bytes) {
  // Shorter messages leave together, as long as the socket takes them.
  const bool would_stay = bytes->size() >= kSmallClientBytes || output_.pending_bytes() > 0;
  if (!would_stay || area_ != nullptr || !state_->budget.tight ||
      state_->options().maxmemory_clients != 0)
    return Push(bytes->view());
  FlushPushes();
  if (closing_ || session_.close_after_reply) return false;
  NoteChange();
  LentBytes lent;
  ByteBuffer message;
  message.set_lent(&lent);
  // A loan stands between bytes of its buffer.
  const std::string_view text = bytes->view();
  message.Append(text.front());
  message.Borrow(LoanPtr(new MessageLoan(bytes, text.substr(1, text.size() - 2))));
  message.Append(text.back());
  SendNow(message);
  return false;
}

// A closed client's memory is freed only after the message has gone to all others, so it must not get the message first.
bool Connection::PushFitsBudget(size_t push_bytes) {
  BudgetView& budget = state_->budget;
  budget.gathered_push_bytes += push_bytes;
  if (budget.gathered_push_bytes > budget.step_bytes * kGatheredSteps) {
    budget.gathered_push_bytes = 0;
    node_.pubsub().registry(state_->index).FlushGathered();
  }
  if (!budget.is_critical() || UnsentBytes() + push_bytes <= kSmallClientBytes) return !closing_;
  RefreshBudget(*state_);
  if (state_->budget.is_critical()) CloseForBudget();
  return !closing_;
}

void Connection::ThrottleReplies() {
  const BudgetView& budget = state_->budget;
  while (!closing_ && budget.held_bytes > budget.allowance_bytes / 2 &&
         output_.pending_bytes() > kSmallClientBytes && output_.sent_bytes() != stalled_at_) {
    const uint64_t sent_bytes = output_.sent_bytes();
    output_.Flush(state_->env.clock().Now() + kReaderPatience);
    if (output_.sent_bytes() == sent_bytes) stalled_at_ = sent_bytes;
    RecountInBudget();
    RefreshBudget(*state_);
  }
  const bool is_stalled =
      output_.pending_bytes() > kSmallClientBytes && output_.sent_bytes() == stalled_at_;
  if (is_stalled && budget.is_critical()) CloseForBudget();
}

void Connection::OnReplyGrowth() {
  if (!CountInBudget()) CloseForBudget();
  if (closing_ && area_ != nullptr) area_->reply_limit.exceeded = true;
}

void Connection::CloseForBudget() {
  if (closing_) return;
  NORN_COVER("budget_drops_client");
  ++state_->stats.memory_budget_disconnections;
  if (area_ != nullptr && area_->replies.exceeded()) {
    state_->log.Warning(
        "The memory budget is short: disconnecting a client whose replies exceed {} bytes: {}",
        area_->reply_limit.bytes_max + UnsentBytes(), Describe());
    RefuseReply();
    return Kill(false);
  }
  state_->log.Warning(
      "The memory budget is short: disconnecting a client that holds {} bytes, of {} that all may "
      "hold: {}",
      BudgetedBytes(), state_->budget.allowance_bytes, Describe());
  // The memory has run out before the reply has reached its limit.
  if (area_ != nullptr && pushes_.empty() && area_->replies.size() >= ReplyPace::kStepBytes) {
    area_->reply_limit.bytes_max = area_->replies.size();
    RefuseReply();
  }
  Kill(false);
}

}  // namespace norn::net
