#pragma once
// Rewrites the commands that Redis' modules propagate under names, or with arguments, that norn's commands do not have. The rewritten
// command must run in a session with a RedisSource. redis_writes.md lists all forms.

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/base/redis_release.h"

namespace norn {

// JSON.NUMPOWBY becomes JSON.NUMMULTBY with this sign in front of its number. No number begins with it.
inline constexpr char kRedisPowerSign = '^';

struct RedisForm {
  std::vector<std::string> args = {};  // empty: the command runs as it came
  std::string_view refusal = {};       // not empty: why the command must not run
  bool uses_local_clock = false;       // the command lacks the time at which Redis ran it
};

// Requires at least one argument.
RedisForm ReadRedisForm(std::span<const std::string_view> args, RedisRelease release);

inline constexpr std::string_view kLocalClockWarning =
    "Redis has propagated TS.INCRBY or TS.DECRBY without a timestamp. Such samples get the time at "
    "which they are applied here, as on a replica of Redis.";

}  // namespace norn
