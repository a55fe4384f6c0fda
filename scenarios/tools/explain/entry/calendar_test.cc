#include "scenarios/tools/explain/entry/calendar.h"

#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

namespace norn::scenarios {
namespace {

TEST(Calendar, KnownDates) {
  EXPECT_EQ(SecondsOf({}), 0);
  EXPECT_EQ(
      SecondsOf({.year = 2026, .month = 12, .day = 21, .hour = 23, .minute = 12, .second = 45}),
      1797894765);
  EXPECT_EQ(SecondsOf({.year = 2000, .month = 3, .day = 1}) -
                SecondsOf({.year = 2000, .month = 2, .day = 28}),
            2 * 86400);
  EXPECT_EQ(
      SecondsOf({.year = 1969, .month = 12, .day = 31, .hour = 23, .minute = 59, .second = 59}),
      -1);
}

TEST(Calendar, TextOfATime) {
  EXPECT_EQ(DateText(1797894765'084'000'000), "2026-12-21");
  EXPECT_EQ(TimeOfDayText(1797894765'084'000'000), "23:12:45.084");
  EXPECT_EQ(TimeOfDayText(-1), "23:59:59.999");
}

TEST(Calendar, MonthsAreNamedInEnglish) {
  EXPECT_EQ(MonthOf("Dec"), 12);
  EXPECT_EQ(MonthOf("dec"), 0);
}

RC_GTEST_PROP(Calendar, ReadsBackWhatItWrites, ()) {
  const auto seconds = *rc::gen::inRange<int64_t>(-10'000'000'000, 100'000'000'000);
  RC_ASSERT(SecondsOf(CalendarOf(seconds)) == seconds);
}

}  // namespace
}  // namespace norn::scenarios
