#include "engine/config/node_timeout.h"

#include <gtest/gtest.h>

#include <string_view>
#include <vector>

#include "engine/config/config.h"
#include "engine/config/rewrite.h"

namespace norn::config {
namespace {

Config SingleShardConfig() {
  Config config;
  config.options.cluster_enabled = config.options.cluster_single_shard = true;
  Settle(config.options);
  return config;
}

Change SetPair(const Config& config, std::string_view name, std::string_view value) {
  return Set(config, std::vector{name, value}, {}).value();
}

bool RewritesNodeTimeout(const Config& config) {
  return RewriteLines(*FindOption("cluster-node-timeout"), config.options).at(0).force;
}

TEST(NodeTimeout, IsShortOnlyWhereNornFormsTheDeployment) {
  EXPECT_EQ(Defaults().cluster_node_timeout, 15000);
  const Config single = SingleShardConfig();
  EXPECT_EQ(single.options.cluster_node_timeout, 2000);
  EXPECT_EQ(LongNodeTimeout(single.options), Duration::Seconds(15));
  EXPECT_FALSE(RewritesNodeTimeout(single));

  const Config elastic = SetPair(Config(), "elastic-shards", "1..4").after;
  EXPECT_EQ(elastic.options.cluster_node_timeout, 2000);
  EXPECT_EQ(SetPair(elastic, "elastic-shards", "").after.options.cluster_node_timeout, 15000);
}

TEST(NodeTimeout, AValueThatIsSetStaysEvenIfItEqualsADefault) {
  for (const int64_t ms : {0, 2000, 15000}) {
    const Change change = SetPair(SingleShardConfig(), "cluster-node-timeout", std::to_string(ms));
    EXPECT_EQ(change.after.options.cluster_node_timeout, ms);
    EXPECT_FALSE(HasShortNodeTimeout(change.after.options));
    EXPECT_EQ(LongNodeTimeout(change.after.options), Duration::Millis(ms));
    EXPECT_EQ(change.effects.at(0).effect, Effect::kCluster);
    EXPECT_TRUE(RewritesNodeTimeout(change.after));
  }
}

}  // namespace
}  // namespace norn::config
