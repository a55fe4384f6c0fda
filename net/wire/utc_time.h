#pragma once
// Unix time as the dates of ISO 8601, SigV4 and HTTP. Pure.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace norn::net {

// Returns "2026-12-29T14:03:10.250Z". Requires unix_ms >= 0.
std::string IsoTime(int64_t unix_ms);
// Returns "20261229T140310Z".
std::string BasicIsoTime(int64_t unix_s);

// Returns Unix milliseconds. The fraction is optional, and the zone is Z, +HH:MM or -HH:MM.
std::optional<int64_t> ParseIsoTime(std::string_view text);
// Returns the Unix seconds of "Tue, 29 Dec 2026 14:03:10 GMT".
std::optional<int64_t> ParseHttpDate(std::string_view text);

// Returns the number that `digits` spell, with or without leading zeros.
std::optional<int64_t> ParseDigits(std::string_view digits);

}  // namespace norn::net
