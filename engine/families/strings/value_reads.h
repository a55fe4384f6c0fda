#pragma once
// Tells which commands need the values of their keys, and so wait for cold ones
// (engine/tier/rules.md).

#include <algorithm>
#include <span>
#include <string_view>

#include "engine/base/words.h"
#include "engine/command/command.h"
#include "engine/families/strings/string_handlers.h"

namespace norn {

// SET reads its key's value only with GET, or with a condition such as IFEQ.
inline bool ReadsValues(const CommandSpec& spec, std::span<const std::string_view> args) {
  if (!spec.Has(kIgnoresValues)) return true;
  if (spec.handler != handlers::Set || args.size() <= 3) return false;
  return std::any_of(args.begin() + 3, args.end(), [](std::string_view arg) {
    return WordIs(arg, "get") || WordIs(arg.substr(0, 2), "if");
  });
}

}  // namespace norn
