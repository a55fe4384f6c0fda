#pragma once
// The figures of all shards of a node, cached, so that DBSIZE, RANDOMKEY and INFO read only the shards that changed since the last
// of them. The token of shard 0 guards it.
//
// Each shard has two flags. "Used" is set when its token is released (use_watch.h). "Keys changed" is set earlier, before the number
// of its keys changes, so a command that moves a key has flagged both shards by the time that it releases one.
//
//   S1  The cached key counts of a shard are exact unless its flag "keys changed" is set.
//   S2  The cached key counts of all shards are those of one moment between commands: a refresh holds the token of every shard with
//       that flag, or does nothing.

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <vector>

#include "engine/shard/locks/shard_flags.h"
#include "engine/shard/state/executor_state.h"
#include "engine/shard/summary/shard_figures.h"
#include "engine/structs/prefix_sums.h"

namespace norn {

class ShardSummary final : private KeyCountListener {
 public:
  static constexpr uint32_t kGuardShard = 0;

  enum class Scope : uint8_t { kKeyCounts, kAllFigures };

  // Before any executor runs. It outlives every use of the shards of `state`.
  explicit ShardSummary(const ExecutorState& state);

  // Returns the shards whose tokens a refresh needs, in ascending order, kGuardShard among them. Requires no token.
  std::vector<uint32_t> Outdated(Scope scope);

  // ---- with the token of kGuardShard; none of these parks ----
  // Reads the outdated shards among `held` (ascending), which the caller has taken for this alone. Returns false, and changes nothing,
  // if keys have changed in another shard.
  bool Refresh(const ExecutorState& state, Scope scope, std::span<const uint32_t> held);
  // The same for a caller that holds no other token. Returns false also if a needed one is not free.
  bool TryRefresh(const ExecutorState& state, Scope scope);

  // As of the last refresh.
  uint64_t KeyCount(DbIndex db) const;
  // Returns a shard with a chance in proportion to its keys. Requires KeyCount(db) > 0.
  uint32_t RandomShard(DbIndex db, Prng& prng) const;
  const ShardTotals& totals() const { return totals_; }

  // Returns the first shard from `from` on that may have keys of `db` at present.
  std::optional<uint32_t> NextWithKeys(DbIndex db, uint32_t from);

 private:
  void BeforeKeyCountChange(uint32_t shard) override { keys_changed_.Set(shard); }
  void ReadShard(const ExecutorState& state, uint32_t shard);
  void CountKeys(uint32_t shard, uint64_t sign);
  const PrefixSums* KeysOf(DbIndex db) const;

  ShardFlags used_;
  ShardFlags keys_changed_;
  std::vector<ShardFigures> figures_;  // by shard
  ShardTotals totals_;
  std::vector<std::unique_ptr<PrefixSums>>
      keys_;  // by database, over shards; null: it never had any
};

}  // namespace norn
