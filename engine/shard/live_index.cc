#include "engine/shard/live_index.h"

#include <algorithm>
#include <utility>

namespace norn {

LiveIndex::LiveIndex(env::Executor& executor, MemoryAccount& node_memory, SharedSum& index_bytes,
                     const search::Definition& definition)
    : executor_(executor),
      node_memory_(node_memory),
      index_bytes_(index_bytes),
      gates_(executor.Count()),
      state_(new State{search::Index(definition)}) {}

LiveIndex::~LiveIndex() {
  for (auto* batch = reinterpret_cast<Batch*>(newest_.bits); batch != nullptr;) {
    delete std::exchange(batch, batch->older);
  }
}

void LiveIndex::Queue(Batch batch) {
  unapplied_.Add(executor_, 1);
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

// Returns the oldest first.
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

// When the node ends inside `change`, nothing is released: whatever waits for a token may be gone already.
void LiveIndex::Exclusively(absl::FunctionRef<void()> change) {
  for (Gate& gate : gates_) gate.token.Take(executor_, /*refusable=*/false);
  change();
  const uint64_t bytes = state_ == nullptr ? 0 : state_->index.UsedBytes();
  if (bytes != share_.counted) {
    index_bytes_.Add(executor_, static_cast<int64_t>(bytes - share_.counted));
    node_memory_.Count(executor_, share_, bytes);
  }
  for (Gate& gate : gates_) gate.token.Release(executor_);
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
  Exclusively([this] {
    search::Pace pace([this] {
      executor_.Yield();
      return true;
    });
    std::vector<std::unique_ptr<Batch>> batches = TakeQueue();
    for (std::unique_ptr<Batch>& batch : batches) {
      if (!dropped_) Apply(*batch, pace);
      batch = nullptr;
    }
    unapplied_.Add(executor_, -static_cast<int64_t>(batches.size()));
  });
}

bool LiveIndex::Read(absl::FunctionRef<void(const State&)> read) {
  CatchUp();
  Gate& gate = gates_[executor_.Current()];
  if (gate.readers == 0) gate.token.Take(executor_, /*refusable=*/false);
  ++gate.readers;
  const bool there = !dropped_;
  if (there) read(*state_);
  if (--gate.readers == 0) gate.token.Release(executor_);
  return there;
}

bool LiveIndex::FreeSome() {
  bool freed = false;
  Exclusively([&] {
    dropped_ = true;
    freed = state_ == nullptr || state_->index.FreeSome();
    if (freed) state_ = nullptr;
  });
  return freed;
}

}  // namespace norn
