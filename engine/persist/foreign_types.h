#pragma once
// The types of Redis 8 and Valkey 9.2 that norn does not have, as they appear in files, streams of writes and replies: so that each refusal names them.

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <span>
#include <string>
#include <string_view>

#include "engine/base/words.h"

namespace norn::persist {

struct ForeignType {
  std::string_view name;      // as TYPE replies it, and as a module's type calls itself
  std::string_view in_words;  // "an array"
  std::array<std::string_view, 7> writes;
  std::string_view origin = "Redis 8";
};

inline constexpr ForeignType kArrayType = {
    "array",
    "an array",
    {"ardel", "ardelrange", "arinsert", "armset", "arring", "arseek", "arset"}};
inline constexpr ForeignType kVectorSetType = {
    "vectorset", "a vector set", {"vadd", "vrem", "vsetattr"}};
inline constexpr ForeignType kPathHashType = {
    "pathhash",
    "a path hash",
    {"phdel", "phdelprefix", "phmset", "phpathdel", "phset"},
    "Valkey 9.2"};

// Returns a key or a name for a message: quoted, and cut if it is long.
inline std::string ShownKey(std::string_view key) {
  constexpr size_t kShownBytesMax = 128;
  return QuoteWord(key.substr(0, kShownBytesMax));
}

inline std::string UnsupportedText(const ForeignType& type) {
  return fmt::format("{} of {}, which norn does not support", type.in_words, type.origin);
}

// Ends the description of a value whose type norn has, but not in that version.
inline constexpr std::string_view kTooNew = "which is too new for this release of norn";

inline std::string TooNewText(std::string_view type, int version) {
  return fmt::format("a value of type {} in version {}, {}", type, version, kTooNew);
}

// Returns why a command that norn lacks cannot run, if it writes such a type; else nothing.
inline std::string WhyForeignWrite(std::span<const std::string_view> args) {
  const std::string name = Lower(args[0].substr(0, 16));
  for (const ForeignType* type : {&kArrayType, &kVectorSetType, &kPathHashType}) {
    if (args.size() < 2 || name.empty()) break;
    if (std::ranges::find(type->writes, name) == type->writes.end()) continue;
    return fmt::format("the key {} is {}", ShownKey(args[1]), UnsupportedText(*type));
  }
  return {};
}

}  // namespace norn::persist
