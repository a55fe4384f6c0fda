#include "server/scaling/core_model.h"

#include <algorithm>
#include "engine/base/check.h"
#include "engine/fiber/no_park.h"
#include "engine/fiber/spawn.h"

namespace norn::server {
namespace {

constexpr Duration kLineTransfer = Duration::Nanos(110);  // a cache line changes cores
constexpr Duration kAtomicWrite = Duration::Nanos(8);
constexpr Duration kFiberSwitch = Duration::Nanos(50);
constexpr Duration kWakeCall = Duration::Micros(2);    // for the thread that wakes a sleeping one
constexpr Duration kWakeDelay = Duration::Micros(10);  // until that one runs
// So many readers fetch a line at once. Writers take turns.
constexpr int kOverlappingReads = 8;

}  // namespace

CoreModel::CoreModel(size_t cores) : cores_(cores) { CHECK(cores <= kCoresMax); }

void CoreModel::Run(std::function<void()> body) {
  bool done = false;
  SpawnFiber(*this, [&] {
    body();
    done = true;
  });
  Schedule(0, Instant());
  while (!done || !std::ranges::all_of(cores_, &Core::asleep)) {
    CHECK(!queue_.empty());
    current_ = queue_.begin()->second;
    Here().now = std::max(Here().now, Here().due);
    Schedule(current_, Instant::Never());
    Step();
  }
  queue_.clear();
  for (current_ = cores_.size(); current_ > 0;) cores_[--current_].fibers.KillAll();
}

void CoreModel::SetWork(std::function<Duration(size_t executor)> work_of) {
  work_of_ = std::move(work_of);
  for (size_t i = 0; i < cores_.size(); ++i) cores_[i].charged = work_of_(i);
}

void CoreModel::Schedule(size_t core, Instant at) {
  queue_.erase({std::exchange(cores_[core].due, at), core});
  if (at != Instant::Never()) queue_.emplace(at, core);
}

void CoreModel::Step() {
  Core& core = Here();
  core.asleep = false;
  if (const std::optional<size_t> place = std::exchange(core.interrupted, std::nullopt)) {
    core.fibers.RunOne(*place);
  } else if (core.round_left > 0) {
    --core.round_left;
    Spend(kFiberSwitch);
    core.fibers.RunOne();
  } else {
    Touch(&core.mail, !core.mail.empty());
    for (const auto& [task, is_remote] : std::exchange(core.mail, {})) {
      if (is_remote) Spend(kLineTransfer);
      task->run(task);
    }
    core.fibers.FireDeadlines(core.now);
    core.round_left = core.fibers.ReadyCount();
    core.asleep = core.round_left == 0 && core.mail.empty();
  }
  ChargeWork();
  Schedule(current_, core.asleep ? core.fibers.NextDeadline() : core.now);
}

void CoreModel::ChargeWork() {
  const Duration work = work_of_ ? work_of_(current_) : Duration();
  if (work > Here().charged) Spend(work - std::exchange(Here().charged, work));
}

void CoreModel::Touch(const void* address, bool writes) {
  Core& core = Here();
  ChargeWork();
  if (core.fibers.InFiber() && !queue_.empty() && queue_.begin()->first < core.now) {
    const NoPark::OnOtherExecutor no_promise;
    core.interrupted = core.fibers.ReadyCount();
    core.fibers.Yield();
  }
  Line& line = lines_[address];
  const uint64_t own = uint64_t{1} << current_;
  if (line.sharers != 0 && (writes ? line.sharers != own : (line.sharers & own) == 0)) {
    const Instant begin = std::max(core.now, line.free_at);
    line.free_at = begin + (writes ? kLineTransfer : kLineTransfer / kOverlappingReads);
    core.now = begin + kLineTransfer;
  }
  line.sharers = writes ? own : line.sharers | own;
  if (writes) Spend(kAtomicWrite);
}

WallTime CoreModel::Wall() {
  constexpr int64_t kStartUs = 1'800'000'000'000'000;
  return WallTime{kStartUs + (Now() - Instant()).micros()};
}

void CoreModel::Post(size_t to, env::Task* task) {
  Core& target = cores_[to];
  Touch(&target.mail, to != current_);
  target.mail.push_back({task, to != current_});
  if (!std::exchange(target.asleep, false)) return;
  Schedule(to, std::min(target.due, Now() + kWakeDelay));
  Spend(kWakeCall);
}

uint64_t CoreModel::CompareAndSwap(env::SharedWord* word, uint64_t expected, uint64_t desired) {
  Touch(word, expected != desired);
  return word->Exchange(expected, desired);
}

bool CoreModel::Spin(Duration span) {
  Spend(span);
  return true;
}

}  // namespace norn::server
