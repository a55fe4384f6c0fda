#pragma once
// VectorIndex: nearest neighbours among the vectors of one field. FLAT compares all of them. HNSW walks a layered graph (Malkov and
// Yashunin, 2018) and deletes in place, after Xu et al., "In-Place Updates of a Graph Index for Streaming ANN Search" (2025).
//
//   I1  The same calls in the same order build the same graph: levels come from a hash, and ties go to the lower document.
//   I2  A link may outlive its target, because nodes do not know all links to them. Walks skip such links, and the next change of the
//       list drops them. If the number was used again, the link is merely a long one.
//
// A compact index keeps 8 or 4 bits of each element (compact_form.h). Its distances are estimates, and its searches return every document that
// may belong to the result: the caller compares their full vectors.
//
// Any number of searches may run at once, but none beside a change.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "engine/search/base/stretch.h"
#include "engine/search/vectors/vector_store.h"

namespace norn::search {

struct VectorOptions {
  bool hnsw = false;
  Element element = Element::kFloat32;
  uint32_t dimensions = 0;
  Metric metric = Metric::kL2;
  uint32_t m = 16;  // links of a node on upper levels; twice as many on the lowest
  uint32_t ef_construction = 200;
  uint32_t ef_runtime = 10;
  double epsilon = 0.01;  // how far beyond its radius a range search looks, as a share of it
  bool compact = false;

  bool has_bytes() const { return element == Element::kInt8 || element == Element::kUint8; }
  VectorSpace space() const { return {element, dimensions, metric}; }
};

struct Neighbor {
  float distance;
  DocId doc;

  friend bool operator==(const Neighbor&, const Neighbor&) = default;
  friend bool operator<(const Neighbor& a, const Neighbor& b) {
    return a.distance < b.distance || (a.distance == b.distance && a.doc < b.doc);
  }
};

// The memory of one search at a time, kept so that the next one need not allocate.
struct WalkScratch {
  std::vector<uint64_t> visited;  // a bit for each document; all clear between walks
  std::vector<DocId> marked;      // begins with the documents that the walk has visited
  std::vector<uint64_t> open;
  std::vector<uint64_t> best;
  // Of the neighbours that are compared together.
  std::vector<const char*> records;
  std::vector<float> measures;
  std::vector<uint64_t> admitted;
  uint64_t distances = 0;  // computed with it so far
};

class VectorIndex {
 public:
  using Filter = absl::FunctionRef<bool(DocId)>;

  struct Probe {
    VectorRef vector;
    size_t k;
    const Filter* filter;  // null: all documents pass
    WalkScratch& scratch;
    Pace& pace;
    Stretch* stretch = nullptr;  // which a comparison of all vectors keeps to
  };

  explicit VectorIndex(const VectorOptions& options);

  const VectorOptions& options() const { return options_; }
  // Of the vectors that it is given, and of what it keeps.
  const VectorSpace& full_space() const { return full_space_; }
  const VectorSpace& space() const { return store_.space(); }
  // Converts a stored vector to the form of a probe.
  std::string ProbeForm(std::string_view stored) const;
  bool has_graph() const { return options_.hnsw; }
  size_t size() const { return store_.size(); }
  size_t UsedBytes() const { return store_.UsedBytes() + upper_.UsedBytes() + upper_bytes_; }
  size_t steps_per_distance() const { return steps_per_distance_; }
  std::optional<float> DistanceTo(VectorRef vector, DocId doc) const;
  // Returns how far the true distance may be from that one. Requires a document with a vector.
  float ErrorOf(VectorRef vector, DocId doc, float distance) const;

  // Sets the vector, given in its stored form. The graph is not touched if it is the same. `key_hash` decides the level.
  void Put(DocId doc, std::string_view stored, uint64_t key_hash, Pace& pace);
  void Erase(DocId doc, Pace& pace);
  // Frees a part of an index that is no longer used. Returns true when the rest is quick to destroy.
  bool FreeSome();
  // Moves the blocks of a document (Index::Move).
  void Move(DocId doc, Mover& mover);

  // Searches return the nearest first, and a part of their result if the pace stops them.
  // Compares every vector, those of `docs`, or those that `list` visits. Ignores the filter.
  std::vector<Neighbor> Scan(const Probe& probe) const;
  std::vector<Neighbor> Scan(const Probe& probe, std::span<const DocId> docs) const;
  using Lister = absl::FunctionRef<void(absl::FunctionRef<bool(DocId)> visit)>;
  std::vector<Neighbor> ScanListed(const Probe& probe, Lister list) const;
  // Walks the graph with `ef` candidates. Returns nullopt if a scan of `passing` documents is cheaper, or the walk finds fewer than k.
  std::optional<std::vector<Neighbor>> Walk(const Probe& probe, size_t ef, size_t passing) const;
  // Finds the vectors up to `radius` away, in no order. Ignores k and the filter.
  std::vector<DocId> Within(const Probe& probe, double radius, double epsilon) const;

  // ---- for graphs that are stored (graphs/stored_graph.h); all require has_graph() ----
  struct Node {
    uint32_t level;
    uint32_t vector_hash;

    friend bool operator==(const Node&, const Node&) = default;
  };
  std::optional<Node> NodeOf(DocId doc) const;
  bool Has(DocId doc) const { return store_.Find(doc) != nullptr; }
  // Where walks begin. Requires size() > 0.
  DocId entry() const { return entry_; }
  // Requires a node of that level.
  std::vector<DocId> LiveLinks(DocId doc, uint32_t level) const;
  // Until ResumeLinking, Put adds nodes without links.
  void SuspendLinking() { suspended_ = true; }
  // Keeps those of `links` that lead to other nodes of the level, as far as they fit, and returns their count. Requires a node of that level.
  size_t AdoptLinks(DocId doc, uint32_t level, std::span<const DocId> links);
  // Walks begin at `entry` if that is a node.
  void ResumeLinking(std::optional<DocId> entry);
  // Links a node as Put does, in addition to the links that it has. Does nothing for entry(), or for a document without a vector.
  void Relink(DocId doc, Pace& pace);

  // Returns a hash of all links, for tests of I1.
  uint64_t GraphDigest() const;

 private:
  struct Beam {
    uint32_t level;
    size_t width;
    size_t visits_max = SIZE_MAX;
    std::optional<DocId> skipped = {};
  };

  size_t LinksMax(uint32_t level) const { return level == 0 ? 2 * options_.m : options_.m; }
  // Returns null unless the document is a node of that level (I2).
  char* NodeAt(DocId doc, uint32_t level) const;
  const uint32_t* LinksAt(DocId doc, uint32_t level) const;
  uint32_t* LinksAt(DocId doc, uint32_t level);
  float Between(DocId a, DocId b);

  class Shortlist;
  template <typename Visit>
  void ForEachRecord(const Probe& probe, Visit visit) const;

  Neighbor Descend(const Probe& probe, uint32_t level, std::optional<DocId> skipped) const;
  bool Explore(const Probe& probe, Neighbor start, const Beam& beam) const;
  template <typename Frontier>
  bool ExploreWith(const Probe& probe, Neighbor start, const Beam& beam) const;
  size_t Expand(const Probe& probe, DocId from, uint32_t level, size_t* visits) const;
  void Measure(VectorRef vector, std::span<const char* const> records, float* distances) const;

  void Insert(DocId doc, uint32_t level, Pace& pace);
  void SetLinks(DocId doc, uint32_t level, std::span<const Neighbor> sorted, size_t count_max);
  void Link(DocId from, DocId to, uint32_t level);
  void Bypass(DocId doc, uint32_t level);
  std::vector<Neighbor> ByDistance(DocId from, std::span<const DocId> docs);
  void ChooseEntry();

  const VectorOptions options_;
  const VectorSpace full_space_;
  const size_t steps_per_distance_;
  VectorStore store_;
  // The lists of levels 1 and up, each a count and m places.
  SparseArray<std::vector<uint32_t>> upper_;
  size_t upper_bytes_ = 0;
  DocId entry_ = 0;      // a node of the highest level
  WalkScratch scratch_;  // of changes
  bool suspended_ = false;
};

}  // namespace norn::search
