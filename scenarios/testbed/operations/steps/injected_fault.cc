#include "scenarios/testbed/operations/steps/injected_fault.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <functional>
#include <string>
#include <utility>

#include "scenarios/testbed/operations/steps/data_files.h"
#include "scenarios/testbed/operations/steps/script_steps.h"
#include "scenarios/testbed/operations/steps/true_state.h"

namespace norn::scenarios::workloads {
namespace {

constexpr Duration kFaultLook = Duration::Millis(10);
constexpr Duration kRecoversWithin = Duration::Seconds(30);
// By then a node has acted on the last error of its disk.
constexpr Duration kDiskErrorsNoticed = Duration::Millis(200);
// As of the steps `lag` and `slow-disk`: an operation is delayed by this part of the step's length.
constexpr int64_t kLatencyShareOfLink = 10;
constexpr int64_t kLatencyShareOfDisk = 40;

size_t PlaceIn(const std::vector<size_t>& nodes, size_t node) {
  return static_cast<size_t>(std::ranges::find(nodes, node) - nodes.begin());
}

}  // namespace

std::optional<FaultKind> FaultKindOf(const ScriptStep& step) {
  constexpr auto kAliases = std::to_array<std::pair<Act, FaultKind>>({
      {Act::kPause, FaultKind::kPause},
      {Act::kIsolate, FaultKind::kIsolate},
      {Act::kCut, FaultKind::kPartialPartition},
      {Act::kBlock, FaultKind::kPartition},
      {Act::kSplit, FaultKind::kSplit},
      {Act::kLag, FaultKind::kSlowLink},
      {Act::kSlowDisk, FaultKind::kSlowDisk},
      {Act::kBlockExecutor, FaultKind::kBlockExecutor},
  });
  if (step.act == Act::kFault) return step.fault;
  const auto* const alias =
      std::ranges::find(kAliases, step.act, &std::pair<Act, FaultKind>::first);
  return alias == kAliases.end() ? std::nullopt : std::optional(alias->second);
}

InjectedFault::InjectedFault(Stage& stage, ScriptSteps& steps, ScriptStep step,
                             std::optional<faults::PlannedFault> planned)
    : stage_(stage),
      site_(stage.site),
      steps_(steps),
      step_(std::move(step)),
      planned_(planned),
      row_(CostOfFault(FaultKindOf(step_).value())) {
  step_.fault = row_.kind;
}

// Faults of links add up.
bool InjectedFault::Overlaps(const ScriptStep& other) const {
  using enum FaultScope;
  const bool of_links = row_.scope == kLink || row_.scope == kNodeLinks || row_.scope == kNetwork;
  return lasts_ && (!of_links || step_.fault == FaultKind::kCorrupt) &&
         FaultKindOf(other) == step_.fault && other.node == step_.node;
}

bool InjectedFault::Play() {
  if (planned_) TakeRole();
  const bool fired = row_.scope == FaultScope::kStep ? PlayStep() : PlayInjected();
  if (!fired || !planned_) return fired;
  const auto kind = static_cast<size_t>(step_.fault);
  // The injector tells of these effects only after a while, or from a client's connections.
  const bool counted = injector_ && row_.scope != FaultScope::kConnection;
  ++site_.fault_counts()[kind].fired;
  site_.fault_counts()[kind].effect += counted ? injector_->counts()[kind].effect : 1;
  return true;
}

// A plan may aim at the node that has a role in the target's shard.
void InjectedFault::TakeRole() {
  const bool primary = planned_->role == faults::AimedRole::kPrimary ||
                       (step_.fault == FaultKind::kStop && planned_->other);
  const bool replica =
      planned_->role == faults::AimedRole::kReplica || step_.fault == FaultKind::kPromote;
  for (const ReplicationPair& pair : ReplicationPairs(site_)) {
    if (primary && pair.replica == step_.node) step_.node = pair.primary;
    if (replica && pair.primary == step_.node) step_.node = pair.replica;
  }
}

bool InjectedFault::PlayInjected() {
  lasts_ = true;
  bool fired = false;
  site_.Outside([&] { fired = Fire(); });
  if (fired) {
    site_.Sleep(step_.lasts);
    while (!injector_->quiet()) site_.Sleep(kFaultLook);
    End();
  }
  for (const size_t node : claimed_) {
    if (!stage_.CannotHeal()) site_.SetMayFail(node, false);
    stage_.stopped.erase(node);
  }
  lasts_ = false;
  if (fired) EndDisruptions();
  return fired || stage_.Idle("the fault finds nothing to act upon");
}

// These kinds are an operator's command, or what a step that may also last for ever does.
bool InjectedFault::PlayStep() {
  const auto send = [this](const std::string& line) {
    return steps_.Perform({.act = Act::kSend, .node = step_.node, .words = SplitArgs(line)});
  };
  const size_t next = step_.node + 1;
  switch (step_.fault) {
    case FaultKind::kLinkKill: {
      const bool killed = send("CLIENT KILL TYPE replica");
      return send("CLIENT KILL TYPE master") || killed;
    }
    case FaultKind::kPromote:
      if (!site_.is_cluster()) return send("REPLICAOF NO ONE");
      return send(planned_ && planned_->other ? "CLUSTER FAILOVER FORCE" : "CLUSTER FAILOVER");
    case FaultKind::kRefollow:
      return send(site_.is_cluster() ? fmt::format("CLUSTER REPLICATE $id({})", next)
                                     : fmt::format("REPLICAOF $ip({}) {}", next, kServerPort));
    case FaultKind::kMemoryPressure:
      return steps_.Perform(
          {.act = Act::kSet,
           .node = step_.node,
           .lasts = step_.lasts,
           .words = {"maxmemory", std::to_string(planned_ ? planned_->amount : 1)}});
    case FaultKind::kHostDead:
      return steps_.Perform({.act = Act::kPower, .node = step_.node, .lasts = step_.lasts});
    default:
      CHECK(step_.fault == FaultKind::kStop);
      return steps_.Perform({.act = Act::kTerm, .node = step_.node, .lasts = step_.lasts});
  }
}

// ---- the beginning ----

bool InjectedFault::Fire() {
  ChooseMachines();
  if (std::ranges::count(machines_, step_.node) == 0) return false;
  const bool of_disk = step_.fault == FaultKind::kSlowDisk;
  faults::PlannedFault fault{
      .kind = step_.fault,
      .target = static_cast<uint32_t>(PlaceIn(machines_, step_.node)),
      .other = step_.act == Act::kSplit ||
               (step_.act == Act::kFault && row_.scope != FaultScope::kNodeLinks &&
                site_.prng().OneIn(2)),
      .lasts = step_.lasts,
      .latency = step_.lasts / (of_disk ? kLatencyShareOfDisk : kLatencyShareOfLink),
      .amount = row_.amount != 0 ? row_.amount : step_.lasts.millis()};
  if (step_.act == Act::kBlockExecutor) fault.amount = static_cast<int64_t>(step_.other);
  if (planned_) {
    fault.other = planned_->other && row_.scope != FaultScope::kNodeLinks;
    fault.latency = planned_->latency;
    fault.amount = planned_->amount;
  }
  if (step_.fault == FaultKind::kSlowLink) latency_ = fault.latency;
  std::vector<size_t> hit;
  if (!Aim(&fault, &hit)) return false;
  // A death at a disk operation comes later, and no other step may stop the node meanwhile.
  const bool dies_later =
      step_.fault >= FaultKind::kKill && step_.fault <= FaultKind::kReorderedWrites;
  if (row_.scope == FaultScope::kDisk || dies_later) Claim(step_.node);
  Costs costs = row_.costs;
  if (row_.scope == FaultScope::kDisk) {
    costs |= steps_.CostOfStop({.act = Act::kPower, .node = step_.node}) & ~cost::kFault;
  }
  // First, because a disruption notes what the nodes hold while they still run.
  for (const size_t node : hit) disruptions_[node] = &stage_.Begin(node, costs);
  if (injector_.emplace(MakeTargets(), faults::FaultPlan(), faults::KindSet{}).FireNow(fault)) {
    return true;
  }
  for (const auto& [node, disruption] : disruptions_)
    *disruption = {.node = node, .ended = site_.Now()};
  return false;
}

void InjectedFault::ChooseMachines() {
  const bool alone = row_.scope == FaultScope::kNode || row_.scope == FaultScope::kDisk;
  const bool stops = row_.scope == FaultScope::kDeath || row_.scope == FaultScope::kDisk;
  // A verb cuts the links of machines that a provider starts later too.
  for (size_t node = 0; node < site_.nodes(); ++node) {
    if (site_.is_present(node) || step_.act != Act::kFault) machines_.push_back(node);
  }
  std::erase_if(machines_, [&](size_t node) {
    return (alone && node != step_.node) || (stops && stage_.stopped.contains(node));
  });
}

faults::Targets InjectedFault::MakeTargets() {
  faults::Targets targets;
  targets.world = &site_.world();
  targets.wires = &steps_.wires();
  targets.bus_port = site_.is_cluster() ? kBusPort : 0;
  for (const size_t node : machines_) {
    const ServerHost& host = site_.host(node);
    const auto is_primary = [this, &host, node] {
      if (!site_.is_cluster()) return node == 0;
      return host.view() != nullptr && host.view()->self().owns_slots();
    };
    const auto follows = [this, &host, node]() -> std::optional<size_t> {
      if (site_.is_cluster() ? host.view() == nullptr || host.view()->self().is_primary()
                             : node == 0) {
        return std::nullopt;
      }
      const auto primary = std::ranges::find_if(machines_, [&](size_t other) {
        return site_.is_cluster() ? stage_.ids[other] == host.view()->self().primary.str()
                                  : other == 0;
      });
      if (primary == machines_.end()) return std::nullopt;
      return static_cast<size_t>(primary - machines_.begin());
    };
    targets.machines.push_back({.node = host.node(),
                                .serving = [&host] { return host.serving(); },
                                .crash = std::bind_front(&InjectedFault::Crash, this, node),
                                .restart = std::bind_front(&InjectedFault::Restart, this, node),
                                .zone = node % kScriptZones,
                                .is_primary = is_primary,
                                .follows = follows});
    if (step_.act != Act::kSplit) continue;
    targets.machines.back().side = [this, node] {
      return node % kScriptZones == step_.node % kScriptZones ? "the zone" : "the rest";
    };
  }
  // With clients, the injector would also choose among their links.
  if (step_.fault != FaultKind::kClientsCut && step_.fault != FaultKind::kPause) return targets;
  targets.clients.push_back({.host = &site_.own_machine(),
                             .pipelines = [this] { return site_.commands(); },
                             .connections_lost = [] { return uint64_t{0}; },
                             .waiting = [] { return true; }});
  return targets;
}

// Sets the target where it is not the node's number, and lists the nodes whose costs begin at once.
bool InjectedFault::Aim(faults::PlannedFault* fault, std::vector<size_t>* hit) {
  switch (row_.scope) {
    case FaultScope::kConnection:
      return AimAtConnection(fault, hit);
    case FaultScope::kLink:
      return AimAtLink(fault, hit);
    case FaultScope::kNetwork:
      *hit = machines_;
      std::erase_if(*hit, [this](size_t node) {
        return step_.act == Act::kSplit && node % kScriptZones != step_.node % kScriptZones;
      });
      return true;
    case FaultScope::kDeath:
      return true;
    default:
      *hit = {step_.node};
      return true;
  }
}

// A verb names the other end, and the direction; else they are drawn.
bool InjectedFault::AimAtLink(faults::PlannedFault* fault, std::vector<size_t>* hit) {
  if (machines_.size() < 2) return false;
  const size_t own = fault->target;
  const bool drawn = step_.act == Act::kFault;
  const size_t other =
      (drawn ? own + 1 + site_.prng().Below(machines_.size() - 1) : step_.other) % machines_.size();
  if (other == own) return false;
  const auto [low, high] = std::minmax(own, other);
  fault->target = static_cast<uint32_t>(high * (high - 1) / 2 + low);  // NetworkFaults::PairNumber
  if (!drawn) fault->other = own == high;
  *hit = {machines_[own], machines_[other]};
  return true;
}

// One to another node; a single server has only those of its clients.
bool InjectedFault::AimAtConnection(faults::PlannedFault* fault, std::vector<size_t>* hit) {
  const sim::Fabric& fabric = site_.world().fabric();
  const sim::NodeIndex own = site_.host(step_.node).node()->index();
  std::vector<std::pair<uint64_t, size_t>> choices;  // with the node at the other end
  for (const size_t other : machines_) {
    if (other == step_.node && machines_.size() > 1) continue;
    const sim::Node& peer = other == step_.node ? site_.own_machine() : *site_.host(other).node();
    for (const uint64_t id : fabric.ConnectionsBetween(own, peer.index())) {
      choices.emplace_back(id, other);
    }
  }
  if (choices.empty()) return false;
  const auto [id, other] = choices[site_.prng().Below(choices.size())];
  const std::vector<uint64_t> all = fabric.Connections();
  fault->target = static_cast<uint32_t>(std::ranges::find(all, id) - all.begin());
  connection_ = id;
  *hit = {step_.node};
  if (other != step_.node) hit->push_back(other);
  return true;
}

// ---- processes ----

void InjectedFault::Claim(size_t node) {
  if (std::ranges::count(claimed_, node) > 0) return;
  CHECK(stage_.stopped.insert(node).second);
  claimed_.push_back(node);
  site_.SetMayFail(node, true);
}

void InjectedFault::Crash(size_t node, const sim::CrashOptions& how) {
  Claim(node);
  const Act act = step_.fault == FaultKind::kWipe           ? Act::kWipe
                  : how.unsynced == sim::UnsyncedFate::kAll ? Act::kKill
                                                            : Act::kPower;
  Disruption& disruption = stage_.Begin(node, steps_.CostOfStop({.act = act, .node = node}));
  disruption.costs |= row_.costs;
  // A primary with an empty disk has given up its slots, as after CLUSTER RESET.
  if (act == Act::kWipe && site_.is_cluster() && disruption.led) disruption.costs |= cost::kRuin;
  disruptions_[node] = &disruption;
  site_.host(node).Crash(how);
}

void InjectedFault::Restart(size_t node) {
  if (!site_.is_present(node)) return;
  if (step_.fault == FaultKind::kWipe) PrepareEmptyDisk(site_, node);
  site_.host(node).Start();
}

// ---- the end ----

void InjectedFault::End() {
  if (row_.scope == FaultScope::kDisk) {
    site_.Outside([this] { injector_->Heal(); });
    site_.Sleep(kDiskErrorsNoticed);
  }
  if (connection_) site_.Outside([this] { site_.world().fabric().EndHalfOpen(*connection_); });
  for (const size_t node : claimed_) Recover(node);
}

// A cut or a dead host lasts until TCP has sent again what it has lost.
void InjectedFault::EndDisruptions() {
  const bool loses_segments = row_.scope != FaultScope::kNode && row_.scope != FaultScope::kDisk;
  for (const auto& [node, disruption] : disruptions_) {
    if (loses_segments) AwaitRetransmissions(site_, node);
    // Outside a cluster a restart may undo the roles, until the operator restores them.
    if (site_.is_cluster() || (disruption->costs & cost::kMending) == 0)
      disruption->ended = site_.Now() + latency_;
  }
}

// Starts a process that has exited. If it refuses files that a disk has damaged, deletes them. Any other failure to start ends the run.
void InjectedFault::Recover(size_t node) {
  ServerHost& host = site_.host(node);
  const Instant until = site_.Now() + kRecoversWithin;
  for (int starts = 0; !host.serving(); site_.Sleep(kFaultLook)) {
    if (!site_.is_present(node) || site_.Now() > until || stage_.CannotHeal()) return;
    if (!host.failed()) continue;
    // A process that died in the fault has had its first start from the injector.
    const int allowed = host.MayRefuse() ? 2 : row_.scope == FaultScope::kDisk ? 1 : 0;
    if (starts >= allowed) return;
    stage_.Tell(fmt::format("node{} has failed, and is started again: {}", node, host.LastWords()));
    if (starts++ > 0) {
      disruptions_.at(node)->costs |=
          steps_.CostOfStop({.act = Act::kWipe, .node = node}) & ~cost::kFault;
      host.PrepareWith([](env::Env& env) { PutDataFiles(env, {}); });
    }
    site_.Outside([&host] {
      host.Bury();
      host.Start();
    });
  }
  if (row_.scope != FaultScope::kDisk) return;
  // A node refuses writes until a snapshot succeeds. This one spares it the pause before its own retry, which 0.7.0 lacks.
  Caller caller(site_, kOrderTimeout);
  if (caller.Info(node, "persistence", "rdb_last_bgsave_status") == "err") {
    caller.Ask(node, "BGSAVE SCHEDULE");
  }
}

}  // namespace norn::scenarios::workloads
