#pragma once
// The statistics that INFO and the metrics report for one partition, and their totals over many
// partitions. A partition's statistics can be subtracted from the totals again, so updating the
// totals requires reading only the partitions that changed.

#include <cstdint>
#include <vector>

#include "engine/command/node_control.h"
#include "engine/exec/partition/executor_state.h"

namespace norn {

struct PartitionFigures {
  // Replaces all fields with the partition's current statistics. Requires that no fiber changes the
  // partition meanwhile.
  void Read(const ExecutorState& state, uint32_t partition);

  std::vector<uint64_t> counters;  // in the order of kPartitionCounters in partition_figures.cc
  KeyspaceStats keyspace;
  std::vector<DbStats> dbs;  // indexed by database, up to the highest database that was used
  SumsByType named;
};

class PartitionTotals {
 public:
  explicit PartitionTotals(uint32_t shard_count);

  void Add(uint32_t partition, const PartitionFigures& figures);
  // Removes a partition's statistics from the totals. Requires that `figures` was added before.
  void Subtract(const PartitionFigures& figures) { Change(figures, UINT64_MAX); }

  // Adds the totals to `stats`. Afterwards stats->dbs has at least `databases` entries.
  void AddTo(NodeStats* stats, size_t databases) const;

 private:
  struct DbTotals {
    DbStats sums;                  // avg_ttl_ms is unused here; AddTo computes it
    unsigned __int128 ttl_ms = 0;  // the estimated sum of the TTLs of all keys
  };

  // Adds `figures` to the totals if `sign` is 1, and subtracts them if `sign` is UINT64_MAX (-1).
  void Change(const PartitionFigures& figures, uint64_t sign);

  std::vector<uint64_t> counters_;
  KeyspaceStats keyspace_;
  std::vector<double> stale_percents_;  // expired_stale_percent, indexed by partition
  std::vector<DbTotals> dbs_;
  SumsByType named_;
};

}  // namespace norn
