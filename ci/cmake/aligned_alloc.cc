// For a jemalloc that does not export aligned_alloc (libraries.cmake). Such blocks would come from glibc, and crash jemalloc's free.

#include <malloc.h>

#include <cstddef>

extern "C" void* aligned_alloc(size_t alignment, size_t bytes) noexcept {
  return memalign(alignment, bytes);
}
