#pragma once
// GraphRestorer: gives the graphs of an index their stored links, which is some fifty times faster than finding them again.
//
// The index is first filled from the keys as always, but its graphs add nodes without links. Then, for each graph:
//
//   match    a stored node stands for the document with its key, if that has the same vector and level
//   adopt    such a document gets the links whose targets are matched too; it is sound unless it has lost many
//   reach    follows the links from the entry
//   mend     documents that are not sound or were not reached are linked as new ones are
//
//   I1  Documents and distances come from the keys alone. Whatever the pieces say, they decide only which links there are.
//   I2  The index may change between any two steps.

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "engine/search/graphs/stored_graph.h"

namespace norn::search {

class GraphRestorer {
 public:
  // Requires an empty index of that definition, which outlives it.
  GraphRestorer(Index& index, const Definition& definition,
                std::shared_ptr<const GraphPieces> pieces);

  // Works for about a millisecond. Returns true when all graphs are complete. Requires that all keys were put.
  bool RestoreSome(Pace& pace);

  const std::shared_ptr<const GraphPieces>& pieces() const { return pieces_; }
  size_t UsedBytes() const { return piece_bytes_ + work_.docs.UsedBytes(); }
  // The nodes so far that have kept their stored links, and that were linked again.
  uint64_t kept() const { return kept_; }
  uint64_t mended() const { return mended_; }

 private:
  enum class Phase : uint8_t { kMatch, kAdopt, kReach, kMend };

  // On one graph.
  struct Work {
    Phase phase = Phase::kMatch;
    size_t next = 0;          // a piece; while it mends, a document
    DocId mend_limit = 0;     // later documents were linked when they came
    SparseArray<DocId> docs;  // by stored number
    std::vector<bool> sound;
    std::vector<bool> reached;
    std::vector<DocId> open;                         // reached, and not yet followed
    std::optional<std::pair<uint32_t, DocId>> best;  // the highest sound node, with its level
  };

  VectorIndex& vectors() { return index_.vectors(fields_.back().first); }
  // Returns true when the graph is complete.
  bool Step(Pace& pace);
  std::optional<DocId> DocOf(const GraphPieceReader& stored, Pace& pace);
  void Match(GraphPieceReader stored, Pace& pace);
  void Adopt(GraphPieceReader stored, Pace& pace);
  void BeginReach();
  void Reach(Pace& pace);
  void Mend(DocId doc, Pace& pace);

  Index& index_;
  const std::shared_ptr<const GraphPieces> pieces_;
  size_t piece_bytes_ = 0;
  std::vector<std::pair<size_t, Field>> fields_;  // with their places; it works on the last
  Work work_;
  uint64_t kept_ = 0;
  uint64_t mended_ = 0;
};

}  // namespace norn::search
