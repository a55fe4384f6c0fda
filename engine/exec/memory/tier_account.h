#pragma once
// TierAccount: decides whether a node with tier-dir makes room by moving values to the file, or by
// its maxmemory-policy (V8 of engine/tier/rules.md). Clients wait here for the TierWorker.
//
// The partitions' memory is *movable* or *resident only*: keys, tables and values that cannot
// leave. All calls may be made on any executor, with that executor's state.

#include <cstdint>
#include <span>
#include <vector>

#include "engine/exec/partition/executor_state.h"
#include "engine/exec/partition/locks/shared_sum.h"
#include "engine/fiber/wait_queue.h"
#include "engine/keyspace/cold_values.h"
#include "engine/keyspace/spared_keys.h"
#include "engine/tier/tier_stats.h"

namespace norn {

// Returns how many bytes of records a file of this size takes before maxmemory-policy applies. The
// cleaner needs the rest, or it would write each record many times.
constexpr uint64_t TierCapacity(uint64_t size_bytes) { return size_bytes / 10 * 7; }
// Returns how many bytes of records the worker writes at most. The difference lets eviction run
// ahead of the worker, and lets the reads of a full node exchange values.
constexpr uint64_t TierBytesMax(uint64_t size_bytes) { return size_bytes / 10 * 8; }

// Returns how long the node has waited for an answer of tier-dir's disk, or 0. Takes any node.
Duration StallOfTier(const ExecutorState& state);

class TierAccount {
 public:
  // `store` outlives the account.
  TierAccount(env::Executor& executor, ColdStore& store, uint32_t partition_count);

  ColdStore& store() { return store_; }

  // Updates the partition's part of the sums, and wakes the worker if it is needed. Requires the
  // partition's lock.
  void Publish(ExecutorState& state, uint32_t partition);

  bool HasColdValues() { return ColdBytes() != 0; }
  // Tells whether maxmemory-policy applies, although the memory may have room.
  bool IsFull(ExecutorState& state);
  // Tells whether the worker can free memory, so that eviction need not.
  bool MakesRoom(ExecutorState& state);
  // Tells whether `bytes` more would exceed the node's limit, and waiting would help.
  bool LacksRoom(ExecutorState& state, uint64_t bytes);
  // Parks while LacksRoom, for a few seconds at most. Returns whether `bytes` more fit the limit.
  bool AwaitRoom(ExecutorState& state, uint64_t bytes);
  // As AwaitRoom, for a fiber that has locked the partitions `held`. The worker may use those
  // meanwhile, and leaves the values of `spared` (may be null) in memory.
  bool AwaitRoomLending(ExecutorState& state, uint64_t bytes, std::span<const uint32_t> held,
                        const SparedKeys* spared);

  // Returns the bytes of data, in memory and in the file, from which maxmemory-policy applies if
  // further keys resemble the present ones. Requires maxmemory.
  uint64_t DataCapacity(ExecutorState& state);
  tier::TierStats Stats(ExecutorState& state);

  // ---- for the worker, on its executor ----
  // A partition whose holder waits in AwaitRoomLending. The worker enters it without its lock.
  struct Loan {
    bool is_offered = false;
    bool is_entered = false;
    const SparedKeys* spared = nullptr;
  };
  Loan& LoanOf(uint32_t partition) { return loans_[partition]; }
  uint32_t worker_executor() const { return worker_executor_; }
  // Tells whether the memory is nearly full, and the file takes more. `ignores_pinned`: also values
  // that could not leave in the last pass are worth a pass.
  bool WantsMoves(ExecutorState& state, bool ignores_pinned);
  bool HasWaiters() { return waiters_.Load(executor_) != 0; }
  void WakeWaiters(ExecutorState* const* states);
  // Parks until a client may need the worker, or until `deadline`.
  void Sleep(ExecutorState& state, Instant deadline);
  uint64_t PinnedBytes() { return pinned_bytes_.Load(executor_); }
  void SetPinnedBytes(uint64_t bytes) { pinned_bytes_.Store(executor_, bytes); }
  void SetWriteFailing(bool failing) { is_write_failing_.Store(executor_, failing ? 1 : 0); }
  // Call with true if live records occupy all pages. The capacity then drops below their bytes.
  void SetOutOfPages(bool is_out);

 private:
  struct Share {
    uint64_t movable_bytes = 0;
    uint64_t resident_only_bytes = 0;
  };

  uint64_t ColdBytes() { return store_.file().Load(tier::Counter::kValueBytes); }
  uint64_t MovableBytes();
  uint64_t ResidentOnlyBytes();
  // Returns the resident-only bytes from which maxmemory-policy applies.
  uint64_t ResidentOnlyLimit(const ExecutorState& state);
  bool FileTakesMore();
  void WakeWorker();

  env::Executor& executor_;
  ColdStore& store_;
  const uint32_t worker_executor_;
  std::vector<Share> shares_;  // by partition, under its lock
  std::vector<Loan> loans_;    // by partition, on the worker's executor
  SharedSum movable_bytes_{SharedSum::NeverZero()};
  SharedSum resident_only_bytes_{SharedSum::NeverZero()};
  SharedSum pinned_bytes_{SharedSum::NeverZero()};  // MoverPass::pinned_bytes
  SharedSum lost_capacity_bytes_{SharedSum::NeverZero()};
  SharedSum is_write_failing_{SharedSum::NeverZero()};
  SharedSum is_out_of_pages_{SharedSum::NeverZero()};
  SharedSum waiters_{SharedSum::NeverZero()};
  SharedSum wanted_bytes_{SharedSum::NeverZero()};  // by the waiters
  SharedSum waits_{SharedSum::NeverZero()};
  env::SharedWord worker_state_;
  WaitQueue worker_queue_;
};

}  // namespace norn
