#include "engine/config/durability.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <string_view>
#include <vector>

#include "engine/config/file.h"
#include "engine/config/rewrite.h"

namespace norn::config {
namespace {

using testing::HasSubstr;
using testing::Not;

Config RunningWith(const std::string& text) {
  CommandLine command_line;
  command_line.file = "/norn.conf";
  const FileAccess files{[&](const std::string&) -> absl::StatusOr<std::string> { return text; },
                         [](const std::string&) { return std::vector<std::string>(); }, "/work"};
  Config config = Load(command_line, "", files).value();
  config.options.has_started = true;
  return config;
}

Config AfterSet(const Config& config, std::string_view name, std::string_view value) {
  return Set(config, std::vector{name, value}, {}).value().after;
}

TEST(Durability, DefaultsFollowFromOtherOptions) {
  struct Case {
    std::string text;
    bool appendonly;
    int64_t target;
  };
  const std::vector<Case> cases = {
      {"", true, 1},
      {"save 3600 1 300 100 60 10000", true, 1},
      {"maxmemory-policy volatile-lru", true, 1},
      {"save 900 1", false, 1},
      {"dbfilename other.rdb", false, 1},
      {"stop-writes-on-bgsave-error no", false, 1},
      {"appendonly no", false, 1},
      {"save \"\"", false, 0},
      {"maxmemory-policy allkeys-lru", false, 0},
      {"save \"\"\nappendonly yes", true, 1},
      {"save \"\"\ntarget-sync-replicas 2", false, 2},
      {"save \"\"\nmin-sync-replicas 1", false, 1},
      {"target-sync-replicas 0", true, 0},
      {"cluster-replica-validity-factor 0", true, 0},
      {"cluster-enabled no", true, 0},
  };
  for (const Case& one : cases) {
    const Options options = RunningWith("cluster-enabled yes\n" + one.text + "\n").options;
    EXPECT_EQ(options.appendonly, one.appendonly) << one.text;
    EXPECT_EQ(options.target_sync_replicas, one.target) << one.text;
  }
}

TEST(Durability, OtherOptionsChangeNoDefaultOfARunningServerNorOfItsNextStart) {
  const Config config = AfterSet(RunningWith("cluster-enabled yes\n"), "save", "");
  EXPECT_TRUE(config.options.appendonly);
  EXPECT_EQ(config.options.target_sync_replicas, 1);

  const Options next = RunningWith(Rewrite("cluster-enabled yes\n", config)).options;
  EXPECT_TRUE(next.appendonly);
  EXPECT_EQ(next.target_sync_replicas, 1);
}

TEST(Durability, ARewriteLeavesDefaultsUnset) {
  const std::string text = Rewrite("", RunningWith("cluster-enabled yes\n"));
  EXPECT_THAT(text, Not(HasSubstr("appendonly")));
  EXPECT_THAT(text, Not(HasSubstr("target-sync-replicas")));
}

TEST(Durability, ARewriteKeepsTheValueOfAnOperator) {
  const Config config = AfterSet(RunningWith(""), "appendonly", "no");
  EXPECT_FALSE(RunningWith(Rewrite("", config)).options.appendonly);
}

TEST(Durability, TheLogNamesTheOptionThatLeavesADefaultOff) {
  const Options cache = RunningWith("cluster-enabled yes\nmaxmemory-policy allkeys-lfu\n").options;
  EXPECT_THAT(DescribeCrashLoss(cache), HasSubstr("the value of maxmemory-policy"));
  EXPECT_THAT(DescribeFailoverLoss(cache), HasSubstr("the value of maxmemory-policy"));
  EXPECT_THAT(DescribeCrashLoss(RunningWith("appendonly no\n").options),
              HasSubstr("since the last snapshot: appendonly is set so"));
}

}  // namespace
}  // namespace norn::config
