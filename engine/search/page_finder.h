#pragma once
// PageFinder: finds a page in as many stretches (stretch.h) as it takes, so that a long query does not hold up changes of its index.
//
// The caller holds the index for one call at a time. A document that does not change meanwhile is counted and placed exactly as by a
// single FindPage; one that does is judged in the state that its stretch finds. Words score by the statistics of the first stretch.

#include <cstdint>
#include <optional>
#include <vector>

#include "engine/search/finder.h"

namespace norn::search {

class PageFinder {
 public:
  enum class Breaks : uint8_t {
    kNever,
    kForChanges,
    kForBatches,  // also where hits need no sorting, so that the caller can take them in batches
  };

  // `selection` and `pace` outlive it.
  PageFinder(const Selection& selection, int64_t now_ms, Pace& pace, Breaks breaks);

  // Both search one stretch, and return true after the last. They require an equal scope for all stretches.
  // The first leaves the candidates of a compact clause in candidates(), for the caller to measure.
  bool ContinueCandidates(const Index& index, size_t clause, WalkScratch& scratch,
                          const Scope* scope);
  bool ContinuePage(const Index& index, WalkScratch& scratch, const Scope* scope);

  std::vector<Candidate>& candidates(size_t clause) { return *measured_[clause]; }
  // By which the page scores words.
  const std::optional<text::Statistics>& statistics() const { return page_.statistics; }
  // Removes the hits whose places are certain already.
  std::vector<Hit> TakeBatch();
  // Returns the page, without the hits that were taken.
  Page Finish();

 private:
  size_t StepsMin() const;
  // Returns true if that was the last stretch.
  bool Advance(const Index& index, const Stretch& stretch);
  bool AddCandidates(const Index& index, const Stretch& stretch, size_t clause,
                     std::vector<Candidate> candidates);
  void Add(const Index& index, Page part);

  const Selection& selection_;
  const int64_t now_ms_;
  Pace& pace_;
  const Breaks breaks_;
  Stretch::Start start_;  // of the next stretch
  Measured measured_;
  std::vector<Candidate> candidates_;  // of the stretches so far
  std::optional<Selection> rest_;      // what later stretches look for
  bool sorts_ = false;                 // page_ has the unordered hits of several stretches
  Page page_;
  Claim claim_;  // for the hits of earlier stretches
};

// Sorts hits by the selection's order, and drops those behind its page. Ties keep their order.
void KeepBest(const Selection& selection, std::vector<Hit>* hits, Pace& pace);

}  // namespace norn::search
