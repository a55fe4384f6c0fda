#pragma once
// Puts decoded entries into keyspaces that nobody uses yet.
//
// The problem. Each new key falls on a place of its table that no cache holds, which costs more than decoding it; and one executor
// decodes a file from front to back, while the others have nothing to do.
//
// The design. Entries gather in batches, by groups of shards. Within a batch the places of the next keys are fetched from memory ahead
// of their turn. A full batch goes to an executor that is free; where none is, the reader's own does it. One batch of a group is under
// way at a time, in order: of a key that comes twice the later one wins.
//
// Belongs to the executor that made it.

#include <absl/status/status.h>

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "engine/env/executor.h"
#include "engine/fiber/wait_queue.h"
#include "engine/keyspace/db.h"
#include "engine/keyspace/keyspace.h"

namespace norn::persist {

class LoadQueue {
 public:
  // `executor` null: there is only the caller. `shards` must outlive the queue.
  LoadQueue(std::span<Keyspace* const> shards, env::Executor* executor,
            Db::OnDuplicate on_duplicate);

  struct Place {
    uint32_t shard;
    DbIndex db;
    int64_t deadline_ms;
    uint64_t offset;  // in the file
  };
  // Parks while others are behind. Not Ok: an entry of before was there already, see failed_at().
  absl::Status Add(const Place& place, const Key& key, DetachedValue value);
  // Parks until everything is where it belongs. Must be called before the keyspaces go, whatever went wrong.
  absl::Status Finish();
  // Where the entry stands in the file that was refused.
  uint64_t failed_at() const { return state_->failed_at; }

 private:
  // A batch changes cores, where each of its cache lines is a miss. So short values lie in it, and all is read in order.
  struct Entry {
    Place place;
    uint64_t hash;
    uint64_t word;  // an integer; the length of embedded bytes; else the index in Batch::outside
    size_t key_bytes;
    uint32_t access;
    SlotId slot;
    ValueType type;
    Encoding encoding;
    bool modified;
  };
  struct Batch {
    size_t group;
    std::vector<Entry> entries;
    std::string bytes;  // of each entry the key, and the value if that is embedded
    std::vector<DetachedValue> outside;
    size_t block_bytes = 0;  // of those
    absl::Status status;
    uint64_t failed_at = 0;
  };
  struct Group {
    std::unique_ptr<Batch> filling;
    std::deque<std::unique_ptr<Batch>> full;
    bool busy = false;
  };
  // Outlives the queue where a node ends with batches under way.
  struct State {
    explicit State(env::Executor* executor) {
      if (executor != nullptr) done.emplace(*executor);
    }
    std::vector<Group> groups;
    std::vector<size_t> helps;  // by executor: the batches that it has
    size_t waiting = 0;         // full batches that nobody has
    size_t away = 0;
    absl::Status status;
    uint64_t failed_at = 0;
    std::optional<WaitQueue> done;
  };

  static void Insert(std::span<Keyspace* const> shards, Db::OnDuplicate on_duplicate, Batch* batch);
  // Takes the entry's bytes from the front of `bytes`. Returns false if the key is refused.
  static bool InsertEntry(Db& db, const Entry& entry, std::string_view* bytes, Batch& batch,
                          Db::OnDuplicate on_duplicate);
  void Fill(size_t group);
  // Parks until at most so many full batches wait.
  void Help(size_t waiting_max);
  std::unique_ptr<Batch> TakeFull();
  void HandOut();
  void InsertHere(std::unique_ptr<Batch> batch);
  static void NoteDone(State& state, const Batch& batch);

  const std::span<Keyspace* const> shards_;
  env::Executor* const executor_;
  const Db::OnDuplicate on_duplicate_;
  std::shared_ptr<State> state_;
  size_t batch_bytes_max_ = SIZE_MAX;  // of its blocks
};

}  // namespace norn::persist
