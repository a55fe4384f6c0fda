#include "scenarios/testbed/operations/steps/forced_recovery.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <tuple>
#include <vector>

#include "engine/base/number.h"
#include "scenarios/testbed/operations/steps/orders.h"
#include "scenarios/testbed/operations/steps/true_state.h"

namespace norn::scenarios::workloads {
namespace {

constexpr Duration kForcedWritePause = Duration::Millis(200);
constexpr Duration kForcedWriteTimeout = Duration::Millis(300);
// A step lasts 60 s at most, so a node that is not back by then stays away.
constexpr Duration kReturnAwaitedMax = Duration::Seconds(80);

class ForcedRecovery {
 public:
  explicit ForcedRecovery(Stage& stage)
      : stage_(stage),
        site_(stage.site),
        seen_(stage.observer.seen()),
        returned_(stage.observer.returned_nodes()) {}

  bool Play(Duration pause) {
    if (const std::string why = Plan(); !why.empty()) return stage_.Idle(why);
    returned_.BeginRecovery(lost_, survivors_);
    NoteApartNodes();
    for (Forced& forced : forced_) TakeOver(forced);
    site_.Sleep(pause);
    ForgetLostNodes();
    returned_.EndRecovery();
    WatchReturn();
    for (const auto& [node, disruption] : apart_) disruption->ended = site_.Now();
    return true;
  }

  void CheckAtEnd() {
    if (IsDisturbed()) return;
    const ClusterHistory& history = stage_.record.history;
    for (const Forced& forced : forced_) {
      CheckRole(forced);
      std::set<WriteId> due(forced.held.begin(), forced.held.end());
      for (WriteId id = 1; id <= history.writes.size(); ++id) {
        const auto& write = history.Write(id);
        // HeldWrites shows only lists.
        if (write.node == forced.node && write.outcome == Outcome::kAcked &&
            history.keys[write.key].is_list && Instant{write.invoke_ns} >= forced.order->began)
          due.insert(id);
      }
      for (const WriteId id : stage_.observer.HeldWrites(forced.node)) due.erase(id);
      site_.Judge(CheckId::kLossModel,
                  due.empty() ? ""
                              : fmt::format("lost: the forced primary node{} lacks {} of its "
                                            "acknowledged writes, the first of which is {}",
                                            forced.node, due.size(), *due.begin()));
    }
  }

 private:
  struct Forced {
    NodeNumber node = 0;
    Disruption* order = nullptr;
    std::vector<WriteId> held = {};  // when it took over
    Instant write_due_at = Instant::Never();
  };

  // Chooses the nodes. Returns why the procedure does not apply, or "".
  std::string Plan() {
    if (!site_.is_cluster() || stage_.fleet != nullptr || stage_.Awaits(cost::kMending))
      return "a recovery is forced only in a cluster without a fleet, whose nodes know each other";
    const std::vector<size_t> connected = ConnectedNodes(site_);
    std::set<cluster::NodeId> voters;
    for (NodeNumber node = 0; node < site_.settings().layout.nodes(); ++node) {
      if (site_.host(node).node()->state() == sim::NodeState::kDown) {
        lost_.insert(node);
      } else if (std::ranges::count(connected, node) == 0 || stage_.stopped.contains(node)) {
        return fmt::format("node{} is neither down nor connected to all that run", node);
      } else {
        survivors_.insert(node);
        voters.insert(seen_[node].id);
      }
    }
    const auto has_quorum = [&](NodeNumber node) {
      return seen_.view(node)->VotesOf(voters) >= seen_.view(node)->electorate().quorum();
    };
    if (lost_.empty() || std::ranges::any_of(survivors_, has_quorum)) return "no majority is lost";
    if (returned_.HasBegun()) return "a recovery has been forced already";
    if (!ChoosePrimaries()) return "a shard has no survivor";
    return forced_.empty() ? "no shard has slots" : "";
  }

  // The primary if it is left, else a member of the latest in-sync set, else the replica with the greatest offset.
  bool ChoosePrimaries() {
    const auto rank = [this](NodeNumber node) {
      const NodeView& view = *seen_.view(node);
      const cluster::SyncSet* const set = view.SyncSetOf(view.self().shard);
      const bool is_member = set != nullptr && set->HasNode(view.self().id);
      return std::tuple(view.self().is_primary(), is_member, is_member ? set->version : 0,
                        seen_.host(node).data().offset);
    };
    std::set<cluster::ClusterShardId> shards;
    for (NodeNumber node = 0; node < seen_.size(); ++node) {
      if (seen_[node].primary_with_slots) shards.insert(seen_[node].shard);
    }
    for (const cluster::ClusterShardId& shard : shards) {
      std::vector<NodeNumber> members(survivors_.begin(), survivors_.end());
      std::erase_if(members, [&](NodeNumber node) { return seen_[node].shard != shard; });
      if (members.empty()) return false;
      forced_.push_back({.node = std::ranges::max(members, {}, rank)});
    }
    return true;
  }

  Answer Send(NodeNumber node, const Words& command) {
    Caller caller(site_, kOrderTimeout);
    const Answer answer = stage_.Order(caller, node, command);
    stage_.Tell(fmt::format("node{} to {}: {}", node, Shown(command), answer.text()));
    return answer;
  }

  // Keeps a disruption open for each lost node while it is apart.
  void NoteApartNodes() {
    for (const NodeNumber node : lost_) {
      const bool is_apart = site_.is_present(node) && returned_.IsApart(node);
      if (is_apart == apart_.contains(node)) continue;
      if (is_apart) {
        apart_[node] = &stage_.Begin(node, cost::kApart);
        own_.insert(apart_[node]);
      } else {
        apart_[node]->ended = site_.Now();
        apart_.erase(node);
      }
    }
  }

  void TakeOver(Forced& forced) {
    forced.order = &stage_.Begin(forced.node, cost::kOverrules | cost::kWarned);
    forced.held = stage_.observer.HeldWrites(forced.node);
    own_.insert(forced.order);
    const Answer answer = Send(forced.node, {"CLUSTER", "FAILOVER", "TAKEOVER"});
    // An order without a reply may run when the node goes on.
    forced.order->ended = site_.Now() + (answer.answered() ? Duration() : stage_.recovery);
    if (site_.Option("min-sync-replicas", "0") != "0")
      Send(forced.node, {"CONFIG", "SET", "min-sync-replicas", "0"});
  }

  // A replica refuses to forget its primary, until it has heard of the forced one.
  void ForgetLostNodes() {
    const Instant until = site_.Now() + stage_.recovery;
    for (const NodeNumber survivor : survivors_) {
      Disruption& disruption = stage_.Begin(survivor, CostOfOrder({"CLUSTER", "FORGET"}));
      own_.insert(&disruption);
      for (const NodeNumber lost : lost_) {
        const auto knows_it = [&] {
          return seen_.Runs(survivor) && seen_.view(survivor)->Find(seen_[lost].id) != nullptr;
        };
        while (knows_it() && site_.Now() < until &&
               !Send(survivor, {"CLUSTER", "FORGET", stage_.ids[lost]}).ok())
          site_.Sleep(kForcedWritePause);
      }
      disruption.ended = site_.Now();
    }
  }

  void WatchReturn() {
    const Instant began = site_.Now();
    for (Forced& forced : forced_) forced.write_due_at = began + stage_.recovery + kWaitOfSeveral;
    Caller caller(site_, kForcedWriteTimeout);
    Instant apart_at = began;
    while (site_.Now() < std::min(apart_at + kWaitOfSeveral, began + kReturnAwaitedMax)) {
      for (NodeNumber node = 0; node < site_.settings().layout.nodes(); ++node) {
        NoteApartNodes();
        for (size_t tag = 0; tag < kScriptTags; ++tag) WriteIfOwner(caller, node, tag);
      }
      if (!apart_.empty()) apart_at = site_.Now();
      if (!IsDisturbed()) CheckService();
      site_.Sleep(kForcedWritePause);
    }
  }

  void WriteIfOwner(Caller& caller, NodeNumber node, size_t tag) {
    using Fate = ListRecorder::Fate;
    if (!seen_.Runs(node) || !ServesSlot(site_, node, SlotId{stage_.SlotOf(tag)})) return;
    const size_t number = stage_.lists.Begin(tag, site_.Now());
    const Answer answer =
        caller.Ask(node, Commands{{"RPUSH", stage_.ListOf(tag), std::to_string(number)}});
    stage_.lists.End(number, answer.ok() ? Fate::kAcknowledged : Fate::kUnknown, node, site_.Now(),
                     ParseUint64(answer.text()).value_or(0));
    const auto forced = std::ranges::find(forced_, node, &Forced::node);
    if (answer.ok() && forced != forced_.end())
      forced->write_due_at = site_.Now() + stage_.recovery;
  }

  void CheckService() {
    for (const Forced& forced : forced_) {
      CheckRole(forced);
      site_.Judge(
          CheckId::kBoundedOutage,
          site_.Now() <= forced.write_due_at
              ? ""
              : fmt::format("outage: the forced primary node{} takes no write", forced.node));
    }
  }

  void CheckRole(const Forced& forced) {
    site_.Judge(
        CheckId::kOneWriter,
        seen_[forced.node].primary_with_slots
            ? ""
            : fmt::format("replaced: the forced primary node{} has lost its slots, although "
                          "nothing has disturbed the survivors",
                          forced.node));
  }

  // Tells whether another step may have replaced a forced primary, or removed its data. Faults of the lost nodes cannot. Nor can a cut
  // from before the recovery, because the survivors were connected then.
  bool IsDisturbed() const {
    const Instant began = forced_.front().order->began;
    return std::ranges::any_of(stage_.disruptions, [&](const Disruption& other) {
      if (own_.contains(&other) || !other.AppliesSince(~cost::kNothing, began)) return false;
      if (other.costs == cost::kAbsence && other.began < began) return false;
      return !other.Has(cost::kFault) || !lost_.contains(static_cast<NodeNumber>(other.node));
    });
  }

  Stage& stage_;
  Site& site_;
  const SeenCluster& seen_;
  ReturnedNodes& returned_;
  std::set<NodeNumber> lost_;
  std::set<NodeNumber> survivors_;
  std::vector<Forced> forced_;               // one for each shard
  std::set<const Disruption*> own_;          // the disruptions that this step has begun
  std::map<NodeNumber, Disruption*> apart_;  // the open disruption of each lost node that is apart
};

}  // namespace

std::function<void()> ForceRecovery(Stage& stage, Duration pause) {
  const auto recovery = std::make_shared<ForcedRecovery>(stage);
  if (!recovery->Play(pause)) return nullptr;
  return [recovery] { recovery->CheckAtEnd(); };
}

}  // namespace norn::scenarios::workloads
