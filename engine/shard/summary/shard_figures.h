#pragma once
// What INFO and the metrics tell of one shard, and the sum over many. A shard's figures can be taken out of the sum again, so the sum
// can be kept up to date by reading only the shards that changed.

#include <cstdint>
#include <vector>

#include "engine/command/node_control.h"
#include "engine/shard/state/executor_state.h"

namespace norn {

struct ShardFigures {
  // Replaces all figures. Requires that nobody changes the shard meanwhile.
  void Read(const ExecutorState& state, uint32_t shard);

  std::vector<uint64_t> counters;  // as the table in the source file lists them
  KeyspaceStats keyspace;
  std::vector<DbStats> dbs;  // up to the last one that was used
  SumsByType named;
};

class ShardTotals {
 public:
  explicit ShardTotals(uint32_t shard_count);

  void Add(uint32_t shard, const ShardFigures& figures);
  // Requires: these figures were added.
  void Subtract(const ShardFigures& figures) { Change(figures, UINT64_MAX); }

  // Adds the sums to `stats`, which gets an entry for each of `databases`.
  void AddTo(NodeStats* stats, size_t databases) const;

 private:
  struct DbTotals {
    DbStats sums;                  // without the average
    unsigned __int128 ttl_ms = 0;  // of all keys that have one
  };

  // `sign` is 1, or -1 modulo 2^64.
  void Change(const ShardFigures& figures, uint64_t sign);

  std::vector<uint64_t> counters_;
  KeyspaceStats keyspace_;
  std::vector<double> stale_percents_;  // by shard
  std::vector<DbTotals> dbs_;
  SumsByType named_;
};

}  // namespace norn
