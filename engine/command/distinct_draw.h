#pragma once
// Draws a few different elements of a large collection, at a cost that does not depend on the collection's size.

#include <cstddef>
#include <utility>

#include "absl/container/flat_hash_set.h"

namespace norn {

// Tells whether `count` elements of a hash table of `size` are found sooner by DrawDistinct than by a walk.
inline bool IsFewToDraw(size_t count, size_t size) { return count <= size / 8; }

// Calls `draw`, which returns an element's name or rank, or nullopt to give up, until `count` of those differ. Calls `keep` right after each
// draw of a new name. Returns false if `draw` gave up, or has repeated itself far more often than IsFewToDraw lets expect.
template <typename Draw, typename Keep>
bool DrawDistinct(size_t count, Draw draw, Keep keep) {
  absl::flat_hash_set<typename decltype(draw())::value_type> seen;  // never iterated
  seen.reserve(count);
  for (size_t draws_left = 2 * count + 32; seen.size() < count; --draws_left) {
    auto name = draw();
    if (!name || draws_left == 0) return false;
    if (const auto [at, is_new] = seen.insert(*std::move(name)); is_new) keep(*at);
  }
  return true;
}

}  // namespace norn
