#include "engine/search/matcher.h"

#include <algorithm>
#include <bit>
#include <utility>

#include "engine/base/check.h"

namespace norn::search {
namespace {

// If more than one document in so many may match, testing all of them is faster than listing candidates.
constexpr size_t kListingShare = 4;
// Up to so many candidates are sorted; more go through a bitmap.
constexpr size_t kSortedCandidatesMax = 1024;

bool InRanges(const std::vector<Range>& ranges, double number) {
  const auto range = std::partition_point(ranges.begin(), ranges.end(),
                                          [&](const Range& some) { return some.max < number; });
  return range != ranges.end() && range->min <= number;
}

void SortDistinct(std::vector<DocId>* docs, DocId limit, Pace& pace) {
  if (docs->size() <= kSortedCandidatesMax) {
    std::sort(docs->begin(), docs->end());
    docs->erase(std::unique(docs->begin(), docs->end()), docs->end());
    return;
  }
  std::vector<uint64_t> bits(limit / 64 + 1);
  for (const DocId doc : *docs) bits[doc / 64] |= uint64_t{1} << doc % 64;
  docs->clear();
  for (size_t at = 0; at < bits.size() && pace.Step(); ++at) {
    for (uint64_t word = bits[at]; word != 0; word &= word - 1) {
      docs->push_back(static_cast<DocId>(at * 64 + static_cast<size_t>(std::countr_zero(word))));
    }
  }
}

// Whether all of its matches come from posting lists, which have no unused document numbers.
bool ComesFromPostings(const text::Clause& clause) {
  using Kind = text::Clause::Kind;
  if (clause.kind == Kind::kAnd) return std::ranges::any_of(clause.children, ComesFromPostings);
  if (clause.kind == Kind::kOr) return std::ranges::all_of(clause.children, ComesFromPostings);
  return clause.kind == Kind::kTerm;
}

}  // namespace

std::vector<DocId> DocsWithin(const Index& index, const VectorClause& clause, WalkScratch& scratch,
                              Pace& pace, Stretch* stretch) {
  const VectorIndex& vectors = *index.column(clause.field).vectors;
  const std::string vector = vectors.ProbeForm(clause.vector);
  const VectorIndex::Probe probe{vectors.space().Ref(vector), 0, nullptr, scratch, pace, stretch};
  std::vector<DocId> docs = vectors.Within(probe, clause.radius, clause.epsilon);
  const FurtherVectors* const further = index.column(clause.field).further.get();
  if (further != nullptr && FirstOf(stretch) == 0) {
    further->AppendWithin(probe, clause.radius, clause.epsilon, &docs);
  }
  SortDistinct(&docs, index.doc_limit(), pace);
  return docs;
}

Matcher::Matcher(const Index& index, const Query& query, int64_t now_ms, WalkScratch& scratch,
                 Pace& pace, const Scope* scope, const TrueDistances& measured, uint64_t additions)
    : index_(index),
      query_(query),
      scope_(scope != nullptr && index.Exceeds(*scope) ? scope : nullptr),
      measured_(measured),
      now_ms_(now_ms),
      additions_(additions),
      scratch_(scratch),
      pace_(pace) {
  if (!query.terms.empty()) {
    CHECK(index.text() != nullptr);
    terms_ = std::make_unique<text::BoundTerms>(*index.text(), query.terms, pace);
  }
  root_ = Bind(query.filter);
  if (terms_ != nullptr) BindWords();
}

Matcher::Node Matcher::Bind(const Condition& condition) {
  using Kind = Condition::Kind;
  Node node{.condition = &condition, .estimate = index_.size()};
  for (const Condition& child : condition.children) {
    const Node& bound = node.children.emplace_back(Bind(child));
    node.size += bound.size;
    node.has_words |= bound.has_words;
  }
  if (condition.kind == Kind::kTerm) {
    node.has_words = true;
    node.estimate = (*terms_)[condition.term].documents;
  } else if (condition.kind == Kind::kNothing) {
    node.estimate = 0;
  } else if (condition.kind == Kind::kAnd && node.has_words) {  // whose order matters
    for (const Node& child : node.children) node.estimate = std::min(node.estimate, child.estimate);
  } else if (condition.kind == Kind::kAnd) {
    std::stable_sort(node.children.begin(), node.children.end(),
                     [](const Node& a, const Node& b) { return a.estimate < b.estimate; });
    node.estimate = node.children[0].estimate;
  } else if (condition.kind == Kind::kOr) {
    node.estimate = 0;
    for (const Node& child : node.children) node.estimate += child.estimate;
  } else if (condition.kind == Kind::kNear) {
    BindNear(&node);
  } else if (condition.kind == Kind::kRange || condition.kind == Kind::kTags ||
             condition.kind == Kind::kCircle) {
    BindRanges(&node);
  }
  return node;
}

text::Clause Matcher::ClauseOf(const Node& node) const {
  using Kind = text::Clause::Kind;
  const Condition& condition = *node.condition;
  text::Clause clause{.estimate = node.estimate};
  if (!node.has_words) {
    clause.passes = [this, &node](DocId doc) { return Holds(node, doc); };
    clause.steps = node.size;
    // Listing pays unless the words leave fewer documents to test.
    if (node.estimate <= estimate() && node.estimate * kListingShare < index_.size()) {
      ListCandidates(node, &clause.candidates.emplace());
      SortDistinct(&*clause.candidates, index_.doc_limit(), pace_);
    }
    return clause;
  }
  clause.kind = condition.kind == Condition::Kind::kTerm  ? Kind::kTerm
                : condition.kind == Condition::Kind::kAnd ? Kind::kAnd
                : condition.kind == Condition::Kind::kOr  ? Kind::kOr
                : condition.kind == Condition::Kind::kNot ? Kind::kNot
                                                          : Kind::kOptional;
  clause.term = condition.term;
  clause.nearness = condition.nearness;
  for (const Node& child : node.children) clause.children.push_back(ClauseOf(child));
  return clause;
}

void Matcher::BindWords() {
  clause_ = ClauseOf(root_);
  if (ComesFromPostings(clause_) && !hides_some()) return;
  text::Clause both{.kind = text::Clause::Kind::kAnd, .estimate = estimate()};
  both.children.push_back(std::move(clause_));
  both.children.push_back(
      {.estimate = SIZE_MAX, .passes = [this](DocId doc) { return IsVisible(doc); }});
  clause_ = std::move(both);
}

void Matcher::PrepareMatches(std::optional<std::span<const DocId>> only) {
  if (terms_ == nullptr) return;
  prepared_.resize(index_.doc_limit());
  root_.estimate = 0;
  text::ForEachMatch(*terms_, clause_, {index_.doc_limit(), only}, pace_, [this](DocId doc) {
    prepared_[doc] = true;
    ++root_.estimate;
    return true;
  });
}

text::Ranking Matcher::Rank(const text::Reach& reach, const text::RankOptions& options) const {
  return text::Rank(*terms_, clause_, reach, pace_, options);
}

void Matcher::BindRanges(Node* node) {
  const Condition& condition = *node->condition;
  const Index::Column& column = index_.column(condition.field);
  std::vector<Range>& ranges = node->ranges;
  node->numbers = &column.numbers;
  if (condition.kind == Condition::Kind::kRange) {
    ranges = {condition.range};
  } else if (condition.kind == Condition::Kind::kCircle) {
    ranges = {LatitudesAround(condition.center, condition.radius_m)};
  } else {
    node->numbers = &column.tags.ids();
    std::vector<DocId> ids;
    for (const TagPattern& tag : condition.tags) {
      column.tags.Find(tag, &ids, pace_);
      if (ids.size() > 2 * size_t{column.tags.id_limit()}) {
        SortDistinct(&ids, column.tags.id_limit(), pace_);
      }
    }
    SortDistinct(&ids, column.tags.id_limit(), pace_);
    for (const DocId id : ids) {
      const auto number = static_cast<double>(id);
      if (ranges.empty() || ranges.back().max + 1 < number) ranges.push_back({number, number});
      ranges.back().max = number;
    }
  }
  node->estimate = 0;
  for (size_t i = 0; i < ranges.size() && pace_.Step(); ++i) {
    node->estimate += node->numbers->Count(ranges[i]);
  }
}

void Matcher::BindNear(Node* node) {
  const VectorClause& clause = query_.vectors[node->condition->clause];
  if (const auto& measured = measured_[node->condition->clause]) {
    for (const Neighbor& neighbor : *measured) {
      if (neighbor.distance <= clause.radius) node->docs.push_back(neighbor.doc);
    }
  } else {
    node->docs = DocsWithin(index_, clause, scratch_, pace_);
  }
  node->estimate = node->docs.size();
}

bool Matcher::Holds(const Node& node, DocId doc) const {
  using Kind = Condition::Kind;
  const Condition& condition = *node.condition;
  const auto holds = [&](const Node& child) { return Holds(child, doc); };
  switch (condition.kind) {
    case Kind::kAll:
    case Kind::kOptional:
      return true;
    case Kind::kNothing:
    case Kind::kTerm:
      return false;
    case Kind::kAnd:
      return std::all_of(node.children.begin(), node.children.end(), holds);
    case Kind::kOr:
      return std::any_of(node.children.begin(), node.children.end(), holds);
    case Kind::kNot:
      return !holds(node.children[0]);
    case Kind::kNear:
      return std::binary_search(node.docs.begin(), node.docs.end(), doc);
    case Kind::kMissing:
      return !index_.column(condition.field).Has(doc);
    case Kind::kRange:
    case Kind::kTags:
    case Kind::kCircle:
      break;
  }
  const std::span<const double> numbers = node.numbers->Of(doc);
  const bool circle = condition.kind == Kind::kCircle;
  for (size_t at = 0; at < numbers.size(); at += circle ? 2 : 1) {
    if (!InRanges(node.ranges, numbers[at])) continue;
    if (!circle) return true;
    const Point point{.longitude = numbers[at + 1], .latitude = numbers[at]};
    if (MetersBetween(condition.center, point) <= condition.radius_m) return true;
  }
  return false;
}

// Requires an estimate below the size of the index, which rules out the conditions that cannot list.
void Matcher::ListCandidates(const Node& node, std::vector<DocId>* docs) const {
  CHECK(node.estimate < index_.size());
  if (node.condition->kind == Condition::Kind::kAnd) return ListCandidates(node.children[0], docs);
  for (const Node& child : node.children) ListCandidates(child, docs);
  for (const Range& range : node.ranges) node.numbers->List(range, docs, pace_);
  docs->insert(docs->end(), node.docs.begin(), node.docs.end());
}

void Matcher::ForEach(absl::FunctionRef<bool(DocId)> visit, Stretch* stretch) const {
  if (terms_ != nullptr) {
    return text::ForEachMatch(*terms_, clause_, {index_.doc_limit(), {}, stretch}, pace_, visit);
  }
  if (estimate() * kListingShare >= index_.size()) {
    for (DocId doc = FirstOf(stretch); doc < index_.doc_limit() && pace_.Step(root_.size); ++doc) {
      if (EndsBefore(stretch, doc) || (Matches(doc) && !visit(doc))) return;
    }
    return;
  }
  std::vector<DocId> docs;
  ListCandidates(root_, &docs);
  SortDistinct(&docs, index_.doc_limit(), pace_);
  for (const DocId doc : std::span(std::ranges::lower_bound(docs, FirstOf(stretch)), docs.end())) {
    if (!pace_.Step(root_.size) || EndsBefore(stretch, doc)) return;
    if (Matches(doc) && !visit(doc)) return;
  }
}

}  // namespace norn::search
