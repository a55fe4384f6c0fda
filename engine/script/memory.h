#pragma once
// The memory of one Lua state: counted, limited, and at addresses that are the same in every process as far as a script can tell.
//
// Lua 5.1 finds a table or function that is a key by the lower 32 bits of its address, and pairs() goes in that order. So whatever can
// be a key lies in arenas that begin at multiples of 4 GiB: there the lower half of an address depends on nothing but the calls
// before it. Only long strings and the insides of big tables come from elsewhere; those are never keys by address.

#include <algorithm>
#include <cstddef>
#include <cstdlib>
#include <new>
#include <utility>
#include <vector>

namespace norn::script {

class Memory {
 public:
  explicit Memory(size_t bytes_max);
  ~Memory();
  Memory(const Memory&) = delete;
  Memory& operator=(const Memory&) = delete;

  // As lua_Alloc does it (Lua 5.1 manual, lua_Alloc): null when the limit or the machine's memory is reached; never when it shrinks.
  void* Reallocate(void* block, size_t old_bytes, size_t new_bytes);

  size_t bytes() const { return bytes_; }
  size_t bytes_left() const { return bytes_max_ - std::min(bytes_, bytes_max_); }
  // What small blocks have taken at most. It goes back only with the whole state.
  size_t arena_bytes() const { return arena_bytes_; }

 private:
  static constexpr size_t kUnitBytes = 16;
  static constexpr size_t kSmallBytesMax = 1024;
  static size_t ClassOf(size_t bytes) { return (bytes + kUnitBytes - 1) / kUnitBytes; }

  struct FreeBlock {
    FreeBlock* next;
  };
  struct Arena {
    char* first;
    size_t bytes;
  };

  void* Move(void* block, size_t old_bytes, size_t new_bytes);
  void* Allocate(size_t bytes) {
    if (bytes > kSmallBytesMax) return std::malloc(bytes);
    FreeBlock*& first = free_[ClassOf(bytes)];
    if (first == nullptr) return FromArena(ClassOf(bytes));
    return std::exchange(first, first->next);
  }
  void Free(void* block, size_t bytes) {
    if (bytes > kSmallBytesMax) return std::free(block);
    FreeBlock*& first = free_[ClassOf(bytes)];
    first = new (block) FreeBlock{first};
  }
  void* FromArena(size_t size_class);

  const size_t bytes_max_;
  size_t bytes_ = 0;
  size_t arena_bytes_ = 0;
  FreeBlock* free_[kSmallBytesMax / kUnitBytes + 1] = {};
  char* arena_at_ = nullptr;
  char* arena_end_ = nullptr;
  size_t next_arena_bytes_;
  std::vector<Arena> arenas_;
};

}  // namespace norn::script
