#include "server/local/local_cluster.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "engine/command/usage_control.h"
#include "engine/config/path.h"
#include "engine/config/words.h"
#include "engine/fiber/spawn.h"
#include "net/services/elastic/elastic.h"
#include "net/services/elastic/provider/fleet_server.h"
#include "net/services/prometheus/metrics_server.h"
#include "server/env/container.h"

namespace norn::server::local {
namespace {

constexpr Duration kFirstServicePatience = Duration::Seconds(30);
constexpr Duration kFirstServicePoll = Duration::Millis(10);

uint32_t NodesOfShards(int64_t shards, const config::Options& options) {
  return static_cast<uint32_t>(shards * (1 + options.elastic_replicas));
}

// The controller has emptied the nodes that it releases. Their folders are deleted, so the parent looks for itself.
absl::Status CheckRelease(const cluster::Topology& view, uint32_t from, uint32_t to) {
  for (uint32_t number = from; number < to; ++number) {
    const std::string name = NodeName(number);
    for (const auto& [id, node] : view.nodes()) {
      if (node.told.human_name != name) continue;
      if (node.owns_slots()) return absl::FailedPreconditionError(name + " still owns slots");
      // A successor has no slots until it has taken back those that its shard was handing over.
      const cluster::ClusterNode* const owner = view.PrimaryOfShard(node.shard);
      const cluster::ClusterNode* const primary =
          owner != nullptr ? owner : view.Find(node.primary);
      if (primary != nullptr && primary->owns_slots() && primary->health != cluster::Health::kUp) {
        return absl::FailedPreconditionError(name + " may have the only copy of its shard");
      }
    }
  }
  return absl::OkStatus();
}

// The parent is the only process with metrics, so it stands in for the controller: the fields of its status get the names of its INFO.
std::string FiguresOfController(std::string_view status) {
  std::string lines;
  bool answers = false;
  while (!status.empty()) {
    const std::string_view line = status.substr(0, status.find("\r\n"));
    status.remove_prefix(std::min(line.size() + 2, status.size()));
    constexpr std::string_view kProviderError = "provider_error:";
    if (line.starts_with("controller:")) {
      answers = true;
    } else if (line.starts_with(kProviderError)) {
      lines += fmt::format("elastic_provider_failing:{:d}\r\n", line != kProviderError);
    } else {
      lines += fmt::format("elastic_{}\r\n", line);
    }
  }
  return lines + fmt::format("elastic_controller:{:d}\r\n", answers);
}

void WarnOfLimits(const config::Options& options, env::Logger& log) {
  const uint32_t nodes = NodesOfShards(options.elastic_shards.most, options);
  if (options.maxmemory == 0) {
    log.Warning("Without maxmemory each node counts on all memory of this machine");
  } else if (options.maxmemory > UsableMemoryBytes() / nodes) {
    log.Warning("maxmemory is for each node: {} nodes may take more than the {} MB of this machine",
                nodes, UsableMemoryBytes() >> 20);
  }
  if (options.save.empty() && !options.appendonly) {
    log.Warning("Without save points and appendonly the cluster is empty after a restart");
  }
}

}  // namespace

LocalCluster::LocalCluster(const config::Options& options)
    : log_(options.logfile.empty() ? "" : config::PathFrom(options.dir, options.logfile)),
      log_minimum_(LogMinimum(options)) {
  log_.SetStyle({options.log_format, options.log_timestamp_format});
  if (options.syslog_enabled) log_.OpenSyslog(options.syslog_ident, options.syslog_facility);
}

absl::StatusOr<std::unique_ptr<LocalCluster>> LocalCluster::Prepare(config::Config* config) {
  if (absl::Status fits = CheckParentOptions(config->options); !fits.ok()) return fits;
  std::unique_ptr<LocalCluster> cluster(new LocalCluster(config->options));
  absl::StatusOr<Folder> folder = Folder::Open(config->options, [&] {
    cluster->Log(env::LogLevel::kWarning,
                 "Waiting until the nodes of the last run have saved their data and ended. If one "
                 "stays, its log in dir says why.");
  });
  if (!folder.ok()) return folder.status();
  const config::Options& options = config->options;
  if (!options.cluster_enabled && !options.cluster_single_shard &&
      options.databases != config::Defaults().databases &&
      options.databases > options.cluster_databases) {
    config->remarks.push_back("databases has no effect in a cluster: set cluster-databases");
  }
  cluster->folder_ = *std::move(folder);
  if (absl::Status wired = cluster->Wire(config); !wired.ok()) return wired;
  return cluster;
}

absl::Status LocalCluster::Wire(config::Config* config) {
  if (absl::Status prepared = folder_->PrepareNode(0); !prepared.ok()) return prepared;
  absl::StatusOr<KeptPorts> own = KeepPortsOf(folder_->dir());
  absl::StatusOr<KeptPorts> first = KeepPortsOf(NodeFolder(folder_->dir(), 0));
  absl::StatusOr<KeptPort> provider = KeepPort(0);
  for (const absl::Status& status : {own.status(), first.status(), provider.status()}) {
    if (!status.ok()) return status;
  }
  own_ports_ = *std::move(own);
  provider_port_ = *std::move(provider);
  const Wiring wiring{.parent_bus_port = own_ports_.bus.number,
                      .first_bus_port = first->bus.number,
                      .provider_port = provider_port_.number,
                      .founded = folder_->IsFounded(),
                      .cpus = UsableCpus()};
  supervisor_ = std::make_unique<NodeSupervisor>(
      *folder_, *config, wiring, *std::move(first),
      [this](env::LogLevel level, std::string_view line) { Log(level, line); });
  *config = ParentConfig(std::move(*config), wiring, own_ports_.numbers());
  return absl::OkStatus();
}

// The supervisor outlives the Env and its log.
void LocalCluster::Log(env::LogLevel level, std::string_view line) {
  if (level < log_minimum_) return;
  const auto since_1970 = std::chrono::system_clock::now().time_since_epoch();
  log_.Write(level,
             WallTime{std::chrono::duration_cast<std::chrono::microseconds>(since_1970).count()},
             line);
}

void LocalCluster::AddHooks(net::NodeHost& host, net::ProcessHooks* hooks) {
  hooks->await_endpoint = [this, &env = host.node().env()] {
    while (!admits_clients_.load()) env.executor().Park(env.clock().Now() + kFirstServicePoll);
  };
  hooks->more_figures = [this, &host] { return Figures(host); };
}

std::string LocalCluster::Figures(net::NodeHost& host) const {
  const NodeSupervisor::Figures figures = supervisor_->figures();
  return fmt::format("local_nodes:{}\r\nlocal_nodes_running:{}\r\nlocal_node_restarts:{}\r\n{}",
                     figures.nodes, figures.running, figures.restarts,
                     FiguresOfController(host.service<net::elastic::Elastic>()->Status()));
}

absl::Status LocalCluster::Start(net::NodeHost& host) {
  env::Env& env = host.node().env();
  ExecutorState& state = host.node().state(0);
  const config::Options& options = state.options();
  WarnOfLimits(options, state.log);
  const uint32_t size =
      std::max(folder_->CountNodes(),
               folder_->IsFounded() ? 1 : NodesOfShards(options.elastic_shards.least, options));
  const auto resize = [this, &host, before = size](uint32_t wanted) mutable {
    if (wanted == 0) return absl::InvalidArgumentError("a cluster needs a node");
    if (wanted < before) host.node().usage()->Gather();  // what they have counted last
    absl::Status safe = CheckRelease(host.cluster()->view(), wanted, before);
    if (safe.ok()) supervisor_->Resize(before = wanted);
    return safe;
  };
  auto fleet = std::make_unique<net::elastic::FleetServer>(
      env, net::elastic::FleetServer::Setup{.secret = folder_->secret(),
                                            .name = std::string(kSetName),
                                            .size = size,
                                            .resize = resize,
                                            .zone_of = {}});
  if (absl::Status s = fleet->Start(options.elastic_provider_address); !s.ok()) return s;
  state.log.Notice("Starting {} nodes in {}", size, folder_->dir());
  supervisor_->Start(size);
  const Instant deadline = env.clock().Now() + kFirstServicePatience;
  const auto served = std::make_shared<bool>(false);
  // This fiber keeps the fleet server until the Env ends.
  SpawnFiber(env.executor(), [this, &env, &host, served, kept = std::move(fleet)] {
    while (!host.service<net::MetricsServer>()->IsReady())
      env.executor().Park(env.clock().Now() + kFirstServicePoll);
    *served = true;
    supervisor_->NoteFounded();
    for (;;) env.executor().Park(Instant::Never());
  });
  while (!*served && env.clock().Now() < deadline)
    env.executor().Park(env.clock().Now() + kFirstServicePoll);
  if (!*served) state.log.Warning("The cluster does not serve yet; the logs of its nodes say why");
  admits_clients_.store(true);
  return absl::OkStatus();
}

}  // namespace norn::server::local
