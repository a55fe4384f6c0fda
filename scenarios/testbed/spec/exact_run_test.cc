#include "scenarios/testbed/spec/exact_run.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <string_view>

#include "scenarios/testbed/spec/scenario_file.h"

namespace norn::scenarios {
namespace {

// Returns why the parser refuses an exact run with that step, or "".
std::string RefusalOfExactRun(std::string_view step, std::string_view more = "", int replicas = 2) {
  const std::string text = fmt::format(
      "name = \"exact\"\nduration = \"1s\"\nchecks = \"all\"\n[cluster]\nshards = 1\nreplicas = "
      "{}\n"
      "[drill]\nwatchers = [\"guarantees\"]\nsteps = [\"{}\"]\n{}\n",
      replicas, step, more);
  return std::string(ParseScenario(text, "exact.toml").status().message());
}

TEST(ExactRun, TakesTheStepsThatAGuaranteeCovers) {
  for (const char* step : {"1s kill 0 1s", "1s term 1 1s", "1s send 1 CLUSTER FAILOVER"})
    EXPECT_EQ(RefusalOfExactRun(step), "") << step;
}

TEST(ExactRun, RefusesOtherSteps) {
  for (const char* step : {"1s isolate 0 1s", "1s kill 0 forever", "1s+2 kill 0 1s",
                           "1s send 1 CLUSTER FAILOVER FORCE", "1s send 0 FLUSHALL"})
    EXPECT_THAT(RefusalOfExactRun(step), testing::HasSubstr("no guarantee covers")) << step;
}

TEST(ExactRun, TakesAPowerFailureOnlyWithSynchronousReplication) {
  EXPECT_THAT(RefusalOfExactRun("1s power 0 1s"), testing::HasSubstr("no guarantee covers"));
  EXPECT_EQ(RefusalOfExactRun("1s power 0 1s", "[node.options]\ntarget-sync-replicas = 1"), "");
}

TEST(ExactRun, NeedsAQuorumThatSurvivesAndNoOtherFaults) {
  EXPECT_THAT(RefusalOfExactRun("1s kill 0 1s", "", 1), testing::HasSubstr("three nodes"));
  EXPECT_THAT(RefusalOfExactRun("1s kill 0 1s", "[faults.reset]\nevery = \"100ms\""),
              testing::HasSubstr("only from drill.steps"));
}

}  // namespace
}  // namespace norn::scenarios
