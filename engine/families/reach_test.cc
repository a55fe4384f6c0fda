#include "engine/families/reach.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "engine/command/table.h"
#include "engine/config/options.h"

namespace norn {
namespace {

std::string RefusalAtEndpoint(std::string_view name, bool in_group, bool single_shard = false) {
  config::Options options;
  options.cluster_single_shard = single_shard;
  return EndpointRefusal(*FindByFullName(name), options, in_group);
}

TEST(Reach, EveryCommandHasADecision) {
  for (uint32_t id = 0; id < CommandIdCount(); ++id) {
    EXPECT_NE(ReachOf(CommandById(id)), Reach::kUndecided)
        << CommandById(id).full_name << " needs a row in reach.cc";
  }
}

TEST(Reach, ACommandThatClusterClientsSendToAllIsNotAnsweredByOne) {
  for (uint32_t id = 0; id < CommandIdCount(); ++id) {
    const CommandSpec& spec = CommandById(id);
    if (spec.tips.find("request_policy:all_") == std::string_view::npos) continue;
    // Scripts are the same on all nodes.
    if (spec.full_name == "ping" || spec.full_name == "script|exists") continue;
    EXPECT_THAT(ReachOf(spec), ::testing::Not(::testing::AnyOf(Reach::kAnywhere, Reach::kPrimary)))
        << spec.full_name;
  }
}

TEST(Reach, ASplitCommandHasOneRangeOfKeys) {
  for (uint32_t id = 0; id < CommandIdCount(); ++id) {
    const CommandSpec& spec = CommandById(id);
    if (ReachOf(spec) != Reach::kSplit) continue;
    EXPECT_EQ(spec.key_spec_count, 1) << spec.full_name;
    EXPECT_EQ(spec.first_key, 1) << spec.full_name;
    EXPECT_LT(spec.last_key, 0) << spec.full_name;
  }
}

TEST(Reach, AGroupCoversAllKeysOnlyWithASingleShard) {
  for (const std::string_view name : {"dbsize", "keys", "scan", "flushall", "randomkey", "info"}) {
    EXPECT_EQ(RefusalAtEndpoint(name, /*in_group=*/false), "") << name;
    EXPECT_THAT(RefusalAtEndpoint(name, /*in_group=*/true), ::testing::HasSubstr("on one node"));
    EXPECT_EQ(RefusalAtEndpoint(name, /*in_group=*/true, /*single_shard=*/true), "") << name;
  }
}

TEST(Reach, ASingleShardSwapsDatabasesButDoesNotShutDown) {
  EXPECT_NE(RefusalAtEndpoint("swapdb", /*in_group=*/false), "");
  EXPECT_EQ(RefusalAtEndpoint("swapdb", /*in_group=*/false, /*single_shard=*/true), "");
  EXPECT_NE(RefusalAtEndpoint("shutdown", /*in_group=*/false, /*single_shard=*/true), "");
}

}  // namespace
}  // namespace norn
