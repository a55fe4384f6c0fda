#pragma once
// The state of a session that repeats the replication stream or the AOF of Redis. Redis' modules propagate most commands as their clients
// sent them, and some of those commands mean something else to Valkey's modules and to norn. engine/families/redis_writes.md has the rules.

#include <functional>
#include <set>
#include <string>
#include <string_view>

#include "engine/base/redis_release.h"

namespace norn {

// Begins the error of a write whose result in Redis cannot be derived from the command and the data.
inline constexpr std::string_view kUnknownInRedis = "ERR cannot tell what Redis made of it: ";

struct RedisSource {
  RedisRelease release = RedisRelease::kNone;
  // The name of the last command that a server without this state might apply with another result. The owner clears it.
  std::string translated;
  // The keys that FT.DICTADD has created. In Redis a dictionary is not a key.
  std::set<std::string, std::less<>> dictionaries;
  bool has_warned_of_clock = false;
};

// Tells whether a command belongs to a module. Only those have a dot in their names.
inline bool IsModuleCommand(std::string_view name) {
  return name.find('.') != std::string_view::npos;
}

}  // namespace norn
