// `position_true`: a node that reports a term and an offset holds that term's stream up to that offset, and so do its files.
//
// continue_along_history checks the data against the offset. This checks the offset against the term: it has reached the term's start,
// and a node that starts from its files has no write of a later term.

#include <fmt/format.h>
#include <algorithm>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include "scenarios/testbed/checkers/checker.h"
#include "scenarios/testbed/checkers/recovery/recovery_tracker.h"

namespace norn::scenarios {
namespace {

constexpr Duration kOrderReplyTime = Duration::Millis(10);

class PositionChecker final : public Checker {
 public:
  using Checker::Checker;

  void OnStep() override {
    if (!IsDue(RecoveryTracker::kPeriod)) return;
    const SeenCluster& seen = context_.observer.seen();
    for (NodeNumber node = 0; node < seen.size(); ++node) {
      if (!seen.Runs(node)) continue;
      const cluster::History reported = seen.view(node)->self().history;
      const bool starts =
          std::exchange(lives_[node], seen.host(node).deaths()) != seen.host(node).deaths();
      const cluster::History before = std::exchange(reports_[node], reported);
      if (!reported.has_data) continue;
      // A TAKEOVER that has waited for the start runs before the first look.
      const bool took_over =
          starts && HappenedAt(context_.observer.disruptions(), node, cost::kOverrules,
                               context_.world.now() - kOrderReplyTime);
      const cluster::History loaded{.reign = took_over ? 0 : reported.reign,
                                    .offset = reported.offset};
      NoteTerm(node, reported, starts ? loaded : before);
      const std::string wrong = WhatIsWrong(terms_[seen[node].shard], reported,
                                            starts ? seen.host(node).data().history : "");
      context_.Examine(CheckId::kPositionTrue,
                       wrong.empty() ? ""
                                     : fmt::format("node{} reports term {} at offset {}, {}", node,
                                                   reported.reign, reported.offset, wrong));
    }
  }

 private:
  struct Term {
    // Bounds of its first offset.
    int64_t begins_min = INT64_MAX;
    int64_t begins_max = INT64_MAX;
    std::string history;  // the replication id of its first lease
  };

  // A term begins twice after two TAKEOVERs at once, and where a primary needs no ballot.
  void NoteTerm(NodeNumber node, const cluster::History& reported, const cluster::History& before) {
    const SeenCluster& seen = context_.observer.seen();
    if (!seen.view(node)->self().is_primary()) return;
    const bool leads = seen[node].primary_with_slots && seen.HoldsLease(node);
    if (!leads && seen[node].primary_with_slots && reported.reign == before.reign) return;
    Term& term = terms_[seen[node].shard][reported.reign];
    term.begins_min =
        std::min({term.begins_min, reported.reign == 0 ? 0 : before.offset, reported.offset});
    if (!leads || !term.history.empty() || seen.ReplicatedPrimaryOf(node)) return;
    term.history = seen.host(node).data().history;
    term.begins_max = seen.host(node).data().offset;
  }

  // `loaded`: the replication id of a node that has just started, or empty.
  static std::string WhatIsWrong(const std::map<uint64_t, Term>& terms,
                                 const cluster::History& reported, std::string_view loaded) {
    const auto own = terms.find(reported.reign);
    if (own == terms.end()) return "";
    if (reported.offset < own->second.begins_min)
      return fmt::format("but that term began at {}", own->second.begins_min);
    for (auto later = std::next(own); later != terms.end(); ++later) {
      const Term& term = later->second;
      if (term.history == loaded && loaded != own->second.history &&
          reported.offset > term.begins_max)
        return fmt::format("but its files have writes of term {}", later->first);
    }
    return "";
  }

  std::map<cluster::ClusterShardId, std::map<uint64_t, Term>> terms_;
  std::map<NodeNumber, cluster::History> reports_;  // at the last look
  std::map<NodeNumber, uint32_t> lives_;
};

}  // namespace

std::unique_ptr<Checker> MakePositionChecker(const CheckerContext& context) {
  return std::make_unique<PositionChecker>(context);
}

}  // namespace norn::scenarios
