#include "scenarios/testbed/run/runner.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "scenarios/testbed/checkers/standalone/audit.h"
#include "scenarios/testbed/checkers/standalone/exact_model.h"
#include "scenarios/testbed/checkers/standalone/final_reading.h"
#include "scenarios/testbed/checkers/standalone/linearizability.h"
#include "scenarios/testbed/clients/sim_client.h"
#include "scenarios/testbed/operations/director.h"
#include "scenarios/testbed/run/cluster_run.h"
#include "scenarios/testbed/run/drill_run.h"
#include "scenarios/testbed/run/fault_targets.h"
#include "scenarios/testbed/run/resume_checks.h"
#include "scenarios/testbed/run/world_run.h"
#include "scenarios/testbed/spec/check_choice.h"
#include "scenarios/testbed/trace/run_onlooker.h"

namespace norn::scenarios {
namespace {

constexpr Duration kStartMax = Duration::Seconds(10);
// For what is still in buffers when the last client has gone.
constexpr Duration kDrain = Duration::Seconds(2);
constexpr Duration kFinalMax = Duration::Seconds(60);
constexpr Duration kMeetMax = Duration::Seconds(300);
// What a supervisor waits before it starts a process again that ended by itself.
constexpr Duration kRestartPause = Duration::Millis(200);
// How much wronger a clock may look than its drift: conversions round.
constexpr int64_t kDriftMarginPpm = 50;

// Last words that help: the file, or what the device said.
bool GivesReason(std::string_view words) {
  constexpr std::string_view kReasons[] = {".aof", ".rdb", "manifest", "Input/output error",
                                           "No space left on device"};
  return std::any_of(std::begin(kReasons), std::end(kReasons), [words](std::string_view reason) {
    return words.find(reason) != std::string_view::npos;
  });
}

class Run final : private WorldRun {
 public:
  Run(const Scenario& scenario, const ServerFactory& factory, const RunOptions& options)
      : WorldRun(scenario, factory, options) {
    record_.history.lone_client = drawn_.clients <= 1;
    record_.on_error = [this](std::string_view server, std::string_view error) {
      JudgeRefusal(server, error, record_.checks);
    };
  }
  ~Run() {
    EndNodes();
    // No fiber is left that uses them, and their clients' streams belong to the world.
    director_ = nullptr;
    audit_ = nullptr;
    sim_clients_.clear();
    hosts_.clear();
  }

  RunResult Play() {
    InjectFailure(record_.checks);
    AddServers();
    if (Started()) {
      AddClients();
      Busy();
      if (result_.passed()) Judge();
    }
    Summarise();
    return std::move(result_);
  }

 private:
  void Hear(size_t server, env::LogLevel level, std::string_view line) override {
    WorldRun::Hear(server, level, line);
    if (director_ != nullptr) director_->Hear(line);
  }

  // Servers are the first nodes of the world; the first of them is the one that clients talk to.
  void AddServers() {
    for (size_t i = 0; i <= drawn_.replicas; ++i) {
      AddServer(drawn_.drift_ppm, i == 0 ? drawn_.options : ReplicaOptions());
    }
    if (Director::IsWanted(scenario_)) AddDirector();
    if (options_.timeline != nullptr) Record();
    for (const auto& host : hosts_) host->Start();
  }

  void Record() {
    recorder_ =
        std::make_unique<Recorder>(scenario_, world_, *options_.timeline, Servers(), record_.checks,
                                   [this](size_t lane) { return RoleOf(lane); });
  }

  std::optional<Timeline::State> RoleOf(size_t lane) {
    shown_as_primary_.resize(hosts_.size());
    const bool leads = hosts_[lane].get() == &primary();
    if (shown_as_primary_[lane] == leads) return std::nullopt;
    shown_as_primary_[lane] = leads;
    return Timeline::State{.value = leads ? "primary" : "replica", .shard = 0};
  }

  // The first node of the world has its first address.
  ServerOptions ReplicaOptions() const {
    ServerOptions options = drawn_.replica_options;
    options.emplace_back("replicaof", fmt::format("10.0.0.1 {}", kServerPort));
    return options;
  }

  void AddDirector() {
    director_ = std::make_unique<Director>(scenario_, world_, Servers(), record_);
    result_.drawn += director_->drawn();
  }

  bool Started() {
    const auto all = [this](auto what) { return std::all_of(hosts_.begin(), hosts_.end(), what); };
    const auto serving = [](const auto& host) { return host->serving(); };
    const auto call = [&] {
      if (recorder_ != nullptr) recorder_->Look();
      return all(serving) || Failed() != nullptr;
    };
    world_.RunUntil(call, world_.now() + kStartMax);
    if (all(serving)) return true;
    const ServerHost* const failed = Failed();
    Fail("start", failed != nullptr ? failed->LastWords() : "a node did not come up in time");
    return false;
  }

  void AddClients() {
    result_.begun_s = (world_.now() - Instant{0}).seconds();
    stop_at_ = world_.now() + Duration::Nanos(scenario_.duration_ns);
    for (size_t i = 0; i < drawn_.clients; ++i) AddClient(i);
    faults::Targets targets = FaultTargets();
    if (recorder_ != nullptr) recorder_->Watch(targets, drawn_.plan, true);
    faults_ = std::make_unique<faults::Injector>(std::move(targets), drawn_.plan, drawn_.kinds);
    result_.drawn += drawn_.Kinds();
  }

  faults::Targets FaultTargets() {
    faults::Targets targets = TargetsOf(
        world_, scenario_, drawn_, hosts_,
        {.kill = [this](size_t i, const sim::CrashOptions& how) { Kill(*hosts_[i], how); },
         .restart = [this](size_t i) { Restart(*hosts_[i]); },
         .stop = [this](
                     size_t i,
                     std::function<void(bool)> done) { EndInOrder(*hosts_[i], std::move(done)); }});
    for (size_t i = 0; i < drawn_.clients; ++i) {
      const SimClient* const client = sim_clients_[i].get();
      targets.clients.push_back({client_nodes_[i], [client] { return client->pipelines(); },
                                 [client] { return client->connections_lost(); },
                                 [client] { return client->waiting(); }});
    }
    if (director_ != nullptr) {
      targets.command = [this](FaultKind kind, Prng& prng, std::function<void()> effect) {
        return director_->Ask(kind, prng, std::move(effect));
      };
    }
    return targets;
  }

  void Kill(ServerHost& host, const sim::CrashOptions& how) {
    record_.history.crashes.push_back({world_.now().ns});
    host.Crash(how);
    NoteDeath(host);
  }

  void EndInOrder(ServerHost& host, std::function<void(bool ended)> done) {
    host.Stop([this, &host, done = std::move(done)](bool ended) {
      if (ended) {
        record_.history.crashes.push_back({world_.now().ns});
        NoteDeath(host, true);
      }
      done(ended);
    });
  }

  void AddAuditor() {
    if (!scenario_.Checks("durable_prefix")) return;
    const bool slow = scenario_.HasFault(FaultKind::kSlowDisk);
    sim::Node* const node = AddClient(drawn_.clients);
    audit_ = std::make_unique<Audit>(DurabilityPromise::Of(drawn_.options, slow), *hosts_[0],
                                     *sim_clients_.back(), drawn_.universe.databases, record_);
    world_.Start(node, AsClient([this](env::Env& env) { audit_->Run(env); }));
  }

  sim::Node* AddClient(size_t index) {
    SimClientSettings settings;
    settings.index = static_cast<uint32_t>(index);
    settings.server = fmt::format("{}:{}", hosts_[0]->node()->ip(), kServerPort);
    settings.think_time_ns = scenario_.clients.think_time_ns;
    settings.pipeline = scenario_.clients.pipeline;
    settings.timeout = drawn_.timeout;
    settings.resp3_percent = scenario_.clients.resp3_percent;
    settings.stop_at = stop_at_;
    settings.keep_history = KeepsHistory();
    settings.ignores_gate = index == drawn_.clients;
    WorkloadSettings workload;
    workload.client = settings.index;
    workload.universe = drawn_.universe;
    workload.value_bytes = scenario_.clients.value_bytes;
    workload.without = scenario_.UndrawnForms();
    std::copy(std::begin(scenario_.weights), std::end(scenario_.weights), workload.weights);
    if (index == drawn_.clients)
      workload.weights[0] = 1;  // the final reader: asks nothing of its own
    sim_clients_.push_back(std::make_unique<SimClient>(settings, workload, world_, record_));
    sim::NodeOptions node;
    node.name = fmt::format("client{}", index);
    client_nodes_.push_back(world_.AddNode(node));
    return client_nodes_.back();
  }

  bool KeepsHistory() const {
    return scenario_.Checks("linearizability") || scenario_.Checks("exact_model");
  }

  // May come twice: from who ended the node's life and from who tends it.
  void Restart(ServerHost& host) {
    if (host.node()->state() != sim::NodeState::kDown || refused_ || &host == dead_) return;
    ++At(record_.checks, CheckId::kStartOrReason).examined;
    host.Start();
  }

  // A process that ended by itself, or could not start. Broken disks may do that; the reason must name a file.
  void Tend(ServerHost& host) {
    if (!scenario_.Checks("start_or_reason")) {
      const std::optional<int> code = host.node()->exit_code();
      return code ? Fail("exit", fmt::format("code {}", *code)) : Fail("start", host.LastWords());
    }
    CheckTally& tally = At(record_.checks, CheckId::kStartOrReason);
    const std::string words = host.LastWords();
    const bool passing = !healed_ && DiskFails();
    const bool may = host.MayRefuse() || passing;
    const bool named = GivesReason(words);
    if (!may) tally.Fail("the node ended on a disk without damage: " + words);
    if (!named) tally.Fail("the node ended without a reason that helps: " + words);
    host.Bury();
    record_.history.crashes.push_back({world_.now().ns});
    NoteDeath(host);
    ++result_.refusals;
    refused_ = !passing || tally.failures > 0;
    if (!refused_) world_.After(kRestartPause, [this, &host] { Restart(host); });
  }

  void NoteDeath(const ServerHost& host, bool in_order = false) {
    if (audit_ != nullptr && &host == hosts_[0].get()) audit_->NoteDeath(in_order);
  }

  // Faults that pass, after which the same files can be read again.
  bool DiskFails() const {
    for (const FaultKind kind :
         {FaultKind::kIoError, FaultKind::kFailingSync, FaultKind::kDiskFull}) {
      if (faults_->counts()[static_cast<size_t>(kind)].armed > 0) return true;
    }
    return false;
  }

  // Runs until `done`, tending the node; false when the deadline came, or the node is given up.
  bool RunTended(const std::function<bool()>& done, Instant deadline) {
    while (result_.passed() && !refused_) {
      const auto call = [&] {
        if (recorder_ != nullptr) recorder_->Look();
        if (world_.now() < stop_at_) LookAtService(&primary());
        return Failed() != nullptr || done();
      };
      if (!world_.RunUntil(call, deadline)) return false;
      ServerHost* const failed = Failed();
      if (failed == nullptr) return true;
      Tend(*failed);
    }
    return false;
  }

  // Clients work while faults happen; then all heals and the clients come to their end.
  void Busy() {
    faults_->Arm();
    for (size_t i = 0; i < drawn_.clients; ++i) {
      SimClient* client = sim_clients_[i].get();
      world_.Start(world_.nodes()[i + hosts_.size()].get(),
                   AsClient([client](env::Env& env) { client->Run(env); }));
    }
    AddAuditor();
    StartDirector();
    RunTended([] { return false; }, stop_at_);
    NoteUnendedOutage();
    if (!EndBusyTime()) return;
    faults_->Heal();
    if (recorder_ != nullptr) recorder_->Healed();
    healed_ = true;
    const Instant patience = world_.now() + drawn_.timeout * 3 + kStartMax;
    RunTended([this] { return AllDone(); }, patience);
    if (!result_.passed() || refused_) return;
    if (!primary().serving()) {
      return Fail("start", "the node did not come back: " + primary().LastWords());
    }
    if (!ComeTogether()) return;
    if (audit_ != nullptr && !ReadBackOnceMore()) return;
    for (size_t i = 0; i < drawn_.clients; ++i) {
      if (!sim_clients_[i]->done()) return Fail("finish", fmt::format("client {} hangs", i));
    }
    if (scenario_.Checks("model_equality")) ReadAll();
  }

  // The node that takes writes.
  ServerHost& primary() { return *hosts_[director_ == nullptr ? 0 : director_->primary()]; }
  const ServerHost& primary() const {
    return *hosts_[director_ == nullptr ? 0 : director_->primary()];
  }

  void StartDirector() {
    if (director_ == nullptr) return;
    StartOnNode("director", AsClient([this](env::Env& env) { director_->Run(env); }));
  }

  // The last thing that happens before all heals may be the end of the primary.
  bool EndBusyTime() {
    if (director_ == nullptr || !result_.passed()) return result_.passed();
    if (scenario_.replication.primary_ends && !EndPrimary()) return false;
    director_->EndBusyTime();
    if (!scenario_.replication.primary_is_lost()) return true;
    if (dead_ == nullptr) {
      dead_ = &primary();
      dead_->Crash({.host_alive = false, .unsynced = sim::UnsyncedFate::kNone});
    }
    faults_->Wake();
    director_->CountHolders();
    if (RunTended([this] { return director_->counted(); }, world_.now() + kFinalMax)) return true;
    if (result_.passed()) Fail("finish", "the replicas cannot be read");
    return false;
  }

  // While witnesses go on writing, and replicas are as far behind as faults made them.
  bool EndPrimary() {
    const Instant deadline = world_.now() + kFinalMax;
    const auto ended = std::make_shared<bool>(false);
    director_->Gather();
    const bool gathered =
        RunTended([this] { return primary().serving() && director_->gathered(); }, deadline);
    if (!gathered) {
      if (result_.passed()) Fail("finish", "before its end the primary has not all replicas");
      return false;
    }
    ServerHost& ending = primary();
    EndInOrder(ending, [ended](bool done) { *ended = done; });
    RunTended([ended] { return *ended; }, deadline);
    if (*ended) {
      dead_ = &ending;
    } else if (result_.passed()) {
      Fail("finish", "the primary does not end: " + ending.LastWords());
    }
    return *ended;
  }

  bool ComeTogether() {
    if (director_ == nullptr) return true;
    director_->Meet();
    if (RunTended([this] { return director_->done(); }, world_.now() + kMeetMax)) return true;
    if (result_.passed()) Fail("finish", "the director hangs");
    return false;
  }

  // Every run ends with the death of the process, so that every run has a reading.
  bool ReadBackOnceMore() {
    hosts_[0]->Crash({.host_alive = true, .unsynced = sim::UnsyncedFate::kAll});
    audit_->NoteDeath();
    Restart(*hosts_[0]);
    if (RunTended([this] { return audit_->settled(); }, world_.now() + kFinalMax)) return true;
    if (result_.passed() && !refused_) Fail("start", "not read back: " + hosts_[0]->LastWords());
    return false;
  }

  bool AllDone() const {
    if (!primary().serving() || (audit_ != nullptr && !audit_->settled())) return false;
    const auto end = sim_clients_.begin() + static_cast<ptrdiff_t>(drawn_.clients);
    return std::all_of(sim_clients_.begin(), end,
                       [](const auto& client) { return client->done(); });
  }

  void ReadAll() {
    world_.RunFor(kDrain);
    sim::Node* host = AddClient(drawn_.clients);
    FinalReading reading(*sim_clients_.back(), drawn_.universe, record_.checks);
    world_.Start(host, AsClient([&reading](env::Env& env) { reading.Run(env); }));
    if (!world_.RunUntil([&reading] { return reading.done(); }, world_.now() + kFinalMax)) {
      Fail("finish", "the final reading hangs");
      world_.Stop(host);
    }
  }

  void Judge() {
    ClockError clock;
    clock.drift_ppm = std::abs(drawn_.drift_ppm) + kDriftMarginPpm;
    if (scenario_.Checks("exact_model")) JudgeExactly(clock);
    if (scenario_.Checks("linearizability")) JudgeOrder(clock);
    if (const CheckRow* const failed = FirstFailedCheck(record_.checks, scenario_)) {
      return Fail(std::string(failed->name), At(record_.checks, failed->id).message);
    }
    if (!gave_up_.empty()) Fail("linearizability_bound", gave_up_);
  }

  void JudgeExactly(const ClockError& clock) {
    const ExactModelReport report = CheckExactModel(record_.history, drawn_.universe, clock);
    CheckTally& tally = At(record_.checks, CheckId::kExactModel);
    tally.examined += report.examined;
    if (!report.message.empty()) tally.Fail(report.message);
  }

  void JudgeOrder(const ClockError& clock) {
    LinearizabilityOptions options;
    options.universe = drawn_.universe;
    options.clock = clock;
    options.steps_max = options_.search_steps_max;
    const LinearizabilityReport report = CheckLinearizability(record_.history, options);
    CheckTally& tally = At(record_.checks, CheckId::kLinearizability);
    tally.examined += report.examined;
    result_.search_steps = report.steps;
    if (report.verdict == Verdict::kViolation) tally.Fail(report.message);
    if (report.verdict == Verdict::kUnknown) gave_up_ = report.message;
  }

  void Summarise() {
    result_.commands = record_.commands;
    result_.operations = record_.operations;
    result_.operations_unknown = record_.operations_unknown;
    result_.connections = record_.connections;
    result_.connections_lost = record_.connections_lost;
    result_.exec_done = record_.exec_done;
    result_.exec_refused = record_.exec_refused;
    result_.writes_survived = record_.ledger.survived();
    result_.writes_lost = record_.ledger.lost();
    result_.disk = hosts_[0]->disk().counters();
    WorldRun::Summarise(record_.checks);
  }

  RunRecord record_;
  bool healed_ = false;   // no fault acts any more
  bool refused_ = false;  // the node does not come back, and need not
  std::string gave_up_;   // the search ended without a verdict: where
  Instant stop_at_;
  std::vector<std::unique_ptr<SimClient>> sim_clients_;
  std::vector<sim::Node*> client_nodes_;  // of sim_clients_
  std::unique_ptr<Audit> audit_;
  std::unique_ptr<Director> director_;
  std::vector<std::optional<bool>> shown_as_primary_;  // there, by host
  ServerHost* dead_ = nullptr;                         // for good
};

}  // namespace

RunResult RunScenario(const Scenario& scenario, const ServerFactory& server,
                      const RunOptions& options) {
  const CoverCounts before = CoverHits();
  RunOnlooker onlooker;
  ServerFactory watched = server;
  watched.onlooker = &onlooker;
  const std::unique_ptr<ResumeChecker> resumes = MakeResumeChecker(scenario);
  watched.resumes = resumes.get();
  RunResult result = scenario.drill.enabled()     ? RunDrill(scenario, watched, options)
                     : scenario.cluster.enabled() ? RunCluster(scenario, watched, options)
                                                  : Run(scenario, watched, options).Play();
  for (size_t i = 0; i < kCovers.size(); ++i) result.covers[i] = CoverHits()[i] - before[i];
  if (resumes != nullptr) ReportResumes(*resumes, scenario, result);
  result.interruptions = onlooker.interruptions();
  const auto named = [&onlooker](std::string& text) { text = onlooker.names().In(text); };
  named(result.message);
  for (CheckTally& tally : result.checks) named(tally.message);
  if (options.timeline != nullptr) options.timeline->ForEachText(named);
  return result;
}

}  // namespace norn::scenarios
