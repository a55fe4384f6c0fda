#include "scenarios/testbed/run/world_run.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "scenarios/testbed/checkers/error_judge.h"
#include "scenarios/testbed/nodes/logged_in.h"
#include "scenarios/testbed/nodes/tls_room.h"

namespace norn::scenarios {

WorldRun::WorldRun(const Scenario& scenario, const ServerFactory& factory,
                   const RunOptions& options)
    : scenario_(scenario),
      factory_(factory),
      options_(options),
      drawn_(Draw(scenario, options.seed)),
      world_(MakeWorld()) {
  result_.seed = options_.seed;
  result_.drawn = drawn_.Text();
  if (options_.trace) world_.trace().SetSink(options_.trace);
}

sim::WorldOptions WorldRun::MakeWorld() {
  sim::WorldOptions world = DrawWorld(scenario_, options_.seed);
  world.log_sink = [this](const sim::Node& node, env::LogLevel level, std::string_view line) {
    if (node.index().value < hosts_.size()) Hear(node.index().value, level, line);
    if (!options_.log) return;
    options_.log(
        fmt::format("{:.6f} {} {}", static_cast<double>(world_.now().ns) / 1e9, node.name(), line));
  };
  return world;
}

void WorldRun::EndNodes() {
  recorder_ = nullptr;
  for (const auto& node : world_.nodes()) {
    if (node->state() != sim::NodeState::kDown) world_.Stop(node.get());
  }
}

void WorldRun::Hear(size_t server, env::LogLevel level, std::string_view line) {
  hosts_[server]->Hear(level, line);
  if (recorder_ != nullptr) recorder_->Hear(server, line);
}

void WorldRun::AddServer(int64_t drift_ppm, const ServerOptions& options) {
  const size_t i = hosts_.size();
  sim::NodeOptions node;
  node.name = fmt::format("node{}", i);
  node.executors.executors = i == 0 ? drawn_.threads : drawn_.replica_threads[i - 1];
  node.executors.policy = drawn_.pct ? sim::SchedulePolicy::kPct : sim::SchedulePolicy::kRandom;
  // Frequent overtaking finds races within two steps; rare overtaking keeps the usual schedules.
  constexpr uint64_t kMeetings[] = {4, 16, 64, 256};
  node.executors.meetings_per_overtaking =
      kMeetings[world_.PrngOf("overtaking").Below(std::size(kMeetings))];
  node.clock.drift_ppm = drift_ppm;
  hosts_.push_back(std::make_unique<ServerHost>(world_, world_.AddNode(node), factory_, options));
}

std::vector<ServerHost*> WorldRun::Servers() const {
  std::vector<ServerHost*> servers;
  for (const auto& host : hosts_) servers.push_back(host.get());
  return servers;
}

void WorldRun::StartOnNode(const std::string& name, std::function<void(env::Env& env)> body) {
  sim::NodeOptions node;
  node.name = name;
  world_.Start(world_.AddNode(node), std::move(body));
}

std::function<void(env::Env&)> WorldRun::AsClient(std::function<void(env::Env&)> body) const {
  return InTls(SpeaksTls(), LoggedIn(drawn_.Option("requirepass"), std::move(body)));
}

bool WorldRun::AllSlotsTakeWrites() {
  own_slots_.resize(hosts_.size());
  size_t slots = 0;
  for (size_t i = 0; i < hosts_.size(); ++i) {
    if (!hosts_[i]->TakesWrites()) continue;
    const NodeView* const view = hosts_[i]->view();
    if (view == nullptr) return true;
    const std::pair version(hosts_[i]->deaths(), view->routes_version());
    if (own_slots_[i].version != version) own_slots_[i] = {version, view->self().slot_count};
    slots += own_slots_[i].count;
  }
  return slots >= kSlotCount;
}

void WorldRun::LookAtService(const ServerHost* primary) {
  if (world_.now() < service_at_) return;
  service_at_ = world_.now() + Duration::Millis(1);
  outage_.Look(primary != nullptr ? primary->TakesWrites() : AllSlotsTakeWrites(), world_.now().ns);
}

bool WorldRun::SpeaksTls() const {
  const std::pair<std::string, std::string> on("tls-cluster", "yes");
  return std::ranges::find(drawn_.options, on) != drawn_.options.end();
}

ServerHost* WorldRun::Failed() const {
  for (const auto& host : hosts_) {
    if (host->failed()) return host.get();
  }
  return nullptr;
}

// Says whether the story, its options or a fault so far can have given the server a cause. Drills know more: when a cause ends.
bool WorldRun::MayHaveCause(size_t server, std::string_view code) const {
  const auto has_option = [this](std::string_view part) {
    return std::ranges::any_of(drawn_.replica_options, [part](const auto& option) {
      return option.first.find(part) != std::string::npos;
    });
  };
  const sim::DiskCounters& disk = hosts_[server]->disk().counters();
  const ClusterSection& cluster = scenario_.cluster;
  if (code == "OOM")
    return has_option("maxmemory") || scenario_.HasFault(FaultKind::kMemoryPressure);
  if (code == "MISCONF") return disk.errors + disk.full + disk.slowed > 0;
  if (code == "NOREPLICAS") return has_option("-to-write") || has_option("-sync-replicas");
  if (code == "MASTERDOWN") return has_option("serve-stale-data");
  if (code == "NOPERM" || code == "NOAUTH" || code == "WRONGPASS") {
    return has_option("requirepass") || has_option("aclfile");
  }
  if (code == "BUSY") return scenario_.weights[static_cast<size_t>(Family::kScript)] > 0;
  if (code == "READONLY") return hosts_.size() > 1;
  if (code == "LOADING") return hosts_.size() > 1 || hosts_[server]->deaths() > 0;
  return cluster.enabled();  // when it may be down is for bounded_outage and none_refused to say
}

void WorldRun::JudgeRefusal(std::string_view address, std::string_view error,
                            CheckTallies& checks) const {
  const std::string_view code = ErrorCode(error);
  if (!IsRefusalCode(code)) return;
  for (size_t server = 0; server < hosts_.size(); ++server) {
    if (address.substr(0, address.rfind(':')) != hosts_[server]->node()->ip()) continue;
    ErrorJudge judge(At(checks, CheckId::kErrorsJustified));
    judge.SetCause(server, code, MayHaveCause(server, code));
    judge.Judge(server, error.substr(0, error.find('\r')), world_.now().ns);
  }
}

void WorldRun::InjectFailure(CheckTallies& checks) const {
  if (options_.injected_failure) At(checks, *options_.injected_failure).Fail("injected by a test");
}

void WorldRun::Fail(std::string check, std::string message) {
  if (!result_.passed()) return;
  result_.failed_check = std::move(check);
  result_.message = std::move(message);
}

void WorldRun::Summarise(const CheckTallies& checks) {
  result_.hash = world_.trace().hash();
  result_.events = world_.events();
  result_.virtual_s = static_cast<double>(world_.now().ns) / 1e9;
  for (const auto& host : hosts_) {
    result_.restarts += host->deaths();
    result_.release_changes += host->release_changes();
  }
  result_.outages_measured = outage_.began() ? 1 : 0;
  result_.outage_us = static_cast<uint64_t>(outage_.longest_ns() / 1000);
  for (size_t i = 0; scenario_.cluster.enabled() && !scenario_.drill.enabled() && i < hosts_.size();
       ++i) {
    result_.zones.push_back(drawn_.zones[drawn_.ZoneOf(i)]);
  }
  result_.checks = checks;
  if (faults_ != nullptr) result_.faults = faults_->counts();
  if (recorder_ != nullptr) recorder_->End(result_.failed_check, result_.message);
}

}  // namespace norn::scenarios
