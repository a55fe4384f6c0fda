#pragma once
// MemoryWatcher: measures the whole process, and frees memory when too much is taken by things that
// do not drain by themselves: data, the backlog, fragmentation, connections, libraries and the
// kernel (config::ProcessThresholds). The watcher also follows changes of the memory limit.
//
//   W1  Free pages are returned and memory is defragmented before a key is evicted.
//   W2  Buffers that drain do not lower the data limit. Client buffers do lower it if producers
//       still wait after the stalled clients were disconnected.
//   W3  The data limit stays at or above half of maxmemory, and rises again when there is room.
//   W4  Producers wait only while memory is being freed (BudgetFlag).
//
// Used only on thread 0.

#include <cstdint>

#include "engine/config/budget_plan.h"
#include "engine/env/allocator.h"
#include "engine/node/node.h"

namespace norn::net {

// Makes every thread read the budget again. Never parks.
void RefreshBudgetEverywhere(Node& node);

// Returns true if so little of the budget is free that producers of buffers wait, or are about to.
inline bool IsCongested(const BudgetView& budget) {
  return budget.free_bytes < budget.budget_bytes / 16;
}

class MemoryWatcher {
 public:
  // `node` must outlive this object.
  explicit MemoryWatcher(Node& node);

  // Starts watching if the process is real, or is simulated with a tight budget. May be called more
  // than once.
  void Start();

 private:
  void FollowLimit();
  void WarnOfTooLittleRoom();
  // Measures the process and reacts to the result. Returns the time until the next check.
  Duration Check();
  // Returns the memory of the process, and publishes as overhead the part that no sum counts.
  uint64_t Measure();
  void FindRoom(uint64_t process_bytes);
  // Lowers the limit above which keys are evicted. Returns false if the limit cannot be lowered.
  bool LowerDataLimit(uint64_t excess_bytes);
  void RaiseDataLimit(uint64_t free_bytes);
  void SetDataLimit(uint64_t bytes);
  bool MayEvict();
  void JudgeRelief(uint64_t process_bytes);
  Instant Now() { return state_.env.clock().Now(); }

  Node& node_;
  ExecutorState& state_;
  env::Allocator* const allocator_;  // null if the allocator cannot measure the process
  bool started_ = false;
  uint64_t checked_room_bytes_ = UINT64_MAX;
  Instant next_kernel_read_ = Instant::Past();
  Instant next_line_ = Instant::Past();

  // ---- state while the process is above target_bytes ----
  uint64_t excess_bytes_ = 0;  // the minimum excess since the last step; 0 if there is none
  Instant next_step_ = Instant::Past();
  Instant next_pass_ = Instant::Past();
  MaybeInstant pass_began_;
  Instant uncongested_at_;

  // ---- state for W4 ----
  MemoryPressure pressure_ = MemoryPressure::kNone;
  MemoryPressure peak_ = MemoryPressure::kNone;  // since producers last went on
  uint64_t lowest_bytes_ = 0;
  Instant progress_at_ = Instant::Past();
};

}  // namespace norn::net
