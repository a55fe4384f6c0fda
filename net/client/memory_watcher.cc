#include "net/client/memory_watcher.h"

#include <algorithm>
#include <utility>

#include "engine/base/cover.h"
#include "engine/exec/memory/memory_budget.h"
#include "engine/exec/memory/room.h"
#include "engine/exec/memory/tier_account.h"
#include "engine/fiber/spawn.h"
#include "engine/node/active_defrag.h"

namespace norn::net {
namespace {

// The assumed maximum growth of the process. The next measurement comes before the process could
// reach high_bytes at this rate.
constexpr uint64_t kGrowthBytesPerMs = 1 << 20;
constexpr uint64_t kMeasurePeriodMinMs = 10;
constexpr uint64_t kMeasurePeriodMaxMs = 1000;
constexpr Duration kKernelPeriod = Duration::Millis(20);
constexpr Duration kLimitPeriod = Duration::Seconds(1);
// A lower soft limit counts only after this many readings in a row. Proactive reclaim lowers
// memory.high for a moment, which must not evict keys.
constexpr int kSoftLimitReadings = 3;
// The minimum room between maxmemory and the memory limit. Half of this room is for the program,
// its stacks and the allocator, which do not shrink with the limit.
constexpr uint64_t kRoomBytesMin = uint64_t{48} << 20;
// The interval between two steps of lowering the data limit. A shorter excess evicts nothing, and
// upkeep has evicted for the previous step within this time.
constexpr Duration kEvictionStepPeriod = Duration::Millis(150);
// After a defragmentation pass that has not helped, the next pass waits for this multiple of the
// pass's duration, and at least for the minimum.
constexpr int64_t kPassRestFactor = 20;
constexpr Duration kPassRestMin = Duration::Seconds(2);
// After this long a congestion, client buffers count as lasting (W2). BudgetEnforcer has
// disconnected the stalled clients by then.
constexpr Duration kCongestionPatience = Duration::Millis(700);
constexpr Duration kReliefPatience = Duration::Seconds(1);
constexpr uint64_t kReliefBytesMin = uint64_t{128} * 1024;
constexpr Duration kWatcherLinePeriod = Duration::Seconds(10);

env::Allocator* MeasuringAllocator(env::Env& env) {
  env::Allocator* const allocator = env::Allocator::Of(env);
  return allocator != nullptr && allocator->ResidentBytes() != 0 ? allocator : nullptr;
}

bool MayBeTight(const config::Options& options) {
  return options.maxmemory == 0 ? config::BufferBudget(options) != 0
                                : config::HasTightBudget(options);
}

// Returns the memory of the buffers that will drain without an eviction (W2). A buffer that has
// doubled can take twice the size of its contents.
uint64_t DrainingBytes(ExecutorState& state, bool clients_stay) {
  const uint64_t clients = BufferBytes(state, BufferKind::kClients);
  const uint64_t sockets = BufferBytes(state, BufferKind::kSockets);
  const uint64_t lasting =
      BufferBytes(state, BufferKind::kBacklog) + BufferBytes(state, BufferKind::kOverhead);
  return SaturatingSub(BufferBytes(state), lasting + clients + (clients_stay ? sockets : 0)) +
         (clients_stay ? std::min(clients, state.budget.allowance_bytes / 2) : 2 * clients);
}

}  // namespace

void RefreshBudgetEverywhere(Node& node) {
  for (uint32_t i = 0; i < node.executor_count(); ++i) {
    PostCall(node.env().executor(), i, [&node, i] { RefreshBudget(node.state(i)); });
  }
}

MemoryWatcher::MemoryWatcher(Node& node)
    : node_(node), state_(node.state(0)), allocator_(MeasuringAllocator(node.env())) {}

void MemoryWatcher::Start() {
  if (started_ || (allocator_ == nullptr && !MayBeTight(state_.options()))) return;
  started_ = true;
  env::Executor& executor = state_.env.executor();
  SpawnFiber(executor, [this, &executor] {
    for (;;) {
      const Duration period = Check();
      executor.Park(Now() + period);
    }
  });
  // Following the limit needs its own fiber, because a change of the limit waits for every
  // partition's lock.
  if (allocator_ != nullptr) SpawnFiber(executor, [this] { FollowLimit(); });
}

void MemoryWatcher::FollowLimit() {
  for (int lower_readings = 0;;) {
    const env::Allocator::Limit limit = allocator_->ReadLimit();
    const uint64_t known = state_.options().usable_memory_bytes;
    lower_readings = limit.bytes < known ? std::min(lower_readings + 1, kSoftLimitReadings) : 0;
    const bool lasts = limit.bytes > known || limit.bytes == limit.kill_bytes ||
                       lower_readings == kSoftLimitReadings;
    if (limit.bytes != 0 && limit.bytes != known && lasts) node_.SetUsableMemory(limit.bytes);
    WarnOfTooLittleRoom();
    state_.env.executor().Park(Now() + kLimitPeriod);
  }
}

void MemoryWatcher::WarnOfTooLittleRoom() {
  const config::Options& options = state_.options();
  const bool applies = options.maxmemory != 0 && !options.cluster_witness;
  const uint64_t room =
      applies ? SaturatingSub(config::MemoryLimit(options), options.maxmemory) : UINT64_MAX;
  if (std::exchange(checked_room_bytes_, room) == room || room >= kRoomBytesMin) return;
  state_.log.Warning(
      "Only {} bytes lie between maxmemory and the memory limit: under heavy load the process "
      "may exceed the limit. Leave at least {} MiB, by a lower maxmemory or a higher limit.",
      room, kRoomBytesMin >> 20);
}

Duration MemoryWatcher::Check() {
  if (!state_.budget.on()) {
    SetDataLimit(UINT64_MAX);
    SetBuffer(state_, BufferKind::kOverhead, 0);
    SetBuffer(state_, BufferKind::kSockets, 0);
    state_.memory->buffers().kernel_bytes.Store(state_.env.executor(), 0);
    state_.memory->buffers().flags.Store(state_.env.executor(), 0);
    return Duration::Millis(kMeasurePeriodMaxMs);
  }
  RefreshBudget(state_);
  const uint64_t bytes = Measure();
  JudgeRelief(bytes);
  FindRoom(bytes);
  const uint64_t period_ms = state_.budget.free_bytes / kGrowthBytesPerMs;
  return Duration::Millis(
      static_cast<int64_t>(std::clamp(period_ms, kMeasurePeriodMinMs, kMeasurePeriodMaxMs)));
}

uint64_t MemoryWatcher::Measure() {
  if (allocator_ == nullptr) return MeasureProcess(state_);
  const config::Options& options = state_.options();
  env::Executor& executor = state_.env.executor();
  BufferAccount& account = state_.memory->buffers();
  if (Now() >= next_kernel_read_) {
    next_kernel_read_ = Now() + kKernelPeriod;
    // If memory-limit is below the cgroup's limit, the cgroup is assumed to be shared with other
    // processes.
    const bool owns_group = config::MemoryLimit(options) >= options.usable_memory_bytes;
    const auto kernel =
        owns_group ? allocator_->ReadKernelMemory() : env::Allocator::KernelMemory();
    account.kernel_bytes.Store(executor, kernel.socket_bytes + kernel.other_bytes);
    SetBuffer(state_, BufferKind::kSockets, kernel.socket_bytes);
  }
  const config::ProcessThresholds thresholds = config::ThresholdsOf(options);
  const uint64_t budget = state_.budget.budget_bytes;
  const uint64_t planned = config::DataCapacity(options) + budget;
  uint64_t bytes = MeasureProcess(state_);
  if (bytes > std::min(planned, thresholds.target_bytes)) {  // W1
    allocator_->ReleaseFreedPages();
    bytes = MeasureProcess(state_);
  }
  const uint64_t counted = state_.memory->NodeBytes(executor) + BufferBytes(state_) -
                           BufferBytes(state_, BufferKind::kOverhead);
  const uint64_t uncounted = SaturatingSub(bytes, counted);
  const uint64_t overhead = SaturatingSub(uncounted + planned, thresholds.high_bytes);
  // Far from the limit, the overhead is mostly pages that the allocator is about to return, so it
  // is not counted.
  SetBuffer(state_, BufferKind::kOverhead, bytes > planned - budget ? overhead : 0);
  account.spare_bytes.Store(executor, SaturatingSub(thresholds.max_bytes, uncounted + planned));
  return bytes;
}

void MemoryWatcher::FindRoom(uint64_t process_bytes) {
  if (!MayEvict()) SetDataLimit(UINT64_MAX);
  const uint64_t target =
      config::ThresholdsOf(state_.options(), node_.executor_count()).target_bytes;
  const Instant now = Now();
  if (IsCongested(state_.budget)) {
    ReportShortage(state_);
  } else {
    uncongested_at_ = now;
  }
  const bool clients_stay = now - uncongested_at_ >= kCongestionPatience;
  const uint64_t excess =
      SaturatingSub(process_bytes, target + DrainingBytes(state_, clients_stay));
  if (excess == 0) {
    excess_bytes_ = 0;
    return RaiseDataLimit(SaturatingSub(target, process_bytes));
  }
  if (excess_bytes_ == 0) next_step_ = now + kEvictionStepPeriod;
  excess_bytes_ = excess_bytes_ == 0 ? excess : std::min(excess_bytes_, excess);
  ActiveDefrag& defrag = node_.defrag();
  const bool writes_wait = state_.budget.awaits_relief;
  const bool wants_pass =
      pass_began_ ? !defrag.running() && defrag.was_productive() : now >= next_pass_;
  if (wants_pass && allocator_ != nullptr) {                 // W1
    for (uint32_t i = 1; i < node_.executor_count(); ++i) {  // each thread has its own stacks
      PostCall(state_.env.executor(), i, [this] { allocator_->ReleaseFreedPages(); });
    }
    defrag.BeginPass();
    pass_began_ = now;
  }
  // A defragmentation pass over much data takes long and may free nothing, so eviction does not
  // wait for a pass that makes no progress.
  const bool is_stuck =
      pressure_ != MemoryPressure::kNone && now - progress_at_ >= kEvictionStepPeriod * 2;
  if (now < next_step_ || (defrag.running() && !is_stuck)) return;
  next_step_ = now + kEvictionStepPeriod;
  const bool lowered = LowerDataLimit(std::exchange(excess_bytes_, excess));
  if (lowered) progress_at_ = now;
  if (lowered || writes_wait) {
    next_pass_ = now + kEvictionStepPeriod / 2;
  } else if (pass_began_) {
    next_pass_ = now + std::max(std::min(now - *pass_began_, kPassRestMin * 10) * kPassRestFactor,
                                kPassRestMin);
  }
  pass_began_.reset();
}

bool MemoryWatcher::MayEvict() {
  const config::Options& options = state_.options();
  if (options.maxmemory == 0) return false;
  if (state_.tier != nullptr && state_.tier->MakesRoom(state_)) return true;
  return ConfiguredPolicyOf(state_) != config::MaxmemoryPolicy::kNoEviction &&
         !(state_.condition.replica && options.replica_ignore_maxmemory);
}

bool MemoryWatcher::LowerDataLimit(uint64_t excess_bytes) {
  if (!MayEvict()) return false;
  // Without defragmentation an eviction may free no page, so keys are evicted only once producers
  // wait.
  if (allocator_ != nullptr && !state_.options().activedefrag && !IsCongested(state_.budget))
    return false;
  const uint64_t budget = state_.budget.budget_bytes;
  const uint64_t data = state_.memory->NodeBytes(state_.env.executor());
  const uint64_t limit = DataLimit(state_);
  const uint64_t step = std::min(excess_bytes + budget / 32, budget / 2);
  const uint64_t floor = config::DataCapacity(state_.options()) / 2;  // W3
  const uint64_t lower = std::max(SaturatingSub(data, step), floor);
  if (lower >= std::min(limit, data)) return false;
  NORN_COVER("budget_lowers_data_limit");
  if (Now() >= next_line_) {
    next_line_ = Now() + kWatcherLinePeriod;
    state_.log.Notice(
        "The process is close to its memory limit ({}): keys are evicted from {} bytes on, below "
        "maxmemory. The replication backlog has {} bytes, and other overhead exceeds its share by "
        "{}",
        config::MemoryLimit(state_.options()), lower, BufferBytes(state_, BufferKind::kBacklog),
        BufferBytes(state_, BufferKind::kOverhead));
  }
  SetDataLimit(lower);
  return true;
}

void MemoryWatcher::RaiseDataLimit(uint64_t free_bytes) {
  const BudgetView& budget = state_.budget;
  if (budget.data_bytes_max == UINT64_MAX) return;
  const uint64_t slack = budget.budget_bytes / 16;
  const uint64_t fitting = state_.memory->NodeBytes(state_.env.executor()) + free_bytes;
  if (free_bytes > slack && fitting > budget.data_bytes_max + 2 * slack)
    SetDataLimit(fitting - slack);
}

void MemoryWatcher::SetDataLimit(uint64_t bytes) {
  SharedSum& shared = state_.memory->buffers().data_bytes_max;
  const uint64_t value = bytes >= state_.options().maxmemory ? 0 : bytes;
  if (shared.Load(state_.env.executor()) == value) return;
  shared.Store(state_.env.executor(), value);
  RefreshBudgetEverywhere(node_);
}

void MemoryWatcher::JudgeRelief(uint64_t process_bytes) {
  const Instant now = Now();
  const MemoryPressure before = std::exchange(pressure_, state_.budget.pressure);
  if (pressure_ > peak_ || pressure_ == MemoryPressure::kNone ||
      process_bytes + kReliefBytesMin <= lowest_bytes_) {
    lowest_bytes_ = process_bytes;
    progress_at_ = now;
  }
  const bool gives_up = now - progress_at_ >= kReliefPatience;
  // W4: a process that hovers around max_bytes frees nothing, so only its first rise starts a new wait.
  peak_ = gives_up || pressure_ == MemoryPressure::kNone ? pressure_ : std::max(peak_, pressure_);
  const bool refuses = gives_up && pressure_ == MemoryPressure::kMax;
  const bool high_changed = SetBudgetFlag(state_, BudgetFlag::kNoReliefAtHigh, gives_up);
  const bool max_changed = SetBudgetFlag(state_, BudgetFlag::kNoReliefAtMax, refuses);
  if (high_changed || max_changed || pressure_ != before) RefreshBudgetEverywhere(node_);
  if (!refuses || (now < next_line_ && !max_changed)) return;
  next_line_ = now + kWatcherLinePeriod;
  state_.log.Warning(
      "Resident memory ({} bytes) is close to the limit ({}): commands that need memory are "
      "refused until it falls",
      process_bytes, config::MemoryLimit(state_.options()));
}

}  // namespace norn::net
