#include "engine/exec/memory/memory_budget.h"

#include <algorithm>
#include <utility>

#include "engine/config/budget_plan.h"
#include "engine/env/allocator.h"
#include "engine/exec/partition/script_home.h"
#include "engine/fiber/gather.h"
#include "engine/fiber/spawn.h"

namespace norn {
namespace {

constexpr std::string_view kOutOfMemory = "OOM command not allowed when used memory > 'maxmemory'.";

// All executors together leave at most 1/kStepsInBudget of the budget unreported.
constexpr uint64_t kStepsInBudget = 64;
// An executor's input may run this many times step_bytes ahead of the journal.
constexpr uint64_t kStepsAheadOfJournal = 8;
// A request needs at most so many times its length, by RequestCost.
constexpr uint64_t kCostPerRequestByte = 32;

constexpr Duration kPurgePeriod = Duration::Millis(2);

uint64_t RevocableBytes(ExecutorState& state) {
  return BufferBytes(state, BufferKind::kClients) + BufferBytes(state, BufferKind::kPeers) +
         BufferBytes(state, BufferKind::kSentSnapshot);
}

uint64_t DiskBytes(ExecutorState& state) {
  return BufferBytes(state, BufferKind::kSavedSnapshot) + BufferBytes(state, BufferKind::kLog);
}

uint64_t FixedBytes(ExecutorState& state) {
  return BufferBytes(state, BufferKind::kBacklog) + BufferBytes(state, BufferKind::kFullSync) +
         BufferBytes(state, BufferKind::kOverhead) + BufferBytes(state, BufferKind::kSockets) +
         state.memory->requests().Load(state.env.executor());
}

void ReportClients(ExecutorState& state) {
  const int64_t change = std::exchange(state.budget.unreported_client_bytes, 0);
  if (change == 0) return;
  state.memory->buffers().sum(BufferKind::kClients).Add(state.env.executor(), change);
}

uint64_t AskedBytes(ExecutorState& state) {
  env::Executor& executor = state.env.executor();
  return state.memory->NodeBytes(executor) + BufferBytes(state) +
         state.memory->permits().Load(executor) - BufferBytes(state, BufferKind::kOverhead);
}

// Returns what the process takes once its data is resident. Zeroes that were never written, such as
// those of a new filter, are not resident yet.
uint64_t WithUntouchedData(ExecutorState& state, uint64_t process_bytes) {
  const uint64_t program_bytes =
      std::min(state.budget.budget_bytes / 2, config::MemoryLimit(state.options()) / 16);
  return std::max(process_bytes, state.memory->NodeBytes(state.env.executor()) + program_bytes);
}

void RefreshPressure(ExecutorState& state) {
  BudgetView& view = state.budget;
  const config::ProcessThresholds thresholds =
      config::ThresholdsOf(state.options(), state.env.executor().Count());
  env::Allocator* const allocator = env::Allocator::Of(state.env);
  uint64_t bytes = MeasureProcess(state);
  if (bytes > thresholds.high_bytes) {
    const bool is_due = (bytes > thresholds.max_bytes && view.pressure != MemoryPressure::kMax) ||
                        state.env.clock().Now() >= view.next_purge;
    // The allocator keeps freed pages for a second, unless it is told to release them.
    if (allocator != nullptr && is_due) {
      allocator->ReleaseFreedPages();
      view.next_purge = state.env.clock().Now() + kPurgePeriod;
      bytes = MeasureProcess(state);
    }
  }
  view.free_bytes = SaturatingSub(thresholds.high_bytes, bytes);
  view.pressure = bytes > thresholds.high_bytes ? MemoryPressure::kHigh : MemoryPressure::kNone;
  if (bytes > thresholds.max_bytes) view.pressure = MemoryPressure::kMax;
  view.exhausted = bytes > thresholds.load_bytes;
  const bool is_near =
      WithUntouchedData(state, bytes) + 2 * view.budget_bytes > thresholds.high_bytes;
  view.tight = state.options().maxmemory == 0 ? is_near : config::HasTightBudget(state.options());
  if (view.allocated_bytes == &BudgetView::kNoAllocations && allocator != nullptr) {
    if (const uint64_t* counter = allocator->AllocationCounter()) view.allocated_bytes = counter;
  }
  const uint64_t share_bytes = view.free_bytes / 4 / state.env.executor().Count();
  view.measure_at = *view.allocated_bytes + std::max(share_bytes, view.step_bytes);
}

// Decides which commands must wait (B3). `left_bytes` is the memory that remains for buffers whose
// holder can be disconnected.
void RefreshWaits(ExecutorState& state, uint64_t left_bytes) {
  BudgetView& view = state.budget;
  const uint64_t flags = state.memory->buffers().flags.Load(state.env.executor());
  const auto has = [flags](BudgetFlag flag) { return (flags & static_cast<uint64_t>(flag)) != 0; };
  const bool is_scarce =
      left_bytes < view.budget_bytes / 4 || view.pressure != MemoryPressure::kNone;
  const bool disk_is_behind = is_scarce && DiskBytes(state) > view.budget_bytes / 8;
  const bool sent_is_much =
      BufferBytes(state, BufferKind::kSentSnapshot) > view.allowance_bytes / 3;
  view.snapshot_is_behind = (sent_is_much && !has(BudgetFlag::kSnapshotStalled)) ||
                            (disk_is_behind && BufferBytes(state, BufferKind::kSavedSnapshot) > 0);
  view.drain_is_behind =
      disk_is_behind || view.snapshot_is_behind || has(BudgetFlag::kPeerIsBehind);
  const bool is_at_max = view.pressure == MemoryPressure::kMax;
  view.exhausted |= is_at_max && has(BudgetFlag::kNoReliefAtMax);
  view.awaits_relief = view.pressure != MemoryPressure::kNone &&
                       !has(is_at_max ? BudgetFlag::kNoReliefAtMax : BudgetFlag::kNoReliefAtHigh);
  view.writes_wait = view.drain_is_behind || view.awaits_relief;
  const bool checks_all =
      view.writes_wait || view.exhausted || state.options().debug_refuse_permits != 0;
  view.plain_request_bytes =
      checks_all ? 0 : std::max(view.step_bytes, kSmallRequestBytes.value()) / kCostPerRequestByte;
}

}  // namespace

uint64_t MeasureProcess(ExecutorState& state) {
  env::Executor& executor = state.env.executor();
  env::Allocator* const allocator = env::Allocator::Of(state.env);
  const uint64_t resident = allocator == nullptr ? 0 : allocator->ResidentBytes();
  if (resident != 0) return resident + state.memory->buffers().kernel_bytes.Load(executor);
  if (!state.budget.on()) return 0;
  return state.memory->NodeBytes(executor) + BufferBytes(state) + state.budget.budget_bytes / 2 -
         BufferBytes(state, BufferKind::kOverhead);
}

uint64_t MissingRoom(ExecutorState& state, uint64_t bytes, Ceiling ceiling) {
  env::Executor& executor = state.env.executor();
  const config::ProcessThresholds at = config::ThresholdsOf(state.options(), executor.Count());
  const auto missing = [&] {
    const uint64_t taken =
        WithUntouchedData(state, MeasureProcess(state)) + state.memory->permits().Load(executor);
    return SaturatingSub(taken + std::min<uint64_t>(bytes, INT64_MAX),
                         ceiling == Ceiling::kHigh ? at.high_bytes : at.max_bytes);
  };
  if (missing() == 0) return 0;
  if (env::Allocator* const allocator = env::Allocator::Of(state.env))
    allocator->ReleaseFreedPages();
  return missing();
}

bool FitsAtRest(ExecutorState& state, uint64_t bytes) {
  env::Executor& executor = state.env.executor();
  return MissingRoom(state, bytes, Ceiling::kMax) <= RevocableBytes(state) + DiskBytes(state) +
                                                         state.memory->requests().Load(executor) +
                                                         state.memory->permits().Load(executor);
}

bool DataMayGrow(ExecutorState& state, uint64_t bytes) {
  const BudgetView& view = state.budget;
  if (!view.on()) return true;
  const uint64_t bytes_max = config::DataCapacity(state.options()) + view.budget_bytes / 4;
  const uint64_t taken = state.memory->NodeBytes(state.env.executor()) + view.fixed_excess_bytes;
  return !view.exhausted && bytes <= SaturatingSub(bytes_max, taken);
}

std::string_view OutOfMemoryText(ExecutorState& state) {
  const bool is_below = state.memory->NodeBytes(state.env.executor()) < state.options().maxmemory;
  const bool lacks_room = state.budget.exhausted || state.budget.fixed_excess_bytes != 0;
  return state.options().maxmemory == 0 || (is_below && lacks_room)
             ? "OOM command not allowed when the process is close to its memory limit."
             : kOutOfMemory;
}

bool SetBudgetFlag(ExecutorState& state, BudgetFlag flag, bool on) {
  CHECK(state.index == 0);
  SharedSum& flags = state.memory->buffers().flags;
  const auto bit = static_cast<uint8_t>(flag);
  if (((flags.Load(state.env.executor()) & bit) != 0) == on) return false;
  flags.Add(state.env.executor(), on ? bit : -bit);
  return true;
}

void ReportShortage(ExecutorState& state) {
  PostCall(state.env.executor(), 0, [&account = state.memory->buffers()] {
    if (account.on_shortage) account.on_shortage();
  });
}

namespace {

// Returns one bit for each condition that AwaitRelief may wait for the end of.
unsigned SignsOfShortage(const BudgetView& view) {
  return (view.writes_wait ? 1U : 0U) | (view.awaits_relief ? 2U : 0U) |
         (view.snapshot_is_behind ? 4U : 0U) | (view.pressure != MemoryPressure::kNone ? 8U : 0U);
}

void ReadBudget(ExecutorState& state) {
  const config::Options& options = state.options();
  BudgetView& view = state.budget;
  ReportClients(state);
  const uint64_t budget = config::BufferBudget(options);
  if (budget == 0) {
    view = BudgetView();
    if (options.debug_refuse_permits != 0) view.plain_request_bytes = 0;
    return;
  }
  env::Executor& executor = state.env.executor();
  BufferAccount& account = state.memory->buffers();
  if (state.index == 0 && account.recount) account.recount();
  const uint64_t data = state.memory->NodeBytes(executor);
  const uint64_t disk = DiskBytes(state);
  const uint64_t capacity = config::DataCapacity(options);
  const uint64_t left = SaturatingSub(capacity + budget, data + disk + FixedBytes(state));
  const uint64_t lent = std::min(left, SaturatingSub(capacity, data));
  view.budget_bytes = budget;
  view.step_bytes = std::max<uint64_t>(budget / kStepsInBudget / executor.Count(), 1);
  view.allowance_bytes = std::max(left, budget / 4);  // B2
  view.held_bytes = RevocableBytes(state);
  // One client's replies may use only part of what is left. The rest is for other clients, and for
  // data that grows into the unused part of maxmemory.
  view.reply_bytes_max = std::max(left / 4 * 3 - lent / 4, budget / 4);
  RefreshPressure(state);
  view.client_bytes = BufferBytes(state, BufferKind::kClients);
  view.spare_bytes = account.spare_bytes.Load(executor);
  const bool is_measured = view.spare_bytes != 0 || BufferBytes(state, BufferKind::kOverhead) != 0;
  // With a tight budget, one reply may fill the process to between high_bytes and max_bytes.
  if (view.tight && is_measured) {
    const uint64_t reserve = std::max(view.spare_bytes, budget / 4) - budget / 8;
    view.reply_bytes_max =
        std::max(view.reply_bytes_max, left - SaturatingSub(lent, budget) / 2 + reserve);
  }
  const uint64_t data_bytes_max = account.data_bytes_max.Load(executor);
  view.data_bytes_max = data_bytes_max == 0 ? UINT64_MAX : data_bytes_max;
  view.fixed_excess_bytes = SaturatingSub(
      BufferBytes(state, BufferKind::kBacklog) + BufferBytes(state, BufferKind::kOverhead), budget);
  RefreshWaits(state, left);
  NoteAskedMemory(state);
  view.refreshed_at = state.stats.net_input_bytes;
  if (view.is_short() || view.writes_wait || view.exhausted) ReportShortage(state);
}

}  // namespace

void RefreshBudget(ExecutorState& state) {
  const unsigned before = SignsOfShortage(state.budget);
  ReadBudget(state);
  if ((before & ~SignsOfShortage(state.budget)) != 0) state.waits.WakeAll("memory");
}

void CountBuffer(ExecutorState& state, BufferKind kind, int64_t change_bytes) {
  if (change_bytes == 0) return;
  state.memory->buffers().sum(kind).Add(state.env.executor(), change_bytes);
  if (change_bytes > 0 && state.budget.on()) RefreshBudget(state);
}

void SetBuffer(ExecutorState& state, BufferKind kind, uint64_t bytes) {
  state.memory->buffers().sum(kind).Store(state.env.executor(), bytes);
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

uint64_t BufferBytes(ExecutorState& state, BufferKind kind) {
  return state.memory->buffers().sum(kind).Load(state.env.executor());
}

uint64_t BufferBytes(ExecutorState& state) {
  return RevocableBytes(state) + DiskBytes(state) + FixedBytes(state);
}

// The executors share the scripts' source texts, so only executor 0 counts them. Each executor
// compiles the scripts that it runs. The rest of an interpreter's heap is garbage, or is counted as
// the memory of a request.
uint64_t ScriptCacheBytes(const ExecutorState& state) {
  constexpr uint64_t kEntryBytes = 160;
  constexpr uint64_t kCompiledPerTextByte = 3;
  const ScriptStats stats = state.scripts->stats();
  const uint64_t text_bytes = stats.scripts_bytes + stats.functions_bytes;
  const uint64_t compiled_bytes =
      std::min(stats.vm_eval_bytes + stats.vm_functions_bytes, text_bytes * kCompiledPerTextByte);
  return (state.index == 0 ? text_bytes : 0) + stats.scripts * kEntryBytes + compiled_bytes;
}

void NoteAskedMemory(ExecutorState& state) {
  RaiseWord(state.env.executor(), &state.memory->buffers().asked_peak, AskedBytes(state) + 1);
}

uint64_t AskedMemoryPeak(ExecutorState& state) {
  NoteAskedMemory(state);
  BufferAccount& account = state.memory->buffers();
  return SaturatingSub(LoadWord(state.env.executor(), &account.asked_peak) - 1,
                       account.asked_at_reset.Load(state.env.executor()));
}

void ResetAskedMemoryPeak(ExecutorState& state) {
  CHECK(state.index == 0);
  env::Executor& executor = state.env.executor();
  BufferAccount& account = state.memory->buffers();
  RefreshBudget(state);
  account.asked_at_reset.Store(executor, AskedBytes(state));
  executor.CompareAndSwap(&account.asked_peak, LoadWord(executor, &account.asked_peak), 1);
}

size_t BusSendBytesMax(const ExecutorState& state) {
  const auto limit = static_cast<size_t>(state.options().cluster_link_sendbuf_limit);
  return limit != 0 || !state.budget.on() ? limit : state.budget.allowance_bytes / 4;
}

bool BudgetAllowsExpansion(ExecutorState& state, bool from_primary) {
  const config::Options& options = state.options();
  const uint64_t budget = config::BufferBudget(options);
  if (budget == 0) return true;
  env::Executor& executor = state.env.executor();
  if (MeasureProcess(state) > config::ThresholdsOf(options, executor.Count()).high_bytes)
    return false;
  // The limit is below the quarter of the budget at which DataMayGrow refuses a result. A
  // replica gets a higher limit than its primary, or it might compress the string at every change.
  const uint64_t excess_bytes_max = budget / (from_primary ? 4 : 16);
  return state.memory->NodeBytes(executor) + state.budget.fixed_excess_bytes <=
         config::DataCapacity(options) + excess_bytes_max;
}

uint64_t CopiedValueBytesMax(const ExecutorState& state) {
  return std::max(state.budget.budget_bytes, state.budget.allowance_bytes) / 16;
}

void AwaitJournal(ExecutorState& state, Session& session) {
  // This post queues behind the effects of the writes, so the recount includes them.
  Wait("journal", session, [&] {
    OnExecutor(state.env.executor(), 0, [&account = state.memory->buffers()] {
      if (account.recount) account.recount();
    });
  });
  RefreshBudget(state);
}

void PaceWrites(ExecutorState& state, Session& session) {
  BudgetView& view = state.budget;
  const uint64_t input_bytes = state.stats.net_input_bytes;
  if (!view.on() || (input_bytes - view.journaled_at) / kStepsAheadOfJournal < view.step_bytes)
    return;
  AwaitJournal(state, session);
  view.journaled_at = input_bytes;
}

}  // namespace norn
