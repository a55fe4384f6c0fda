#include "engine/search/vectors/vector_index.h"

#include <algorithm>
#include <bit>
#include <cmath>
#include <cstring>
#include <functional>
#include <utility>

#include "engine/base/hash.h"

namespace norn::search {
namespace {

// About how many vectors a walk compares for each candidate that it keeps.
constexpr size_t kVisitsPerCandidate = 8;
// Links that replace one to a deleted node, and that are made to each node which it linked to.
constexpr size_t kRepairLinks = 2;
// The bound on an estimate's error is for the worst direction. A walk is approximate anyway and allows this share of it, which is
// four standard deviations or more.
constexpr float kWalkErrorShare = 0.25;
// If the bound is more than this share of the distance to the farthest candidate, estimates cannot guide a walk, and the query scans.
constexpr float kResolvedErrorShare = 0.5;
// With 4 bits that is common. Up to this share, a wider walk makes up for it.
constexpr float kWidenedErrorShare = 2;
constexpr size_t kWidening = 3;
constexpr size_t kLineBytes = 64;
// Of each neighbour's record. The processor's own prefetcher follows from there.
constexpr size_t kPrefetchBytesMax = 256;
// Up to this width, moving the candidates of a sorted array costs less than two heaps.
constexpr size_t kSortedWidthMax = 1024;
constexpr size_t kUpperPagesFreedAtOnce = 512;
constexpr DocId kScanAheadDocs = 2;

// Packs a neighbour into an integer of the same order, so that heaps compare once.
uint64_t Packed(Neighbor neighbor) {
  const auto bits = std::bit_cast<uint32_t>(neighbor.distance);
  return uint64_t{bits ^ ((0 - (bits >> 31)) | 1u << 31)} << 32 | neighbor.doc;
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

// Empties `sorted`.
std::vector<Neighbor> TakeNearest(std::vector<uint64_t>& sorted, size_t count_max) {
  std::vector<Neighbor> nearest(std::min(count_max, sorted.size()));
  for (size_t i = 0; i < nearest.size(); ++i) nearest[i] = Unpacked(sorted[i]);
  sorted.clear();
  return nearest;
}

// Returns 0 if it was visited before, else 1. Has no branch, which the processor could not predict.
size_t MarkVisited(uint64_t* visited, DocId doc) {
  const uint64_t before = visited[doc / 64];
  visited[doc / 64] = before | uint64_t{1} << doc % 64;
  return ~before >> doc % 64 & 1;
}

// A frontier holds the nearest nodes that a walk has found, and tells which to expand next. Both kinds lead it the same way, and leave
// their nodes in scratch.best, the nearest first.

// For any walk. Nodes that the filter refuses are expanded but not kept.
class HeapFrontier {
 public:
  HeapFrontier(const VectorIndex::Probe& probe, size_t width)
      : open_(probe.scratch.open), best_(probe.scratch.best), filter_(probe.filter), width_(width) {
    open_.clear();
  }

  // Nodes from here on are too far.
  uint64_t limit() const { return best_.size() < width_ ? UINT64_MAX : best_.front(); }

  void Add(uint64_t found) {
    open_.push_back(found);
    std::push_heap(open_.begin(), open_.end(), std::greater<>());
    if (filter_ == nullptr || (*filter_)(static_cast<DocId>(found))) Keep(best_, found, width_);
  }

  std::optional<DocId> Peek() const {
    if (open_.empty() || open_.front() > limit()) return std::nullopt;
    return static_cast<DocId>(open_.front());
  }

  void Pop() {
    std::pop_heap(open_.begin(), open_.end(), std::greater<>());
    open_.pop_back();
  }

  void Finish() { std::sort(best_.begin(), best_.end()); }

 private:
  std::vector<uint64_t>& open_;
  std::vector<uint64_t>& best_;
  const VectorIndex::Filter* const filter_;
  const size_t width_;
};

// For a narrow walk without a filter: one sorted array. Its entries have the document shifted by a bit that says "expanded".
class SortedFrontier {
 public:
  static constexpr size_t kDocLimit = size_t{1} << 31;

  SortedFrontier(const VectorIndex::Probe& probe, size_t width)
      : best_(probe.scratch.best), width_(width) {
    best_.resize(width + 1);
    entries_ = best_.data();
  }

  uint64_t limit() const { return limit_; }

  void Add(uint64_t found) {
    const uint64_t entry = found + static_cast<DocId>(found);
    size_t at = 0;
    for (size_t left = size_ + 1; left > 1; left -= left / 2) {
      at += (0 - size_t{entries_[at + left / 2 - 1] < entry}) & left / 2;
    }
    std::memmove(entries_ + at + 1, entries_ + at, (size_ - at) * sizeof(entry));
    entries_[at] = entry;
    next_ = std::min(next_, at);
    size_ = std::min(size_ + 1, width_);
    if (size_ == width_) limit_ = PackedOf(entries_[size_ - 1]);
  }

  std::optional<DocId> Peek() const {
    if (next_ >= size_) return std::nullopt;
    return static_cast<DocId>(PackedOf(entries_[next_]));
  }

  void Pop() {
    entries_[next_] |= 1;
    while (next_ < size_ && (entries_[next_] & 1) != 0) ++next_;
  }

  void Finish() {
    best_.resize(size_);
    for (uint64_t& entry : best_) entry = PackedOf(entry);
  }

 private:
  static uint64_t PackedOf(uint64_t entry) {
    return entry >> 32 << 32 | static_cast<DocId>(entry) >> 1;
  }

  std::vector<uint64_t>& best_;
  const size_t width_;
  uint64_t* entries_;
  size_t size_ = 0;
  size_t next_ = 0;  // the first entry that is not expanded
  uint64_t limit_ = UINT64_MAX;
};

// Returns what their codes may have lost of the distance between a probe and a compact vector, as a share of that distance.
float ErrorShareOf(const CompactForm& form, VectorRef a, VectorRef b) {
  const CompactForm l2 = form.AsL2();
  const float distance = l2.Distance(a.elements, b.elements);
  return distance > 0 ? l2.ErrorOf(a.elements, b.elements, distance) / distance : INFINITY;
}

uint32_t LevelOf(uint64_t hash, uint32_t m) {
  uint32_t level = 0;
  for (uint64_t below = UINT64_MAX / m; hash < below; below /= m) ++level;
  return level;
}

}  // namespace

// Collects the k nearest documents; in a compact index, all that may be among them.
class VectorIndex::Shortlist {
 public:
  Shortlist(const VectorIndex& index, const Probe& probe, float error_share)
      : index_(index), probe_(probe), error_share_(error_share) {}

  void Compare(char* record) {
    ++probe_.scratch.distances;
    Add(record, index_.space().Distance(probe_.vector, index_.store_.VectorOf(record)));
  }

  void Add(char* record, float distance) {
    const DocId doc = index_.store_.HeaderOf(record).doc;
    if (!index_.options_.compact)
      return Keep(probe_.scratch.best, Packed({distance, doc}), probe_.k);
    const float error = error_share_ * index_.space().ErrorOf(
                                           probe_.vector, index_.store_.VectorOf(record), distance);
    if (distance - error > Limit()) return;
    possible_.push_back({{distance, doc}, distance - error});
    const float most = distance + error;
    Keep(probe_.scratch.best, Packed({most == most ? most : INFINITY, doc}), probe_.k);
  }

  std::vector<Neighbor> Take() {
    if (!index_.options_.compact) {
      std::sort(probe_.scratch.best.begin(), probe_.scratch.best.end());
      return TakeNearest(probe_.scratch.best, probe_.k);
    }
    std::vector<Neighbor> nearest;
    for (const auto& [neighbor, least] : possible_) {
      if (!(least > Limit())) nearest.push_back(neighbor);
    }
    probe_.scratch.best.clear();
    std::sort(nearest.begin(), nearest.end());
    return nearest;
  }

 private:
  // Returns a distance within which k documents lie for certain.
  float Limit() const {
    const std::vector<uint64_t>& best = probe_.scratch.best;
    if (probe_.k == 0) return -INFINITY;
    return best.size() < probe_.k ? INFINITY : Unpacked(best.front()).distance;
  }

  const VectorIndex& index_;
  const Probe& probe_;
  const float error_share_;
  std::vector<std::pair<Neighbor, float>> possible_;  // with the least that the distance may be
};

VectorIndex::VectorIndex(const VectorOptions& options)
    : options_(options),
      full_space_(options.space()),
      steps_per_distance_(
          1 + (options.compact ? full_space_.Compact() : full_space_).stored_bytes() / 256),
      store_(options.compact ? full_space_.Compact() : full_space_,
             options.hnsw ? 2 * options.m : 0) {}

std::string VectorIndex::ProbeForm(std::string_view stored) const {
  return options_.compact ? full_space_.CompressProbe(stored) : std::string(stored);
}

std::optional<float> VectorIndex::DistanceTo(VectorRef vector, DocId doc) const {
  char* const record = store_.Find(doc);
  if (record == nullptr) return std::nullopt;
  return space().Distance(vector, store_.VectorOf(record));
}

float VectorIndex::ErrorOf(VectorRef vector, DocId doc, float distance) const {
  return options_.compact ? space().ErrorOf(vector, store_.VectorOf(store_.Find(doc)), distance)
                          : 0;
}

char* VectorIndex::NodeAt(DocId doc, uint32_t level) const {
  char* const record = store_.Find(doc);
  if (record == nullptr || level == 0) return record;
  return store_.HeaderOf(record).level >= level ? record : nullptr;
}

const uint32_t* VectorIndex::LinksAt(DocId doc, uint32_t level) const {
  if (level == 0) return store_.LinksOf(store_.Find(doc));
  return &upper_[doc][size_t{level - 1} * (1 + options_.m)];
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
  if (options_.compact) return space().compact_form().Between(store_.Find(a), store_.Find(b));
  return space().Distance(store_.VectorOf(store_.Find(a)), store_.VectorOf(store_.Find(b)));
}

// ---- searching ----

// Goes by documents, because a change between two stretches may move records.
template <typename Visit>
void VectorIndex::ForEachRecord(const Probe& probe, Visit visit) const {
  for (DocId doc = FirstOf(probe.stretch); doc < store_.doc_limit(); ++doc) {
    char* const record = store_.Find(doc);
    if (!probe.pace.Step(record == nullptr ? 1 : steps_per_distance_)) return;
    if (EndsBefore(probe.stretch, doc)) return;
    __builtin_prefetch(store_.Find(doc + kScanAheadDocs));
    if (record != nullptr) visit(record);
  }
}

std::vector<Neighbor> VectorIndex::Scan(const Probe& probe) const {
  Shortlist shortlist(*this, probe, 1);
  ForEachRecord(probe, [&](char* record) { shortlist.Compare(record); });
  return shortlist.Take();
}

std::vector<Neighbor> VectorIndex::Scan(const Probe& probe, std::span<const DocId> docs) const {
  return ScanListed(probe, [docs](absl::FunctionRef<bool(DocId)> visit) {
    for (size_t at = 0; at < docs.size() && visit(docs[at]);) ++at;
  });
}

std::vector<Neighbor> VectorIndex::ScanListed(const Probe& probe, Lister list) const {
  Shortlist shortlist(*this, probe, 1);
  char* fetched = nullptr;  // is compared one document later, when it has reached the cache
  list([&](DocId doc) {
    char* const record = store_.Find(doc);
    if (record == nullptr) return true;
    __builtin_prefetch(record);
    if (char* const due = std::exchange(fetched, record)) shortlist.Compare(due);
    return probe.pace.Step(steps_per_distance_);
  });
  if (fetched != nullptr) shortlist.Compare(fetched);
  return shortlist.Take();
}

void VectorIndex::Measure(VectorRef vector, std::span<const char* const> records,
                          float* distances) const {
  if (options_.compact)
    return space().compact_form().Distances(vector.elements, records, distances);
  for (const char* const record : records) {
    *distances++ = space().Distance(vector, store_.VectorOf(const_cast<char*>(record)));
  }
}

// Appends the unvisited neighbours of a node to the first `visits` of scratch.marked. Writes those that are nodes, with their
// distances, to scratch.admitted, and returns their count.
size_t VectorIndex::Expand(const Probe& probe, DocId from, uint32_t level, size_t* visits) const {
  WalkScratch& scratch = probe.scratch;
  const uint32_t* const links = LinksAt(from, level);
  if (scratch.marked.size() <= *visits + links[0]) scratch.marked.resize(2 * (*visits + links[0]));
  DocId* const docs = &scratch.marked[*visits];
  uint64_t* const visited = scratch.visited.data();
  size_t fresh = 0;
  for (const DocId doc : std::span(links + 1, links[0])) {
    docs[fresh] = doc;
    fresh += MarkVisited(visited, doc);
  }
  *visits += fresh;
  const size_t ahead_bytes = std::min(space().stored_bytes(), kPrefetchBytesMax);
  uint64_t* const found = scratch.admitted.data();
  const char** const records = scratch.records.data();
  size_t count = 0;
  for (const DocId doc : std::span(docs, fresh)) {
    const char* const record = NodeAt(doc, level);
    if (record == nullptr) continue;
    for (size_t at = 0; at < ahead_bytes; at += kLineBytes) __builtin_prefetch(record + at);
    found[count] = doc;
    records[count++] = record;
  }
  Measure(probe.vector, {records, count}, scratch.measures.data());
  for (size_t i = 0; i < count; ++i) found[i] |= Packed({scratch.measures[i], 0});
  scratch.distances += count;
  probe.pace.Step(fresh * steps_per_distance_);
  return count;
}

template <typename Frontier>
bool VectorIndex::ExploreWith(const Probe& probe, Neighbor start, const Beam& beam) const {
  WalkScratch& scratch = probe.scratch;
  size_t visits = 0;
  for (const DocId doc : {start.doc, beam.skipped.value_or(start.doc)}) {
    scratch.marked[visits] = doc;
    visits += MarkVisited(scratch.visited.data(), doc);
  }
  Frontier frontier(probe, beam.width);
  frontier.Add(Packed(start));
  uint64_t* const found = scratch.admitted.data();
  while (visits <= beam.visits_max && !probe.pace.stopped()) {
    const std::optional<DocId> from = frontier.Peek();
    if (!from) break;
    frontier.Pop();
    if (const std::optional<DocId> next = frontier.Peek()) {
      const uint32_t* const links = store_.LinksOf(store_.Find(*next));
      for (size_t at = 0; at < 3; ++at)
        __builtin_prefetch(links + at * kLineBytes / sizeof(*links));
    }
    const size_t count = Expand(probe, *from, beam.level, &visits);
    const uint64_t limit = frontier.limit();
    size_t near = 0;
    for (size_t i = 0; i < count; ++i) {
      found[near] = found[i];
      near += found[i] < limit ? 1 : 0;
    }
    for (const uint64_t node : std::span(found, near)) {
      if (node >= frontier.limit()) continue;
      __builtin_prefetch(store_.LinksOf(store_.Find(static_cast<DocId>(node))));
      frontier.Add(node);
    }
  }
  frontier.Finish();
  for (const DocId doc : std::span(scratch.marked.data(), visits)) scratch.visited[doc / 64] = 0;
  return visits <= beam.visits_max;
}

// Leaves the nearest nodes of one level in scratch.best, the nearest first. Returns false if that takes too many visits.
bool VectorIndex::Explore(const Probe& probe, Neighbor start, const Beam& beam) const {
  WalkScratch& scratch = probe.scratch;
  const auto reserve = [](auto& list, size_t size) {
    if (list.size() < size) list.resize(size);
  };
  reserve(scratch.visited, store_.doc_limit() / 64 + 1);
  reserve(scratch.marked, 2);
  reserve(scratch.records, LinksMax(0));
  reserve(scratch.measures, LinksMax(0));
  reserve(scratch.admitted, LinksMax(0));
  const bool sorted = probe.filter == nullptr && beam.width <= kSortedWidthMax &&
                      store_.doc_limit() <= SortedFrontier::kDocLimit;
  return sorted ? ExploreWith<SortedFrontier>(probe, start, beam)
                : ExploreWith<HeapFrontier>(probe, start, beam);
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
  const Neighbor start = Descend(probe, 0, std::nullopt);
  bool complete = Explore(probe, start, {.level = 0, .width = width, .visits_max = passing});
  std::vector<Neighbor> nearest =
      TakeNearest(probe.scratch.best, options_.compact ? width : probe.k);
  if (options_.compact && !nearest.empty()) {
    const VectorRef farthest = store_.VectorOf(store_.Find(nearest.back().doc));
    const float share = ErrorShareOf(space().compact_form(), probe.vector, farthest);
    if (!probe.pace.stopped() && !(share <= kResolvedErrorShare)) {
      if (!options_.has_bytes() || !(share <= kWidenedErrorShare)) return std::nullopt;
      const Beam wider{.level = 0, .width = kWidening * width, .visits_max = passing};
      complete = Explore(probe, start, wider);
      nearest = TakeNearest(probe.scratch.best, wider.width);
    }
    Shortlist shortlist(*this, probe, kWalkErrorShare);
    for (const Neighbor& next : nearest) shortlist.Add(store_.Find(next.doc), next.distance);
    nearest = shortlist.Take();
  }
  if (!probe.pace.stopped() && (!complete || nearest.size() < probe.k)) return std::nullopt;
  return nearest;
}

std::vector<DocId> VectorIndex::Within(const Probe& probe, double radius, double epsilon) const {
  std::vector<DocId> docs;
  constexpr size_t kFirstWidth = 64;
  const auto may_be_within = [&](char* record, float distance, double reach) {
    if (!options_.compact) return distance <= reach;
    return !(distance - space().ErrorOf(probe.vector, store_.VectorOf(record), distance) > reach);
  };
  for (size_t width = std::max<size_t>(kFirstWidth, options_.ef_runtime);
       FirstOf(probe.stretch) == 0; width *= 4) {
    std::optional<std::vector<Neighbor>> found =
        Walk({probe.vector, width, nullptr, probe.scratch, probe.pace}, width, size());
    if (!found) break;
    if (!probe.pace.stopped() &&
        may_be_within(store_.Find(found->back().doc), found->back().distance,
                      radius + std::fabs(radius) * epsilon)) {
      continue;
    }
    for (const Neighbor& neighbor : *found) {
      if (may_be_within(store_.Find(neighbor.doc), neighbor.distance, radius))
        docs.push_back(neighbor.doc);
    }
    return docs;
  }
  ForEachRecord(probe, [&](char* record) {
    const float distance = space().Distance(probe.vector, store_.VectorOf(record));
    if (may_be_within(record, distance, radius)) docs.push_back(store_.HeaderOf(record).doc);
  });
  return docs;
}

// ---- changing ----

void VectorIndex::Put(DocId doc, std::string_view stored, uint64_t key_hash, Pace& pace) {
  const std::string kept = options_.compact ? full_space_.Compress(stored) : std::string(stored);
  if (const char* record = store_.Find(doc)) {
    if (std::memcmp(record, kept.data(), kept.size()) == 0) return;
    Erase(doc, pace);
  }
  const uint32_t level = options_.hnsw ? LevelOf(key_hash, options_.m) : 0;
  store_.Add(doc, kept, level);
  if (level > 0) {
    std::vector<uint32_t>& lists = upper_.Add(doc);
    lists.assign(size_t{level} * (1 + options_.m), 0);
    upper_bytes_ += AllocationBytes(lists.size() * sizeof(uint32_t));
  }
  if (size() == 1) {
    entry_ = doc;
  } else if (options_.hnsw && !suspended_) {
    Insert(doc, level, pace);
  }
}

void VectorIndex::Insert(DocId doc, uint32_t level, Pace& pace) {
  const std::string unpacked =
      options_.compact ? space().compact_form().Unpacked(store_.Find(doc)) : "";
  const Probe probe{
      options_.compact ? VectorRef{unpacked.data()} : store_.VectorOf(store_.Find(doc)), 0, nullptr,
      scratch_, pace};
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
    upper_bytes_ -= AllocationBytes(upper_[doc].size() * sizeof(uint32_t));
    upper_.Erase(doc);
  }
  store_.Erase(doc);
  if (doc == entry_ && size() > 0) ChooseEntry();
  if (size() == 0) std::vector<uint64_t>().swap(scratch_.visited);
  pace.Step((scratch_.distances - distances_before) * steps_per_distance_);
}

// Takes the highest document of the highest level.
void VectorIndex::ChooseEntry() {
  std::pair<size_t, DocId> best = {0, store_.HeaderOf(store_.At(0)).doc};
  for (DocId doc = upper_.NextFrom(0); doc < upper_.limit(); doc = upper_.NextFrom(doc + 1)) {
    best = std::max(best, {upper_[doc].size(), doc});
  }
  entry_ = best.second;
}

bool VectorIndex::FreeSome() {
  return store_.FreeSome() && upper_.FreeSome(kUpperPagesFreedAtOnce);
}

void VectorIndex::Move(DocId doc, Mover& mover) {
  store_.Move(doc, mover);
  if (std::vector<uint32_t>* const lists = upper_.Move(doc, mover)) mover.Move(*lists);
}

// ---- stored graphs ----

std::optional<VectorIndex::Node> VectorIndex::NodeOf(DocId doc) const {
  char* const record = store_.Find(doc);
  if (record == nullptr) return std::nullopt;
  return Node{store_.HeaderOf(record).level,
              static_cast<uint32_t>(HashBytes({record, space().stored_bytes()}, 0))};
}

size_t VectorIndex::AdoptLinks(DocId doc, uint32_t level, std::span<const DocId> links) {
  CHECK(options_.hnsw && NodeAt(doc, level) != nullptr);
  uint32_t* const own = LinksAt(doc, level);
  uint32_t count = 0;
  for (const DocId to : links) {
    // On the lowest level this reads no record, which would miss the cache.
    if (count < LinksMax(level) && to != doc && NodeAt(to, level) != nullptr) own[++count] = to;
  }
  return own[0] = count;
}

void VectorIndex::ResumeLinking(std::optional<DocId> entry) {
  suspended_ = false;
  if (entry && Has(*entry)) entry_ = *entry;
}

void VectorIndex::Relink(DocId doc, Pace& pace) {
  CHECK(options_.hnsw && !suspended_);
  if (!Has(doc) || doc == entry_) return;
  const uint32_t level = store_.HeaderOf(store_.Find(doc)).level;
  std::vector<std::vector<DocId>> before;
  for (uint32_t at = 0; at <= level; ++at) before.push_back(LiveLinks(doc, at));
  Insert(doc, level, pace);
  // They may be the only way to their targets.
  for (uint32_t at = 0; at <= level; ++at) {
    for (const DocId to : before[at]) Link(doc, to, at);
  }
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
