#include "scenarios/tools/explain/entry/calendar.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <iterator>

#include "engine/base/check.h"

namespace norn::scenarios {
namespace {

constexpr int64_t kDayS = 86'400;
constexpr int64_t kSecondNs = 1'000'000'000;
constexpr std::string_view kMonths[] = {"Jan", "Feb", "Mar", "Apr", "May", "Jun",
                                        "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"};
constexpr std::array<int, 12> kDaysOfMonths = {31, 28, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31};

bool IsLeap(int64_t year) { return year % 4 == 0 && (year % 100 != 0 || year % 400 == 0); }

int DaysOf(int64_t year, int month) {
  return kDaysOfMonths[static_cast<size_t>(month - 1)] + (month == 2 && IsLeap(year) ? 1 : 0);
}

// Rounded down, also before 1970.
int64_t Floor(int64_t value, int64_t unit) {
  return value >= 0 ? value / unit : -((unit - 1 - value) / unit);
}

// Of years since the year 0, those that are leap years.
int64_t LeapYearsBefore(int64_t year) {
  const int64_t last = year - 1;
  return Floor(last, 4) - Floor(last, 100) + Floor(last, 400);
}

int64_t DaysBefore(int64_t year) {
  return (year - 1970) * 365 + LeapYearsBefore(year) - LeapYearsBefore(1970);
}

}  // namespace

int64_t SecondsOf(const Calendar& date) {
  CHECK(date.month >= 1 && date.month <= 12);
  int64_t days = DaysBefore(date.year) + date.day - 1;
  for (int month = 1; month < date.month; ++month) days += DaysOf(date.year, month);
  return days * kDayS + date.hour * 3600 + date.minute * 60 + date.second;
}

Calendar CalendarOf(int64_t seconds) {
  int64_t days = Floor(seconds, kDayS);
  const auto in_day = static_cast<int>(seconds - days * kDayS);
  Calendar date;
  date.year = 1970 + Floor(days, 366);
  while (DaysBefore(date.year + 1) <= days) ++date.year;
  days -= DaysBefore(date.year);
  while (days >= DaysOf(date.year, date.month)) days -= DaysOf(date.year, date.month++);
  date.day = static_cast<int>(days) + 1;
  date.hour = in_day / 3600;
  date.minute = in_day / 60 % 60;
  date.second = in_day % 60;
  return date;
}

int MonthOf(std::string_view name) {
  const auto* const found = std::find(std::begin(kMonths), std::end(kMonths), name);
  return found == std::end(kMonths) ? 0 : static_cast<int>(found - std::begin(kMonths)) + 1;
}

std::string DateText(int64_t ns) {
  const Calendar date = CalendarOf(Floor(ns, kSecondNs));
  return fmt::format("{}-{:02}-{:02}", date.year, date.month, date.day);
}

std::string ShownDateText(int64_t ns) {
  const Calendar date = CalendarOf(Floor(ns, kSecondNs));
  if (date.year > kNoYear + 1) return DateText(ns);
  return fmt::format("{} {}", date.day, kMonths[static_cast<size_t>(date.month - 1)]);
}

std::string TimeOfDayText(int64_t ns) {
  const int64_t seconds = Floor(ns, kSecondNs);
  const Calendar date = CalendarOf(seconds);
  return fmt::format("{:02}:{:02}:{:02}.{:03}", date.hour, date.minute, date.second,
                     (ns - seconds * kSecondNs) / 1'000'000);
}

}  // namespace norn::scenarios
