#pragma once
// ScoreDivisor: what Redis' scorers TFIDF, TFIDF.DOCNORM and BM25 divide the sum of a document's
// term scores by. The divisor is the product of a norm and a distance:
//
//   norm      TFIDF: the weighted occurrences of the document's most frequent stem.
//             TFIDF.DOCNORM: the weighted number of the document's words. BM25: 1.
//   distance  The query's parts are the children of its outermost intersection or union of words.
//             Of the parts that the document has, each two consecutive ones have a shortest
//             distance in words. The distance is the root of the sum of their squares, rounded down.
//
// Both are at least 1, so the bounds on term scores also bound a divided score.

#include <cstddef>
#include <cstdint>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "engine/search/base/pace.h"
#include "engine/search/text/bound_terms.h"
#include "engine/search/text/clause.h"

namespace norn::search::text {

class ScoreDivisor {
 public:
  static bool IsUsedBy(ScoreFunction function);

  // Requires IsUsedBy(function). `terms` and `pace` must outlive the divisor.
  ScoreDivisor(ScoreFunction function, const Clause& clause, const BoundTerms& terms, Pace& pace);

  // Both read all words of the document.
  double NormOf(DocId doc);
  double DistanceOf(DocId doc);

 private:
  // Says that a form belongs to a part of the query.
  struct Route {
    FormId form;
    size_t part;
  };

  const ScoreFunction function_;
  const TextIndex& index_;
  Pace& pace_;
  std::vector<Route> routes_;                            // by ascending form
  std::vector<std::vector<int64_t>> positions_;          // by part, in the current document
  absl::flat_hash_map<LexemeId, uint64_t> frequencies_;  // in the current document; never iterated
};

}  // namespace norn::search::text
