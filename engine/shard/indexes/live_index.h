#pragma once
// LiveIndex: one search index as all executors share it: a queue that writers fill without waiting, and a lock for readers and for
// the fiber that applies the queue.
//
// The lock is a token for each executor. Readers share their own executor's, so queries on different threads write no common cache
// line; applying takes all of them in ascending order. A reader applies the queue before it enters, so readers cannot starve a writer.
// A long reader asks Index::IsChangeWaiting, leaves, and resumes after the change (engine/search/base/stretch.h).
//
//   L1  Updates are applied in the order in which they were queued, and a reader sees a batch whole or not at all.

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "engine/search/graphs/graph_restorer.h"
#include "engine/search/index.h"
#include "engine/shard/locks/token.h"
#include "engine/shard/state/memory_account.h"

namespace norn {

class LiveIndex {
 public:
  struct Update {
    std::string key;
    std::optional<search::Document> document = {};  // nullopt: the key leaves the index
    std::string failure = {};                       // why, if it has a wrong value
  };
  struct Progress {
    uint64_t keys_total = 0;  // of the database, when the backfill began
    uint64_t keys_seen = 0;
    bool done = true;
  };
  struct Batch {
    std::shared_ptr<const search::Definition> definition;  // by which its documents were read
    std::vector<Update> updates = {};
    std::optional<Progress> progress = {};  // of the backfill, after this batch
    Batch* older = nullptr;
  };
  struct State {
    search::Index index;
    Progress progress = {};
    uint64_t failures = 0;
    std::string last_failure = {};
    std::string last_failed_key = {};
    std::unique_ptr<search::GraphRestorer> restorer = {};  // until the stored graphs are in place
  };

  // The index counts in both sums. All references outlive it.
  LiveIndex(env::Executor& executor, MemoryAccount& node_memory, SharedSum& index_bytes,
            const search::Definition& definition, search::Index::Settings settings);
  ~LiveIndex();
  LiveIndex(const LiveIndex&) = delete;
  LiveIndex& operator=(const LiveIndex&) = delete;

  // Never parks.
  void Queue(Batch batch);
  // Applies all that was queued before. Parks.
  void CatchUp();
  // Catches up and calls `read`, which may park. Returns false, without a call, once FreeSome has begun or a restore was cut short.
  bool Read(absl::FunctionRef<void(const State&)> read);
  // Frees a part of a dropped index. Returns true when nothing is left. Parks.
  bool FreeSome();
  // Offers some blocks for a move, from `*number` on (Index::Move), and advances that. Returns false after the last. Parks, but not
  // between set_moving(true) and set_moving(false).
  bool MoveSome(uint32_t* number, search::Mover::IsStranded is_stranded,
                absl::FunctionRef<void(bool)> set_moving);

  // Says that the index was loaded with the data: it counts in `rebuilding` until it can answer. `graphs` may be null. Requires that
  // nothing was queued yet.
  void BeginRebuild(SharedSum& rebuilding, const search::Definition& definition,
                    std::shared_ptr<const search::GraphPieces> graphs);
  // It no longer counts. Never parks.
  void EndRebuild();
  bool IsRebuilding() { return LoadWord(executor_, &rebuilds_) != 0; }
  struct Restored {
    uint64_t kept;
    uint64_t mended;
  };
  // Takes a step of a rebuild whose scan is complete. Returns the counts of GraphRestorer if that step completed the graphs. Parks.
  std::optional<Restored> RestoreSome();

  // For a look from outside, while no executor runs. Null if a change is queued or under way.
  const State* StateAtRest() const {
    const bool changes = !gates_[0].token.IsFreeAtRest() && !gates_[0].is_open;
    return changes || dropped_ || unapplied_.AtRest() != 0 ? nullptr : state_.get();
  }

  // The scan of the keys that were there before the index, shard by shard.
  struct Backfill {
    // Queries wait for the scan unless a command of this node began it.
    enum Cause : uint8_t { kCommand, kLoad, kCluster };

    env::SharedWord shard;  // at which it stands; the number of shards when it is done
    // Under that shard's token.
    uint64_t cursor = 0;
    Progress progress;
    env::SharedWord paused;  // a flag: for lack of memory
    env::SharedWord cause;   // a Cause
  };
  Backfill& backfill() { return backfill_; }

  // As of the last batch that was applied. Never park.
  uint64_t Documents() { return LoadWord(executor_, &documents_); }
  uint64_t Failures() { return LoadWord(executor_, &failures_); }
  uint64_t BytesPerDocument();
  // Estimates what the queued removals will free, from the average size of a document. Never parks.
  uint64_t BytesToBeFreed();

 private:
  struct alignas(64) Gate {
    Token token;
    size_t readers = 0;  // of its executor, which hold the token or wait for it together
    bool is_open = false;
    std::vector<env::FiberId> waiting;  // for the first reader to get the token
  };

  void Enter(Gate& gate);
  void Exclusively(absl::FunctionRef<void()> change);
  std::vector<std::unique_ptr<Batch>> TakeQueue();
  void Apply(const Batch& batch, search::Pace& pace);

  env::Executor& executor_;
  MemoryAccount& node_memory_;
  SharedSum& index_bytes_;
  std::vector<Gate> gates_;  // by executor
  env::SharedWord newest_;   // a Batch*
  SharedSum claims_;         // fibers that wait for all gates
  SharedSum unapplied_;      // batches
  SharedSum removals_;       // the updates in those that have no document
  Backfill backfill_;
  env::SharedWord bytes_;
  env::SharedWord documents_;
  env::SharedWord failures_;
  env::SharedWord rebuilds_;         // a flag: it counts in the next
  SharedSum* rebuilding_ = nullptr;  // the node's

  // ---- under the lock ----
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
