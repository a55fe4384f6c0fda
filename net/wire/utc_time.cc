#include "net/wire/utc_time.h"

#include <absl/time/civil_time.h>
#include <fmt/format.h>

#include <algorithm>
#include <charconv>

#include "engine/base/check.h"

namespace norn::net {
namespace {

constexpr absl::CivilSecond kUnixEpoch(1970, 1, 1, 0, 0, 0);

// In `pattern`, 0 stands for any digit.
bool HasDigitPattern(std::string_view text, std::string_view pattern) {
  return std::ranges::equal(text, pattern, [](char c, char wanted) {
    return wanted == '0' ? c >= '0' && c <= '9' : c == wanted;
  });
}

std::optional<int64_t> ZoneSeconds(std::string_view zone) {
  if (zone == "Z") return 0;
  if (!zone.starts_with('+') && !zone.starts_with('-')) return std::nullopt;
  const std::string_view digits = zone.substr(1);
  const bool has_minutes = HasDigitPattern(digits, "00:00") || HasDigitPattern(digits, "0000");
  if (!has_minutes && !HasDigitPattern(digits, "00")) return std::nullopt;
  const int64_t hours = ParseDigits(digits.substr(0, 2)).value_or(0);
  const int64_t minutes = has_minutes ? ParseDigits(zone.substr(zone.size() - 2)).value_or(0) : 0;
  if (hours > 23 || minutes > 59) return std::nullopt;
  return (hours * 60 + minutes) * (zone[0] == '-' ? -60 : 60);
}

}  // namespace

std::optional<int64_t> ParseDigits(std::string_view digits) {
  int64_t number = 0;
  const char* const end = digits.data() + digits.size();
  const auto [stop, error] = std::from_chars(digits.data(), end, number);
  if (error != std::errc() || stop != end || digits.starts_with('-')) return std::nullopt;
  return number;
}

std::string IsoTime(int64_t unix_ms) {
  CHECK(unix_ms >= 0);
  const absl::CivilSecond t = kUnixEpoch + unix_ms / 1000;
  return fmt::format("{:04}-{:02}-{:02}T{:02}:{:02}:{:02}.{:03}Z", t.year(), t.month(), t.day(),
                     t.hour(), t.minute(), t.second(), unix_ms % 1000);
}

std::string BasicIsoTime(int64_t unix_s) {
  const absl::CivilSecond t = kUnixEpoch + unix_s;
  return fmt::format("{:04}{:02}{:02}T{:02}{:02}{:02}Z", t.year(), t.month(), t.day(), t.hour(),
                     t.minute(), t.second());
}

std::optional<int64_t> ParseIsoTime(std::string_view text) {
  constexpr std::string_view kPattern = "0000-00-00T00:00:00";
  const std::string_view date = text.substr(0, kPattern.size());
  if (!HasDigitPattern(date, kPattern)) return std::nullopt;
  const auto at = [date](size_t i, size_t n) { return ParseDigits(date.substr(i, n)).value_or(0); };
  const int64_t local_s =
      absl::CivilSecond(at(0, 4), at(5, 2), at(8, 2), at(11, 2), at(14, 2), at(17, 2)) - kUnixEpoch;
  // CivilSecond takes February 30 for a day of March.
  if (local_s < 0 || !IsoTime(local_s * 1000).starts_with(date)) return std::nullopt;
  text.remove_prefix(date.size());
  std::string millis;
  if (text.starts_with('.')) {
    const size_t end = std::min(text.find_first_not_of("0123456789", 1), text.size());
    if (end == 1) return std::nullopt;
    millis = text.substr(1, end - 1);
    text.remove_prefix(end);
  }
  millis.resize(3, '0');
  const std::optional<int64_t> zone_s = ZoneSeconds(text);
  if (!zone_s || *zone_s > local_s) return std::nullopt;
  return (local_s - *zone_s) * 1000 + ParseDigits(millis).value_or(0);
}

std::optional<int64_t> ParseHttpDate(std::string_view text) {
  constexpr std::string_view kMonths = "JanFebMarAprMayJunJulAugSepOctNovDec";
  if (text.size() != 29 || !text.ends_with(" GMT")) return std::nullopt;
  const size_t month = kMonths.find(text.substr(8, 3));
  if (month == std::string_view::npos || month % 3 != 0) return std::nullopt;
  const std::optional<int64_t> unix_ms = ParseIsoTime(fmt::format(
      "{}-{:02}-{}T{}Z", text.substr(12, 4), month / 3 + 1, text.substr(5, 2), text.substr(17, 8)));
  if (!unix_ms) return std::nullopt;
  return *unix_ms / 1000;
}

}  // namespace norn::net
