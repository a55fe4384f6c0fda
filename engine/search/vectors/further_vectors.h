#pragma once
// FurtherVectors: of the documents that have several vectors in one field, all but the first. A document is as near as its nearest one.
//
// First vectors go by their document's number in the field's own VectorIndex, which is `first` below. These lie in another, under numbers
// of their own. Its graph is not stored in snapshots.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "engine/search/vectors/vector_index.h"

namespace norn::search {

class FurtherVectors {
 public:
  explicit FurtherVectors(const VectorOptions& options);

  size_t size() const { return index_.size(); }
  size_t UsedBytes() const {
    return index_.UsedBytes() + owners_.UsedBytes() + nodes_.UsedBytes() + list_bytes_;
  }

  // Replaces the document's vectors by those whose stored forms follow each other in `stored`.
  void Set(DocId doc, std::string_view stored, uint64_t key_hash, Pace& pace);
  bool FreeSome() { return index_.FreeSome(); }
  // As Index::Move.
  bool Move(uint32_t number, Mover& mover);

  // These answer as the functions of VectorIndex do, but over all vectors and with each document once.
  std::optional<float> DistanceTo(const VectorIndex& first, VectorRef vector, DocId doc,
                                  Pace& pace) const;
  std::vector<Neighbor> ScanListed(const VectorIndex& first, const VectorIndex::Probe& probe,
                                   VectorIndex::Lister list) const;
  std::optional<std::vector<Neighbor>> Walk(const VectorIndex& first,
                                            const VectorIndex::Probe& probe, size_t ef,
                                            size_t passing) const;
  // Appends the documents that may have one of these vectors within the radius, some perhaps twice. Ignores the probe's stretch.
  void AppendWithin(const VectorIndex::Probe& probe, double radius, double epsilon,
                    std::vector<DocId>* docs) const;

 private:
  // A document's distance, and between which bounds the true one lies.
  struct Bounded {
    Neighbor neighbor;
    float least;
    float most;
  };

  // Requires a document with a first vector.
  Bounded Measure(const VectorIndex& first, VectorRef vector, DocId doc, Pace& pace) const;
  // Returns the documents that may be among the k nearest. Requires each at most once.
  std::vector<Neighbor> Select(std::vector<Bounded> all, size_t k) const;
  // Returns at least k documents with near vectors among these, or all that pass the filter.
  std::vector<DocId> NearOwners(const VectorIndex::Probe& probe, size_t ef, size_t passing) const;

  const size_t stored_bytes_;
  VectorIndex index_;
  SparseArray<DocId> owners_;                 // by node
  SparseArray<std::vector<uint32_t>> nodes_;  // by document
  size_t list_bytes_ = 0;
};

}  // namespace norn::search
