#include "scenarios/testbed/checkers/service_level.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace norn::scenarios {
namespace {

constexpr int64_t kMs = 1'000'000;

TEST(ServiceLevel, AnErrorAndALateAnswerCountAlike) {
  const EndingSection goal{.answered_of_1000 = 980, .answered_within_ns = 500 * kMs};
  ServiceLevel level(goal);
  for (int i = 0; i < 98; ++i) level.Note(true, i == 0 ? 500 * kMs : kMs);
  level.Note(false, kMs);
  level.Note(true, 501 * kMs);
  CheckTallies tallies{};
  level.Judge(tallies);
  EXPECT_EQ(At(tallies, CheckId::kServiceLevel).examined, 100u);
  EXPECT_EQ(At(tallies, CheckId::kServiceLevel).failures, 0u);
  level.Note(false, kMs);
  level.Judge(tallies);
  EXPECT_EQ(At(tallies, CheckId::kServiceLevel).failures, 1u);
  EXPECT_THAT(At(tallies, CheckId::kServiceLevel).message,
              testing::HasSubstr("97.03% of 101 requests were answered within 500 ms, not 98.0%"));
}

TEST(ServiceLevel, OfNoRequestsNothingIsSaid) {
  const EndingSection goal{.answered_of_1000 = 1000};
  CheckTallies tallies{};
  ServiceLevel(goal).Judge(tallies);
  EXPECT_EQ(At(tallies, CheckId::kServiceLevel).failures, 0u);
}

}  // namespace
}  // namespace norn::scenarios
