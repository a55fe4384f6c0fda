#pragma once
// GroupAccount: the node's totals for each key group that has a cap. Each partition publishes its own
// part after a write.
//
//   A1  A partition publishes a decrease at once, and an increase once that exceeds a slack. So a
//       total is at most the group's memory, and less by at most the sum of the slacks.
//
// Reset requires every lock. All other calls require the lock of some partition.

#include <cstddef>
#include <cstdint>
#include <vector>

#include "engine/env/executor.h"
#include "engine/exec/partition/locks/shared_sum.h"
#include "engine/exec/partition/victim_counts.h"

namespace norn {

class GroupAccount {
 public:
  struct Part {
    uint64_t bytes = 0;
    size_t victims = 0;
  };

  // Sets all totals to 0.
  void Reset(uint32_t groups, uint32_t partitions) {
    totals_ = std::vector<Total>(groups);
    for (Total& total : totals_) total.victims.SetPartitionCount(partitions);
    shares_.assign(groups == 0 ? 0 : partitions, std::vector<Share>(groups));
  }

  // Requires the lock of `partition`.
  void Publish(env::Executor& executor, uint32_t partition, uint32_t group, const Part& part,
               uint64_t slack_bytes) {
    Share& share = shares_[partition][group];
    Total& total = totals_[group];
    total.victims.Note(executor, partition, share.victims, part.victims);
    if (part.bytes >= share.bytes && part.bytes - share.bytes <= slack_bytes) return;  // A1
    total.bytes.Add(executor, static_cast<int64_t>(part.bytes - share.bytes));
    share.bytes = part.bytes;
  }

  uint64_t BytesOf(env::Executor& executor, uint32_t group) {
    return totals_[group].bytes.Load(executor);
  }
  VictimCounts& VictimsOf(uint32_t group) { return totals_[group].victims; }

 private:
  struct Total {
    SharedSum bytes{SharedSum::NeverZero()};
    VictimCounts victims;
  };
  // What one partition has published.
  struct Share {
    uint64_t bytes = 0;
    uint32_t victims = 0;
  };

  std::vector<Total> totals_;               // by group
  std::vector<std::vector<Share>> shares_;  // by partition and group
};

}  // namespace norn
