#include "engine/search/graphs/stored_graph.h"

#include "engine/base/check.h"
#include "engine/base/hash.h"
#include "engine/base/knob.h"

namespace norn::search {
namespace {

// Raise it when the bytes, the hashes or the levels of keys change their meaning. Records of other versions are skipped.
constexpr uint64_t kGraphVersion = 1;
constexpr Knob kGraphPieceSteps("graph-piece-steps", 16 * 1024);
constexpr size_t kStepsPerStoredNode = 16;
// A node with a longer key is left out, so that pieces stay small.
constexpr size_t kStoredKeyBytesMax = 4096;
constexpr uint32_t kStoredLevelMax = 64;

// Covers all that decides which links a node gets.
uint64_t SignatureOf(const Field& field) {
  const VectorOptions& options = field.vector;
  VarintEncoder out;
  out.Text(field.identifier);
  out.Text(field.name);
  for (const uint32_t number :
       {static_cast<uint32_t>(options.element), static_cast<uint32_t>(options.metric),
        options.dimensions, options.m, options.ef_construction, options.compact ? 1u : 0u}) {
    out.Uint(number);
  }
  return HashBytes(out.Take(), 0);
}

}  // namespace

std::string GraphRecord::Encode() const {
  VarintEncoder out;
  out.Uint(kGraphVersion);
  out.Uint(db.value);
  out.Text(index);
  out.Uint(HashBytes(piece, 0));
  out.Text(piece);
  return out.Take();
}

std::optional<GraphRecord> GraphRecord::Parse(std::string_view bytes) {
  VarintDecoder in(bytes);
  if (in.Uint() != kGraphVersion) return std::nullopt;
  const DbIndex db{static_cast<uint32_t>(in.Uint(INT32_MAX))};
  const std::string_view index = in.Text();
  const uint64_t checksum = in.Uint();
  const std::string_view piece = in.Text();
  if (!in.ok() || !in.done() || checksum != HashBytes(piece, 0)) return std::nullopt;
  return GraphRecord{db, index, piece};
}

std::string EncodeGraphPiece(const Index& index, const Definition& definition, size_t field,
                             DocId* next, Pace& pace) {
  CHECK(HasGraph(definition.fields[field]));
  const VectorIndex& vectors = *index.column(field).vectors;
  VarintEncoder out;
  out.Uint(SignatureOf(definition.fields[field]));
  bool has_nodes = false;
  const size_t steps_end = pace.steps() + kGraphPieceSteps.value();
  for (DocId& doc = *next; doc < index.doc_limit() && pace.steps() < steps_end; ++doc) {
    pace.Step();
    const std::optional<VectorIndex::Node> node = vectors.NodeOf(doc);
    if (!node) continue;
    pace.Step(kStepsPerStoredNode + vectors.steps_per_distance());
    const std::string& key = index.doc(doc).key;
    if (key.size() > kStoredKeyBytesMax) continue;
    has_nodes = true;
    out.Uint(doc);
    out.Text(key);
    out.Uint(node->vector_hash);
    out.Uint(node->level);
    for (uint32_t level = 0; level <= node->level; ++level) {
      const std::vector<DocId> links = vectors.LiveLinks(doc, level);
      out.Uint(links.size());
      for (const DocId to : links) out.Uint(to);
      pace.Step(links.size());
    }
    pace.Step(key.size() / 4);
  }
  return has_nodes ? out.Take() : "";
}

GraphPieceReader::GraphPieceReader(std::string_view piece, const Field& field)
    : in_(piece), links_max_(2 * size_t{field.vector.m}) {
  if (in_.Uint() != SignatureOf(field)) in_.Fail();
}

bool GraphPieceReader::Next() {
  if (!in_.ok() || in_.done()) return false;
  number_ = static_cast<uint32_t>(in_.Uint(UINT32_MAX));
  key_ = in_.Text();
  node_.vector_hash = static_cast<uint32_t>(in_.Uint(UINT32_MAX));
  node_.level = static_cast<uint32_t>(in_.Uint(kStoredLevelMax));
  links_.clear();
  begins_.assign(1, 0);
  for (uint32_t level = 0; level <= node_.level && in_.ok(); ++level) {
    for (size_t left = in_.Uint(links_max_); left > 0 && in_.ok(); --left) {
      links_.push_back(static_cast<uint32_t>(in_.Uint(UINT32_MAX)));
    }
    begins_.push_back(links_.size());
  }
  return in_.ok();
}

}  // namespace norn::search
