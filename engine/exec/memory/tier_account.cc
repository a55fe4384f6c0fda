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

// What cannot leave may fill so many tenths of maxmemory. The rest is for hot values.
constexpr int kResidentOnlyTenths = 7;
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
  const Keyspace& keyspace = *state.keyspaces[partition];
  uint64_t used_bytes = 0;  // without what was deleted but not freed
  for (uint32_t index = 0; index < keyspace.databases_used(); ++index) {
    if (const Db* const db = keyspace.FindDb(DbIndex{index})) used_bytes += db->UsedBytes();
  }
  const uint64_t movable_bytes = keyspace.Cold().movable_bytes;
  const uint64_t slack_bytes = state.options().maxmemory / kUnpublishedPart / shares_.size();
  Share& share = shares_[partition];
  PublishBytes(executor_, movable_bytes_, share.movable_bytes, movable_bytes, slack_bytes);
  PublishBytes(executor_, resident_only_bytes_, share.resident_only_bytes,
               used_bytes - movable_bytes, slack_bytes);
  if (LoadWord(executor_, &worker_state_) == kTierWorkerAsleep && WantsMoves(state, false))
    WakeWorker();
}

uint64_t TierAccount::MovableBytes() {
  return SaturatingSub(movable_bytes_.Load(executor_), PinnedBytes());
}

uint64_t TierAccount::ResidentOnlyBytes() {
  return resident_only_bytes_.Load(executor_) +
         std::min(PinnedBytes(), movable_bytes_.Load(executor_));
}

// A dataset with few movable values may use as much memory as it would without a tier.
uint64_t TierAccount::ResidentOnlyLimit(const ExecutorState& state) {
  const uint64_t maxmemory = state.options().maxmemory;
  return maxmemory -
         std::min(maxmemory / 10 * (10 - kResidentOnlyTenths), MovableBytes() + ColdBytes());
}

bool TierAccount::IsFull(ExecutorState& state) {
  if (state.options().maxmemory == 0) return false;
  if (ResidentOnlyBytes() >= ResidentOnlyLimit(state)) return true;
  const uint64_t capacity =
      TierCapacity(store_.file().size_bytes()) - lost_capacity_bytes_.Load(executor_);
  return ColdBytes() >= capacity && UsedBytesOfNode(state) >= DataLimit(state) / 10 * 9;
}

bool TierAccount::FileTakesMore() { return ColdBytes() < TierBytesMax(store_.file().size_bytes()); }

bool TierAccount::MakesRoom(ExecutorState& state) {
  if (is_write_failing_.Load(executor_) != 0 || !FileTakesMore()) return false;
  const bool evicts = state.options().maxmemory_policy != config::MaxmemoryPolicy::kNoEviction &&
                      !state.condition.replica;
  if (!evicts && is_out_of_pages_.Load(executor_) != 0) return false;
  return MovableBytes() > DataLimit(state) / kHotPartMin;
}

bool TierAccount::LacksRoom(ExecutorState& state, uint64_t bytes) {
  return state.options().maxmemory != 0 && UsedBytesOfNode(state) + bytes >= DataLimit(state) &&
         MakesRoom(state);
}

bool TierAccount::AwaitRoom(ExecutorState& state, uint64_t bytes) {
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
    do {
      WakeWorker();
      state.waits.Of("tier").Wait(clock.Now() + kRoomRecheck);
    } while (LacksRoom(state, bytes) && clock.Now() < deadline);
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

bool TierAccount::WantsMoves(ExecutorState& state, bool ignores_pinned) {
  // Only a pass notices that the pinned values which make the node full are gone.
  if (ignores_pinned && PinnedBytes() != 0 && IsFull(state) && FileTakesMore()) return true;
  const uint64_t limit = DataLimit(state);
  if (limit == 0 || UsedBytesOfNode(state) + wanted_bytes_.Load(executor_) < limit / 20 * 19)
    return false;
  const uint64_t movable_bytes = ignores_pinned ? movable_bytes_.Load(executor_) : MovableBytes();
  return movable_bytes > limit / kHotPartMin && FileTakesMore();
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
  if (!WantsMoves(state, /*ignores_pinned=*/false)) worker_queue_.Wait(deadline);
  executor_.CompareAndSwap(&worker_state_, kTierWorkerAsleep, kTierWorkerAwake);
}

void TierAccount::WakeWaiters(ExecutorState* const* states) {
  if (!HasWaiters()) return;
  for (size_t index = 0; index < executor_.Count(); ++index)
    PostCall(executor_, index, [state = states[index]] { state->waits.WakeAll("tier"); });
}

void TierAccount::SetOutOfPages(bool is_out) {
  is_out_of_pages_.Store(executor_, is_out ? 1 : 0);
  const uint64_t capacity = TierCapacity(store_.file().size_bytes());
  if (is_out) {
    lost_capacity_bytes_.Store(executor_, SaturatingSub(capacity, ColdBytes() / 16 * 15));
  } else if (ColdBytes() < (capacity - lost_capacity_bytes_.Load(executor_)) / 2) {
    lost_capacity_bytes_.Store(executor_, 0);
  }
}

uint64_t TierAccount::DataCapacity(ExecutorState& state) {
  const uint64_t maxmemory = state.options().maxmemory;
  const uint64_t of_file = maxmemory / 20 * 19 + TierCapacity(store_.file().size_bytes()) -
                           lost_capacity_bytes_.Load(executor_);
  const uint64_t resident_only_bytes = ResidentOnlyBytes();
  // The tables of a nearly empty node tell nothing about its keys.
  if (resident_only_bytes <= maxmemory / 8) return of_file;
  const auto data_bytes = static_cast<double>(resident_only_bytes + MovableBytes() + ColdBytes());
  const double of_keys = static_cast<double>(maxmemory) * kResidentOnlyTenths / 10 * data_bytes /
                         static_cast<double>(resident_only_bytes);
  return std::min(of_file, std::max(maxmemory, static_cast<uint64_t>(of_keys)));
}

tier::TierStats TierAccount::Stats(ExecutorState& state) {
  using tier::Counter;
  tier::TierFile& file = store_.file();
  const uint64_t maxmemory = state.options().maxmemory;
  const uint64_t data_bytes = ResidentOnlyBytes() + MovableBytes() + ColdBytes();
  return {.size_bytes = file.size_bytes(),
          .cold_values = file.Load(Counter::kValues),
          .cold_bytes = ColdBytes(),
          .movable_bytes = MovableBytes(),
          .resident_only_bytes = ResidentOnlyBytes(),
          .values_read = file.Load(Counter::kValuesRead),
          .late_reads = file.Load(Counter::kLateReads),
          .reads = file.Load(Counter::kReads),
          .read_bytes = file.Load(Counter::kReadBytes),
          .read_errors = file.Load(Counter::kReadErrors),
          .moved_bytes = file.Load(Counter::kMovedBytes),
          .written_bytes = file.Load(Counter::kWrittenBytes),
          .write_errors = file.Load(Counter::kWriteErrors),
          .room_waits = waits_.Load(executor_),
          .fill_percent = maxmemory == 0 ? 0 : data_bytes * 100 / DataCapacity(state),
          .is_full = IsFull(state),
          .is_write_failing = is_write_failing_.Load(executor_) != 0};
}

}  // namespace norn
