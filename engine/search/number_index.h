#pragma once
// NumberIndex: the numbers of one field, both by document (to test one) and in order (to count and list a range). Tags use it with the
// ids of their texts, and points with their latitude.

#include <cstddef>
#include <span>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "engine/search/base/doc_id.h"
#include "engine/search/base/pace.h"
#include "engine/search/base/sparse_array.h"

namespace norn::search {

// Both ends belong to it.
struct Range {
  double min;
  double max;
};

class NumberIndex {
 public:
  // A value has `width` numbers and is ordered by the first.
  explicit NumberIndex(size_t width = 1) : width_(width) {}

  std::span<const double> Of(DocId doc) const {
    const Values* const values = column_.Find(doc);
    if (values == nullptr) return {};
    return {values->data(), values->size()};
  }
  // Replaces the document's values. Requires that none is NaN.
  void Set(DocId doc, std::span<const double> numbers);

  // Both take a document once for each of its values in the range.
  size_t Count(Range range) const;
  void List(Range range, std::vector<DocId>* docs, Pace& pace) const;

  size_t size() const { return size_; }
  size_t UsedBytes() const;
  // Moves the blocks with this number (Index::Move). Returns false if none has it or a higher one.
  bool Move(uint32_t number, Mover& mover);

 private:
  struct Entry {
    double value;
    DocId doc;

    friend bool operator<(const Entry& a, const Entry& b) {
      return a.value < b.value || (a.value == b.value && a.doc < b.doc);
    }
  };
  struct Position {
    size_t block;
    size_t at;
  };
  using Values = absl::InlinedVector<double, 1>;

  // Finds the first entry that is not less; past the end is {blocks_.size(), 0}.
  Position LowerBound(Entry entry) const;
  static size_t BytesOf(const std::vector<Entry>& block);
  void Insert(Entry entry);
  void Remove(Entry entry);

  const size_t width_;
  SparseArray<Values> column_;
  std::vector<std::vector<Entry>> blocks_;  // ascending; none is empty
  size_t size_ = 0;
  size_t heap_bytes_ = 0;  // of the blocks, and of documents with several numbers
};

}  // namespace norn::search
