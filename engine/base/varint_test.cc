#include "engine/base/varint.h"

#include <gtest/gtest.h>

#include <string>

namespace norn {
namespace {

std::string VarintOf(uint64_t value) {
  char bytes[kVarintBytesMax];
  return {bytes, PutVarint(value, bytes)};
}

TEST(Varint, HasTheBytesOfProtocolBuffers) {
  EXPECT_EQ(VarintOf(127), "\x7f");
  EXPECT_EQ(VarintOf(300), "\xac\x02");
  EXPECT_EQ(VarintOf(UINT64_MAX).size(), kVarintBytesMax);
  EXPECT_EQ(ZigZag(static_cast<uint64_t>(-2)), 3u);
}

TEST(Varint, ComesBackAtEveryLength) {
  for (unsigned bit = 0; bit < 64; ++bit) {
    for (const uint64_t value : {uint64_t{1} << bit, (uint64_t{1} << bit) - 1}) {
      const std::string bytes = VarintOf(value);
      const char* at = bytes.data();
      EXPECT_EQ(TakeVarint(at), value);
      EXPECT_EQ(at, bytes.data() + VarintBytes(value));
      EXPECT_EQ(UnZigZag(ZigZag(value)), value);
    }
  }
}

}  // namespace
}  // namespace norn
