#pragma once
// MemoryAccount: the node's total memory use, to which maxmemory applies. Each partition adds its
// own use to the total, plus some memory that it reserves in advance, so that most writes need not
// access the shared total.
//
//   M1  A partition that uses less than its `granted` bytes cannot push the node above maxmemory,
//       because the total already includes that many bytes for the partition.

#include <cstdint>

#include "engine/base/check.h"
#include "engine/env/executor.h"
#include "engine/exec/partition/buffer_account.h"
#include "engine/exec/partition/group_account.h"
#include "engine/exec/partition/locks/shared_sum.h"
#include "engine/exec/partition/victim_counts.h"

namespace norn {

// One partition's contribution to the total, guarded by the partition's lock. Requests and search
// indexes have shares too.
struct MemoryShare {
  uint64_t counted = 0;  // the bytes that the total includes for this share
  uint64_t granted = 0;  // the size up to which the partition may grow unchecked; at most `counted`
  // The values last published by VictimCounts::Note and NoteGarbage.
  uint32_t victims = 0;
  bool has_garbage = false;
};

class MemoryAccount {
 public:
  // Required before victims() is used, and before several executors use the account.
  void SetPartitionCount(uint32_t count) { victims_.SetPartitionCount(count); }

  // Sets the share's contribution to `bytes`, resets its `granted` to 0, and returns the node's new
  // total. Requires the lock that guards `share`.
  uint64_t Count(env::Executor& executor, MemoryShare& share, uint64_t bytes) {
    CHECK(share.granted <= share.counted);  // M1
    const auto change = static_cast<int64_t>(bytes - share.counted);
    share.counted = bytes;
    share.granted = 0;
    return sum_.Add(executor, change);
  }

  // Returns the total of all shares.
  uint64_t NodeBytes(env::Executor& executor) { return sum_.Load(executor); }

  // Records whether the partition has deleted values that are not yet freed. Requires the
  // partition's lock.
  void NoteGarbage(env::Executor& executor, MemoryShare& share, bool has_garbage) {
    if (__builtin_expect(has_garbage == share.has_garbage, 1)) return;
    share.has_garbage = has_garbage;
    partitions_with_garbage_.Add(executor, has_garbage ? 1 : -1);
  }
  bool HasGarbage(env::Executor& executor) {
    return partitions_with_garbage_.Add(executor, 0) != 0;
  }

  // The keys that eviction may take when the node is full.
  VictimCounts& victims() { return victims_; }
  GroupAccount& groups() { return groups_; }

  // The bytes that running requests have taken, and the sum of the open permits
  // (memory/request_memory.h).
  SharedSum& requests() { return requests_; }
  SharedSum& permits() { return permits_; }

  // Returns the counters of the memory that the node holds besides its data
  // (memory/memory_budget.h).
  BufferAccount& buffers() { return buffers_; }

 private:
  // These three counters are NeverZero because Lua's allocator and destructors add to them.
  SharedSum sum_{SharedSum::NeverZero()};
  SharedSum requests_{SharedSum::NeverZero()};
  SharedSum permits_{SharedSum::NeverZero()};
  SharedSum partitions_with_garbage_;
  BufferAccount buffers_;
  VictimCounts victims_;
  GroupAccount groups_;
};

}  // namespace norn
