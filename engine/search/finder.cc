#include "engine/search/finder.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "engine/search/matcher.h"

namespace norn::search {
namespace {

constexpr size_t kStepsPerHit = 4;
// Up to this size, a page of all documents is read at once and takes its total from the index.
constexpr size_t kUncountedPageHitsMax = 10'000;

bool IsLowerDoc(const Neighbor& a, const Neighbor& b) { return a.doc < b.doc; }

class Finder {
 public:
  Finder(const Index& index, const Selection& selection, int64_t now_ms, WalkScratch& scratch,
         Pace& pace, const Scope* scope, const Measured& measured, Stretch* stretch)
      : index_(index),
        selection_(selection),
        scratch_(scratch),
        pace_(pace),
        listed_(scope != nullptr && !scope->listed.empty() ? &scope->listed : nullptr),
        // Listing the keys of a ranking takes a second walk, which must see the same index.
        stretch_(listed_ != nullptr && !selection.query.terms.empty() ? nullptr : stretch),
        measured_(Bind(measured)),
        matcher_(index, selection.query, now_ms, scratch, pace, scope, measured_,
                 stretch == nullptr ? UINT64_MAX : stretch->start().additions),
        sorts_(selection.order ||
               (selection.is_ranked() && matcher_.terms() == nullptr && !index.scores().empty())),
        vectors_(selection.query.vectors.size()),
        claim_(pace) {
    if (selection.only_keys) {
      std::vector<DocId> docs;
      for (const std::string_view key : *selection.only_keys) {
        if (const std::optional<DocId> doc = index.Find(key)) docs.push_back(*doc);
        pace.Step(kStepsPerHit);
      }
      std::sort(docs.begin(), docs.end());
      docs.erase(std::unique(docs.begin(), docs.end()), docs.end());
      matcher_.PrepareMatches(docs);
      std::erase_if(docs, [this](DocId doc) { return !matcher_.Matches(doc); });
      only_ = std::move(docs);
    }
  }

  Page Find() {
    const text::BoundTerms* const terms = matcher_.terms();
    if (terms != nullptr && terms->is_too_broad()) return {.too_broad = true};
    if (terms != nullptr) {
      page_.statistics =
          selection_.scoring.statistics ? *selection_.scoring.statistics : terms->statistics();
    }
    if (selection_.query.knn) {
      const std::vector<Neighbor> nearest = Nearest();
      if (!is_whole()) return {.nearest = CandidatesOf(nearest)};
      for (const Neighbor& neighbor : nearest) Take(neighbor.doc);
    } else if (terms != nullptr && (selection_.is_ranked() || selection_.count == 0)) {
      RankByWords();
      return std::move(page_);
    } else if (matcher_.matches_all() && !only_ && !sorts_ && listed_ == nullptr && is_whole() &&
               selection_.count <= kUncountedPageHitsMax) {
      matcher_.ForEach([&](DocId doc) { return Take(doc) && page_.total < End(); }, nullptr);
      page_.total = index_.size();
    } else {
      ForEachMatch([&](DocId doc) { return Take(doc); });
    }
    if (sorts_) FinishSorted();
    if (selection_.scores_words()) ScoreHits();
    return std::move(page_);
  }

  std::vector<Neighbor> Nearest() {
    if (!measured_.back()) return NearestInIndex();
    std::vector<Neighbor> nearest = *measured_.back();
    if (matcher_.terms() != nullptr && !only_) {
      std::vector<DocId> docs;
      for (const Neighbor& neighbor : nearest) docs.push_back(neighbor.doc);
      matcher_.PrepareMatches(docs);
    }
    std::erase_if(nearest, [&](const Neighbor& some) { return !matcher_.Matches(some.doc); });
    std::sort(nearest.begin(), nearest.end());
    nearest.resize(std::min(nearest.size(), selection_.query.vectors.back().k));
    return nearest;
  }

  std::vector<Candidate> CandidatesOf(const std::vector<Neighbor>& nearest) const {
    const bool is_exact = !VectorsOf(selection_.query.vectors.back()).space().is_compact();
    std::vector<Candidate> candidates;
    candidates.reserve(nearest.size());
    for (const Neighbor& neighbor : nearest) {
      pace_.Step(kStepsPerHit);
      const Index::Doc& doc = index_.doc(neighbor.doc);
      candidates.push_back({doc.key, doc.fingerprint});
      if (is_exact) candidates.back().distance = neighbor.distance;
    }
    return candidates;
  }

 private:
  struct Probed {
    std::string bytes;
    VectorRef ref;
  };
  struct Ranked {
    Value value;
    size_t arrival;
    DocId doc;
  };

  bool is_whole() const { return stretch_ == nullptr || stretch_->is_whole(); }
  // Of sorted hits. Those of other stretches may come before any of these.
  size_t Begin() const { return is_whole() ? selection_.offset : 0; }
  size_t End() const { return selection_.offset + selection_.count; }
  const VectorIndex& VectorsOf(const VectorClause& clause) const {
    return *index_.column(clause.field).vectors;
  }

  void ForEachMatch(absl::FunctionRef<bool(DocId)> visit) const {
    if (!only_) return matcher_.ForEach(visit, stretch_);
    for (const DocId doc : *only_) visit(doc);
  }

  // Finds the documents of the candidates. Notes those that have changed since they were measured.
  TrueDistances Bind(const Measured& measured) {
    TrueDistances bound(selection_.query.vectors.size());
    for (size_t clause = 0; clause < measured.size(); ++clause) {
      if (!measured[clause]) continue;
      std::vector<Neighbor>& neighbors = bound[clause].emplace();
      for (const Candidate& candidate : *measured[clause]) {
        pace_.Step(kStepsPerHit);
        const std::optional<DocId> doc = index_.Find(candidate.key);
        if (!doc || !candidate.distance) continue;
        neighbors.push_back({*candidate.distance, *doc});
        if (index_.doc(*doc).fingerprint != candidate.fingerprint) changed_.insert(*doc);
      }
      std::sort(neighbors.begin(), neighbors.end(), IsLowerDoc);
      const auto same = [](const Neighbor& a, const Neighbor& b) { return a.doc == b.doc; };
      neighbors.erase(std::unique(neighbors.begin(), neighbors.end(), same), neighbors.end());
    }
    return bound;
  }

  VectorRef ProbeOf(size_t clause) const {
    const VectorClause& own = selection_.query.vectors[clause];
    Probed& probed = vectors_[clause];
    if (probed.bytes.empty()) {
      probed.bytes = VectorsOf(own).ProbeForm(own.vector);
      probed.ref = VectorsOf(own).space().Ref(probed.bytes);
    }
    return probed.ref;
  }

  std::optional<float> MeasuredDistanceOf(size_t clause, DocId doc) const {
    if (!measured_[clause]) return std::nullopt;
    const std::vector<Neighbor>& all = *measured_[clause];
    const auto found = std::lower_bound(all.begin(), all.end(), Neighbor{0, doc}, IsLowerDoc);
    return found != all.end() && found->doc == doc ? std::optional(found->distance) : std::nullopt;
  }

  std::vector<Neighbor> NearestInIndex() {
    const VectorClause& knn = selection_.query.vectors.back();
    const VectorIndex& vectors = VectorsOf(knn);
    const auto matches = [&](DocId doc) { return matcher_.Matches(doc); };
    const VectorIndex::Filter filter = matches;
    const VectorIndex::Probe probe{ProbeOf(vectors_.size() - 1),
                                   knn.k,
                                   matcher_.matches_all() ? nullptr : &filter,
                                   scratch_,
                                   pace_,
                                   stretch_};
    const FurtherVectors* const further = index_.column(knn.field).further.get();
    if (vectors.has_graph() && !only_ && !knn.exact && is_whole()) {
      matcher_.PrepareMatches(std::nullopt);
      auto found = further != nullptr ? further->Walk(vectors, probe, knn.ef, matcher_.estimate())
                                      : vectors.Walk(probe, knn.ef, matcher_.estimate());
      if (found) return *std::move(found);
    }
    const auto list = [this](absl::FunctionRef<bool(DocId)> visit) { ForEachMatch(visit); };
    if (further != nullptr) return further->ScanListed(vectors, probe, list);
    if (!only_ && matcher_.matches_all()) return vectors.Scan(probe);
    return vectors.ScanListed(probe, list);
  }

  std::optional<float> DistanceOf(size_t clause, DocId doc) const {
    if (const std::optional<float> distance = MeasuredDistanceOf(clause, doc)) return distance;
    const VectorIndex& vectors = VectorsOf(selection_.query.vectors[clause]);
    if (const auto& further = index_.column(selection_.query.vectors[clause].field).further) {
      return further->DistanceTo(vectors, ProbeOf(clause), doc, pace_);
    }
    pace_.Step(vectors.steps_per_distance());
    return vectors.DistanceTo(ProbeOf(clause), doc);
  }

  text::RankOptions RankOptionsFor(size_t count) const {
    const Scoring& scoring = selection_.scoring;
    return {.function = scoring.function,
            .statistics = *page_.statistics,
            .count = count,
            .needs_total = scoring.counts_all || count == 0,
            .explains = scoring.explains,
            .doc_scores = index_.scores(),
            .doc_score_max = index_.score_max()};
  }

  // An explained score has a line for each term.
  bool ClaimReasons(size_t hits) {
    constexpr size_t kReasonBytes = 128;
    if (!selection_.scoring.explains) return true;
    const size_t terms = selection_.query.terms.size();
    return claim_.Add(std::min({hits, matcher_.estimate(), index_.size()}) * terms * kReasonBytes);
  }

  void RankByWords() {
    text::RankOptions options = RankOptionsFor(selection_.count == 0 ? 0 : End());
    text::Reach reach{index_.doc_limit()};
    if (only_) reach.only = *only_;
    if (!only_) reach.stretch = stretch_;
    // The keys that are listed must be part of the total.
    options.needs_total |= listed_ != nullptr;
    if (!ClaimReasons(options.count)) return;
    text::Ranking ranking = matcher_.Rank(reach, options);
    page_.total = ranking.total;
    page_.counted_ahead = ranking.counted_ahead;
    for (size_t at = Begin(); at < ranking.best.size() && !pace_.refused(); ++at) {
      SetScore(page_.hits.emplace_back(HitOf(ranking.best[at].doc, {})), ranking.best[at]);
    }
    if (listed_ == nullptr) return;
    ForEachMatch([&](DocId doc) {
      List(doc);
      return true;
    });
  }

  // Scores the hits of a page that has another order.
  void ScoreHits() {
    std::map<DocId, Hit*> hits;
    for (size_t at = 0; at < page_.hits.size() && pace_.Step(kStepsPerHit); ++at) {
      hits[*index_.Find(page_.hits[at].key)] = &page_.hits[at];
    }
    if (!ClaimReasons(hits.size())) return;
    std::vector<DocId> docs;
    for (const auto& [doc, hit] : hits) docs.push_back(doc);
    text::Ranking ranking = matcher_.Rank({index_.doc_limit(), docs}, RankOptionsFor(docs.size()));
    for (text::Ranked& ranked : ranking.best) SetScore(*hits[ranked.doc], ranked);
  }

  static void SetScore(Hit& hit, text::Ranked& ranked) {
    hit.score = ranked.score;
    hit.reasons = std::move(ranked.reasons);
  }

  Value SortValueOf(DocId doc) const {
    if (!selection_.order) return Value::Number(index_.ScoreOf(doc));
    const SortOrder& order = *selection_.order;
    if (order.by_distance) {
      const std::optional<float> distance = DistanceOf(order.place, doc);
      return distance ? Value::Number(*distance) : Value();
    }
    const Index::Column& column = index_.column(order.place);
    if (!column.Has(doc) || order.from_keys) return {};
    if (column.sorts_by_text) return Value::Text(column.sort_texts[doc]);
    if (const std::string* tag = column.tags.FirstOf(doc)) return Value::Text(*tag);
    const std::span<const double> numbers = column.numbers.Of(doc);
    return numbers.empty() ? Value() : Value::Number(numbers[0]);
  }

  auto RankOrder() const {
    return [descending = !selection_.order || selection_.order->descending](const Ranked& a,
                                                                            const Ranked& b) {
      const int order = CompareForSort(a.value, b.value, descending);
      return order != 0 ? order < 0 : a.arrival < b.arrival;
    };
  }

  void List(DocId doc) {
    if (listed_ != nullptr && listed_->Contains(KeySlot(index_.doc(doc).key))) {
      page_.listed.push_back(index_.doc(doc).key);
    }
  }

  // Counts a match and keeps it if it may be on the page. Returns false if the pace stopped.
  bool Take(DocId doc) {
    const size_t arrival = page_.total++;
    List(doc);
    if (selection_.count == 0) return true;
    if (!sorts_) {
      if (arrival >= selection_.offset && arrival < End()) page_.hits.push_back(HitOf(doc, {}));
      return true;
    }
    Ranked ranked{SortValueOf(doc), arrival, doc};
    if (heap_.size() == End()) {
      if (!RankOrder()(ranked, heap_.front())) return true;
      std::pop_heap(heap_.begin(), heap_.end(), RankOrder());
      claim_.Set(claim_.bytes() - sizeof(Ranked) - heap_.back().value.HeldBytes());
      heap_.pop_back();
    }
    claim_.Add(sizeof(Ranked) + ranked.value.HeldBytes());
    heap_.push_back(std::move(ranked));
    std::push_heap(heap_.begin(), heap_.end(), RankOrder());
    return pace_.Step(kStepsPerHit);
  }

  // Also completes the page after the pace stopped, so that a partial result is in order.
  void FinishSorted() {
    for (; heap_.size() > Begin() && !pace_.refused(); heap_.pop_back()) {
      std::pop_heap(heap_.begin(), heap_.end(), RankOrder());
      page_.hits.push_back(HitOf(heap_.back().doc, std::move(heap_.back().value)));
    }
    std::reverse(page_.hits.begin(), page_.hits.end());
  }

  Hit HitOf(DocId doc, Value sort_value) const {
    pace_.Step(kStepsPerHit);
    Hit hit{index_.doc(doc).key, index_.doc(doc).fingerprint, {}, {}};
    claim_.Add(BytesOf(hit));
    if (selection_.order) hit.sort_value = std::move(sort_value);
    if (matcher_.terms() == nullptr) hit.score = index_.ScoreOf(doc);
    hit.doubtful = changed_.contains(doc);
    for (size_t i = 0; i < vectors_.size(); ++i) {
      hit.distances.push_back(DistanceOf(i, doc));
      hit.doubtful |= measured_[i] && hit.distances[i] && !MeasuredDistanceOf(i, doc);
    }
    return hit;
  }

  const Index& index_;
  const Selection& selection_;
  WalkScratch& scratch_;
  Pace& pace_;
  const SlotSet* const listed_;  // null: none
  Stretch* const stretch_;       // null: all documents
  std::set<DocId> changed_;
  const TrueDistances measured_;
  Matcher matcher_;
  const bool sorts_;                        // by SortValueOf
  mutable std::vector<Probed> vectors_;     // by clause; each is made when it is first needed
  std::optional<std::vector<DocId>> only_;  // the matches among Selection::only_keys
  std::vector<Ranked> heap_;                // the last of the page at its front
  Page page_;
  mutable Claim claim_;  // for heap_ and the hits
};

}  // namespace

size_t BytesOf(const Hit& hit) {
  size_t bytes = sizeof(Hit) + hit.key.size() + hit.sort_value.HeldBytes() +
                 hit.distances.size() * sizeof(std::optional<float>);
  for (const std::string& reason : hit.reasons) bytes += sizeof(std::string) + reason.size();
  return bytes;
}

size_t BytesOf(const std::vector<Hit>& hits) {
  size_t bytes = 0;
  for (const Hit& hit : hits) bytes += BytesOf(hit);
  return bytes;
}

std::vector<Candidate> FindCandidates(const Index& index, const Selection& selection, size_t clause,
                                      int64_t now_ms, WalkScratch& scratch, Pace& pace,
                                      const Scope* scope, const Measured& measured,
                                      Stretch* stretch) {
  const Query& query = selection.query;
  if (query.knn && clause + 1 == query.vectors.size()) {
    Finder finder(index, selection, now_ms, scratch, pace, scope, measured, stretch);
    return finder.CandidatesOf(finder.Nearest());
  }
  std::vector<Candidate> candidates;
  for (const DocId doc : DocsWithin(index, query.vectors[clause], scratch, pace, stretch)) {
    pace.Step(kStepsPerHit);
    candidates.push_back({index.doc(doc).key, index.doc(doc).fingerprint});
  }
  return candidates;
}

Page FindPage(const Index& index, const Selection& selection, int64_t now_ms, WalkScratch& scratch,
              Pace& pace, const Scope* scope, const Measured& measured, Stretch* stretch) {
  return Finder(index, selection, now_ms, scratch, pace, scope, measured, stretch).Find();
}

bool IsSorted(const Index& index, const Selection& selection) {
  const bool has_scores = !selection.query.terms.empty() || !index.scores().empty();
  return selection.count > 0 && (selection.order || (selection.is_ranked() && has_scores));
}

text::Statistics FindStatistics(const Index& index, const Query& query, Pace& pace) {
  return text::BoundTerms(*index.text(), query.terms, pace).statistics();
}

std::optional<Hit> Rematch(const Definition& definition, const Selection& selection,
                           std::string_view key, const Document& document,
                           const std::optional<text::Statistics>& statistics) {
  const auto alone = std::make_unique<Index>(
      definition, Index::Settings{.by_slot = false, .level_seed = 0, .full_vectors = true});
  Pace pace;
  WalkScratch scratch;
  alone->Put(key, document, pace);
  Selection first{selection.query, std::nullopt, selection.order, 0, 1, selection.scoring};
  first.scoring.statistics = statistics;
  Page page = FindPage(*alone, first, INT64_MIN, scratch, pace);
  if (page.hits.empty()) return std::nullopt;
  return std::move(page.hits[0]);
}

bool ComesBefore(const Selection& selection, const Hit& a, const Hit& b) {
  if (selection.order) {
    return CompareForSort(a.sort_value, b.sort_value, selection.order->descending) < 0;
  }
  if (selection.query.knn) return a.distances.back() < b.distances.back();
  return selection.is_ranked() && a.score > b.score;
}

}  // namespace norn::search
