#include "scenarios/testbed/spec/steps.h"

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
  EXPECT_THAT(error(""), ::testing::HasSubstr("one of kill NODE LASTS|forever, power"));
  EXPECT_THAT(error("1s melt 0"), ::testing::HasSubstr("one of kill NODE LASTS|forever, power"));
  for (const char* const line :
       {"1s kill 0", "soon kill 0 1s", "1s kill -1 1s", "1s kill 0 1s x"}) {
    EXPECT_THAT(error(line), ::testing::HasSubstr("expected TIME kill NODE LASTS"));
  }
  EXPECT_THAT(error("1s pause 0 2m"), ::testing::HasSubstr("2m is no length"));
  EXPECT_THAT(error("1s+x pause 0 1s"), ::testing::HasSubstr("1s+x is no time"));
  EXPECT_THAT(error("601s pause 0 1s"), ::testing::HasSubstr("601s is no time"));
  EXPECT_THAT(error("1s cut 0 b 1s"), ::testing::HasSubstr("b is no number"));
}

TEST(ScriptSteps, OfAFleetHaveTheirWordsChecked) {
  for (const char* const line : {"0s fill 30s 8mb", "1s heat 2 5s 90", "1s provider 5s generous",
                                 "1s topple 9 1s pause", "2s await 30s shards=4.. reason:zone"}) {
    const absl::StatusOr<ScriptStep> step = ParseStep(line);
    ASSERT_TRUE(step.ok()) << step.status();
    EXPECT_EQ(StepText(*step), line);
  }
  for (const char* const line :
       {"0s fill 30s much", "0s fill 30s 5gb", "1s work 5s 90%", "1s provider 5s gener",
        "1s topple 9 1s wipe", "2s hold 3s steady"}) {
    EXPECT_THAT(ParseStep(line).status().ToString(), ::testing::HasSubstr(" is no ")) << line;
  }
}

TEST(ScriptSteps, MayWaitForMoments) {
  for (const char* const line : {"1s+3 kill 0 1s", "1s@3 kill 0 1s", "1s#3 kill 0 1s"}) {
    EXPECT_EQ(ParseStep(line)->moments, 3U);
    EXPECT_EQ(StepText(*ParseStep(line)), line);
  }
}

TEST(ScriptSteps, MayLeaveTheirNodeToTheStateOfTheCluster) {
  for (const char* const line : {"1s#3 kill ?2 1s", "1s fault reset ?2 1s", "1s cut ?2 0 1s"}) {
    EXPECT_TRUE(ParseStep(line)->live);
    EXPECT_EQ(ParseStep(line)->node, 2U);
    EXPECT_EQ(StepText(*ParseStep(line)), line);
  }
  for (const char* const line : {"1s kill ? 1s", "1s cut 0 ?1 1s", "1s lose ?1 1s"}) {
    EXPECT_FALSE(ParseStep(line).ok()) << line;
  }
}

TEST(ScriptSteps, LastForeverOnlyIfTheyEndAProcess) {
  EXPECT_EQ(ParseStep("1s power 0 forever")->lasts, kForever);
  EXPECT_EQ(StepText(*ParseStep("1s kill 0 forever")), "1s kill 0 forever");
  EXPECT_THAT(ParseStep("1s pause 0 forever").status().ToString(),
              ::testing::HasSubstr("forever is no length"));
}

TEST(ScriptSteps, OfRecoveryHaveTheirLengthsChecked) {
  for (const char* const line : {"1s crash-loop 2 forever 3s 0s", "1s crash-loop ?0 20s 10ms 5s",
                                 "4s force-recovery 20ms"}) {
    const absl::StatusOr<ScriptStep> step = ParseStep(line);
    ASSERT_TRUE(step.ok()) << step.status();
    EXPECT_EQ(StepText(*step), line);
  }
  for (const char* const line :
       {"1s crash-loop 2 forever", "1s crash-loop 2 9s 4s 0s", "1s crash-loop 2 9s 0s 0s",
        "1s crash-loop 2 9s 1s soon", "4s force-recovery ?1s", "4s force-recovery forever"}) {
    EXPECT_FALSE(ParseStep(line).ok()) << line;
  }
}

TEST(ScriptSteps, NameAnyKindOfFault) {
  for (const faults::FaultRow& row : faults::kFaultRows) {
    const std::string line = "1s+2 fault " + std::string(row.name) + " 3 400ms";
    const absl::StatusOr<ScriptStep> step = ParseStep(line);
    ASSERT_TRUE(step.ok()) << step.status();
    EXPECT_EQ(step->fault, row.kind);
    EXPECT_EQ(StepText(*step), line);
  }
  for (const char* const line : {"1s fault", "1s fault melt 0 1s", "1s fault 0 1s"}) {
    EXPECT_THAT(ParseStep(line).status().ToString(),
                ::testing::HasSubstr("one of reset, slow_link"));
  }
  EXPECT_FALSE(ParseStep("1s fault clock_jump 0").ok());
}

TEST(ScriptKnobs, AreReadByNameWithinTheirRange) {
  const std::vector<std::string> lines = {"feed-piece-bytes 200"};
  EXPECT_EQ(ParseKnobs(lines)->at("feed-piece-bytes"), 200U);
  EXPECT_THAT(CheckDrillLine("knobs", "feed-piece-bytes 2").ToString(),
              ::testing::HasSubstr("from 128 to"));
  EXPECT_FALSE(CheckDrillLine("knobs", "feed-piece 200").ok());
  EXPECT_FALSE(CheckDrillLine("watchers", "job").ok());
}

}  // namespace
}  // namespace norn::scenarios
