#include "net/wire/utc_time.h"

#include <absl/strings/ascii.h>
#include <absl/time/time.h>

#include <charconv>

#include "engine/base/check.h"

namespace norn::net {
namespace {

// Returns Unix milliseconds; nullopt also before 1970, and for "infinite-future".
std::optional<int64_t> ParseUtcMs(const char* format, std::string_view text) {
  absl::Time time;
  if (!absl::ParseTime(format, std::string(text), &time, nullptr)) return std::nullopt;
  if (time < absl::UnixEpoch() || time == absl::InfiniteFuture()) return std::nullopt;
  return absl::ToUnixMillis(time);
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
  return absl::FormatTime("%Y-%m-%dT%H:%M:%E3SZ", absl::FromUnixMillis(unix_ms),
                          absl::UTCTimeZone());
}

std::string BasicIsoTime(int64_t unix_s) {
  return absl::FormatTime("%Y%m%dT%H%M%SZ", absl::FromUnixSeconds(unix_s), absl::UTCTimeZone());
}

std::optional<int64_t> ParseIsoTime(std::string_view text) {
  // Abseil also takes fields of one digit, but "14:3" may be a typo for 14:30.
  if (text.size() < 20 || text[16] != ':' || !absl::ascii_isdigit(text[18])) return std::nullopt;
  return ParseUtcMs("%E4Y-%m-%dT%H:%M:%E*S%Ez", text);
}

std::optional<int64_t> ParseHttpDate(std::string_view text) {
  const std::optional<int64_t> unix_ms = ParseUtcMs("%a, %d %b %E4Y %H:%M:%S GMT", text);
  if (!unix_ms) return std::nullopt;
  return *unix_ms / 1000;
}

}  // namespace norn::net
