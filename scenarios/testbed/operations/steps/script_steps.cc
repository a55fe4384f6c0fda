#include "scenarios/testbed/operations/steps/script_steps.h"

#include <algorithm>
#include <bitset>
#include <memory>
#include <optional>

#include <string_view>
#include "engine/base/cover.h"
#include "engine/base/number.h"
#include "engine/base/words.h"
#include "scenarios/testbed/checkers/error_judge.h"
#include "scenarios/testbed/nodes/data_delays.h"
#include "scenarios/testbed/operations/steps/cloned_node.h"
#include "scenarios/testbed/operations/steps/crash_loop.h"
#include "scenarios/testbed/operations/steps/decay.h"
#include "scenarios/testbed/operations/steps/firewall.h"
#include "scenarios/testbed/operations/steps/fleet.h"
#include "scenarios/testbed/operations/steps/forced_recovery.h"
#include "scenarios/testbed/operations/steps/membership_steps.h"
#include "scenarios/testbed/operations/steps/orders.h"
#include "scenarios/testbed/operations/steps/protocol_steps.h"
#include "scenarios/testbed/operations/steps/slot_mover.h"
#include "scenarios/testbed/operations/steps/step_targets.h"
#include "scenarios/testbed/operations/steps/true_state.h"
#include "scenarios/testbed/spec/exact_run.h"

namespace norn::scenarios::workloads {
namespace {

// shutdown-timeout, a hand-over that times out, and a pause of the node.
constexpr Duration kStopWithin = Duration::Seconds(40);
constexpr Duration kStopLook = Duration::Millis(2);
constexpr Duration kRestoreTakes = Duration::Millis(50);
// A primary gives way when a disk operation has taken this long, or a node timeout (Y5 of shard_recovery.h).
constexpr Duration kDiskPatience = Duration::Seconds(3);
constexpr Duration kServiceLook = Duration::Millis(100);
constexpr Duration kServiceAwaitedMax = Duration::Seconds(60);
// Less than Repairer waits before it forces a failover.
constexpr Duration kVoteAwaitedMax = Duration::Seconds(8);
constexpr Duration kMomentsWithin = Duration::Seconds(4);
// A step that chooses its node is not left out then, so it need not wait as long.
constexpr Duration kLiveMomentsWithin = Duration::Millis(1500);

std::string StepOutcome(const Words& command, const Answer& answer) {
  const std::string reply =
      answer.answered() ? QuoteWord(answer.text().substr(0, 200)) : "no reply";
  return fmt::format("node{} to {}: {}", answer.node, QuoteWord(Shown(command)), reply);
}

bool HasFlag(const ScriptStep& step, std::string_view flag) {
  return std::ranges::any_of(step.words, [flag](const auto& word) { return WordIs(word, flag); });
}

sim::CrashOptions CrashOfStep(const ScriptStep& step) {
  const bool power = step.act == Act::kPower;
  return {.host_alive = !power,
          .unsynced = power ? sim::UnsyncedFate::kNone : sim::UnsyncedFate::kAll};
}

// Returns the smallest range with all slots that the command names; nullopt: it names none.
std::optional<cluster::SlotRange> SlotsNamedBy(const Words& command) {
  const bool trims = WordIs(command[0], "trimslots");
  if (command.size() < 3 || !(trims || WordIs(command[0], "cluster")) ||
      WordIs(command[1], "set-config-epoch"))
    return std::nullopt;
  std::vector<uint16_t> slots;
  for (size_t i = trims ? 3 : 2; i < command.size(); ++i) {
    if (const auto slot = ParseUint64(command[i])) slots.push_back(static_cast<uint16_t>(*slot));
  }
  if (slots.empty()) return std::nullopt;
  return cluster::SlotRange{SlotId{std::ranges::min(slots)}, SlotId{std::ranges::max(slots)}};
}

// Requires: the node is stopped.
bool IsLastEndpoint(const Stage& stage, size_t node) {
  const Site& site = stage.site;
  if (!site.is_proxy(node) || !site.Option("endpoint-port", "").empty()) return false;
  return std::ranges::none_of(site.PresentNodes(), [&](size_t other) {
    return site.is_proxy(other) && !stage.stopped.contains(other);
  });
}

}  // namespace

bool ScriptSteps::Perform(ScriptStep step, const std::optional<faults::PlannedFault>& planned) {
  const size_t finite = step.lasts == kForever ? 0 : 1;
  finite_steps_ += finite;
  for (ServerHost* const host : site_.settings().hosts) host->delays().Enable();
  const bool had_effect = AimAndPerform(std::move(step), planned);
  finite_steps_ -= finite;
  if (finite > 0) steps_end_at_ = std::max(steps_end_at_, site_.Now());
  return had_effect;
}

void ScriptSteps::CheckAtEnd() const {
  if (check_recovery_) check_recovery_();
}

bool ScriptSteps::AimAndPerform(ScriptStep step,
                                const std::optional<faults::PlannedFault>& planned) {
  if (IsOfFleet(step.act)) return stage_.fleet->Perform(step);
  step.node %= site_.nodes();
  const bool may_be_absent = step.act == Act::kSplit || step.act == Act::kJoin;
  if (!site_.is_present(step.node) && !may_be_absent && !step.at_protocol_step) {
    step.node = site_.DrawNode();
  }
  std::optional<size_t> hit = AwaitMoments(step);
  if (step.live) {
    step.node = hit.value_or(step.node);
    const bool fits = ChooseLiveTarget(stage_, hit && step.moments > 0, &step);
    if (!fits) return stage_.Idle("left out, as it fits no node: " + StepText(step));
    hit = step.node;
  }
  if (!hit) return stage_.Idle("left out, as its moment did not come: " + StepText(step));
  stage_.Tell(fmt::format("at node{}: {}", *hit, StepText(step)));
  step.node = *hit;
  if (step.lasts != kForever) steps_end_at_ = std::max(steps_end_at_, site_.Now() + step.lasts);
  if (step.at_protocol_step) stage_.only_planned &= IsPlanned(step);
  return FaultKindOf(step) ? Inject(step, planned) : Dispatch(step);
}

bool ScriptSteps::IsolateEach(const std::vector<size_t>& nodes, Duration lasts) {
  site_.Together(nodes.size(), [&](size_t i) {
    Inject({.act = Act::kIsolate, .node = nodes[i], .lasts = lasts}, std::nullopt);
  });
  return true;
}

bool ScriptSteps::Dispatch(const ScriptStep& step) {
  std::vector<size_t> all = site_.PresentNodes();
  std::rotate(all.begin(), std::ranges::lower_bound(all, step.node % site_.nodes()), all.end());
  switch (step.act) {
    case Act::kKill:
    case Act::kPower:
    case Act::kTerm:
    case Act::kShutdown:
    case Act::kCrashLoop:
      return Stop(step);
    case Act::kForceRecovery: {
      const std::function<void()> check = ForceRecovery(stage_, step.lasts);
      if (check) check_recovery_ = check;
      return check != nullptr;
    }
    case Act::kBlip:
      return IsolateEach(all, step.lasts);
    case Act::kFirewall:
      return RaiseFirewall(stage_, wires_, step);
    case Act::kSuspend:
      return SuspendMachine(stage_, wires_, step.node, [&] {
        return Inject({.act = Act::kPause, .node = step.node, .lasts = step.lasts}, std::nullopt);
      });
    case Act::kDecay:
      return DecayNetwork(stage_, wires_, step);
    case Act::kClone:
      return CloneNode(stage_, step.node, step.lasts);
    case Act::kWipe:
      return Replace(step, {}, {});
    case Act::kHangDisk:
      return HangDisk(step);
    case Act::kSlowStart:
      return StartSlowly(step);
    case Act::kRestore:
    case Act::kRestoreVolume:
      return Restore(step);
    case Act::kRepair:
      return Stop(step, [&] {
        DamageAndRepairLog(site_, step.node);
        stage_.writes.stored().CutAof(static_cast<NodeNumber>(step.node));
      });
    case Act::kReaddress:
    case Act::kSwap:
      return Readdress(step);
    case Act::kSend:
      return Send(step.node, step.words);
    case Act::kSet:
      return Set({step.node}, step);
    case Act::kSetAll:
      return Set(all, step);
    case Act::kMove:
      return BeginMove(stage_, step.other % kScriptTags, step.node, step.lasts);
    case Act::kRekey:
      return ChangeSecret(stage_, step.node, step.lasts);
    case Act::kSwitch:
      return SwitchBySentinel(stage_, step.node);
    case Act::kRemove:
      return RemoveNode(stage_, step.node);
    case Act::kJoin:
      return JoinNode(stage_, step.node);
    case Act::kUser:
      return ChangeSharedUser(stage_, step.node);
    case Act::kForget:
      return std::ranges::count_if(all, [&](size_t node) {
               return node != step.node && Send(node, Args("CLUSTER FORGET $id({})", step.node));
             }) > 0;
    default:
      return false;
  }
}

// Returns the node that the step is for; nullopt: the moment did not come.
std::optional<size_t> ScriptSteps::AwaitMoments(const ScriptStep& step) {
  if (step.moments == 0) return step.node;
  const Instant until = step.live ? site_.Now() + kLiveMomentsWithin : Instant::Never();
  if (step.at_protocol_step) {
    const std::optional<size_t> actor = AwaitProtocolStep(site_, step.moments, until, stage_.calm);
    return actor ? std::optional((*actor + step.node) % site_.nodes()) : std::nullopt;
  }
  const auto changes_of = [this](size_t node) {
    const ServerHost& host = site_.host(node);
    return host.lines_logged() + (host.view() != nullptr ? host.view()->file_version() : 0);
  };
  std::vector<uint64_t> changes(site_.nodes());
  for (size_t node = 0; node < changes.size(); ++node) changes[node] = changes_of(node);
  CoverCounts hits = CoverHits();
  std::bitset<kCovers.size()> passed;
  size_t left = step.moments;
  size_t hit = step.node;
  const auto has_come = [&] {
    bool changed = false;
    for (size_t node = 0; node < changes.size(); ++node) {
      if (!step.at_marks && node != step.node) continue;
      const uint64_t now = changes_of(node);
      if (std::exchange(changes[node], now) == now) continue;
      changed = true;
      hit = node;
    }
    if (!step.at_marks) return changed && --left == 0;
    if (hits == CoverHits()) return false;
    const size_t before = passed.count();
    for (size_t row = 0; changed && row < hits.size(); ++row) {
      if (hits[row] != CoverHits()[row]) passed.set(row);
    }
    hits = CoverHits();
    return passed.count() > before && --left == 0;
  };
  if (!site_.AwaitStep(std::min(until, site_.Now() + kMomentsWithin), has_come))
    return std::nullopt;
  return step.at_marks ? (hit + step.node) % site_.nodes() : hit;
}

// ---- processes ----

Costs ScriptSteps::CostOfStop(const ScriptStep& step) const {
  const bool in_order = step.act == Act::kTerm || step.act == Act::kShutdown;
  const bool has_log = site_.Option("appendonly", "no") == "yes";
  const bool synced = has_log && site_.Option("appendfsync", "everysec") == "always";
  const bool save_points = !site_.Option("save", "").empty();
  const bool saves = in_order && !HasFlag(step, "nosave") && (save_points || HasFlag(step, "save"));
  const bool hurried = !in_order || HasFlag(step, "now") || HasFlag(step, "force");
  Costs costs = cost::kOutage | cost::kFault | (hurried ? cost::kAway : cost::kStop);
  if (!in_order) costs |= cost::kDeath;
  if (step.act == Act::kRestoreVolume) costs |= cost::kOldDataId;
  const bool edited =
      step.act == Act::kRestore || step.act == Act::kRestoreVolume || step.act == Act::kRepair;
  if (step.act == Act::kWipe) {
    costs |= cost::kCopy;
  } else if (edited || stage_.allowances.ForNode(cost::kFiles, step.node, site_.Now()) ||
             !(has_log || saves)) {
    // Any node may have saved a snapshot on order.
    costs |= cost::kOlderCopy;
  } else if (has_log && !in_order && stage_.was_replica[step.node]) {
    costs |= cost::kOlderCopy;  // its log may not hold its last full copy yet
  }
  if (step.act == Act::kPower && has_log && !synced && (costs & cost::kOlderCopy) == 0) {
    costs |= cost::kUnsynced | cost::kOlderCopy;
  }
  const bool loses = (costs & (cost::kCopy | cost::kOlderCopy)) != 0;
  if (!site_.is_cluster()) {
    if (stage_.Awaits(cost::kRoles)) return costs | cost::kKeys | cost::kMending;
    return costs | (loses && step.node == 0 ? cost::kKeys : cost::kNothing);
  }
  const NodeView* const view = site_.host(step.node).view();
  if (step.act == Act::kKill && (step.lasts == kForever || step.lasts >= Duration::Seconds(1)) &&
      view != nullptr && view->electorate().norn_rules)
    costs |= cost::kRefuses;
  // A shard whose members have all lost their data ids waits for an operator. A node stores its id only with target-sync-replicas,
  // which a restart ends if only a step has set it.
  const bool cached = (step.act == Act::kKill || step.act == Act::kCrashLoop) && has_log &&
                      site_.host(step.node).VouchesForWritten() &&
                      !stage_.allowances.ForNode(cost::kFiles, step.node, site_.Now());
  const bool keeps_id = (cached || (!loses && (in_order || synced))) && stage_.promised;
  const bool has_set = stage_.promised || stage_.allowances.ForAnyShard(cost::kPromise, Instant{0});
  return costs | (has_set && !keeps_id ? cost::kDataId : cost::kNothing);
}

bool ScriptSteps::Shutdown(const ScriptStep& step) {
  ServerHost& host = site_.host(step.node);
  Words command = step.words;
  command.insert(command.begin(), "SHUTDOWN");
  host.ExpectEnd(true);
  const Answer answer = Caller(site_, kStopWithin).Ask(step.node, Commands{command});
  stage_.Tell(StepOutcome(command, answer));
  const auto ended = [&host] { return host.node()->state() == sim::NodeState::kDown; };
  // Without a reply it ends, unless somebody closed the connection before it was read.
  const Instant until = site_.Now() + (answer.answered() ? Duration() : kStopWithin / 2);
  while (!ended() && site_.Now() < until) site_.Sleep(kStopLook);
  if (!ended()) {
    host.ExpectEnd(false);
    return false;
  }
  site_.Outside([&host] { host.Bury(); });
  return true;
}

// Returns whether the process has ended.
bool ScriptSteps::EndProcess(const ScriptStep& step, Disruption& disruption) {
  ServerHost& host = site_.host(step.node);
  if (step.act == Act::kShutdown) return Shutdown(step);
  if (step.act == Act::kTerm) {
    const auto ended = std::make_shared<std::optional<bool>>();
    site_.Outside([&] { host.Stop([ended](bool done) { *ended = done; }); });
    site_.Await(CheckId::kOptionsHold, kStopWithin, [&] {
      return ended->has_value() ? "" : fmt::format("stuck: node{} does not end", step.node);
    });
    return ended->value_or(false);
  }
  // Unread bytes turn the end of a bus link into a reset, and its voter then awaits the lease (V2 of voter.h). An exact run plays the
  // usual case, so its kill comes when they have been read.
  for (bool has_crashed = false; !has_crashed;) {
    site_.Outside([&] {
      const bool resets = site_.world().fabric().HasUnreadBytes(host.node()->index(), kBusPort);
      if (resets && step.act == Act::kKill && IsExactRun(site_.scenario())) return;
      if (resets) disruption.costs &= ~cost::kRefuses;
      host.Crash(CrashOfStep(step));
      has_crashed = true;
    });
  }
  return true;
}

// Kills a node that is still ending on SIGTERM, and waits until the step `term` has given it up. Null: it is in no such state.
Disruption* ScriptSteps::InterruptStop(const ScriptStep& step) {
  ServerHost& host = site_.host(step.node);
  Disruption* disruption = nullptr;
  Disruption* term = nullptr;
  if (!terminating_.contains(step.node)) return nullptr;
  site_.Outside([&] {
    if (!host.serving() || !terminating_.contains(step.node)) return;
    term = terminating_.at(step.node);
    disruption = &stage_.Begin(step.node, CostOfStop(step));
    host.Crash(CrashOfStep(step));
  });
  if (disruption == nullptr) return nullptr;
  while (terminating_.contains(step.node)) site_.Sleep(kStopLook);
  term->costs = cost::kHandOver;
  return disruption;
}

bool ScriptSteps::Stop(const ScriptStep& step, const std::function<void()>& while_down,
                       Costs more) {
  ServerHost& host = site_.host(step.node);
  const bool in_order = step.act == Act::kTerm || step.act == Act::kShutdown;
  Disruption* const interruption =
      step.at_protocol_step && !in_order ? InterruptStop(step) : nullptr;
  if ((in_order && !host.serving()) || !site_.is_present(step.node) ||
      !stage_.stopped.insert(step.node).second) {
    return stage_.Idle(fmt::format("node{} is down already", step.node));
  }
  Disruption& disruption =
      interruption != nullptr ? *interruption : stage_.Begin(step.node, CostOfStop(step) | more);
  if (step.act == Act::kTerm) terminating_[step.node] = &disruption;
  const bool ended = interruption != nullptr || EndProcess(step, disruption);
  terminating_.erase(step.node);
  if (ended) {
    disruption.costs |= CostOfStop(step);
    if (!AwaitRestart(step, disruption)) return true;
    if (while_down) while_down();
    if (site_.is_present(step.node)) {
      site_.Outside([&host] { host.Start(); });
      // Half of the files would be another fault.
      while (host.prepares()) site_.Sleep(kStopLook);
    }
  } else {
    disruption.costs = cost::kOutage;
  }
  const bool undoes_roles = !site_.is_cluster() && (disruption.costs & cost::kMending) != 0;
  // Another step may strike the node while it loads.
  stage_.stopped.erase(step.node);
  AwaitSlowStart(site_, step.node);
  if (step.act == Act::kPower) AwaitRetransmissions(site_, step.node);
  if (!undoes_roles) disruption.ended = site_.Now();
  return ended;
}

// Waits until the stopped node is to start again. False: it stays down.
bool ScriptSteps::AwaitRestart(const ScriptStep& step, Disruption& disruption) {
  const bool loops = step.act == Act::kCrashLoop;
  bool stays_down = false;
  const auto wait = [&] {
    if (step.lasts != kForever) return site_.Sleep(step.lasts);
    if (loops) AwaitOtherSteps();
    stays_down = ServesWithout(step.node);
  };
  loops ? DieInEachLoad(stage_, step, disruption, wait) : wait();
  if (stays_down) KeepDown(disruption);
  return !stays_down;
}

void ScriptSteps::AwaitOtherSteps() {
  while (!stage_.calm || finite_steps_ > 0 ||
         stage_.steps_due.lower_bound(site_.Now()) != stage_.steps_due.end()) {
    site_.Sleep(kServiceLook);
  }
}

// Tells whether the true state does not let the cluster serve, although the steps that end by themselves are over.
bool ScriptSteps::NeedsStoppedNodes() const {
  const Instant able_at = stage_.outages.able_at();
  if (able_at == Instant::Past()) return true;  // the true state does not show it
  // A node that has restarted votes after one node timeout.
  const Duration returns_within =
      std::min(site_.settings().node_timeout, kVoteAwaitedMax) + Duration::Seconds(2);
  return !stage_.WasAbleRecently() && site_.Now() > steps_end_at_ + returns_within;
}

// Waits until all tags take writes without the node. False: the cluster cannot do without it, so an operator starts it again.
bool ScriptSteps::ServesWithout(size_t node) {
  // By then the others have noticed the failure.
  const Instant noticed = site_.Now() + site_.settings().node_timeout * 2;
  const auto is_served = [&] {
    return std::min(std::ranges::min(stage_.served_at), stage_.outages.able_at()) >= noticed;
  };
  while (!is_served() && site_.Now() < noticed + kServiceAwaitedMax &&
         (site_.Now() < noticed + kServiceLook * 3 || !NeedsStoppedNodes())) {
    site_.Sleep(kServiceLook);
  }
  // A provider destroys the disk, and no later step can bring it back.
  const bool fleet_needs_it = stage_.fleet != nullptr && stage_.stopped.size() > 1;
  const bool is_needed = !is_served() && !stage_.WasAbleRecently();
  if (is_needed || fleet_needs_it || IsLastEndpoint(stage_, node))
    return stage_.Idle(fmt::format("node{} starts again, because the cluster needs it", node));
  return true;
}

void ScriptSteps::KeepDown(Disruption& disruption) {
  disruption.costs |= cost::kCopy;
  if (stage_.fleet == nullptr) {
    site_.SetPresent(disruption.node, false);
    endless_.push_back(&disruption);
    return;
  }
  stage_.fleet->ReplaceMachine(disruption.node);
  stage_.stopped.erase(disruption.node);
  disruption.ended = site_.Now();
}

void ScriptSteps::RestartNeededNodes() {
  // The manual's recipes that Repairer follows begin with "start the lost nodes if you can". A cluster that is able serves before that.
  const bool is_repaired_now =
      stage_.Awaits(cost::kMending) &&
      (!stage_.WasAbleRecently() || std::ranges::min(stage_.served_at) > steps_end_at_);
  if (!is_repaired_now && !NeedsStoppedNodes()) return;
  const std::vector<Disruption*> restarted = std::exchange(endless_, {});
  for (const Disruption* const disruption : restarted) {
    stage_.Tell(fmt::format("node{} starts again, because the cluster needs it", disruption->node));
    site_.SetPresent(disruption->node, true);
    site_.Outside([&] { site_.host(disruption->node).Start(); });
    stage_.stopped.erase(disruption->node);
  }
  for (Disruption* const disruption : restarted) {
    AwaitSlowStart(site_, disruption->node);
    AwaitRetransmissions(site_, disruption->node);
    if (site_.is_cluster() || (disruption->costs & cost::kMending) == 0)
      disruption->ended = site_.Now();
  }
}

bool ScriptSteps::Replace(const ScriptStep& step, const DataFiles& files,
                          const StoredWrites::Files& stored) {
  const auto put = [files](env::Env& env) { PutDataFiles(env, files); };
  return Stop(step, [&] {
    site_.host(step.node).PrepareWith(put);
    stage_.writes.stored().Restore(static_cast<NodeNumber>(step.node), stored);
  });
}

bool ScriptSteps::Restore(ScriptStep step) {
  if (!site_.host(step.node).serving()) return stage_.Idle("there are no files to copy");
  const sim::SimDisk& disk = site_.host(step.node).disk();
  DataFiles files = CopyDataFiles(disk);
  const std::string id_path = site_.host(step.node).NodesFilePath() + ".data-id";
  if (step.act == Act::kRestoreVolume && disk.Exists(id_path))
    files.emplace_back(id_path, disk.Contents(id_path));
  const StoredWrites::Files stored = stage_.writes.stored().Backup(
      static_cast<NodeNumber>(step.node), AofPromiseOf(site_.host(step.node)));
  site_.Sleep(std::exchange(step.lasts, kRestoreTakes));
  return Replace(step, files, stored);
}

bool ScriptSteps::HangDisk(const ScriptStep& step) {
  sim::SimDisk& disk = site_.host(step.node).disk();
  if (disk.hung()) return stage_.Idle("the node has that fault already");
  Disruption& disruption = stage_.Begin(step.node, cost::kLate);
  disk.SetHung(true);
  const Instant until = site_.Now() + step.lasts;
  const auto has_stalled = [&disk, before = disk.counters().slowed] {
    return disk.counters().slowed > before;
  };
  if (site_.AwaitStep(until, has_stalled) && site_.Now() + kDiskPatience < until) {
    site_.Sleep(kDiskPatience);
    disruption.costs |= cost::kHung;
  }
  site_.Sleep(until - site_.Now());
  disk.SetHung(false);
  disruption.ended = site_.Now();
  return true;
}

bool ScriptSteps::StartSlowly(const ScriptStep& step) {
  ServerHost& host = site_.host(step.node);
  const size_t death = stage_.disruptions.size();
  uint32_t life = 0;
  const auto delay = [&] {
    host.delays().SetNextLoadTime(step.lasts);
    life = host.deaths();
  };
  if (!Stop({.act = Act::kKill, .node = step.node}, delay)) return false;
  if (!host.serving() && host.deaths() == life) {
    // The node is away until it has loaded. One without files starts at once.
    Disruption& disruption = stage_.disruptions[death];
    const Instant until = site_.Now() + step.lasts;
    disruption.ended = std::max(disruption.ended, until);
    while (!host.serving() && site_.Now() < until) site_.Sleep(kStopLook);
  }
  host.delays().SetNextLoadTime(std::nullopt);
  return true;
}

// A node tells the others its new address, as long as it finds one of them at the old one.
bool ScriptSteps::Readdress(const ScriptStep& step) {
  const size_t other = step.other % site_.nodes();
  const bool swaps = step.act == Act::kSwap;
  const bool pair_runs = other != step.node && !stage_.stopped.contains(other);
  if (!site_.is_cluster() || stage_.stopped.contains(step.node) || (swaps && !pair_runs)) {
    return stage_.Idle("no address changes: that takes a cluster, and different nodes that run");
  }
  address_changes_ += swaps ? 2 : 1;
  const auto lost = static_cast<size_t>(std::ranges::count_if(
      site_.scenario().drill.steps,
      [](const std::string& line) { return line.find(" forever") != std::string::npos; }));
  const bool alone = address_changes_ == (swaps ? 2U : 1U) &&
                     address_changes_ + (swaps ? lost : 0) < site_.nodes();
  const Costs more = alone || stage_.fleet != nullptr ? cost::kNothing : cost::kMending;
  sim::Node* const machine = site_.host(step.node).node();
  const auto take = [&](const std::string& ip) {
    site_.Outside([&] { site_.world().Readdress(machine, ip); });
    if (stage_.fleet != nullptr) stage_.fleet->NoteAddresses();
  };
  if (!swaps) {
    const std::string fresh =
        fmt::format("10.9.{}.{}", address_changes_ / 250, address_changes_ % 250 + 1);
    return Stop(
        step, [&] { take(fresh); }, more);
  }
  // Another step may get to one of the two first.
  int down = 0;
  bool settled = false;
  bool swapped = false;
  site_.Together(2, [&](size_t i) {
    const auto swap = [&] {
      if (++down == 2 && !settled) {
        take(site_.host(other).node()->ip());
        swapped = true;
      }
      settled |= down == 2;
      while (!settled) site_.Sleep(kStopLook);
    };
    Stop({.act = step.act, .node = i == 0 ? step.node : other, .lasts = step.lasts}, swap, more);
    settled = true;
  });
  return swapped;
}

bool ScriptSteps::Inject(const ScriptStep& step,
                         const std::optional<faults::PlannedFault>& planned) {
  const auto overlaps = [&step](const InjectedFault& fault) { return fault.Overlaps(step); };
  if (std::ranges::any_of(injected_, overlaps))
    return stage_.Idle("the node has that fault already");
  return injected_.emplace_back(stage_, *this, step, planned).Play();
}

// ---- orders ----

bool ScriptSteps::Send(size_t node, const Words& command) {
  const Words words = stage_.Expand(command);
  Costs costs = CostOfOrder(words);
  Caller caller(site_, kOrderTimeout);
  if ((costs & cost::kVote) != 0) {
    // A reset primary gives up its slots.
    const std::vector<ListedNode> listed = ListNodes(caller, node);
    if (listed.empty() || (listed[0].primary && !listed[0].slots.empty())) costs |= cost::kRuin;
  }
  const bool forgets = words.size() == 3 && WordIs(words[1], "forget");
  // Forgetting the target of a key-by-key move closes the slot without the keys that have moved, as SETSLOT STABLE does.
  std::vector<Disruption*> closed_moves;
  for (const SlotId slot :
       forgets ? SlotsMovingTo(stage_, node, words[2]) : std::vector<SlotId>()) {
    Disruption& closed = *closed_moves.emplace_back(&stage_.Begin(node, cost::kRuin));
    closed.slots = {slot, slot};
    closed.ended = site_.Now();
  }
  // It may take effect before the reply is here.
  Disruption& disruption =
      stage_.Begin(node, costs | ((costs & cost::kOverrules) != 0 ? cost::kWarned : 0));
  disruption.slots = SlotsNamedBy(words).value_or(disruption.slots);
  const Answer answer = stage_.Order(caller, node, words);
  stage_.Tell(StepOutcome(words, answer));
  const bool may_run =
      answer.sent && (answer.error().empty() || ErrorCode(answer.error()) == "UNCOMMITTED");
  if (!may_run) {
    disruption.costs = cost::kNothing;
    for (Disruption* const closed : closed_moves) closed->costs = cost::kNothing;
  }
  if (answer.ok() && answer.text().find("may lack") == std::string::npos) {
    disruption.costs &= ~cost::kWarned;
  }
  // Without a reply it may run when the node goes on.
  disruption.ended = site_.Now() + (answer.answered() ? Duration() : stage_.recovery);
  // An empty primary does not wait for a member that it has forgotten.
  const auto forgotten = std::ranges::find(stage_.ids, words.back());
  if (disruption.costs != cost::kNothing && forgets && forgotten != stage_.ids.end()) {
    const auto other = static_cast<size_t>(forgotten - stage_.ids.begin());
    stage_.Begin(other, cost::kCopy).ended = site_.Now() + kStopWithin;
  }
  // Outside a cluster two primaries take writes until the roles are mended.
  if ((disruption.costs & cost::kKeys) != 0 && (disruption.costs & cost::kMending) != 0) {
    disruption.ended = Instant::Never();
  }
  if ((disruption.costs & cost::kCopy) != 0) stage_.LearnId(caller, node);
  return may_run;
}

bool ScriptSteps::Set(const std::vector<size_t>& nodes, const ScriptStep& step) {
  const std::string& name = step.words[0];
  const Words set = stage_.Expand({"CONFIG", "SET", name, step.words[1]});
  std::vector<NodeOption> done;
  bool taken = false;
  for (const size_t node : nodes) {
    Caller caller(site_, kOrderTimeout);
    const Answer got = caller.Ask(node, Commands{{"CONFIG", "GET", name}});
    if (!got.ok() || got.replies[0].elements.size() != 2) {
      stage_.Tell(fmt::format("node{} does not show the option {}", node, name));
      continue;
    }
    const auto [entry, fresh] = changed_.try_emplace({node, name});
    if (!fresh) continue;
    entry->second = {got.replies[0].elements[1].text, &stage_.Begin(node, CostOfOption(name))};
    done.push_back(entry->first);
    const Answer answer = caller.Ask(node, Commands{set});
    stage_.Tell(StepOutcome(set, answer));
    taken |= answer.ok();
  }
  site_.Sleep(step.lasts);
  for (const NodeOption& option : done) Undo(option);
  return taken;
}

bool ScriptSteps::Undo(const NodeOption& option) {
  const Changed& changed = changed_.at(option);
  const Commands undo = {{"CONFIG", "SET", option.second, changed.before}};
  if (site_.is_present(option.first) &&
      !Caller(site_, kOrderTimeout).Ask(option.first, undo).ok()) {
    return false;
  }
  changed.disruption->ended = site_.Now();
  changed_.erase(option);
  return true;
}

bool ScriptSteps::UndoOptions() {
  std::vector<NodeOption> left;
  for (const auto& [option, changed] : changed_) left.push_back(option);
  for (const NodeOption& option : left) Undo(option);
  return changed_.empty();
}

}  // namespace norn::scenarios::workloads
