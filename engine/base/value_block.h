#pragma once
// Allocates the blocks that hold stored values.

#include <cstddef>
#include <cstdlib>

#include "engine/base/check.h"

namespace norn {

// Returns a block to be freed with free. Requires a size class of the allocator (AllocationBytes).
//
// jemalloc begins a block of 16 KB or more at a random offset in its first page, so the block touches one page more than its size: up
// to a quarter. It does not if the block is page-aligned. That bypasses the thread's cache, so it is done only where a page matters.
inline void* AllocateValueBlock(size_t bytes) {
  constexpr size_t kPageBytes = 4096;
  const bool aligns = bytes >= 4 * kPageBytes && bytes <= 12 * kPageBytes;
  void* const block = aligns ? std::aligned_alloc(kPageBytes, bytes) : std::malloc(bytes);
  CHECK(block != nullptr);
  return block;
}

}  // namespace norn
