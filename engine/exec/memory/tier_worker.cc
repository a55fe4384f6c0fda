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
constexpr Duration kPageWaitPatience = Duration::Seconds(4);
// So many failures in a row are taken to last.
constexpr int kLastingFailures = 3;
constexpr Duration kAfterPageShortage = Duration::Millis(5);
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
    if (account_.WantsMoves(state_)) {
      const Duration pause = Step();
      account_.WakeWaiters(states_);
      if (pause > Duration()) state_.env.executor().Park(clock.Now() + pause);
      continue;
    }
    NotePageWait(false);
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
    fruitless_passes_ = pass_.moved_values == 0 ? fruitless_passes_ + 1 : 0;
    // The first pass only sets marks. After a second one, all values are in constant use.
    const bool takes_used = fruitless_passes_ >= 2 && account_.HasWaiters();
    pass_ = {.takes = takes_used ? MoverPass::Takes::kMovable : MoverPass::Takes::kIdle};
  }
  if (!status.ok()) return failed_writes_ == 0 ? kAfterPageShortage : kAfterFailedWrite;
  if (has_moved) return {};
  return account_.HasWaiters() && fruitless_passes_ < kLastingFailures ? kTierLockPause
                                                                       : Duration::Millis(2);
}

void TierWorker::NoteOutcome(const absl::Status& status) {
  using Writes = TierAccount::Writes;
  // V11. Deleted values keep their records until they are freed.
  const bool is_out =
      tier::IsNoFreePage(status) && !state_.memory->HasGarbage(state_.env.executor());
  const bool awaits_page = absl::IsAborted(status) || (tier::IsNoFreePage(status) && !is_out);
  NotePageWait(awaits_page);
  page_shortages_ = is_out && account_.MakesRoom(state_) ? page_shortages_ + 1 : 0;
  if (status.ok() || page_shortages_ >= kLastingFailures) account_.SetOutOfPages(is_out);
  if (status.ok() && std::exchange(failed_writes_, 0) >= kLastingFailures)
    state_.log.Notice("Writes to tier-dir succeed again");
  if (!status.ok() && !is_out && !awaits_page && ++failed_writes_ == kLastingFailures) {
    state_.log.Warning(
        "Writes to tier-dir fail: {}. Values stay in memory, and maxmemory-policy applies.",
        MessageOf(status));
  }
  account_.SetWrites(failed_writes_ >= kLastingFailures ? Writes::kFail
                     : awaits_page                      ? Writes::kAwaitPage
                                                        : Writes::kSucceed);
}

void TierWorker::NotePageWait(bool waits) {
  const Instant now = state_.env.clock().Now();
  page_wait_began_ = waits ? std::min(page_wait_began_, now) : Instant::Never();
  const bool blocks = waits && now - page_wait_began_ >= kPageWaitPatience;
  if (blocks == std::exchange(blocks_writers_, blocks)) return;
  state_.memory->buffers().blocked_writers.Add(state_.env.executor(), blocks ? 1 : -1);
  if (blocks) ReportShortage(state_);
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
  if (mover_.has_pinned_page()) account_.ReportPinnedPage();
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

}  // namespace norn
