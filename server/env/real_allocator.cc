#include "server/env/real_allocator.h"

#include <sys/mman.h>
#include <unistd.h>

#include <array>
#include <optional>

#include "server/env/container.h"
#include "server/env/event_loop.h"
#include "server/env/process_stats.h"

// Weak: null where the program was linked without jemalloc.
extern "C" {
__attribute__((weak)) int mallctlnametomib(const char* name, size_t* mib, size_t* mib_count);
__attribute__((weak)) int mallctlbymib(const size_t* mib, size_t mib_count, void* old_value,
                                       size_t* old_bytes, void* new_value, size_t new_bytes);
}

namespace norn::server {
namespace {

// A slab is sparse if more than one of so many regions is free.
constexpr size_t kSparsePart = 16;

// One of jemalloc's controls, whose name is looked up once.
class JemallocControl {
 public:
  explicit JemallocControl(const char* name)
      : known_(mallctlnametomib != nullptr && mallctlnametomib(name, mib_.data(), &count_) == 0) {}

  // Returns false if this jemalloc lacks or refuses it.
  bool Call(void* out, size_t out_bytes, void* in, size_t in_bytes) const {
    return known_ && mallctlbymib(mib_.data(), count_, out, out == nullptr ? nullptr : &out_bytes,
                                  in, in_bytes) == 0;
  }

 private:
  std::array<size_t, 4> mib_ = {};
  size_t count_ = mib_.size();
  const bool known_;
};

// What experimental.utilization.query answers, since jemalloc 5.2.1.
struct SlabUse {
  void* next_slab;  // where an allocation of this size goes
  size_t free_regions;
  size_t regions;
  size_t slab_bytes;
  size_t bin_free_regions;
  size_t bin_regions;
};

// The cache would hand out the block that was freed last, which lies in a sparse slab.
void SetThreadCache(bool enabled) {
  static const JemallocControl control("thread.tcache.enabled");
  control.Call(nullptr, 0, &enabled, sizeof(enabled));
}

// The thread's own arena, while it allocates from another.
thread_local std::optional<unsigned> own_arena;

void AllocateInOwnArena() {
  static const JemallocControl choose("thread.arena");
  if (own_arena) choose.Call(nullptr, 0, &*own_arena, sizeof(*own_arena));
  own_arena.reset();
}

}  // namespace

uint64_t RealAllocator::WastedBytes(uint64_t in_pools) { return in_pools + ReadAllocatorWaste(); }

void RealAllocator::BeginMoves() { SetThreadCache(false); }

void RealAllocator::EndMoves() {
  AllocateInOwnArena();
  SetThreadCache(true);
}

bool RealAllocator::ShouldMove(const void* block) {
  static const JemallocControl control("experimental.utilization.query");
  SlabUse use = {};
  if (!control.Call(&use, sizeof(use), static_cast<void*>(&block), sizeof(block))) return false;
  const uintptr_t offset =
      reinterpret_cast<uintptr_t>(block) - reinterpret_cast<uintptr_t>(use.next_slab);
  if (use.free_regions * kSparsePart <= use.regions || offset < use.slab_bytes) return false;
  AllocateBeside(block);
  return true;
}

// A copy in another arena would fill no hole beside `block`: the process would grow until a whole slab had moved.
void RealAllocator::AllocateBeside(const void* block) {
  static const JemallocControl lookup("arenas.lookup");
  static const JemallocControl choose("thread.arena");
  unsigned arena = 0;
  unsigned before = 0;
  if (!lookup.Call(&arena, sizeof(arena), static_cast<void*>(&block), sizeof(block))) return;
  if (choose.Call(&before, sizeof(before), &arena, sizeof(arena)) && !own_arena) own_arena = before;
}

// Without jemalloc this is a sanitizer's build, most of whose memory is the sanitizer's.
uint64_t RealAllocator::ResidentBytes() {
  return mallctlbymib == nullptr ? 0 : ReadAnonymousBytes();
}

const uint64_t* RealAllocator::AllocationCounter() {
  static const JemallocControl control("thread.allocatedp");
  uint64_t* counter = nullptr;
  control.Call(static_cast<void*>(&counter), sizeof(counter), nullptr, 0);
  return counter;
}

void RealAllocator::ReleaseFreedPages() {
  if (EventLoop* const loop = EventLoop::Current()) loop->fibers().FreeUnusedStacks();
  // A thread caches up to several megabytes of freed blocks, which keep their pages in use.
  static const JemallocControl flush("thread.tcache.flush");
  flush.Call(nullptr, 0, nullptr, 0);
  static const JemallocControl control("arena.4096.purge");  // MALLCTL_ARENAS_ALL
  control.Call(nullptr, 0, nullptr, 0);
}

env::Allocator::KernelMemory RealAllocator::ReadKernelMemory() { return ReadOwnKernelMemory(); }

env::Allocator::Limit RealAllocator::ReadLimit() { return ReadUsableMemory(); }

void RealAllocator::Discard(void* begin, size_t bytes) {
  static const auto page_bytes = static_cast<size_t>(sysconf(_SC_PAGESIZE));
  const size_t before = (page_bytes - reinterpret_cast<uintptr_t>(begin) % page_bytes) % page_bytes;
  if (bytes < before + page_bytes) return;
  madvise(static_cast<char*>(begin) + before, (bytes - before) / page_bytes * page_bytes,
          MADV_DONTNEED);
}

}  // namespace norn::server
