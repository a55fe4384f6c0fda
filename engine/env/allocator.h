#pragma once
// What a world tells about its allocator, so that the engine can move live blocks together. A simulator of another release tells
// nothing, so this stands beside env::Env, which stays as releases know it.
//
// The engine allocates, copies and frees by itself. A simulated allocator draws its answers from the seed: none depends on an address.

#include <cstddef>
#include <cstdint>

#include "engine/env/env.h"

namespace norn::env {

class Allocator {
 public:
  // Returns null if `env` has none.
  static Allocator* Of(Env& env) { return dynamic_cast<Allocator*>(&env); }

  // Returns the unused bytes in pages that hold live blocks, together with those that the engine has `in_pools` of its own. Cheap
  // enough for once a second.
  virtual uint64_t WastedBytes(uint64_t in_pools) = 0;

  // Between these two, what the calling executor allocates fills gaps, and what it frees is not cached. It must not park.
  virtual void BeginMoves() = 0;
  virtual void EndMoves() = 0;

  // Returns whether a copy would be better placed than `block`, which is live and came from malloc or new.
  virtual bool ShouldMove(const void* block) = 0;
  // The same for a cell of one of the engine's pools, which has this opinion.
  virtual bool ShouldMoveCell(bool pool_says) = 0;
  // The next allocations fill the gaps around `block`, as they do after ShouldMove has returned true for it.
  virtual void AllocateBeside(const void* /*block*/) {}

  // The pages that lie wholly within these bytes of a live block are not resident until they are written. Their contents are lost.
  virtual void Discard(void* begin, size_t bytes) = 0;

  // Returns the resident memory of the process that no file backs; 0 where that is not known. It takes microseconds.
  virtual uint64_t ResidentBytes() { return 0; }
  // Returns the counter of all bytes that the calling executor has ever allocated; null where there is none.
  virtual const uint64_t* AllocationCounter() { return nullptr; }
  // Gives the pages that hold no live block back to the system at once.
  virtual void ReleaseFreedPages() {}

  // What the kernel charges to the process's limit beside ResidentBytes, and cannot reclaim.
  struct KernelMemory {
    uint64_t socket_bytes = 0;
    uint64_t other_bytes = 0;
  };
  // Cheap enough for every few milliseconds.
  virtual KernelMemory ReadKernelMemory() { return {}; }
  struct Limit {
    uint64_t bytes = 0;  // 0: not known
    // The size above which the kernel kills the process instead of swapping. It exceeds `bytes` if
    // the kernel begins to throttle earlier. 0: there is none.
    uint64_t kill_bytes = 0;
  };
  // Cheap enough for once a second.
  virtual Limit ReadLimit() { return {}; }

 protected:
  ~Allocator() = default;
};

}  // namespace norn::env
