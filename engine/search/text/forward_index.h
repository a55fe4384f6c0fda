#pragma once
// ForwardIndex: the words of each document in their order, at two bytes for most words. It does two jobs that would otherwise each
// cost as much: it tells which posting lists a changed document was in, and it holds the positions that phrases need. The price is
// that testing a phrase reads the whole document.

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <vector>

#include "engine/search/base/doc_id.h"
#include "engine/search/base/sparse_array.h"

namespace norn::search::text {

using FormId = uint32_t;
// In a document's words it stands between two values, which no phrase spans.
inline constexpr FormId kNoForm = UINT32_MAX;
inline constexpr FormId kFormsMax = (1u << 30) - 1;

class ForwardIndex {
 public:
  // The encoded words of one document. Valid until the index changes.
  class Record {
   public:
    explicit Record(std::span<const uint16_t> units) : units_(units) {}

    // Counts one or two for each word.
    size_t size() const { return units_.size(); }
    void Prefetch() const { __builtin_prefetch(units_.data()); }

    template <typename Visit>
    void ForEach(Visit&& visit) const {
      for (size_t at = 0; at < units_.size(); ++at) {
        uint32_t code = units_[at];
        if (code >= kLongCode) code = (code - kLongCode) << 16 | units_[++at];
        visit(FormId{code - 1});
      }
    }

   private:
    std::span<const uint16_t> units_;
  };

  void Set(DocId doc, std::span<const FormId> words);
  Record Of(DocId doc) const;
  // Frees a part. Returns true when the rest is quick to destroy.
  bool FreeSome();
  // Moves the page with this number.
  void Move(uint32_t number, Mover& mover);

  // No document from here on has words.
  size_t doc_limit() const { return pages_.limit() * kPageDocs; }
  size_t UsedBytes() const { return pages_.UsedBytes() + unit_bytes_; }

 private:
  // A word's code is its form plus 1, which wraps to 0 for kNoForm. Codes from here on take two units.
  static constexpr uint32_t kLongCode = 0xc000;
  static constexpr size_t kPageDocs = 16;

  // Neighbouring documents share an allocation.
  struct Page {
    std::unique_ptr<uint16_t[]> units;
    std::array<uint32_t, kPageDocs> ends = {};

    uint32_t Begin(size_t at) const { return at == 0 ? 0 : ends[at - 1]; }
  };

  SparseArray<Page> pages_;  // none is empty
  size_t unit_bytes_ = 0;
};

}  // namespace norn::search::text
