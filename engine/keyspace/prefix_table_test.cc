#include "engine/keyspace/prefix_table.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace norn {
namespace {

TEST(PrefixTable, APrefixEndsWithTheFirstColonOrWithinItsLimit) {
  PrefixTable table("");
  table.Add({0}, "shop:item:1", {1, 1, 100});
  table.Add({0}, "shop:cart:1", {1, 0, 50});
  table.Add({1}, "shop:item:1", {1, 0, 40});
  table.Add({0}, "plain", {1, 0, 30});
  table.Add({0}, std::string(70, 'x') + ":1", {1, 0, 20});
  EXPECT_EQ(table.Rows(), (std::vector<PrefixRow>{{{0}, "shop:", {2, 1, 150}},
                                                  {{1}, "shop:", {1, 0, 40}},
                                                  {{0}, "plain", {1, 0, 30}},
                                                  {{0}, std::string(64, 'x'), {1, 0, 20}}}));
}

TEST(PrefixTable, OnlyKeysUnderTheGivenPrefixCount) {
  PrefixTable table("shop:");
  table.Add({0}, "shop:item:1", {1, 0, 100});
  table.Add({0}, "session:1", {1, 0, 50});
  EXPECT_EQ(table.Rows(), (std::vector<PrefixRow>{{{0}, "item:", {1, 0, 100}}}));
  EXPECT_EQ(table.total(), (KeySums{1, 0, 100}));
}

TEST(PrefixTable, ALargePrefixIsNearlyExactAmongAnyNumberOfSmallOnes) {
  PrefixTable table("");
  for (int i = 0; i < 100'000; ++i) {
    table.Add({0}, std::to_string(i), {1, 0, 1000});
    if (i % 10 == 0) table.Add({0}, "queue:" + std::to_string(i), {1, 0, 100});
  }
  const std::vector<PrefixRow> rows = table.Rows();
  ASSERT_LE(rows.size(), PrefixTable::kRowsMax);
  EXPECT_EQ(rows.at(0).prefix, "queue:");
  EXPECT_LE(rows[0].sums.bytes, 1'000'000U);
  EXPECT_GE(rows[0].sums.bytes, 1'000'000 - table.total().bytes / 500);
  EXPECT_EQ(table.total().keys, 110'000U);
}

}  // namespace
}  // namespace norn
