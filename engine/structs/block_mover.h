#pragma once
// What a container is given to move its blocks out of sparse pages. It asks the allocator, and counts the work.
//
// A container's MoveSome takes one bounded step from a cursor, and returns whether it has reached the end. The container may change
// in any way between two steps, and a cursor may be another container's: blocks are then skipped or asked about twice.

#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <cstring>
#include <iterator>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "engine/base/check.h"
#include "engine/env/allocator.h"

namespace norn {

// Positions whose meaning is the container's. All begin at 0.
class MoveCursor {
 public:
  // The reference dies with the next call.
  uint64_t& operator[](size_t index) {
    if (index >= positions_.size()) positions_.resize(index + 1);
    return positions_[index];
  }
  void Reset() { positions_.clear(); }

 private:
  absl::InlinedVector<uint64_t, 4> positions_;
};

class BlockMover {
 public:
  // Larger blocks have pages of their own.
  static constexpr size_t kBlockBytesMax = 16 * 1024;

  explicit BlockMover(env::Allocator& allocator) : allocator_(allocator) {}

  env::Allocator& allocator() { return allocator_; }

  // Returns whether the caller is to move this block of malloc or new.
  bool Wants(const void* block, size_t bytes) {
    return Count(bytes <= kBlockBytesMax && allocator_.ShouldMove(block), bytes);
  }
  bool WantsCell(bool pool_says, size_t bytes) {
    return Count(allocator_.ShouldMoveCell(pool_says), bytes);
  }
  // Returns where the `bytes` of this block of malloc are from now on.
  template <typename T>
  T* Move(T* block, size_t bytes) {
    if (!Wants(block, bytes)) return block;
    void* const moved = std::malloc(bytes);
    CHECK(moved != nullptr);
    std::memcpy(moved, static_cast<const void*>(block), bytes);
    std::free(block);
    return static_cast<T*>(moved);
  }
  // Keeps the capacity.
  template <typename T>
  void Move(std::vector<T>& items) {
    if (items.empty() || !Wants(items.data(), items.capacity() * sizeof(T))) return;
    std::vector<T> moved;
    moved.reserve(items.capacity());
    std::move(items.begin(), items.end(), std::back_inserter(moved));
    items.swap(moved);
  }
  // Counts work that asked nothing.
  void NoteCopy(size_t bytes) { work_ += 1 + bytes / kBytesPerWork; }

  uint64_t hits() const { return hits_; }
  uint64_t misses() const { return misses_; }
  // About one for each block.
  uint64_t work() const { return work_; }

 private:
  static constexpr size_t kBytesPerWork = 256;

  bool Count(bool moves, size_t bytes) {
    ++(moves ? hits_ : misses_);
    NoteCopy(moves ? bytes : 0);
    return moves;
  }

  env::Allocator& allocator_;
  uint64_t hits_ = 0;
  uint64_t misses_ = 0;
  uint64_t work_ = 0;
};

}  // namespace norn
