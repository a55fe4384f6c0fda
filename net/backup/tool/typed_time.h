#pragma once
// Reads a time as people type it, or copy it from a log. Pure.
//
//   2026-12-29T14:03:10.250Z   2026-12-29 14:03 +0100   2026-12-29 14:03:10 UTC   Tue, 29 Dec 2026 14:03:10 GMT
//   29 Dec 2026 14:03:10.250, also within a whole line of the log, in local time
//   1798552990   1798552990250   @1798552990.25   -5m   -1h30m   5 minutes ago

#include <cstdint>
#include <functional>
#include <string_view>

#include "absl/status/statusor.h"

namespace norn::net::backup {

struct LocalClock {
  int64_t now_unix_ms = 0;
  // Returns the seconds by which local time is ahead of UTC at a Unix time.
  std::function<int64_t(int64_t unix_s)> utc_offset_s = [](int64_t) { return 0; };
};

// Returns Unix milliseconds. InvalidArgument: it is no time, or could mean several. The message continues a sentence about the text.
absl::StatusOr<int64_t> ParseTypedTime(std::string_view text, const LocalClock& clock);

}  // namespace norn::net::backup
