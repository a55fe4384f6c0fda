#include "engine/search/text/score_divisor.h"

#include <algorithm>
#include <cmath>
#include <cstdlib>
#include <span>
#include <utility>

#include "engine/base/check.h"

namespace norn::search::text {
namespace {

// The numbers of the scoring terms in one part of a query, ascending.
using QueryPart = std::vector<size_t>;

void AddScoringTerms(const Clause& clause, const BoundTerms& terms, QueryPart* part) {
  if (clause.kind == Clause::Kind::kTerm && !terms.term(clause.term).negated) {
    part->push_back(clause.term);
  }
  for (const Clause& child : clause.children) AddScoringTerms(child, terms, part);
}

// Returns the parts in the order of the query's text, or none if there is only one.
std::vector<QueryPart> PartsOfQuery(const Clause& clause, const BoundTerms& terms) {
  std::vector<QueryPart> parts;
  const Clause* last = nullptr;
  for (const Clause& child : clause.children) {
    QueryPart part;
    AddScoringTerms(child, terms, &part);
    if (part.empty()) continue;
    std::ranges::sort(part);
    parts.push_back(std::move(part));
    last = &child;
  }
  if (parts.size() == 1) return PartsOfQuery(*last, terms);
  std::ranges::sort(parts);
  return parts;
}

// Requires two ascending lists that are not empty.
int64_t ShortestGap(std::span<const int64_t> a, std::span<const int64_t> b) {
  int64_t shortest = INT64_MAX;
  while (!a.empty() && !b.empty()) {
    shortest = std::min(shortest, std::abs(a[0] - b[0]));
    std::span<const int64_t>& behind = a[0] < b[0] ? a : b;
    behind = behind.subspan(1);
  }
  return shortest;
}

}  // namespace

bool ScoreDivisor::IsUsedBy(ScoreFunction function) {
  return function == ScoreFunction::kTfIdf || function == ScoreFunction::kTfIdfByLength ||
         function == ScoreFunction::kLegacyBm25;
}

ScoreDivisor::ScoreDivisor(ScoreFunction function, const Clause& clause, const BoundTerms& terms,
                           Pace& pace)
    : function_(function), index_(terms.index()), pace_(pace) {
  CHECK(IsUsedBy(function));
  for (const QueryPart& part : PartsOfQuery(clause, terms)) {
    for (const size_t term : part) {
      for (const FormId form : terms[term].forms) routes_.push_back({form, positions_.size()});
    }
    positions_.emplace_back();
  }
  std::ranges::sort(routes_, [&pace](const Route& a, const Route& b) {
    pace.Step();
    return a.form < b.form;
  });
}

double ScoreDivisor::NormOf(DocId doc) {
  if (function_ == ScoreFunction::kLegacyBm25) return 1;
  const Vocabulary& vocabulary = index_.vocabulary();
  uint64_t norm = 0;
  frequencies_.clear();
  index_.forward().Of(doc).ForEach([&](FormId id) {
    if (id == kNoForm || !pace_.Step()) return;
    const Form& form = vocabulary.form(id);
    const Frequency weight = vocabulary.lexeme(form.lexeme).slots[form.slot].weight;
    norm = function_ == ScoreFunction::kTfIdf ? std::max(norm, frequencies_[form.lexeme] += weight)
                                              : norm + weight;
  });
  return std::max(static_cast<double>(norm) / kOneOccurrence, 1.0);
}

double ScoreDivisor::DistanceOf(DocId doc) {
  if (positions_.empty()) return 1;
  for (std::vector<int64_t>& positions : positions_) positions.clear();
  int64_t position = 0;
  index_.forward().Of(doc).ForEach([&](FormId form) {
    if (form == kNoForm || !pace_.Step()) return;
    auto route = std::ranges::lower_bound(routes_, form, {}, &Route::form);
    for (; route != routes_.end() && route->form == form && pace_.Step(); ++route) {
      positions_[route->part].push_back(position);
    }
    ++position;
  });
  double squares = 0;
  std::span<const int64_t> previous;
  for (const std::vector<int64_t>& positions : positions_) {
    if (positions.empty()) continue;
    const auto gap = static_cast<double>(previous.empty() ? 0 : ShortestGap(previous, positions));
    squares += gap * gap;
    previous = positions;
  }
  return std::max(std::floor(std::sqrt(squares)), 1.0);
}

}  // namespace norn::search::text
