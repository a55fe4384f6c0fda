#pragma once
// env::Allocator by jemalloc and the operating system. In a build without jemalloc (sanitizers) only the engine's pools shrink.

#include <cstddef>
#include <cstdint>

#include "engine/env/allocator.h"

namespace norn::server {

// Any thread.
class RealAllocator : public env::Allocator {
 public:
  uint64_t WastedBytes(uint64_t in_pools) override;
  void BeginMoves() override;
  void EndMoves() override;
  bool ShouldMove(const void* block) override;
  bool ShouldMoveCell(bool pool_says) override { return pool_says; }
  void AllocateBeside(const void* block) override;
  void Discard(void* begin, size_t bytes) override;
  uint64_t ResidentBytes() override;
  const uint64_t* AllocationCounter() override;
  void ReleaseFreedPages() override;
  KernelMemory ReadKernelMemory() override;
  Limit ReadLimit() override;

 protected:
  ~RealAllocator() = default;
};

}  // namespace norn::server
