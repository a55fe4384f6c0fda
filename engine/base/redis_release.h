#pragma once
// The release of a Redis server, without its patch level. The meaning of its modules' commands depends on it.

#include <cstdint>
#include <optional>
#include <string_view>

#include "engine/base/number.h"

namespace norn {

// Any value of 100 * major + minor may occur. Later releases compare as greater.
enum class RedisRelease : uint16_t {
  kNone = 0,     // the server is norn or Valkey
  kUnknown = 1,  // Redis, of any release
  k7_0 = 700,
  k8_0 = 800,
  k8_2 = 802,
  k8_4 = 804,
  k8_6 = 806,
  k8_8 = 808,
  k8_10 = 810,
};

// Reads a version such as "8.2.1". Returns kUnknown for any other text.
inline RedisRelease ParseRedisRelease(std::string_view version) {
  const size_t dot = version.find('.');
  if (dot == std::string_view::npos) return RedisRelease::kUnknown;
  const std::string_view rest = version.substr(dot + 1);
  const std::optional<uint64_t> first = ParseUint64(version.substr(0, dot));
  const std::optional<uint64_t> second = ParseUint64(rest.substr(0, rest.find('.')));
  if (!first || !second || *first == 0 || *first > 99 || *second > 99) {
    return RedisRelease::kUnknown;
  }
  return static_cast<RedisRelease>(*first * 100 + *second);
}

}  // namespace norn
