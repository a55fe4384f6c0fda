// `best_recovers`: no recovering node leads while an eligible member that answers is ahead, unless it was forced or has yielded in
// vain. A member is ahead if it holds all acknowledged writes of the winner, and more.

#include <fmt/format.h>
#include <algorithm>
#include <map>
#include <memory>
#include <utility>
#include <vector>
#include "scenarios/testbed/checkers/checker.h"
#include "scenarios/testbed/checkers/recovery/recovery_tracker.h"

namespace norn::scenarios {
namespace {

constexpr Duration kYieldMax = Duration::Seconds(10);
constexpr Duration kAnswersWithin = Duration::Millis(300);

class BestRecoversChecker final : public Checker {
 public:
  using Checker::Checker;

  void OnStep() override {
    if (!IsDue(RecoveryTracker::kPeriod)) return;
    const SeenCluster& seen = context_.observer.seen();
    NoteAddresses();
    for (const RecoveryTracker::Win& win : tracker_.Look()) {
      for (NodeNumber member = 0; win.recovering && !win.forced && member < seen.size(); ++member) {
        if (member != win.node && seen[member].shard == seen[win.node].shard &&
            ComesFirst(member, win.node))
          Compare(member, win.node);
      }
    }
    data_terms_.resize(seen.size());
    for (NodeNumber node = 0; node < seen.size(); ++node) {
      const NodeView* const view = seen.view(node);
      if (view == nullptr) {
        data_terms_[node] = 0;
      } else if (view->needs_term() || !view->self().is_primary()) {
        data_terms_[node] = view->self().history.reign;
      }
    }
  }

 private:
  // After CLUSTER FORGET or a change of address, a node cannot ask a member until it has heard where that is.
  void NoteAddresses() {
    const SeenCluster& seen = context_.observer.seen();
    for (NodeNumber node = 0; node < seen.size(); ++node) {
      for (NodeNumber member = 0; seen.view(node) != nullptr && member < seen.size(); ++member) {
        if (member == node || seen[member].shard != seen[node].shard || !seen.Runs(member))
          continue;
        const cluster::ClusterNode* const known = seen.view(node)->Find(seen[member].id);
        if (known == nullptr || known->shard != seen[member].shard ||
            known->endpoint.ip != seen.host(member).node()->ip())
          unknown_at_[{node, member}] = context_.world.now();
      }
    }
  }

  bool ComesFirst(NodeNumber member, NodeNumber winner) const {
    const SeenCluster& seen = context_.observer.seen();
    const Instant now = context_.world.now();
    if (!seen.Reaches(member, winner, kAnswersWithin / 10) ||
        Instant{seen[member].born_ns} > now - kAnswersWithin)
      return false;
    if (HappenedAt(context_.observer.disruptions(), member, cost::kOutage, now - kAnswersWithin))
      return false;
    const auto unknown = unknown_at_.find({winner, member});
    if (unknown != unknown_at_.end() && unknown->second > now - kAnswersWithin) return false;
    // What only an earlier term has was lost at the failover that ended it, which loss_model judges. position_true checks the terms.
    if (winner < data_terms_.size() &&
        seen.view(member)->self().history.reign < data_terms_[winner])
      return false;
    const cluster::SyncSet* const set = seen.view(member)->SyncSetOf(seen[member].shard);
    if (set != nullptr && !set->Has({seen[member].id, seen.host(member).data().id})) return false;
    return Instant{std::max(seen[member].born_ns, seen[winner].born_ns)} > now - kYieldMax;
  }

  void Compare(NodeNumber member, NodeNumber winner) const {
    const std::vector<WriteId> won = context_.observer.HeldWrites(winner);
    std::vector<WriteId> had = context_.observer.HeldWrites(member);
    // The winner may lack a write because it has run a later FLUSHALL, or has moved the key.
    std::erase_if(had, [&](WriteId id) {
      const ClusterHistory& history = context_.observer.writes().history();
      const Instant sent{history.Write(id).invoke_ns};
      const SlotId slot = history.keys[history.Write(id).key].slot;
      const NodeView* const view = context_.observer.seen().view(winner);
      return !std::ranges::binary_search(won, id) &&
             ((view != nullptr && view->migrating().contains(slot)) ||
              HappenedAt(context_.observer.disruptions(), winner, cost::kKeys, sent));
    });
    const bool ahead = had.size() > won.size() && std::ranges::includes(had, won);
    context_.Examine(
        CheckId::kBestRecovers,
        !ahead
            ? ""
            : fmt::format(
                  "node{} leads after its restart with {} acknowledged writes, and node{} has {}",
                  winner, won.size(), member, had.size()));
  }

  RecoveryTracker tracker_{context_.observer};
  std::map<std::pair<NodeNumber, NodeNumber>, Instant>
      unknown_at_;                    // by node and member: the last time
  std::vector<uint64_t> data_terms_;  // by node: the term of its data before it won
};

}  // namespace

std::unique_ptr<Checker> MakeBestRecoversChecker(const CheckerContext& context) {
  return std::make_unique<BestRecoversChecker>(context);
}

}  // namespace norn::scenarios
