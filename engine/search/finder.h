#pragma once
// Runs a query on an index: filters, finds neighbours, counts, scores, sorts and cuts the page. It reads no key.
//
// A compact vector field only estimates distances. For each clause on such a field, in their order, the caller gets the candidates and
// measures them by the vectors in their keys. It then finds the page with those distances.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/search/base/stretch.h"
#include "engine/search/index.h"
#include "engine/search/query.h"
#include "engine/search/value.h"

namespace norn::search {

// By a field, or by the distance of a vector clause.
struct SortOrder {
  bool by_distance = false;
  size_t place = 0;  // in Definition::fields or Query::vectors
  bool descending = false;
  bool from_keys = false;  // the index lacks the values, so the caller sorts by those in the keys
};

struct Scoring {
  text::ScoreFunction function = text::ScoreFunction::kBm25;
  bool ranks = false;    // the best scores come first unless KNN or a SortOrder decides
  bool reports = false;  // hits need their scores in any order
  bool explains = false;
  bool counts_all = true;  // else a ranking may skip matches, and its total is a lower bound
  std::optional<text::Statistics> statistics = {};  // instead of the index's own
};

struct Selection {
  bool is_ranked() const { return scoring.ranks && !order && !query.knn; }
  // Whether its result depends on the statistics of words.
  bool scores_words() const {
    return !query.terms.empty() && count > 0 && (scoring.reports || is_ranked());
  }

  Query query;
  std::optional<std::vector<std::string_view>> only_keys;
  // Without one, KNN orders by distance and other queries by score or else by document number.
  std::optional<SortOrder> order;
  size_t offset = 0;
  size_t count = 0;
  Scoring scoring = {};
};

struct Hit {
  std::string key;
  uint64_t fingerprint = 0;
  std::vector<std::optional<float>>
      distances;  // by clause; nullopt: the document has no such vector
  Value sort_value;
  bool doubtful = false;  // a distance is an estimate, or of an older value: Rematch must judge it
  double score = 0;       // 0 for a query with words unless Selection::scores_words
  std::vector<std::string> reasons = {};  // for the score, if it is explained
};

size_t BytesOf(const Hit& hit);
size_t BytesOf(const std::vector<Hit>& hits);

struct Candidate {
  std::string key;
  uint64_t fingerprint = 0;            // of the document that was measured
  std::optional<float> distance = {};  // nullopt: it has no vector any more
};
// The candidates of each clause; nullopt or absent: not measured.
using Measured = std::vector<std::optional<std::vector<Candidate>>>;

struct Page {
  size_t total = 0;
  std::vector<Hit> hits = {};
  std::vector<std::string> listed = {};             // the keys of `total` that lie in Scope::listed
  std::optional<text::Statistics> statistics = {};  // by which words were scored
  bool too_broad = false;  // the patterns match too many words, and the page is void

  // A stretch that is not whole gives these two, and hits from the first place on if they are sorted (page_finder.h).
  bool counted_ahead = false;           // the total includes the matches behind the stretch
  std::vector<Candidate> nearest = {};  // of KNN, instead of hits
};

// Both leave out documents whose deadline is not after `now_ms`. The result is incomplete if the pace stopped.
std::vector<Candidate> FindCandidates(const Index& index, const Selection& selection, size_t clause,
                                      int64_t now_ms, WalkScratch& scratch, Pace& pace,
                                      const Scope* scope, const Measured& measured,
                                      Stretch* stretch);
Page FindPage(const Index& index, const Selection& selection, int64_t now_ms, WalkScratch& scratch,
              Pace& pace, const Scope* scope = nullptr, const Measured& measured = {},
              Stretch* stretch = nullptr);

// Returns whether the hits of a selection without KNN have another order than that of the documents' numbers.
bool IsSorted(const Index& index, const Selection& selection);

// Returns those of the query's words in this index. Requires that it has some.
text::Statistics FindStatistics(const Index& index, const Query& query, Pace& pace);

// Judges a document that changed after the index was searched. Returns nullopt if it no longer matches. `statistics` are those of the page.
std::optional<Hit> Rematch(const Definition& definition, const Selection& selection,
                           std::string_view key, const Document& document,
                           const std::optional<text::Statistics>& statistics);

// Returns whether `a` comes before `b` in the selection's order; false for a tie.
bool ComesBefore(const Selection& selection, const Hit& a, const Hit& b);

}  // namespace norn::search
