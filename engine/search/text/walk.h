#pragma once
// Evaluates a clause: lists its matches, or counts and ranks them.
//
// Documents pass in windows of 4,096. In a window each clause turns a bitmap of candidates into one of matches, so counting is cheap
// and an intersection skips the blocks that its rarest part has ruled out. Ranking is block-max MaxScore (Turtle and Flood, 1995; Ding
// and Suel, 2011): once the ranking is full, a window is scored only if the peaks of its blocks can beat the last place, and then only
// in the documents that have one of the terms without which they cannot.
//
// A document's score is the sum over the terms of its matching clauses, in the order of the query, times its own score.
// Some functions then divide it (score_divisor.h).

#include <cstddef>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "engine/search/base/stretch.h"
#include "engine/search/text/bound_terms.h"
#include "engine/search/text/clause.h"

namespace norn::search::text {

struct Ranked {
  DocId doc;
  double score;
  std::vector<std::string> reasons =
      {};  // if explained: one for each term that scored, and the divisor
};

// Which documents a walk looks at. Requires that at most one of `only` and `stretch` is given.
struct Reach {
  DocId doc_limit;
  std::optional<std::span<const DocId>> only = {};  // ascending: no other document matches
  Stretch* stretch = nullptr;
};

struct RankOptions {
  ScoreFunction function;
  const Statistics& statistics;
  size_t count;  // of the best to return
  bool needs_total = true;
  bool explains = false;
  // Each document's own score; empty if all have `doc_score_max`.
  std::span<const double> doc_scores = {};
  double doc_score_max = 1;
};

struct Ranking {
  size_t total = 0;            // without RankOptions::needs_total: the matches that were seen
  std::vector<Ranked> best;    // the highest score first; of equal ones the lowest document
  bool counted_ahead = false;  // the total includes the matches behind the stretch
};

// Both give a part of their result if the pace stops.
// Visits the matches in ascending order until `visit` returns false.
void ForEachMatch(const BoundTerms& terms, const Clause& clause, const Reach& reach, Pace& pace,
                  absl::FunctionRef<bool(DocId)> visit);
Ranking Rank(const BoundTerms& terms, const Clause& clause, const Reach& reach, Pace& pace,
             const RankOptions& options);

}  // namespace norn::search::text
