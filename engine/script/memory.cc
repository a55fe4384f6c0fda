#include "engine/script/memory.h"

#include <sys/mman.h>

#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <cstring>
#include <new>
#include <utility>

#include "engine/fiber/sanitizer.h"

#ifdef NORN_ASAN
#include <sanitizer/lsan_interface.h>
#endif

namespace norn::script {
namespace {

// What only an arena points to is no leak.
void BeginSearch([[maybe_unused]] const char* arena, [[maybe_unused]] size_t bytes) {
#ifdef NORN_ASAN
  __lsan_register_root_region(arena, bytes);
#endif
}
void EndSearch([[maybe_unused]] const char* arena, [[maybe_unused]] size_t bytes) {
#ifdef NORN_ASAN
  __lsan_unregister_root_region(arena, bytes);
#endif
}

constexpr size_t kArenaAlignment = size_t{1} << 32;
constexpr size_t kFirstArenaBytes = size_t{256} << 10;
constexpr size_t kArenaBytesMax = size_t{256} << 20;
constexpr size_t kArenaGrowth = 8;

// Asks for one aligned address after the other, downwards from where the kernel would put the arena. Needs no more addresses than the
// arena has. Null when there is no room.
char* ProbeForArena(size_t bytes) {
  constexpr int kProbesMax = 8192;
  uintptr_t hint = 0;
  for (int probe = 0; probe < kProbesMax; ++probe) {
    // NOLINTNEXTLINE(performance-no-int-to-ptr)
    void* const found = mmap(reinterpret_cast<void*>(hint), bytes, PROT_READ | PROT_WRITE,
                             MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    if (found == MAP_FAILED) return nullptr;
    const auto address = reinterpret_cast<uintptr_t>(found);
    if (address % kArenaAlignment == 0) {
      BeginSearch(static_cast<char*>(found), bytes);
      return static_cast<char*>(found);
    }
    munmap(found, bytes);
    hint = hint == 0 ? address - address % kArenaAlignment : hint - kArenaAlignment;
    if (hint == 0) break;
  }
  return nullptr;
}

// Null when there is no room. An aligned allocation would do the same, but keep the addresses that it skips: those count for
// `ulimit -v` and strict overcommit, and AddressSanitizer writes shadow bytes for all of them.
char* MapArena(size_t bytes) {
  const size_t reserved = bytes + kArenaAlignment;
  void* const found =
      mmap(nullptr, reserved, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
  if (found == MAP_FAILED) return ProbeForArena(bytes);
  char* const first = static_cast<char*>(found);
  const size_t skipped = -reinterpret_cast<uintptr_t>(first) % kArenaAlignment;
  char* const arena = first + skipped;
  if (skipped > 0) munmap(first, skipped);
  if (skipped < kArenaAlignment) munmap(arena + bytes, kArenaAlignment - skipped);
  if (mprotect(arena, bytes, PROT_READ | PROT_WRITE) == 0) {
    BeginSearch(arena, bytes);
    return arena;
  }
  munmap(arena, bytes);
  return nullptr;
}

}  // namespace

Memory::Memory(size_t bytes_max) : bytes_max_(bytes_max), next_arena_bytes_(kFirstArenaBytes) {}

Memory::~Memory() {
  for (const Arena& arena : arenas_) {
    EndSearch(arena.first, arena.bytes);
    munmap(arena.first, arena.bytes);
  }
}

void* Memory::Reallocate(void* block, size_t old_bytes, size_t new_bytes) {
  if (block == nullptr) old_bytes = 0;  // Lua says then what it is for
  if (new_bytes == 0) {
    if (block != nullptr) Free(block, old_bytes);
    bytes_ -= old_bytes;
    return nullptr;
  }
  if (new_bytes > old_bytes && new_bytes - old_bytes > bytes_left()) return nullptr;
  void* moved = block == nullptr ? Allocate(new_bytes) : Move(block, old_bytes, new_bytes);
  if (moved == nullptr) {
    if (new_bytes > old_bytes) return nullptr;
    moved = block;
  }
  bytes_ += new_bytes - old_bytes;
  return moved;
}

void* Memory::Move(void* block, size_t old_bytes, size_t new_bytes) {
  const bool was_small = old_bytes <= kSmallBytesMax;
  const bool is_small = new_bytes <= kSmallBytesMax;
  if (!was_small && !is_small) return std::realloc(block, new_bytes);
  if (was_small && is_small && ClassOf(old_bytes) == ClassOf(new_bytes)) return block;
  void* const moved = Allocate(new_bytes);
  if (moved == nullptr) return nullptr;
  std::memcpy(moved, block, std::min(old_bytes, new_bytes));
  Free(block, old_bytes);
  return moved;
}

void* Memory::FromArena(size_t size_class) {
  const size_t bytes = size_class * kUnitBytes;
  if (static_cast<size_t>(arena_end_ - arena_at_) < bytes) {
    const size_t arena_bytes = next_arena_bytes_;
    char* const arena = MapArena(arena_bytes);
    if (arena == nullptr) return nullptr;
    arenas_.push_back({arena, arena_bytes});
    next_arena_bytes_ = std::min(arena_bytes * kArenaGrowth, kArenaBytesMax);
    arena_at_ = arena;
    arena_end_ = arena_at_ + arena_bytes;
  }
  arena_bytes_ += bytes;
  return std::exchange(arena_at_, arena_at_ + bytes);
}

}  // namespace norn::script
