#include "engine/search/text/postings.h"

#include <algorithm>
#include <utility>

#include "engine/base/allocation.h"
#include "engine/base/check.h"

namespace norn::search::text {
namespace {

// Appending begins a new block at this size.
constexpr size_t kBlockPostings = 128;
// Other changes split a block above the one size, and merge it with a neighbour below the other.
constexpr size_t kBlockPostingsMax = 160;
constexpr size_t kBlockPostingsMin = 32;

uint8_t WidthOf(uint32_t value) { return static_cast<uint8_t>(std::bit_width(value)); }

void OrBitsAt(uint8_t* bytes, size_t bit, uint64_t value) {
  uint64_t word;
  std::memcpy(&word, bytes + bit / 8, sizeof(word));
  word |= value << bit % 8;
  std::memcpy(bytes + bit / 8, &word, sizeof(word));
}

// Returns the first place from `at` on where the postings of a document begin, or the size.
size_t DocumentStart(std::span<const Posting> postings, size_t at) {
  while (at < postings.size() && postings[at].doc == postings[at - 1].doc) ++at;
  return at;
}

}  // namespace

// ---- PostingBlock ----

PostingBlock::PostingBlock(std::span<const Posting> postings, Peaks peaks)
    : first_(postings[0].doc), last_(first_), peaks_(peaks) {
  uint32_t gaps = 0, slots = 0, counts = 0;
  DocId before = first_;
  for (const Posting& posting : postings) {
    gaps |= posting.doc - std::exchange(before, posting.doc);
    slots |= posting.slot;
    counts |= posting.count - 1;
  }
  gap_bits_ = WidthOf(gaps);
  slot_bits_ = WidthOf(slots);
  count_bits_ = WidthOf(counts);
  CHECK(slot_bits_ + count_bits_ <= 57);
  if (stride() > 0) bytes_ = std::make_unique<uint8_t[]>(BytesFor(postings.size()));
  for (const Posting& posting : postings) Write(posting);
}

size_t PostingBlock::BytesFor(size_t size) const {
  return stride() == 0 ? 0 : AllocationBytes(size * stride() / 8 + sizeof(uint64_t));
}

bool PostingBlock::Fits(const Posting& posting) const {
  return posting.doc - last_ <= Mask(gap_bits_) && posting.slot <= Mask(slot_bits_) &&
         posting.count - 1 <= Mask(count_bits_);
}

void PostingBlock::Write(const Posting& posting) {
  if (bytes_ != nullptr) {
    const size_t bit = size_ * stride();
    OrBitsAt(bytes_.get(), bit, posting.doc - last_);
    const uint64_t payload = posting.slot | uint64_t{posting.count - 1} << slot_bits_;
    if (payload != 0) OrBitsAt(bytes_.get(), bit + gap_bits_, payload);
  }
  last_ = posting.doc;
  ++size_;
}

void PostingBlock::Append(const Posting& posting) {
  if (BytesFor(size_ + 1) > BytesFor(size_)) {
    auto grown = std::make_unique<uint8_t[]>(BytesFor(size_ + 1));
    std::copy_n(bytes_.get(), BytesFor(size_), grown.get());
    bytes_ = std::move(grown);
  }
  Write(posting);
}

// ---- PostingList ----

void PostingList::Decode(const PostingBlock& block, Decoded* postings) {
  PostingCursor({&block, 1}).ReadBlock(kNoDoc, [&](DocId doc, PostingCursor::Payload payload) {
    postings->push_back({doc, payload.slot(), payload.count()});
  });
}

PostingBlock PostingList::Encode(std::span<const Posting> postings, ImpactOf impact_of) {
  Peaks peaks;
  for (size_t at = 0, next = 0; at < postings.size(); at = next) {
    next = DocumentStart(postings, at + 1);
    peaks.Add(impact_of(postings.subspan(at, next - at)));
  }
  return {postings, peaks};
}

ptrdiff_t PostingList::Put(DocId doc, std::span<const Posting> postings, ImpactOf impact_of) {
  const auto directory_bytes = [this] {
    const size_t blocks = blocks_.capacity();
    return static_cast<ptrdiff_t>(blocks > 1 ? AllocationBytes(blocks * sizeof(PostingBlock)) : 0);
  };
  ptrdiff_t growth = -directory_bytes();
  if (!blocks_.empty() && doc <= blocks_.back().last()) {
    growth += Rewrite(doc, postings, impact_of);
  } else if (!postings.empty()) {
    growth += Append(postings, impact_of(postings));
  }
  return growth + directory_bytes();
}

ptrdiff_t PostingList::Append(std::span<const Posting> postings, Impact impact) {
  ++documents_;
  size_t bytes_before = 0;
  if (blocks_.empty() || blocks_.back().size_ >= kBlockPostings) {
    blocks_.emplace_back(postings, Peaks());
  } else {
    PostingBlock& block = blocks_.back();
    bytes_before = block.BytesFor(block.size_);
    for (; !postings.empty() && block.Fits(postings[0]); postings = postings.subspan(1)) {
      block.Append(postings[0]);
    }
    if (!postings.empty()) {
      Decoded all;
      Decode(block, &all);
      all.insert(all.end(), postings.begin(), postings.end());
      block = PostingBlock({all.data(), all.size()}, block.peaks_);
    }
  }
  PostingBlock& last = blocks_.back();
  last.peaks_.Add(impact);
  return static_cast<ptrdiff_t>(last.BytesFor(last.size_) - bytes_before);
}

ptrdiff_t PostingList::Rewrite(DocId doc, std::span<const Posting> postings, ImpactOf impact_of) {
  const auto is_before = [doc](const PostingBlock& block) { return block.last() < doc; };
  auto at = static_cast<size_t>(std::partition_point(blocks_.begin(), blocks_.end(), is_before) -
                                blocks_.begin());
  const bool merges = blocks_[at].size_ < kBlockPostingsMin && at + 1 < blocks_.size();
  Decoded all;
  Decode(blocks_[at], &all);
  if (merges) Decode(blocks_[at + 1], &all);
  const auto [begin, end] =
      std::equal_range(all.begin(), all.end(), Posting{doc, 0, 0},
                       [](const Posting& a, const Posting& b) { return a.doc < b.doc; });
  if (begin != end) --documents_;
  if (!postings.empty()) ++documents_;
  all.insert(all.erase(begin, end), postings.begin(), postings.end());
  return Replace(at, merges ? 2 : 1, {all.data(), all.size()}, impact_of);
}

ptrdiff_t PostingList::Replace(size_t at, size_t count, std::span<const Posting> postings,
                               ImpactOf impact_of) {
  const size_t cut = postings.size() > kBlockPostingsMax
                         ? DocumentStart(postings, postings.size() / 2)
                         : postings.size();
  ptrdiff_t growth = 0;
  for (const PostingBlock& block : blocks().subspan(at, count)) {
    growth -= static_cast<ptrdiff_t>(block.BytesFor(block.size_));
  }
  const size_t end = at + count;
  for (const std::span<const Posting> part : {postings.first(cut), postings.subspan(cut)}) {
    if (part.empty()) continue;
    PostingBlock block = Encode(part, impact_of);  // I2
    growth += static_cast<ptrdiff_t>(block.BytesFor(block.size_));
    if (at < end) {
      blocks_[at] = std::move(block);
    } else {
      blocks_.insert(blocks_.begin() + at, std::move(block));
    }
    ++at;
  }
  if (at < end) blocks_.erase(blocks_.begin() + at, blocks_.begin() + end);
  if (blocks_.size() * 3 < blocks_.capacity()) blocks_.shrink_to_fit();
  return growth;
}

size_t PostingList::FreeSome(size_t count) {
  count = std::min(count, blocks_.size());
  blocks_.erase(blocks_.end() - count, blocks_.end());
  return count;
}

void PostingList::Move(Mover& mover) {
  mover.Move(blocks_);
  for (PostingBlock& block : blocks_) mover.Move(block.bytes_, block.BytesFor(block.size_));
}

// ---- PostingCursor ----

void PostingCursor::SkipAhead(DocId target) {
  if (block_->last() < target) {
    const auto is_before = [target](const PostingBlock& block) { return block.last() < target; };
    const PostingBlock* low = block_ + 1;
    ptrdiff_t step = 1;  // gallops, because most targets are near
    for (; step < end_ - low && is_before(low[step - 1]); step *= 2) low += step;
    Enter(std::partition_point(low, low + std::min(step, end_ - low), is_before));
  }
  if (doc_ < target) ReadBlock(target, [](DocId, Payload) {});
}

}  // namespace norn::search::text
