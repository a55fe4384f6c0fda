#pragma once
// Stretch: the range of documents that a query scans while it holds the index once. A long scan ends its stretch when a change waits,
// and resumes at the next document after the change. Documents keep their numbers, so the stretches together pass each one once.
//
//   I1  A stretch scans for at least as many steps as it took to set up, so interruptions at most double a query's steps.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>

#include "absl/functional/function_ref.h"
#include "engine/search/base/doc_id.h"
#include "engine/search/base/pace.h"

namespace norn::search {

class Stretch {
 public:
  struct Start {
    DocId doc = 0;
    // Index::additions() at the first stretch. Later documents are left out: one may be a key that was passed under another number.
    uint64_t additions = UINT64_MAX;
  };

  // `should_end` is asked now and then after `steps_min` steps. It and `pace` outlive the stretch.
  Stretch(Start start, const Pace& pace, size_t steps_min, absl::FunctionRef<bool()> should_end)
      : start_(start),
        pace_(pace),
        steps_min_(steps_min),
        should_end_(should_end),
        began_at_(pace.steps()) {}

  const Start& start() const { return start_; }
  // Returns true if the scan must end before `doc`. Requires ascending documents, and no call after it returned true.
  bool EndsBefore(DocId doc) {
    const size_t steps = pace_.steps();
    if (steps < ask_at_) return false;
    const bool is_first = ask_at_ == 0;
    ask_at_ = steps + std::max(is_first ? steps - began_at_ : 0,  // I1
                               is_first ? steps_min_ : pace_.steps_per_pause());
    if (!is_first && should_end_()) rest_ = doc;
    return rest_.has_value();
  }
  // The first document that it did not reach; nullopt if it reached the end.
  std::optional<DocId> rest() const { return rest_; }
  bool is_whole() const { return start_.doc == 0 && !rest_; }

 private:
  const Start start_;
  const Pace& pace_;
  const size_t steps_min_;
  const absl::FunctionRef<bool()> should_end_;
  const size_t began_at_;
  size_t ask_at_ = 0;
  std::optional<DocId> rest_;
};

// Both take null for a scan of all documents that is never interrupted.
inline DocId FirstOf(const Stretch* stretch) {
  return stretch == nullptr ? 0 : stretch->start().doc;
}
inline bool EndsBefore(Stretch* stretch, DocId doc) {
  return stretch != nullptr && stretch->EndsBefore(doc);
}

}  // namespace norn::search
