#include "engine/structs/hash_table_core.h"

#include <algorithm>

namespace norn {

using namespace hash_layout;  // NOLINT: this file is about those bytes

namespace {

// Segments that are made for so many items, and filled to so much, seldom grow again before all is there.
constexpr uint32_t kReservePercent = 80;
constexpr uint32_t kReservedItems = kLinesNormalMax * kSlotsPerLine * kReservePercent / 100;

// Small items end within the cache line of this byte.
constexpr size_t kPrefetchedBytes = 48;

// Calls use(cell) for every item of these lines.
template <typename Use>
void ForEachUsed(Segment* segment, uint32_t begin_line, uint32_t end_line, Use use) {
  for (uint32_t l = begin_line; l < end_line; ++l) {
    Line* line = segment->line(l);
    for (uint32_t used = MatchUsed(line->meta); used != 0; used &= used - 1) {
      use(line->cells[std::countr_zero(used)]);
    }
  }
}

// Calls move(cell, tag) for every item of `from`.
template <typename Move>
void ForEachCell(const Segment* from, Move&& move) {
  for (uint32_t l = 0; l < from->lines; ++l) {
    const Line* line = from->line(l);
    for (uint32_t used = MatchUsed(line->meta); used != 0; used &= used - 1) {
      const unsigned slot = static_cast<unsigned>(std::countr_zero(used));
      move(line->cells[slot], line->tag(slot));
    }
  }
}

Cell WithPosition(Cell cell, uint32_t position) {
  constexpr uint64_t kBelow = (uint64_t{1} << kPositionShift) - 1;
  return (cell & kBelow) | (static_cast<uint64_t>(position) << kPositionShift);
}

void PrefetchItems(const Segment* segment, uint32_t line_index) {
  if (line_index >= segment->lines) return;
  const Line* line = segment->line(line_index);
  for (unsigned slot = 0; slot < kSlotsPerLine; ++slot) {
    // As a number, since an empty cell has no item: what is fetched of nowhere costs nothing.
    const auto item = reinterpret_cast<uintptr_t>(ItemOf(line->cells[slot]));
    Prefetch(reinterpret_cast<const void*>(item));
    Prefetch(reinterpret_cast<const void*>(item + 32));
  }
}

}  // namespace

void HashTableCore::Swap(HashTableCore& other) noexcept {
  directory_.Swap(other.directory_);
  std::swap(size_, other.size_);
  std::swap(marked_, other.marked_);
  std::swap(version_, other.version_);
  std::swap(snapshot_, other.snapshot_);
  std::swap(sweep_, other.sweep_);
  std::swap(sweep_point_, other.sweep_point_);
  std::swap(moved_, other.moved_);
}

void HashTableCore::CheckInvariants(Hasher hasher) const {
  directory_.CheckInvariants();
  hash_walk::CheckItems(directory_, hasher);
  const HashTableStats stats = Stats();
  CHECK(stats.items == size_);
  CHECK(stats.marked == marked_);
}

// ---- segments ----

Segment* HashTableCore::NewSegment(uint32_t lines, uint32_t depth, uint64_t prefix) {
  Segment* segment = directory_.NewSegment(lines, depth, prefix);
  // I5: cells bring their pending bits along.
  segment->version = version_;
  segment->saved = 0;
  return segment;
}

uint64_t HashTableCore::MoveSome(uint64_t point, BlockMover& mover,
                                 absl::FunctionRef<void*(void* item)> move) {
  Segment* const segment = directory_.MoveSegmentAt(point, mover);
  if (segment == nullptr) return 0;
  for (uint32_t index = 0; index < segment->lines; ++index) {
    Line* const line = segment->line(index);
    for (uint32_t used = MatchUsed(line->meta); used != 0; used &= used - 1) {
      Prefetch(ItemOf(line->cells[std::countr_zero(used)]));
    }
    for (uint32_t used = MatchUsed(line->meta); used != 0; used &= used - 1) {
      Cell& cell = line->cells[std::countr_zero(used)];
      cell = WithItem(cell, move(ItemOf(cell)));
    }
  }
  return PointBehind(point, segment->depth);
}

void HashTableCore::Place(Segment* segment, Cell cell, uint8_t tag) {
  uint32_t index = HomeOf(PositionOf(cell), segment->lines);
  Line* line = segment->line(index);
  uint32_t empty = MatchEmpty(line->meta);
  while (empty == 0) {
    line->AddPassed();
    index = index + 1 == segment->lines ? 0 : index + 1;
    line = segment->line(index);
    empty = MatchEmpty(line->meta);
  }
  const unsigned slot = static_cast<unsigned>(std::countr_zero(empty));
  line->cells[slot] = cell;
  line->set_tag(slot, tag);
  ++segment->items;
  if (!IsMarked(cell)) return;
  ++segment->marked;
  segment->marked_groups |= uint64_t{1} << segment->GroupOf(index);
}

void HashTableCore::RemoveCell(Segment* segment, uint32_t line_index, unsigned slot) {
  Line* line = segment->line(line_index);
  const Cell cell = line->cells[slot];
  uint32_t index = HomeOf(PositionOf(cell), segment->lines);
  while (index != line_index) {
    segment->line(index)->RemovePassed();
    index = index + 1 == segment->lines ? 0 : index + 1;
  }
  line->cells[slot] = 0;
  line->set_tag(slot, 0);
  --segment->items;
  --size_;
  if (IsMarked(cell)) DropMark(segment);
}

void HashTableCore::AddMark(Segment* segment, uint32_t line_index) {
  ++marked_;
  segment->marked_groups |= uint64_t{1} << segment->GroupOf(line_index);
  if (++segment->marked == 1) directory_.PointAt(segment);
}

void HashTableCore::DropMark(Segment* segment) {
  --marked_;
  if (--segment->marked > 0) return;
  segment->marked_groups = 0;
  directory_.PointAt(segment);
}

// ---- changing ----

void HashTableCore::InsertItem(void* item, uint64_t hash, bool mark, Hasher hasher) {
  CHECK((reinterpret_cast<uint64_t>(item) & ~kItemMask) == 0);
  moved_ = 0;
  if (directory_.WordAt(hash) == 0) directory_.PointAt(NewSegment(1, 0, 0));
  Segment* segment = SegmentOf(directory_.WordAt(hash));
  while (segment->items >= LimitOf(segment->lines)) {
    Grow(segment, hasher);
    segment = SegmentOf(directory_.WordAt(hash));
  }
  if (snapshot_ != nullptr) FlagPending(segment);
  Place(segment, MakeCell(item, PositionIn(hash, segment->depth), mark), TagOf(hash));
  ++size_;
  if (mark) {
    ++marked_;
    if (segment->marked == 1) directory_.PointAt(segment);
  }
  GrowInStep(hasher);
}

void HashTableCore::ReplaceItem(Position at, void* item, bool mark) {
  CHECK((reinterpret_cast<uint64_t>(item) & ~kItemMask) == 0);
  BeforeWrite(at);
  at.cell() = WithItem(at.cell(), item);
  SetMarkAt(at, mark);
}

void HashTableCore::SetMarkAt(Position at, bool mark) {
  Cell& cell = at.cell();
  if (IsMarked(cell) == mark) return;
  BeforeWrite(at);
  cell ^= kMarkBit;
  if (mark) {
    AddMark(at.segment(), at.line_index());
  } else {
    DropMark(at.segment());
  }
}

void HashTableCore::EraseAt(Position at, AfterErase after) {
  moved_ = 0;
  BeforeWrite(at);
  RemoveCell(at.segment(), at.line_index(), at.slot());
  if (after == AfterErase::kMayShrink) ShrinkInStep();
}

void HashTableCore::Clear() {
  snapshot_.reset();
  ClearSome(SIZE_MAX, nullptr);
}

bool HashTableCore::ClearSome(size_t segments, const Visit* visit) {
  CHECK(snapshot_ == nullptr);
  const size_t words = directory_.size();
  for (size_t i = 0; i < words; ++i) {
    Segment* segment = SegmentOf(directory_[i]);
    if (segment == nullptr) continue;
    if (segments-- == 0) return false;
    if (visit != nullptr)
      ForEachUsed(segment, 0, segment->lines, [visit](Cell cell) { (*visit)(ItemOf(cell)); });
    size_ -= segment->items;
    marked_ -= segment->marked;
    directory_.ClearWordsOf(segment);
    directory_.FreeSegment(segment);
  }
  directory_.Reset();
  sweep_ = Sweep::kNone;
  return true;
}

// ---- resizing: whatever moves items first flags them for a running snapshot (I5) ----

// A split needs a deeper directory at times, and a directory must stay small beside the items: at most eight times as
// deep as evenly spread items would make it. Hashes too unevenly spread for that pile up in big segments instead (I7).
bool HashTableCore::MaySplit(const Segment* segment) const {
  const uint64_t fair = size_ / 128;
  return segment->depth < kDepthMax &&
         segment->depth < static_cast<unsigned>(std::bit_width(fair)) + 2;
}

void HashTableCore::Grow(Segment* segment, Hasher hasher) {
  if (segment->lines >= kLinesNormalMax && MaySplit(segment)) {
    Split(segment, hasher);
    return;
  }
  Resize(segment, NextLines(segment->lines));
}

void HashTableCore::Reserve(size_t items) {
  if (directory_.segments() > 0 || snapshot_ != nullptr || items == 0) return;
  uint32_t depth = 0;
  while ((items >> depth) > kReservedItems && depth < kDepthMax) ++depth;
  while (directory_.depth() < depth) directory_.Double();
  const uint32_t lines = LinesFor(static_cast<uint32_t>(items >> depth), kReservePercent);
  for (uint64_t i = 0; i < uint64_t{1} << depth; ++i) {
    directory_.PointAt(NewSegment(lines, depth, depth == 0 ? 0 : i << (64 - depth)));
  }
}

// Positions stay, so no item is touched: some nanoseconds each.
void HashTableCore::Resize(Segment* segment, uint32_t lines) {
  FlagPending(segment);
  Segment* resized = NewSegment(lines, segment->depth, segment->prefix);
  ForEachCell(segment, [resized](Cell cell, uint8_t tag) { Place(resized, cell, tag); });
  moved_ += resized->items;
  directory_.FreeSegment(segment);
  directory_.PointAt(resized);
}

// The top bit of a position becomes prefix; a new bit comes in at the bottom, and for that the items' hashes are
// computed again, with the items of two lines ahead on their way from memory.
void HashTableCore::Split(Segment* segment, Hasher hasher) {
  FlagPending(segment);
  if (segment->depth == directory_.depth()) directory_.Double();
  const uint32_t depth = segment->depth + 1;
  constexpr uint32_t kTop = 1u << (kPositionBits - 1);
  uint32_t upper_items = 0;
  ForEachCell(segment, [&](Cell cell, uint8_t) { upper_items += PositionOf(cell) >= kTop; });
  // Both halves alike, so that segments stay in step; unless a bad hash makes them very uneven.
  const uint32_t lines = LinesFor(segment->items / 2, kRefitPercent);
  const auto lines_for = [lines](uint32_t items) { return std::max(lines, LinesFor(items, 90)); };
  Segment* lower = NewSegment(lines_for(segment->items - upper_items), depth, segment->prefix);
  Segment* upper =
      NewSegment(lines_for(upper_items), depth, segment->prefix | (uint64_t{1} << (64 - depth)));
  PrefetchItems(segment, 0);
  PrefetchItems(segment, 1);
  for (uint32_t l = 0; l < segment->lines; ++l) {
    PrefetchItems(segment, l + 2);
    const Line* line = segment->line(l);
    for (uint32_t used = MatchUsed(line->meta); used != 0; used &= used - 1) {
      const unsigned slot = static_cast<unsigned>(std::countr_zero(used));
      const Cell cell = line->cells[slot];
      const uint64_t hash = hasher(ItemOf(cell));
      Place(PositionOf(cell) >= kTop ? upper : lower, WithPosition(cell, PositionIn(hash, depth)),
            line->tag(slot));
    }
  }
  CHECK(upper->items == upper_items);
  moved_ += segment->items;
  directory_.FreeSegment(segment);
  directory_.PointAt(lower);
  directory_.PointAt(upper);
}

// The lowest bit of a position is dropped and the last bit of the prefix comes in at the top: no item is touched.
bool HashTableCore::MergeIfSparse(Segment* segment) {
  if (segment->depth == 0 || segment->items >= kMergeItemsBelow) return false;
  const uint64_t last_bit = uint64_t{1} << (64 - segment->depth);
  const Word buddy_word = directory_.WordAt(segment->prefix ^ last_bit);
  if (DepthOf(buddy_word) != segment->depth) return false;
  Segment* buddy = SegmentOf(buddy_word);
  const uint32_t items = segment->items + buddy->items;
  if (items > kMergeSumMax) return false;
  FlagPending(segment);
  FlagPending(buddy);
  Segment* merged =
      NewSegment(LinesFor(items, kRefitPercent), segment->depth - 1, segment->prefix & ~last_bit);
  for (Segment* from : {segment, buddy}) {
    const uint32_t top = (from->prefix & last_bit) == 0 ? 0 : 1u << (kPositionBits - 1);
    ForEachCell(from, [&](Cell cell, uint8_t tag) {
      Place(merged, WithPosition(cell, top | (PositionOf(cell) >> 1)), tag);
    });
  }
  moved_ += items;
  directory_.FreeSegment(segment);
  directory_.FreeSegment(buddy);
  directory_.PointAt(merged);
  directory_.ShrinkToFit();
  return true;
}

// ---- sweeps ----

// Segments fill at nearly the same time, but not in the order in which they lie in memory. Growing each when it
// is full would free blocks of one size here and there, long before their neighbours, and the allocator could give nothing
// back or reuse it for the next size. So all are resized in hash order, a little early or late, which is the order in which the
// last sweep allocated them.
void HashTableCore::GrowInStep(Hasher hasher) {
  if (sweep_ != Sweep::kGrow) {
    if (size_ * 100 < Slots() * kGrowPercent) return;
    sweep_ = Sweep::kGrow;
    sweep_point_ = 0;
  }
  if (size_ % kChangesPerStep != 0 || moved_ > 0) return;
  Segment* segment = SegmentOf(directory_.WordAt(sweep_point_));
  sweep_point_ = PointBehind(sweep_point_, segment->depth);
  if (sweep_point_ == 0) sweep_ = Sweep::kNone;
  if (segment->items * 100 < segment->lines * kSlotsPerLine * kSweepPercent) return;
  if (segment->lines < kLinesNormalMax || MaySplit(segment)) Grow(segment, hasher);
}

void HashTableCore::ShrinkInStep() {
  if (sweep_ != Sweep::kShrink && !ShouldShrink()) return;
  if (size_ % kChangesPerStep == 0) CompactSome(1);
}

void HashTableCore::CompactSome(size_t segments) {
  moved_ = 0;
  while (segments-- > 0 && directory_.segments() > 0) {
    if (sweep_ != Sweep::kShrink) {
      if (!ShouldShrink()) return;
      sweep_ = Sweep::kShrink;
      sweep_point_ = 0;
    }
    ShrinkNextSegment();
  }
}

void HashTableCore::ShrinkNextSegment() {
  Segment* segment = SegmentOf(directory_.WordAt(sweep_point_));
  sweep_point_ = PointBehind(sweep_point_, segment->depth);
  if (sweep_point_ == 0) sweep_ = Sweep::kNone;
  if (size_ == 0 && directory_.depth() == 0) {
    directory_.FreeSegment(segment);
    directory_.Reset();
    sweep_ = Sweep::kNone;
    return;
  }
  if (MergeIfSparse(segment)) return;
  const uint32_t lines = LinesFor(segment->items, kRefitPercent);
  if (lines < segment->lines) Resize(segment, lines);
}

// ---- snapshots: what is about to change is shown first, what does not change is walked (I5) ----

void HashTableCore::BeginSnapshot(SnapshotVisit visit) {
  CHECK(snapshot_ == nullptr);
  ++version_;
  snapshot_ = std::make_unique<Snapshot>();
  snapshot_->visit = std::move(visit);
}

void HashTableCore::EndSnapshot() { snapshot_.reset(); }

bool HashTableCore::SaveSome(size_t lines) {
  CHECK(snapshot_ != nullptr);
  while (!snapshot_->walked) {
    if (lines == 0) return false;
    const Word word = directory_.WordAt(snapshot_->next_prefix);
    Segment* segment = SegmentOf(word);
    const uint64_t pending = segment == nullptr ? 0 : ~SavedGroups(segment) & segment->AllGroups();
    if (pending == 0) {
      snapshot_->next_prefix = PointBehind(snapshot_->next_prefix, DepthOf(word));
      snapshot_->walked = snapshot_->next_prefix == 0;
      --lines;
      continue;
    }
    SaveGroup(segment, static_cast<unsigned>(std::countr_zero(pending)));
    lines -= std::min(lines, size_t{1} << segment->GroupShift());
  }
  return true;
}

void HashTableCore::FlagPending(Segment* segment) {
  if (snapshot_ == nullptr || segment->version == version_) return;
  segment->version = version_;
  segment->saved = 0;
  ForEachUsed(segment, 0, segment->lines, [](Cell& cell) { cell |= kPendingBit; });
}

void HashTableCore::SaveItem(Position at) {
  FlagPending(at.segment());
  SaveCell(at.cell());
}

void HashTableCore::SaveGroup(Segment* segment, unsigned group) {
  FlagPending(segment);
  segment->saved |= uint64_t{1} << group;
  const unsigned shift = segment->GroupShift();
  const uint32_t begin = group << shift;
  const uint32_t end = std::min(segment->lines, (group + 1) << shift);
  // Items lie anywhere in memory: asked for all at once, their misses overlap. Without, they are most of a snapshot's cost.
  ForEachUsed(segment, begin, end, [](Cell cell) {
    if ((cell & kPendingBit) == 0) return;
    Prefetch(ItemOf(cell));
    Prefetch(static_cast<char*>(ItemOf(cell)) + kPrefetchedBytes);
  });
  ForEachUsed(segment, begin, end, [this](Cell& cell) { SaveCell(cell); });
}

void HashTableCore::SaveCell(Cell& cell) {
  if ((cell & kPendingBit) == 0) return;
  cell &= ~kPendingBit;
  snapshot_->visit(ItemOf(cell));
}

}  // namespace norn
