#pragma once
// In Redis a dictionary of FT.DICTADD is not a key, so a key may have the same name. Here both would be one key. A stream or AOF of Redis
// must therefore stop at a write that names such a key. dictionary_commands.cc handles the case that the key came first.

#include <functional>
#include <set>
#include <span>
#include <string>
#include <string_view>

#include "engine/session/redis_source.h"

namespace norn {

inline constexpr std::string_view kKeyIsDictionary = "a key has the name of a dictionary";

// Checks a sequence of commands of Redis before the first of them runs.
class DictionaryGuard {
 public:
  // `source` outlives this.
  explicit DictionaryGuard(const RedisSource& source) : source_(source) {}

  // Returns false for a write that has a dictionary's name among its keys. Requires at least one argument.
  bool Allows(std::span<const std::string_view> args);

 private:
  const RedisSource& source_;
  std::set<std::string, std::less<>> announced_;  // the dictionaries of the sequence's FT.DICTADD
};

}  // namespace norn
