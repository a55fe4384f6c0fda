// A connection's part in the memory budget (engine/shard/budget/memory_budget.h).

#include <algorithm>
#include <utility>

#include "engine/base/cover.h"
#include "engine/shard/budget/memory_budget.h"
#include "net/connection.h"

namespace norn::net {
namespace {

// A client that holds less is not delayed, and is closed only as the largest holder.
constexpr uint64_t kSmallClientBytes = uint64_t{32} * 1024;
// A client that takes nothing for so long may be one that sends its whole pipeline before it reads.
constexpr Duration kReaderPatience = Duration::Seconds(1);

}  // namespace

// Room in a buffer that was never written is not resident.
uint64_t Connection::BudgetedBytes() {
  const size_t output_peak = output_.peak_bytes();
  uint64_t bytes = std::min(output_.capacity_bytes(), output_peak + output_peak / 4) +
                   pushes_.size() + input_.size() + session_.transaction.queued_bytes +
                   session_.name.size() + NameBytes();
  if (area_ != nullptr) bytes += area_->input.size() + area_->replies.size();
  if (placed_ != nullptr) bytes += placed_->capacity_bytes();
  if (extension_ != nullptr) bytes += extension_->memory_bytes();
  return bytes + sizeof(Connection);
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

void Connection::CountInBudget() {
  const BudgetView& budget = state_->budget;
  if (!budget.on() && budgeted_bytes_ == 0) return;
  if (!RecountInBudget() || budgeted_bytes_ <= kSmallClientBytes || !budget.is_critical()) return;
  const bool can_wait =
      area_ != nullptr && pushes_.empty() && area_->replies.size() < ReplyPace::kStepBytes;
  if (can_wait) return;
  RefreshBudget(*state_);
  if (budget.is_critical()) CloseForBudget();
}

bool Connection::InputFitsBudget(size_t held_bytes) {
  if (held_bytes <= kSmallClientBytes || held_bytes <= RequestInputBytesMax(*state_)) return true;
  RefreshBudget(*state_);
  if (held_bytes <= RequestInputBytesMax(*state_)) return true;
  CloseForBudget();
  return false;
}

// A closed client's memory is freed only after the message has gone to all others, so it must not get the message first.
bool Connection::PushFitsBudget(size_t push_bytes) {
  if (UnsentBytes() + push_bytes <= kSmallClientBytes) return true;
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
  YieldToBudget();
}

void Connection::YieldToBudget() {
  if (!state_->budget.is_short() || budgeted_bytes_ <= kSmallClientBytes || closing_) return;
  AwaitAllowance(*state_);
  if (state_->budget.is_critical()) CloseForBudget();
}

void Connection::OnReplyGrowth() {
  CountInBudget();
  if (closing_ && area_ != nullptr) area_->reply_limit.exceeded = true;
}

void Connection::CloseForBudget() {
  if (closing_) return;
  NORN_COVER("budget_drops_client");
  ++state_->stats.memory_budget_disconnections;
  state_->log.Warning(
      "The memory budget is short: disconnecting a client that holds {} bytes, of {} that all may "
      "hold: {}",
      BudgetedBytes(), state_->budget.allowance_bytes, Describe());
  Kill(false);
}

}  // namespace norn::net
