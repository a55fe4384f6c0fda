#include "engine/metrics/nameable_prefixes.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <string>

namespace norn {
namespace {

constexpr uint64_t kMebibyte = 1 << 20;

size_t CountNamed(const std::string& prefix, uint64_t bytes = kMebibyte,
                  uint64_t total_bytes = kMebibyte, size_t rows = 1) {
  PrefixReport report;
  report.total.bytes = total_bytes;
  report.rows.assign(rows, {.db = DbIndex{0}, .prefix = prefix, .sums = {.bytes = bytes}});
  return NameablePrefixes(report).size();
}

TEST(NameablePrefixes, OnlyAShortWordWithFewDigitsIsNamed) {
  for (const char* prefix : {"a:", "cache_v12:", "{Shop-A}:"})
    EXPECT_EQ(CountNamed(prefix), 1U) << prefix;
  for (const char* prefix : {"", ":", "schedule", "user123:", "1a2b3:", "alice@example.com:",
                             "a.b:", "a b:", "\xc3\xa4:"})
    EXPECT_EQ(CountNamed(prefix), 0U) << prefix;
  EXPECT_EQ(CountNamed(std::string(32, 'a') + ':'), 1U);
  EXPECT_EQ(CountNamed(std::string(33, 'a') + ':'), 0U);
}

TEST(NameablePrefixes, APrefixNeedsAMebibyteAndAHundredthOfTheData) {
  EXPECT_EQ(CountNamed("a:", kMebibyte - 1), 0U);
  EXPECT_EQ(CountNamed("a:", 2 * kMebibyte, 200 * kMebibyte), 1U);
  EXPECT_EQ(CountNamed("a:", 2 * kMebibyte, 201 * kMebibyte), 0U);
}

TEST(NameablePrefixes, AtMostSixteenAreNamed) {
  EXPECT_EQ(CountNamed("a:", kMebibyte, 20 * kMebibyte, 20), 16U);
}

}  // namespace
}  // namespace norn
