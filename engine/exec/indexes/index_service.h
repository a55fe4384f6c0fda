#pragma once
// IndexService: keeps a node's search indexes consistent with its keys.
//
// One index spans all partitions, because searching one vector graph per partition would multiply
// the cost of a query. But a write holds only its partition's lock and must not park, and a query
// must not hold partition locks while it traverses the index. So a write only queues its documents,
// and the index applies them later under its own lock (live_index.h):
//
//   - When a key changes, the partition's Feed records the key's name, under the partition's lock.
//   - When the command ends, Publish reads the changed keys and queues their documents, still under
//     the partition's lock.
//   - Before the reply is sent, CatchUp applies the queue, so that a writer cannot outrun an index.
//     This step holds the index's lock and no partition lock.
//   - A query applies the queue, reads the index, and then locks each result's partition to check
//     the key again.
//
// The service keeps these invariants:
//
//   X1  The updates of one key reach an index in the order of the key's writes, because they are
//       queued under the lock of the key's partition.
//   X2  A query sees the writes of every command that ended before the query began.
//   X3  The holder of an index's lock never waits for a partition lock, so a transaction may wait
//       for the index's lock.
//   X4  A node without indexes runs no fiber and accesses no shared word for this service.

#include <array>
#include <cstdint>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/exec/partition/locks/partition_lock.h"
#include "engine/exec/partition/memory_account.h"
#include "engine/families/search_control.h"

namespace norn {

struct CommandSpec;
struct ExecutorState;

class IndexService final : public SearchControl {
 public:
  // Listens for changes in the keyspaces of `first`, which is the state of executor 0 and must
  // outlive the service. If `first` has no partitions, the dataset is being loaded, and the service
  // builds no index: it only stores the definitions and the stored graphs.
  explicit IndexService(ExecutorState& first);
  ~IndexService();

  // ---- These methods require the locks of the partitions involved, and never park. ----
  bool active() const { return active_; }
  // Queues the documents of the keys that have changed in the given partitions. Returns whether any
  // key had changed. Requires that no command is half done in those partitions.
  bool Publish(std::span<const uint32_t> partitions);
  // Estimates the memory that the indexes would need for the documents that a command writes. May
  // return 0 for an amount of up to `small_bytes`.
  uint64_t BytesForWrite(const CommandSpec& spec, std::span<const std::string_view> args,
                         DbIndex db, uint64_t small_bytes) const;
  uint64_t UsedBytes();
  // Estimates the part of UsedBytes() that belongs to deleted keys, and that will be freed when the
  // queues are applied.
  uint64_t BytesToBeFreed();

  // Applies the updates that this executor has queued. Needs no partition lock. Parks.
  void CatchUp();

  // Returns true if some index cannot answer queries yet, because it is being rebuilt after a load
  // or a full sync. A rebuild that is paused for lack of memory does not count, because it may
  // never end. May be called on any fiber of any executor; needs no lock and never parks.
  bool Rebuilding() {
    return rebuilding_.Load(executor_) != 0 && rebuild_paused_.Load(executor_) == 0;
  }

  // ---- These methods park, and the caller must hold no partition lock. ----
  // Passes the vector graphs to `write` as records of engine/search/graphs/stored_graph.h. Holds no
  // lock while `write` runs. Stops at the first error of `write`, and returns that error.
  absl::Status WriteGraphs(absl::FunctionRef<absl::Status(std::string_view record)> write);
  // Runs one slice of a defragmentation pass over the memory blocks of all indexes. Moves each
  // block for whose address and size `is_stranded` returns true. Calls set_moving(true) before
  // moves and set_moving(false) after them, and does not park between the two calls. Returns false
  // when the pass is complete; the next call starts a new pass. Requires executor 0, and one caller
  // at a time.
  bool CompactSome(absl::FunctionRef<bool(const void*, size_t)> is_stranded,
                   absl::FunctionRef<void(bool)> set_moving);

  // Stores a record of WriteGraphs for the coming rebuild. Returns false if the record is damaged
  // or has another format version. Requires that the dataset is being loaded.
  bool OfferGraph(std::string_view record);

  // ---- These methods require all partition locks, and never park. ----
  // Replaces all indexes with the ones that were loaded with the dataset, and starts to rebuild
  // them.
  void Adopt(IndexService& loaded);
  struct Command {
    DbIndex db;
    std::vector<std::string> args;
  };
  // Returns the commands that define the indexes and their aliases.
  std::vector<Command> DefiningCommands() const;

  // ---- SearchControl ----
  std::shared_ptr<const search::Catalog> CurrentCatalog(HeldTokens held) override;
  void ReplaceCatalog(search::Catalog catalog) override { Install(std::move(catalog), false); }
  absl::Status Read(const search::CatalogEntry& entry, HeldTokens held,
                    absl::FunctionRef<void(const View&)> read) override;
  absl::Status AwaitRebuild(const search::CatalogEntry& entry, size_t fields, HeldTokens held,
                            search::Pace& pace) override;
  bool Review(const search::CatalogEntry& entry, HeldTokens held, std::span<const std::string> keys,
              int64_t expired_up_to_ms) override;
  void VisitShard(uint32_t partition, HeldTokens held, uint64_t mark,
                  absl::FunctionRef<void(bool unchanged)> visit) override;
  void UseCursors(absl::FunctionRef<void(search::Cursors&)> use) override;
  Totals Sum() override;
  void Count(SearchEvent event) override;

 private:
  class Feed;
  struct Local;

  Local& Here();
  void WithLock(uint32_t partition, HeldTokens held, absl::FunctionRef<void()> work);
  void Install(search::Catalog catalog, bool rebuilds);
  void Begin(search::CatalogEntry& entry, size_t old_fields, bool rebuilds, size_t sharers);
  size_t ScanSome(const search::CatalogEntry& entry, uint32_t partition);
  bool RestoreSome(const search::CatalogEntry& entry);
  bool BackfillSome(LiveIndex& live, HeldTokens held);
  bool IsOutOfMemory(bool is_load);
  void WakeWorker(std::vector<std::shared_ptr<LiveIndex>> dropped);
  void Work();
  void SpreadDefinitions();

  ExecutorState& first_;
  env::Executor& executor_;
  std::vector<std::unique_ptr<Feed>> feeds_;    // indexed by partition
  std::vector<std::unique_ptr<Local>> locals_;  // indexed by executor

  // ---- written under all partition locks, and read under any one ----
  std::shared_ptr<const search::Catalog> catalog_;
  bool active_ = false;
  // The loaded graph pieces, keyed by database and index name, until a rebuild takes them.
  std::map<std::pair<uint32_t, std::string>, std::vector<std::string>> graphs_;

  SharedSum catalog_version_;
  SharedSum publications_;
  SharedSum used_bytes_;
  SharedSum rebuilding_;                              // the number of indexes being rebuilt
  SharedSum rebuild_paused_{SharedSum::NeverZero()};  // 1 if a rebuild lacks memory, else 0
  // The data size above which a query stops advancing a backfill. Queries check this limit
  // themselves, because they may keep the worker from running. 0 until the worker has first set it.
  SharedSum backfill_bytes_max_{SharedSum::NeverZero()};
  std::array<SharedSum, kSearchEvents> events_;

  PartitionLock cursors_lock_;
  std::unique_ptr<search::Cursors> cursors_;
  MemoryShare cursors_memory_;

  // ---- accessed only on executor 0 ----
  std::vector<std::shared_ptr<LiveIndex>> dropped_;  // dropped indexes that are not yet freed
  bool working_ = false;
  bool woken_ = false;
  env::FiberId worker_;
  // The time of the next exchange of definitions, or Never() while an exchange is running.
  Instant spread_at_ = Instant::Past();
  std::optional<uint64_t> spread_turn_;
  // The position of CompactSome in its current pass.
  size_t compacted_entries_ = 0;
  uint32_t compacted_numbers_ = 0;
};

}  // namespace norn
