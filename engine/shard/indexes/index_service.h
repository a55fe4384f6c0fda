#pragma once
// IndexService: keeps a node's search indexes in step with its keys.
//
// The problem. An index spans all shards, because a query over a graph for each shard would cost as many times more. But a write holds
// one shard's token and may not park, and a query must not keep tokens while it walks.
//
// The design. A write only hands its documents over; the index takes them later, under a lock of its own (live_index.h).
//
//   a key changes      the shard's feed notes its name                                 under the token
//   the command ends   Publish reads the keys and queues their documents               under the token
//   before the reply   CatchUp applies the queue, so a writer cannot outrun an index   no token; the index's lock
//   a query            applies the queue, reads the index, then visits each result's shard and checks the key again
//
//   X1  The updates of one key reach an index in the order of its writes: they are queued under its token.
//   X2  A query sees every command that ended before it began.
//   X3  The holder of an index's lock waits for no token, so a transaction may wait for the lock.
//   X4  A node without indexes runs no fiber and touches no shared word for them.

#include <array>
#include <cstdint>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/families/search_control.h"
#include "engine/shard/locks/token.h"
#include "engine/shard/state/memory_account.h"

namespace norn {

struct ExecutorState;

class IndexService final : public SearchControl {
 public:
  // Listens to the keyspaces of `first`, the state of executor 0, which outlives it. If that state has no shards, the data is being
  // loaded: the service then keeps definitions only.
  explicit IndexService(ExecutorState& first);
  ~IndexService();

  // ---- under the tokens of the shards; never park ----
  bool active() const { return active_; }
  // Queues what has changed. Requires that no command is half done there. Returns whether it queued anything.
  bool Publish(std::span<const uint32_t> shards);
  uint64_t UsedBytes();
  // Estimates how much of that belongs to keys which are gone, and comes back when the queues are applied.
  uint64_t BytesToBeFreed();

  // Applies what this executor has queued. Requires no token. Parks.
  void CatchUp();

  // Returns whether some index cannot answer yet, because it is rebuilt after a load or a full copy. On any fiber of any executor;
  // needs no token and never parks. A rebuild that lacks memory does not count: it may never end.
  bool Rebuilding() {
    return rebuilding_.Load(executor_) != 0 && rebuild_paused_.Load(executor_) == 0;
  }

  // ---- require no token; park ----
  // Hands `write` the vector graphs as records of engine/search/graphs/stored_graph.h, and holds nothing meanwhile. Ends with its first error.
  absl::Status WriteGraphs(absl::FunctionRef<absl::Status(std::string_view record)> write);
  // Takes a slice of a pass over the blocks of all indexes, and moves those whose address and size `is_stranded` names. `set_moving`
  // is told when moves begin and end; the fiber does not park between. Returns false when the pass is complete; the next call begins
  // another. Requires executor 0, and one caller at a time.
  bool CompactSome(absl::FunctionRef<bool(const void*, size_t)> is_stranded,
                   absl::FunctionRef<void(bool)> set_moving);

  // While the data is being loaded: keeps such a record for the rebuild. Returns false if it is damaged or of another version.
  bool OfferGraph(std::string_view record);

  // ---- under every token; never park ----
  // Replaces all indexes by those that were loaded with the data, and begins to rebuild them.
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
  absl::Status AwaitRebuild(const search::CatalogEntry& entry, HeldTokens held,
                            search::Pace& pace) override;
  bool Review(const search::CatalogEntry& entry, HeldTokens held, std::span<const std::string> keys,
              int64_t expired_up_to_ms) override;
  void VisitShard(uint32_t shard, HeldTokens held, uint64_t mark,
                  absl::FunctionRef<void(bool unchanged)> visit) override;
  void UseCursors(absl::FunctionRef<void(search::Cursors&)> use) override;
  Totals Sum() override;
  void Count(SearchEvent event) override;

 private:
  class Feed;
  struct Local;

  Local& Here();
  void WithToken(uint32_t shard, HeldTokens held, absl::FunctionRef<void()> work);
  void Install(search::Catalog catalog, bool rebuilds);
  void Begin(search::CatalogEntry& entry, bool rebuilds, size_t sharers);
  size_t ScanSome(const search::CatalogEntry& entry, uint32_t shard);
  bool RestoreSome(const search::CatalogEntry& entry);
  bool BackfillSome(LiveIndex& live, HeldTokens held);
  bool IsOutOfMemory(bool is_load);
  void WakeWorker(std::vector<std::shared_ptr<LiveIndex>> dropped);
  void Work();
  void SpreadDefinitions();

  ExecutorState& first_;
  env::Executor& executor_;
  std::vector<std::unique_ptr<Feed>> feeds_;    // by shard
  std::vector<std::unique_ptr<Local>> locals_;  // by executor

  // ---- change under every token, and are read under any ----
  std::shared_ptr<const search::Catalog> catalog_;
  bool active_ = false;
  // By database and name: the pieces that were loaded, until a rebuild takes them.
  std::map<std::pair<uint32_t, std::string>, std::vector<std::string>> graphs_;

  SharedSum catalog_version_;
  SharedSum publications_;
  SharedSum used_bytes_;
  SharedSum rebuilding_;                              // indexes
  SharedSum rebuild_paused_{SharedSum::NeverZero()};  // 0 or 1
  // The size of the data from which queries stop a backfill too, also while they keep the worker from running. 0: not known yet.
  SharedSum backfill_bytes_max_{SharedSum::NeverZero()};
  std::array<SharedSum, kSearchEvents> events_;

  Token cursors_token_;
  std::unique_ptr<search::Cursors> cursors_;
  MemoryShare cursors_memory_;

  // ---- executor 0's ----
  std::vector<std::shared_ptr<LiveIndex>> dropped_;  // still to be freed
  bool working_ = false;
  bool woken_ = false;
  env::FiberId worker_;
  Instant spread_at_ = Instant::Past();  // Never() while a round is under way
  std::optional<uint64_t> spread_turn_;
  // Where the pass of CompactSome stands.
  size_t compacted_entries_ = 0;
  uint32_t compacted_numbers_ = 0;
};

}  // namespace norn
