#pragma once
// The positions of keys that follow from a command's row alone.

#include <algorithm>
#include <cstddef>

#include "engine/command/command.h"

namespace norn {

// Tells whether the command's only key is its first argument, as for most commands.
inline bool HasOneKeyFirst(const CommandSpec& spec) {
  return spec.last_key == 1 && spec.simple_keys && spec.placement == Placement::kKeys;
}

// One past the last word that the simple positions of `spec` cover; negative last_key counts from the end.
inline size_t KeysEnd(const CommandSpec& spec, size_t words) {
  const int last = spec.last_key >= 0 ? spec.last_key : static_cast<int>(words) + spec.last_key;
  return std::min(static_cast<size_t>(std::max(last, 0)) + 1, words);
}

}  // namespace norn
