#pragma once
// PostingList: the documents that have some form of one lexeme (vocabulary.h), in compressed blocks of about 128 postings.
//
//   block:    first and last document, peaks, three bit widths, and a pointer to the postings
//   posting:  | gap to the document before | slot of the form | count - 1 |      each in the block's width
//
// Only the last block grows in place. Any other change encodes a new block and drops the old one. So a list has no deleted entries,
// needs no compaction, and always knows its exact number of documents, which makes scores independent of the index's history.
//
//   I1  Postings ascend by document and slot. Those of one document lie in one block.
//   I2  A block's peaks are those of exactly its documents.

#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <memory>
#include <span>

#include "absl/container/inlined_vector.h"
#include "absl/functional/function_ref.h"
#include "engine/search/base/doc_id.h"
#include "engine/search/base/mover.h"
#include "engine/search/text/scoring.h"

namespace norn::search::text {

inline constexpr DocId kNoDoc = UINT32_MAX;

struct Posting {
  DocId doc;
  uint32_t slot;
  uint32_t count;
};

class PostingBlock {
 public:
  // Requires at least one posting.
  PostingBlock(std::span<const Posting> postings, Peaks peaks);

  DocId first() const { return first_; }
  DocId last() const { return last_; }
  const Peaks& peaks() const { return peaks_; }

 private:
  friend class PostingCursor;
  friend class PostingList;

  static_assert(std::endian::native == std::endian::little);
  // Returns at least 57 bits.
  static uint64_t BitsAt(const uint8_t* bytes, size_t bit) {
    uint64_t word;
    std::memcpy(&word, bytes + bit / 8, sizeof(word));
    return word >> bit % 8;
  }
  static uint64_t Mask(uint32_t bits) { return (uint64_t{1} << bits) - 1; }

  const uint8_t* bytes() const;
  size_t stride() const { return size_t{gap_bits_} + slot_bits_ + count_bits_; }
  // The allocation of a block with these widths and `size` postings.
  size_t BytesFor(size_t size) const;
  bool Fits(const Posting& posting) const;
  // Requires that it fits the widths and the allocation.
  void Write(const Posting& posting);
  // Requires that it fits the widths.
  void Append(const Posting& posting);

  std::unique_ptr<uint8_t[]> bytes_;  // null if all widths are 0
  DocId first_;
  DocId last_;
  uint32_t size_ = 0;
  Peaks peaks_;
  uint8_t gap_bits_ = 0;
  uint8_t slot_bits_ = 0;
  uint8_t count_bits_ = 0;
};

class PostingList {
 public:
  // Returns the impact of a document, given its postings.
  using ImpactOf = absl::FunctionRef<Impact(std::span<const Posting>)>;

  // Replaces the document's postings; none removes it. Returns by how many bytes the list has grown.
  ptrdiff_t Put(DocId doc, std::span<const Posting> postings, ImpactOf impact_of);

  // Frees up to `count` blocks of a list that is no longer used, and returns how many.
  size_t FreeSome(size_t count);
  void Move(Mover& mover);

  uint32_t documents() const { return documents_; }
  std::span<const PostingBlock> blocks() const { return {blocks_.data(), blocks_.size()}; }

 private:
  using Decoded = absl::InlinedVector<Posting, 192>;

  static void Decode(const PostingBlock& block, Decoded* postings);
  static PostingBlock Encode(std::span<const Posting> postings, ImpactOf impact_of);
  ptrdiff_t Append(std::span<const Posting> postings, Impact impact);
  ptrdiff_t Rewrite(DocId doc, std::span<const Posting> postings, ImpactOf impact_of);
  // Replaces `count` blocks by as many as the postings need.
  ptrdiff_t Replace(size_t at, size_t count, std::span<const Posting> postings, ImpactOf impact_of);

  absl::InlinedVector<PostingBlock, 1> blocks_;
  uint32_t documents_ = 0;
};

// Reads blocks forwards, straight from their bits. It is small, because a prefix may open many thousands.
class PostingCursor {
 public:
  // The slot and count of a posting, decoded on demand.
  class Payload {
   public:
    uint32_t slot() const { return static_cast<uint32_t>(Bits() & Mask(block_.slot_bits_)); }
    uint32_t count() const {
      return 1 + static_cast<uint32_t>(Bits() >> block_.slot_bits_ & Mask(block_.count_bits_));
    }

   private:
    friend class PostingCursor;

    Payload(const PostingBlock& block, const uint8_t* bytes, size_t bit)
        : block_(block), bytes_(bytes), bit_(bit) {}
    uint64_t Bits() const { return PostingBlock::BitsAt(bytes_, bit_ + block_.gap_bits_); }

    const PostingBlock& block_;
    const uint8_t* bytes_;
    size_t bit_;
  };

  explicit PostingCursor(std::span<const PostingBlock> blocks)
      : end_(blocks.data() + blocks.size()) {
    Enter(blocks.data());
  }

  // kNoDoc at the end.
  DocId doc() const { return doc_; }
  // From the current block on.
  std::span<const PostingBlock> blocks() const { return {block_, end_}; }

  // Moves to the first posting of `target` or of a later document. Never moves back.
  void SkipTo(DocId target) {
    if (doc_ < target) SkipAhead(target);
  }

  // Calls visit(doc, payload) for the postings of the current block that lie before `end`, and moves past them. Requires doc() < end.
  template <typename Visit>
  void ReadBlock(DocId end, Visit&& visit) {
    const PostingBlock& block = *block_;
    const uint8_t* const bytes = block.bytes();
    const size_t stride = block.stride();
    const uint64_t gap_mask = Mask(block.gap_bits_);
    DocId doc = doc_;
    uint32_t left = left_;
    size_t bit = (block.size_ - left) * stride;
    do {
      visit(doc, Payload(block, bytes, bit));
      if (--left == 0) return Enter(block_ + 1);
      bit += stride;
      doc += static_cast<DocId>(PostingBlock::BitsAt(bytes, bit) & gap_mask);
    } while (doc < end);
    doc_ = doc;
    left_ = left;
  }

 private:
  static uint64_t Mask(uint32_t bits) { return PostingBlock::Mask(bits); }

  void Enter(const PostingBlock* block) {
    block_ = block;
    doc_ = block == end_ ? kNoDoc : block->first_;
    left_ = block == end_ ? 0 : block->size_;
  }
  void SkipAhead(DocId target);

  const PostingBlock* block_ = nullptr;
  const PostingBlock* end_;
  DocId doc_ = kNoDoc;
  uint32_t left_ = 0;  // postings of the block, with the current one
};

inline const uint8_t* PostingBlock::bytes() const {
  static constexpr std::array<uint8_t, sizeof(uint64_t)> kZeros = {};
  return bytes_ != nullptr ? bytes_.get() : kZeros.data();
}

}  // namespace norn::search::text
