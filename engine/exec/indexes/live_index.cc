#include "engine/exec/indexes/live_index.h"

#include <algorithm>
#include <utility>

#include "engine/base/check.h"
#include "engine/base/knob.h"
#include "engine/base/work.h"

namespace norn {
namespace {

constexpr Knob kMoveSliceSteps("index-move-steps", 8192);
constexpr size_t kPaceStepsPerWork = 2;

int64_t RemovalsIn(const LiveIndex::Batch& batch) {
  return std::count_if(batch.updates.begin(), batch.updates.end(),
                       [](const LiveIndex::Update& update) { return !update.document; });
}

uint64_t BytesOf(const LiveIndex::State& state) {
  return state.index.UsedBytes() + (state.restorer == nullptr ? 0 : state.restorer->UsedBytes());
}

// A Pace that never cancels the work, and reports its steps through NoteWork (engine/base/work.h).
class NotedPace : public search::Pace {
 public:
  explicit NotedPace(std::function<void()> give_way)
      : Pace([this, give_way = std::move(give_way)] {
          Note();
          give_way();
          return true;
        }) {}
  ~NotedPace() { Note(); }
  NotedPace(const NotedPace&) = delete;
  NotedPace& operator=(const NotedPace&) = delete;

 private:
  void Note() { NoteWork((steps() - std::exchange(noted_steps_, steps())) / kPaceStepsPerWork); }

  size_t noted_steps_ = 0;
};

}  // namespace

LiveIndex::LiveIndex(env::Executor& executor, MemoryAccount& node_memory, SharedSum& index_bytes,
                     const search::Definition& definition, search::Index::Settings settings,
                     std::function<void()> await_memory)
    : executor_(executor),
      node_memory_(node_memory),
      index_bytes_(index_bytes),
      await_memory_(std::move(await_memory)),
      gates_(executor.Count()) {
  settings.is_change_waiting = [this] { return claims_.Load(executor_) != 0; };
  state_.reset(new State{search::Index(definition, settings)});
}

LiveIndex::~LiveIndex() {
  for (auto* batch = reinterpret_cast<Batch*>(newest_.bits); batch != nullptr;) {
    delete std::exchange(batch, batch->older);
  }
}

void LiveIndex::Queue(Batch batch) {
  unapplied_.Add(executor_, 1);
  if (const int64_t removals = RemovalsIn(batch)) removals_.Add(executor_, removals);
  auto queued = std::make_unique<Batch>(std::move(batch));
  for (uint64_t found = LoadWord(executor_, &newest_);;) {
    queued->older = reinterpret_cast<Batch*>(found);
    const uint64_t before =
        executor_.CompareAndSwap(&newest_, found, reinterpret_cast<uint64_t>(queued.get()));
    if (before == found) break;
    found = before;
  }
  [[maybe_unused]] const Batch* const owned_by_queue = queued.release();
}

// Removes all batches from the queue, and returns them oldest first.
std::vector<std::unique_ptr<LiveIndex::Batch>> LiveIndex::TakeQueue() {
  uint64_t found = LoadWord(executor_, &newest_);
  for (uint64_t before = 0; found != 0; found = before) {
    before = executor_.CompareAndSwap(&newest_, found, 0);
    if (before == found) break;
  }
  std::vector<std::unique_ptr<Batch>> batches;
  for (auto* batch = reinterpret_cast<Batch*>(found); batch != nullptr; batch = batch->older) {
    batches.emplace_back(batch);
  }
  std::reverse(batches.begin(), batches.end());
  return batches;
}

// Runs `change` with the index locked exclusively, and then updates the memory counters. If the
// node stops during `change`, the locks stay held, because their waiters may already be destroyed.
void LiveIndex::Exclusively(absl::FunctionRef<void()> change) {
  claims_.Add(executor_, 1);
  for (Gate& gate : gates_) gate.lock.Take(executor_, /*refusable=*/false);
  claims_.Add(executor_, -1);
  change();
  const uint64_t bytes = state_ == nullptr ? 0 : BytesOf(*state_);
  if (bytes != share_.counted) {
    index_bytes_.Add(executor_, static_cast<int64_t>(bytes - share_.counted));
    node_memory_.Count(executor_, share_, bytes);
    StoreWord(executor_, &bytes_, bytes);
  }
  for (Gate& gate : gates_) gate.lock.Release(executor_);
}

void LiveIndex::Apply(const Batch& batch, search::Pace& pace) {
  state_->index.Extend(*batch.definition);
  for (const Update& update : batch.updates) {
    if (update.document) {
      state_->index.Put(update.key, *update.document, pace);
    } else {
      state_->index.Erase(update.key, pace);
    }
    if (update.failure.empty()) continue;
    ++state_->failures;
    state_->last_failure = update.failure;
    state_->last_failed_key = update.key;
  }
  if (batch.progress) state_->progress = *batch.progress;
}

void LiveIndex::CatchUp() {
  if (unapplied_.Load(executor_) == 0) return;
  int64_t removals = 0;
  Exclusively([&] {
    bool adds = false;  // removals free memory, so they must not wait for it
    NotedPace pace([&] {
      executor_.Yield();
      if (adds) await_memory_();
    });
    std::vector<std::unique_ptr<Batch>> batches = TakeQueue();
    bool scanned = false;
    for (std::unique_ptr<Batch>& batch : batches) {
      scanned |= batch->progress.has_value();
      removals += RemovalsIn(*batch);
      adds = RemovalsIn(*batch) == 0;
      if (!dropped_) Apply(*batch, pace);
      batch = nullptr;
    }
    if (!dropped_) {
      StoreWord(executor_, &documents_, state_->index.size());
      StoreWord(executor_, &failures_, state_->failures);
      if (scanned && state_->progress.done && state_->restorer == nullptr) EndRebuild();
    }
    unapplied_.Add(executor_, -static_cast<int64_t>(batches.size()));
  });
  // Subtract the removals only now, after Exclusively has counted the freed memory.
  if (removals != 0) removals_.Add(executor_, -removals);
}

uint64_t LiveIndex::BytesPerDocument() {
  const uint64_t documents = Documents();
  return documents == 0 ? 0 : LoadWord(executor_, &bytes_) / documents;
}

uint64_t LiveIndex::BytesToBeFreed() {
  const uint64_t removals = removals_.Load(executor_);
  return removals == 0 ? 0 : BytesPerDocument() * std::min(removals, Documents());
}

// Takes the executor's lock for reading. Only the first reader takes the lock, and later readers
// share it. If they queued for the lock instead, each would wait for the whole read before its own.
void LiveIndex::Enter(Gate& gate) {
  if (++gate.readers == 1) {
    gate.lock.Take(executor_, /*refusable=*/false);
    gate.is_open = true;
    for (const env::FiberId fiber : std::exchange(gate.waiting, {})) executor_.Wake(fiber);
  } else if (!gate.is_open) {
    gate.waiting.push_back(executor_.Self());
    while (!gate.is_open) executor_.Park(Instant::Never());
  }
}

bool LiveIndex::Read(absl::FunctionRef<void(const State&)> read) {
  CatchUp();
  Gate& gate = gates_[executor_.Current()];
  Enter(gate);
  CHECK(gate.is_open);  // L1
  // A rebuild that EndRebuild cut short leaves graphs without links, which must not be read.
  const bool there = !dropped_ && (state_->restorer == nullptr || IsRebuilding());
  if (there) read(*state_);
  if (--gate.readers == 0) {
    gate.is_open = false;
    gate.lock.Release(executor_);
  }
  return there;
}

bool LiveIndex::FreeSome() {
  bool freed = false;
  Exclusively([&] {
    dropped_ = true;
    if (state_ != nullptr) state_->restorer = nullptr;
    NoteWork(search::Pace::kStepsPerPause);
    freed = state_ == nullptr || state_->index.FreeSome();
    if (freed) state_ = nullptr;
  });
  return freed;
}

bool LiveIndex::MoveSome(uint32_t* number, search::Mover::IsStranded is_stranded,
                         absl::FunctionRef<void(bool)> set_moving) {
  bool more = false;
  Exclusively([&] {
    NotedPace pace([&] {
      set_moving(false);
      executor_.Yield();
      set_moving(true);
    });
    search::Mover mover(is_stranded, pace);
    set_moving(true);
    for (more = !dropped_; more && pace.steps() < kMoveSliceSteps.value(); pace.Step()) {
      more = state_->index.Move((*number)++, mover);
    }
    set_moving(false);
  });
  return more;
}

void LiveIndex::BeginRebuild(SharedSum& rebuilding, const search::Definition& definition,
                             std::shared_ptr<const search::GraphPieces> graphs) {
  CHECK(rebuilding_ == nullptr && newest_.bits == 0);
  rebuilding_ = &rebuilding;
  rebuilding.Add(executor_, 1);
  rebuilds_.bits = 1;
  state_->progress.done = false;
  if (graphs == nullptr) return;
  state_->restorer =
      std::make_unique<search::GraphRestorer>(state_->index, definition, std::move(graphs));
}

void LiveIndex::EndRebuild() {
  if (executor_.CompareAndSwap(&rebuilds_, 1, 0) == 1) rebuilding_->Add(executor_, -1);
}

std::optional<LiveIndex::Restored> LiveIndex::RestoreSome() {
  CatchUp();
  if (!IsRebuilding()) return std::nullopt;
  std::optional<Restored> restored;
  Exclusively([&] {
    if (dropped_ || state_->restorer == nullptr || !state_->progress.done) return;
    NotedPace pace([this] { executor_.Yield(); });
    if (!state_->restorer->RestoreSome(pace)) return;
    restored = {state_->restorer->kept(), state_->restorer->mended()};
    state_->restorer = nullptr;
    EndRebuild();
  });
  return restored;
}

}  // namespace norn
