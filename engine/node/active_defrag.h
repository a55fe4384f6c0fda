#pragma once
// Gives memory back that deletions have left scattered (activedefrag): decides when a pass over all keys begins, and paces it.
//
// Once a second, executor 0 compares the unused bytes in live pages with the used ones. Above the thresholds each executor walks the
// shards that it keeps (keyspace/defragmenter.h), in slices with rests between. Some waste lies where no pass reaches: after a pass
// that has moved next to nothing, the next one waits until the waste has grown or enough time has passed.

#include <cstdint>
#include <vector>

#include "engine/base/time.h"
#include "engine/env/allocator.h"
#include "engine/exec/partition/executor_state.h"

namespace norn {

class BlockMover;
class Defragmenter;

class ActiveDefrag {
 public:
  // Of the shards that one executor keeps.
  struct Usage {
    uint64_t used_bytes = 0;
    uint64_t wasted_bytes = 0;  // in entry pools
  };

  // `states`: of every executor of the node, which outlive this.
  explicit ActiveDefrag(std::vector<ExecutorState*> states);

  // Each executor calls it once a second. Never parks.
  void Tell(const ExecutorState& state, const Usage& usage);

  // ---- for a process close to its limit; executor 0 ----
  // Begins a pass whatever the thresholds say, unless one runs or activedefrag is off. Never parks.
  void BeginPass();
  bool running() const { return walking_ != 0; }
  // Tells whether the last pass has moved so much that another may free more. Requires !running().
  bool was_productive() const;

 private:
  // Of a pass, or of one executor's part.
  struct Outcome {
    uint64_t hits = 0;
    uint64_t misses = 0;
    Duration worked;
  };

  // ---- executor 0 ----
  void Decide();
  void Begin(int64_t percent);
  void End(const Outcome& part);
  // ---- each executor, on a fiber ----
  void RunPass(ExecutorState& state, int64_t percent);
  Duration WalkShard(ExecutorState& state, uint32_t shard, int64_t percent, BlockMover& mover);
  // Returns true when the shard is done. Requires its token.
  bool RunSlice(ExecutorState& state, Defragmenter& walk, BlockMover& mover);

  const std::vector<ExecutorState*> states_;
  env::Env& env_;
  env::Allocator* const allocator_;  // null: nothing moves

  // ---- executor 0's own ----
  std::vector<Usage> usages_;  // by executor
  size_t walking_ = 0;         // executors
  Outcome outcome_;
  uint64_t wasted_at_begin_bytes_ = 0;
  int idle_passes_ = 0;  // in a row
  Instant held_until_ = Instant::Past();
};

}  // namespace norn
