// `shard_recovers`: with a quorum and an eligible member whose disk works, each shard serves within a bound.
//
// bounded_outage excuses a hung disk, and a shard whose members have all lost their data ids. This check decides from its own history
// which members are current: those that were in step with the last primary, and whose process or log has kept all since. Where no member
// has data, an empty one may have to lead (cache_shard.h), and the bound grows by the long wait.

#include <fmt/format.h>
#include <algorithm>
#include <map>
#include <memory>
#include <set>
#include <string>
#include "scenarios/testbed/checkers/checker.h"
#include "scenarios/testbed/checkers/cluster/cache_shard.h"
#include "scenarios/testbed/checkers/cluster/findable.h"
#include "scenarios/testbed/checkers/recovery/recovery_tracker.h"
#include "scenarios/testbed/nodes/data_delays.h"

namespace norn::scenarios {
namespace {

class ShardRecoversChecker final : public Checker {
 public:
  using Checker::Checker;

  void OnStep() override {
    if (!IsDue(RecoveryTracker::kPeriod)) return;
    const Instant now = context_.world.now();
    // A primary may shrink the in-sync set and crash within a few milliseconds of its election.
    if (tracker_.Look().empty() && now < due_at_) return;
    due_at_ = now + Duration::Millis(10);
    const ClusterHistory& history = context_.observer.writes().history();
    for (NodeNumber node = 0; node < seen_.size(); ++node) NoteCurrent(node);
    if (!AllShardsAreAble()) able_since_ = now;
    for (NodeNumber node = 0; node < seen_.size(); ++node) {
      if (LeadsEmpty(node)) empty_at_ = now;
    }
    // An operator steps in before bounded_outage's longest wait is over.
    const ServiceBounds& bounds = context_.observer.outages().bounds();
    const Duration bound = bounds.recovery + Duration::Seconds(6) +
                           Duration{empty_at_ > able_since_ ? bounds.old_data_ns : 0};
    if (now - able_since_ < bound) return;
    std::map<KeyNumber, bool> served;
    for (const ListWrite& write : history.writes) {
      if (Instant{write.invoke_ns} > able_since_ && history.keys[write.key].has_elements)
        served[write.key] |= write.outcome == Outcome::kAcked;
    }
    for (const auto& [key, is_served] : served) {
      context_.Examine(CheckId::kShardRecovers,
                       is_served
                           ? ""
                           : fmt::format("slot {} has taken no write for {} s, although each shard "
                                         "has a quorum and an eligible member whose disk works",
                                         history.keys[key].slot.value, bound.seconds()));
    }
    able_since_ = now;
  }

  void OnNodeEnd(size_t node) override {
    const ServerHost& host = *context_.hosts[node];
    if (!context_.has_log || host.machine_died() || LosesDataIdInLoadedEngine(host))
      current_.erase(static_cast<NodeNumber>(node));
  }

 private:
  // The engine of another release gets no cache ids from the simulator (engine/env/page_cache.h), so only a synced log vouches for it.
  static bool LosesDataIdInLoadedEngine(const ServerHost& host) {
    const std::string next_release = host.Option(kReleaseOption);
    const std::string sync_replicas = host.Option("target-sync-replicas");
    const bool is_loaded =
        host.release() != kThisRelease || (!next_release.empty() && next_release != kThisRelease);
    return is_loaded && !host.is_told_to_end() && !sync_replicas.empty() && sync_replicas != "0" &&
           host.Option("appendfsync") != "always";
  }

  void NoteCurrent(NodeNumber node) {
    const RecoveryTracker::Win* const win = tracker_.LastWinOfShard(node);
    if (win == nullptr || !IsHealthy(win->node)) return;
    if (!seen_.HoldsLease(win->node)) {
      if (current_.contains(node) && WasRemovedFromSet(node)) current_.erase(node);
      return;
    }
    const cluster::SyncSet* const set = seen_.view(win->node)->SyncSetOf(seen_[node].shard);
    const bool follows = seen_.ReplicatedPrimaryOf(node) == win->node && Reaches(node, win->node) &&
                         !tracker_.IsRecovering(node) &&
                         (set == nullptr || set->Has({seen_[node].id, seen_.host(node).data().id}));
    if (node == win->node || follows) {
      current_[node] = context_.world.now();
    } else {
      current_.erase(node);
    }
  }

  // A winner can get that agreed before its first lease, so it need not be the last primary that took writes. Data ids are not
  // compared: a node must not lose its id without cause.
  bool WasRemovedFromSet(NodeNumber node) const {
    const auto omits_it = [&](NodeNumber voter) {
      const NodeView* const view = seen_.Runs(voter) ? seen_.view(voter) : nullptr;
      const cluster::SyncSet* const set =
          view == nullptr ? nullptr : view->SyncSetOf(seen_[node].shard);
      return set != nullptr && !set->HasNode(seen_[node].id);
    };
    std::set<cluster::NodeId> voters;
    const NodeView* of_primary = nullptr;
    for (NodeNumber voter = 0; voter < seen_.size(); ++voter) {
      if (!omits_it(voter)) continue;
      voters.insert(seen_[voter].id);
      if (seen_[voter].primary_with_slots && seen_[voter].shard == seen_[node].shard)
        of_primary = seen_.view(voter);
    }
    return of_primary != nullptr &&
           of_primary->VotesOf(voters) >= of_primary->electorate().quorum();
  }

  bool IsHealthy(NodeNumber node) const {
    return seen_.Runs(node) && !seen_.host(node).disk().hung();
  }

  bool Reaches(NodeNumber one, NodeNumber other) const {
    return IsHealthy(one) && IsHealthy(other) && seen_.Passes(one, other, Duration::Millis(100));
  }

  bool LeadsEmpty(NodeNumber node) const {
    return !context_.scenario.fleet.enabled() &&
           MustLeadEmpty(seen_, context_.observer.disruptions(), node);
  }

  bool IsCurrent(NodeNumber node) const {
    const auto current = current_.find(node);
    if (current == current_.end()) return false;
    const RecoveryTracker::Win* const win = tracker_.LastWinOfShard(node);
    if (win == nullptr || HappenedAt(context_.observer.disruptions(), node,
                                     cost::kCopy | cost::kOlderCopy, current->second))
      return false;
    // A restarted replica awaits the last primary.
    return !tracker_.IsRecovering(node) || seen_.Runs(win->node);
  }

  bool CanLead(NodeNumber node) const {
    if (!IsHealthy(node) || !(IsCurrent(node) || LeadsEmpty(node))) return false;
    std::set<cluster::NodeId> reached;
    int64_t members = 0;
    for (NodeNumber other = 0; other < seen_.size(); ++other) {
      if (!IsHealthy(other)) continue;
      if (!Reaches(node, other)) return false;
      if (!CanFindEachOther(seen_, node, other)) continue;
      reached.insert(seen_[other].id);
      if (seen_[other].shard == seen_[node].shard && !seen_.host(other).delays().syncs()) ++members;
    }
    const NodeView& view = *seen_.view(node);
    return members > view.min_sync_replicas() &&
           view.VotesOf(reached) >= view.electorate().quorum();
  }

  bool AllShardsAreAble() const {
    const Instant now = context_.world.now();
    for (const Disruption& disruption : context_.observer.disruptions()) {
      if (disruption.began > able_since_ ||
          disruption.AppliesSince(cost::kMending | cost::kRuin, now))
        return false;
      if (disruption.Overlaps(cost::kOutage, now) &&
          IsHealthy(static_cast<NodeNumber>(disruption.node)))
        return false;
    }
    std::set<cluster::ClusterShardId> able;
    for (NodeNumber node = 0; node < seen_.size(); ++node) {
      if (CanLead(node)) able.insert(seen_[node].shard);
    }
    for (NodeNumber node = 0; node < seen_.size(); ++node) {
      if (!seen_[node].primary_with_slots) continue;
      if (seen_.IsBusy(node) || !able.contains(seen_[node].shard)) return false;
    }
    return !able.empty();
  }

  const SeenCluster& seen_ = context_.observer.seen();
  RecoveryTracker tracker_{context_.observer};
  std::map<NodeNumber, Instant> current_;  // when each was last in step
  Instant able_since_{0};
  Instant empty_at_{0};  // the last time at which an empty node had to lead
  Instant due_at_{0};
};

}  // namespace

std::unique_ptr<Checker> MakeShardRecoversChecker(const CheckerContext& context) {
  return std::make_unique<ShardRecoversChecker>(context);
}

}  // namespace norn::scenarios
