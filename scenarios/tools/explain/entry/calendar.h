#pragma once
// Dates and times of day as seconds since 1970, without an operating system's idea of a time zone.

#include <cstdint>
#include <string>
#include <string_view>

namespace norn::scenarios {

struct Calendar {
  int64_t year = 1970;
  int month = 1;  // 1..12
  int day = 1;    // 1..31
  int hour = 0;
  int minute = 0;
  int second = 0;
  bool operator==(const Calendar&) const = default;
};

int64_t SecondsOf(const Calendar& date);
Calendar CalendarOf(int64_t seconds);

// 1..12 of "Jan".."Dec"; 0: it is none.
int MonthOf(std::string_view name);

// Redis 3 and 4 log no year. Their times are put into this one, a leap year in which no log was written, or the next.
constexpr int64_t kNoYear = 1972;

std::string DateText(int64_t ns);       // "2026-12-21"
std::string ShownDateText(int64_t ns);  // the same for people; "21 Dec" where no year is known
std::string TimeOfDayText(int64_t ns);  // "23:12:37.084"

}  // namespace norn::scenarios
