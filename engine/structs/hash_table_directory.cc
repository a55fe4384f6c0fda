#include "engine/structs/hash_table_directory.h"

#include <cstdlib>
#include <cstring>
#include <utility>

#include "engine/base/check.h"
#include "engine/structs/block_mover.h"

namespace norn {

using namespace hash_layout;  // NOLINT: this file is about those bytes

void HashDirectory::Swap(HashDirectory& other) noexcept {
  std::swap(words_, other.words_);
  std::swap(root_, other.root_);
  std::swap(lines_, other.lines_);
  std::swap(segments_, other.segments_);
  std::swap(depth_, other.depth_);
  std::swap(segments_deepest_, other.segments_deepest_);
  if (depth_ == 0) words_ = &root_;
  if (other.depth_ == 0) other.words_ = &other.root_;
}

Segment* HashDirectory::NewSegment(uint32_t lines, uint32_t depth, uint64_t prefix) {
  CHECK(depth <= depth_);
  CHECK_MSG(lines <= kLinesMax, "too many items share one hash prefix");  // I7
  const size_t bytes = (lines + size_t{1}) * kLineBytes;
  void* memory = std::aligned_alloc(kLineBytes, bytes);
  CHECK(memory != nullptr);
  CHECK((reinterpret_cast<uint64_t>(memory) & ~kSegmentMask) == 0);
  std::memset(memory, 0, bytes);
  Segment* segment = static_cast<Segment*>(memory);
  segment->lines = lines;
  segment->depth = depth;
  segment->prefix = prefix;
  lines_ += lines;
  ++segments_;
  if (depth == depth_) ++segments_deepest_;
  return segment;
}

void HashDirectory::FreeSegment(Segment* segment) {
  lines_ -= segment->lines;
  --segments_;
  if (segment->depth == depth_) --segments_deepest_;
  std::free(segment);
}

void HashDirectory::Fill(const Segment* segment, Word word) {
  const size_t first = IndexOf(segment->prefix);
  const size_t words = WordsOf(segment);
  for (size_t i = 0; i < words; ++i) words_[first + i] = word;
}

void HashDirectory::Double() {
  const size_t words = size_t{1} << depth_;
  Word* doubled = static_cast<Word*>(std::malloc(2 * words * sizeof(Word)));
  CHECK(doubled != nullptr);
  for (size_t i = 0; i < words; ++i) {
    doubled[2 * i] = words_[i];
    doubled[2 * i + 1] = words_[i];
  }
  if (depth_ > 0) std::free(words_);
  words_ = doubled;
  ++depth_;
  segments_deepest_ = 0;
}

void HashDirectory::ShrinkToFit() {
  while (depth_ > 0 && segments_deepest_ == 0) {
    const size_t words = size_t{1} << (depth_ - 1);
    Word* halved = depth_ == 1 ? &root_ : static_cast<Word*>(std::malloc(words * sizeof(Word)));
    CHECK(halved != nullptr);
    for (size_t i = 0; i < words; ++i) {
      halved[i] = words_[2 * i];
      if (DepthOf(halved[i]) == depth_ - 1) ++segments_deepest_;
    }
    std::free(words_);
    words_ = halved;
    --depth_;
  }
}

void HashDirectory::Reset() {
  CHECK(segments_ == 0);
  if (depth_ > 0) std::free(words_);
  words_ = &root_;
  root_ = 0;
  depth_ = 0;
}

Segment* HashDirectory::MoveSegmentAt(uint64_t point, BlockMover& mover) {
  if (point == 0 && depth_ > 0) words_ = mover.Move(words_, ArrayBytes());
  Segment* segment = SegmentOf(WordAt(point));
  if (segment == nullptr) return nullptr;
  if (mover.Wants(segment, segment->Bytes())) {
    void* const memory = std::aligned_alloc(kLineBytes, segment->Bytes());
    CHECK(memory != nullptr && (reinterpret_cast<uint64_t>(memory) & ~kSegmentMask) == 0);
    std::memcpy(memory, segment, segment->Bytes());
    std::free(std::exchange(segment, static_cast<Segment*>(memory)));
    PointAt(segment);
  }
  return segment;
}

void HashDirectory::CheckInvariants() const {
  uint64_t lines = 0, segments = 0, deepest = 0;
  uint64_t point = 0;
  do {
    const Word word = WordAt(point);
    if (word == 0) break;
    Segment* segment = SegmentOf(word);
    CHECK(segment->prefix == point);
    for (size_t w = 0; w < WordsOf(segment); ++w) {
      CHECK(words_[IndexOf(point) + w] == MakeWord(segment));  // I1
    }
    lines += segment->lines;
    ++segments;
    deepest += segment->depth == depth_ ? 1 : 0;
    point = PointBehind(point, segment->depth);
  } while (point != 0);
  CHECK(lines == lines_);
  CHECK(segments == segments_);
  CHECK(deepest == segments_deepest_);
  CHECK(depth_ == 0 || deepest > 0);
}

}  // namespace norn
