#include "engine/node/balance_plan.h"

#include <gtest/gtest.h>

#include <vector>

#include "engine/base/prng.h"

namespace norn {
namespace {

std::vector<ExecutorLoad> SteadyLoads(std::initializer_list<uint32_t> permille) {
  std::vector<ExecutorLoad> loads;
  for (const uint32_t load : permille) loads.push_back({load, load, load > 0});
  return loads;
}

TEST(BalancePlan, LightLoadGathersOnTheFirstExecutor) {
  const auto loads = SteadyLoads({200, 200, 200, 200});
  EXPECT_EQ(PlanMoves(loads, 0).share, 0U);
  for (const uint32_t self : {1U, 2U, 3U}) {
    EXPECT_EQ(PlanMoves(loads, self).to, 0U);
    EXPECT_EQ(PlanMoves(loads, self).share, kPermille);
  }
}

TEST(BalancePlan, LoadThatNeedsTwoExecutorsKeepsThem) {
  EXPECT_EQ(PlanMoves(SteadyLoads({520, 520}), 1).share, 0U);
  std::vector<ExecutorLoad> tried = SteadyLoads({450, 450});
  EXPECT_EQ(PlanMoves(tried, 1).share, kPermille);
  tried[0].wary = true;
  EXPECT_EQ(PlanMoves(tried, 1).share, 0U);
  std::vector<ExecutorLoad> after_burst = SteadyLoads({100, 100});
  after_burst[1].recent = 950;
  EXPECT_EQ(PlanMoves(after_burst, 1).share, 0U);
}

TEST(BalancePlan, AnOverloadedExecutorSharesWithTheLeastLoaded) {
  const auto loads = SteadyLoads({1000, 500, 0, 1000});
  EXPECT_EQ(PlanMoves(loads, 0).to, 2U);
  EXPECT_EQ(PlanMoves(loads, 0).share, 500U);
  EXPECT_EQ(PlanMoves(loads, 3).to, 1U);
  EXPECT_EQ(PlanMoves(loads, 3).share, 250U);
  EXPECT_EQ(PlanMoves(SteadyLoads({1000, 850}), 0).share, 0U);
}

TEST(BalancePlan, ANewConnectionStaysOnTheFirstExecutorWhileThatHasRoom) {
  EXPECT_EQ(PlanPlacement(SteadyLoads({0, 100, 0})), 0U);
  EXPECT_EQ(PlanPlacement(SteadyLoads({kPlacementLoadMax - 1, 0, 0})), 0U);
  EXPECT_EQ(PlanPlacement(SteadyLoads({kPlacementLoadMax, 0, 0})), 1U);
  EXPECT_EQ(PlanPlacement(SteadyLoads({1000})), 0U);
}

TEST(BalancePlan, ANewConnectionPrefersAnExecutorThatIsAwake) {
  EXPECT_EQ(PlanPlacement(SteadyLoads({800, 0, 600, 100})), 2U);
  EXPECT_EQ(PlanPlacement(SteadyLoads({800, 750, 0, 0})), 2U);
}

TEST(BalancePlan, ANewConnectionTakesTheLeastLoadedExecutorIfNoneHasRoom) {
  EXPECT_EQ(PlanPlacement(SteadyLoads({900, 950, 750, 800})), 2U);
}

TEST(BalancePlan, PlacementCountsRecentAndExpectedLoad) {
  std::vector<ExecutorLoad> loads = SteadyLoads({100, 0, 0});
  loads[0].recent = 800;
  EXPECT_EQ(PlanPlacement(loads), 1U);
  std::vector<ExecutorLoad> burst(4);
  for (int i = 0; i < 1000; ++i) burst[PlanPlacement(burst)].expected += 4;
  for (const ExecutorLoad& load : burst) EXPECT_EQ(load.expected, 1000U);
}

TEST(BalancePlan, ThePlansOfAllExecutorsFitTogether) {
  Prng prng(1);
  for (int round = 0; round < 2000; ++round) {
    std::vector<ExecutorLoad> loads(1 + prng.Below(12));
    for (ExecutorLoad& load : loads) {
      load.now = static_cast<uint32_t>(prng.Below(prng.OneIn(2) ? 300 : kPermille + 1));
      load.recent = load.now + static_cast<uint32_t>(prng.Below(50));
      load.steady = !prng.OneIn(4);
      load.wary = prng.OneIn(4);
    }
    std::vector<uint32_t> gathered(loads.size()), helped(loads.size());
    for (uint32_t self = 0; self < loads.size(); ++self) {
      const MovePlan plan = PlanMoves(loads, self);
      if (plan.share == 0) continue;
      ASSERT_NE(plan.to, self);
      if (plan.share < kPermille) {
        ASSERT_EQ(++helped[plan.to], 1U) << "P1";
        continue;
      }
      ASSERT_LT(plan.to, self) << "P2";
      ASSERT_EQ(PlanMoves(loads, plan.to).share, 0U) << "P2";
      gathered[plan.to] += loads[self].recent;
      ASSERT_LE(loads[plan.to].recent + gathered[plan.to], loads[plan.to].room()) << "P3";
    }
  }
}

}  // namespace
}  // namespace norn
