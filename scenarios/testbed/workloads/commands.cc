// The workload `commands`: clients send the families of `[workload]` to one server. A server with files is read back after each death.

#include <fmt/format.h>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>
#include "scenarios/testbed/checkers/standalone/audit.h"
#include "scenarios/testbed/checkers/standalone/final_reading.h"
#include "scenarios/testbed/run/run.h"

namespace norn::scenarios {
namespace {

// For what is still in buffers when the last client has gone.
constexpr Duration kDrain = Duration::Seconds(2);
constexpr Duration kFinalMax = Duration::Seconds(60);
// What a supervisor waits before it starts a process again that ended by itself.
constexpr Duration kRestartPause = Duration::Millis(200);

// Last words that help: the file, or what the device said.
bool GivesReason(std::string_view words) {
  constexpr std::string_view kReasons[] = {".aof", ".rdb", "manifest", "Input/output error",
                                           "No space left on device"};
  return std::any_of(std::begin(kReasons), std::end(kReasons), [words](std::string_view reason) {
    return words.find(reason) != std::string_view::npos;
  });
}

class CommandsWorkload final : public Workload {
 public:
  explicit CommandsWorkload(Run& run) : run_(run), record_(run.commands()) {
    record_.history.lone_client = run.drawn().clients <= 1;
    record_.on_error = std::bind_front(&Run::CheckRefusal, &run);
  }

  void Setup() override {
    stop_at_ = run_.world().now() + Duration::Nanos(run_.scenario().duration_ns);
    for (size_t i = 0; i < run_.drawn().clients; ++i) {
      sim::Node* const machine = AddClient(i);
      const SimClient* const client = sim_clients_.back().get();
      run_.fault_targets().clients.push_back({machine, [client] { return client->pipelines(); },
                                              [client] { return client->connections_lost(); },
                                              [client] { return client->waiting(); }});
    }
  }

  void Start() override {
    for (size_t i = 0; i < run_.drawn().clients; ++i) {
      run_.world().Start(client_nodes_[i],
                         run_.AsClient(std::bind_front(&SimClient::Run, sim_clients_[i].get())));
    }
    AddAuditor();
  }

  void Drain() override {
    run_.RunUntil([this] { return AllDone(); },
                  run_.world().now() + run_.drawn().timeout * 3 + kNodeStartMax);
    if (!refused_ && !primary().serving())
      run_.Fail("start", "the node did not come back: " + primary().LastWords());
  }

  void Check() override {
    if (audit_ != nullptr && !ReadBackOnceMore()) return;
    for (size_t i = 0; i < run_.drawn().clients; ++i) {
      if (!sim_clients_[i]->done()) return run_.Fail("finish", fmt::format("client {} hangs", i));
    }
    if (run_.scenario().Checks("model_equality")) ReadAll();
  }

  void OnNodeStopped(size_t node, bool in_order) override {
    record_.history.crashes.push_back({run_.world().now().ns});
    if (audit_ != nullptr && node == 0) audit_->NoteDeath(in_order);
  }

  // A broken disk may end a process or prevent its start, but the reason must name a file.
  bool HandleFailure(size_t node) override {
    if (run_.faults() == nullptr || !run_.scenario().Checks("start_or_reason")) return false;
    ServerHost& host = *run_.hosts()[node];
    CheckTally& tally = At(run_.tallies(), CheckId::kStartOrReason);
    const std::string words = host.LastWords();
    const bool passing = run_.healed_at() == Instant::Never() && DiskFails();
    if (!host.MayRefuse() && !passing)
      tally.Fail("the node ended on a disk without damage: " + words);
    if (!GivesReason(words)) tally.Fail("the node ended without a reason that helps: " + words);
    host.Bury();
    OnNodeStopped(node, false);
    ++refusals_;
    refused_ = !passing || tally.failures > 0;
    if (refused_) {
      run_.Abandon();
    } else {
      run_.world().After(kRestartPause, [this, node] { run_.Restart(node); });
    }
    return true;
  }

  void Report(RunResult& result) override {
    result.commands = record_.commands;
    result.operations = record_.operations;
    result.operations_unknown = record_.operations_unknown;
    result.connections = record_.connections;
    result.connections_lost = record_.connections_lost;
    result.exec_done = record_.exec_done;
    result.exec_refused = record_.exec_refused;
    result.writes_survived = record_.ledger.survived();
    result.writes_lost = record_.ledger.lost();
    result.disk = run_.hosts()[0]->disk().counters();
    result.search_steps = record_.search_steps;
    result.refusals = refusals_;
  }

 private:
  ServerHost& primary() const { return *run_.hosts()[run_.services().primary()]; }

  sim::Node* AddClient(size_t index) {
    SimClientSettings settings;
    settings.index = static_cast<uint32_t>(index);
    settings.server = fmt::format("{}:{}", run_.hosts()[0]->node()->ip(), kServerPort);
    settings.think_time_ns = run_.scenario().clients.think_time_ns;
    settings.pipeline = run_.scenario().clients.pipeline;
    settings.timeout = run_.drawn().timeout;
    settings.resp3_percent = run_.scenario().clients.resp3_percent;
    settings.stop_at = stop_at_;
    settings.keep_history = KeepsHistory();
    settings.ignores_gate = index == run_.drawn().clients;
    if (index != run_.drawn().clients) {
      // The models expect a replica to answer reads.
      using namespace connection;
      Prng prng = run_.world().PrngOf(fmt::format("profile of client {}", index));
      settings.profile = {run_.scenario(), kRedirect | kSubscription | kUser, prng};
    }
    WorkloadSettings workload;
    workload.client = settings.index;
    workload.universe = run_.drawn().universe;
    workload.value_bytes = run_.scenario().clients.value_bytes;
    workload.without = run_.scenario().UndrawnForms();
    std::copy(std::begin(run_.scenario().weights), std::end(run_.scenario().weights),
              workload.weights);
    if (index == run_.drawn().clients)
      workload.weights[0] = 1;  // the final reader: asks nothing of its own
    sim_clients_.push_back(std::make_unique<SimClient>(settings, workload, run_.world(), record_));
    sim::NodeOptions node;
    node.name = fmt::format("client{}", index);
    client_nodes_.push_back(run_.world().AddNode(node));
    return client_nodes_.back();
  }

  bool KeepsHistory() const { return run_.scenario().Checks("linearizability"); }

  int64_t RotTailBytes() const {
    const Scenario& scenario = run_.scenario();
    if (!scenario.HasFault(FaultKind::kBitRot)) return 0;
    if (!scenario.plan) return scenario.faults[static_cast<size_t>(FaultKind::kBitRot)].amount.high;
    int64_t bytes = 1;
    for (const faults::PlannedFault& fault : *scenario.plan) {
      if (fault.kind == FaultKind::kBitRot) bytes = std::max(bytes, fault.amount);
    }
    return bytes;
  }

  void AddAuditor() {
    if (!run_.scenario().Checks("durable_prefix")) return;
    const bool slow = run_.scenario().HasFault(FaultKind::kSlowDisk);
    sim::Node* const node = AddClient(run_.drawn().clients);
    DurabilityPromise promise = DurabilityPromise::Of(run_.drawn().options, slow);
    promise.rot_tail_bytes = RotTailBytes();
    audit_ = std::make_unique<Audit>(promise, *run_.hosts()[0], *sim_clients_.back(),
                                     run_.drawn().universe.databases, record_);
    run_.world().Start(node, run_.AsClient([this](env::Env& env) { audit_->Run(env); }));
  }

  // Faults that pass, after which the same files can be read again.
  bool DiskFails() const {
    for (const FaultKind kind :
         {FaultKind::kIoError, FaultKind::kFailingSync, FaultKind::kDiskFull}) {
      if (run_.faults()->counts()[static_cast<size_t>(kind)].armed > 0) return true;
    }
    return false;
  }

  bool AllDone() const {
    if (!primary().serving() || (audit_ != nullptr && !audit_->settled())) return false;
    const auto end = sim_clients_.begin() + static_cast<ptrdiff_t>(run_.drawn().clients);
    return std::all_of(sim_clients_.begin(), end,
                       [](const auto& client) { return client->done(); });
  }

  // Every run ends with the death of the process, so that every run has a reading.
  bool ReadBackOnceMore() {
    run_.hosts()[0]->Crash({.host_alive = true, .unsynced = sim::UnsyncedFate::kAll});
    audit_->NoteDeath();
    run_.Restart(0);
    if (run_.RunUntil([this] { return audit_->settled(); }, run_.world().now() + kFinalMax))
      return true;
    if (run_.passed() && !refused_)
      run_.Fail("start", "not read back: " + run_.hosts()[0]->LastWords());
    return false;
  }

  void ReadAll() {
    run_.RunUntil([] { return false; }, run_.world().now() + kDrain);
    sim::Node* host = AddClient(run_.drawn().clients);
    FinalReading reading(*sim_clients_.back(), run_.drawn().universe, run_.tallies());
    run_.world().Start(host, run_.AsClient([&reading](env::Env& env) { reading.Run(env); }));
    if (!run_.RunUntil([&reading] { return reading.done(); }, run_.world().now() + kFinalMax)) {
      run_.Fail("finish", "the final reading hangs");
      run_.world().Stop(host);
    }
  }

  Run& run_;
  RunRecord& record_;
  Instant stop_at_;
  std::vector<std::unique_ptr<SimClient>> sim_clients_;
  std::vector<sim::Node*> client_nodes_;  // of sim_clients_
  std::unique_ptr<Audit> audit_;
  uint64_t refusals_ = 0;
  bool refused_ = false;  // the node does not come back, and need not
};

}  // namespace

std::unique_ptr<Workload> MakeCommandsWorkload(Run& run) {
  return std::make_unique<CommandsWorkload>(run);
}

}  // namespace norn::scenarios
