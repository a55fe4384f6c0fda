#pragma once
// For tests and fuzz targets: an index with one graph, which can be stored and restored.

#include <fmt/format.h>

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "engine/base/prng.h"
#include "engine/search/graphs/graph_restorer.h"
#include "engine/search/testing.h"

namespace norn::search {

class SampleGraph {
 public:
  static constexpr size_t kDimensions = 12;

  explicit SampleGraph(int m = 8)
      : definition_(
            ParseDefinition(Line(fmt::format("idx SCHEMA v VECTOR HNSW 10 TYPE FLOAT32 DIM "
                                             "{} DISTANCE_METRIC L2 M {} EF_CONSTRUCTION 40",
                                             kDimensions, m))
                                .args())
                .value()),
        index_(definition_) {}

  const Field& field() const { return definition_.fields[0]; }
  VectorIndex& vectors() { return index_.vectors(0); }
  GraphRestorer& restorer() { return *restorer_; }
  size_t steps() const { return pace_.steps(); }

  // Each seed stands for one vector.
  std::string VectorOf(uint64_t seed) const {
    Prng prng(seed);
    std::vector<double> numbers(kDimensions);
    for (double& number : numbers) number = prng.Unit();
    return field().vector.space().FromNumbers(numbers).value();
  }
  void Put(size_t key, uint64_t seed) {
    Document document{.fields = std::vector<FieldValues>(1)};
    document.fields[0].present = true;
    document.fields[0].bytes = VectorOf(seed);
    index_.Put(std::to_string(key), document, pace_);
  }
  void Erase(size_t key) { index_.Erase(std::to_string(key), pace_); }

  GraphPieces Store() {
    GraphPieces pieces;
    for (DocId next = 0; next < index_.doc_limit();) {
      pieces.push_back(EncodeGraphPiece(index_, definition_, 0, &next, pace_));
    }
    return pieces;
  }
  // Requires that it is empty.
  void BeginRestore(GraphPieces pieces) {
    restorer_ = std::make_unique<GraphRestorer>(index_, definition_,
                                                std::make_shared<GraphPieces>(std::move(pieces)));
  }
  bool RestoreSome() { return restorer_->RestoreSome(pace_); }

  // Returns the share of the true neighbours that walks find. A walk that gives up finds none.
  double Recall(size_t queries = 200) {
    constexpr size_t kNeighbors = 5;
    WalkScratch scratch;
    size_t found = 0;
    for (uint64_t seed = 1 << 20; seed < (1 << 20) + queries; ++seed) {
      const std::string query = VectorOf(seed);
      const VectorIndex::Probe probe{vectors().space().Ref(query), kNeighbors, nullptr, scratch,
                                     pace_};
      const std::vector<Neighbor> exact = vectors().Scan(probe);
      for (const Neighbor& neighbor :
           vectors().Walk(probe, 20, vectors().size()).value_or(std::vector<Neighbor>())) {
        found += static_cast<size_t>(std::ranges::count(exact, neighbor));
      }
    }
    return static_cast<double>(found) / static_cast<double>(queries * kNeighbors);
  }

 private:
  const Definition definition_;
  Index index_;
  std::unique_ptr<GraphRestorer> restorer_;
  Pace pace_;
};

}  // namespace norn::search
