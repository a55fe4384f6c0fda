#pragma once
// The conditions of EXEC: [IFEQ key value | IFNE key value | NX key | XX key] ...
//
// EXEC's row has no key specification, as in Valkey 9.1: cluster clients would take it for a command that needs a key. FindKeys finds
// the keys of its conditions all the same.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "engine/base/words.h"

namespace norn {

struct ExecCondition {
  enum class Kind : uint8_t { kEquals, kDiffers, kAbsent, kExists };
  bool compares() const { return kind == Kind::kEquals || kind == Kind::kDiffers; }

  Kind kind;
  size_t key_at;  // the value to compare with follows it
};

// `args` begin with the command's name. nullopt: they are malformed.
inline std::optional<std::vector<ExecCondition>> ParseExecConditions(
    std::span<const std::string_view> args) {
  constexpr std::string_view kKeywords[] = {"ifeq", "ifne", "nx", "xx"};  // by Kind
  std::vector<ExecCondition> conditions;
  for (size_t at = 1; at < args.size();) {
    size_t kind = 0;
    while (kind < std::size(kKeywords) && !WordIs(args[at], kKeywords[kind])) ++kind;
    if (kind == std::size(kKeywords)) return std::nullopt;
    conditions.push_back({static_cast<ExecCondition::Kind>(kind), at + 1});
    at += conditions.back().compares() ? 3 : 2;
    if (at > args.size()) return std::nullopt;
  }
  return conditions;
}

}  // namespace norn
