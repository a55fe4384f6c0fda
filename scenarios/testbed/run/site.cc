#include "scenarios/testbed/run/site.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>

#include "engine/base/check.h"
#include "engine/base/key_slot.h"
#include "engine/fiber/spawn.h"
#include "engine/node/node.h"
#include "net/module/simulated_options.h"
#include "scenarios/testbed/checkers/cluster/observer.h"
#include "scenarios/testbed/clients/router.h"
#include "scenarios/testbed/nodes/norn_server.h"
#include "scenarios/testbed/run/run.h"
#include "scenarios/testbed/run/site_faults.h"
#include "scenarios/testbed/spec/check_choice.h"
#include "scenarios/testbed/spec/steps.h"
#include "scenarios/testbed/spec/workload_row.h"
#include "scenarios/testbed/trace/message_tap.h"

namespace norn::scenarios::workloads {
namespace {

constexpr Duration kStartWithin = Duration::Seconds(10);
// shutdown-timeout for replicas that lag, and as much again for a disk that fails.
constexpr Duration kEndWithin = Duration::Seconds(20);

// A node that returns loads its files, saves them aside, waits for its primary's snapshot, copies that, and rewrites its AOF.
Duration DataDelayMax(const NodeSection& node) {
  return Duration::Nanos(node.load_time_ns.high + 3 * node.save_time_ns.high +
                         node.full_sync_time_ns.high);
}

// At its end a fault restores the link as it found it, which would undo a change by the workload.
void EndFaults(Site& site) {
  if (HasFaults(site) && !site.run().faults()->quiet()) site.run().faults()->Heal();
}

}  // namespace

std::string AclTextOf(const Scenario& scenario) {
  const bool has_writer = scenario.clients.varied && HasSteps(scenario);
  return fmt::format("{}{}", kAclText, has_writer ? kWriterAclLine : "");
}

Site::Site(SiteSettings settings, Run& run, env::Env& env)
    : settings_(std::move(settings)),
      run_(run),
      scenario_(run.scenario()),
      world_(run.world()),
      env_(env),
      checks_(run.tallies()),
      errors_(At(checks_, CheckId::kErrorsJustified)),
      prng_(world_.PrngOf("drill")),
      present_(run.observer().seen().size(), true) {
  const bool counts_steps = std::ranges::any_of(scenario_.drill.steps, [](const std::string& line) {
    const absl::StatusOr<ScriptStep> step = ParseStep(line);
    return step.ok() && step->at_protocol_step;
  });
  if (!counts_steps && !FindExclusiveWorkload(scenario_.drill.kind)->strikes_itself) return;
  messages_ = std::make_unique<MessageTap>(nodes());
  world_.fabric().AddTap(*messages_);
}

Site::~Site() = default;

std::vector<size_t> Site::PresentNodes() const {
  std::vector<size_t> present;
  for (size_t node = 0; node < nodes(); ++node) {
    if (is_present(node)) present.push_back(node);
  }
  return present;
}

size_t Site::DrawNode() {
  const std::vector<size_t> present = PresentNodes();
  return present.empty() ? 0 : present[prng_.Below(present.size())];
}

std::string Site::Option(std::string_view name, std::string_view otherwise) const {
  for (const auto& option : settings_.options) {
    if (option.first == name) return option.second;
  }
  return std::string(otherwise);
}

std::string Site::AddressOf(size_t node) const {
  return fmt::format("{}:{}", host(node).node()->ip(), kServerPort);
}

RouterSettings Site::RouterSettingsWith(Duration timeout, ConnectionStates fixed) {
  return {.nodes = {},
          .timeout = timeout,
          .patience = timeout * 4,
          .draw_node = [this] { return AddressOf(DrawNode()); },
          .login = settings_.users ? Words{"AUTH", "admin", "admin-password"} : Words(),
          .profile = DrawProfile(fixed)};
}

ConnectionProfile Site::DrawProfile(ConnectionStates fixed) {
  if (!settings_.users) fixed |= connection::kUser;
  return {scenario_, fixed, prng_};
}

std::string Site::TagOf(size_t shard) const {
  if (!is_cluster()) return "{t}";
  const cluster::SlotRange slots = settings_.layout.SlotsOf(shard);
  for (int i = 0;; ++i) {
    std::string tag = fmt::format("{{t{}}}", i);
    const uint16_t slot = KeySlot(tag).value;
    if (slot >= slots.first.value && slot <= slots.last.value) return tag;
  }
}

// ---- time ----

void Site::Sleep(Duration span) {
  const Instant until = Now() + span;
  while (Now() < until) env_.executor().Park(until);
}

void Site::Together(size_t count, const std::function<void(size_t)>& body) {
  env::Executor& executor = env_.executor();
  const env::FiberId self = executor.Self();
  size_t running = count;
  for (size_t i = 0; i < count; ++i) {
    SpawnFiber(executor, [&, i] {
      body(i);
      if (--running == 0) executor.Wake(self);
    });
  }
  while (running > 0) executor.Park(Instant::Never());
}

void Site::Await(CheckId check, Duration within, const std::function<std::string()>& obstacle) {
  const Instant deadline = Now() + within + FaultDelayMax(*this) + DataDelayMax(scenario_.node);
  Duration pause = Duration::Micros(200);
  for (std::string why = obstacle(); !why.empty(); why = obstacle()) {
    if (Now() >= deadline) Abort(check, fmt::format("after {} s: {}", within.seconds(), why));
    Sleep(pause);
    pause = std::min(pause * 2, Duration::Millis(200));
  }
  ++At(checks_, check).examined;
}

bool Site::AwaitStep(Instant deadline, const std::function<bool()>& has_come) {
  StepWaiter waiter{has_come, env_.executor().Self()};
  step_waiters_.push_back(&waiter);
  while (!waiter.came && Now() < deadline) env_.executor().Park(deadline);
  std::erase(step_waiters_, &waiter);
  return waiter.came;
}

void Site::Look() {
  for (StepWaiter* const waiter : step_waiters_) {
    if (waiter->came || !waiter->has_come()) continue;
    waiter->came = true;
    PostCall(env_.executor(), 0, [this] {
      for (const StepWaiter* const still : step_waiters_) {
        if (still->came) env_.executor().Wake(still->fiber);
      }
    });
  }
}

// ---- machines ----

void Site::Outside(const std::function<void()>& call) {
  bool done = false;
  world_.After(Duration(), [&] {
    call();
    done = true;
  });
  while (!done) Sleep(Duration::Micros(1));
}

void Site::Kill(size_t node) {
  Outside([&] {
    if (MayReload(*this, node) && host(node).node()->state() == sim::NodeState::kDown) return;
    host(node).Crash({.host_alive = true, .unsynced = sim::UnsyncedFate::kAll});
  });
}

void Site::CutPower(size_t node) {
  Outside([&] { host(node).Crash({.host_alive = true, .unsynced = sim::UnsyncedFate::kNone}); });
}

bool Site::Terminate(size_t node) {
  const auto ended = std::make_shared<std::optional<bool>>();
  Outside([&] { host(node).Stop([ended](bool done) { *ended = done; }); });
  Await(CheckId::kConnection, kEndWithin, [&] {
    if (ended->has_value()) return std::string();
    return fmt::format("node{} neither ends nor refuses to: {}", node, host(node).LastWords());
  });
  return **ended;
}

void Site::Start(size_t node) {
  Outside([&] {
    if (!MayReload(*this, node) || host(node).node()->state() == sim::NodeState::kDown)
      host(node).Start();
  });
  Await(CheckId::kConnection, kStartWithin,
        [&] { return host(node).serving() ? "" : fmt::format("node{} does not start", node); });
}

ServerHost& Site::StartSpareServer(const ServerOptions& options) {
  static const ServerFactory kFactory = NornServerFactory();
  ServerHost* spare = nullptr;
  Outside([&] {
    sim::Node* const machine =
        world_.AddNode({.name = fmt::format("spare{}", spare_hosts_.size())});
    spare_hosts_.push_back(std::make_unique<ServerHost>(world_, machine, kFactory, options));
    spare = spare_hosts_.back().get();
    spare->Start();
  });
  Await(CheckId::kConnection, kStartWithin,
        [spare] { return spare->serving() ? "" : "a spare server does not start"; });
  return *spare;
}

ServerHost& Site::StartClone(size_t node) {
  if (!clone_factory_) clone_factory_.emplace(host(node).factory()).onlooker = nullptr;
  ServerHost* clone = nullptr;
  Outside([&] {
    sim::NodeOptions options{.name = fmt::format("clone{}", spare_hosts_.size())};
    options.executors.executors = host(node).node()->executors().Count();
    sim::Node* const machine = world_.AddNode(options);
    machine->sim_disk().CopyFrom(host(node).disk());
    spare_hosts_.push_back(
        std::make_unique<ServerHost>(world_, machine, *clone_factory_, host(node).options()));
    clone = spare_hosts_.back().get();
    clone->Start();
  });
  return *clone;
}

void Site::WriteFile(size_t node, const std::string& path, const std::string& text) {
  const auto written = std::make_shared<bool>(false);
  env::Env& there = host(node).node()->env();
  Outside([&] {
    PostCall(there.executor(), 0, [&there, written, path, text] {
      SpawnFiber(there.executor(), [&there, written, path, text] {
        CHECK(there.disk().Replace(path, text).ok());
        *written = true;
      });
    });
  });
  while (!*written) Sleep(Duration::Millis(1));
}

Site::ToolRun Site::CheckFiles(size_t node, const std::string& path, bool repair, Duration within) {
  ToolRun run;
  std::unique_ptr<Node> process;
  const auto tool = [&](env::Env& env) {
    config::Config config;
    CHECK(net::SetSimulatedDefaults(config.options).ok());
    net::SettleSimulated(env, config.options);
    process = std::make_unique<Node>(env, config, HostFacts{});
    FileCheck check(process->states(), [&](const std::string& line) { run.told.push_back(line); });
    run.result = check.Run(path, repair);
  };
  Outside([&] { world_.Start(host(node).node(), tool); });
  const Instant deadline = Now() + within;
  while (!run.result && Now() < deadline) Sleep(Duration::Micros(200));
  CutPower(node);
  Outside([&] { process = nullptr; });
  return run;
}

void Site::Block(size_t from, size_t to, bool blocked) {
  Outside([&] {
    EndFaults(*this);
    world_.fabric().SetBlocked(host(from).node()->index(), host(to).node()->index(), blocked);
  });
}

sim::LinkOptions Site::ChangeLink(size_t from, size_t to,
                                  const std::function<void(sim::LinkOptions&)>& change) {
  const sim::NodeIndex sender = host(from).node()->index();
  const sim::NodeIndex receiver = host(to).node()->index();
  sim::LinkOptions before;
  Outside([&] {
    EndFaults(*this);
    sim::LinkOptions options = before = world_.fabric().GetLink(sender, receiver);
    change(options);
    world_.fabric().SetLink(sender, receiver, options);
  });
  return before;
}

void Site::SetDiskFull(size_t node, bool full) {
  Outside([&] { host(node).disk().SetCapacity(full ? 0 : sim::SimDisk::kUnlimited); });
}

void Site::SetMayFail(size_t node, bool may_fail) {
  if (may_fail) {
    may_fail_.insert(node);
  } else {
    may_fail_.erase(node);
  }
}

// ---- verdicts ----

void Site::JudgeError(size_t node, std::string_view error) {
  errors_.Judge(node, error, world_.now().ns);
  StopIfFailed(CheckId::kErrorsJustified);
}

void Site::Judge(CheckId check, const std::string& wrong) {
  CheckTally& tally = At(checks_, check);
  ++tally.examined;
  if (wrong.empty()) return;
  tally.Fail(fmt::format("at {:.6f} s {}", static_cast<double>(world_.now().ns) / 1e9, wrong));
  StopIfFailed(check);
}

void Site::Abort(CheckId check, const std::string& why) {
  Judge(check, why);
  Stop();
}

void Site::StopIfFailed(CheckId check) {
  if (At(checks_, check).failures == 0) return;
  if (IsEnforced(check, scenario_)) Stop();
}

void Site::Stop() {
  stopped_ = true;
  for (;;) env_.executor().Park(Instant::Never());
}

}  // namespace norn::scenarios::workloads
