#include "engine/families/sort/sort_pattern.h"

#include "engine/base/pattern_slot.h"

namespace norn {

std::string SortPattern::KeyFor(std::string_view element) const {
  std::string key(before);
  key += element;
  key += behind;
  return key;
}

SortPattern ReadSortPattern(std::string_view pattern) {
  SortPattern read;
  read.is_element = pattern == "#";
  const size_t star = pattern.find('*');
  if (star == std::string_view::npos) return read;
  read.has_element = true;
  read.before = pattern.substr(0, star);
  read.behind = pattern.substr(star + 1);
  // An arrow with nothing behind it is part of the key's name.
  const size_t arrow = read.behind.find("->");
  if (arrow != std::string_view::npos && arrow + 2 < read.behind.size()) {
    read.field = read.behind.substr(arrow + 2);
    read.behind = read.behind.substr(0, arrow);
  }
  return read;
}

std::optional<SlotId> SlotOfPattern(std::string_view pattern) {
  if (LiteralPrefixOf(pattern) == pattern) return KeySlot(pattern);
  return SlotOfTaggedPattern(pattern);
}

}  // namespace norn
