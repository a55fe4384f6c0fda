#include "engine/exec/memory/tier_worker.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "engine/base/status.h"
#include "engine/env/scratch_disk.h"
#include "engine/exec/memory/memory_budget.h"
#include "engine/exec/memory/room.h"
#include "engine/exec/partition/lock_set.h"
#include "engine/fiber/gather.h"
#include "engine/fiber/spawn.h"

namespace norn {
namespace {

constexpr size_t kTierBlockBytesMax = size_t{256} * 1024;
constexpr Duration kTierIdlePeriod = Duration::Millis(100);
constexpr Duration kTierLockPause = Duration::Micros(100);
constexpr int kTierLockAttempts = 3;
constexpr Duration kPinnedRecountPeriod = Duration::Seconds(1);
// So many failures in a row are taken to last.
constexpr int kLastingFailures = 3;
constexpr Duration kAfterPageShortage = Duration::Millis(10);
constexpr Duration kAfterFailedWrite = Duration::Millis(200);

// The node's own dataset. A partition that stays locked is skipped, because a script may hold it
// for seconds. A holder that waits for room lends its partitions (TierAccount::Loan).
class LockedDataset final : public MoverDataset {
 public:
  explicit LockedDataset(ExecutorState& state)
      : MoverDataset({state.keyspaces, state.shard_count}),
        state_(state),
        lock_(state.env.executor(), state.partitions) {
    lock_.KeepCopies();
  }

  Keyspace* Enter(uint32_t partition) override {
    if (entered_ == partition) return state_.keyspaces[partition];
    Leave();
    TierAccount::Loan& loan = state_.tier->LoanOf(partition);
    loan.is_entered = loan.is_offered;
    for (int attempt = 1; !loan.is_entered && !lock_.TakeSpinning(partition); ++attempt) {
      if (attempt == kTierLockAttempts || missed_ == partition) {
        missed_ = partition;
        return nullptr;
      }
      state_.env.executor().Park(state_.env.clock().Now() + kTierLockPause);
    }
    entered_ = partition;
    return state_.keyspaces[partition];
  }

  bool Spares(const Entry& entry) const override {
    const SparedKeys* const spared = state_.tier->LoanOf(entered_.value()).spared;
    return spared != nullptr && spared->Has(MakeKey(entry.key()).hash);
  }

  void Leave() override {
    if (!entered_) return;
    const uint32_t partition = *std::exchange(entered_, std::nullopt);
    TakeBackRoom(state_, partition);
    if (!std::exchange(state_.tier->LoanOf(partition).is_entered, false)) lock_.Release();
  }

  void GiveWay() override {
    Leave();
    state_.env.executor().Yield();
  }

 private:
  ExecutorState& state_;
  LockSet lock_;
  std::optional<uint32_t> entered_;
  std::optional<uint32_t> missed_;
};

class LoadedDataset final : public MoverDataset {
 public:
  LoadedDataset(std::span<Keyspace* const> keyspaces, env::Executor& executor)
      : MoverDataset(keyspaces), executor_(executor) {}

  void GiveWay() override { executor_.Yield(); }

 private:
  env::Executor& executor_;
};

}  // namespace

TierWorker::TierWorker(ExecutorState* const* states, TierAccount& account)
    : states_(states),
      account_(account),
      state_(*states[account.worker_executor()]),
      mover_(account.store()),
      mover_queue_(state_.env.executor()) {}

absl::Status TierWorker::Open() {
  if (is_open_) return absl::OkStatus();
  ExecutorState& here = *states_[state_.env.executor().Current()];
  const std::string directory = here.options().tier_dir;
  tier::TierFile& file = account_.store().file();
  const auto refuse = [&](std::string_view why) {
    return absl::FailedPreconditionError(
        fmt::format("tier-dir {} cannot be used: {}", directory, why));
  };
  env::ScratchDisk* const disk = env::ScratchDisk::Of(here.env.disk());
  if (disk == nullptr) return refuse("this environment has no scratch files");
  const absl::StatusOr<env::ScratchDisk::Space> space = disk->SpaceOf(directory);
  if (absl::IsNotFound(space.status())) {
    return refuse(directory.starts_with('/') ? "the directory does not exist"
                                             : "the directory does not exist within dir");
  }
  if (!space.ok()) return refuse(MessageOf(space.status()));
  auto opened = disk->OpenBlockFile(directory, file.size_bytes());
  if (absl::IsResourceExhausted(opened.status())) {
    return refuse(fmt::format("tier-size needs {} bytes, and its file system has {} free",
                              file.size_bytes(), space->free_bytes));
  }
  if (!opened.ok()) return refuse(MessageOf(opened.status()));
  here.log.Notice("Unused values move to a temporary file of {} bytes in {}", file.size_bytes(),
                  directory);
  if (space->is_memory) here.log.Warning("tier-dir is in memory, so it saves none. Use a disk.");
  if (const std::string drawback = (*opened)->Drawback(); !drawback.empty())
    here.log.Warning("{}", drawback);
  if (here.options().maxmemory == 0)
    here.log.Warning("No value moves to tier-dir until maxmemory is set.");
  file.Attach(*std::move(opened));
  is_open_ = true;
  return absl::OkStatus();
}

void TierWorker::Start() {
  env::Executor& executor = state_.env.executor();
  OnExecutor(executor, state_.index, [&] { SpawnFiber(executor, [this] { Run(); }); });
}

void TierWorker::Run() {
  env::Clock& clock = state_.env.clock();
  for (;;) {
    const int64_t debug_ms = state_.options().debug_tier_interval;
    if (account_.WantsMoves(state_, /*ignores_pinned=*/clock.Now() >= next_recount_)) {
      const Duration pause = Step();
      account_.WakeWaiters(states_);
      if (pause > Duration()) state_.env.executor().Park(clock.Now() + pause);
      continue;
    }
    account_.WakeWaiters(states_);
    if (account_.HasWaiters()) RefreshBudget(state_);  // the waiters may know a lower limit
    account_.Sleep(state_,
                   clock.Now() + (debug_ms > 0 ? Duration::Millis(debug_ms) : kTierIdlePeriod));
    if (debug_ms > 0) MoveAll();
  }
}

Duration TierWorker::Step() {
  const uint64_t moved_before = pass_.moved_values;
  const absl::Status status = MoveSome(nullptr, pass_);
  const bool has_moved = pass_.moved_values != moved_before;
  if (has_moved || !status.ok()) NoteOutcome(status);
  if (pass_.ended) {
    account_.SetPinnedBytes(
        std::max(pass_.pinned_bytes, pass_.skipped_some ? account_.PinnedBytes() : 0));
    next_recount_ = state_.env.clock().Now() + kPinnedRecountPeriod;
    fruitless_passes_ = pass_.moved_values == 0 ? fruitless_passes_ + 1 : 0;
    // The first pass only sets marks. After a second one, all values are in constant use.
    const bool takes_used = fruitless_passes_ >= 2 && account_.HasWaiters();
    pass_ = {.takes = takes_used ? MoverPass::Takes::kMovable : MoverPass::Takes::kIdle};
  }
  if (!status.ok()) return tier::IsNoFreePage(status) ? kAfterPageShortage : kAfterFailedWrite;
  if (has_moved) return {};
  return account_.HasWaiters() && fruitless_passes_ < kLastingFailures ? kTierLockPause
                                                                       : Duration::Millis(2);
}

void TierWorker::NoteOutcome(const absl::Status& status) {
  tier::TierFile& file = account_.store().file();
  if (tier::IsNoFreePage(status)) {
    // The pages that a snapshot keeps become free when it has read them.
    const bool is_temporary = file.Load(tier::Counter::kRefBytes) >= file.size_bytes() / 16;
    if (!is_temporary && ++page_shortages_ >= kLastingFailures) account_.SetOutOfPages(true);
    return;
  }
  if (!status.ok()) {
    if (++failed_writes_ != kLastingFailures) return;
    state_.log.Warning(
        "Writes to tier-dir fail: {}. Values stay in memory, and maxmemory-policy applies.",
        MessageOf(status));
    return account_.SetWriteFailing(true);
  }
  if (std::exchange(failed_writes_, 0) >= kLastingFailures)
    state_.log.Notice("Writes to tier-dir succeed again");
  page_shortages_ = 0;
  account_.SetWriteFailing(false);
  account_.SetOutOfPages(false);
}

absl::Status TierWorker::MoveSome(MoverDataset* staged, MoverPass& pass) {
  CHECK(state_.env.executor().Current() == state_.index);
  while (is_moving_) mover_queue_.Wait(Instant::Never());
  is_moving_ = true;
  LockedDataset own(state_);
  std::vector<MoverDataset*> datasets = {&own};
  if (staged != nullptr) datasets.insert(datasets.begin(), staged);
  // A block must fit well into the twentieth of the limit in which the worker runs ahead.
  const uint64_t limit = DataLimit(state_);
  const size_t block_bytes = std::min<uint64_t>(
      {kTierBlockBytesMax, account_.store().file().page_bytes(),
       limit == 0 ? kTierBlockBytesMax : std::max<uint64_t>(limit / 64, tier::kSectorBytes)});
  absl::Status status = mover_.MoveSome(datasets, pass, block_bytes);
  is_moving_ = false;
  mover_queue_.WakeAll();
  state_.env.executor().Yield();
  return status;
}

void TierWorker::MoveAll() {
  OnExecutorFiber(state_.env.executor(), state_.index, [this] {
    MoverPass pass{.takes = MoverPass::Takes::kAll};
    while (!pass.ended && MoveSome(nullptr, pass).ok()) {
    }
  });
}

void TierWorker::MoveStaged(std::span<Keyspace* const> keyspaces, MoverPass& pass,
                            uint64_t bytes_max) {
  const auto needs_moves = [&] {
    uint64_t used_bytes = 0;
    uint64_t movable_bytes = 0;
    for (const Keyspace* const keyspace : keyspaces) {
      used_bytes += keyspace->UsedBytes();
      movable_bytes += keyspace->Cold().movable_bytes;
    }
    // After a whole pass, pinned_bytes is what the next one would search in vain.
    return used_bytes > bytes_max &&
           movable_bytes > (pass.ended ? pass.pinned_bytes : 0) + bytes_max / 16;
  };
  if (!is_open_ || !needs_moves()) return;
  env::Executor& executor = state_.env.executor();
  OnExecutorFiber(executor, state_.index, [&] {
    LoadedDataset staged(keyspaces, executor);
    for (int failures = 0; failures < kLastingFailures && needs_moves();) {
      if (pass.ended) pass = {.takes = pass.takes};
      const bool has_failed = !MoveSome(&staged, pass).ok();
      if (has_failed || (pass.ended && pass.moved_values == 0)) ++failures;
    }
  });
}

}  // namespace norn
