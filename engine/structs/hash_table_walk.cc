#include "engine/structs/hash_table_walk.h"

#include <algorithm>
#include <memory>

#include "engine/base/check.h"
#include "engine/base/plant.h"
#include "engine/structs/prefetch.h"
#include "engine/structs/tag_match.h"

namespace norn::hash_walk {

using namespace hash_layout;  // NOLINT: this file is about those bytes

namespace {

constexpr uint32_t kPositions = 1u << kPositionBits;

// Calls visit(cell) for every item whose home is `home`: they sit there and behind, as far as items have passed.
template <typename VisitCell>
void ForEachAtHome(Segment* segment, uint32_t home, VisitCell&& visit) {
  uint32_t index = home;
  for (uint32_t steps = 0; steps < segment->lines; ++steps) {
    const Line* line = segment->line(index);
    for (uint32_t used = MatchUsed(line->meta); used != 0; used &= used - 1) {
      const Cell cell = line->cells[std::countr_zero(used)];
      if (HomeOf(PositionOf(cell), segment->lines) == home) visit(cell);
    }
    if (line->passed() == 0) return;  // I3
    if (NORN_PLANTED("scan-displaced") && steps == 1) return;
    index = index + 1 == segment->lines ? 0 : index + 1;
  }
}

// The hash-order point where the line behind `line` begins; 0 behind the last of all.
uint64_t PointBehindLine(const Segment* segment, uint32_t line) {
  const uint64_t next = FirstPositionOf(line + 1, segment->lines);
  if (next >= kPositions) return PointBehind(segment->prefix, segment->depth);
  return segment->prefix | (next << (64 - kPositionBits - segment->depth));
}

// Returns a hash-order point whose segment is drawn in proportion to its lines, by rejection.
uint64_t RandomSegmentPoint(const HashDirectory& directory, Prng& prng) {
  uint64_t point = 0;
  for (int draws = 0; draws < 128 && directory.depth() > 0; ++draws) {
    point = prng.Next();
    const DirectoryWord word = directory.WordAt(point);
    const uint64_t words = uint64_t{1} << (directory.depth() - DepthOf(word));
    if (prng.Below(words * kLinesNormalMax) < LinesOf(word)) break;
  }
  return point;
}

// Visits the items, or the marked items, of lines `first` to `end` - 1.
void VisitLines(Segment* segment, uint32_t first, uint32_t end, bool only_marked,
                const VisitAt& visit) {
  const auto is_wanted = [&](uint32_t index) {
    return !only_marked || (segment->marked_groups >> segment->GroupOf(index) & 1) != 0;
  };
  for (uint32_t index = first; index < end; ++index) {
    if (is_wanted(index)) Prefetch(segment->line(index));
  }
  for (uint32_t index = first; index < end; ++index) {
    if (!is_wanted(index)) continue;
    const Line* line = segment->line(index);
    for (uint32_t used = MatchUsed(line->meta); used != 0; used &= used - 1) {
      const auto slot = static_cast<unsigned>(std::countr_zero(used));
      if (only_marked && !IsMarked(line->cells[slot])) continue;
      visit(ItemOf(line->cells[slot]), CellRef(segment, index, slot));
    }
  }
}

// Draws an item where few slots hold one. It takes one item of a sample, and accepts the sample in
// proportion to its size, so that items without neighbours are not favoured.
void* RandomSparseItem(const HashDirectory& directory, Prng& prng, Population population,
                       CellRef* at) {
  constexpr size_t kSampleItemsMax = 8;  // a sample of 2 has more once in 4,000 times
  const size_t count = population.items <= kSampleItemsMax ? population.items : 2;
  for (;;) {
    size_t met = 0;
    SampleItems(directory, prng, population, count, [&](void*, CellRef cell) {
      if (prng.OneIn(++met)) *at = cell;
    });
    if (met == population.items || prng.Below(kSampleItemsMax) < met) return ItemOf(at->cell());
  }
}

void CheckSegment(Segment* segment, ItemHasher hasher) {
  uint32_t items = 0, marked = 0;
  std::unique_ptr<uint32_t[]> passed(new uint32_t[segment->lines]());
  for (uint32_t l = 0; l < segment->lines; ++l) {
    const Line* line = segment->line(l);
    for (uint32_t used = MatchUsed(line->meta); used != 0; used &= used - 1) {
      const unsigned slot = static_cast<unsigned>(std::countr_zero(used));
      const Cell cell = line->cells[slot];
      const uint64_t hash = hasher(ItemOf(cell));
      CHECK(segment->depth == 0 || (hash ^ segment->prefix) >> (64 - segment->depth) == 0);  // I1
      CHECK(PositionOf(cell) == PositionIn(hash, segment->depth));                           // I2
      CHECK(line->tag(slot) == TagOf(hash));                                                 // I2
      for (uint32_t i = HomeOf(PositionOf(cell), segment->lines); i != l;) {
        ++passed[i];
        i = i + 1 == segment->lines ? 0 : i + 1;
      }
      ++items;
      if (!IsMarked(cell)) continue;
      ++marked;
      CHECK((segment->marked_groups >> segment->GroupOf(l) & 1) == 1);
    }
  }
  CHECK(items == segment->items);
  CHECK(marked == segment->marked);
  for (uint32_t l = 0; l < segment->lines; ++l) {
    const unsigned counted = segment->line(l)->passed();
    CHECK(counted == 255 || counted == passed[l]);  // I3
  }
}

template <typename Function>
void ForEachInLine(const Line& line, Function function) {
  for (uint32_t used = MatchUsed(line.meta); used != 0; used &= used - 1)
    function(ItemOf(line.cells[std::countr_zero(used)]));
}

}  // namespace

uint64_t ScanItems(const HashDirectory& directory, uint64_t cursor, size_t count, ItemHasher hasher,
                   Visit visit) {
  uint64_t point = cursor << (64 - kCursorBits);
  size_t visited = 0;
  do {
    const DirectoryWord word = directory.WordAt(point);
    if (word == 0) return 0;
    Segment* segment = SegmentOf(word);
    const uint32_t position = PositionIn(point, segment->depth);
    const uint32_t home = HomeOf(position, segment->lines);
    // Below a cursor that is finer than positions now are (the segment has merged since), hashes decide.
    const bool between = (point << segment->depth << kPositionBits) != 0;
    ForEachAtHome(segment, home, [&](Cell cell) {
      if (PositionOf(cell) < position) return;
      if (PositionOf(cell) == position && between && hasher(ItemOf(cell)) < point) return;
      visit(ItemOf(cell));
      ++visited;
    });
    point = PointBehindLine(segment, home);
  } while (point != 0 && visited < count);
  return point >> (64 - kCursorBits);
}

void ForEachItem(const HashDirectory& directory, Visit visit) {
  uint64_t point = 0;
  do {
    const DirectoryWord word = directory.WordAt(point);
    if (word == 0) return;
    const Segment* segment = SegmentOf(word);
    for (uint32_t l = 0; l < segment->lines; ++l) {
      if (l + 1 < segment->lines) ForEachInLine(*segment->line(l + 1), Prefetch);
      ForEachInLine(*segment->line(l), visit);
    }
    point = PointBehind(point, segment->depth);
  } while (point != 0);
}

// Uniform by rejection: every directory word stands for kWordSlots virtual slots, and a segment's real slots are dealt to
// its words in order, so each real slot is drawn equally often. A table too sparse or too piled up for that within some
// draws is left to RandomSparseItem.
void* RandomItem(const HashDirectory& directory, Prng& prng, Population population, CellRef* at) {
  const bool only_marked = population.only_marked;
  const uint64_t word_slots =
      (directory.depth() == 0 ? LinesOf(directory[0]) : kLinesNormalMax) * kSlotsPerLine;
  for (int draws = 0; draws < 128; ++draws) {
    const uint64_t hash = prng.Next();
    const uint64_t slot_in_word = prng.Below(word_slots);
    const DirectoryWord word = directory.WordAt(hash);
    if (only_marked && !AnyMarked(word)) continue;
    const size_t word_of_segment =
        directory.IndexOf(hash) & ((size_t{1} << (directory.depth() - DepthOf(word))) - 1);
    const uint64_t slot = word_of_segment * word_slots + slot_in_word;
    if (slot >= uint64_t{LinesOf(word)} * kSlotsPerLine) continue;
    Segment* segment = SegmentOf(word);
    const uint32_t index = static_cast<uint32_t>(slot / kSlotsPerLine);
    const unsigned cell_slot = static_cast<unsigned>(slot % kSlotsPerLine);
    const Line* line = segment->line(index);
    if (line->tag(cell_slot) == 0) continue;
    const Cell cell = line->cells[cell_slot];
    if (only_marked && !IsMarked(cell)) continue;
    *at = CellRef(segment, index, cell_slot);
    return ItemOf(cell);
  }
  return RandomSparseItem(directory, prng, population, at);
}

// The run begins at any line with the same chance and wraps around the table's end, so it covers each
// line with the same chance. Its length is rounded at random.
void SampleItems(const HashDirectory& directory, Prng& prng, Population population, size_t count,
                 VisitAt visit) {
  CHECK(population.items > 0);
  uint64_t lines = directory.lines();
  if (count < population.items) {
    lines = (lines * count + prng.Below(population.items)) / population.items;
  }
  uint64_t point = RandomSegmentPoint(directory, prng);
  auto first = static_cast<uint32_t>(prng.Below(LinesOf(directory.WordAt(point))));
  while (lines > 0) {
    const DirectoryWord word = directory.WordAt(point);
    const auto end = static_cast<uint32_t>(std::min<uint64_t>(LinesOf(word), first + lines));
    if (!population.only_marked || AnyMarked(word)) {
      VisitLines(SegmentOf(word), first, end, population.only_marked, visit);
    }
    lines -= end - first;
    point = PointBehind(point, DepthOf(word));
    first = 0;
  }
}

size_t WalkMarked(HashDirectory& directory, uint64_t* point, size_t lines, VisitAt visit) {
  CHECK(lines > 0);
  constexpr size_t kWordsPerLine =
      8;  // passing this many directory words reads as much memory as a line
  size_t words = 0;
  DirectoryWord word = directory.WordAt(*point);
  while (!AnyMarked(word)) {
    *point = PointBehind(*point, DepthOf(word));
    ++words;
    if (*point == 0 || words >= lines * kWordsPerLine) return 1 + words / kWordsPerLine;
    word = directory.WordAt(*point);
  }
  Segment* segment = SegmentOf(word);
  uint32_t index = HomeOf(PositionIn(*point, segment->depth), segment->lines);
  size_t work = 1 + words / kWordsPerLine;
  for (; index < segment->lines && work < lines + 1; ++index) {
    const uint64_t group_bit = uint64_t{1} << segment->GroupOf(index);
    if ((segment->marked_groups & group_bit) == 0) continue;
    ++work;
    const Line* line = segment->line(index);
    bool any = false;
    for (uint32_t used = MatchUsed(line->meta); used != 0; used &= used - 1) {
      const unsigned slot = static_cast<unsigned>(std::countr_zero(used));
      if (!IsMarked(line->cells[slot])) continue;
      any = true;
      visit(ItemOf(line->cells[slot]), CellRef(segment, index, slot));
    }
    if (!any && segment->GroupShift() == 0) segment->marked_groups &= ~group_bit;
  }
  *point = PointBehindLine(segment, index - 1);
  return work;
}

HashTableStats Stats(const HashDirectory& directory) {
  HashTableStats stats;
  stats.directory_words = directory.size();
  uint64_t point = 0;
  do {
    const DirectoryWord word = directory.WordAt(point);
    if (word == 0) return stats;
    const Segment* segment = SegmentOf(word);
    ++stats.segments;
    stats.items += segment->items;
    stats.marked += segment->marked;
    stats.lines += segment->lines;
    if (segment->lines <= kLinesNormalMax) {
      ++stats.segments_of_lines[segment->lines];
    } else {
      ++stats.segments_piled;
    }
    for (uint32_t l = 0; l < segment->lines; ++l) {
      const Line* line = segment->line(l);
      for (uint32_t used = MatchUsed(line->meta); used != 0; used &= used - 1) {
        const Cell cell = line->cells[std::countr_zero(used)];
        const uint32_t home = HomeOf(PositionOf(cell), segment->lines);
        const uint32_t distance = l >= home ? l - home : l + segment->lines - home;
        ++stats.items_at_distance[std::min(distance, 7u)];
      }
    }
    point = PointBehind(point, segment->depth);
  } while (point != 0);
  return stats;
}

void CheckItems(const HashDirectory& directory, ItemHasher hasher) {
  uint64_t point = 0;
  do {
    Segment* segment = SegmentOf(directory.WordAt(point));
    if (segment == nullptr) return;
    CHECK(segment->items <= LimitOf(segment->lines));  // I6
    CheckSegment(segment, hasher);
    point = PointBehind(point, segment->depth);
  } while (point != 0);
}

}  // namespace norn::hash_walk
