#include "server/env/stack_memory.h"

#include <fmt/format.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <unistd.h>

#include <fstream>
#include <new>

#include "engine/fiber/guard_page.h"

namespace norn::server {
namespace {

constexpr uint64_t kDefaultMappingsMax = 65530;
// One call for so many stacks.
constexpr size_t kStacksAtOnce = 16;

size_t PageBytes() {
  static const auto bytes = static_cast<size_t>(sysconf(_SC_PAGESIZE));
  return bytes;
}

}  // namespace

char* StackMemory::Take(size_t bytes) {
  const size_t step = bytes + PageBytes();
  if (free_.empty()) {
    size_t count = kStacksAtOnce;
    char* memory = MapStackMemory(count * step);
    if (memory == nullptr) memory = MapStackMemory((count = 1) * step);
    if (memory == nullptr) throw std::bad_alloc();
    for (size_t i = 0; i < count; ++i) {
      char* const guard = memory + i * step;
      if (GuardPage(guard)) free_.push_back(guard + PageBytes());
    }
    if (free_.empty()) throw std::bad_alloc();
  }
  char* const lowest = free_.back();
  free_.pop_back();
  return lowest;
}

void StackMemory::Give(char* lowest, size_t bytes) {
  madvise(lowest, bytes, MADV_DONTNEED);
  free_.push_back(lowest);
}

StackLimits ReadStackLimits(size_t stack_bytes) {
  StackLimits limits{.stack_bytes = stack_bytes,
                     .mappings_per_stack = HasFreeGuards() ? size_t{0} : size_t{2},
                     .mappings_max = kDefaultMappingsMax};
  std::ifstream("/proc/sys/vm/max_map_count") >> limits.mappings_max;
  rlimit address{};
  if (getrlimit(RLIMIT_AS, &address) == 0 && address.rlim_cur != RLIM_INFINITY) {
    limits.address_bytes_max = address.rlim_cur;
  }
  return limits;
}

StackRoom RoomForStacks(const StackLimits& limits) {
  StackRoom room{.clients = UINT64_MAX, .limit = ""};
  if (limits.mappings_per_stack > 0) {
    room.clients = limits.mappings_max / 4 * 3 / limits.mappings_per_stack;
    room.limit = fmt::format("vm.max_map_count ({})", limits.mappings_max);
  }
  if (limits.address_bytes_max == UINT64_MAX) return room;
  const uint64_t by_address = limits.address_bytes_max / 2 / (limits.stack_bytes + PageBytes());
  if (by_address >= room.clients) return room;
  return {.clients = by_address,
          .limit = fmt::format("'ulimit -v' ({} KiB)", limits.address_bytes_max / 1024)};
}

}  // namespace norn::server
