#pragma once
// Unix time as text in UTC, with English names. The C library's strftime and strptime depend on the locale and on its version.
//
// Both directions know %Y %y %m %d %e %H %M %S %b %h %B %a %A %s %F %T %D %R %n %t %Z %%; FormatTime also %I %p %j %u %w %z.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/time/civil_time.h"

namespace norn::search {

inline constexpr absl::CivilSecond kUnixEpoch(1970, 1, 1, 0, 0, 0);

int DaysSinceSunday(absl::CivilSecond time);

// Copies a directive that it does not know.
std::string FormatTime(int64_t unix_s, std::string_view format);
// Ignores text behind the format's end. What the format does not name is as in a zeroed `struct tm`: day 0 of January 1900.
std::optional<int64_t> ParseTime(std::string_view text, std::string_view format);

}  // namespace norn::search
