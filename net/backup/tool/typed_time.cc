#include "net/backup/tool/typed_time.h"

#include <absl/strings/ascii.h>
#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <set>
#include <string>

#include "engine/config/words.h"
#include "net/wire/utc_time.h"

namespace norn::net::backup {
namespace {

// Takes tokens from the front of a text in lower case, and skips blanks after each.
class TimeScanner {
 public:
  explicit TimeScanner(std::string_view text) : rest_(text) {}

  bool done() const { return rest_.empty(); }
  std::string_view Digits() { return Cut(rest_.find_first_not_of("0123456789")); }
  std::string_view Letters() { return Cut(rest_.find_first_not_of("abcdefghijklmnopqrstuvwxyz")); }
  bool Take(std::string_view token) {
    return rest_.starts_with(token) && !Cut(token.size()).empty();
  }

 private:
  std::string_view Cut(size_t count) {
    const std::string_view token = rest_.substr(0, count);
    rest_ = config::Trim(rest_.substr(token.size()));
    return token;
  }

  std::string_view rest_;
};

absl::Status NoTime() {
  return absl::InvalidArgumentError(
      "is neither the name of a mark nor a time, such as 2026-12-29T14:03:10Z or -5m");
}

absl::Status AmbiguousTime(std::string_view why) {
  return absl::InvalidArgumentError(fmt::format("is ambiguous: {}", why));
}

std::optional<int64_t> MillisOfUnit(std::string_view unit) {
  constexpr std::pair<std::string_view, int64_t> kUnits[] = {{"second", 1000},
                                                             {"minute", 60'000},
                                                             {"hour", 3'600'000},
                                                             {"day", 86'400'000},
                                                             {"week", 604'800'000}};
  if (unit == "ms") return 1;
  if (unit.size() > 1 && unit.ends_with('s')) unit.remove_suffix(1);
  for (const auto& [name, ms] : kUnits) {
    if (!unit.empty() && name.starts_with(unit)) return ms;
  }
  return std::nullopt;
}

// Reads the fraction of a number, if it has one.
int64_t ScanThousandths(TimeScanner& in) {
  std::string digits(in.Take(".") || in.Take(",") ? in.Digits() : "");
  digits.resize(3, '0');
  return ParseDigits(digits).value_or(0);
}

// "1h30m"
std::optional<int64_t> ScanSpanMs(TimeScanner in) {
  constexpr int64_t kCountMax = 1'000'000'000;
  int64_t sum_ms = 0;
  do {
    const std::optional<int64_t> count = ParseDigits(in.Digits());
    const int64_t thousandths = ScanThousandths(in);
    const std::optional<int64_t> unit_ms = MillisOfUnit(in.Letters());
    if (!count || *count > kCountMax || !unit_ms || sum_ms > INT64_MAX / 2) return std::nullopt;
    sum_ms += *count * *unit_ms + thousandths * *unit_ms / 1000;
  } while (!in.done());
  return sum_ms;
}

// "14:03[:10[.250]]". Returns that time of that day as if it were UTC.
std::optional<int64_t> ScanTimeOfDay(TimeScanner& in, const std::string& date) {
  const std::string_view hour = in.Digits();
  if (hour.empty() || !in.Take(":")) return std::nullopt;
  const std::string_view minute = in.Digits();
  const bool has_seconds = in.Take(":");
  const std::optional<int64_t> unix_ms = ParseIsoTime(
      fmt::format("{}T{:0>2}:{}:{}Z", date, hour, minute, has_seconds ? in.Digits() : "00"));
  if (!unix_ms) return std::nullopt;
  return *unix_ms + (has_seconds ? ScanThousandths(in) : 0);
}

// "z", "utc", "+01", "+0100", "utc+01:00". Returns the offset, and leaves `in` unchanged if there is none.
std::optional<int64_t> ScanZoneMs(TimeScanner& in) {
  const bool is_utc = in.Take("z") || in.Take("utc") || in.Take("gmt");
  TimeScanner ahead = in;
  const bool is_west = ahead.Take("-");
  std::string digits(is_west || ahead.Take("+") ? ahead.Digits() : "");
  if (digits.empty()) return is_utc ? std::optional<int64_t>(0) : std::nullopt;
  if (digits.size() <= 2)
    digits = fmt::format("{:0>2}{}", digits, ahead.Take(":") ? ahead.Digits() : "00");
  const int64_t number = ParseDigits(digits).value_or(0);
  if (digits.size() != 4 || number / 100 > 23 || number % 100 > 59) return std::nullopt;
  in = ahead;
  in.Take("utc");
  return (number / 100 * 60 + number % 100) * (is_west ? -60'000 : 60'000);
}

// The log has local times. Any other time without a zone may as well be meant as UTC, in which the tools print theirs.
absl::StatusOr<int64_t> ResolveLocalTime(int64_t civil_ms, bool may_be_utc,
                                         const LocalClock& clock) {
  constexpr int64_t kDayS = 86'400;
  std::set<int64_t> meanings;
  for (const int64_t near_s : {civil_ms / 1000 - kDayS, civil_ms / 1000 + kDayS}) {
    const int64_t offset_s = clock.utc_offset_s(near_s);
    if (clock.utc_offset_s(civil_ms / 1000 - offset_s) == offset_s)
      meanings.insert(civil_ms - offset_s * 1000);
  }
  if (meanings.empty() || *meanings.begin() < 0)
    return absl::InvalidArgumentError("does not exist in the local zone");
  if (may_be_utc) meanings.insert(civil_ms);
  if (meanings.size() == 1) return *meanings.begin();
  std::string listed;
  for (const int64_t unix_ms : meanings)
    listed += (listed.empty() ? "" : " or ") + IsoTime(unix_ms);
  return AmbiguousTime(fmt::format("it may mean {}. Give it with its zone", listed));
}

// "2026-12-29" or "29 dec 2026". Returns the first form, unchecked.
std::string ScanDate(TimeScanner& in, bool* names_month) {
  constexpr std::string_view kMonths = "janfebmaraprmayjunjulaugsepoctnovdec";
  const std::string_view first = in.Digits();
  *names_month = !in.Take("-");
  if (!*names_month) {
    const std::string_view month = in.Digits();
    return in.Take("-") ? fmt::format("{}-{}-{}", first, month, in.Digits()) : "";
  }
  const std::string_view name = in.Letters().substr(0, 3);
  const size_t at = kMonths.find(name);
  if (name.size() != 3 || at == kMonths.npos || at % 3 != 0) return "";
  return fmt::format("{}-{:02}-{:0>2}", in.Digits(), at / 3 + 1, first);
}

absl::StatusOr<int64_t> ScanAbsoluteTime(TimeScanner in, const LocalClock& clock) {
  // A line of the log begins with the process and its role, and a date of HTTP with the weekday.
  if (TimeScanner line = in; !line.Digits().empty() && line.Take(":") && line.Letters().size() == 1)
    in = line;
  if (TimeScanner http = in; !http.Letters().empty() && http.Take(",")) in = http;
  const auto is_at_end = [](TimeScanner rest) {
    return rest.done() || rest.Take("* ") || rest.Take("# ") || rest.Take("- ") || rest.Take(". ");
  };
  TimeScanner number = in;
  number.Take("@");
  const std::string_view digits = number.Digits();
  if (const int64_t thousandths = ScanThousandths(number); !digits.empty() && is_at_end(number)) {
    const int64_t count = ParseDigits(digits).value_or(0);
    if (digits.size() == 10) return count * 1000 + thousandths;
    if (digits.size() == 13) return count;
    return AmbiguousTime("a Unix time has 10 digits for seconds, or 13 for milliseconds");
  }
  if (TimeScanner alone = in; ScanTimeOfDay(alone, "2000-01-01"))
    return AmbiguousTime("give the day too, and the time with its zone");
  bool names_month = false;
  const std::string date = ScanDate(in, &names_month);
  if (in.done() && ParseIsoTime(date + "T00:00:00Z"))
    return AmbiguousTime("give the time of day too");
  in.Take("t");
  const std::optional<int64_t> civil_ms = ScanTimeOfDay(in, date);
  if (!civil_ms) return NoTime();
  if (is_at_end(in)) return ResolveLocalTime(*civil_ms, !names_month, clock);
  const std::optional<int64_t> zone_ms = ScanZoneMs(in);
  if (zone_ms && is_at_end(in) && *zone_ms <= *civil_ms) return *civil_ms - *zone_ms;
  return in.Letters().empty()
             ? NoTime()
             : AmbiguousTime("give its zone as UTC, or as an offset such as +01:00");
}

}  // namespace

absl::StatusOr<int64_t> ParseTypedTime(std::string_view text, const LocalClock& clock) {
  const std::string lower = absl::AsciiStrToLower(std::string(config::Trim(text)));
  std::string_view span = lower;
  if (span.starts_with('-')) {
    span.remove_prefix(1);
  } else if (span.ends_with(" ago")) {
    span.remove_suffix(std::string_view(" ago").size());
  }
  const std::optional<int64_t> span_ms = ScanSpanMs(TimeScanner(span));
  if (!span_ms) return ScanAbsoluteTime(TimeScanner(lower), clock);
  if (span == lower) return AmbiguousTime(fmt::format("for a time before now, give -{}", span));
  if (*span_ms > clock.now_unix_ms) return NoTime();
  return clock.now_unix_ms - *span_ms;
}

}  // namespace norn::net::backup
