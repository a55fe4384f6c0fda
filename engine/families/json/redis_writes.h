#pragma once
// Gives a JSON write from the replication stream or the AOF of Redis the meaning that it had there (../redis_writes.md).
//
// Where norn's command means the same, that command runs. Any other write becomes a series of norn's commands with exact paths, and the
// node's own AOF gets those. A write whose result depends on a patch release of Redis, or on state that norn lacks, fails with
// kUnknownInRedis.

#include <span>
#include <string_view>

#include "engine/command/command.h"

namespace norn::json {

// Requires Session::redis. Returns false if the command's own handler has to run it.
bool TranslateRedisWrite(CommandContext& c);

// The first call of each handler that writes. Returns true if the command has run and replied.
inline bool RanAsInRedis(CommandContext& c) {
  return c.session.redis != nullptr && TranslateRedisWrite(c);
}

// Tells whether a command is a JSON write of a form that Redis and Valkey apply differently to some documents. Looks at no data, and so
// leaves out a new root for a key with a TTL, and arithmetic.
bool MayDifferInRedis(std::span<const std::string_view> args);

}  // namespace norn::json
