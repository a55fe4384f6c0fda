#include "engine/search/page_finder.h"

#include <algorithm>
#include <iterator>
#include <numeric>
#include <utility>

#include "engine/base/plant.h"

namespace norn::search {
namespace {

// For a query's usual pace, about half a millisecond.
constexpr size_t kPausesPerStretch = 32;

template <typename Item>
void MoveBehind(std::vector<Item>& from, std::vector<Item>& to) {
  to.insert(to.end(), std::make_move_iterator(from.begin()), std::make_move_iterator(from.end()));
}

}  // namespace

PageFinder::PageFinder(const Selection& selection, int64_t now_ms, Pace& pace, Breaks breaks)
    : selection_(selection),
      now_ms_(now_ms),
      pace_(pace),
      breaks_(breaks),
      measured_(selection.query.vectors.size()),
      claim_(pace) {}

// Each stretch of KNN brings k candidates, which must stay few beside the vectors that it compares.
size_t PageFinder::StepsMin() const {
  const size_t k = selection_.query.knn ? selection_.query.vectors.back().k : 0;
  return pace_.steps_per_pause() * std::max(kPausesPerStretch, k);
}

bool PageFinder::Advance(const Index& index, const Stretch& stretch) {
  const bool is_last = !stretch.rest() || pace_.stopped();
  start_ = is_last ? Stretch::Start()
                   : Stretch::Start{*stretch.rest(), std::min(start_.additions, index.additions())};
  if (NORN_PLANTED("search-readded")) start_.additions = UINT64_MAX;
  return is_last;
}

bool PageFinder::AddCandidates(const Index& index, const Stretch& stretch, size_t clause,
                               std::vector<Candidate> candidates) {
  if (!stretch.is_whole()) MoveBehind(candidates, candidates_);
  if (!Advance(index, stretch)) return false;
  measured_[clause] = stretch.is_whole() ? std::move(candidates) : std::exchange(candidates_, {});
  return true;
}

bool PageFinder::ContinueCandidates(const Index& index, size_t clause, WalkScratch& scratch,
                                    const Scope* scope) {
  const auto should_end = [&] { return breaks_ != Breaks::kNever && index.IsChangeWaiting(); };
  Stretch stretch(start_, pace_, StepsMin(), should_end);
  std::vector<Candidate> candidates = FindCandidates(index, selection_, clause, now_ms_, scratch,
                                                     pace_, scope, measured_, &stretch);
  return AddCandidates(index, stretch, clause, std::move(candidates));
}

bool PageFinder::ContinuePage(const Index& index, WalkScratch& scratch, const Scope* scope) {
  const bool knn = selection_.query.knn;
  const bool in_batches = breaks_ == Breaks::kForBatches && !knn && !IsSorted(index, selection_);
  const auto should_end = [&] {
    return in_batches || (breaks_ != Breaks::kNever && index.IsChangeWaiting());
  };
  Stretch stretch(start_, pace_, StepsMin(), should_end);
  Page part = FindPage(index, rest_ ? *rest_ : selection_, now_ms_, scratch, pace_, scope,
                       measured_, &stretch);
  if (stretch.is_whole() || part.too_broad) {
    page_ = std::move(part);
    return true;
  }
  if (!knn) {
    Add(index, std::move(part));
    return Advance(index, stretch);
  }
  if (!AddCandidates(index, stretch, measured_.size() - 1, std::move(part.nearest))) return false;
  page_ = FindPage(index, selection_, now_ms_, scratch, pace_, scope, measured_);
  return true;
}

void PageFinder::Add(const Index& index, Page part) {
  const bool is_first = !rest_;
  if (is_first) {
    rest_ = selection_;
    rest_->scoring.statistics = page_.statistics = std::move(part.statistics);
    page_.counted_ahead = part.counted_ahead;
    rest_->scoring.counts_all &= !part.counted_ahead;
    sorts_ = IsSorted(index, selection_);
  }
  if (is_first || !page_.counted_ahead) page_.total += part.total;
  if (sorts_) {
    rest_->count += std::exchange(rest_->offset, 0);
  } else {
    rest_->offset -= std::min(rest_->offset, part.total);
    rest_->count -= part.hits.size();
  }
  MoveBehind(part.listed, page_.listed);
  claim_.Add(BytesOf(part.hits));
  MoveBehind(part.hits, page_.hits);
  if (!sorts_ || page_.hits.size() / 2 <= rest_->count) return;
  KeepBest(selection_, &page_.hits, pace_);
  claim_.Set(BytesOf(page_.hits));
}

std::vector<Hit> PageFinder::TakeBatch() {
  if (sorts_) return {};
  claim_.Set(0);
  return std::exchange(page_.hits, {});
}

Page PageFinder::Finish() {
  claim_.Set(0);
  if (!sorts_ || page_.too_broad || pace_.refused()) return std::move(page_);
  std::vector<Hit>& hits = page_.hits;
  KeepBest(selection_, &hits, pace_);
  // A total that was counted ahead lacks the later changes.
  const bool has_all = hits.size() < rest_->count && !pace_.stopped();
  page_.total = has_all ? hits.size() : std::max(page_.total, hits.size());
  hits.erase(hits.begin(),
             hits.begin() + static_cast<ptrdiff_t>(std::min(selection_.offset, hits.size())));
  return std::move(page_);
}

void KeepBest(const Selection& selection, std::vector<Hit>* hits, Pace& pace) {
  std::vector<size_t> places(hits->size());
  std::iota(places.begin(), places.end(), 0);
  std::stable_sort(places.begin(), places.end(), [&](size_t a, size_t b) {
    pace.Step();
    return ComesBefore(selection, (*hits)[a], (*hits)[b]);
  });
  places.resize(std::min(places.size(), selection.offset + selection.count));
  std::vector<Hit> best;
  best.reserve(places.size());
  for (const size_t place : places) {
    pace.Step();
    best.push_back(std::move((*hits)[place]));
  }
  *hits = std::move(best);
}

}  // namespace norn::search
