#pragma once
// What all keys that match a glob pattern have in common.

#include <optional>
#include <string_view>

#include "engine/base/key_slot.h"

namespace norn {

// Returns the text with which every match begins.
inline std::string_view LiteralPrefixOf(std::string_view pattern) {
  return pattern.substr(0, pattern.find_first_of("*?[\\"));
}

// Returns the slot of every match, if the pattern has a whole hash tag before its first wildcard.
inline std::optional<SlotId> SlotOfTaggedPattern(std::string_view pattern) {
  const std::string_view prefix = LiteralPrefixOf(pattern);
  if (HashTagOf(prefix).size() == prefix.size()) return std::nullopt;
  return KeySlot(prefix);
}

}  // namespace norn
