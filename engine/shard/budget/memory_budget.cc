#include "engine/shard/budget/memory_budget.h"

#include <algorithm>
#include <utility>

#include "engine/base/request_budget.h"
#include "engine/config/budget_plan.h"
#include "engine/fiber/spawn.h"
#include "engine/shard/gather.h"
#include "engine/shard/script_home.h"

namespace norn {
namespace {

// All executors together leave at most one such part of the budget unreported.
constexpr uint64_t kStepsInBudget = 64;
// An executor may be so many steps of input ahead of the journal.
constexpr uint64_t kStepsAheadOfJournal = 8;
// The input, the arguments and the value; with a journal also the effect, the log's buffer and the backlog.
constexpr uint64_t kCopiesOfRequest = 3;
constexpr uint64_t kCopiesOfJournaledRequest = 6;

constexpr Duration kBudgetPoll = Duration::Millis(2);
// The script debugger sends replies while it holds tokens, which a snapshot needs to make progress.
constexpr Duration kDiskWaitMax = Duration::Seconds(1);
constexpr Duration kAllowanceWaitMax = Duration::Millis(100);

uint64_t SaturatingSub(uint64_t from, uint64_t bytes) { return from - std::min(from, bytes); }

uint64_t SumOf(ExecutorState& state, BufferKind kind) {
  return state.memory->buffers().sum(kind).Load(state.env.executor());
}

uint64_t RevocableBytes(ExecutorState& state) {
  return SumOf(state, BufferKind::kClients) + SumOf(state, BufferKind::kPeers) +
         SumOf(state, BufferKind::kSentSnapshot);
}

uint64_t DiskBytes(ExecutorState& state) {
  return SumOf(state, BufferKind::kSavedSnapshot) + SumOf(state, BufferKind::kLog);
}

uint64_t FixedBytes(ExecutorState& state) {
  return SumOf(state, BufferKind::kBacklog) + SumOf(state, BufferKind::kFullSync) +
         SumOf(state, BufferKind::kOverhead) +
         state.memory->allowance_used().Load(state.env.executor());
}

void ReportShortage(ExecutorState& state) {
  PostCall(state.env.executor(), 0, [&account = state.memory->buffers()] {
    if (account.on_shortage) account.on_shortage();
  });
}

void ReportClients(ExecutorState& state) {
  const int64_t change = std::exchange(state.budget.unreported_client_bytes, 0);
  if (change == 0) return;
  state.memory->buffers().sum(BufferKind::kClients).Add(state.env.executor(), change);
}

// Replaces the executor's reservation, and returns the sum of all.
uint64_t SetReservation(ExecutorState& state, uint64_t bytes) {
  const auto change = static_cast<int64_t>(bytes - state.budget.reserved_bytes);
  state.budget.reserved_bytes = bytes;
  return state.memory->buffers().reserved.Add(state.env.executor(), change);
}

}  // namespace

void RefreshBudget(ExecutorState& state) {
  const config::Options& options = state.options();
  BudgetView& view = state.budget;
  ReportClients(state);
  const uint64_t budget = config::BufferBudget(options);
  if (budget == 0) {
    view = BudgetView{.reserved_bytes = view.reserved_bytes};
    return;
  }
  env::Executor& executor = state.env.executor();
  BufferAccount& account = state.memory->buffers();
  if (state.index == 0 && account.recount) account.recount();
  const uint64_t data = state.memory->NodeBytes(executor);
  const uint64_t disk = DiskBytes(state);
  const uint64_t left = SaturatingSub(options.maxmemory + budget, data + disk + FixedBytes(state));
  const uint64_t lent = std::min(left, SaturatingSub(options.maxmemory, data));
  view.budget_bytes = budget;
  view.step_bytes = std::max<uint64_t>(budget / kStepsInBudget / executor.Count(), 1);
  view.allowance_bytes = std::max(left, budget / 4);  // B2
  view.held_bytes = RevocableBytes(state);
  // A buffer that grows exists twice for a moment. The reserve covers part of that for the budget, but none for what maxmemory lends.
  view.reply_bytes_max = std::max(left / 4 * 3 - lent / 4, budget / 4);
  view.tight = config::HasTightBudget(options);
  view.disk_is_behind = disk > budget / 8 && left < budget / 4;
  view.exhausted = account.exhausted.Load(executor) != 0;
  view.refreshed_at = state.stats.net_input_bytes;
  if (view.is_short()) ReportShortage(state);
}

void CountBuffer(ExecutorState& state, BufferKind kind, int64_t change_bytes) {
  if (change_bytes == 0) return;
  state.memory->buffers().sum(kind).Add(state.env.executor(), change_bytes);
  if (change_bytes > 0 && state.budget.on()) RefreshBudget(state);
}

void SetBuffer(ExecutorState& state, BufferKind kind, uint64_t bytes) {
  const auto change = static_cast<int64_t>(bytes - SumOf(state, kind));
  if (change != 0) state.memory->buffers().sum(kind).Add(state.env.executor(), change);
}

void CountClientBuffers(ExecutorState& state, int64_t change_bytes) {
  BudgetView& view = state.budget;
  const int64_t unreported = view.unreported_client_bytes += change_bytes;
  if (unreported < 0 && static_cast<uint64_t>(-unreported) >= view.step_bytes) ReportClients(state);
  if (change_bytes < 0) return;
  const bool has_grown = unreported > 0 && static_cast<uint64_t>(unreported) >= view.step_bytes;
  const bool has_read = state.stats.net_input_bytes - view.refreshed_at >= view.step_bytes;
  if (has_grown || has_read) RefreshBudget(state);
}

uint64_t BufferBytes(ExecutorState& state) {
  return RevocableBytes(state) + DiskBytes(state) + FixedBytes(state);
}

// The executors share the texts. Each compiles what it runs; the rest of its interpreter's heap is garbage, or counts for a request.
uint64_t ScriptCacheBytes(const ExecutorState& state) {
  constexpr uint64_t kEntryBytes = 160;
  constexpr uint64_t kCompiledPerTextByte = 3;
  const ScriptStats stats = state.scripts->stats();
  const uint64_t text_bytes = stats.scripts_bytes + stats.functions_bytes;
  const uint64_t compiled_bytes =
      std::min(stats.vm_eval_bytes + stats.vm_functions_bytes, text_bytes * kCompiledPerTextByte);
  return (state.index == 0 ? text_bytes : 0) + stats.scripts * kEntryBytes + compiled_bytes;
}

uint64_t RequestInputBytesMax(const ExecutorState& state) {
  const bool journals = state.effect_sink != nullptr;
  return state.budget.allowance_bytes / (journals ? kCopiesOfJournaledRequest : kCopiesOfRequest);
}

size_t BusSendBytesMax(const ExecutorState& state) {
  const auto limit = static_cast<size_t>(state.options().cluster_link_sendbuf_limit);
  return limit != 0 || !state.budget.on() ? limit : state.budget.allowance_bytes / 4;
}

bool BudgetAllowsGrowth(ExecutorState& state, uint64_t bytes) {
  const BudgetView& view = state.budget;
  if (!view.on()) return true;
  env::Executor& executor = state.env.executor();
  const uint64_t capacity = state.options().maxmemory + view.budget_bytes / 4;
  const auto room = [&] { return SaturatingSub(capacity, state.memory->NodeBytes(executor)); };
  const bool fits_alone = !view.exhausted && bytes <= room();
  if (bytes <= kSmallRequestBytes.value()) return fits_alone;
  if (fits_alone) {
    // The task runs once the command has ended or parks. By then a key or a reply counts for the result, or the command asks again.
    if (view.reserved_bytes == 0) {
      PostCall(executor, state.index, [&state] { SetReservation(state, 0); });
    }
    // The room is read again: another command may have stored its result and released its reservation since.
    const uint64_t reserved = SetReservation(state, bytes);
    if (reserved <= room()) return true;
  }
  SetReservation(state, 0);
  return false;
}

bool MayCacheScript(ExecutorState& state, std::string_view body) {
  constexpr size_t kShortScriptBytes = 4096;
  if (!state.budget.on() || body.size() <= kShortScriptBytes) return true;
  return state.scripts->FindByText(body) != nullptr || BudgetAllowsGrowth(state, body.size());
}

bool ScriptMayGrow(ExecutorState& state) {
  constexpr uint64_t kWritesPerCheck = 16;  // B4
  if (!state.budget.on() || ++state.budget.script_writes % kWritesPerCheck != 0) return true;
  if (BudgetAllowsGrowth(state, 1)) return true;
  --state.budget.script_writes;  // the next write is checked too
  return false;
}

void PaceWrites(ExecutorState& state) {
  BudgetView& view = state.budget;
  if (!view.on()) return;
  const uint64_t input_bytes = state.stats.net_input_bytes;
  const bool is_ahead = (input_bytes - view.journaled_at) / kStepsAheadOfJournal >= view.step_bytes;
  if (!is_ahead && !view.disk_is_behind) return;
  env::Executor& executor = state.env.executor();
  const Instant deadline = state.env.clock().Now() + kDiskWaitMax;
  for (;;) {
    // This post arrives behind the effects of the writes.
    OnExecutor(executor, 0, [&account = state.memory->buffers()] {
      if (account.recount) account.recount();
    });
    RefreshBudget(state);
    view.journaled_at = input_bytes;
    const Instant now = state.env.clock().Now();
    if (!view.disk_is_behind || now >= deadline) return;
    executor.Park(now + kBudgetPoll);
  }
}

void AwaitAllowance(ExecutorState& state) {
  const Instant deadline = state.env.clock().Now() + kAllowanceWaitMax;
  for (RefreshBudget(state); state.budget.is_short(); RefreshBudget(state)) {
    const Instant now = state.env.clock().Now();
    if (now >= deadline) return;
    state.env.executor().Park(now + kBudgetPoll);
  }
}

}  // namespace norn
