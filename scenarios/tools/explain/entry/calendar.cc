#include "scenarios/tools/explain/entry/calendar.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>

#include "absl/time/civil_time.h"

namespace norn::scenarios {
namespace {

constexpr int64_t kSecondNs = 1'000'000'000;
constexpr std::string_view kMonths[] = {"Jan", "Feb", "Mar", "Apr", "May", "Jun",
                                        "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"};
constexpr absl::CivilSecond kEpoch(1970, 1, 1, 0, 0, 0);

// Rounded down, also before 1970.
int64_t Floor(int64_t value, int64_t unit) {
  return value >= 0 ? value / unit : -((unit - 1 - value) / unit);
}

}  // namespace

int64_t SecondsOf(const Calendar& date) {
  return absl::CivilSecond(date.year, date.month, date.day, date.hour, date.minute, date.second) -
         kEpoch;
}

Calendar CalendarOf(int64_t seconds) {
  const absl::CivilSecond at = kEpoch + seconds;
  return {at.year(), at.month(), at.day(), at.hour(), at.minute(), at.second()};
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
