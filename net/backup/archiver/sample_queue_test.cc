#include "net/backup/archiver/sample_queue.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace norn::net::archive {
namespace {

using ::testing::ElementsAre;

constexpr SampleQueue::Limits kNoLimits{INT64_MAX, INT64_MAX};

TEST(SampleQueue, KeepsBothEndsOfAPauseAndRepeatsTheLastSample) {
  SampleQueue queue;
  for (const int64_t unix_ms : {10, 20, 30, 40}) queue.Add(5, unix_ms, {}, {});
  queue.Add(9, 35, {}, {});
  EXPECT_THAT(queue.Take(kNoLimits).value().samples,
              ElementsAre(Sample{5, 10}, Sample{5, 40}, Sample{9, 40}));
  EXPECT_FALSE(queue.Take(kNoLimits).has_value());
  queue.Add(9, 50, {}, {});
  EXPECT_FALSE(queue.HasNews());
  queue.Add(9, 60, {}, {.owned = SlotSet::All().Ranges()});
  EXPECT_TRUE(queue.HasNews());
  EXPECT_THAT(queue.Take(kNoLimits).value().samples,
              ElementsAre(Sample{9, 40}, Sample{9, 50}, Sample{9, 60, 1}));
}

TEST(SampleQueue, ExceedsTheWantedEndForOneSampleButNeverTheCommittedOne) {
  SampleQueue queue;
  for (const StreamOffset offset : {100, 200, 300}) queue.Add(offset, offset, {}, {});
  EXPECT_FALSE(queue.Take({.wanted_end = 500, .end_max = 99}).has_value());
  EXPECT_EQ(queue.Take({.wanted_end = 50, .end_max = 500}).value().samples.back().offset, 100);
  EXPECT_EQ(queue.Take({.wanted_end = 500, .end_max = 250}).value().samples.back().offset, 200);
}

}  // namespace
}  // namespace norn::net::archive
