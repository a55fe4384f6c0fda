#pragma once
// PartitionSummary: a cache of the statistics of all partitions of a node. With it, DBSIZE,
// RANDOMKEY and INFO read only the partitions that changed since the last such command. The lock of
// partition 0 guards the cache.
//
// Each partition has two flags. The flag "used" is set when the partition's lock is released
// (use_watch.h). The flag "keys changed" is set earlier, before the partition's number of keys
// changes. So a command that moves a key has flagged both partitions before it unlocks either.
//
//   S1  The cached key counts of a partition are exact unless its flag "keys changed" is set.
//   S2  The cached key counts of all partitions describe a single moment between commands: a
//       refresh either holds the lock of every partition flagged "keys changed", or does nothing.
//
// A third flag, "occupied", is set with "keys changed". It lets flushes and SWAPDB skip partitions.
//
//   S3  A partition is blank (Keyspace::IsBlank) unless its flag "occupied" is set.

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <vector>

#include "engine/exec/partition/executor_state.h"
#include "engine/exec/partition/locks/partition_flags.h"
#include "engine/exec/summary/partition_figures.h"
#include "engine/structs/prefix_sums.h"

namespace norn {

class PartitionSummary final : private KeyCountListener {
 public:
  static constexpr uint32_t kGuardPartition = 0;

  enum class Scope : uint8_t { kKeyCounts, kAllFigures };

  // Construct the summary before any executor runs. It must outlive every use of the partitions of
  // `state`.
  explicit PartitionSummary(const ExecutorState& state);

  // Returns the partitions that a refresh must lock, in ascending order. The result always includes
  // kGuardPartition. Needs no lock.
  std::vector<uint32_t> Outdated(Scope scope);

  // ---- The methods below require the lock of kGuardPartition, and never park. ----
  // Reads the outdated partitions among `held` (ascending), which the caller has locked only for
  // this refresh. Returns false and changes nothing if the key count of another partition has
  // changed.
  bool Refresh(const ExecutorState& state, Scope scope, std::span<const uint32_t> held);
  // Like Refresh, but takes the other locks itself; the caller must hold only that of
  // kGuardPartition. Also returns false if a needed lock is not free.
  bool TryRefresh(const ExecutorState& state, Scope scope);

  // Returns the number of keys in `db` as of the last refresh.
  uint64_t KeyCount(DbIndex db) const;
  // Returns a random partition, with a probability proportional to its number of keys in `db`.
  // Requires KeyCount(db) > 0.
  uint32_t RandomPartition(DbIndex db, Prng& prng) const;
  const PartitionTotals& totals() const { return totals_; }

  // Returns the first partition at or after `from` that may currently have keys in `db`.
  std::optional<uint32_t> NextWithKeys(DbIndex db, uint32_t from);

  // ---- These two require all locks. ----
  // Returns kGuardPartition and the partitions that may not be blank, in ascending order.
  std::vector<uint32_t> Occupied();
  // Clears the flag "occupied" of the blank ones among `partitions`.
  void ForgetBlank(const ExecutorState& state, std::span<const uint32_t> partitions);

 private:
  void BeforeKeyCountChange(uint32_t partition) override {
    keys_changed_.Set(partition);
    occupied_.Set(partition);
  }
  void ReadPartition(const ExecutorState& state, uint32_t partition);
  void CountKeys(uint32_t partition, uint64_t sign);
  const PrefixSums* KeysOf(DbIndex db) const;

  PartitionFlags used_;
  PartitionFlags keys_changed_;
  PartitionFlags occupied_;
  std::vector<PartitionFigures> figures_;  // indexed by partition
  PartitionTotals totals_;
  // For each database, the prefix sums of the partitions' key counts. Null for a database in which
  // no refresh has found a key.
  std::vector<std::unique_ptr<PrefixSums>> keys_;
};

}  // namespace norn
