#include "scenarios/testbed/workloads/concurrent/exact_steps.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include "scenarios/testbed/operations/node_roles.h"
#include "scenarios/testbed/operations/steps/drawn_steps.h"
#include "scenarios/testbed/operations/steps/true_state.h"
#include "scenarios/testbed/spec/exact_run.h"
#include "scenarios/testbed/workloads/concurrent/drawn_keys.h"
#include "scenarios/testbed/workloads/concurrent/exact_writer.h"
#include "scenarios/testbed/workloads/concurrent/list_writes.h"
#include "sim/fabric.h"

namespace norn::scenarios::workloads {
namespace {

constexpr size_t kExactWriters = 12;
// The writers connect and find their primaries in this time before a step.
constexpr Duration kWritersLead = Duration::Millis(30);
constexpr Duration kWriteRace = Duration::Micros(20);
constexpr int kCrashMomentsMax = 10;
// A start, repl-diskless-sync-delay, a full sync, and a change of the voters.
constexpr Duration kInStepWithin = Duration::Seconds(30);

// The longest that a write may wait.
constexpr Duration kPlannedDelayMax = Duration::Millis(100);
constexpr Duration kFailoverDelayMax = Duration::Seconds(1);
// A node takes no writes as the primary of a failed shard for this long after its start. No step follows a restart
// sooner, as in the procedure of upgrade.md.
constexpr Duration kStartDelay = Duration::Seconds(2);
// A killed primary that is back within this time may not have been replaced. It then leads again, after kStartDelay.
constexpr Duration kReplacedAfter = Duration::Millis(500);
constexpr Duration kResumeDelayMax = kStartDelay + Duration::Millis(400);
// kStartDelay counts from when the node joins the bus: after its load, or this long into it.
constexpr Duration kJoinsBusWithin = Duration::Millis(100);
// A stuck node is replaced within this time after kExactBusyMax. A stuck thread is probed once a second.
constexpr Duration kStuckReplacedWithin = Duration::Millis(2500);
// After a blip, the nodes connect again. Each attempt follows the last by a tenth of a second.
constexpr Duration kReconnectsWithin = Duration::Millis(300);
// S10 of sync_keeper.h
constexpr Duration kLastReplicaLeavesWithin = Duration::Millis(2500);

bool IsCrash(const ScriptStep& step) { return step.act == Act::kKill || step.act == Act::kPower; }
bool IsStall(const ScriptStep& step) {
  return step.act == Act::kBlockExecutor || step.act == Act::kBlip;
}

class ExactSteps {
 public:
  ExactSteps(Stage& stage, const std::function<bool(const ScriptStep&)>& perform)
      : stage_(stage), site_(stage.site), perform_(perform), caller_(site_, kOrderTimeout) {}

  void Play() {
    const Instant began = site_.Now();
    std::vector<DrawnStep> steps = AllSteps(site_);
    std::ranges::stable_sort(steps, {}, [](const DrawnStep& drawn) { return drawn.step.at; });
    for (DrawnStep& drawn : steps) {
      site_.Sleep(drawn.step.at - (site_.Now() - began));
      site_.Sleep(restarted_at_ + kStartDelay - site_.Now());
      AwaitInStep();
      drawn.step.node = NodeInRoleOf(drawn.step.node % site_.nodes());
      PlayStep(drawn.step);
    }
  }

 private:
  void PlayStep(const ScriptStep& step) {
    StepBounds bounds = BoundsOf(step);
    const uint64_t epoch_before = LatestEpoch();
    site_.Together(kExactWriters + 1, [&](size_t i) {
      if (i < kExactWriters) return WriteDuringStep(stage_, bounds, i);
      site_.Sleep(bounds.strikes_at - site_.Now());
      if (IsCrash(step)) AwaitMomentToCrash(step.node);
      const std::vector<size_t> slots_before = SlotCounts();
      site_.Together(IsStuckPrimary(step) ? 2 : 1, [&](size_t part) {
        if (part == 1) return CheckIsReplaced(step, bounds.name);
        if (!perform_(step))
          site_.Abort(CheckId::kErrorsJustified, "ineffective: " + bounds.name + " did nothing");
      });
      if (bounds.stopped_node) restarted_at_ = site_.Now();
      site_.Await(CheckId::kSlotsServed, kInStepWithin, [&] {
        const bool done = bounds.stopped_node || IsStall(step) || SlotCounts() != slots_before;
        return done ? "" : "unfinished: " + bounds.name + " has moved no slot";
      });
      AwaitInStep();
      bounds.is_over = true;
    });
    if (IsStall(step) && !IsStuck(step)) {
      site_.Judge(CheckId::kBoundedOutage,
                  LatestEpoch() == epoch_before
                      ? ""
                      : "deposed: " + bounds.name + " has led to an election");
    }
    for (size_t tag = 0; tag < kScriptTags; ++tag) CheckNothingLost(tag, bounds.name);
    if (stage_.drawn_keys == nullptr) return;
    site_.Together(kScriptTags,
                   [&](size_t tag) { stage_.drawn_keys->CheckAfterStep(tag, bounds.name); });
  }

  // Asynchronous replies do not wait for a replica whose socket a long value has filled (F2 of net/replication/feed_directory.h). No
  // guarantee covers a crash at that moment, so this waits for a later write.
  void AwaitMomentToCrash(size_t node) {
    const auto window_bytes = static_cast<int64_t>(sim::FabricOptions().window_bytes_min);
    for (int attempt = 0; attempt < kCrashMomentsMax; ++attempt) {
      AwaitWriteAt(node);
      const int64_t offset = site_.host(node).data().offset;
      if (stage_.promised || offset - LeastOffsetBehind(node) < window_bytes) return;
      site_.AwaitStep(site_.Now() + kWritersLead,
                      [&] { return LeastOffsetBehind(node) >= offset; });
    }
  }

  // Returns the least offset of that node and its replicas.
  int64_t LeastOffsetBehind(size_t primary) const {
    int64_t offset = site_.host(primary).data().offset;
    for (size_t node = 0; node < site_.nodes(); ++node) {
      const NodeView* const view =
          IsDataHost(site_.host(node)) ? RunningView(site_, node) : nullptr;
      if (view != nullptr && RunningNodeWithId(site_, view->self().primary) == primary)
        offset = std::min(offset, site_.host(node).data().offset);
    }
    return offset;
  }

  // Returns a moment after the node has run a write, while the reply, the stream and the AOF race with each other.
  void AwaitWriteAt(size_t node) {
    const ServerHost& host = site_.host(node);
    const int64_t offset = host.data().offset;
    site_.AwaitStep(site_.Now() + kWritersLead, [&] { return host.data().offset != offset; });
    site_.Sleep(Duration::Nanos(site_.prng().Between(0, kWriteRace.ns)));
  }

  StepBounds BoundsOf(const ScriptStep& step) const {
    const bool crashes = IsCrash(step);
    const bool is_primary = RunningView(site_, step.node)->self().owns_slots();
    StepBounds bounds{.name = fmt::format("\"{}\"", StepText(step)),
                      .strikes_at = site_.Now() + kWritersLead,
                      .delay_max = kPlannedDelayMax,
                      .may_refuse = crashes && is_primary};
    if (crashes || step.act == Act::kTerm) bounds.stopped_node = step.node;
    bounds.stops_in_order = step.act == Act::kTerm;
    // With synchronous replication, replies wait until a dead replica has left the in-sync set.
    // Beside an earlier release nothing is promised, but the primary may be synchronous.
    const bool may_be_synchronous = stage_.promised || site_.scenario().HasReleases();
    if (crashes && (is_primary || may_be_synchronous)) bounds.delay_max = kFailoverDelayMax;
    if (step.act == Act::kKill && is_primary && step.lasts < kReplacedAfter) {
      const Duration load = Duration::Nanos(site_.scenario().node.load_time_ns.high);
      bounds.delay_max = step.lasts + std::min(load, kJoinsBusWithin) + kResumeDelayMax;
    }
    // A silent host is noticed only by timeouts: that of a client, and for a primary that of the cluster.
    bounds.silences_host = step.act == Act::kPower;
    if (bounds.silences_host && !is_primary) {
      bounds.delay_max = kLastReplicaLeavesWithin + kExactReplyTimeout;
      bounds.may_refuse = true;  // a held write outlasts its client's timeout
    } else if (bounds.silences_host) {
      bounds.delay_max = bounds.delay_max + kExactReplyTimeout + site_.settings().node_timeout;
    }
    if (IsStall(step)) BoundStall(step, bounds);
    return bounds;
  }

  // ---- busy nodes and blips ----

  Duration BusyMax() const { return std::max(kExactBusyMax, site_.settings().node_timeout); }
  bool IsStuck(const ScriptStep& step) const {
    return step.act == Act::kBlockExecutor && step.lasts >= BusyMax();
  }
  // A primary whose executor 0 runs renews its lease until it gives way.
  Duration ReplacedWithin(const ScriptStep& step) const {
    const bool renews = step.other % site_.host(step.node).node()->executors().Count() != 0;
    const Duration lease = site_.settings().node_timeout / 4 * 3;
    return BusyMax() + kStuckReplacedWithin + (renews ? lease : Duration());
  }
  bool IsStuckPrimary(const ScriptStep& step) const {
    return IsStuck(step) && step.lasts > ReplacedWithin(step) &&
           RunningView(site_, step.node)->self().owns_slots();
  }

  void BoundStall(const ScriptStep& step, StepBounds& bounds) const {
    bounds.holds_writes = true;
    bounds.may_refuse = step.act == Act::kBlip || IsStuck(step);
    // A replaced primary holds the reply to an uncommitted write as long as any primary does.
    bounds.delay_max =
        step.lasts + (IsStuck(step) ? BusyMax() + kFailoverDelayMax : kPlannedDelayMax);
    if (step.act != Act::kBlip) return;
    bounds.delay_max = step.lasts + kReconnectsWithin;
    // TCP doubles its pauses, so it may send again only as long after the end. Before that, the nodes may replace their links.
    if (site_.scenario().network.backoff) {
      bounds.delay_max = bounds.delay_max + std::min(step.lasts + kFailoverDelayMax,
                                                     DeadLinksEndWithin(site_, step.lasts));
    }
  }

  // Waits for as long as a stuck primary may keep its slots.
  void CheckIsReplaced(const ScriptStep& step, const std::string& step_name) {
    const size_t stuck = step.node;
    const cluster::ClusterShardId shard = RunningView(site_, stuck)->self().shard;
    site_.Sleep(ReplacedWithin(step));
    bool is_replaced = false;
    for (size_t node = 0; node < site_.nodes(); ++node) {
      is_replaced |= node != stuck && RunningView(site_, node)->self().shard == shard &&
                     site_.host(node).TakesWrites();
    }
    site_.Judge(CheckId::kBoundedOutage,
                is_replaced ? "" : "stuck: no replica has taken over during " + step_name);
  }

  // Each election raises it, whether or not it is won.
  uint64_t LatestEpoch() const {
    uint64_t epoch = 0;
    for (size_t node = 0; node < site_.nodes(); ++node) {
      if (const NodeView* const view = RunningView(site_, node))
        epoch = std::max(epoch, view->current_epoch());
    }
    return epoch;
  }

  // ---- the true state ----

  // Returns the node that now has the role with which that node began. Requires: the cluster is in step.
  size_t NodeInRoleOf(size_t first) const {
    if (!IsDataHost(site_.host(first))) return first;
    const ClusterLayout& layout = site_.settings().layout;
    const size_t shard = layout.ShardOf(static_cast<NodeNumber>(first));
    std::vector<size_t> members;
    for (NodeNumber node = 0; node < layout.nodes(); ++node) {
      if (IsDataHost(site_.host(node)) && layout.ShardOf(node) == shard) members.push_back(node);
    }
    const auto place = static_cast<size_t>(std::ranges::find(members, first) - members.begin());
    std::stable_partition(members.begin(), members.end(), [this](size_t node) {
      return RunningView(site_, node)->self().is_primary();
    });
    return members[place];
  }

  std::vector<size_t> SlotCounts() const {
    std::vector<size_t> counts(site_.nodes());
    for (size_t node = 0; node < counts.size(); ++node) {
      if (const NodeView* const view = RunningView(site_, node))
        counts[node] = view->self().slot_count;
    }
    return counts;
  }

  void AwaitInStep() {
    site_.Await(CheckId::kCopiesEqual, kInStepWithin, [this] {
      for (const auto obstacle_of : {&ExactSteps::ObstacleInView, &ExactSteps::ObstacleInData,
                                     &ExactSteps::ObstacleInSyncSet}) {
        for (size_t node = 0; node < site_.nodes(); ++node) {
          const std::string_view obstacle = (this->*obstacle_of)(node);
          if (!obstacle.empty()) return fmt::format("unsettled: node{} {}", node, obstacle);
        }
      }
      return std::string();
    });
  }

  // These three return why the node is not in step, or "".
  std::string_view ObstacleInView(size_t node) {
    const NodeView* const view = RunningView(site_, node);
    if (view == nullptr || !view->ok() || view->nodes().size() != site_.nodes())
      return "is not up in the whole cluster";
    if (view->paused() || !view->held().empty() || !view->migrating().empty() ||
        !view->importing().empty())
      return "hands slots over";
    const cluster::Electorate& electorate = view->electorate();
    for (const auto& [id, known] : view->nodes()) {
      if (known.health != cluster::Health::kUp) return "takes a node for failed";
      if (electorate.size - view->VotesOf(known) < electorate.quorum())
        return "has no quorum that survives a failure";
    }
    return "";
  }

  std::string_view ObstacleInData(size_t node) {
    const ServerHost& host = site_.host(node);
    if (!IsDataHost(host)) return "";
    const cluster::ClusterNode& self = RunningView(site_, node)->self();
    if (self.is_primary()) return self.owns_slots() && host.TakesWrites() ? "" : "takes no writes";
    const std::optional<size_t> primary = RunningNodeWithId(site_, self.primary);
    const bool caught_up = primary && host.HasCopyFrom({&site_.host(*primary)}) &&
                           host.data().offset == site_.host(*primary).data().offset;
    return caught_up ? "" : "lacks writes of its primary";
  }

  // An operator asks the same (guarantees.md). A replica that has just loaded its files may have all writes, but no link yet.
  std::string_view ObstacleInSyncSet(size_t node) {
    if (!IsDataHost(site_.host(node))) return "";
    const std::string info = caller_.Ask(node, "INFO replication").text();
    if (InfoField(info, "role") != "master")
      return InfoField(info, "master_link_status") == "up" ? "" : "has no link to its primary";
    const bool is_protected =
        InfoField(info, "sync_state") == "ok" && InfoField(info, "sync_replicas") != "0";
    return !stage_.promised || is_protected ? "" : "has no replica in its in-sync set";
  }

  // ---- losses ----

  void CheckNothingLost(size_t tag, const std::string& step_name) {
    const Instant asked = site_.Now();
    const std::optional<NodeNumber> owner = stage_.observer.OwnerOf(SlotId{stage_.SlotOf(tag)});
    const Answer answer =
        caller_.Ask(owner.value_or(0), Commands{{"LRANGE", stage_.ListOf(tag), "0", "-1"}});
    if (!answer.ok()) {
      site_.Abort(CheckId::kSlotsServed,
                  fmt::format("unread: after {} node{} does not serve tag {}: {}", step_name,
                              answer.node, tag, answer.answered() ? answer.error() : "no reply"));
    }
    const std::vector<size_t> list = NumbersOf(answer.replies.back());
    std::vector<size_t> sorted = list;
    std::ranges::sort(sorted);
    std::vector<WriteId> lost;
    const ClusterHistory& history = stage_.record.history;
    for (WriteId id = 1; id <= history.writes.size(); ++id) {
      const auto& write = history.Write(id);
      if (write.key == tag && write.outcome == Outcome::kAcked && write.complete_ns < asked.ns &&
          !std::ranges::binary_search(sorted, id))
        lost.push_back(id);
    }
    site_.Judge(CheckId::kLossModel,
                lost.empty()
                    ? ""
                    : fmt::format("lost: {} has lost {} acknowledged writes of tag {}; the "
                                  "first was acknowledged at {:.6f} s",
                                  step_name, lost.size(), tag,
                                  Duration::Nanos(history.Write(lost[0]).complete_ns).seconds()));
    stage_.lists.Read(tag, answer.node, list, asked);
  }

  Stage& stage_;
  Site& site_;
  const std::function<bool(const ScriptStep&)>& perform_;
  Caller caller_;
  Instant restarted_at_ = site_.Now();  // of the last node that has started
};

}  // namespace

void PlayExactSteps(Stage& stage, const std::function<bool(const ScriptStep&)>& perform) {
  ExactSteps(stage, perform).Play();
}

}  // namespace norn::scenarios::workloads
