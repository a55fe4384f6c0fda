#include "engine/config/budget_plan.h"

#include <gtest/gtest.h>

#include <string_view>
#include <vector>

#include "engine/config/config.h"
#include "engine/config/rewrite.h"

namespace norn::config {
namespace {

constexpr int64_t kMebibyte = 1 << 20;

Change SetInContainer(const Config& config, std::vector<std::string_view> pairs) {
  Config limited = config;
  limited.options.usable_memory_bytes = 1024 * kMebibyte;
  return Set(limited, pairs, {}).value();
}

bool RewriteAddsBacklog(const Config& config) {
  return RewriteLines(*FindOption("repl-backlog-size"), config.options).at(0).force;
}

TEST(BudgetPlan, TheBudgetIsHalfOfTheRoomAboveMaxmemory) {
  const Options options = SetInContainer({}, {"maxmemory", "75%"}).after.options;
  EXPECT_EQ(BufferBudget(options), uint64_t{128} << 20);
  EXPECT_TRUE(HasTightBudget(options));
  EXPECT_FALSE(HasTightBudget(SetInContainer({}, {"maxmemory", "100mb"}).after.options));
}

TEST(BudgetPlan, ThereIsNoneWithoutMaxmemoryWhereTheKernelDoesNotKill) {
  const Options options = SetInContainer({}, {"maxmemory", "0"}).after.options;
  EXPECT_EQ(BufferBudget(options), 0U);
  EXPECT_EQ(options.repl_backlog_size, 10 * kMebibyte);
}

TEST(BudgetPlan, AKnownLimitIsEnough) {
  Config config;
  config.options.has_kill_limit = true;
  const Options options = SetInContainer(config, {"maxmemory", "0"}).after.options;
  EXPECT_EQ(DataCapacity(options), uint64_t{928} << 20);
  EXPECT_EQ(options.maxmemory, 0U);
  EXPECT_EQ(options.repl_backlog_size, 10 * kMebibyte);
  EXPECT_FALSE(HasTightBudget(options));
  const auto capacity = [](std::string_view limit) {
    return DataCapacity(SetInContainer({}, {"memory-limit", limit}).after.options) >> 20;
  };
  EXPECT_EQ(capacity("128mb"), 96U);
  EXPECT_EQ(capacity("16gb"), 15U * 1024);
}

TEST(BudgetPlan, ASixteenthOfTheLimitIsKeptWhateverMaxmemorySays) {
  for (const std::string_view maxmemory : {"95%", "100%", "2gb"}) {
    const Options options = SetInContainer({}, {"maxmemory", maxmemory}).after.options;
    EXPECT_EQ(DataCapacity(options), uint64_t{960} << 20) << maxmemory;
    EXPECT_EQ(BufferBudget(options), uint64_t{32} << 20) << maxmemory;
  }
}

TEST(BudgetPlan, ALoadHasMoreRoomThanWritesHad) {
  const ProcessThresholds at = ThresholdsOf(SetInContainer({}, {"maxmemory", "75%"}).after.options);
  EXPECT_EQ((std::vector{at.target_bytes >> 20, at.high_bytes >> 20, at.max_bytes >> 20,
                         at.load_bytes >> 20}),
            (std::vector<uint64_t>{928, 960, 992, 1008}));
}

TEST(BudgetPlan, ProducersWaitEarlierWithManyThreads) {
  const Options options = SetInContainer({}, {"maxmemory", "75%"}).after.options;
  EXPECT_EQ(ThresholdsOf(options, 2).high_bytes, uint64_t{960} << 20);
  EXPECT_EQ(ThresholdsOf(options, 18).high_bytes, uint64_t{954} << 20);
  EXPECT_EQ(ThresholdsOf(options, 256).high_bytes, uint64_t{928} << 20);
  EXPECT_EQ(ThresholdsOf(options, 256).max_bytes, uint64_t{992} << 20);
}

TEST(BudgetPlan, TheOptionTakesThePlaceOfTheContainersLimit) {
  const Options options =
      SetInContainer({}, {"maxmemory", "75%", "memory-limit", "256mb"}).after.options;
  EXPECT_EQ(options.maxmemory, uint64_t{192} << 20);
  EXPECT_EQ(BufferBudget(options), uint64_t{32} << 20);
}

TEST(BudgetPlan, AnUnsetBacklogFollowsMaxmemoryAndIsNotRewritten) {
  const Change change = SetInContainer({}, {"maxmemory", "75%"});
  EXPECT_EQ(change.after.options.repl_backlog_size, 64 * kMebibyte);
  EXPECT_EQ(change.effects.back().effect, Effect::kReplBacklog);
  EXPECT_FALSE(RewriteAddsBacklog(change.after));
  EXPECT_EQ(SetInContainer(change.after, {"maxmemory", "0"}).after.options.repl_backlog_size,
            10 * kMebibyte);
}

TEST(BudgetPlan, ABacklogThatIsSetToItsDefaultStays) {
  const Config config = SetInContainer({}, {"repl-backlog-size", "10mb", "maxmemory", "75%"}).after;
  EXPECT_EQ(config.options.repl_backlog_size, 10 * kMebibyte);
  EXPECT_TRUE(RewriteAddsBacklog(config));
}

}  // namespace
}  // namespace norn::config
