#pragma once
// VectorStore: the vectors of one field, each in a record with its links on the graph's lowest level.
//
//   record:  | elements | inverse norm | doc | level | link count | links ... |
//
//   I1  Records fill the chunks without gaps: the last one moves into the place of an erased one, so memory comes back.

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>
#include <vector>

#include "engine/search/base/doc_id.h"
#include "engine/search/base/sparse_array.h"
#include "engine/search/vectors/vector_space.h"

namespace norn::search {

class VectorStore {
 public:
  // Follows the elements of a record.
  struct Header {
    float inverse_norm;
    DocId doc;
    uint32_t level;
  };

  VectorStore(const VectorSpace& space, size_t links_max);

  const VectorSpace& space() const { return space_; }
  size_t size() const { return size_; }
  size_t UsedBytes() const {
    return chunks_.size() * AllocationBytes(per_chunk_ * record_bytes_) + records_.UsedBytes();
  }
  // One above the highest document since it was last empty: links may still name that.
  size_t doc_limit() const { return doc_limit_; }

  // Returns null if the document has no vector. A record moves with the next Erase.
  char* Find(DocId doc) const { return records_.Has(doc) ? records_[doc] : nullptr; }
  // Requires position < size().
  char* At(size_t position) const {
    return reinterpret_cast<char*>(chunks_[position / per_chunk_].get()) +
           position % per_chunk_ * record_bytes_;
  }
  Header& HeaderOf(char* record) const {
    return *reinterpret_cast<Header*>(record + space_.stored_bytes());
  }
  // Returns the count of links, which the links follow.
  uint32_t* LinksOf(char* record) const {
    return reinterpret_cast<uint32_t*>(&HeaderOf(record) + 1);
  }
  VectorRef VectorOf(char* record) const {
    return {record, normalizes_ ? HeaderOf(record).inverse_norm : 1};
  }

  // Requires that the document has no vector.
  char* Add(DocId doc, std::string_view stored, uint32_t level);
  // Requires that it has one.
  void Erase(DocId doc);
  // Frees some chunks of a store that is no longer used. Returns true when none is left.
  bool FreeSome();
  // Chunks have pages of their own, and stay.
  void Move(DocId doc, Mover& mover) { records_.Move(doc, mover); }

 private:
  struct alignas(64) Line {
    char bytes[64];
  };

  const VectorSpace space_;
  const bool normalizes_;
  const size_t record_bytes_;
  const size_t per_chunk_;
  std::vector<std::unique_ptr<Line[]>> chunks_;
  SparseArray<char*> records_;  // by document
  size_t doc_limit_ = 0;
  size_t size_ = 0;
};

}  // namespace norn::search
