#pragma once
// Finds what a misspelt name was probably meant to be.

#include <span>
#include <string_view>

namespace norn {

// Returns the name that is fewest edits away from `word`, ignoring case; the first of equally close ones. An edit inserts, deletes or
// replaces a character, or swaps two neighbours. Returns "" if `word` is one of `names`, or if none is close enough to be a typing error.
std::string_view ClosestName(std::string_view word, std::span<const std::string_view> names);

}  // namespace norn
