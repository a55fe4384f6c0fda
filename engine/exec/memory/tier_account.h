#pragma once
// TierAccount: decides whether a node with tier-dir makes room by moving values to the file, or by
// its maxmemory-policy (V8 and V10 of engine/tier/rules.md). Clients wait here for the TierWorker.
// All calls may be made on any executor, with that executor's state.

#include <cstdint>
#include <span>
#include <vector>

#include "engine/exec/partition/executor_state.h"
#include "engine/exec/partition/locks/shared_sum.h"
#include "engine/fiber/wait_queue.h"
#include "engine/keyspace/cold_values.h"
#include "engine/keyspace/spared_keys.h"
#include "engine/tier/capacity.h"
#include "engine/tier/tier_stats.h"

namespace norn {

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
  // Counts memory that MemoryAccount includes for values that are being read back.
  void CountReturning(int64_t change_bytes) { returning_bytes_.Add(executor_, change_bytes); }

  uint64_t ColdBytes() { return store_.file().Load(tier::Counter::kValueBytes); }
  bool HasColdValues() { return ColdBytes() != 0; }
  // Tells whether maxmemory-policy applies, although the memory may have room.
  bool IsFull(ExecutorState& state) { return tier::FillOf(UsageOf(state)) >= 1; }
  // Tells whether the worker can free memory, so that eviction need not.
  bool MakesRoom(ExecutorState& state);
  // Tells whether `bytes` more would exceed the node's limit, and waiting would help.
  bool LacksRoom(ExecutorState& state, uint64_t bytes);
  // Parks while LacksRoom, for a few seconds at most. Returns whether `bytes` more fit the limit.
  // A caller with a `batch` to read also outwaits a stalled disk. The batch is emptied if ColdRefs
  // keep the worker from making room.
  bool AwaitRoom(ExecutorState& state, uint64_t bytes, ColdBatch* batch = nullptr);
  // As AwaitRoom, for a fiber that has locked the partitions `held`. The worker may use those
  // meanwhile, and leaves the values of `spared` (may be null) in memory.
  bool AwaitRoomLending(ExecutorState& state, uint64_t bytes, std::span<const uint32_t> held,
                        const SparedKeys* spared);
  // Returns a count that grows whenever the worker needs a page that ColdRefs keep (V11).
  uint64_t PinReports() { return pin_reports_.Load(executor_); }

  tier::Usage UsageOf(ExecutorState& state);
  tier::TierStats Stats(ExecutorState& state);

  // ---- for the worker, on its executor ----
  // A partition whose holder waits in AwaitRoomLending. The worker enters it without its lock.
  struct Loan {
    bool is_offered = false;
    bool is_entered = false;
    const SparedKeys* spared = nullptr;
  };
  enum class Writes : uint8_t { kSucceed, kAwaitPage, kFail };
  Loan& LoanOf(uint32_t partition) { return loans_[partition]; }
  uint32_t worker_executor() const { return worker_executor_; }
  // Tells whether the memory is nearly full, and the file may take more.
  bool WantsMoves(ExecutorState& state);
  bool HasWaiters() { return waiters_.Load(executor_) != 0; }
  void WakeWaiters(ExecutorState* const* states);
  // Parks until a client may need the worker, or until `deadline`.
  void Sleep(ExecutorState& state, Instant deadline);
  void ReportPinnedPage() { pin_reports_.Add(executor_, 1); }
  void SetWrites(Writes writes) { writes_.Store(executor_, static_cast<uint64_t>(writes)); }
  // Call with true if live records occupy all pages. The file is then full until some are deleted.
  void SetOutOfPages(bool is_out);

 private:
  struct Share {
    uint64_t movable_bytes = 0;
    uint64_t record_bytes = 0;
  };

  Writes writes() { return static_cast<Writes>(writes_.Load(executor_)); }
  // Tells whether enough values can leave, and the file is below its limit.
  bool HasMoves(ExecutorState& state);
  void WakeWorker();

  env::Executor& executor_;
  ColdStore& store_;
  const uint32_t worker_executor_;
  std::vector<Share> shares_;  // by partition, under its lock
  std::vector<Loan> loans_;    // by partition, on the worker's executor
  SharedSum movable_bytes_{SharedSum::NeverZero()};
  SharedSum returning_bytes_{SharedSum::NeverZero()};
  SharedSum record_bytes_{SharedSum::NeverZero()};        // of the movable values
  SharedSum out_of_pages_bytes_{SharedSum::NeverZero()};  // as in tier::Usage
  SharedSum writes_{SharedSum::NeverZero()};
  SharedSum pin_reports_{SharedSum::NeverZero()};
  SharedSum waiters_{SharedSum::NeverZero()};
  SharedSum wanted_bytes_{SharedSum::NeverZero()};  // by the waiters
  SharedSum waits_{SharedSum::NeverZero()};
  env::SharedWord worker_state_;
  WaitQueue worker_queue_;
};

}  // namespace norn
