#include "scenarios/testbed/checkers/error_judge.h"

#include <gtest/gtest.h>

namespace norn::scenarios {
namespace {

TEST(ErrorJudgeTest, AnErrorPassesOnlyWhileItsCauseIsThere) {
  CheckTally tally;
  ErrorJudge judge(tally);
  judge.SetCause(0, "OOM", true);
  judge.Judge(0, "OOM command not allowed", 0);
  EXPECT_EQ(tally.failures, 0u);
  judge.SetCause(0, "OOM", false);
  judge.Judge(0, "OOM command not allowed", 1'500'000'000);
  EXPECT_EQ(tally.examined, 2u);
  EXPECT_EQ(tally.message, "at 1.500000 s node0 replied without a cause: OOM command not allowed");
}

TEST(ErrorJudgeTest, ACauseJustifiesNoOtherCodeAndNoOtherNode) {
  CheckTally tally;
  ErrorJudge judge(tally);
  judge.SetCause(0, "OOM", true);
  judge.Judge(1, "OOM command not allowed", 0);
  judge.Judge(0, "MISCONF Errors writing to the AOF file", 0);
  EXPECT_EQ(tally.failures, 2u);
}

TEST(ErrorJudgeTest, ErrorsAboutDataAreNoRefusals) {
  EXPECT_TRUE(IsRefusalCode(ErrorCode("BUSY norn is busy running a script")));
  EXPECT_FALSE(IsRefusalCode(ErrorCode("BUSYGROUP Consumer Group name already exists")));
  EXPECT_FALSE(IsRefusalCode(ErrorCode("ERR syntax error")));
}

}  // namespace
}  // namespace norn::scenarios
