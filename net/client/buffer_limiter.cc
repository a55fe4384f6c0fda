#include "net/client/buffer_limiter.h"

#include <fmt/format.h>
#include <algorithm>
#include <cstdlib>
#include <string>
#include <utility>
#include <vector>

#include "engine/base/cover.h"
#include "engine/command/access.h"
#include "engine/command/command_budget.h"
#include "engine/exec/group/transaction.h"
#include "engine/exec/memory/memory_budget.h"
#include "engine/exec/run/runner.h"
#include "engine/exec/wait/wait.h"
#include "engine/node/client_memory.h"
#include "net/client/request_gate.h"
#include "net/wire/buffered_stream.h"

namespace norn::net {
namespace {

// A client that reads nothing for this long is no longer delayed, because it may be sending its
// whole pipeline before it reads.
constexpr Duration kReaderPatience = Duration::Seconds(1);
// A request of up to this length needs no reservation, and so never waits to be read.
constexpr uint64_t kUnreservedBytesMax = uint64_t{16} * 1024;
// A thread flushes its pushed messages after this many steps of the budget. All threads together
// then collect at most an eighth of the budget.
constexpr uint64_t kGatheredSteps = 8;
// While memory is short, a reply buffer above this capacity is freed after each send.
constexpr size_t kKeptReplyBytesMax = size_t{64} * 1024;

// Returns the command at the start of `input` if it is a write that adds data, outside of a
// transaction, and one that the client's user may send. Returns null otherwise.
const CommandSpec* AllowedPlainWrite(std::string_view input, const Session& session,
                                     ExecutorState& state) {
  const std::string_view name = NameAtStart(input);
  const CommandSpec* const spec = state.names.Resolve({&name, 1}).spec;
  if (session.transaction.open || spec == nullptr || !spec->Has(kDenyOom) ||
      spec->placement != Placement::kKeys)
    return nullptr;
  if (session.unrestricted) return spec;
  // The arguments have not arrived yet, so only the right to the command itself is checked.
  std::vector<std::string_view> args(static_cast<size_t>(std::abs(spec->arity)), "0");
  args[0] = name;
  const CommandLineOf line{*spec, args, session.db.value,
                           static_cast<uint32_t>(state.options().databases)};
  return CheckAccess(*session.user, line).denial != acl::Denial::kCommand ? spec : nullptr;
}

}  // namespace

// ---- counting ----

// Without a memory budget and maxmemory-clients, this function only reads those two settings.
void BufferLimiter::CountMemory() {
  if (!CountInBudget()) CloseForBudget();
  if (state().options().maxmemory_clients == 0 && counted_bytes_ == 0) return;
  RefreshSizes();
  const bool counts =
      state().options().maxmemory_clients != 0 && session().client_class != ClientClass::kReplica;
  const int64_t bytes = counts ? static_cast<int64_t>(session().memory_bytes) : 0;
  client_.node.client_memory().Count(bytes - std::exchange(counted_bytes_, bytes));
}

void BufferLimiter::Uncount() {
  turn_.Release(state());
  client_.node.client_memory().Count(-std::exchange(counted_bytes_, 0));
  if (budgeted_bytes_ != 0) {
    CountClientBuffers(state(), -static_cast<int64_t>(std::exchange(budgeted_bytes_, 0)));
  }
}

void BufferLimiter::RefreshSizes() {
  client_.FillLocalAddress();
  session().memory_bytes = kConnectionBytes + reader_.RefreshSizes() + sender_.RefreshSizes() +
                           session().transaction.queued_bytes + NameBytes() +
                           (client_.extension == nullptr ? 0 : client_.extension->memory_bytes());
}

// Returns the bytes of the client's watched keys, subscriptions and tracking prefixes.
size_t BufferLimiter::NameBytes() const {
  size_t bytes = session().watched_bytes;
  if (session().subscriptions != nullptr) bytes += session().subscriptions->bytes;
  if (session().tracking == nullptr) return bytes;
  for (const std::string& prefix : session().tracking->prefixes) {
    bytes += sizeof(std::string) + prefix.size();
  }
  return bytes;
}

// Capacity that was never written is not resident, so it does not count. The Connection object does
// not count either, because MemoryWatcher measures it as overhead.
uint64_t BufferLimiter::BudgetedBytes() {
  const size_t output_peak = sender_.output().peak_bytes();
  uint64_t bytes = std::min(sender_.output().capacity_bytes(), output_peak + output_peak / 4) +
                   sender_.pushes().size() + std::max(reader_.InputBytes(), reserved_input_bytes_) +
                   session().name.size() + session().library_name.size() +
                   session().library_version.size() + NameBytes();
  if (client_.area != nullptr) bytes += client_.area->replies.size();
  if (client_.extension != nullptr) bytes += client_.extension->memory_bytes();
  if (session().endpoint.forwarded) bytes += BufferedStream::UnreadBytesOf(*client_.stream);
  return bytes;
}

bool BufferLimiter::RecountInBudget() {
  const uint64_t bytes = state().budget.on() ? BudgetedBytes() : 0;
  const uint64_t before = std::exchange(budgeted_bytes_, bytes);
  CountClientBuffers(state(), static_cast<int64_t>(bytes - before));
  return bytes > before;
}

bool BufferLimiter::CountInBudget() {
  const BudgetView& budget = state().budget;
  if (!budget.on() && budgeted_bytes_ == 0) return true;
  if (!RecountInBudget() || budgeted_bytes_ <= kSmallClientBytes || !budget.is_critical())
    return true;
  if (sender_.UnsentBytes() == 0 && client_.area == nullptr)
    return true;  // the client holds only input, which has a reservation
  const bool can_wait = client_.area != nullptr && sender_.pushes().empty();
  if (can_wait && client_.area->replies.size() < ReplyPace::kStepBytes) return true;
  RefreshBudget(state());
  // A command with a long reply is about to wait for its turn, which delays it.
  if (can_wait && !budget.exhausted && budgeted_bytes_ <= budget.budget_bytes / 16) return true;
  return !budget.is_critical();
}

uint64_t BufferLimiter::ReleasableBytes() {
  RecountInBudget();
  return client_.closing ? 0 : budgeted_bytes_;
}

Duration BufferLimiter::StalledFor(bool waits_for_node) {
  const Instant now = client_.Now();
  const bool has_output = sender_.HasBacklog();
  // The client has read nothing for kReaderPatience already, and still sends commands.
  if (has_output && sender_.output().sent_bytes() == stalled_at_ && client_.area != nullptr)
    return Duration{INT64_MAX};
  const uint64_t bytes = has_output ? sender_.output().sent_bytes() : session().net_input_bytes;
  // A client whose memory is only subscriptions and watched keys need not read or send anything.
  const bool owes_progress = budgeted_bytes_ > kSmallClientBytes + NameBytes();
  if (!progress_at_ || (waits_for_node && !has_output) || !owes_progress ||
      bytes - progress_bytes_ >= kSmallClientBytes) {
    progress_bytes_ = bytes;
    progress_at_ = now;
  }
  return now - *progress_at_;
}

void BufferLimiter::OnReplyGrowth() {
  if (!CountInBudget()) CloseForBudget();
  if (client_.closing && client_.area != nullptr) client_.area->reply_limit.exceeded = true;
}

// ---- input ----

absl::Status BufferLimiter::ReserveInput(WorkArea& area, ReplySink& sink) {
  const uint64_t bytes = reader_.AnnouncedBytes(area);
  if (bytes <= kUnreservedBytesMax || !session().authenticated) return absl::OkStatus();
  const auto is_gone = [this] { return client_.closing; };
  if (bytes <= reserved_input_bytes_) return absl::OkStatus();
  const uint64_t needed_bytes = reader_.NeededBytes(area);
  if (!CanRun(area, needed_bytes)) return DropRequest(area, bytes, needed_bytes);
  const uint64_t wanted = bytes + kSmallClientBytes;
  // A forwarded request does not wait, because its bytes have left the socket already. Another node
  // must not wait behind clients either.
  if (!session().endpoint.forwarded && session().peer_link == nullptr) {
    const uint64_t more = wanted - std::max(reader_.InputBytes(), reserved_input_bytes_);
    if (!turn_.held() && !FitsWithoutTurn(state(), more)) {  // free the buffers: many may wait
      if (!area.replies.empty() && !sink.Drain()) return absl::CancelledError();
      area.replies.Release();
      if (area.input.size() <= kUnreservedBytesMax) ShrinkToFit(area.input);
    }
    const uint64_t cost_bytes = reserved_input_bytes_ == 0 ? needed_bytes - bytes : 0;
    turn_.AwaitForInput(
        state(), session(),
        {.own_bytes = budgeted_bytes_, .more_bytes = more, .cost_bytes = cost_bytes}, is_gone);
  }
  reserved_input_bytes_ = wanted;
  RecountInBudget();
  return client_.closing ? absl::CancelledError() : absl::OkStatus();
}

bool BufferLimiter::CanRun(const WorkArea& area, uint64_t needed_bytes) {
  if (needed_bytes <= state().budget.free_bytes / 2 || FitsAtRest(state(), needed_bytes))
    return true;
  const CommandSpec* const write = AllowedPlainWrite(area.input.view(), session(), state());
  if (write == nullptr) return false;
  // The room is made for the whole request, so that nothing is evicted for one that cannot fit.
  const uint64_t expected_bytes =
      reader_.ExpectedBytes(area) + CostOfParsing(*write, reader_.AnnouncedBytes(area));
  Runner(state()).MakeRoomFor({.bytes = SaturatingSub(expected_bytes, reader_.InputBytes()),
                               .evicted_bytes_max = DataLimit(state()) / 2});
  return FitsAtRest(state(), needed_bytes);
}

absl::Status BufferLimiter::DropRequest(WorkArea& area, uint64_t bytes, uint64_t needed_bytes) {
  NORN_COVER("budget_drops_client");
  ++state().stats.memory_budget_disconnections;
  const std::string why = fmt::format(
      "the request or transaction has {} bytes or more, and the memory limit leaves no room for "
      "the {} that running it takes",
      bytes, needed_bytes);
  state().log.Warning("The memory budget is short: disconnecting a client, because {}: {}", why,
                      client_.Describe());
  EndReservation();
  reader_.DropRequest(area);
  AbandonTransaction(session(), state());
  RecountInBudget();
  return absl::ResourceExhaustedError(why);
}

void BufferLimiter::EndReservation() {
  reserved_input_bytes_ = 0;
  turn_.Release(state());
}

// ---- output ----

void BufferLimiter::PaceReplies(WorkArea& area) {
  if (state().budget.tight && area.replies.capacity() > kKeptReplyBytesMax) {
    RefreshBudget(state());
    // The fiber may park next, like those of many other clients, so the buffer is freed.
    if (state().budget.free_bytes < state().budget.budget_bytes / 2) area.replies.Release();
  }
  if (sender_.HasBacklog()) ThrottleReplies();
}

void BufferLimiter::ThrottleReplies() {
  const BudgetView& budget = state().budget;
  while (!client_.closing && budget.held_bytes > budget.allowance_bytes / 2 &&
         sender_.output().pending_bytes() > kSmallClientBytes &&
         sender_.output().sent_bytes() != stalled_at_) {
    const uint64_t sent_bytes = sender_.output().sent_bytes();
    Wait("output", session(), [this] { sender_.output().Flush(client_.Now() + kReaderPatience); });
    if (sender_.output().sent_bytes() == sent_bytes) stalled_at_ = sent_bytes;
    RecountInBudget();
    RefreshBudget(state());
  }
  const bool is_stalled = sender_.output().pending_bytes() > kSmallClientBytes &&
                          sender_.output().sent_bytes() == stalled_at_;
  if (is_stalled && budget.is_critical()) CloseForBudget();
}

// The check comes before the message is appended, because the memory of a closed client is freed
// only after the message has gone to all other subscribers.
bool BufferLimiter::PushFitsBudget(size_t push_bytes) {
  BudgetView& budget = state().budget;
  budget.gathered_push_bytes += push_bytes;
  if (budget.gathered_push_bytes > budget.step_bytes * kGatheredSteps) {
    budget.gathered_push_bytes = 0;
    client_.node.pubsub().registry(state().index).FlushGathered();
  }
  if (!budget.is_critical() || sender_.UnsentBytes() + push_bytes <= kSmallClientBytes)
    return !client_.closing;
  RefreshBudget(state());
  if (state().budget.is_critical()) CloseForBudget();
  return !client_.closing;
}

// ---- closing ----

void BufferLimiter::CloseForBudget() {
  if (client_.closing) return;
  NORN_COVER("budget_drops_client");
  ++state().stats.memory_budget_disconnections;
  if (client_.area != nullptr && client_.area->replies.exceeded()) {
    state().log.Warning(
        "The memory budget is short: disconnecting a client whose replies exceed {} bytes: {}",
        client_.area->reply_limit.bytes_max + sender_.UnsentBytes(), client_.Describe());
    sender_.RefuseReply();
    return Close();
  }
  state().log.Warning(
      "The memory budget is short: disconnecting a client that holds {} bytes, of {} that all may "
      "hold: {}",
      BudgetedBytes(), state().budget.allowance_bytes, client_.Describe());
  // The memory has run out before the reply has reached its own limit.
  if (client_.area != nullptr && sender_.pushes().empty() &&
      client_.area->replies.size() >= ReplyPace::kStepBytes) {
    client_.area->reply_limit.bytes_max = client_.area->replies.size();
    sender_.RefuseReply();
  }
  Close();
}

void BufferLimiter::CloseOverLimit() {
  if (client_.closing) return;
  const auto client_class = static_cast<config::ClientClass>(session().client_class);
  if (client_.area != nullptr && client_.area->replies.exceeded() &&
      state().budget.reply_bytes_max < OutputLimiter::BytesMax(state().options(), client_class)) {
    return CloseForBudget();
  }
  ++state().stats.output_buffer_limit_disconnections;
  state().log.Warning(
      "Client {} scheduled to be closed ASAP for overcoming of output buffer limits.",
      client_.Describe());
  Close();
}

void BufferLimiter::EvictIfOverLimit() {
  // A client that exceeds the limit alone must go, whatever the other threads count. Publishers
  // would keep filling its buffer while those counts are collected.
  const bool is_over_limit =
      counted_bytes_ > 0 &&
      std::cmp_greater_equal(counted_bytes_, ClientMemoryLimit(state().options()));
  if (!is_over_limit || client_.closing || session().no_evict) return;
  state().log.Notice("Evicting client: {}", client_.Describe());
  ++state().stats.evicted_clients;
  Close();
}

}  // namespace norn::net
