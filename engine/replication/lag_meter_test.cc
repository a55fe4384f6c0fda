#include "engine/replication/lag_meter.h"

#include <gtest/gtest.h>

namespace norn {
namespace {

Instant AtSecond(int64_t second) { return Instant{0} + Duration::Seconds(second); }

TEST(LagMeterTest, TheLagIsTheAgeOfTheNewestSampleThatIsReached) {
  LagMeter meter;
  meter.Sample(AtSecond(1), 100);
  meter.Sample(AtSecond(2), 200);
  meter.Reach(99);
  EXPECT_EQ(meter.LagSeconds(AtSecond(9)), -1);
  meter.Reach(199);
  EXPECT_EQ(meter.LagSeconds(AtSecond(9)), 8);
  meter.Sample(AtSecond(3), 200);
  meter.Reach(200);
  EXPECT_EQ(meter.LagSeconds(AtSecond(9)), 6);
}

TEST(LagMeterTest, OffsetsOfAnotherHistoryReachNoEarlierSample) {
  LagMeter meter;
  meter.Sample(AtSecond(1), 100);
  meter.Reach(100);
  meter.Sample(AtSecond(2), 200);
  meter.DropSamples();
  meter.Reach(300);
  EXPECT_EQ(meter.reached_at(), AtSecond(1));
}

TEST(LagMeterTest, ThinnedSamplesNeverUnderstateTheLag) {
  constexpr int64_t kLast = 5 * LagMeter::kSamplesMax;
  LagMeter meter;
  for (int64_t second = 1; second <= kLast; ++second) meter.Sample(AtSecond(second), second);
  for (int64_t offset = 1; offset <= kLast; ++offset) {
    meter.Reach(offset);
    ASSERT_GE(meter.LagSeconds(AtSecond(kLast)), kLast - offset);
  }
  EXPECT_EQ(meter.LagSeconds(AtSecond(kLast)), 0);
}

}  // namespace
}  // namespace norn
