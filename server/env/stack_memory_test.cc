#include "server/env/stack_memory.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstring>
#include <fstream>
#include <string>

namespace norn::server {
namespace {

using ::testing::HasSubstr;

constexpr size_t kStackBytes = 64 * 1024;

size_t MappingsOfThisProcess() {
  std::ifstream maps("/proc/self/maps");
  size_t count = 0;
  for (std::string line; std::getline(maps, line);) ++count;
  return count;
}

TEST(StackMemory, TakesNoMoreMappingsThanItSays) {
  constexpr size_t kStacks = 1000;
  const StackLimits limits = ReadStackLimits(kStackBytes);
  StackMemory memory;
  const size_t before = MappingsOfThisProcess();
  for (size_t i = 0; i < kStacks; ++i) std::memset(memory.Take(kStackBytes), 1, 4096);
  constexpr size_t kOthers =
      kStacks / 4;  // the heap's, and those that a sanitizer keeps beside them
  EXPECT_LE(MappingsOfThisProcess(), before + kStacks * limits.mappings_per_stack + kOthers);
}

TEST(StackMemory, GivesBackPagesAndReusesAddresses) {
  StackMemory memory;
  char* const stack = memory.Take(kStackBytes);
  stack[100] = 'x';
  memory.Give(stack, kStackBytes);
  EXPECT_EQ(memory.Take(kStackBytes), stack);
  EXPECT_EQ(stack[100], 0);
}

TEST(StackMemoryDeathTest, AnOverflowHitsTheGuard) {
  StackMemory memory;
  char* const stack = memory.Take(kStackBytes);
  EXPECT_DEATH(*static_cast<volatile char*>(stack - 1) = 1, "");
}

TEST(RoomForStacks, IsBoundByMappingsOrAddresses) {
  StackLimits limits{.stack_bytes = kStackBytes, .mappings_per_stack = 2, .mappings_max = 65530};
  EXPECT_EQ(RoomForStacks(limits).clients, 24573u);
  EXPECT_THAT(RoomForStacks(limits).limit, HasSubstr("vm.max_map_count (65530)"));
  limits.address_bytes_max = uint64_t{1} << 30;
  EXPECT_LT(RoomForStacks(limits).clients, 8192u);
  EXPECT_THAT(RoomForStacks(limits).limit, HasSubstr("ulimit -v"));
  limits = {.stack_bytes = kStackBytes, .mappings_per_stack = 0, .mappings_max = 65530};
  EXPECT_GT(RoomForStacks(limits).clients, 100000u);
}

}  // namespace
}  // namespace norn::server
