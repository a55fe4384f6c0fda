#include "engine/exec/memory/tier_account.h"

#include <algorithm>

#include "absl/cleanup/cleanup.h"
#include "engine/base/cover.h"
#include "engine/base/number.h"
#include "engine/exec/memory/memory_budget.h"
#include "engine/fiber/gather.h"
#include "engine/fiber/spawn.h"

namespace norn {
namespace {

// The values of TierAccount::worker_state_. Neither is 0 (Executor::CompareAndSwap).
constexpr uint64_t kTierWorkerAwake = 1;
constexpr uint64_t kTierWorkerAsleep = 2;

// The worker leaves this fraction of the limit to values in memory.
constexpr uint64_t kHotPartMin = 16;
// All partitions together leave about this fraction of maxmemory unpublished.
constexpr uint64_t kUnpublishedPart = 512;
// A stalled disk delays each write this long. The memory budget then protects the process.
constexpr Duration kRoomWaitMax = Duration::Seconds(5);
constexpr Duration kRoomRecheck = Duration::Millis(20);

void PublishBytes(env::Executor& executor, SharedSum& sum, uint64_t& published, uint64_t bytes,
                  uint64_t slack_bytes) {
  const uint64_t distance = std::max(published, bytes) - std::min(published, bytes);
  if (distance == 0 || (distance <= slack_bytes && bytes != 0)) return;
  sum.Add(executor, static_cast<int64_t>(bytes - std::exchange(published, bytes)));
}

uint64_t UsedBytesOfNode(ExecutorState& state) {
  return state.memory->NodeBytes(state.env.executor());
}

}  // namespace

Duration StallOfTier(const ExecutorState& state) {
  if (state.tier == nullptr) return {};
  const Instant since = state.tier->store().file().WaitingSince();
  const Instant now = state.env.clock().Now();
  return since < now ? now - since : Duration();
}

TierAccount::TierAccount(env::Executor& executor, ColdStore& store, uint32_t partition_count)
    : executor_(executor),
      store_(store),
      worker_executor_(static_cast<uint32_t>(executor.Count() - 1)),  // 0 has the journal
      shares_(partition_count),
      loans_(partition_count),
      worker_state_{kTierWorkerAwake},
      worker_queue_(executor) {}

void TierAccount::Publish(ExecutorState& state, uint32_t partition) {
  const MovableSums movable = state.keyspaces[partition]->Cold().movable;
  const uint64_t slack_bytes = state.options().maxmemory / kUnpublishedPart / shares_.size();
  Share& share = shares_[partition];
  PublishBytes(executor_, movable_bytes_, share.movable_bytes, movable.MemoryBytes(), slack_bytes);
  PublishBytes(executor_, record_bytes_, share.record_bytes, movable.record_bytes(), slack_bytes);
  if (LoadWord(executor_, &worker_state_) == kTierWorkerAsleep && WantsMoves(state)) WakeWorker();
}

tier::Usage TierAccount::UsageOf(ExecutorState& state) {
  return {.maxmemory = state.options().maxmemory,
          .memory_bytes_max = DataLimit(state),
          .size_bytes = store_.file().size_bytes(),
          .memory_bytes = UsedBytesOfNode(state),
          .movable_bytes = movable_bytes_.Load(executor_) + returning_bytes_.Load(executor_),
          .movable_record_bytes = record_bytes_.Load(executor_),
          .cold_bytes = ColdBytes(),
          .out_of_pages_bytes = out_of_pages_bytes_.Load(executor_)};
}

bool TierAccount::MakesRoom(ExecutorState& state) {
  const uint64_t out_of_pages_bytes = out_of_pages_bytes_.Load(executor_);
  if (out_of_pages_bytes != 0 && ColdBytes() >= out_of_pages_bytes) return false;
  return writes() != Writes::kFail && HasMoves(state);
}

bool TierAccount::HasMoves(ExecutorState& state) {
  return movable_bytes_.Load(executor_) + returning_bytes_.Load(executor_) >
             DataLimit(state) / kHotPartMin &&
         ColdBytes() < tier::RecordBytesMax(store_.file().size_bytes());
}

bool TierAccount::LacksRoom(ExecutorState& state, uint64_t bytes) {
  const uint64_t limit = DataLimit(state);
  // Reads that wait for a slow disk must not take the last room from writes to hot keys.
  const uint64_t unused_bytes =
      bytes == 0 ? std::min(returning_bytes_.Load(executor_), limit / kHotPartMin) : 0;
  return limit != 0 && UsedBytesOfNode(state) + bytes >= limit + unused_bytes && MakesRoom(state);
}

bool TierAccount::AwaitRoom(ExecutorState& state, uint64_t bytes, ColdBatch* batch) {
  if (LacksRoom(state, bytes)) {
    NORN_COVER("tier_waits_for_room");
    waits_.Add(executor_, 1);
    waiters_.Add(executor_, 1);
    wanted_bytes_.Add(executor_, static_cast<int64_t>(bytes));
    const absl::Cleanup leave = [&] {
      waiters_.Add(executor_, -1);
      wanted_bytes_.Add(executor_, -static_cast<int64_t>(bytes));
    };
    env::Clock& clock = state.env.clock();
    const Instant deadline = clock.Now() + kRoomWaitMax;
    // A late read would block its whole thread until the disk answers.
    const auto outwaits_disk = [&] {
      return batch != nullptr && !batch->empty() && StallOfTier(state) > Duration();
    };
    do {
      if (batch != nullptr && writes() == Writes::kAwaitPage) *batch = ColdBatch(&store_);
      WakeWorker();
      state.waits.Of("tier").Wait(clock.Now() + kRoomRecheck);
    } while (LacksRoom(state, bytes) && (clock.Now() < deadline || outwaits_disk()));
  }
  return state.options().maxmemory == 0 || UsedBytesOfNode(state) + bytes < DataLimit(state);
}

bool TierAccount::AwaitRoomLending(ExecutorState& state, uint64_t bytes,
                                   std::span<const uint32_t> held, const SparedKeys* spared) {
  OnExecutorFiber(executor_, worker_executor_, [&] {
    for (const uint32_t partition : held)
      loans_[partition] = {.is_offered = true, .spared = spared};
  });
  const bool has_room = AwaitRoom(state, bytes);
  OnExecutorFiber(executor_, worker_executor_, [&] {
    for (const uint32_t partition : held) {
      while (loans_[partition].is_entered) executor_.Yield();
      loans_[partition] = {};
    }
  });
  return has_room;
}

bool TierAccount::WantsMoves(ExecutorState& state) {
  // Only a write finds out that a page is free again, so the worker tries while the node is full.
  const uint64_t twentieths = out_of_pages_bytes_.Load(executor_) != 0 ? 18 : 19;
  const uint64_t limit = DataLimit(state);
  return limit != 0 &&
         UsedBytesOfNode(state) + wanted_bytes_.Load(executor_) >= limit / 20 * twentieths &&
         HasMoves(state);
}

void TierAccount::WakeWorker() {
  if (executor_.CompareAndSwap(&worker_state_, kTierWorkerAsleep, kTierWorkerAwake) ==
      kTierWorkerAsleep) {
    PostCall(executor_, worker_executor_, [this] { worker_queue_.WakeAll(); });
  }
}

// The need is checked again after the flag is set, so no client's wake is lost.
void TierAccount::Sleep(ExecutorState& state, Instant deadline) {
  executor_.CompareAndSwap(&worker_state_, kTierWorkerAwake, kTierWorkerAsleep);
  if (!WantsMoves(state)) worker_queue_.Wait(deadline);
  executor_.CompareAndSwap(&worker_state_, kTierWorkerAsleep, kTierWorkerAwake);
}

void TierAccount::WakeWaiters(ExecutorState* const* states) {
  if (!HasWaiters()) return;
  for (size_t index = 0; index < executor_.Count(); ++index)
    PostCall(executor_, index, [state = states[index]] { state->waits.WakeAll("tier"); });
}

// A cache evicts only this little, and then the cleaner tries again.
void TierAccount::SetOutOfPages(bool is_out) {
  const uint64_t step_bytes = std::max<uint64_t>(store_.file().page_bytes(), ColdBytes() / 256);
  out_of_pages_bytes_.Store(executor_,
                            is_out ? std::max(ColdBytes(), step_bytes + 1) - step_bytes : 0);
}

tier::TierStats TierAccount::Stats(ExecutorState& state) {
  using tier::Counter;
  tier::TierFile& file = store_.file();
  const tier::Usage usage = UsageOf(state);
  return {.size_bytes = file.size_bytes(),
          .cold_values = file.Load(Counter::kValues),
          .cold_bytes = usage.cold_bytes,
          .movable_bytes = usage.movable_bytes,
          .resident_only_bytes = usage.ResidentOnlyBytes(),
          .values_read = file.Load(Counter::kValuesRead),
          .late_reads = file.Load(Counter::kLateReads),
          .reads = file.Load(Counter::kReads),
          .read_bytes = file.Load(Counter::kReadBytes),
          .read_errors = file.Load(Counter::kReadErrors),
          .moved_bytes = file.Load(Counter::kMovedBytes),
          .written_bytes = file.Load(Counter::kWrittenBytes),
          .write_errors = file.Load(Counter::kWriteErrors),
          .room_waits = waits_.Load(executor_),
          .fill_percent = static_cast<uint64_t>(100 * tier::FillOf(usage)),
          .is_full = tier::FillOf(usage) >= 1,
          .is_write_failing = writes() == Writes::kFail};
}

}  // namespace norn
