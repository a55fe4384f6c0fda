#include "engine/exec/memory/memory_budget.h"

#include <gtest/gtest.h>

#include <utility>
#include <vector>

#include "engine/command/fake_node.h"
#include "engine/command/one_executor_env.h"
#include "engine/exec/memory/effect_reservation.h"

namespace norn {
namespace {

// Two executors of a full node, whose data may grow by 10 MB more.
class GrowthOfTwoExecutors : public ::testing::Test {
 protected:
  static constexpr uint64_t kMegabyte = 1 << 20;

  class PostingEnv : public OneExecutorEnv, private env::Entropy {
   public:
    env::Entropy& entropy() override { return *this; }
    void RunPosted() {
      for (env::Task* task : std::exchange(posted_, {})) task->run(task);
    }

   private:
    uint64_t Next() override { return 4; }
    void Post(size_t /*to*/, env::Task* task) override { posted_.push_back(task); }

    std::vector<env::Task*> posted_;
  };

  GrowthOfTwoExecutors() {
    second_.memory = first_.memory;
    for (ExecutorState* state : {&first_, &second_}) {
      state->config.options.maxmemory = 100 * kMegabyte;
      state->budget.budget_bytes = 40 * kMegabyte;
    }
    first_.memory->Count(env_.executor(), data_, 100 * kMegabyte);
  }
  ~GrowthOfTwoExecutors() override { env_.RunPosted(); }

  PostingEnv env_;
  FakeNode node_;
  ExecutorState first_{env_, node_, 0, {}, nullptr, nullptr, {.hash_seed = 1, .shard_count = 1}};
  ExecutorState second_{env_, node_, 0, {}, nullptr, nullptr, {.hash_seed = 1, .shard_count = 1}};
  MemoryShare data_;
};

TEST_F(GrowthOfTwoExecutors, SharesOneMarginUntilTheCommandEnds) {
  EXPECT_TRUE(BudgetAllowsGrowth(first_, 4 * kMegabyte));
  EXPECT_TRUE(BudgetAllowsGrowth(first_, 6 * kMegabyte)) << "it replaces the first reservation";
  EXPECT_FALSE(BudgetAllowsGrowth(second_, 6 * kMegabyte));
  EXPECT_TRUE(BudgetAllowsGrowth(second_, 4 * kMegabyte));
  EXPECT_TRUE(BudgetAllowsGrowth(second_, 1)) << "a script's small write ignores reservations";
  env_.RunPosted();
  EXPECT_TRUE(BudgetAllowsGrowth(second_, 10 * kMegabyte));
}

TEST_F(GrowthOfTwoExecutors, IsReleasedByARefusal) {
  for (const uint64_t refused : {7 * kMegabyte, 11 * kMegabyte}) {
    EXPECT_TRUE(BudgetAllowsGrowth(first_, 5 * kMegabyte));
    EXPECT_TRUE(BudgetAllowsGrowth(second_, 5 * kMegabyte));
    EXPECT_FALSE(BudgetAllowsGrowth(first_, refused));
    EXPECT_TRUE(BudgetAllowsGrowth(second_, 10 * kMegabyte));
    env_.RunPosted();
  }
}

using EffectsOfTwoExecutors = GrowthOfTwoExecutors;

TEST_F(EffectsOfTwoExecutors, CountForLargeScriptsUnlessSuspended) {
  EffectReservation first(first_);
  EffectReservation second(second_);
  EXPECT_TRUE(second.GrowTo(4 * kMegabyte));
  EXPECT_FALSE(first.GrowTo(1000));
  EXPECT_EQ(first.CopyBytes(), 3000U) << "a small script is not charged for others";
  EXPECT_TRUE(first.GrowTo(kMegabyte));
  EXPECT_EQ(first.CopyBytes(), 15 * kMegabyte);
  second.SetSuspended(true);
  EXPECT_EQ(first.CopyBytes(), 3 * kMegabyte);
  second.SetSuspended(false);
  EXPECT_EQ(first.CopyBytes(), 15 * kMegabyte);
  second.ReleaseAfterJournal();
  env_.RunPosted();
  EXPECT_EQ(first.CopyBytes(), 3 * kMegabyte);
}

TEST_F(EffectsOfTwoExecutors, EndWithTheirReservation) {
  {
    EffectReservation suspended(first_);
    EXPECT_TRUE(suspended.GrowTo(kMegabyte));
    suspended.SetSuspended(true);
  }
  EXPECT_EQ(first_.memory->buffers().effects.AtRest(), 0U);
  EXPECT_EQ(first_.memory->buffers().suspended_effects.AtRest(), 0U);
}

}  // namespace
}  // namespace norn
