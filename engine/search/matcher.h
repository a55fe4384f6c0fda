#pragma once
// Matcher: the filter of a query, bound to an index. It tests single documents, which a graph walk needs, and lists all that match,
// beginning with the most selective condition.

#include <cstddef>
#include <cstdint>
#include <vector>

#include "absl/functional/function_ref.h"
#include "engine/search/index.h"
#include "engine/search/query.h"

namespace norn::search {

class Matcher {
 public:
  // Runs the query's VECTOR_RANGE clauses. All arguments outlive it, and the index does not change meanwhile.
  Matcher(const Index& index, const Query& query, int64_t now_ms, WalkScratch& scratch, Pace& pace);

  // Whether every document of the index matches.
  bool matches_all() const {
    return root_.condition->kind == Condition::Kind::kAll && !index_.has_deadlines();
  }
  // At least the number of matches.
  size_t estimate() const { return root_.estimate; }

  bool Matches(DocId doc) const { return index_.IsLive(doc, now_ms_) && Holds(root_, doc); }
  // Visits the matches in ascending order until `visit` returns false or the pace stops.
  void ForEach(absl::FunctionRef<bool(DocId)> visit) const;

 private:
  struct Node {
    const Condition* condition = nullptr;
    std::vector<Node> children = {};  // of kAnd: the most selective first
    const NumberIndex* numbers = nullptr;
    std::vector<Range> ranges = {};  // ascending and disjoint
    std::vector<DocId> docs = {};    // of kNear; ascending
    size_t estimate = 0;
  };

  Node Bind(const Condition& condition);
  void BindRanges(Node* node);
  void BindNear(Node* node);
  bool Holds(const Node& node, DocId doc) const;
  void ListCandidates(const Node& node, std::vector<DocId>* docs) const;

  const Index& index_;
  const Query& query_;
  const int64_t now_ms_;
  WalkScratch& scratch_;
  Pace& pace_;
  size_t node_count_ = 0;
  Node root_;
};

}  // namespace norn::search
