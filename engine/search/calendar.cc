#include "engine/search/calendar.h"

#include <fmt/format.h>

#include <span>

#include "engine/base/words.h"
#include "engine/search/letters.h"

namespace norn::search {
namespace {

constexpr std::string_view kMonthNames[] = {"January",   "February", "March",    "April",
                                            "May",       "June",     "July",     "August",
                                            "September", "October",  "November", "December"};
constexpr std::string_view kDayNames[] = {"Sunday",   "Monday", "Tuesday", "Wednesday",
                                          "Thursday", "Friday", "Saturday"};

// Returns the format that a directive abbreviates, or "".
std::string_view Abbreviated(char directive) {
  // clang-format off
  switch (directive) {
    case 'F': return "%Y-%m-%d";
    case 'T': return "%H:%M:%S";
    case 'D': return "%m/%d/%y";
    case 'R': return "%H:%M";
    case 'h': return "%b";
    case 'n': return "\n";
    case 't': return "\t";
    case 'Z': return "GMT";
    default: return "";
  }
  // clang-format on
}

std::string FormatDirective(int64_t unix_s, char directive) {
  const absl::CivilSecond time = kUnixEpoch + unix_s;
  const int weekday = DaysSinceSunday(time);
  // clang-format off
  switch (directive) {
    case 'Y': return fmt::format("{}", time.year());
    case 'y': return fmt::format("{:02}", (time.year() % 100 + 100) % 100);
    case 'm': return fmt::format("{:02}", time.month());
    case 'd': return fmt::format("{:02}", time.day());
    case 'e': return fmt::format("{:2}", time.day());
    case 'H': return fmt::format("{:02}", time.hour());
    case 'I': return fmt::format("{:02}", (time.hour() + 11) % 12 + 1);
    case 'p': return time.hour() < 12 ? "AM" : "PM";
    case 'M': return fmt::format("{:02}", time.minute());
    case 'S': return fmt::format("{:02}", time.second());
    case 'j': return fmt::format("{:03}", absl::GetYearDay(time));
    case 'w': return fmt::format("{}", weekday);
    case 'u': return fmt::format("{}", weekday == 0 ? 7 : weekday);
    case 'a': return std::string(kDayNames[weekday].substr(0, 3));
    case 'A': return std::string(kDayNames[weekday]);
    case 'b': return std::string(kMonthNames[time.month() - 1].substr(0, 3));
    case 'B': return std::string(kMonthNames[time.month() - 1]);
    case 's': return fmt::format("{}", unix_s);
    case 'z': return "+0000";
    case '%': return "%";
    default: return Abbreviated(directive).empty() ? std::string{'%', directive} : FormatTime(unix_s, Abbreviated(directive));
  }
  // clang-format on
}

class TimeParser {
 public:
  explicit TimeParser(std::string_view text) : text_(text) {}

  bool Parse(std::string_view format) {
    for (size_t at = 0; at < format.size(); ++at) {
      const bool directive = format[at] == '%' && at + 1 < format.size();
      if (!(directive ? Directive(format[++at]) : Literal(format[at]))) return false;
    }
    return true;
  }

  int64_t unix_s() const {
    if (unix_s_ >= 0) return unix_s_;
    return absl::CivilSecond(year_, month_, day_, hour_, minute_, second_) - kUnixEpoch;
  }

 private:
  bool Literal(char expected) {
    while (IsBlank(expected) && !text_.empty() && IsBlank(text_[0])) text_.remove_prefix(1);
    if (IsBlank(expected)) return true;
    if (!text_.starts_with(expected)) return false;
    text_.remove_prefix(1);
    return true;
  }

  bool Digits(size_t count_max, int64_t min, int64_t max, int64_t* out) {
    Literal(' ');
    size_t count = 0;
    for (*out = 0; count < count_max && count < text_.size(); ++count) {
      if (text_[count] < '0' || text_[count] > '9') break;
      *out = *out * 10 + (text_[count] - '0');
    }
    text_.remove_prefix(count);
    return count > 0 && *out >= min && *out <= max;
  }

  // Reads a whole name or its first three letters; the first name is 1.
  bool Name(std::span<const std::string_view> names, int64_t* out) {
    for (size_t i = 0; i < names.size(); ++i) {
      for (const std::string_view name : {names[i], names[i].substr(0, 3)}) {
        if (!WordIs(text_.substr(0, name.size()), Lower(name))) continue;
        text_.remove_prefix(name.size());
        *out = static_cast<int64_t>(i) + 1;
        return true;
      }
    }
    return false;
  }

  bool ShortYear() {
    if (!Digits(2, 0, 99, &year_)) return false;
    year_ += year_ < 69 ? 2000 : 1900;
    return true;
  }

  bool Directive(char directive) {
    int64_t weekday = 0;
    // clang-format off
    switch (directive) {
      case 'Y': return Digits(4, 0, 9999, &year_);
      case 'y': return ShortYear();
      case 'm': return Digits(2, 1, 12, &month_);
      case 'd': case 'e': return Digits(2, 1, 31, &day_);
      case 'H': return Digits(2, 0, 23, &hour_);
      case 'M': return Digits(2, 0, 59, &minute_);
      case 'S': return Digits(2, 0, 61, &second_);
      case 's': return Digits(15, 0, INT64_MAX, &unix_s_);
      case 'b': case 'B': return Name(kMonthNames, &month_);
      case 'a': case 'A': return Name(kDayNames, &weekday);
      case '%': return Literal('%');
      default: return !Abbreviated(directive).empty() && Parse(Abbreviated(directive));
    }
    // clang-format on
  }

  std::string_view text_;
  int64_t year_ = 1900;
  int64_t month_ = 1;
  int64_t day_ = 0;
  int64_t hour_ = 0;
  int64_t minute_ = 0;
  int64_t second_ = 0;
  int64_t unix_s_ = -1;
};

}  // namespace

int DaysSinceSunday(absl::CivilSecond time) {
  return (static_cast<int>(absl::GetWeekday(time)) + 1) % 7;
}

std::string FormatTime(int64_t unix_s, std::string_view format) {
  std::string text;
  for (size_t at = 0; at < format.size(); ++at) {
    if (format[at] == '%' && at + 1 < format.size()) {
      text += FormatDirective(unix_s, format[++at]);
    } else {
      text += format[at];
    }
  }
  return text;
}

std::optional<int64_t> ParseTime(std::string_view text, std::string_view format) {
  TimeParser parser(text);
  if (!parser.Parse(format)) return std::nullopt;
  return parser.unix_s();
}

}  // namespace norn::search
