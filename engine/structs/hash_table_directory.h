#pragma once
// HashDirectory: allocates the segments of a hash table, and maps each hash prefix to its segment (I1 of hash_table.h). It never looks
// at an item. Its owner decides when segments are replaced, and must free them all and call Reset before it is destroyed.

#include <cstddef>
#include <cstdint>

#include "engine/structs/hash_table_layout.h"

namespace norn {

class BlockMover;

class HashDirectory {
 public:
  using Segment = hash_layout::Segment;
  using Word = hash_layout::DirectoryWord;

  HashDirectory() = default;
  HashDirectory(const HashDirectory&) = delete;
  HashDirectory& operator=(const HashDirectory&) = delete;
  void Swap(HashDirectory& other) noexcept;

  uint32_t depth() const { return depth_; }
  size_t size() const { return size_t{1} << depth_; }  // in words
  Word operator[](size_t index) const { return words_[index]; }
  size_t IndexOf(uint64_t hash) const { return (hash >> 1) >> (63 - depth_); }
  Word WordAt(uint64_t hash) const { return words_[IndexOf(hash)]; }

  uint64_t segments() const { return segments_; }
  uint64_t lines() const { return lines_; }  // of all segments
  uint64_t UsedBytes() const {
    return (lines_ + segments_) * hash_layout::kLineBytes + ArrayBytes();
  }

  // Returns an empty segment that no word points at yet. Requires: depth <= depth().
  Segment* NewSegment(uint32_t lines, uint32_t depth, uint64_t prefix);
  // Leaves its words as they are.
  void FreeSegment(Segment* segment);
  // Sets the words of the segment's prefix. Call it again when it gets its first marked item, or loses its last.
  void PointAt(const Segment* segment) { Fill(segment, hash_layout::MakeWord(segment)); }
  void ClearWordsOf(const Segment* segment) { Fill(segment, 0); }

  void Double();
  // Halves the directory until some segment is as deep as it.
  void ShrinkToFit();
  // Requires: no segment is left.
  void Reset();

  // Offers the segment at `point` to the mover, and at point 0 the words too. Returns that segment, or null if there is none.
  Segment* MoveSegmentAt(uint64_t point, BlockMover& mover);

  // CHECKs the words and the counts; for tests.
  void CheckInvariants() const;

 private:
  size_t ArrayBytes() const { return depth_ == 0 ? 0 : sizeof(Word) << depth_; }
  size_t WordsOf(const Segment* segment) const { return size_t{1} << (depth_ - segment->depth); }
  void Fill(const Segment* segment, Word word);

  Word* words_ = &root_;
  Word root_ = 0;  // the only word while the depth is 0
  uint32_t depth_ = 0;
  uint32_t segments_deepest_ = 0;  // those as deep as the directory
  uint64_t lines_ = 0;
  uint64_t segments_ = 0;
};

}  // namespace norn
