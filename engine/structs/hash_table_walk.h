#pragma once
// Walks over the items of a hash table, in hash order or at random. None adds, removes or moves an item, and no visitor may.

#include <cstddef>
#include <cstdint>

#include "absl/functional/function_ref.h"
#include "engine/base/prng.h"
#include "engine/structs/hash_table_directory.h"

namespace norn {

struct HashTableStats {
  uint64_t items = 0;
  uint64_t marked = 0;
  uint64_t directory_words = 0;
  uint64_t segments = 0;
  uint64_t lines = 0;
  uint64_t segments_of_lines[64] = {};  // normal segments, by their line count
  uint64_t segments_piled = 0;          // beyond 63 lines
  uint64_t items_at_distance[8] = {};   // lines between home and place; the last counts 7 and more
};

namespace hash_walk {

using Visit = absl::FunctionRef<void(void* item)>;
using VisitAt = absl::FunctionRef<void(void* item, hash_layout::CellRef at)>;

// Visits about `count` items from `cursor` on. Returns the next cursor, or 0 at the end (I4 of hash_table.h).
uint64_t ScanItems(const HashDirectory& directory, uint64_t cursor, size_t count,
                   hash_layout::ItemHasher hasher, Visit visit);
void ForEachItem(const HashDirectory& directory, Visit visit);
// The items to draw from, all or the marked ones, and their number, which must not be 0.
struct Population {
  bool only_marked = false;
  size_t items = 0;
};
// As HashTable::Random and HashTable::Sample.
void* RandomItem(const HashDirectory& directory, Prng& prng, Population population,
                 hash_layout::CellRef* at);
void SampleItems(const HashDirectory& directory, Prng& prng, Population population, size_t count,
                 VisitAt visit);
// Visits marked items in segments from hash-order point *point on, until about `lines` lines of work are done or one
// segment that has any is through or the end is met; moves *point behind what was looked at (0: the end, begin
// again). Returns the work in lines, at least 1. Clears outdated bits of Segment::marked_groups.
size_t WalkMarked(HashDirectory& directory, uint64_t* point, size_t lines, VisitAt visit);

HashTableStats Stats(const HashDirectory& directory);
// CHECKs the place of each item and the counts of each segment; for tests.
void CheckItems(const HashDirectory& directory, hash_layout::ItemHasher hasher);

}  // namespace hash_walk
}  // namespace norn
