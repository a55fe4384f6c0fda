#include "engine/tier/capacity.h"

#include <gtest/gtest.h>

namespace norn::tier {
namespace {

constexpr uint64_t kMemory = 1000;

// A node whose memory is 95% full, nearly all of it with movable values.
Usage FullMemory(uint64_t size_bytes, uint64_t cold_bytes, uint64_t movable_record_bytes) {
  return {.maxmemory = kMemory,
          .memory_bytes_max = kMemory,
          .size_bytes = size_bytes,
          .memory_bytes = 950,
          .movable_bytes = 900,
          .movable_record_bytes = movable_record_bytes,
          .cold_bytes = cold_bytes};
}

TEST(CapacityTest, ALargeFileIsFullAtSeventyPercent) {
  EXPECT_DOUBLE_EQ(FillOf(FullMemory(100'000, 35'000, 900)), 0.5);
  EXPECT_DOUBLE_EQ(FillOf(FullMemory(100'000, 70'000, 900)), 1);
}

TEST(CapacityTest, TheRecordsOfValuesInMemoryCountAsIfTheyWereCold) {
  EXPECT_DOUBLE_EQ(FillOf(FullMemory(5000, 3100, 900)), 1);
  EXPECT_DOUBLE_EQ(FillOf(FullMemory(5000, 400, 3600)), 1);
}

TEST(CapacityTest, DeletingTheValuesInMemoryDoesNotHideThatTheFileIsTooSmall) {
  Usage usage = FullMemory(5000, 3000, 1000);
  usage.memory_bytes = 300;
  usage.movable_bytes = 250;
  EXPECT_GE(FillOf(usage), 1);
}

TEST(CapacityTest, DataThatFitsTheMemoryNeedsNoFile) {
  EXPECT_LT(FillOf(FullMemory(100, 0, 5000)), 1);
  EXPECT_EQ(DataCapacity(kMemory, 100), kMemory);
}

TEST(CapacityTest, WhatCannotLeaveFillsSeventyPercentUnlessLittleElseIsStored) {
  Usage usage = FullMemory(100'000, 1000, 250);
  usage.movable_bytes = 250;
  EXPECT_DOUBLE_EQ(FillOf(usage), 1);
  usage.cold_bytes = usage.movable_bytes = usage.movable_record_bytes = 0;
  EXPECT_DOUBLE_EQ(FillOf(usage), 0.95);
}

TEST(CapacityTest, AFileWithoutAFreePageIsFullUntilRecordsAreDeleted) {
  Usage usage = FullMemory(100'000, 50'000, 900);
  usage.out_of_pages_bytes = 49'000;
  EXPECT_GE(FillOf(usage), 1);
  usage.cold_bytes = 48'000;
  EXPECT_LT(FillOf(usage), 1);
}

}  // namespace
}  // namespace norn::tier
