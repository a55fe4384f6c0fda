#include "scenarios/tools/explore/settings.h"
#include <gtest/gtest.h>
#include <set>
#include <string>

namespace norn::scenarios {
namespace {

TEST(ApplySettings, SetsKeysOptionsAndExceptions) {
  Scenario scenario;
  Prng prng(1);
  ApplySettings(
      "cluster.shards=2..3 duration=1500ms save=9~9 save=1~1 hz= replica.maxmemory=1mb "
      "except.short_pause=a~reason",
      prng, &scenario);
  EXPECT_EQ(scenario.cluster.shards, (Range{2, 3}));
  EXPECT_EQ(scenario.duration_ns, 1'500'000'000);
  ASSERT_EQ(scenario.node.options.size(), 1U);
  EXPECT_EQ(scenario.node.options[0].values.at(0), "1 1");
  EXPECT_EQ(scenario.node.replica_options.at(0).name, "maxmemory");
  EXPECT_EQ(scenario.except.at(0).reason, "a reason");
}

TEST(ApplySettings, DrawsOneGroupAndOneValue) {
  std::set<std::string> drawn;
  Prng prng(1);
  for (int i = 0; i < 50; ++i) {
    Scenario scenario;
    ApplySettings("hz=1|2 ; timeout=3", prng, &scenario);
    ASSERT_EQ(scenario.node.options.size(), 1U);
    drawn.insert(scenario.node.options[0].values[0]);
  }
  EXPECT_EQ(drawn, (std::set<std::string>{"1", "2", "3"}));
}

}  // namespace

}  // namespace norn::scenarios
