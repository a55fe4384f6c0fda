// `position_true`: a node that reports a term and an offset holds that term's stream up to that offset, and so do its files.
//
// continue_along_history checks the data against the offset. This checks the offset against the term: it has reached the term's start,
// and a node that starts from its files has no write of a later term.

#include <fmt/format.h>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include "scenarios/testbed/checkers/checker.h"
#include "scenarios/testbed/checkers/recovery/recovery_tracker.h"

namespace norn::scenarios {
namespace {

class PositionChecker final : public Checker {
 public:
  using Checker::Checker;

  void OnStep() override {
    if (!IsDue(RecoveryTracker::kPeriod)) return;
    const SeenCluster& seen = context_.observer.seen();
    for (NodeNumber node = 0; node < seen.size(); ++node) {
      if (!seen.Runs(node) || !seen.view(node)->self().history.has_data) continue;
      const uint64_t term = seen.view(node)->self().history.reign;
      const DataPlace data = seen.host(node).data();
      std::map<uint64_t, Term>& terms = terms_[seen[node].shard];
      if (seen[node].primary_with_slots)
        terms.try_emplace(term, Term{std::string(data.history), offsets_[node]});
      offsets_[node] = data.offset;
      const bool starts =
          std::exchange(lives_[node], seen.host(node).deaths()) != seen.host(node).deaths();
      const std::string wrong = WhatIsWrong(terms, term, data, starts);
      context_.Examine(CheckId::kPositionTrue,
                       wrong.empty() ? ""
                                     : fmt::format("node{} reports term {} at offset {}, {}", node,
                                                   term, data.offset, wrong));
    }
  }

 private:
  struct Term {
    std::string history;
    int64_t first_offset = 0;  // at least
  };

  static std::string WhatIsWrong(const std::map<uint64_t, Term>& terms, uint64_t term,
                                 const DataPlace& data, bool starts) {
    const auto own = terms.find(term);
    if (own == terms.end()) return "";
    if (data.offset < own->second.first_offset)
      return fmt::format("but that term began at {}", own->second.first_offset);
    for (auto later = std::next(own); starts && later != terms.end(); ++later) {
      if (later->second.history == data.history && data.offset > later->second.first_offset)
        return fmt::format("but its files have writes of term {}", later->first);
    }
    return "";
  }

  std::map<cluster::ClusterShardId, std::map<uint64_t, Term>> terms_;
  std::map<NodeNumber, int64_t> offsets_;  // at the last look
  std::map<NodeNumber, uint32_t> lives_;
};

}  // namespace

std::unique_ptr<Checker> MakePositionChecker(const CheckerContext& context) {
  return std::make_unique<PositionChecker>(context);
}

}  // namespace norn::scenarios
