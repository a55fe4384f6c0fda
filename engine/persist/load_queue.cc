#include "engine/persist/load_queue.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "engine/base/knob.h"
#include "engine/fiber/spawn.h"
#include "engine/structs/prefetch.h"

namespace norn::persist {
namespace {

constexpr Knob kBatchEntries("load-batch-keys", 256);
constexpr size_t kGroupsOfExecutor = 8;
// Batches that an executor has at once, so that it need not wait for the next; and as many may wait for it before the reader helps.
constexpr size_t kAhead = 4;
// Entries between the fetch of a key's place and its use.
constexpr size_t kFetchAhead = 16;
constexpr size_t kBytesAhead = 512;
constexpr size_t kUsualEntryBytes = 64;
// Strings wait in plain form, which can be many times what a compressing node has room for. For one batch of each group together.
constexpr size_t kUncompressedBytesMax = size_t{2} << 20;
// Each executor that compresses holds a few megabytes of contexts, batches and cached blocks.
constexpr uint64_t kMemoryPerCompressor = uint64_t{256} << 20;

}  // namespace

LoadQueue::LoadQueue(std::span<Keyspace* const> shards, env::Executor* executor,
                     Db::OnDuplicate on_duplicate)
    : shards_(shards),
      executor_(executor != nullptr && executor->Count() > 1 ? executor : nullptr),
      on_duplicate_(on_duplicate),
      state_(std::make_shared<State>(executor_)) {
  size_t executors = executor_ == nullptr ? 1 : executor_->Count();
  const compression::CompressionPolicy& policy = shards.front()->compression();
  if (policy.on() && executor_ != nullptr) {
    executors = std::min<uint64_t>(
        executors, executor_->Current() + 2 + policy.memory_bytes / kMemoryPerCompressor);
  }
  state_->groups.resize(executors == 1 ? 1
                                       : std::min(shards.size(), executors * kGroupsOfExecutor));
  state_->helps.resize(executors);
  if (policy.on()) batch_bytes_max_ = kUncompressedBytesMax / state_->groups.size();
  if (executor_ != nullptr) state_->helps[executor_->Current()] = kAhead;  // it reads
}

// ---- a batch ----

bool LoadQueue::InsertEntry(Db& db, const Entry& entry, std::string_view* bytes, Batch& batch,
                            Db::OnDuplicate on_duplicate) {
  const Key key{bytes->substr(0, entry.key_bytes), entry.hash, entry.slot};
  bytes->remove_prefix(entry.key_bytes);
  if (entry.encoding >= Encoding::kOutside) {
    return db.Load(key, std::move(batch.outside[entry.word]), entry.place.deadline_ms,
                   on_duplicate);
  }
  ValueView value{entry.type, entry.encoding, entry.modified, {}, entry.word};
  if (entry.encoding == Encoding::kEmbedded) {
    value.embedded = bytes->substr(0, std::exchange(value.word, 0));
    bytes->remove_prefix(value.embedded.size());
  }
  return db.Load(key, value, entry.access, entry.place.deadline_ms, on_duplicate);
}

void LoadQueue::Insert(std::span<Keyspace* const> shards, Db::OnDuplicate on_duplicate,
                       Batch* batch) {
  const std::vector<Entry>& entries = batch->entries;
  const auto db_of = [&](const Entry& entry) -> Db& {
    return shards[entry.place.shard]->db(entry.place.db);
  };
  const auto fetch = [&](size_t at) {
    if (at + 2 * kFetchAhead < entries.size()) Prefetch(&entries[at + 2 * kFetchAhead]);
    if (at + kFetchAhead < entries.size()) {
      const Entry& later = entries[at + kFetchAhead];
      db_of(later).PrefetchTable({{}, later.hash, later.slot});
    }
    if (at < entries.size())
      db_of(entries[at]).PrefetchRoom({{}, entries[at].hash, entries[at].slot});
  };
  for (size_t i = 0; i < kFetchAhead; ++i) fetch(i);
  std::string_view bytes = batch->bytes;
  for (size_t i = 0; i < entries.size(); ++i) {
    fetch(i + kFetchAhead);
    if (bytes.size() > kBytesAhead) Prefetch(&bytes[kBytesAhead]);
    const Entry& entry = entries[i];
    const std::string_view key = bytes.substr(0, entry.key_bytes);
    if (InsertEntry(db_of(entry), entry, &bytes, *batch, on_duplicate)) continue;
    batch->status = absl::DataLossError(fmt::format(
        "the snapshot has the key '{}' twice in database {}", key, entry.place.db.value));
    batch->failed_at = entry.place.offset;
    return;
  }
}

// ---- who does it ----

absl::Status LoadQueue::Add(const Place& place, const Key& key, DetachedValue value) {
  const size_t at = place.shard % state_->groups.size();
  std::unique_ptr<Batch>& filling = state_->groups[at].filling;
  if (filling == nullptr) {
    filling = std::make_unique<Batch>();
    filling->group = at;
    filling->entries.reserve(kBatchEntries.value());
    filling->bytes.reserve(kBatchEntries.value() * kUsualEntryBytes);
  }
  const ValueView view = value.View();
  Entry& entry = filling->entries.emplace_back(Entry{place, key.hash, view.word, key.bytes.size(),
                                                     value.access(), key.slot, view.type,
                                                     view.encoding, view.modified});
  filling->bytes.append(key.bytes);
  if (view.encoding == Encoding::kEmbedded) {
    entry.word = view.embedded.size();
    filling->bytes.append(view.embedded);
  } else if (view.encoding != Encoding::kInt) {
    entry.word = filling->outside.size();
    if (view.encoding == Encoding::kOutside) filling->block_bytes += view.block()->UsedBytes();
    filling->outside.push_back(std::move(value));
  }
  // Many batches fill at once, more than the processor follows by itself.
  __builtin_prefetch(&entry + 1, /*rw=*/1);
  const size_t ahead =
      std::min(filling->bytes.size() + kUsualEntryBytes, filling->bytes.capacity());
  __builtin_prefetch(filling->bytes.data() + ahead, /*rw=*/1);
  if (filling->entries.size() == kBatchEntries.value() || filling->block_bytes >= batch_bytes_max_)
    Fill(at);
  return state_->status;
}

void LoadQueue::Fill(size_t group) {
  Group& full = state_->groups[group];
  full.full.push_back(std::move(full.filling));
  ++state_->waiting;
  if (executor_ != nullptr) executor_->Yield();  // to what others have done
  HandOut();
  Help(executor_ == nullptr ? 0 : state_->helps.size() * kAhead);
}

void LoadQueue::Help(size_t waiting_max) {
  while (state_->waiting > waiting_max) {
    if (std::unique_ptr<Batch> batch = TakeFull()) {
      InsertHere(std::move(batch));
    } else {
      state_->done->Wait(Instant::Never());
    }
    HandOut();
  }
}

// Of a group that nobody is at.
std::unique_ptr<LoadQueue::Batch> LoadQueue::TakeFull() {
  for (Group& group : state_->groups) {
    if (group.busy || group.full.empty()) continue;
    std::unique_ptr<Batch> batch = std::move(group.full.front());
    group.full.pop_front();
    group.busy = true;
    --state_->waiting;
    return batch;
  }
  return nullptr;
}

void LoadQueue::HandOut() {
  if (executor_ == nullptr) return;
  const size_t home = executor_->Current();
  while (state_->waiting > 0) {
    const auto idlest = std::ranges::min_element(state_->helps);
    if (*idlest >= kAhead) return;
    std::unique_ptr<Batch> batch = TakeFull();
    if (batch == nullptr) return;
    const auto to = static_cast<size_t>(idlest - state_->helps.begin());
    ++*idlest;
    ++state_->away;
    PostCall(*executor_, to,
             [executor = executor_, shards = shards_, on_duplicate = on_duplicate_, state = state_,
              home, to, batch = std::move(batch)]() mutable {
               Insert(shards, on_duplicate, batch.get());
               PostCall(*executor, home, [state = std::move(state), to, batch = std::move(batch)] {
                 --state->helps[to];
                 --state->away;
                 NoteDone(*state, *batch);
                 state->done->WakeAll();
               });
             });
  }
}

void LoadQueue::InsertHere(std::unique_ptr<Batch> batch) {
  Insert(shards_, on_duplicate_, batch.get());
  NoteDone(*state_, *batch);
}

void LoadQueue::NoteDone(State& state, const Batch& batch) {
  state.groups[batch.group].busy = false;
  if (!state.status.ok() || batch.status.ok()) return;
  state.status = batch.status;
  state.failed_at = batch.failed_at;
}

absl::Status LoadQueue::Finish() {
  for (size_t group = 0; group < state_->groups.size(); ++group) {
    if (state_->groups[group].filling != nullptr) Fill(group);
  }
  Help(0);
  while (state_->away > 0) state_->done->Wait(Instant::Never());
  return state_->status;
}

}  // namespace norn::persist
