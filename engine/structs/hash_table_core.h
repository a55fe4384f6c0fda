#pragma once
// The part of HashTable that does not know what an item is: finding, inserting, erasing, resizing, snapshots. Items are
// addresses with a hash. hash_table.h has the essay, the picture and the invariants; use the table through it.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <utility>

#include "absl/functional/function_ref.h"
#include "engine/base/check.h"
#include "engine/base/prng.h"
#include "engine/structs/hash_table_directory.h"
#include "engine/structs/hash_table_layout.h"
#include "engine/structs/hash_table_walk.h"
#include "engine/structs/prefetch.h"
#include "engine/structs/tag_match.h"

namespace norn {

class BlockMover;

class HashTableCore {
 public:
  using Position = hash_layout::CellRef;
  using Hasher = hash_layout::ItemHasher;
  using Visit = hash_walk::Visit;
  using VisitAt = hash_walk::VisitAt;
  using SnapshotVisit = std::function<void(void* item)>;

  HashTableCore() = default;
  ~HashTableCore() { Clear(); }
  HashTableCore(HashTableCore&& other) noexcept { Swap(other); }
  HashTableCore& operator=(HashTableCore&& other) noexcept {
    if (this != &other) {
      Clear();
      Swap(other);
    }
    return *this;
  }

  size_t size() const { return size_; }
  size_t marked() const { return marked_; }
  uint64_t UsedBytes() const { return directory_.UsedBytes(); }
  // Items that the last insert, erase or compaction had to move: a measure of work that no clock disturbs.
  size_t moved_by_last_call() const { return moved_; }
  HashTableStats Stats() const { return hash_walk::Stats(directory_); }  // walks the table

  // True when `matches(item)` for one of the items that may have this hash; it is then at `*at`.
  template <typename Matches>
  void* FindIf(uint64_t hash, Position* at, Matches&& matches) const;
  void PrefetchLine(uint64_t hash) const;
  void PrefetchItem(uint64_t hash) const;
  void PrefetchRoom(uint64_t hash) const;  // for InsertItem

  // Room for about so many items, in an empty table that never had any; else nothing happens.
  void Reserve(size_t items);
  void InsertItem(void* item, uint64_t hash, bool mark, Hasher hasher);
  void ReplaceItem(Position at, void* item, bool mark);
  enum class AfterErase { kMayShrink, kKeepSize };
  void EraseAt(Position at, AfterErase after);
  void SetMarkAt(Position at, bool mark);
  // The item at `at` is about to change in place: a running snapshot sees it first.
  void BeforeWrite(Position at) {
    if (snapshot_ != nullptr) SaveItem(at);
  }

  // As in hash_table_walk.h.
  uint64_t ScanItems(uint64_t cursor, size_t count, Hasher hasher, Visit visit) const {
    return hash_walk::ScanItems(directory_, cursor, count, hasher, visit);
  }
  void ForEachItem(Visit visit) const { hash_walk::ForEachItem(directory_, visit); }
  void* RandomItem(Prng& prng, bool only_marked, Position* at) const {
    const hash_walk::Population population = PopulationOf(only_marked);
    if (population.items == 0) return nullptr;
    return hash_walk::RandomItem(directory_, prng, population, at);
  }
  void SampleItems(Prng& prng, bool only_marked, size_t count, VisitAt visit) const {
    const hash_walk::Population population = PopulationOf(only_marked);
    if (population.items > 0) hash_walk::SampleItems(directory_, prng, population, count, visit);
  }
  size_t WalkMarked(uint64_t* point, size_t lines, VisitAt visit) {
    return hash_walk::WalkMarked(directory_, point, lines, visit);
  }

  // Goes on shrinking, if the table is or should be (I6), by `segments` segments.
  void CompactSome(size_t segments);
  // Tells whether CompactSome has stopped in the middle of the segments.
  bool shrinking() const { return sweep_ == Sweep::kShrink; }

  // As HashTable's.
  uint64_t MoveSome(uint64_t point, BlockMover& mover, absl::FunctionRef<void*(void* item)> move);

  void BeginSnapshot(SnapshotVisit visit);
  bool SaveSome(size_t lines);
  void EndSnapshot();
  bool snapshot_running() const { return snapshot_ != nullptr; }

  // Forgets all items; frees all memory; ends a snapshot. The items themselves are their owner's.
  void Clear();
  // Clear in steps, for a table that nobody will look anything up in again: visits the items of (unless `visit` is
  // null), and frees, up to `segments` segments; true when nothing is left. No snapshot may run.
  bool ClearSome(size_t segments, const Visit* visit);

  // Walks everything and CHECKs the invariants; for tests.
  void CheckInvariants(Hasher hasher) const;

 private:
  using Segment = hash_layout::Segment;
  using Line = hash_layout::Line;
  using Cell = hash_layout::Cell;
  using Word = hash_layout::DirectoryWord;

  struct Snapshot {
    SnapshotVisit visit;
    uint64_t next_prefix = 0;  // hash prefix of the segment that SaveSome looks at next
    bool walked = false;       // SaveSome has been round
  };

  void Swap(HashTableCore& other) noexcept;
  hash_walk::Population PopulationOf(bool only_marked) const {
    return {.only_marked = only_marked, .items = only_marked ? marked_ : size_};
  }

  // ---- segments ----
  Segment* NewSegment(uint32_t lines, uint32_t depth, uint64_t prefix);
  static void Place(Segment* segment, Cell cell, uint8_t tag);
  void RemoveCell(Segment* segment, uint32_t line_index, unsigned slot);
  void AddMark(Segment* segment, uint32_t line_index);
  void DropMark(Segment* segment);

  // ---- resizing ----
  void Grow(Segment* segment, Hasher hasher);
  void Resize(Segment* segment, uint32_t lines);
  void Split(Segment* segment, Hasher hasher);
  bool MaySplit(const Segment* segment) const;
  bool MergeIfSparse(Segment* segment);
  // A step of the sweep that grows or shrinks the whole table, if it is time.
  void GrowInStep(Hasher hasher);
  void ShrinkInStep();
  void ShrinkNextSegment();
  uint64_t Slots() const { return directory_.lines() * hash_layout::kSlotsPerLine; }
  bool ShouldShrink() const { return size_ * 100 < Slots() * hash_layout::kShrinkPercent; }

  // ---- snapshot ----
  // Flags all items of the segment as pending, unless that was done for the running snapshot, or
  // none runs. Required before any change of the segment.
  void FlagPending(Segment* segment);
  void SaveItem(Position at);
  void SaveGroup(Segment* segment, unsigned group);
  void SaveCell(Cell& cell);
  uint64_t SavedGroups(const Segment* segment) const {
    return segment->version == version_ ? segment->saved : 0;
  }

  HashDirectory directory_;
  size_t size_ = 0;
  size_t marked_ = 0;
  uint64_t version_ = 0;  // of the last snapshot begun
  std::unique_ptr<Snapshot> snapshot_;
  enum class Sweep : uint8_t { kNone, kGrow, kShrink };
  Sweep sweep_ = Sweep::kNone;
  uint64_t sweep_point_ = 0;  // hash-order point that the sweep has come to
  size_t moved_ = 0;
};

template <typename Matches>
void* HashTableCore::FindIf(uint64_t hash, Position* at, Matches&& matches) const {
  const Word word = directory_.WordAt(hash);
  if (word == 0) return nullptr;
  const uint32_t lines = hash_layout::LinesOf(word);
  const uint32_t position = hash_layout::PositionIn(hash, hash_layout::DepthOf(word));
  const uint8_t tag = hash_layout::TagOf(hash);
  Segment* segment = hash_layout::SegmentOf(word);
  uint32_t index = hash_layout::HomeOf(position, lines);
  for (uint32_t steps = 0; steps < lines; ++steps) {
    const Line* line = segment->line(index);
    uint32_t candidates = MatchTag(line->meta, tag);
    while (candidates != 0) {
      const unsigned slot = static_cast<unsigned>(std::countr_zero(candidates));
      const Cell cell = line->cells[slot];
      if (hash_layout::PositionOf(cell) == position && matches(hash_layout::ItemOf(cell))) {
        *at = Position(segment, index, slot);
        return hash_layout::ItemOf(cell);
      }
      candidates &= candidates - 1;
    }
    if (line->passed() == 0) return nullptr;  // I3
    index = index + 1 == lines ? 0 : index + 1;
  }
  return nullptr;
}

// The line behind the home line comes along: one item in eight sits there or further, and waiting for its line and then
// for the item would cost more than all the spare lines.
inline void HashTableCore::PrefetchLine(uint64_t hash) const {
  const Word word = directory_.WordAt(hash);
  if (word == 0) return;
  const uint32_t position = hash_layout::PositionIn(hash, hash_layout::DepthOf(word));
  const Line* home =
      hash_layout::SegmentOf(word)->line(hash_layout::HomeOf(position, hash_layout::LinesOf(word)));
  Prefetch(home);
  Prefetch(home + 1);
}

inline void HashTableCore::PrefetchRoom(uint64_t hash) const {
  const Word word = directory_.WordAt(hash);
  if (word == 0) return;
  const uint32_t position = hash_layout::PositionIn(hash, hash_layout::DepthOf(word));
  const Segment* segment = hash_layout::SegmentOf(word);
  Prefetch(segment);
  Prefetch(segment->line(hash_layout::HomeOf(position, hash_layout::LinesOf(word))));
}

inline void HashTableCore::PrefetchItem(uint64_t hash) const {
  const Word word = directory_.WordAt(hash);
  if (word == 0) return;
  const uint32_t lines = hash_layout::LinesOf(word);
  const uint32_t position = hash_layout::PositionIn(hash, hash_layout::DepthOf(word));
  const uint32_t home = hash_layout::HomeOf(position, lines);
  const uint32_t end = std::min(home + 2, lines);
  const uint8_t tag = hash_layout::TagOf(hash);
  for (uint32_t index = home; index < end; ++index) {
    const Line* line = hash_layout::SegmentOf(word)->line(index);
    for (uint32_t candidates = MatchTag(line->meta, tag); candidates != 0;
         candidates &= candidates - 1) {
      const Cell cell = line->cells[std::countr_zero(candidates)];
      if (hash_layout::PositionOf(cell) != position) continue;
      const char* item = static_cast<const char*>(hash_layout::ItemOf(cell));
      Prefetch(item);
      Prefetch(item + 32);  // an item of 40 bytes lies in two lines as often as not
      return;
    }
    if (line->passed() == 0) return;
  }
}

}  // namespace norn
