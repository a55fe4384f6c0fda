// The course of a story with a fleet, and its steps.

#include "scenarios/testbed/operations/steps/fleet.h"

#include <fmt/ranges.h>

#include <absl/strings/ascii.h>
#include <absl/strings/match.h>

#include <algorithm>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "engine/base/number.h"
#include "scenarios/testbed/operations/steps/true_state.h"
#include "scenarios/testbed/workloads/concurrent/initial_data.h"
#include "scenarios/testbed/workloads/fleet/conditions.h"
#include "scenarios/testbed/workloads/fleet/load.h"
#include "scenarios/testbed/workloads/fleet/machines.h"
#include "scenarios/testbed/workloads/fleet/rest.h"
#include "scenarios/testbed/workloads/fleet/slot_book.h"

namespace norn::scenarios::workloads {
namespace {

constexpr Duration kHoldingsLook = Duration::Millis(20);
constexpr Duration kFleetStatusPause = Duration::Millis(200);
constexpr Duration kFleetStatusTimeout = Duration::Millis(500);
constexpr Duration kFleetFormsWithin = Duration::Seconds(90);
// The controller has seen the last load by then, and forgotten how it rose.
constexpr Duration kStillAfter = Duration::Seconds(5);
// Beyond elastic-shrink-after.
constexpr Duration kRestLasts = Duration::Seconds(4);
constexpr Duration kShrinkAwaitedMax = Duration::Seconds(60);
constexpr Duration kToppleWithin = Duration::Seconds(10);
constexpr Duration kServedSince = Duration::Seconds(1);

class SimulatedFleet final : public Fleet {
 public:
  SimulatedFleet(Stage& stage, ScriptSteps& steps)
      : stage_(stage),
        site_(stage.site),
        steps_(steps),
        machines_(stage, {.before_release = [this](size_t first) { JudgeRelease(first); },
                          .gone = [this](size_t node) { book_.Drop(node, site_.Now()); }}),
        load_(stage),
        book_(machines_.count()),
        seen_(machines_.count()) {}

  void Around(const std::function<void()>& story) override {
    stage_.secret.clear();  // the provider could not follow a change
    // The controller may move slots and hand over at any time, so no fault is alone.
    stage_.Begin(0, cost::kHandOver);
    machines_.Begin();
    const size_t count = machines_.count();
    site_.Together(2 * count + 2, [&](size_t i) {
      if (i < count) return machines_.Run(i);
      if (i < 2 * count) return load_.Run(i - count);
      if (i == 2 * count) return WatchHoldings();
      site_.Await(CheckId::kOptionsHold, kFleetFormsWithin, [this] { return Unsettled(); });
      story();
      if (!stage_.CannotHeal()) Audit();
      load_.End();
      CheckInitialDataAfterCrash(stage_);
      machines_.End();
      ended_ = true;
    });
    site_.script_counts().figures = Figures();
  }

  bool Perform(const ScriptStep& step) override {
    stage_.Tell(StepText(step));
    if (step.act == Act::kAwait) return Await(step);
    if (step.act == Act::kHold) return Hold(step);
    Disruption& stir = stirs_.emplace_back();
    const bool had_effect = Stir(step);
    stir.ended = site_.Now();
    return had_effect;
  }

  void NoteAddresses() override {
    machines_.RenewSeeds();
    // Real seeds are names, which also lead a running node to the new addresses.
    for (const size_t node : site_.PresentNodes()) {
      const NodeView* const view = stage_.observer.seen().view(static_cast<NodeNumber>(node));
      if (view == nullptr || view->Find(stage_.observer.seen()[0].id) != nullptr) continue;
      Caller(site_, kOrderTimeout)
          .Ask(node, Commands{{"CONFIG", "SET", "cluster-seeds",
                               site_.host(node).Option("cluster-seeds")}});
    }
  }

  void NoteReplicatedValues() override { load_.NoteCopies(); }

  void ReplaceMachine(size_t node) override { machines_.Lose(node, Duration()); }

  void EndTrouble() override {
    site_.Await(CheckId::kOptionsHold, kFleetFormsWithin, [this] {
      if (!MayBePaused()) return std::string();
      const Answer answer =
          Caller(site_, kOrderTimeout).Ask(site_.DrawNode(), "CLUSTER ELASTIC RESUME");
      return answer.ok() ? "" : "paused: it cannot be resumed: " + answer.text();
    });
    trouble_ended_at_ = site_.Now();
  }

  void AwaitRest() override {
    const Duration quiet = kRestLasts + ShrinkWait().value_or(Duration());
    const Duration within = Duration::Nanos(site_.scenario().fleet.rest_within_ns) + quiet;
    site_.Await(CheckId::kOptionsHold, within - (site_.Now() - trouble_ended_at_), [&] {
      const Instant changed =
          std::max({book_.changed_at(), machines_.resized_at(), LastStir(site_.Now())});
      if (site_.Now() - changed >= quiet) return Unsettled();
      return std::string("restless: roles, slots or the number of nodes still change");
    });
    site_.Judge(CheckId::kOptionsHold,
                WhatIsAmiss(site_, machines_, book_, ShrinkWait().has_value()));
  }

 private:
  // Returns elastic-shrink-after, unless it is too long to be waited for.
  std::optional<Duration> ShrinkWait() const {
    const Duration wait =
        Duration::Seconds(ParseInt64(site_.Option("elastic-shrink-after", "300")).value_or(0));
    return wait <= kShrinkAwaitedMax ? std::optional(wait) : std::nullopt;
  }

  // ---- what the nodes hold ----

  void LookAt(size_t node) {
    const NodeView* const view = site_.is_present(node) ? site_.host(node).view() : nullptr;
    if (view == nullptr) return;
    const std::pair version(site_.host(node).deaths() + 1,
                            view->file_version() + view->routes_version());
    if (std::exchange(seen_[node], version) == version) return;
    const cluster::ClusterNode& self = view->self();
    Holding holding{self.shard.str(), self.is_primary(), self.config_epoch};
    if (const auto* const leader = self.is_primary() ? &self : view->Find(self.primary)) {
      for (const SlotRange& range : leader->slots) holding.slots.SetRange(range);
    }
    if (holding.primary && !book_.holding(node).primary) NoteTakeover(node, holding);
    book_.See(node, holding, site_.Now());
    stage_.ids[node] = self.id.str();
  }

  // The same load is a larger share of fewer threads, so the cluster may have to grow again.
  void NoteTakeover(size_t node, const Holding& holding) {
    const auto threads = [this](size_t of) { return site_.host(of).node()->executor().Count(); };
    for (size_t other = 0; other < machines_.count() && !holding.slots.empty(); ++other) {
      if (book_.holding(other).shard != holding.shard || threads(other) <= threads(node)) continue;
      stirs_.push_back({.began = site_.Now(), .ended = site_.Now()});
      return;
    }
  }

  void LookAtAll() {
    for (size_t node = 0; node < machines_.count(); ++node) LookAt(node);
  }

  // Returns when the last step that changes something ended; `now` if one lasts.
  Instant LastStir(Instant now) const {
    Instant last{0};
    for (const Disruptions* const disruptions : {&stirs_, &std::as_const(stage_.disruptions)}) {
      for (const Disruption& disruption : *disruptions) {
        const bool is_controllers = &disruption == &stage_.disruptions.front();
        if (!is_controllers && disruption.costs != cost::kOutage) {
          last = std::max(last, std::min(disruption.ended, now));
        }
      }
    }
    return last;
  }

  // A shard needs an operator if all replicas lose their data before they can have replaced a primary that is lost for good.
  void NoteLostShards() {
    for (const LostPrimary& lost : lost_primaries_) {
      const Instant at = lost.disruption->began;
      const bool has_no_copy = std::ranges::all_of(lost.replicas, [&](size_t node) {
        return HappenedAt(stage_.disruptions, node, cost::kCopy, at, at + stage_.recovery);
      });
      if (has_no_copy) lost.disruption->costs |= cost::kMending;
    }
  }

  bool IsTroubled() const {
    // A node that stops hands over to another, unless that one stops too.
    const auto stops = std::ranges::count_if(stage_.disruptions, [this](const Disruption& one) {
      return one.Overlaps(cost::kStop, site_.Now() - stage_.recovery);
    });
    return !stage_.steps_begun || stops > 1 ||
           std::ranges::any_of(stage_.disruptions, [this](const Disruption& disruption) {
             if ((disruption.costs & (cost::kRuin | cost::kMending)) != 0) return true;
             return (disruption.costs & cost::kAway) != 0 &&
                    disruption.ended >= site_.Now() - stage_.recovery;
           });
  }

  void WatchHoldings() {
    for (; !ended_; site_.Sleep(kHoldingsLook)) {
      LookAtAll();
      const Instant now = site_.Now();
      NoteLostShards();
      const bool troubled = IsTroubled();
      const bool still =
          !troubled && stage_.open_moves.empty() && now - LastStir(now) > kStillAfter;
      site_.Judge(CheckId::kOptionsHold, book_.Judge(now, troubled, still));
      site_.Judge(CheckId::kOptionsHold, KnownStranger(site_));
      site_.Judge(CheckId::kOptionsHold, ForgottenEarly());
    }
  }

  // A node may stay away for elastic-replace-after. Only the first fault counts, since the node may have seemed away before a later one.
  std::string ForgottenEarly() {
    const auto fault = std::ranges::find_if(
        stage_.disruptions, [](const Disruption& one) { return one.Has(~cost::kHandOver); });
    if (fault == stage_.disruptions.end() || !fault->Has(cost::kFault) || !fault->led) return "";
    const size_t away = fault->node;
    const Duration lasts = site_.Now() - fault->began;
    const int64_t allowed_s = ParseInt64(site_.Option("elastic-replace-after", "120")).value_or(0);
    if (fault->ended != Instant::Never() || lasts >= Duration::Seconds(allowed_s) * 3 / 4)
      return "";
    if (!site_.stays(away) || !site_.is_present(away) || stage_.Awaits(cost::kMending)) return "";
    const std::optional<cluster::NodeId> id = cluster::NodeId::Parse(stage_.ids[away]);
    for (size_t node = 0; id && node < site_.founders(); ++node) {
      const NodeView* const view = RunningView(site_, node);
      if (view == nullptr || site_.host(node).deaths() > 0 || view->Find(*id) != nullptr) continue;
      if (MayBeDrained(away)) return "";
      return fmt::format("forgotten: node{} has forgotten node{}, which is away for {} ms of {} s",
                         node, away, lasts.millis(), allowed_s);
    }
    return "";
  }

  bool MayBeDrained(size_t node) const {
    return std::ranges::any_of(site_.scenario().drill.steps, [node](const std::string& line) {
      return absl::StrContains(line, "DRAIN " + Machines::NameOf(node)) ||
             absl::StrContains(line, fmt::format("DRAIN $id({})", node));
    });
  }

  void JudgeRelease(size_t first) {
    LookAtAll();
    if (!stage_.CannotHeal()) site_.Judge(CheckId::kRepliesTrue, book_.JudgeRelease(first));
  }

  // ---- what the controller says ----

  bool MayBePaused() const {
    return std::ranges::any_of(site_.scenario().drill.steps, [](const std::string& line) {
      return absl::StrContains(absl::AsciiStrToLower(line), "elastic pause");
    });
  }

  // The fields of CLUSTER ELASTIC STATUS, if a node knows them, and those that the drill counts itself.
  StatusFields Status() {
    const size_t node = site_.DrawNode();
    StatusFields fields;
    if (site_.host(node).serving()) {
      const Answer answer = Caller(site_, kFleetStatusTimeout).Ask(node, "CLUSTER ELASTIC STATUS");
      if (answer.ok()) fields = ParseStatusFields(answer.text());
      if (fields.contains("state") && fields["state"] == "unknown") fields.clear();
    }
    fields["machines"] = std::to_string(machines_.size());
    fields["owners"] = std::to_string(book_.shards());
    fields["slots_moved"] = std::to_string(book_.slots_moved());
    fields["oom_replies"] = std::to_string(load_.oom_replies());
    fields["tags_served"] = std::to_string(std::ranges::count_if(
        stage_.served_at, [this](Instant at) { return site_.Now() - at <= kServedSince; }));
    return fields;
  }

  static std::string Told(StatusFields fields) {
    if (!fields.contains("state")) return "no controller answers";
    return fmt::format("the controller is {} ({})", fields["state"], fields["reason"]);
  }

  // Returns why the cluster is not complete and at rest, or "".
  std::string Unsettled() {
    for (size_t node = 0; node < machines_.size(); ++node) {
      if (site_.is_present(node) && site_.host(node).serving()) continue;
      return fmt::format("unsettled: node{} is not there", node);
    }
    StatusFields fields = Status();
    const bool would_shrink = fields["state"] == "waiting" && !ShrinkWait() &&
                              (fields["reason"].starts_with("releasing") ||
                               absl::StrContains(fields["reason"], "shrinking in"));
    if (fields["state"] != "steady" && !would_shrink) return "unsettled: " + Told(Status());
    if (fields["shards"] != fields["owners"]) {
      return fmt::format("status: it shows {} shards, and there are {}", fields["shards"],
                         fields["owners"]);
    }
    const std::vector<size_t> nodes = site_.PresentNodes();
    for (const size_t node : nodes) {
      const NodeView* const view = site_.host(node).view();
      if (view != nullptr && view->ok() && view->nodes().size() == nodes.size()) continue;
      return fmt::format(
          "unsettled: node{} does not serve, or knows other nodes than the {} "
          "that are there",
          node, nodes.size());
    }
    for (const size_t node : machines_.Neighbours()) {
      const NodeView* const view = site_.host(node).view();
      if (view != nullptr && view->ok() && view->nodes().size() == machines_.Neighbours().size()) {
        continue;
      }
      return fmt::format("unsettled: the other cluster is not whole at node{}", node);
    }
    return "";
  }

  // Returns the first condition that a field contradicts, or "". `lacking`: whether a field was not there.
  std::string Unmet(const ScriptStep& step, bool* lacking) {
    const StatusFields fields = Status();
    *lacking = false;
    for (const std::string& word : step.words) {
      Condition condition(word);
      condition.value = stage_.Expand({condition.value})[0];
      const auto shown = fields.find(condition.field);
      *lacking |= shown == fields.end();
      if (shown == fields.end() || condition.HoldsFor(shown->second)) continue;
      return fmt::format("expected: \"{}\", but {} is {}, and {}", StepText(step), shown->first,
                         shown->second, Told(fields));
    }
    return "";
  }

  static std::string NeverShown(const ScriptStep& step) {
    return fmt::format("expected: \"{}\", but no status shows these fields", StepText(step));
  }

  bool Await(const ScriptStep& step) {
    const Instant began = site_.Now();
    site_.Await(CheckId::kOptionsHold, step.lasts, [&] {
      bool lacking = false;
      const std::string unmet = Unmet(step, &lacking);
      return unmet.empty() && lacking ? NeverShown(step) : unmet;
    });
    awaited_s_.push_back(static_cast<double>((site_.Now() - began).ns) / 1e9);
    owners_then_.push_back(book_.shards());
    return true;
  }

  bool Hold(const ScriptStep& step) {
    bool shown = false;
    for (const Instant until = site_.Now() + step.lasts; site_.Now() <= until;
         site_.Sleep(kFleetStatusPause)) {
      bool lacking = false;
      site_.Judge(CheckId::kOptionsHold, Unmet(step, &lacking));
      shown |= !lacking;
    }
    site_.Judge(CheckId::kOptionsHold, shown ? "" : NeverShown(step));
    return true;
  }

  // ---- the steps that change something ----

  bool Stir(const ScriptStep& step) {
    switch (step.act) {
      case Act::kProvide:
        machines_.Provide(step.node);
        return true;
      case Act::kProvider:
        return machines_.Misbehave(step.words[0], step.lasts);
      case Act::kLose:
        return Lose(step.node % machines_.size(), step.lasts);
      case Act::kBlackout:
        return Blackout(machines_.ZoneOf(step.node), step.lasts);
      case Act::kShuffle:
        return Shuffle(step.lasts);
      case Act::kTopple:
        return Topple(step);
      default:
        break;
    }
    const uint64_t amount = ParseMemory(step.words[0]).value_or(0);
    if (step.act == Act::kFill) load_.Fill(amount, step.lasts);
    if (step.act == Act::kWork) load_.Work(amount, step.lasts);
    if (step.act == Act::kHeat) load_.Heat(step.node % kScriptTags, amount, step.lasts);
    site_.Sleep(step.lasts);
    return true;
  }

  // The loss of a shard's only copy, or of most votes, is for an operator to mend.
  bool CanBeLost(size_t node) {
    // A node that is cut off or paused has a stale view, so the true state decides, and then the views of all nodes.
    std::vector<size_t> present = site_.PresentNodes();
    std::erase_if(present, [this](size_t other) { return site_.is_proxy(other); });
    if (ConnectedNodes(site_) != present || std::ranges::count(present, node) == 0) return false;
    const NodeView* const view = site_.host(node).view();
    // A node that was lost before may still have its vote, although it is forgotten.
    std::set<cluster::NodeId> left;
    for (const size_t other : present) {
      if (other != node) left.insert(site_.host(other).view()->self().id);
    }
    for (const size_t other : present) {
      const NodeView& seen = *site_.host(other).view();
      const bool all_up = std::ranges::all_of(seen.nodes(), [](const auto& known) {
        return known.second.health == cluster::Health::kUp;
      });
      if (!all_up || seen.nodes().size() > site_.PresentNodes().size()) return false;
      const bool votes = seen.VotesOf(std::set{view->self().id}) > 0;
      if (votes && seen.VotesOf(left) < seen.electorate().quorum()) return false;
    }
    if (!view->self().owns_slots()) return true;
    return Caller(site_, kFleetStatusTimeout)
               .Ask(node, "INFO replication")
               .text()
               .find("=online") != std::string::npos;
  }

  bool Lose(size_t node, Duration lasts) {
    if (losing_ || !CanBeLost(node) || std::exchange(losing_, true)) {
      return stage_.Idle(fmt::format("the cluster could not do without node{} for good", node));
    }
    Disruption& disruption = stage_.Begin(node, cost::kOutage | cost::kFault | cost::kAway |
                                                    cost::kDeath | cost::kCopy | cost::kDataId);
    const NodeView* const lost = site_.host(node).view();
    std::vector<size_t> replicas = site_.PresentNodes();
    std::erase_if(replicas, [&](size_t other) {
      const NodeView* const view = site_.host(other).view();
      return lost == nullptr || view == nullptr || view->self().primary != lost->self().id;
    });
    if (!replicas.empty()) lost_primaries_.push_back({&disruption, std::move(replicas)});
    machines_.Lose(node, lasts);
    site_.Sleep(lasts);
    disruption.ended = site_.Now();
    losing_ = false;
    return true;
  }

  bool Blackout(size_t zone, Duration lasts) {
    machines_.CloseZone(zone, site_.Now() + lasts);
    std::vector<size_t> nodes = site_.PresentNodes();
    std::erase_if(nodes, [&](size_t node) { return machines_.ZoneOf(node) != zone; });
    site_.Together(nodes.size(), [&](size_t i) {
      steps_.Perform({.act = Act::kPower, .node = nodes[i], .lasts = lasts});
    });
    return !nodes.empty();
  }

  void ShuffleAddresses() {
    std::vector<sim::Node*> down;
    for (ServerHost* const host : site_.settings().hosts) {
      if (host->node()->state() == sim::NodeState::kDown) down.push_back(host->node());
    }
    // Sattolo's shuffle, which leaves no address in its place.
    for (size_t i = down.size(); i-- > 1;) {
      site_.world().Readdress(down[i], down[site_.prng().Below(i)]->ip());
    }
    machines_.RenewSeeds();
  }

  bool Shuffle(Duration lasts) {
    if (!stage_.stopped.empty()) return stage_.Idle("a node would miss the new addresses");
    const Duration half = std::max(lasts / 2, Duration::Millis(1));
    for (size_t zone = 0; zone < static_cast<size_t>(site_.scenario().node.zones); ++zone) {
      machines_.CloseZone(zone, site_.Now() + half * 2);
    }
    const std::vector<size_t> nodes = site_.PresentNodes();
    site_.Together(nodes.size() + 1, [&](size_t i) {
      if (i < nodes.size()) {
        steps_.Perform({.act = Act::kKill, .node = nodes[i], .lasts = half * 2});
        return;
      }
      for (const size_t node : machines_.Neighbours()) site_.Kill(node);
      site_.Sleep(half);
      site_.Outside([this] { ShuffleAddresses(); });
      site_.Sleep(half);
      for (const size_t node : machines_.Neighbours()) site_.Start(node);
    });
    return true;
  }

  // Returns the node that logs the next line of a controller.
  std::optional<size_t> AwaitControllerLine() {
    std::vector<uint64_t> lines(machines_.count());
    for (size_t node = 0; node < lines.size(); ++node) {
      lines[node] = site_.host(node).controller_lines();
    }
    std::optional<size_t> logger;
    site_.AwaitStep(site_.Now() + kToppleWithin, [&] {
      for (size_t node = 0; node < lines.size(); ++node) {
        if (site_.host(node).controller_lines() != lines[node]) logger = node;
      }
      return logger.has_value();
    });
    return logger;
  }

  // Each seed skips other lines and waits for another moment, so that all seeds together strike before, within and after every step.
  bool Topple(const ScriptStep& step) {
    const auto* const row = std::ranges::find(kActRows, step.words[0], &ActRow::name);
    bool struck = false;
    for (size_t left = step.node; left > 0; --left) {
      std::optional<size_t> controller;
      for (int64_t lines = site_.prng().Between(1, 4); lines > 0; --lines) {
        controller = AwaitControllerLine();
        if (!controller) return struck;
      }
      site_.Sleep(Duration::Micros(site_.prng().Between(0, site_.Pick<int64_t>({0, 500, 50'000}))));
      struck |= steps_.Perform({.act = static_cast<Act>(row - kActRows.begin()),
                                .node = *controller,
                                .lasts = step.lasts});
    }
    return struck;
  }

  // ---- the end ----

  std::string Figures() const {
    const std::string awaited =
        fmt::format(" awaited_s={:.1f} owners_then={}", fmt::join(awaited_s_, ","),
                    fmt::join(owners_then_, ","));
    return fmt::format("{} nodes_peak={} slots_moved={} oom_replies={}",
                       awaited_s_.empty() ? "" : awaited, machines_.size_peak(),
                       book_.slots_moved(), load_.oom_replies());
  }

  void Audit() {
    const bool evicts = site_.Option("maxmemory-policy", "noeviction") != "noeviction";
    if (!evicts) site_.Judge(CheckId::kRepliesTrue, load_.Audit());
  }

  Stage& stage_;
  Site& site_;
  ScriptSteps& steps_;
  Machines machines_;
  Load load_;
  SlotBook book_;
  std::vector<std::pair<uint32_t, uint64_t>> seen_;  // by node: its life, and a version of its view
  Disruptions stirs_;                                // this class's steps that change something
  Instant trouble_ended_at_;
  // For each `await`, in the order of their ends.
  std::vector<double> awaited_s_;
  std::vector<size_t> owners_then_;
  bool losing_ = false;
  struct LostPrimary {
    Disruption* disruption;
    std::vector<size_t> replicas;
  };
  std::vector<LostPrimary> lost_primaries_;
  bool ended_ = false;
};

}  // namespace

std::unique_ptr<Fleet> MakeFleet(Stage& stage, ScriptSteps& steps) {
  return std::make_unique<SimulatedFleet>(stage, steps);
}

}  // namespace norn::scenarios::workloads
