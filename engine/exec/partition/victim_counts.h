#pragma once
// VictimCounts: how many keys each partition could give up to an eviction. Each partition publishes
// its own number, and any thread reads the numbers without a lock.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "engine/base/check.h"
#include "engine/env/executor.h"
#include "engine/exec/partition/locks/shared_sum.h"

namespace norn {

class VictimCounts {
 public:
  // Required before the other calls, and before several executors use the object.
  void SetPartitionCount(uint32_t count) { counts_.assign(count, {kBias}); }

  // Publishes the partition's number if it differs by more than 1/32 from `published`, which the
  // caller keeps for that partition. Requires the partition's lock.
  void Note(env::Executor& executor, uint32_t partition, uint32_t& published, size_t keys) {
    const auto now = static_cast<uint32_t>(std::min<size_t>(keys, UINT32_MAX));
    const uint32_t before = published;
    if (std::max(now, before) - std::min(now, before) <= before / 32) [[likely]]
      return;
    published = now;
    CHECK(partition < counts_.size());
    const uint64_t found =
        executor.CompareAndSwap(&counts_[partition], before + kBias, now + kBias);
    CHECK(found == before + kBias);
    if (before == 0 || now == 0) partitions_with_any_.Add(executor, now == 0 ? -1 : 1);
  }
  // Returns the number that the partition has published.
  size_t In(env::Executor& executor, uint32_t partition) {
    CHECK(partition < counts_.size());
    return LoadWord(executor, &counts_[partition]) - kBias;
  }
  bool HasAny(env::Executor& executor) { return partitions_with_any_.Load(executor) != 0; }

 private:
  // Keeps the words above 0, for the reason given at SharedSum::NeverZero.
  static constexpr uint64_t kBias = 1;

  SharedSum partitions_with_any_;
  std::vector<env::SharedWord> counts_;  // by partition
};

}  // namespace norn
