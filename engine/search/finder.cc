#include "engine/search/finder.h"

#include <algorithm>
#include <utility>

#include "engine/search/matcher.h"

namespace norn::search {
namespace {

constexpr size_t kStepsPerHit = 4;

class Finder {
 public:
  Finder(const Index& index, const Selection& selection, int64_t now_ms, WalkScratch& scratch,
         Pace& pace)
      : index_(index),
        selection_(selection),
        scratch_(scratch),
        pace_(pace),
        matcher_(index, selection.query, now_ms, scratch, pace) {
    for (const VectorClause& clause : selection.query.vectors) {
      vectors_.push_back(VectorsOf(clause).space().Ref(clause.vector));
    }
    if (!selection.only_keys) return;
    only_.emplace();
    for (const std::string_view key : *selection.only_keys) {
      const std::optional<DocId> doc = index.Find(key);
      if (doc && matcher_.Matches(*doc)) only_->push_back(*doc);
    }
    std::sort(only_->begin(), only_->end());
    only_->erase(std::unique(only_->begin(), only_->end()), only_->end());
  }

  Page Find() {
    if (selection_.query.knn) {
      for (const Neighbor& neighbor : Nearest()) Take(neighbor.doc);
    } else if (matcher_.matches_all() && !only_ && !selection_.order) {
      matcher_.ForEach([&](DocId doc) { return Take(doc) && page_.total < End(); });
      page_.total = index_.size();
    } else {
      ForEachMatch([&](DocId doc) { return Take(doc); });
    }
    if (selection_.order) FinishSorted();
    return std::move(page_);
  }

 private:
  struct Ranked {
    Value value;
    size_t arrival;
    DocId doc;
  };

  size_t End() const { return selection_.offset + selection_.count; }
  const VectorIndex& VectorsOf(const VectorClause& clause) const {
    return *index_.column(clause.field).vectors;
  }

  void ForEachMatch(absl::FunctionRef<bool(DocId)> visit) const {
    if (!only_) return matcher_.ForEach(visit);
    for (const DocId doc : *only_) visit(doc);
  }

  std::vector<Neighbor> Nearest() const {
    const VectorClause& knn = selection_.query.vectors.back();
    const VectorIndex& vectors = VectorsOf(knn);
    const auto matches = [&](DocId doc) { return matcher_.Matches(doc); };
    const VectorIndex::Filter filter = matches;
    const VectorIndex::Probe probe{vectors_.back(), knn.k,
                                   matcher_.matches_all() ? nullptr : &filter, scratch_, pace_};
    if (!only_ && !knn.exact) {
      if (auto found = vectors.Walk(probe, knn.ef, matcher_.estimate())) return *std::move(found);
    }
    if (!only_ && matcher_.matches_all()) return vectors.Scan(probe);
    std::vector<DocId> docs;
    ForEachMatch([&](DocId doc) {
      docs.push_back(doc);
      return true;
    });
    return vectors.Scan(probe, docs);
  }

  std::optional<float> DistanceOf(size_t clause, DocId doc) const {
    const VectorIndex& vectors = VectorsOf(selection_.query.vectors[clause]);
    pace_.Step(vectors.steps_per_distance());
    return vectors.DistanceTo(vectors_[clause], doc);
  }

  Value SortValueOf(DocId doc) const {
    const SortOrder& order = *selection_.order;
    if (order.by_distance) {
      const std::optional<float> distance = DistanceOf(order.place, doc);
      return distance ? Value::Number(*distance) : Value();
    }
    const Index::Column& column = index_.column(order.place);
    if (!column.Has(doc)) return {};
    if (column.sorts_by_text) return Value::Text(column.sort_texts[doc]);
    if (const std::string* tag = column.tags.FirstOf(doc)) return Value::Text(*tag);
    const std::span<const double> numbers = column.numbers.Of(doc);
    return numbers.empty() ? Value() : Value::Number(numbers[0]);
  }

  auto RankOrder() const {
    return [descending = selection_.order->descending](const Ranked& a, const Ranked& b) {
      const int order = CompareForSort(a.value, b.value, descending);
      return order != 0 ? order < 0 : a.arrival < b.arrival;
    };
  }

  // Counts a match and keeps it if it may be on the page. Returns false if the pace stopped.
  bool Take(DocId doc) {
    const size_t arrival = page_.total++;
    if (selection_.count == 0) return true;
    if (!selection_.order) {
      if (arrival >= selection_.offset && arrival < End()) page_.hits.push_back(HitOf(doc, {}));
      return true;
    }
    Ranked ranked{SortValueOf(doc), arrival, doc};
    if (heap_.size() == End()) {
      if (!RankOrder()(ranked, heap_.front())) return true;
      std::pop_heap(heap_.begin(), heap_.end(), RankOrder());
      heap_.pop_back();
    }
    heap_.push_back(std::move(ranked));
    std::push_heap(heap_.begin(), heap_.end(), RankOrder());
    return pace_.Step(kStepsPerHit);
  }

  // Also completes the page after the pace stopped, so that a partial result is in order.
  void FinishSorted() {
    for (; heap_.size() > selection_.offset; heap_.pop_back()) {
      std::pop_heap(heap_.begin(), heap_.end(), RankOrder());
      page_.hits.push_back(HitOf(heap_.back().doc, std::move(heap_.back().value)));
    }
    std::reverse(page_.hits.begin(), page_.hits.end());
  }

  Hit HitOf(DocId doc, Value sort_value) const {
    pace_.Step(kStepsPerHit);
    Hit hit{index_.doc(doc).key, index_.doc(doc).fingerprint, {}, std::move(sort_value)};
    for (size_t i = 0; i < vectors_.size(); ++i) hit.distances.push_back(DistanceOf(i, doc));
    return hit;
  }

  const Index& index_;
  const Selection& selection_;
  WalkScratch& scratch_;
  Pace& pace_;
  const Matcher matcher_;
  std::vector<VectorRef> vectors_;          // by clause
  std::optional<std::vector<DocId>> only_;  // the matches among Selection::only_keys
  std::vector<Ranked> heap_;                // the last of the page at its front
  Page page_;
};

}  // namespace

Page FindPage(const Index& index, const Selection& selection, int64_t now_ms, WalkScratch& scratch,
              Pace& pace) {
  return Finder(index, selection, now_ms, scratch, pace).Find();
}

std::optional<Hit> Rematch(const Definition& definition, const Selection& selection,
                           std::string_view key, const Document& document) {
  const auto alone = std::make_unique<Index>(definition);
  Pace pace;
  WalkScratch scratch;
  alone->Put(key, document, pace);
  const Selection first{selection.query, std::nullopt, selection.order, 0, 1};
  Page page = FindPage(*alone, first, INT64_MIN, scratch, pace);
  if (page.hits.empty()) return std::nullopt;
  return std::move(page.hits[0]);
}

bool ComesBefore(const Selection& selection, const Hit& a, const Hit& b) {
  if (selection.order) {
    return CompareForSort(a.sort_value, b.sort_value, selection.order->descending) < 0;
  }
  return selection.query.knn && a.distances.back() < b.distances.back();
}

}  // namespace norn::search
