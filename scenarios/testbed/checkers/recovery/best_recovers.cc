// `best_recovers`: no recovering node leads while an eligible member that answers or loads is ahead, unless it was forced or has yielded in
// vain. A member is ahead if it holds all acknowledged writes of the winner, and more. An empty node yields without limit. A
// replica with a leftover snapshot (cache_shard.h) is not ahead of its restarted primary, and does not replace one that answers.

#include <fmt/format.h>
#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <vector>
#include "scenarios/testbed/checkers/checker.h"
#include "scenarios/testbed/checkers/cluster/cache_shard.h"
#include "scenarios/testbed/checkers/recovery/recovery_tracker.h"

namespace norn::scenarios {
namespace {

constexpr Duration kYieldMax = Duration::Seconds(10);
constexpr Duration kAnswersWithin = Duration::Millis(300);
// The members of a shard hear of a load within the first time, and wait for one without progress at least for the second.
constexpr Duration kLoadKnownAfter = Duration::Millis(400);
constexpr Duration kLoadAwaitedMin = Duration::Seconds(9);

class BestRecoversChecker final : public Checker {
 public:
  using Checker::Checker;

  void OnStep() override {
    if (!IsDue(RecoveryTracker::kPeriod)) return;
    const SeenCluster& seen = context_.observer.seen();
    NoteAddresses();
    for (const RecoveryTracker::Win& win : tracker_.Look()) {
      for (NodeNumber member = 0; win.recovering && !win.forced && member < seen.size(); ++member) {
        if (member == win.node || seen[member].shard != seen[win.node].shard) continue;
        if (ComesFirst(member, win.node))
          Compare(member, win.node, context_.observer.HeldWrites(member));
        if (MustAwaitLoad(member, win.node)) Compare(member, win.node, WritesInFiles(member));
      }
      if (win.recovering && !win.forced) CheckLeftover(win.node);
    }
    for (NodeNumber node = 0; node < seen.size(); ++node) {
      NoteCandidate(node);
      NoteLoad(node);
    }
  }

 private:
  // What a node had before it won.
  struct Candidate {
    Instant seen_at = {};
    uint64_t term = 0;  // of its data
    bool is_empty = false;
    bool is_restarted_primary = false;
    std::optional<NodeNumber> outranked_by = {};  // its restarted primary
  };

  // The start of a node's present process.
  struct Load {
    uint32_t life = 0;
    bool is_done = false;
    bool died_in_last = false;
    Instant since = Instant::Never();  // it has been loading within reach of its shard
  };

  void NoteLoad(NodeNumber node) {
    const SeenCluster& seen = context_.observer.seen();
    const ServerHost& host = seen.host(node);
    Load& load = loads_[node];
    if (load.life != host.deaths())
      load = {.life = host.deaths(),
              .died_in_last = !load.is_done || host.deaths() > load.life + 1};
    load.is_done |= host.serving();
    bool loads = !load.is_done && host.node()->state() == sim::NodeState::kRunning &&
                 host.server() != nullptr && host.server()->view() != nullptr;
    for (NodeNumber other = 0; loads && other < seen.size(); ++other) {
      loads = seen[other].shard != seen[node].shard ||
              (seen.Passes(node, other, Duration::Millis(10)) && !seen.HasHalfOpen(other, node));
    }
    load.since = loads ? std::min(load.since, context_.world.now()) : Instant::Never();
  }

  // Y2 of shard_recovery.h: without an in-sync set, a node that has restarted waits for a member that loads.
  bool MustAwaitLoad(NodeNumber member, NodeNumber winner) const {
    const SeenCluster& seen = context_.observer.seen();
    const Load& load = loads_[member];
    const Instant stood = candidates_[winner].seen_at;
    if (load.died_in_last || load.since > stood - kLoadKnownAfter ||
        load.since < stood - kLoadAwaitedMin)
      return false;
    const auto is_slow = [&](const Disruption& one) {
      return (one.node == member || one.node == winner) &&
             one.Overlaps(cost::kOutage, load.since) && !one.Has(cost::kDeath | cost::kStop);
    };
    const NodeView& view = *seen.view(winner);
    return seen[winner].followed_at == Instant::Past() && view.electorate().norn_rules &&
           view.SyncSetOf(view.self().shard) == nullptr && KeepsFiles(seen.host(member)) &&
           seen.host(member).Option("cluster-replica-no-failover") != "yes" &&
           !context_.observer.allowances().ForAnyShard(cost::kMending, stood) &&
           std::ranges::none_of(context_.observer.disruptions(), is_slow);
  }

  // Returns the acknowledged writes of lists that the node's files must hold, ascending.
  std::vector<WriteId> WritesInFiles(NodeNumber node) const {
    WriteChecker& writes = context_.observer.writes();
    std::vector<WriteId> stored;
    for (WriteId id = 1; id <= writes.history().writes.size(); ++id) {
      const ListWrite& write = writes.history().Write(id);
      if (write.outcome == Outcome::kAcked && writes.history().keys[write.key].is_list &&
          writes.stored().Has(node, id, context_.world.now()))
        stored.push_back(id);
    }
    return stored;
  }

  void NoteCandidate(NodeNumber node) {
    const SeenCluster& seen = context_.observer.seen();
    const NodeView* const view = seen.view(node);
    Candidate& candidate = candidates_[node];
    if (view == nullptr) candidate = {};
    if (view == nullptr || (view->self().is_primary() && !view->needs_term())) return;
    const cluster::ClusterNode& self = view->self();
    candidate = {.seen_at = context_.world.now(),
                 .term = self.history.reign,
                 .is_empty = !self.history.has_data,
                 .is_restarted_primary = self.is_primary() && tracker_.IsRecovering(node)};
    if (!HasLeftoverSnapshot(seen, context_.observer.disruptions(), node)) return;
    const std::optional<NodeNumber> primary = seen.NumberOf(self.primary);
    if (primary && candidates_[*primary].is_restarted_primary && Answers(*primary, node))
      candidate.outranked_by = primary;
  }

  void CheckLeftover(NodeNumber winner) const {
    const std::optional<NodeNumber> primary = candidates_[winner].outranked_by;
    if (!primary) return;
    context_.Examine(CheckId::kBestRecovers,
                     fmt::format("node{} keeps no files, and replaces its restarted primary node{} "
                                 "with a leftover snapshot",
                                 winner, *primary));
  }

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

  // Tells whether `winner` has been able to hear `member` for long enough.
  bool Answers(NodeNumber member, NodeNumber winner) const {
    const SeenCluster& seen = context_.observer.seen();
    const Instant now = context_.world.now();
    if (!seen.Reaches(member, winner, kAnswersWithin / 10) ||
        Instant{seen[member].born_ns} > now - kAnswersWithin)
      return false;
    if (HappenedAt(context_.observer.disruptions(), member, cost::kOutage, now - kAnswersWithin))
      return false;
    const auto unknown = unknown_at_.find({winner, member});
    return unknown == unknown_at_.end() || unknown->second <= now - kAnswersWithin;
  }

  bool ComesFirst(NodeNumber member, NodeNumber winner) const {
    const SeenCluster& seen = context_.observer.seen();
    const Instant now = context_.world.now();
    const Candidate& candidate = candidates_[winner];
    if (!Answers(member, winner)) return false;
    // A restart undoes CONFIG SET, so earlier steps do not decide whether the member's snapshot is a leftover.
    if (candidate.is_restarted_primary && HasLeftoverSnapshot(seen, Disruptions(), member))
      return false;
    // What only an earlier term has was lost at the failover that ended it, which loss_model judges. position_true checks the terms.
    if (seen.view(member)->self().history.reign < candidate.term) return false;
    const cluster::SyncSet* const set = seen.view(member)->SyncSetOf(seen[member].shard);
    if (set != nullptr && !set->Has({seen[member].id, seen.host(member).data().id})) return false;
    return candidate.is_empty ||
           Instant{std::max(seen[member].born_ns, seen[winner].born_ns)} > now - kYieldMax;
  }

  // `had`: the acknowledged writes of the member, ascending.
  void Compare(NodeNumber member, NodeNumber winner, std::vector<WriteId> had) const {
    const std::vector<WriteId> won = context_.observer.HeldWrites(winner);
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
      unknown_at_;  // by node and member: the last time
  std::vector<Candidate> candidates_ = std::vector<Candidate>(context_.observer.seen().size());
  std::vector<Load> loads_ = std::vector<Load>(candidates_.size());
};

}  // namespace

std::unique_ptr<Checker> MakeBestRecoversChecker(const CheckerContext& context) {
  return std::make_unique<BestRecoversChecker>(context);
}

}  // namespace norn::scenarios
