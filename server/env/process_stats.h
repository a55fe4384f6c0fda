#pragma once
// Env::Stats from the operating system and jemalloc.

#include "engine/env/env.h"

namespace norn::server {

// Allocator figures are zero in a build without jemalloc (sanitizers). Any thread.
env::ProcessStats ReadProcessStats();
// Returns the unused bytes in pages that hold a live allocation; 0 without jemalloc. Any thread.
uint64_t ReadAllocatorWaste();
// Returns the resident bytes that no file backs, which the kernel cannot reclaim; 0 without /proc. Any thread.
uint64_t ReadAnonymousBytes();

}  // namespace norn::server
