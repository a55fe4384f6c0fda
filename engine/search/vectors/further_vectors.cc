#include "engine/search/vectors/further_vectors.h"

#include <algorithm>
#include <cmath>
#include <utility>

#include "engine/base/check.h"
#include "engine/base/hash.h"

namespace norn::search {
namespace {

size_t BytesOfNodes(size_t count) {
  return count == 0 ? 0 : AllocationBytes(count * sizeof(uint32_t));
}

void KeepDistinctDocs(std::vector<DocId>* docs) {
  std::sort(docs->begin(), docs->end());
  docs->erase(std::unique(docs->begin(), docs->end()), docs->end());
}

}  // namespace

FurtherVectors::FurtherVectors(const VectorOptions& options)
    : stored_bytes_(options.space().stored_bytes()), index_(options) {}

void FurtherVectors::Set(DocId doc, std::string_view stored, uint64_t key_hash, Pace& pace) {
  CHECK(stored.size() % stored_bytes_ == 0);
  std::vector<uint32_t> old;
  if (std::vector<uint32_t>* const found = nodes_.Find(doc)) old = std::move(*found);
  nodes_.Erase(doc);
  std::vector<uint32_t> nodes(stored.size() / stored_bytes_);
  for (size_t i = nodes.size(); i < old.size(); ++i) {
    index_.Erase(old[i], pace);
    owners_.Erase(old[i]);
    pace.Step();
  }
  for (size_t i = 0; i < nodes.size(); ++i) {
    nodes[i] = i < old.size() ? old[i] : owners_.LowestFree();
    owners_.Add(nodes[i]) = doc;
    key_hash = HashBytes("next", key_hash);
    index_.Put(nodes[i], stored.substr(i * stored_bytes_, stored_bytes_), key_hash, pace);
    pace.Step(index_.steps_per_distance());
  }
  list_bytes_ += BytesOfNodes(nodes.size()) - BytesOfNodes(old.size());
  if (!nodes.empty()) nodes_.Add(doc) = std::move(nodes);
}

bool FurtherVectors::Move(uint32_t number, Mover& mover) {
  index_.Move(number, mover);
  owners_.Move(number, mover);
  if (std::vector<uint32_t>* const nodes = nodes_.Move(number, mover)) mover.Move(*nodes);
  return number < owners_.limit();
}

FurtherVectors::Bounded FurtherVectors::Measure(const VectorIndex& first, VectorRef vector,
                                                DocId doc, Pace& pace) const {
  CHECK(first.Has(doc));
  Bounded best{{INFINITY, doc}, INFINITY, INFINITY};
  const auto add = [&](const VectorIndex& index, DocId node) {
    pace.Step(index.steps_per_distance());
    const float distance = *index.DistanceTo(vector, node);
    const float error = index.ErrorOf(vector, node, distance);
    best.neighbor.distance = std::min(best.neighbor.distance, distance);
    best.least = std::isnan(distance - error) ? -INFINITY : std::min(best.least, distance - error);
    best.most = std::min(best.most, distance + error);
  };
  add(first, doc);
  if (const std::vector<uint32_t>* const nodes = nodes_.Find(doc)) {
    for (const uint32_t node : *nodes) add(index_, node);
  }
  return best;
}

std::optional<float> FurtherVectors::DistanceTo(const VectorIndex& first, VectorRef vector,
                                                DocId doc, Pace& pace) const {
  if (!first.Has(doc)) return std::nullopt;
  return Measure(first, vector, doc, pace).neighbor.distance;
}

std::vector<Neighbor> FurtherVectors::Select(std::vector<Bounded> all, size_t k) const {
  if (k == 0) return {};
  float limit = INFINITY;  // within which k documents lie for certain
  if (all.size() > k) {
    const auto kth = all.begin() + static_cast<ptrdiff_t>(k - 1);
    std::ranges::nth_element(all, kth, {}, &Bounded::most);
    limit = kth->most;
  }
  std::vector<Neighbor> nearest;
  for (const Bounded& some : all) {
    if (some.least <= limit) nearest.push_back(some.neighbor);
  }
  std::sort(nearest.begin(), nearest.end());
  if (!index_.space().is_compact()) nearest.resize(std::min(nearest.size(), k));
  return nearest;
}

std::vector<Neighbor> FurtherVectors::ScanListed(const VectorIndex& first,
                                                 const VectorIndex::Probe& probe,
                                                 VectorIndex::Lister list) const {
  std::vector<Bounded> all;
  const auto list_single = [&](absl::FunctionRef<bool(DocId)> visit) {
    list([&](DocId doc) {
      if (!nodes_.Has(doc)) return visit(doc);
      all.push_back(Measure(first, probe.vector, doc, probe.pace));
      return !probe.pace.stopped();
    });
  };
  for (const Neighbor& single : first.ScanListed(probe, list_single)) {
    all.push_back(Measure(first, probe.vector, single.doc, probe.pace));
  }
  return Select(std::move(all), probe.k);
}

// The nearest vectors may all belong to a few documents, so the walk widens until it has enough.
std::vector<DocId> FurtherVectors::NearOwners(const VectorIndex::Probe& probe, size_t ef,
                                              size_t passing) const {
  const auto passes = [&](DocId node) { return (*probe.filter)(owners_[node]); };
  const VectorIndex::Filter filter = passes;
  std::vector<DocId> docs;
  for (size_t k = probe.k;; k *= 4) {
    const std::optional<std::vector<Neighbor>> found = index_.Walk(
        {probe.vector, k, probe.filter == nullptr ? nullptr : &filter, probe.scratch, probe.pace},
        ef, passing);
    docs.clear();
    if (!found) break;
    for (const Neighbor& neighbor : *found) docs.push_back(owners_[neighbor.doc]);
    KeepDistinctDocs(&docs);
    if (docs.size() >= probe.k || probe.pace.stopped()) return docs;
  }
  for (DocId doc = nodes_.NextFrom(0); doc < nodes_.limit() && probe.pace.Step();
       doc = nodes_.NextFrom(doc + 1)) {
    if (probe.filter == nullptr || (*probe.filter)(doc)) docs.push_back(doc);
  }
  return docs;
}

std::optional<std::vector<Neighbor>> FurtherVectors::Walk(const VectorIndex& first,
                                                          const VectorIndex::Probe& probe,
                                                          size_t ef, size_t passing) const {
  const std::optional<std::vector<Neighbor>> of_first = first.Walk(probe, ef, passing);
  if (!of_first) return std::nullopt;
  std::vector<DocId> docs =
      NearOwners(probe, ef, std::min(passing, first.size()) * size() / first.size());
  if (probe.pace.stopped()) docs.resize(std::min(docs.size(), probe.k));
  for (const Neighbor& neighbor : *of_first) docs.push_back(neighbor.doc);
  KeepDistinctDocs(&docs);
  std::vector<Bounded> all;
  for (const DocId doc : docs) all.push_back(Measure(first, probe.vector, doc, probe.pace));
  return Select(std::move(all), probe.k);
}

void FurtherVectors::AppendWithin(const VectorIndex::Probe& probe, double radius, double epsilon,
                                  std::vector<DocId>* docs) const {
  const VectorIndex::Probe whole{probe.vector, 0, nullptr, probe.scratch, probe.pace};
  for (const DocId node : index_.Within(whole, radius, epsilon)) docs->push_back(owners_[node]);
}

}  // namespace norn::search
