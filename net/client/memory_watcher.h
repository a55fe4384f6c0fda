#pragma once
// Measures the whole process, and finds room where what does not drain by itself takes too much: data, the backlog, fragmentation,
// connections, libraries and the kernel's memory (config::ProcessThresholds). It also follows a limit that changes.
//
//   W1  Free pages are returned and holes are closed before a key is evicted.
//   W2  Buffers that drain do not lower the data limit. Those of clients do once the stalled clients are gone, and the others still
//       keep producers waiting.
//   W3  The data limit stays at or above half of maxmemory, and rises again when there is room.
//   W4  Producers wait only while memory is being freed (BudgetFlag).
//
// Executor 0.

#include <cstdint>

#include "engine/config/budget_plan.h"
#include "engine/env/allocator.h"
#include "engine/node/node.h"

namespace norn::net {

// Has every executor read the budget again. Never parks.
void RefreshBudgetEverywhere(Node& node);

// Tells whether producers wait, or are about to.
inline bool IsCongested(const BudgetView& budget) {
  return budget.free_bytes < budget.budget_bytes / 16;
}

class MemoryWatcher {
 public:
  // `node` outlives this.
  explicit MemoryWatcher(Node& node);

  // Begins to watch a real process, or a simulated one with a tight budget. May be called again.
  void Start();

 private:
  void FollowLimit();
  void WarnOfTooLittleRoom();
  // Returns the time until the next check.
  Duration Check();
  // Returns the memory of the process, and publishes the part that no sum counts.
  uint64_t Measure();
  void FindRoom(uint64_t process_bytes);
  // Returns false if it cannot be lowered.
  bool LowerDataLimit(uint64_t excess_bytes);
  void RaiseDataLimit(uint64_t free_bytes);
  void SetDataLimit(uint64_t bytes);
  bool MayEvict();
  void JudgeRelief(uint64_t process_bytes);
  Instant Now() { return state_.env.clock().Now(); }

  Node& node_;
  ExecutorState& state_;
  env::Allocator* const allocator_;  // null: the process is not measured
  bool started_ = false;
  uint64_t checked_room_bytes_ = UINT64_MAX;
  Instant next_kernel_read_ = Instant::Past();
  Instant next_line_ = Instant::Past();

  // ---- while the process is above target_bytes ----
  uint64_t excess_bytes_ = 0;  // the minimum since the last step; 0: it is not above
  Instant next_step_ = Instant::Past();
  Instant next_pass_ = Instant::Past();
  MaybeInstant pass_began_;
  Instant uncongested_at_;

  // ---- W4 ----
  MemoryPressure pressure_ = MemoryPressure::kNone;
  uint64_t lowest_bytes_ = 0;
  Instant progress_at_ = Instant::Past();
};

}  // namespace norn::net
