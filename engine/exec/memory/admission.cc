#include "engine/exec/memory/admission.h"

#include <algorithm>
#include <span>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "engine/base/check.h"
#include "engine/base/cover.h"
#include "engine/command/command.h"
#include "engine/config/budget_plan.h"
#include "engine/exec/memory/memory_budget.h"
#include "engine/fiber/gather.h"
#include "engine/pubsub/pubsub.h"

namespace norn {
namespace {

constexpr Duration kMemoryPoll = Duration::Millis(1);
// The polling interval of the waiters behind the first, which only check whether to give up.
constexpr Duration kQueuedPoll = Duration::Millis(100);
constexpr Duration kWriteWaitMax = Duration::Seconds(5);
constexpr Duration kDeletionWaitMax = Duration::Millis(100);
constexpr Duration kTurnLease = Duration::Millis(200);
// The lease for reading input is short: a slow sender keeps its reserved memory, but loses the
// turn.
constexpr Duration kInputLease = Duration::Millis(50);
// The lease for a script or a search is long, because they do not renew it while they run.
constexpr Duration kRequestLease = Duration::Seconds(1);
// After this time, the first waiter gets the turn even if its memory does not fit. Stalled clients
// that hold memory are then disconnected.
constexpr Duration kTurnPatience = Duration::Seconds(1);
constexpr Duration kTurnPatienceUnderPressure = Duration::Seconds(5);
// Waiters that began together time out together. If the process has no room for all of them
// (IsInDanger), they wait up to this long instead.
constexpr Duration kWaitMaxInDanger = Duration::Seconds(30);
// A batch of deletions of this size or more is taken to come from a bulk job, not from an operator.
constexpr size_t kOperatorBatchMax = 100;
// Bounds the undelivered messages of all executors together to an eighth of the budget.
constexpr uint64_t kStepsAheadOfDelivery = 8;

// Parks until the caller is first in `queue` and `may_go` returns true, or until `gives_up` returns
// true. `may_go` receives the time for which the caller has been first.
void WaitForTurn(WaitReason reason, ExecutorState& state, Session& session, MemoryQueue& queue,
                 absl::FunctionRef<bool(Duration)> may_go, IsGone gives_up) {
  env::Executor& executor = state.env.executor();
  env::Clock& clock = state.env.clock();
  const Instant began = clock.Now();
  bool has_parked = false;
  {
    const auto place = queue.insert(queue.end(), executor.Self());
    const absl::Cleanup leave = [&] { queue.erase(place); };
    for (Instant first_since = Instant::Never(); !gives_up(); has_parked = true) {
      const Instant now = clock.Now();
      const bool is_first = place == queue.begin();
      if (is_first) {
        first_since = std::min(first_since, now);
        RefreshBudget(state);
        if (!state.budget.on() || may_go(now - first_since)) break;
      }
      Wait(reason, session, [&] { executor.Park(now + (is_first ? kMemoryPoll : kQueuedPoll)); });
    }
  }
  if (!queue.empty()) executor.Wake(queue.front());
  if (has_parked) CountMemoryWait(state, began);
}

// Returns true if the process is past the midpoint of high_bytes and max_bytes, and memory is still
// being freed (B3).
bool IsInDanger(ExecutorState& state) {
  if (!state.budget.awaits_relief) return false;
  const config::ProcessThresholds at =
      config::ThresholdsOf(state.options(), state.env.executor().Count());
  return MeasureProcess(state) > (at.high_bytes + at.max_bytes) / 2;
}

bool IsOutOfPatience(ExecutorState& state, Duration waited) {
  if (waited < (state.budget.writes_wait ? kTurnPatienceUnderPressure : kTurnPatience))
    return false;
  return waited >= kWaitMaxInDanger || !IsInDanger(state);
}

// Returns true if a long reply may grow. While there is no room, net/client/budget_enforcer.cc
// disconnects stalled clients.
bool HasRoomForReply(const BudgetView& view) {
  return view.free_bytes >= view.budget_bytes / 16 || view.client_bytes <= view.allowance_bytes / 2;
}

// Returns true if a request could still get its permit after the input of all admitted requests has
// arrived. A request that is far shorter than those does not wait for them.
bool LeavesRoomToRun(const BudgetView& view, MemoryTurn::Input input) {
  constexpr uint64_t kFarShorterPart = 32;
  const uint64_t others = std::min(SaturatingSub(view.client_bytes, input.own_bytes),
                                   input.more_bytes * kFarShorterPart);
  return input.cost_bytes == 0 || others < view.budget_bytes / 16 ||
         others + input.more_bytes + input.cost_bytes <= view.free_bytes + view.budget_bytes / 8;
}

bool RequestsHoldMuch(ExecutorState& state, uint64_t effect_bytes = 0) {
  return state.memory->requests().Load(state.env.executor()) + effect_bytes >
         state.budget.allowance_bytes / 4;
}

// Delays a deletion briefly. During a snapshot even a deletion takes memory, so a series of
// deletions is slowed as a last resort.
void DelayDeletion(ExecutorState& state, Session& session) {
  const BudgetView& view = state.budget;
  AwaitRelief("memory", state, session, state.env.clock().Now() + kDeletionWaitMax,
              [&] { return view.snapshot_is_behind && view.pressure != MemoryPressure::kNone; });
}

}  // namespace

bool OnlyDeletes(const CommandSpec& spec) { return spec.Has(kOnlyDeletes) || spec.Has(kWholeDbs); }

bool MayKeepMemory(const CommandSpec& spec) {
  if ((spec.flags & (kDenyOom | kWatches | kHearsPatterns)) != 0) return true;
  if (spec.placement == Placement::kChannels) return true;
  const auto deletes = [](const KeySpec& keys) {
    return (keys.flags & (kKeyDelete | kKeyRm)) != 0;
  };
  return spec.Has(kWrite) && spec.key_spec_count != 0 && !OnlyDeletes(spec) &&
         std::ranges::none_of(std::span(spec.key_specs, spec.key_spec_count), deletes);
}

void CountMemoryWait(ExecutorState& state, Instant began) {
  ++state.stats.memory_budget_waits;
  state.stats.memory_budget_wait_us +=
      static_cast<uint64_t>((state.env.clock().Now() - began).micros());
}

// No event tells that the process has shrunk, so one of the waiters measures it. RefreshBudget
// wakes the others.
void AwaitRelief(WaitReason reason, ExecutorState& state, Session& session, Instant deadline,
                 absl::FunctionRef<bool()> is_short, const bool& abandoned) {
  env::Clock& clock = state.env.clock();
  WaitQueue& queue = state.waits.Of("memory");
  bool& is_measured = state.memory_queues.is_measured;
  for (Instant now = clock.Now(); is_short() && !abandoned && now < deadline; now = clock.Now()) {
    const bool measures = !std::exchange(is_measured, true);
    const Instant until = measures ? std::min(deadline, now + kMemoryPoll) : deadline;
    Wait(reason, session, [&] { queue.WaitUnless(abandoned, until); });
    if (!measures) continue;
    is_measured = false;
    RefreshBudget(state);
  }
  if (!is_measured) queue.WakeOne();  // the next waiter measures
}

void AwaitWriteRoom(ExecutorState& state, Session& session, const CommandSpec& spec, uint64_t flags,
                    size_t batch_size, IsGone is_gone) {
  if (spec.Has(kAdmin)) return;
  if (OnlyDeletes(spec) && batch_size < kOperatorBatchMax) return DelayDeletion(state, session);
  const BudgetView& view = state.budget;
  const bool writes = (flags & (kWrite | kMayReplicate)) != 0;
  const bool grows = (flags & (kDenyOom | kMayReplicate)) != 0 || MayKeepMemory(spec);
  const bool reads = (flags & kReadonly) != 0;
  const auto may_run = [&](Duration /*waited*/) {
    if (grows && view.awaits_relief) return false;
    if (writes) return !view.drain_is_behind;
    // A read waits only while unsent replies fill the process.
    return !reads || !view.awaits_relief || view.client_bytes <= view.allowance_bytes;
  };
  if (may_run({})) return;
  NORN_COVER("budget_delays_write");
  const Instant began = state.env.clock().Now();
  const auto gives_up = [&] {  // A2
    const Duration waited = state.env.clock().Now() - began;
    if (waited < kWriteWaitMax) return is_gone();
    RefreshBudget(state);
    return is_gone() || !IsInDanger(state) || waited >= kWaitMaxInDanger;
  };
  WaitForTurn("memory", state, session,
              writes ? state.memory_queues.writes : state.memory_queues.reads, may_run, gives_up);
}

bool AwaitPermit(ExecutorState& state, Session& session, MemoryPermit& permit, uint64_t bytes,
                 uint64_t input_bytes, IsGone is_gone) {
  const auto ask = [&] {
    const uint64_t open_bytes = state.memory->permits().Load(state.env.executor());
    const bool is_alone = open_bytes <= state.budget.budget_bytes / 16;
    return permit.Restate(bytes, is_alone ? Ceiling::kMax : Ceiling::kHigh);
  };
  bool is_granted = ask();
  if (is_granted) return true;
  NORN_COVER("budget_admits_in_turn");
  const auto may_go = [&](Duration waited) {
    is_granted = ask();
    return is_granted || !FitsAtRest(state, bytes + input_bytes) ||
           (waited >= kWriteWaitMax && IsOutOfPatience(state, waited));
  };
  WaitForTurn("memory_input", state, session, state.memory_queues.permits, may_go, is_gone);
  return is_granted || !state.budget.on();
}

void PacePublisher(ExecutorState& state, Session& session) {
  env::Executor& executor = state.env.executor();
  ChannelRegistry& registry = state.node.pubsub().registry(state.index);
  const uint64_t bytes = registry.published_bytes();
  if (bytes - state.budget.delivered_at < state.budget.step_bytes * kStepsAheadOfDelivery) return;
  // These posts queue behind the messages, so the messages are delivered when the call returns.
  Wait("subscribers", session, [&] {
    OnEveryExecutor(executor, static_cast<uint32_t>(executor.Count()), [](uint32_t) {});
  });
  RefreshBudget(state);
  state.budget.delivered_at = std::max(state.budget.delivered_at, bytes);
}

void PaceImport(ExecutorState& state, Session& session, size_t request_bytes) {
  constexpr size_t kControlBytesMax = 1024;
  constexpr Duration kImportWaitMax = Duration::Seconds(2);
  if (request_bytes <= kControlBytesMax) return;
  const Instant began = state.env.clock().Now();
  AwaitRelief("memory_import", state, session, began + kImportWaitMax,
              [&] { return state.budget.writes_wait; });
  CountMemoryWait(state, began);
}

void PaceAccepts(ExecutorState& state) {
  constexpr Duration kAcceptPause = Duration::Millis(2);
  if (!state.budget.tight) return;
  RefreshBudget(state);
  if (!state.budget.awaits_relief) return;
  const Instant deadline = state.env.clock().Now() + kTurnPatience;
  do {
    state.env.executor().Park(state.env.clock().Now() + kAcceptPause);
    RefreshBudget(state);
    // The wait continues while IsInDanger, because during a snapshot, eviction frees less than new
    // connections take.
  } while (IsInDanger(state) && state.env.clock().Now() < deadline);
}

void PaceLongWork(ExecutorState& state) {
  if (!state.budget.tight) return;
  RefreshBudget(state);
  const Instant deadline = state.env.clock().Now() + kTurnPatience;
  while (state.budget.awaits_relief && state.env.clock().Now() < deadline) {
    state.env.executor().Park(state.env.clock().Now() + kMemoryPoll);
    RefreshBudget(state);
  }
}

bool FitsWithoutTurn(const ExecutorState& state, uint64_t more_bytes) {
  const BudgetView& view = state.budget;
  return !view.on() || (more_bytes < view.free_bytes &&
                        view.client_bytes + more_bytes <= view.allowance_bytes / 4);
}

bool RequestsTakeTurns(ExecutorState& state, uint64_t effect_bytes) {
  if (!state.budget.tight || !RequestsHoldMuch(state, effect_bytes)) return false;
  RefreshBudget(state);
  return SaturatingSub(state.budget.free_bytes, effect_bytes) < state.budget.budget_bytes;
}

bool MemoryTurn::TryTake(ExecutorState& state, Duration lease) {
  CHECK(lease <= kRequestLease);  // A2
  env::Executor& executor = state.env.executor();
  env::SharedWord* const word = &state.memory->buffers().turn;
  const Instant now = state.env.clock().Now();
  const uint64_t found = LoadWord(executor, word);
  const bool is_own = found == std::exchange(lease_, 0);
  if (!is_own && found != BufferAccount::kTurnIsFree && std::cmp_greater(found, now.ns))
    return false;
  const auto until = static_cast<uint64_t>((now + lease).ns);
  if (executor.CompareAndSwap(word, found, until) == found) lease_ = until;
  return held();
}

void MemoryTurn::Release(ExecutorState& state) {
  if (!held()) return;
  env::Executor& executor = state.env.executor();
  executor.CompareAndSwap(&state.memory->buffers().turn, std::exchange(lease_, 0),
                          BufferAccount::kTurnIsFree);
  // Release wakes no waiter, or this executor's waiters would always get the turn before the
  // waiters of other executors. The first waiter of each queue polls instead.
}

bool MemoryTurn::TryForReply(ExecutorState& state) {
  const bool may = held() || (state.memory_queues.replies.empty() && HasRoomForReply(state.budget));
  return may && TryTake(state, kTurnLease);
}

void MemoryTurn::AwaitForReply(ExecutorState& state, Session& session, IsGone is_gone) {
  NORN_COVER("budget_admits_in_turn");
  const auto may_go = [&](Duration waited) {
    return (HasRoomForReply(state.budget) || IsOutOfPatience(state, waited)) &&
           TryTake(state, kTurnLease);
  };
  WaitForTurn("memory_reply", state, session, state.memory_queues.replies, may_go, is_gone);
}

void MemoryTurn::AwaitForInput(ExecutorState& state, Session& session, Input input,
                               IsGone is_gone) {
  MemoryQueue& queue = state.memory_queues.input;
  const auto needs_no_turn = [&] {
    return FitsWithoutTurn(state, input.more_bytes) && LeavesRoomToRun(state.budget, input);
  };
  if (held() ? TryTake(state, kInputLease) : queue.empty() && needs_no_turn()) return;
  NORN_COVER("budget_admits_in_turn");
  const BudgetView& view = state.budget;
  const auto may_go = [&](Duration waited) {
    if (needs_no_turn()) return true;
    const uint64_t others = SaturatingSub(view.client_bytes, input.own_bytes);
    // Input that other clients have reserved may not have arrived yet, so the measured free memory
    // alone does not show whether this input fits.
    const bool is_covered = others <= std::max(view.allowance_bytes, view.budget_bytes / 2);
    const bool fits = others <= view.allowance_bytes / 2 ||
                      (is_covered && input.more_bytes < view.free_bytes + view.budget_bytes / 8);
    const bool has_room = LeavesRoomToRun(view, input);
    if (view.writes_wait && !has_room && waited < kWaitMaxInDanger) return false;
    return ((fits && has_room && !view.writes_wait) || IsOutOfPatience(state, waited)) &&
           TryTake(state, kInputLease);
  };
  WaitForTurn("memory_input", state, session, queue, may_go, is_gone);
}

void MemoryTurn::AwaitForRequest(ExecutorState& state, Session& session, IsGone is_gone) {
  NORN_COVER("budget_admits_in_turn");
  // The deadline counts from the start of the wait, not from reaching the front of the queue.
  // Otherwise a request that runs for minutes would delay each waiter in turn.
  const Instant deadline = state.env.clock().Now() + kTurnPatience;
  const auto may_go = [&](Duration /*waited*/) {
    const bool has_room = !RequestsHoldMuch(state) && !state.budget.awaits_relief;
    const bool is_due = has_room || state.env.clock().Now() >= deadline;
    return is_due && TryTake(state, kRequestLease);
  };
  WaitForTurn("memory_turn", state, session, state.memory_queues.requests, may_go, is_gone);
}

}  // namespace norn
