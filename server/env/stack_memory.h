#pragma once
// Stacks of fibers as memory of the process, and how many clients there is room for.
//
// A connection is a fiber, its stack 64 KiB of address space above a guard page. What guards cost: engine/fiber/guard_page.h.

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "engine/fiber/stack_pool.h"

namespace norn::server {

// Of one executor; its memory stays mapped until the process ends, so that holes never add mappings.
class StackMemory : public StackSource {
 public:
  char* Take(size_t bytes) override;
  void Give(char* lowest, size_t bytes) override;

 private:
  std::vector<char*> free_;
};

struct StackLimits {
  size_t stack_bytes = 0;
  size_t mappings_per_stack = 0;
  uint64_t mappings_max = 0;                // vm.max_map_count
  uint64_t address_bytes_max = UINT64_MAX;  // ulimit -v
};

// As this process has them now.
StackLimits ReadStackLimits(size_t stack_bytes);

struct StackRoom {
  uint64_t clients = 0;
  std::string limit;  // that is in the way of more: "vm.max_map_count (65530)"
};

// Leaves mappings and addresses for the data and for clients that need a second fiber, because they read slowly.
StackRoom RoomForStacks(const StackLimits& limits);

}  // namespace norn::server
