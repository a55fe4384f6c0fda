#pragma once
// LiveIndex: one search index, shared by all executors. It has a queue to which writers add updates
// without waiting, and a reader-writer lock for queries and for the fiber that applies the queue.
//
// The reader-writer lock consists of one PartitionLock per executor. Readers share the one of their own
// executor, so queries on different threads write no common cache line. The fiber that applies the
// queue takes all of them in ascending order. A reader applies the queue before it takes the lock,
// so readers cannot starve a writer. A long read polls Index::IsChangeWaiting, releases the lock,
// and resumes after the change (engine/search/base/stretch.h).
//
//   L1  Updates are applied in the order in which they were queued, and a reader sees either all of
//       a batch or none of it.

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "engine/exec/partition/locks/partition_lock.h"
#include "engine/exec/partition/memory_account.h"
#include "engine/search/graphs/graph_restorer.h"
#include "engine/search/index.h"

namespace norn {

class LiveIndex {
 public:
  struct Update {
    std::string key;
    std::optional<search::Document> document = {};  // nullopt removes the key from the index
    std::string failure = {};                       // the error, if the value could not be indexed
  };
  struct Progress {
    uint64_t keys_total = 0;  // the number of keys in the database when the backfill began
    uint64_t keys_seen = 0;
    bool done = true;
  };
  struct Batch {
    // The definition with which the batch's documents were read.
    std::shared_ptr<const search::Definition> definition;
    std::vector<Update> updates = {};
    std::optional<Progress> progress = {};  // the backfill's progress after this batch
    Batch* older = nullptr;
  };
  struct State {
    search::Index index;
    Progress progress = {};
    uint64_t failures = 0;
    std::string last_failure = {};
    std::string last_failed_key = {};
    // Non-null until the stored graphs have been restored.
    std::unique_ptr<search::GraphRestorer> restorer = {};
  };

  // The index adds its memory to both `node_memory` and `index_bytes`. These two and `executor`
  // must outlive the index. `await_memory` is called now and then while documents are added, and
  // may park.
  LiveIndex(env::Executor& executor, MemoryAccount& node_memory, SharedSum& index_bytes,
            const search::Definition& definition, search::Index::Settings settings,
            std::function<void()> await_memory);
  ~LiveIndex();
  LiveIndex(const LiveIndex&) = delete;
  LiveIndex& operator=(const LiveIndex&) = delete;

  // Adds `batch` to the queue. Never parks.
  void Queue(Batch batch);
  // Applies every batch that was queued before the call. Parks.
  void CatchUp();
  // Applies the queue, and then calls `read` under the read lock; `read` may park. Returns false
  // without calling `read` if FreeSome has been called, or if the restoring of graphs was cut
  // short.
  bool Read(absl::FunctionRef<void(const State&)> read);
  // Frees a part of a dropped index. Returns true when nothing is left to free. Parks.
  bool FreeSome();
  // Defragments some of the index's memory blocks, starting at `*number` (see Index::Move), and
  // advances `*number`. Returns false after the last block. Parks, but never between
  // set_moving(true) and set_moving(false).
  bool MoveSome(uint32_t* number, search::Mover::IsStranded is_stranded,
                absl::FunctionRef<void(bool)> set_moving);

  // Marks the index as being rebuilt from a loaded dataset. The index counts in `rebuilding` until
  // it can answer queries. `graphs` may be null. Requires that no batch has been queued yet.
  void BeginRebuild(SharedSum& rebuilding, const search::Definition& definition,
                    std::shared_ptr<const search::GraphPieces> graphs);
  // Ends the rebuild, if there is one, and removes the index from the `rebuilding` count. Never
  // parks.
  void EndRebuild();
  bool IsRebuilding() { return LoadWord(executor_, &rebuilds_) != 0; }
  struct Restored {
    uint64_t kept;
    uint64_t mended;
  };
  // Runs one step of restoring the stored graphs, once the rebuild's scan is complete. Returns the
  // counts of GraphRestorer if this step completed the graphs. Parks.
  std::optional<Restored> RestoreSome();

  // Returns the state without locking. Returns null if a change is queued or running, or if the
  // index was dropped. Requires that no executor is running.
  const State* StateAtRest() const {
    const bool changes = !gates_[0].lock.IsFreeAtRest() && !gates_[0].is_open;
    return changes || dropped_ || unapplied_.AtRest() != 0 ? nullptr : state_.get();
  }

  // The state of the backfill, which scans the keys that existed before the index, one partition at
  // a time.
  struct Backfill {
    // The partition that is being scanned, or the number of partitions when the scan is done.
    env::SharedWord partition;
    // The lock of the partition that is being scanned guards `cursor` and `progress`.
    uint64_t cursor = 0;
    Progress progress;
    env::SharedWord paused;   // 1 while the backfill is paused for lack of memory
    env::SharedWord is_load;  // 1 if the load of a dataset started the backfill
    // The number of fields that were complete before FT.ALTER started the backfill. A query that
    // reads only those does not wait.
    env::SharedWord complete_fields;
  };
  Backfill& backfill() { return backfill_; }

  // These three methods return values as of the last applied batch, and never park.
  uint64_t Documents() { return LoadWord(executor_, &documents_); }
  uint64_t Failures() { return LoadWord(executor_, &failures_); }
  uint64_t BytesPerDocument();
  // Estimates the bytes that the queued removals will free, from the average size of a document.
  // Never parks.
  uint64_t BytesToBeFreed();

 private:
  // One executor's part of the reader-writer lock.
  struct alignas(64) Gate {
    PartitionLock lock;
    size_t readers = 0;  // the executor's readers, which hold the lock or wait for it together
    bool is_open = false;
    std::vector<env::FiberId> waiting;  // readers that wait for the first reader to get the lock
  };

  void Enter(Gate& gate);
  void Exclusively(absl::FunctionRef<void()> change);
  std::vector<std::unique_ptr<Batch>> TakeQueue();
  void Apply(const Batch& batch, search::Pace& pace);

  env::Executor& executor_;
  MemoryAccount& node_memory_;
  SharedSum& index_bytes_;
  const std::function<void()> await_memory_;
  std::vector<Gate> gates_;  // indexed by executor
  env::SharedWord newest_;   // the head of the queue: a pointer to the newest Batch
  SharedSum claims_;         // the number of fibers that wait for the exclusive lock
  SharedSum unapplied_;      // the number of batches that are queued or being applied
  SharedSum removals_;       // the number of updates in those batches that remove a key
  Backfill backfill_;
  env::SharedWord bytes_;
  env::SharedWord documents_;
  env::SharedWord failures_;
  env::SharedWord rebuilds_;         // 1 while this index counts in *rebuilding_
  SharedSum* rebuilding_ = nullptr;  // the node's count of indexes being rebuilt

  // ---- guarded by the reader-writer lock ----
  std::unique_ptr<State> state_;
  bool dropped_ = false;
  MemoryShare share_;
};

inline void StoreWord(env::Executor& executor, env::SharedWord* word, uint64_t value) {
  for (uint64_t found = UINT64_MAX, before;
       (before = executor.CompareAndSwap(word, found, value)) != found;) {
    found = before;
  }
}

}  // namespace norn
