#include "scenarios/testbed/run/run.h"
#include <fmt/format.h>
#include <algorithm>
#include <utility>
#include "scenarios/testbed/checkers/cluster/agreement.h"
#include "scenarios/testbed/checkers/error_judge.h"
#include "scenarios/testbed/nodes/commit_stalls.h"
#include "scenarios/testbed/nodes/data_delays.h"
#include "scenarios/testbed/nodes/logged_in.h"
#include "scenarios/testbed/nodes/tls_room.h"
#include "scenarios/testbed/run/endpoint_clients.h"
#include "scenarios/testbed/run/exclusive_workload.h"
#include "scenarios/testbed/run/fault_targets.h"
#include "scenarios/testbed/run/guarantees.h"
#include "scenarios/testbed/spec/check_choice.h"
#include "scenarios/testbed/spec/drill_rows.h"
#include "scenarios/testbed/spec/steps.h"
#include "scenarios/testbed/trace/bus_tap.h"
#include "scenarios/testbed/trace/cluster_roles.h"
#include "scenarios/testbed/trace/lost_writes.h"
#include "scenarios/testbed/trace/recorder.h"
#include "scenarios/testbed/trace/run_onlooker.h"

namespace norn::scenarios {
namespace {

// A workload that controls the nodes bounds each of its waits itself.
constexpr Duration kControlledRunMax = Duration::Seconds(86400);
constexpr Costs kCostOfDeath = cost::kAbsence | cost::kDeath | cost::kOlderCopy;
constexpr size_t kKeptLogBytesMax = size_t{16} << 20;

// Tells the meter each millisecond from `next_at` on whether all slots take writes. A stalled commit counts from its beginning.
class OutageSampler final : public Checker {
 public:
  OutageSampler(const CheckerContext& context, std::function<bool()> accepts_writes,
                OutageMeter& meter, Instant& next_at)
      : Checker(context),
        accepts_writes_(std::move(accepts_writes)),
        meter_(meter),
        next_at_(next_at),
        stalls_(context.scenario, context.hosts.size()) {}

  void OnStep() override {
    const Instant now = context_.world.now();
    if (now < next_at_) return;
    next_at_ = now + Duration::Millis(1);
    Instant stalled = now;
    for (size_t node = 0; node < context_.hosts.size(); ++node)
      stalled =
          std::min(stalled, stalls_.StalledSince(node, *context_.hosts[node], now).value_or(now));
    if (stalled < now) meter_.Look(false, stalled.ns);
    meter_.Look(stalled == now && accepts_writes_(), now.ns);
  }

 private:
  const std::function<bool()> accepts_writes_;
  OutageMeter& meter_;
  Instant& next_at_;
  CommitStalls stalls_;
};

// The count by terms lacks the writes through an endpoint, and those after an order such as TAKEOVER.
WriteFate CompleteByLastReads(const ClusterHistory& history, WriteFate by_terms) {
  const WritesAtEnd at_end = CompareWithLastReads(history);
  const uint64_t counted =
      std::max(by_terms.survived + by_terms.lost, at_end.present + at_end.missing.size());
  const uint64_t lost = std::max<uint64_t>(by_terms.lost, at_end.missing.size());
  return {.survived = counted - lost, .lost = lost};
}

}  // namespace

RunResult RunScenario(const Scenario& scenario, const ServerFactory& server,
                      const RunOptions& options) {
  const CoverCounts before = CoverHits();
  RunResult result = Run(scenario, server, options).Play();
  for (size_t i = 0; i < kCovers.size(); ++i) result.covers[i] = CoverHits()[i] - before[i];
  return result;
}

Run::Run(const Scenario& scenario, ServerFactory factory, const RunOptions& options)
    : scenario_(scenario),
      options_(options),
      drawn_(Draw(scenario, options.seed)),
      factory_(std::move(factory)),
      onlooker_(std::make_unique<RunOnlooker>()),
      world_(MakeWorld()) {
  factory_.onlooker = this;
  if (options_.trace) world_.trace().SetSink(options_.trace);
  Knob::SetAll(ParseKnobs(scenario.drill.knobs).value());
}

Run::~Run() {
  world_.fabric().SetTap(nullptr);
  recorder_ = nullptr;
  checkers_.clear();
  for (const auto& node : world_.nodes()) {
    if (node->state() != sim::NodeState::kDown) world_.Stop(node.get());
  }
  Knob::SetAll({});
}

sim::WorldOptions Run::MakeWorld() {
  sim::WorldOptions world = DrawWorld(scenario_, options_.seed);
  world.log_sink = [this](const sim::Node& node, env::LogLevel level, std::string_view line) {
    if (node.index().value < hosts().size()) hosts()[node.index().value]->Hear(level, line);
    const std::string stamped =
        fmt::format("{:.6f} {} {}", (world_.now() - Instant{0}).seconds(), node.name(), line);
    if (result_.log.size() < kKeptLogBytesMax) result_.log.append(stamped).push_back('\n');
    if (options_.log) options_.log(stamped);
  };
  return world;
}

RunResult Run::Play() {
  result_.seed = options_.seed;
  if (options_.injected_failure)
    At(tallies(), *options_.injected_failure).Fail("injected by a test");
  // A scenario that `minimise` has made smaller may lack what a workload requires.
  if (std::string unmet = scenario_.drill.enabled() ? DrillContradiction(scenario_) : "";
      !unmet.empty()) {
    Fail("start", std::move(unmet));
    return result_;
  }
  nodes_.Create(scenario_, drawn_, factory_);
  observer_ = MakeObserver(scenario_, drawn_, world_, hosts(), lists_);
  AddFaultTargets();
  AddCheckers();
  for (const WorkloadRow* const row : WorkloadsOf(scenario_)) {
    if (row->make != nullptr) workloads_.push_back(row->make(*this));
    if (row->exclusive != nullptr) workloads_.push_back(MakeExclusiveWorkload(*this, *row));
  }
  if (timeline() != nullptr) RecordTimeline();
  PlayPhases();
  Decide();
  Summarise();
  return result_;
}

void Run::AddCheckers() {
  context_.emplace(CheckerContext{.scenario = scenario_,
                                  .world = world_,
                                  .hosts = hosts(),
                                  .observer = *observer_,
                                  .commands = commands_,
                                  .lists = lists_,
                                  .tallies = tallies(),
                                  .universe = drawn_.universe,
                                  .drift_ppm = drawn_.drift_ppm,
                                  .shards = drawn_.shards,
                                  .has_log = drawn_.Option("appendonly") == "yes",
                                  .search_steps_max = options_.search_steps_max});
  for (const CheckRow& row : kChecks) {
    if (row.make != nullptr && row.AppliesTo(ScopeOf(scenario_)) && IsEnforced(row.id, scenario_))
      checkers_.push_back(row.make(*context_));
  }
  const auto accepts_writes = [this] {
    if (drawn_.shards == 0 && !scenario_.drill.enabled())
      return hosts()[services_.primary()]->TakesWrites();
    return nodes_.AllSlotsTakeWrites() && !AllEndpointsAreDown(drawn_, hosts());
  };
  checkers_.push_back(
      std::make_unique<OutageSampler>(*context_, accepts_writes, outage_, outage_due_at_));
}

void Run::RecordTimeline() {
  Recorder::RoleOf role_of = [this, shown = std::vector<std::optional<bool>>(hosts().size())](
                                 size_t lane) mutable -> std::optional<Timeline::State> {
    if (roles_ != nullptr) return roles_->Of(lane);
    const bool leads = lane == services_.primary();
    if (scenario_.drill.enabled() || std::exchange(shown[lane], leads) == leads)
      return std::nullopt;
    return Timeline::State{.value = leads ? "primary" : "replica", .shard = 0};
  };
  if (drawn_.shards > 0) {
    roles_ = std::make_unique<ClusterRoles>(hosts());
    tap_ = std::make_unique<BusTap>(world_, *timeline(), hosts().size(),
                                    [this](const auto& id) { return roles_->NameOf(id); });
    world_.fabric().SetTap(tap_.get());
  }
  recorder_ = std::make_unique<Recorder>(scenario_, world_, *timeline(), hosts(), tallies(),
                                         std::move(role_of));
}

// ---- phases ----

void Run::PlayPhases() {
  const bool controlled = std::ranges::any_of(workloads_, &Workload::ControlsNodes);
  if (!(controlled || StartNodes()) || !RunPhase(&Workload::Setup)) return;
  result_.begun_s = (world_.now() - Instant{0}).seconds();
  stop_at_ =
      world_.now() + (controlled ? kControlledRunMax : Duration::Nanos(scenario_.duration_ns));
  outage_due_at_ = world_.now();
  if (!controlled) StartFaults();
  if (!RunPhase(&Workload::Start)) return;
  RunUntil([this] { return ended_early_; }, stop_at_);
  // A rolling restart can end a moment before its last primary is seen to take writes.
  if (scenario_.upgrade.ends_story && outage_.out())
    RunUntil([this] { return !outage_.out(); }, stop_at_);
  result_.outages_unended = outage_.out() && !controlled ? 1 : 0;
  // Outside a cluster the final checks stop nodes themselves.
  if (drawn_.shards == 0) EndOutageMeter();
  if (!RunPhase(&Workload::Stop)) return;
  if (heals() && !controlled) {
    faults_->Heal();
    if (recorder_ != nullptr) recorder_->Healed();
  }
  healed_at_ = world_.now();
  if (RunPhase(&Workload::Drain)) RunPhase(&Workload::Check);
}

bool Run::StartNodes() {
  for (ServerHost* const host : hosts()) host->Start();
  const auto all_serve = [this] { return std::ranges::all_of(hosts(), &ServerHost::serving); };
  if (!RunUntil(all_serve, world_.now() + kNodeStartMax))
    Fail("start", "a node did not come up in time");
  return passed();
}

bool Run::RunPhase(void (Workload::*phase)()) {
  for (const auto& workload : workloads_) {
    if (passed() && !abandoned_) (workload.get()->*phase)();
  }
  return passed() && !abandoned_;
}

bool Run::RunUntil(const std::function<bool()>& done, Instant deadline) {
  std::optional<size_t> failed;
  const auto stops = [&] {
    OnStep();
    failed = FailedNode();
    return failed || done();
  };
  while (passed() && !abandoned_ && world_.RunUntil(stops, deadline)) {
    if (!failed) return true;
    HandleFailure(*failed);
  }
  return false;
}

// ---- events ----

void Run::OnStep() {
  if (faults_ != nullptr && (!faults_->quiet() || faults_->fired() != faults_seen_)) {
    faults_seen_ = faults_->fired();
    observer_->Trouble();
  }
  for (const auto& workload : workloads_) workload->OnStep();
  observer_->Look();
  for (const auto& checker : checkers_) checker->OnStep();
  if (recorder_ != nullptr) recorder_->Look();
}

void Run::Sees(sim::World& world, const sim::Node& machine) { onlooker_->Sees(world, machine); }

void Run::Hears(const sim::Node& machine, std::string_view line) {
  const auto node = static_cast<NodeNumber>(machine.index().value);
  onlooker_->Hears(machine, line);
  if (recorder_ != nullptr) recorder_->Hear(node, line);
  if (node < observer_->seen().size()) observer_->Hear(node, line);
  for (const auto& checker : checkers_) checker->OnLogLine(node, line);
  for (const auto& workload : workloads_) workload->OnLogLine(node, line);
}

void Run::Ended(const sim::Node& machine) {
  onlooker_->Ended(machine);
  for (const auto& checker : checkers_) checker->OnNodeEnd(machine.index().value);
}

std::optional<size_t> Run::FailedNode() const {
  for (size_t node = 0; node < hosts().size(); ++node) {
    const auto expects = [node](const auto& workload) { return workload->ExpectsFailure(node); };
    if (hosts()[node]->failed() && std::ranges::none_of(workloads_, expects)) return node;
  }
  return std::nullopt;
}

void Run::HandleFailure(size_t node) {
  for (const auto& workload : workloads_) {
    if (workload->HandleFailure(node)) return;
  }
  const ServerHost& host = *hosts()[node];
  const std::optional<int> code = host.node()->exit_code();
  Fail(code ? "exit" : "start", fmt::format("{}: {}{}", host.node()->name(), host.LastWords(),
                                            code ? fmt::format(" (exit code {})", *code) : ""));
}

// ---- clients ----

std::string Run::AddressOf(size_t node) const {
  return fmt::format("{}:{}", hosts()[node]->node()->ip(), kServerPort);
}

sim::NodeBody Run::AsClient(sim::NodeBody body) const {
  return InTls(drawn_.SpeaksTls(), LoggedIn(drawn_.Option("requirepass"), std::move(body)));
}

void Run::StartClient(const std::string& name, sim::NodeBody body) {
  world_.Start(world_.AddNode({.name = name}), AsClient(std::move(body)));
}

void Run::CheckRefusal(std::string_view address, std::string_view error) {
  const std::string_view code = ErrorCode(error);
  for (size_t node = 0; IsRefusalCode(code) && node < hosts().size(); ++node) {
    if (address.substr(0, address.rfind(':')) != hosts()[node]->node()->ip()) continue;
    ErrorJudge judge(At(tallies(), CheckId::kErrorsJustified));
    judge.SetCause(node, code, MayHaveCause(scenario_, drawn_, *hosts()[node], code));
    judge.Judge(node, error.substr(0, error.find('\r')), world_.now().ns);
  }
}

// ---- faults ----

void Run::AddFaultTargets() {
  faults::Targets& targets = fault_targets_;
  targets = TargetsOf(world_, scenario_, drawn_, hosts(),
                      {.kill = std::bind_front(&Run::Kill, this),
                       .restart = std::bind_front(&Run::Restart, this),
                       .stop = std::bind_front(&Run::Terminate, this)});
  if (drawn_.shards == 0) return;
  for (NodeNumber node = 0; node < observer_->seen().size(); ++node) {
    faults::Machine& machine = targets.machines[node];
    machine.is_primary = [this, node] { return observer_->IsPrimary(node); };
    machine.follows = [this, node] { return PrimaryOf(node); };
    machine.side = [this, node] { return hosts()[node]->release(); };
  }
  targets.clients_reach_all = true;
  // What has no checksum of its own is spared; TLS has one for whatever it carries.
  targets.bus_port =
      drawn_.SpeaksTls() && world_.PrngOf("corrupted port").OneIn(2) ? kServerPort : kBusPort;
}

void Run::StartFaults() {
  if (faults_ != nullptr) return;
  for (ServerHost* const host : hosts()) host->delays().Enable();
  faults::Targets targets = fault_targets_;
  if (recorder_ != nullptr) recorder_->Watch(targets, drawn_.plan, drawn_.shards == 0);
  targets.told = [this, told = targets.told](size_t index, bool fired,
                                             const std::vector<size_t>& aimed_at) {
    if (told) told(index, fired, aimed_at);
    if (!fired) return;
    const faults::PlannedFault& fault = drawn_.plan[index];
    std::string& step = result_.script.performed.emplace_back(
        fmt::format("{:.6f} s {}", (world_.now() - Instant{0}).seconds(), NameOf(fault.kind)));
    for (const size_t node : aimed_at) step += fmt::format(" node{}", node);
    if (fault.lasts > Duration()) step += fmt::format(" for {:.3f} s", fault.lasts.seconds());
    const Costs costs = drawn_.shards > 0 ? CostOfPlanned(fault.kind) : cost::kNothing;
    for (size_t node = 0; costs != cost::kNothing && node < hosts().size(); ++node) {
      observer_->Begin(node, costs).ended = std::min(world_.now() + fault.lasts, stop_at_);
    }
  };
  faults_ = std::make_unique<faults::Injector>(std::move(targets), drawn_.plan, drawn_.kinds);
  faults_->Arm();
}

void Run::Kill(size_t node, const sim::CrashOptions& how) {
  const bool cached = how.unsynced == sim::UnsyncedFate::kAll && hosts()[node]->VouchesForWritten();
  const bool keeps = cached || (LogsAlways(drawn_) && !hosts()[node]->MayRefuse());
  observer_->Died(static_cast<NodeNumber>(node), keeps ? FilesKeep::kAll : FilesKeep::kSome);
  observer_->Begin(node, kCostOfDeath).ended = world_.now();
  hosts()[node]->Crash(how);
  for (const auto& workload : workloads_) workload->OnNodeStopped(node, false);
}

void Run::Terminate(size_t node, std::function<void(bool ended)> done) {
  hosts()[node]->Stop([this, node, done = std::move(done)](bool ended) {
    if (ended) {
      observer_->Died(static_cast<NodeNumber>(node),
                      SavesAtEnd(drawn_) ? FilesKeep::kAll : FilesKeep::kSome);
      observer_->Begin(node, cost::kOlderCopy).ended = world_.now();
      for (const auto& workload : workloads_) workload->OnNodeStopped(node, true);
    }
    done(ended);
  });
}

void Run::Restart(size_t node) {
  if (hosts()[node]->node()->state() != sim::NodeState::kDown || IsLost(node) || abandoned_) return;
  ++At(tallies(), CheckId::kStartOrReason).examined;
  hosts()[node]->Start();
}

void Run::Lose(size_t node) {
  lost_.insert(node);
  observer_->GiveUp(static_cast<NodeNumber>(node));
  for (const auto& workload : workloads_) workload->OnNodeLost(node);
}

std::optional<size_t> Run::PrimaryOf(size_t node) const {
  const NodeView* const view = hosts()[node]->view();
  if (view == nullptr || view->self().is_primary()) return std::nullopt;
  return observer_->NumberOf(view->self().primary);
}

std::string Run::ViewsDiffer() const {
  std::vector<AgreementNode> nodes;
  for (NodeNumber i = 0; i < hosts().size(); ++i) {
    if (!IsLost(i) && hosts()[i]->view() == nullptr) return fmt::format("node {} is not up", i);
    nodes.push_back({IsLost(i) ? nullptr : hosts()[i]->view(), observer_->IdOf(i)});
  }
  return Disagreement(nodes);
}

// ---- verdict ----

void Run::Fail(std::string check, std::string message) {
  if (!result_.passed()) return;
  result_.failed_check = std::move(check);
  result_.message = std::move(message);
}

// What a checker has found says more than that a client hangs.
void Run::Decide() {
  if (!passed() && result_.failed_check != "finish" && result_.failed_check != "work") return;
  context_->faults_and_orders = lost_.size() + (faults_ == nullptr ? 0 : faults_->fired());
  for (const auto& workload : workloads_) context_->faults_and_orders += workload->orders();
  // The history of a run that has ended at a failure is incomplete.
  if (!scenario_.drill.enabled() || FirstFailedCheck(tallies(), scenario_) == nullptr) {
    for (const auto& checker : checkers_) checker->AtEnd();
    // Only steps can shorten a list within a term.
    const WriteFate fate = CompleteByLastReads(
        lists_.history,
        observer_->CheckTerms(HasSteps(scenario_) ? cost::kBreaksTerms : cost::kNothing));
    result_.writes_survived = fate.survived;
    result_.writes_lost = fate.lost;
    if (recorder_ != nullptr && result_.writes_lost > 0)
      MarkLostWrites(lists_.history, observer_->reigns(), *timeline());
  }
  if (const CheckRow* const failed = FirstFailedCheck(tallies(), scenario_)) {
    result_.failed_check = failed->name;
    result_.message = At(tallies(), failed->id).message;
  }
  if (!commands_.undecided.empty()) Fail("linearizability_bound", commands_.undecided);
}

void Run::Summarise() {
  result_.drawn = drawn_.Text() + drawn_.Kinds() + nodes_.DrawnText();
  result_.hash = world_.trace().hash();
  result_.events = world_.events();
  result_.virtual_s = static_cast<double>(world_.now().ns) / 1e9;
  for (const ServerHost* const host : hosts()) {
    result_.restarts += host->deaths();
    result_.release_changes += host->release_changes();
  }
  result_.outages_measured = outage_.began() ? 1 : 0;
  result_.outage_us = static_cast<uint64_t>(outage_.longest_ns() / 1000);
  for (size_t node = 0; ScopeOf(scenario_) == scope::kCluster && node < hosts().size(); ++node) {
    result_.zones.push_back(drawn_.zones[drawn_.ZoneOf(node)]);
  }
  if (faults_ != nullptr) result_.faults = faults_->counts();
  for (const auto& workload : workloads_) workload->Report(result_);
  result_.interruptions = onlooker_->interruptions();
  if (recorder_ != nullptr) recorder_->End(result_.failed_check, result_.message);
  const auto name_nodes = [this](std::string& text) { text = onlooker_->names().In(text); };
  name_nodes(result_.message);
  for (CheckTally& tally : tallies()) name_nodes(tally.message);
  if (timeline() != nullptr) timeline()->ForEachText(name_nodes);
  if (passed()) return result_.log.clear();
  result_.node_states = onlooker_->names().In(nodes_.StateText());
}

}  // namespace norn::scenarios
