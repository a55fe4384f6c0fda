#include "net/client/request_gate.h"

#include <algorithm>
#include <span>
#include <utility>

#include "engine/base/check.h"
#include "engine/command/table.h"
#include "engine/config/budget_plan.h"
#include "engine/exec/memory/admission.h"
#include "engine/exec/memory/memory_budget.h"
#include "net/client/command_keys.h"

namespace norn::net {
namespace {

using RequestKind = RequestClass::Kind;

constexpr Duration kGatePollPeriod = Duration::Millis(20);
constexpr Duration kBlockingPatience = Duration::Seconds(5);  // G3

RequestKind KindOfSpec(const CommandSpec& spec) {
  if (spec.Has(kAdmin) || spec.Has(kAllowBusy)) return RequestKind::kControl;
  if (OnlyDeletes(spec)) return RequestKind::kDeletion;
  if (spec.Has(kWrite) || spec.Has(kMayReplicate)) return RequestKind::kWrite;
  if (NeedsData(spec) || spec.Has(kBlocking)) return RequestKind::kRead;
  return spec.placement == Placement::kHome ? RequestKind::kLocal : RequestKind::kStatus;
}

// A long transaction counts as a write, so that its queue is not scanned for each request.
RequestKind KindOfTransaction(const Transaction& transaction) {
  constexpr size_t kInspectedCommandsMax = 32;
  if (transaction.queue.size() > kInspectedCommandsMax) return RequestKind::kWrite;
  RequestKind kind = RequestKind::kControl;
  for (const QueuedCommand& queued : transaction.queue)
    kind = std::max(kind, KindOfSpec(*queued.spec));
  return kind;
}

RequestClass ClassOfSession(const Session& session, ExecutorState& state) {
  RequestClass request;
  request.kind = KindOfTransaction(session.transaction);
  if (session.endpoint.client != nullptr) request.origin = RequestClass::Origin::kEndpoint;
  if (session.endpoint.forwarded) request.origin = RequestClass::Origin::kForwarded;
  if (state.meter.HasRates(state.users)) request.user = session.user_name();
  return request;
}

// XREAD and XREADGROUP block only with the argument BLOCK. If the arguments have not arrived yet,
// the command is assumed to block.
bool MayBlock(const CommandSpec& spec, std::span<const std::string_view> args) {
  if (!spec.Has(kBlocking)) return false;
  return spec.group != "stream" || std::cmp_less(args.size(), -spec.arity) ||
         FindTimeout(spec, args).has_value();
}

RequestKind KindOfCommand(std::span<const std::string_view> args, RequestClass::Origin origin,
                          ExecutorState& state) {
  const CommandSpec* const spec = state.names.Resolve(args).spec;
  if (spec == nullptr) return RequestKind::kLocal;
  if (origin != RequestClass::Origin::kDirect && MayBlock(*spec, args))
    return RequestKind::kBlocking;
  return KindOfSpec(*spec);
}

}  // namespace

std::string_view NameAtStart(std::string_view input) {
  constexpr size_t kStartBytesMax = 128;
  input = input.substr(0, kStartBytesMax);
  for (int lines = input.starts_with('*') ? 2 : 0; lines > 0; --lines) {
    const size_t end = input.find('\n');
    if (end == std::string_view::npos) return {};
    input.remove_prefix(end + 1);
  }
  return input.substr(0, input.find_first_of(" \r"));
}

RequestClass RequestClass::OfBatch(const CommandBatch& batch, const Session& session,
                                   ExecutorState& state) {
  RequestClass request = ClassOfSession(session, state);
  for (const ParsedCommand& command : batch.commands) {
    const auto args = std::span(batch.words).subspan(command.first_word, command.word_count);
    request.kind = std::max(request.kind, KindOfCommand(args, request.origin, state));
  }
  return request;
}

RequestClass RequestClass::OfStart(std::string_view input, const Session& session,
                                   ExecutorState& state) {
  RequestClass request = ClassOfSession(session, state);
  const std::string_view name = NameAtStart(input);
  request.kind = std::max(request.kind, KindOfCommand({&name, 1}, request.origin, state));
  request.is_long = true;
  return request;
}

size_t RequestGate::SlotsPerClass() const {
  const uint64_t bytes = state_.budget.budget_bytes / 16 / state_.env.executor().Count();
  return std::max<size_t>(bytes / kWaiterBytes, kSlotsMin);
}

bool RequestGate::LacksRoom() {
  if (!state_.budget.tight) return false;
  measured_serving_ = std::min(measured_serving_, serving_);
  if (serving_ - measured_serving_ >= SlotsPerClass()) {
    measured_serving_ = serving_;
    RefreshBudget(state_);
  }
  return serving_ > SlotsPerClass() && !HasRoomFor(RequestKind::kWrite);
}

// A cache evicts keys when the process exceeds target_bytes. Blocking requests get a lower
// threshold of free memory, because an eviction is better than refusing them.
bool RequestGate::HasRoomFor(RequestKind kind) const {
  if (!state_.budget.tight) return true;
  const config::ProcessThresholds at = config::ThresholdsOf(state_.options());
  const uint64_t step = at.high_bytes - at.target_bytes;
  return state_.budget.free_bytes > (kind == RequestKind::kBlocking ? step / 2 : 2 * step);
}

// Waiting writes share one fsync or acknowledgement, so their number bounds the throughput. Writes
// may therefore exceed their slots even if a cache must evict a few keys for them.
bool RequestGate::MayExceedSlots(RequestKind kind, const Queue& queue) const {
  constexpr size_t kWritesPerSlot = 8;
  const bool may_evict =
      kind == RequestKind::kWrite && queue.admitted < kWritesPerSlot * SlotsPerClass();
  return HasRoomFor(may_evict ? RequestKind::kBlocking : kind);
}

bool RequestGate::Admit(Ticket& ticket, const RequestClass& request) {
  CHECK(!ticket.deferred() && !ticket.refused());
  if (ticket.held() && request.kind <= ticket.kind()) return true;
  Release(ticket);
  if (!IsLimiting()) return true;
  ticket.queue_ = queues_.try_emplace(request).first;
  Queue& queue = ticket.queue_->second;
  if (queue.deferred.empty() &&
      (queue.admitted < SlotsPerClass() || MayExceedSlots(request.kind, queue))) {
    ++queue.admitted;
    ticket.state_ = Ticket::State::kAdmitted;
    return true;
  }
  const Instant now = state_.env.clock().Now();
  if (queue.deferred.empty()) queue.progress_at = now;
  ticket.place_ = queue.deferred.insert(queue.deferred.end(), &ticket);
  ticket.state_ = Ticket::State::kDeferred;
  poll_at_ = std::min(poll_at_, now + kGatePollPeriod);
  return false;
}

void RequestGate::Release(Ticket& ticket) {
  const Ticket::State state = std::exchange(ticket.state_, Ticket::State::kNone);
  if (state == Ticket::State::kNone || state == Ticket::State::kRefused) return;
  Queue& queue = ticket.queue_->second;
  if (state == Ticket::State::kDeferred) {
    queue.deferred.erase(ticket.place_);
    return;
  }
  --queue.admitted;
  if (queue.deferred.empty()) {
    if (queue.admitted == 0) queues_.erase(ticket.queue_);
  } else if (queue.admitted < SlotsPerClass() || state_.budget.pressure == MemoryPressure::kNone) {
    WakeFirst(queue, Ticket::State::kAdmitted);
  }
}

void RequestGate::Refuse(Ticket& ticket) {
  CHECK(ticket.deferred());
  Release(ticket);
  ticket.state_ = Ticket::State::kRefused;
}

void RequestGate::WakeFirst(Queue& queue, Ticket::State state) {
  Ticket& ticket = *queue.deferred.front();
  queue.deferred.pop_front();
  ticket.state_ = state;
  if (state == Ticket::State::kAdmitted) {
    ++queue.admitted;
    queue.progress_at = state_.env.clock().Now();
  }
  ticket.owner_.WakeSuspended();
}

void RequestGate::Poll() {
  if (poll_at_ == Instant::Never()) return;
  const Instant now = state_.env.clock().Now();
  if (now < poll_at_) return;
  poll_at_ = Instant::Never();
  RefreshBudget(state_);
  for (auto& [request, queue] : queues_) {
    size_t count = MayExceedSlots(request.kind, queue) ? SlotsPerClass() : 0;
    if (!state_.budget.tight) count = queue.deferred.size();
    for (; count > 0 && !queue.deferred.empty(); --count)
      WakeFirst(queue, Ticket::State::kAdmitted);
    if (state_.PauseInForce().mode != PauseMode::kNone) queue.progress_at = now;
    if (request.kind == RequestKind::kBlocking && now - queue.progress_at >= kBlockingPatience) {
      while (!queue.deferred.empty()) WakeFirst(queue, Ticket::State::kRefused);
    }
    if (!queue.deferred.empty()) poll_at_ = now + kGatePollPeriod;
  }
}

}  // namespace norn::net
