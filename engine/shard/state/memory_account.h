#pragma once
// maxmemory is one for the node. What its shards hold is summed here; a shard counts itself with some room ahead, so that most writes
// need not ask.
//
//   M1  Where a shard holds less than `granted`, the node keeps to maxmemory: the sum has that much for it.

#include <cstdint>

#include "engine/env/executor.h"
#include "engine/shard/locks/shared_sum.h"
#include "engine/shard/state/buffer_account.h"

namespace norn {

// A shard's part; under its token.
struct MemoryShare {
  uint64_t counted = 0;  // in the sum
  uint64_t granted = 0;  // up to here it may grow without asking; at most `counted`
  // As the account knows them.
  bool has_garbage = false;
  bool has_victims = false;
};

class MemoryAccount {
 public:
  // The shard counts for `bytes` from now on; returns the node's sum. Requires its token.
  uint64_t Count(env::Executor& executor, MemoryShare& share, uint64_t bytes) {
    const auto change = static_cast<int64_t>(bytes - share.counted);
    share.counted = bytes;
    share.granted = 0;
    return sum_.Add(executor, change);
  }

  // What all shares count for together.
  uint64_t NodeBytes(env::Executor& executor) { return sum_.Load(executor); }

  // The shard has deleted what is still to be freed, or no longer. Requires its token.
  void NoteGarbage(env::Executor& executor, MemoryShare& share, bool has_garbage) {
    if (__builtin_expect(has_garbage == share.has_garbage, 1)) return;
    share.has_garbage = has_garbage;
    shards_with_garbage_.Add(executor, has_garbage ? 1 : -1);
  }
  bool HasGarbage(env::Executor& executor) { return shards_with_garbage_.Add(executor, 0) != 0; }

  // The shard has keys with a deadline, or no longer. Kept up only under a volatile policy. Requires its token.
  void NoteVictims(env::Executor& executor, MemoryShare& share, bool has_victims) {
    if (__builtin_expect(has_victims == share.has_victims, 1)) return;
    share.has_victims = has_victims;
    shards_with_victims_.Add(executor, has_victims ? 1 : -1);
  }
  bool HasVictims(env::Executor& executor) { return shards_with_victims_.Load(executor) != 0; }

  // What running requests have reserved (request_memory.h), and the part of that which lies beyond maxmemory.
  SharedSum& requests() { return requests_; }
  SharedSum& allowance_used() { return allowance_used_; }

  // What the node holds beside its data (budget/memory_budget.h).
  BufferAccount& buffers() { return buffers_; }

 private:
  // Lua's allocator and destructors add to the first three.
  SharedSum sum_{SharedSum::NeverZero()};
  SharedSum requests_{SharedSum::NeverZero()};
  SharedSum allowance_used_{SharedSum::NeverZero()};
  SharedSum shards_with_garbage_;
  SharedSum shards_with_victims_;
  BufferAccount buffers_;
};

}  // namespace norn
