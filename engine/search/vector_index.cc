#include "engine/search/vector_index.h"

#include <algorithm>
#include <bit>
#include <cmath>
#include <cstring>
#include <functional>
#include <utility>

namespace norn::search {
namespace {

// About how many vectors a walk compares for each candidate that it keeps.
constexpr size_t kVisitsPerCandidate = 8;
// Links that replace one to a deleted node, and that are made to each node which it linked to.
constexpr size_t kRepairLinks = 2;
constexpr size_t kLineBytes = 64;
constexpr size_t kPrefetchBytesMax = 1024;
constexpr size_t kUpperEntryBytes = 48;

// Packs a neighbour into an integer of the same order, so that heaps compare once.
uint64_t Packed(Neighbor neighbor) {
  const auto bits = std::bit_cast<uint32_t>(neighbor.distance);
  return uint64_t{bits >> 31 != 0 ? ~bits : bits | 1u << 31} << 32 | neighbor.doc;
}

Neighbor Unpacked(uint64_t packed) {
  const auto bits = static_cast<uint32_t>(packed >> 32);
  return {std::bit_cast<float>(bits >> 31 != 0 ? bits & ~(1u << 31) : ~bits),
          static_cast<DocId>(packed)};
}

// Adds to a heap of the `count_max` nearest, whose front is the farthest.
void Keep(std::vector<uint64_t>& heap, uint64_t packed, size_t count_max) {
  if (heap.size() < count_max) {
    heap.push_back(packed);
    return std::push_heap(heap.begin(), heap.end());
  }
  if (count_max == 0 || packed >= heap.front()) return;
  size_t at = 0;
  for (size_t child = 1; child < heap.size(); child = 2 * at + 1) {
    child += child + 1 < heap.size() && heap[child + 1] > heap[child];
    if (heap[child] <= packed) break;
    heap[at] = heap[child];
    at = child;
  }
  heap[at] = packed;
}

// Empties the heap.
std::vector<Neighbor> TakeNearest(std::vector<uint64_t>& heap, size_t count_max) {
  std::sort(heap.begin(), heap.end());
  std::vector<Neighbor> nearest(std::min(count_max, heap.size()));
  for (size_t i = 0; i < nearest.size(); ++i) nearest[i] = Unpacked(heap[i]);
  heap.clear();
  return nearest;
}

// Returns false if it was visited before.
bool MarkVisited(WalkScratch& scratch, DocId doc) {
  uint64_t& word = scratch.visited[doc / 64];
  const uint64_t bit = uint64_t{1} << doc % 64;
  if ((word & bit) != 0) return false;
  word |= bit;
  scratch.marked.push_back(doc);
  return true;
}

uint32_t LevelOf(uint64_t hash, uint32_t m) {
  uint32_t level = 0;
  for (uint64_t below = UINT64_MAX / m; hash < below; below /= m) ++level;
  return level;
}

}  // namespace

VectorIndex::VectorIndex(const VectorOptions& options)
    : options_(options),
      steps_per_distance_(1 + options.space().stored_bytes() / 256),
      store_(options.space(), options.hnsw ? 2 * options.m : 0) {}

std::optional<float> VectorIndex::DistanceTo(VectorRef vector, DocId doc) const {
  char* const record = store_.Find(doc);
  if (record == nullptr) return std::nullopt;
  return space().Distance(vector, store_.VectorOf(record));
}

char* VectorIndex::NodeAt(DocId doc, uint32_t level) const {
  char* const record = store_.Find(doc);
  if (record == nullptr || level == 0) return record;
  return store_.HeaderOf(record).level >= level ? record : nullptr;
}

const uint32_t* VectorIndex::LinksAt(DocId doc, uint32_t level) const {
  if (level == 0) return store_.LinksOf(store_.Find(doc));
  return &upper_.find(doc)->second[size_t{level - 1} * (1 + options_.m)];
}

uint32_t* VectorIndex::LinksAt(DocId doc, uint32_t level) {
  return const_cast<uint32_t*>(std::as_const(*this).LinksAt(doc, level));
}

std::vector<DocId> VectorIndex::LiveLinks(DocId doc, uint32_t level) const {
  const uint32_t* const links = LinksAt(doc, level);
  std::vector<DocId> live;
  live.reserve(links[0] + 1);
  for (const DocId to : std::span(links + 1, links[0])) {
    if (NodeAt(to, level) != nullptr) live.push_back(to);
  }
  return live;
}

float VectorIndex::Between(DocId a, DocId b) {
  ++scratch_.distances;
  return space().Distance(store_.VectorOf(store_.Find(a)), store_.VectorOf(store_.Find(b)));
}

// ---- searching ----

std::vector<Neighbor> VectorIndex::Scan(const Probe& probe) const {
  for (size_t at = 0; at < size() && probe.pace.Step(steps_per_distance_); ++at) {
    char* const record = store_.At(at);
    const DocId doc = store_.HeaderOf(record).doc;
    ++probe.scratch.distances;
    const float distance = space().Distance(probe.vector, store_.VectorOf(record));
    Keep(probe.scratch.best, Packed({distance, doc}), probe.k);
  }
  return TakeNearest(probe.scratch.best, probe.k);
}

std::vector<Neighbor> VectorIndex::Scan(const Probe& probe, std::span<const DocId> docs) const {
  for (size_t at = 0; at < docs.size() && probe.pace.Step(steps_per_distance_); ++at) {
    if (at + 1 < docs.size()) __builtin_prefetch(store_.Find(docs[at + 1]));
    const std::optional<float> distance = DistanceTo(probe.vector, docs[at]);
    ++probe.scratch.distances;
    if (distance) Keep(probe.scratch.best, Packed({*distance, docs[at]}), probe.k);
  }
  return TakeNearest(probe.scratch.best, probe.k);
}

// Compares the unvisited neighbours of a node. Loads each vector while the one before it is compared.
void VectorIndex::Expand(const Probe& probe, DocId from, const Beam& beam) const {
  WalkScratch& scratch = probe.scratch;
  const uint32_t* const links = LinksAt(from, beam.level);
  const size_t begin = scratch.marked.size();
  for (const DocId doc : std::span(links + 1, links[0])) {
    if (MarkVisited(scratch, doc)) __builtin_prefetch(store_.Find(doc));
  }
  const size_t end = scratch.marked.size();
  const size_t ahead_bytes = std::min(space().stored_bytes() + 1, kPrefetchBytesMax);
  for (size_t at = begin; at < end; ++at) {
    if (const char* next = at + 1 < end ? store_.Find(scratch.marked[at + 1]) : nullptr) {
      for (size_t offset = kLineBytes; offset < ahead_bytes; offset += kLineBytes) {
        __builtin_prefetch(next + offset);
      }
    }
    const DocId doc = scratch.marked[at];
    char* const record = NodeAt(doc, beam.level);
    if (record == nullptr) continue;
    const uint64_t found = Packed({space().Distance(probe.vector, store_.VectorOf(record)), doc});
    if (scratch.best.size() == beam.width && found >= scratch.best.front()) continue;
    __builtin_prefetch(store_.LinksOf(record));
    scratch.open.push_back(found);
    std::push_heap(scratch.open.begin(), scratch.open.end(), std::greater<>());
    if (probe.filter == nullptr || (*probe.filter)(doc)) Keep(scratch.best, found, beam.width);
  }
  scratch.distances += end - begin;
  probe.pace.Step((end - begin) * steps_per_distance_);
}

// Leaves the nearest nodes of one level in scratch.best. Returns false if that takes too many visits.
bool VectorIndex::Explore(const Probe& probe, Neighbor start, const Beam& beam) const {
  WalkScratch& scratch = probe.scratch;
  if (scratch.visited.size() * 64 < store_.doc_limit()) {
    scratch.visited.resize(store_.doc_limit() / 64 + 1);
  }
  if (beam.skipped) MarkVisited(scratch, *beam.skipped);
  MarkVisited(scratch, start.doc);
  scratch.open.assign(1, Packed(start));
  if (probe.filter == nullptr || (*probe.filter)(start.doc)) scratch.best.push_back(Packed(start));
  while (!scratch.open.empty() && scratch.marked.size() <= beam.visits_max &&
         !probe.pace.stopped()) {
    const uint64_t nearest = scratch.open.front();
    if (scratch.best.size() == beam.width && nearest > scratch.best.front()) break;
    std::pop_heap(scratch.open.begin(), scratch.open.end(), std::greater<>());
    scratch.open.pop_back();
    Expand(probe, static_cast<DocId>(nearest), beam);
  }
  const bool complete = scratch.marked.size() <= beam.visits_max;
  for (const DocId doc : scratch.marked) scratch.visited[doc / 64] = 0;
  scratch.marked.clear();
  return complete;
}

// Returns the node at which a walk of `level` begins.
Neighbor VectorIndex::Descend(const Probe& probe, uint32_t level,
                              std::optional<DocId> skipped) const {
  const Probe unfiltered{probe.vector, 1, nullptr, probe.scratch, probe.pace};
  Neighbor start{*DistanceTo(probe.vector, entry_), entry_};
  for (uint32_t at = store_.HeaderOf(store_.Find(entry_)).level; at > level; --at) {
    Explore(unfiltered, start, {.level = at, .width = 1, .skipped = skipped});
    start = Unpacked(probe.scratch.best.front());
    probe.scratch.best.clear();
  }
  return start;
}

std::optional<std::vector<Neighbor>> VectorIndex::Walk(const Probe& probe, size_t ef,
                                                       size_t passing) const {
  const size_t width = std::max<size_t>({ef, probe.k, 1});
  passing = std::min(passing, size());
  // A filter makes the walk longer by the inverse of the share that passes it.
  if (!options_.hnsw || passing == 0 || width * kVisitsPerCandidate * size() / passing >= passing) {
    return std::nullopt;
  }
  const Beam beam{.level = 0, .width = width, .visits_max = passing};
  const bool complete = Explore(probe, Descend(probe, 0, std::nullopt), beam);
  std::vector<Neighbor> nearest = TakeNearest(probe.scratch.best, probe.k);
  if (!probe.pace.stopped() && (!complete || nearest.size() < probe.k)) return std::nullopt;
  return nearest;
}

std::vector<DocId> VectorIndex::Within(const Probe& probe, double radius, double epsilon) const {
  std::vector<DocId> docs;
  constexpr size_t kFirstWidth = 64;
  for (size_t width = std::max<size_t>(kFirstWidth, options_.ef_runtime);; width *= 4) {
    std::optional<std::vector<Neighbor>> found =
        Walk({probe.vector, width, nullptr, probe.scratch, probe.pace}, width, size());
    if (!found) break;
    if (!probe.pace.stopped() && found->back().distance <= radius + std::fabs(radius) * epsilon) {
      continue;
    }
    for (const Neighbor& neighbor : *found) {
      if (neighbor.distance <= radius) docs.push_back(neighbor.doc);
    }
    return docs;
  }
  for (size_t at = 0; at < size() && probe.pace.Step(steps_per_distance_); ++at) {
    char* const record = store_.At(at);
    const float distance = space().Distance(probe.vector, store_.VectorOf(record));
    if (distance <= radius) docs.push_back(store_.HeaderOf(record).doc);
  }
  return docs;
}

// ---- changing ----

void VectorIndex::Put(DocId doc, std::string_view stored, uint64_t key_hash, Pace& pace) {
  if (const char* record = store_.Find(doc)) {
    if (std::memcmp(record, stored.data(), stored.size()) == 0) return;
    Erase(doc, pace);
  }
  const uint32_t level = options_.hnsw ? LevelOf(key_hash, options_.m) : 0;
  store_.Add(doc, stored, level);
  if (level > 0) {
    std::vector<uint32_t>& lists = upper_[doc];
    lists.assign(size_t{level} * (1 + options_.m), 0);
    upper_bytes_ += kUpperEntryBytes + lists.size() * sizeof(uint32_t);
  }
  if (size() == 1) {
    entry_ = doc;
  } else if (options_.hnsw) {
    Insert(doc, level, pace);
  }
}

void VectorIndex::Insert(DocId doc, uint32_t level, Pace& pace) {
  const Probe probe{store_.VectorOf(store_.Find(doc)), 0, nullptr, scratch_, pace};
  const uint32_t top = store_.HeaderOf(store_.Find(entry_)).level;
  const size_t width = std::max(options_.ef_construction, options_.m);
  Neighbor start = Descend(probe, level, doc);
  for (uint32_t at = std::min(level, top) + 1; at-- > 0;) {
    Explore(probe, start, {.level = at, .width = width, .skipped = doc});
    const std::vector<Neighbor> nearest = TakeNearest(scratch_.best, width);
    start = nearest.front();
    const uint64_t distances_before = scratch_.distances;
    SetLinks(doc, at, nearest, options_.m);
    for (const DocId to : LiveLinks(doc, at)) Link(to, doc, at);
    pace.Step((scratch_.distances - distances_before) * steps_per_distance_);
  }
  if (level > top) entry_ = doc;
}

// Links to the nearest candidates, but not to one that is nearer to a chosen neighbour than to the node: links then point in
// different directions.
void VectorIndex::SetLinks(DocId doc, uint32_t level, std::span<const Neighbor> sorted,
                           size_t count_max) {
  uint32_t* const links = LinksAt(doc, level);
  uint32_t count = 0;
  size_t copies = 0;
  for (const Neighbor& candidate : sorted) {
    if (count == count_max) break;
    bool covered = false;
    bool copy = false;
    for (uint32_t i = 1; i <= count && !covered && sorted.size() > count_max; ++i) {
      const float between = Between(links[i], candidate.doc);
      covered = between < candidate.distance;
      copy |= between == candidate.distance && between == sorted.front().distance;
    }
    // Copies of one vector must not fill the list, or no link would lead away from them.
    if (covered || (copy && ++copies > count_max / 2)) continue;
    links[++count] = candidate.doc;
  }
  links[0] = count;
}

std::vector<Neighbor> VectorIndex::ByDistance(DocId from, std::span<const DocId> docs) {
  std::vector<Neighbor> sorted;
  sorted.reserve(docs.size());
  for (const DocId doc : docs) __builtin_prefetch(store_.Find(doc));
  for (const DocId doc : docs) {
    if (doc != from) sorted.push_back({Between(from, doc), doc});
  }
  std::sort(sorted.begin(), sorted.end());
  return sorted;
}

void VectorIndex::Link(DocId from, DocId to, uint32_t level) {
  uint32_t* const links = LinksAt(from, level);
  if (std::find(links + 1, links + 1 + links[0], to) != links + 1 + links[0]) return;
  std::vector<DocId> live = LiveLinks(from, level);
  live.push_back(to);
  if (live.size() > LinksMax(level)) {
    return SetLinks(from, level, ByDistance(from, live), LinksMax(level));
  }
  links[0] = static_cast<uint32_t>(live.size());
  std::copy(live.begin(), live.end(), links + 1);
}

// Replaces the paths through a node that is about to go. The links to it are looked for within two hops.
void VectorIndex::Bypass(DocId doc, uint32_t level) {
  const std::vector<DocId> targets = LiveLinks(doc, level);
  std::vector<DocId> around = targets;
  for (const DocId target : targets) {
    const std::vector<DocId> second = LiveLinks(target, level);
    around.insert(around.end(), second.begin(), second.end());
  }
  std::vector<DocId> sources;
  for (const DocId near : around) {
    uint32_t* const links = LinksAt(near, level);
    const auto kept = std::remove(links + 1, links + 1 + links[0], doc) - (links + 1);
    if (static_cast<uint32_t>(kept) != links[0]) sources.push_back(near);
    links[0] = static_cast<uint32_t>(kept);
  }
  for (const DocId source : sources) {
    const std::vector<Neighbor> nearest = ByDistance(source, targets);
    for (size_t i = 0; i < std::min(kRepairLinks, nearest.size()); ++i) {
      Link(source, nearest[i].doc, level);
    }
  }
  for (const DocId target : targets) {
    const std::vector<Neighbor> nearest = ByDistance(target, sources.empty() ? targets : sources);
    for (size_t i = 0; i < std::min(kRepairLinks, nearest.size()); ++i) {
      Link(nearest[i].doc, target, level);
    }
  }
}

void VectorIndex::Erase(DocId doc, Pace& pace) {
  char* const record = store_.Find(doc);
  if (record == nullptr) return;
  const uint64_t distances_before = scratch_.distances;
  const uint32_t level = store_.HeaderOf(record).level;
  for (uint32_t at = 0; options_.hnsw && at <= level; ++at) Bypass(doc, at);
  if (level > 0) {
    upper_bytes_ -= kUpperEntryBytes + upper_[doc].size() * sizeof(uint32_t);
    upper_.erase(doc);
  }
  store_.Erase(doc);
  if (doc == entry_ && size() > 0) ChooseEntry();
  pace.Step((scratch_.distances - distances_before) * steps_per_distance_);
}

// Takes the highest document of the highest level, so the order of the map does not matter (I1).
void VectorIndex::ChooseEntry() {
  std::pair<size_t, DocId> best = {0, store_.HeaderOf(store_.At(0)).doc};
  for (const auto& [doc, lists] : upper_) best = std::max(best, {lists.size(), doc});
  entry_ = best.second;
}

uint64_t VectorIndex::GraphDigest() const {
  uint64_t digest = entry_;
  for (size_t at = 0; at < size(); ++at) {
    const VectorStore::Header& header = store_.HeaderOf(store_.At(at));
    for (uint32_t level = 0; level <= header.level; ++level) {
      for (const DocId to : LiveLinks(header.doc, level)) {
        digest = (digest ^ (uint64_t{header.doc} << 32 | to)) * 0x100000001b3 + (digest >> 32);
      }
    }
  }
  return digest;
}

}  // namespace norn::search
