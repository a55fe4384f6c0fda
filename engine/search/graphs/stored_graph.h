#pragma once
// The links of an HNSW graph as bytes, in pieces that each stand alone. Vectors are not stored: they are in the keys.
//
//   record:  | version | database | name of the index | checksum of the piece | piece |
//   piece:   | signature of the field | node ... |
//   node:    | number | key | hash of the vector | level | for each level: count, numbers of the nodes that it links to |
//
// All are varints or texts of engine/base/varint_codec.h. The index changes between two pieces and after the last, so a stored graph
// is a hint: graph_restorer.h compares every node with the keys.

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/base/ids.h"
#include "engine/base/varint_codec.h"
#include "engine/search/index.h"

namespace norn::search {

// Of one index.
using GraphPieces = std::vector<std::string>;

struct GraphRecord {
  std::string Encode() const;
  // Returns views into `bytes`; nullopt if they are damaged or of another version.
  static std::optional<GraphRecord> Parse(std::string_view bytes);

  DbIndex db;
  std::string_view index;
  std::string_view piece;
};

inline bool HasGraph(const Field& field) {
  return field.type == FieldType::kVector && field.vector.hnsw;
}

// Encodes a field's nodes from `*next` on, for about a millisecond at most, and advances `*next`. Returns "" if it met none. The graph is
// complete when `*next` has reached the index's doc_limit(). Requires HasGraph.
std::string EncodeGraphPiece(const Index& index, const Definition& definition, size_t field,
                             DocId* next, Pace& pace);

// Reads the nodes of a piece, up to the first that is damaged. Reads none if the piece is of another field or definition.
class GraphPieceReader {
 public:
  // `piece` outlives it.
  GraphPieceReader(std::string_view piece, const Field& field);

  bool Next();

  uint32_t number() const { return number_; }
  std::string_view key() const { return key_; }
  VectorIndex::Node node() const { return node_; }
  // Requires level <= node().level.
  std::span<const uint32_t> LinksAt(uint32_t level) const {
    return std::span(links_).subspan(begins_[level], begins_[level + 1] - begins_[level]);
  }

 private:
  VarintDecoder in_;
  const size_t links_max_;
  uint32_t number_ = 0;
  std::string_view key_;
  VectorIndex::Node node_ = {};
  std::vector<uint32_t> links_;
  std::vector<size_t> begins_;  // by level, and the end
};

}  // namespace norn::search
