#include "scenarios/spec/steps.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace norn::scenarios {
namespace {

TEST(ScriptSteps, ReadBackAsTheyAreWritten) {
  for (const char* const line :
       {"1200ms kill 3 400ms", "0s cut 0 1 5us", "2s send 1 CLUSTER FORGET $id(2)",
        "1s shutdown 0 1s NOSAVE NOW", "1s set-all 0 2s maxmemory 1", "3s forget 2"}) {
    const absl::StatusOr<ScriptStep> step = ParseStep(line);
    ASSERT_TRUE(step.ok()) << step.status();
    EXPECT_EQ(StepText(*step), line);
  }
  EXPECT_EQ(*ParseStep(" 1.5s  block 2 0 20ms"), (ScriptStep{.at = Duration::Millis(1500),
                                                             .act = Act::kBlock,
                                                             .node = 2,
                                                             .lasts = Duration::Millis(20)}));
}

TEST(ScriptSteps, SayWhatIsExpected) {
  const auto error = [](const char* line) {
    return std::string(ParseStep(line).status().message());
  };
  EXPECT_THAT(error(""), ::testing::HasSubstr("one of kill NODE LASTS, power"));
  EXPECT_THAT(error("1s melt 0"), ::testing::HasSubstr("one of kill NODE LASTS, power"));
  for (const char* const line :
       {"1s kill 0", "soon kill 0 1s", "1s kill -1 1s", "1s kill 0 1s x"}) {
    EXPECT_THAT(error(line), ::testing::EndsWith("expected TIME kill NODE LASTS"));
  }
  EXPECT_THAT(error("1s pause 0 2m"), ::testing::EndsWith("for at most 60s"));
}

}  // namespace
}  // namespace norn::scenarios
