#include "engine/base/saturating_cast.h"

#include <gtest/gtest.h>

#include <cstdint>

namespace norn {
namespace {

TEST(SaturatingCast, RoundsTowardZeroWithinTheRange) {
  EXPECT_EQ(SaturatingCast<int64_t>(2.9), 2);
  EXPECT_EQ(SaturatingCast<int64_t>(-2.9), -2);
  EXPECT_EQ(SaturatingCast<uint32_t>(0x1p32 - 1.5), UINT32_MAX - 1);
  EXPECT_EQ(SaturatingCast<int64_t>(0x1p63 - 1024), INT64_MAX - 1023);
  EXPECT_EQ(SaturatingCast<uint64_t>(0x1p64 - 2048), UINT64_MAX - 2047);
}

TEST(SaturatingCast, ReturnsTheNearestLimitOutsideTheRange) {
  EXPECT_EQ(SaturatingCast<uint32_t>(-1), 0u);
  EXPECT_EQ(SaturatingCast<uint32_t>(0x1p32), UINT32_MAX);
  EXPECT_EQ(SaturatingCast<int64_t>(0x1p63), INT64_MAX);
  EXPECT_EQ(SaturatingCast<uint64_t>(0x1p64), UINT64_MAX);
  EXPECT_EQ(SaturatingCast<int64_t>(HUGE_VAL), INT64_MAX);
  EXPECT_EQ(SaturatingCast<int64_t>(-HUGE_VAL), INT64_MIN);
}

TEST(SaturatingCast, ReturnsZeroForNan) {
  EXPECT_EQ(SaturatingCast<int64_t>(std::nan("")), 0);
  EXPECT_EQ(SaturatingCast<uint32_t>(-std::nan("")), 0u);
}

}  // namespace
}  // namespace norn
