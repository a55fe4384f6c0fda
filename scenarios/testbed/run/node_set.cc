#include "scenarios/testbed/run/node_set.h"

#include <fmt/format.h>
#include <algorithm>
#include <array>
#include <optional>
#include <string_view>
#include "engine/base/check.h"
#include "scenarios/testbed/nodes/data_delays.h"
#include "scenarios/testbed/run/site.h"

namespace norn::scenarios {
namespace {

std::string StateOfHost(const ServerHost& host) {
  const sim::NodeState state = host.node()->state();
  if (state == sim::NodeState::kDown) return "down";
  if (!host.serving()) return "starting";
  std::string text = state == sim::NodeState::kPaused ? "paused, " : "";
  if (const NodeView* const view = host.view()) {
    const cluster::ClusterNode& self = view->self();
    text += self.is_primary() ? fmt::format("primary of {} slots", self.slot_count)
                              : fmt::format("replica of {}", self.primary.view());
    text += fmt::format(", term {}, offset {}, {}", self.history.reign, host.data().offset,
                        self.history.has_data ? "" : "no data, ");
  } else if (const std::optional<StreamState> stream = host.server()->stream_state()) {
    text +=
        fmt::format("{}, offset {}, ", stream->following ? "replica" : "primary", stream->offset);
  }
  return text + (host.TakesWrites() ? "takes writes" : "takes no writes");
}

}  // namespace

void AddRoleOptions(LayoutRole role, ServerOptions& options) {
  if (role == LayoutRole::kNoFailover) options.emplace_back("cluster-replica-no-failover", "yes");
  if (role == LayoutRole::kWitness) options.emplace_back("cluster-witness", "yes");
  if (role == LayoutRole::kEndpoint) options.emplace_back("endpoint-only", "yes");
}

void NodeSet::Create(const Scenario& scenario, const Drawn& drawn, const ServerFactory& factory) {
  CHECK(world_.nodes().empty());
  has_users_ = scenario.drill.kind == "users" ||
               world_.PrngOf("users").Between(0, 99) < scenario.drill.users_percent;
  const size_t nodes = drawn.replicas + 1;
  Prng prng = world_.PrngOf("old nodes");
  const auto old = static_cast<size_t>(scenario.cluster.old_nodes.Draw(prng));
  while (!scenario.drill.enabled() && old_bus_nodes_.size() < std::min(old, nodes)) {
    old_bus_nodes_.insert(static_cast<NodeNumber>(prng.Below(nodes)));
  }
  for (size_t node = 0; node < nodes; ++node) {
    hosts_.push_back(&owned_.emplace_back(world_, AddMachine(node, scenario, drawn), factory,
                                          OptionsOf(node, scenario, drawn)));
    hosts_.back()->delays().SetTimes({.load_ns = scenario.node.load_time_ns,
                                      .save_ns = scenario.node.save_time_ns,
                                      .full_sync_ns = scenario.node.full_sync_time_ns});
  }
  if (scenario.drill.enabled() || scenario.cluster.seed_config) PrepareFiles(scenario, drawn);
}

sim::Node* NodeSet::AddMachine(size_t node, const Scenario& scenario, const Drawn& drawn) {
  sim::NodeOptions machine{.name = fmt::format("node{}", node)};
  machine.executors.executors = node == 0 ? drawn.threads : drawn.replica_threads[node - 1];
  machine.executors.policy = drawn.pct ? sim::SchedulePolicy::kPct : sim::SchedulePolicy::kRandom;
  machine.executors.spins = scenario.node.spins;
  // Frequent overtaking finds races within two steps; rare overtaking keeps the usual schedules.
  constexpr std::array<uint64_t, 4> kMeetings = {4, 16, 64, 256};
  machine.executors.meetings_per_overtaking =
      kMeetings[world_.PrngOf("overtaking").Below(kMeetings.size())];
  machine.clock.drift_ppm = drawn.shards > 0 && node % 2 == 1 ? -drawn.drift_ppm : drawn.drift_ppm;
  return world_.AddNode(machine);
}

// The data nodes come first, then the proxies, then the nodes of a fleet's other cluster.
ServerOptions NodeSet::OptionsOf(size_t node, const Scenario& scenario, const Drawn& drawn) const {
  const auto has = [&drawn](std::string_view name) { return !drawn.Option(name).empty(); };
  const bool cluster = drawn.shards > 0;
  ServerOptions options = node == 0 || cluster ? drawn.options : drawn.replica_options;
  if (cluster) {
    options.emplace_back("cluster-enabled", "yes");
    if (drawn.sets_node_timeout)
      options.emplace_back("cluster-node-timeout", std::to_string(drawn.node_timeout.millis()));
  } else if (node > 0) {
    options.emplace_back("replicaof", fmt::format("{} {}", hosts_[0]->node()->ip(), kServerPort));
  }
  if (old_bus_nodes_.contains(static_cast<NodeNumber>(node)))
    options.emplace_back("cluster-old-bus", "yes");
  if (node < drawn.places.size()) {
    const LayoutRole role = LayoutEntries(scenario.cluster.layout, drawn.shards)[node].role;
    AddRoleOptions(role, options);
    if (role == LayoutRole::kEndpoint && !has("endpoint-port"))
      options.emplace_back("endpoint-port", workloads::kProxyPort);
  }
  const size_t data_nodes =
      std::max(drawn.layout().nodes(), static_cast<size_t>(scenario.fleet.machines));
  if (cluster && node >= data_nodes &&
      node + static_cast<size_t>(scenario.fleet.neighbours) <= drawn.replicas) {
    options.emplace_back("endpoint-only", "yes");
    // Such a proxy is of this release, whatever the other nodes run.
    if (!has("endpoint-port")) {
      options.emplace_back(kReleaseOption, kThisRelease);
      options.emplace_back("endpoint-port", workloads::kProxyPort);
    }
  }
  if (has_users_) {
    // Without a secret, only a user with all rights may speak for others, or hold their writes for a mark.
    const bool needs_links =
        has("endpoint-port") || scenario.drill.proxies.high > 0 || has("archive-url");
    const std::string user = needs_links && !has("cluster-secret") ? "admin" : "link";
    options.emplace_back("aclfile", workloads::kAclFile);
    options.emplace_back("primaryuser", user);
    options.emplace_back("primaryauth", user + "-password");
  }
  // The manual's step for going back to a release that cannot log in with a password.
  const bool goes_back = scenario.upgrade.back_percent > 0 ||
                         drawn.Option(kReleaseOption).find(' ') != std::string::npos;
  if (goes_back && (has_users_ || has("requirepass")) && !has("cluster-secret"))
    options.emplace_back("cluster-secret-required", "no");
  return options;
}

void NodeSet::PrepareFiles(const Scenario& scenario, const Drawn& drawn) {
  std::vector<std::string> ips;
  ips.reserve(hosts_.size());
  for (const ServerHost* const host : hosts_) ips.push_back(host->node()->ip());
  const bool mixed = !scenario.drill.enabled() &&
                     (scenario.upgrade.enabled() || !drawn.Option(kReleaseOption).empty());
  const ClusterLayout layout = drawn.layout();
  const SeededConfig config(layout, ips, old_bus_nodes_, world_.PrngOf("cluster names"),
                            drawn.SpeaksTls(),
                            mixed ? cluster::kOldestNornLevel : cluster::kNornLevel);
  for (NodeNumber node = 0; node < hosts_.size(); ++node) {
    const bool is_new = node >= layout.nodes() || scenario.fleet.founds;
    const std::string nodes_conf = is_new ? "" : cluster::NodesFileText(config.FileOf(node));
    hosts_[node]->PrepareWith([this, nodes_conf, path = hosts_[node]->NodesFilePath(),
                               users = workloads::AclTextOf(scenario)](env::Env& env) {
      if (has_users_) CHECK(env.disk().Replace(workloads::kAclFile, users).ok());
      if (nodes_conf.empty()) return;
      CHECK(cluster::SaveNodesFile(env.disk(), {path, "nodes.conf.tmp"}, nodes_conf).ok());
    });
  }
}

std::string NodeSet::DrawnText() const {
  if (!old_bus_nodes_.empty()) return fmt::format(" old_nodes={}", old_bus_nodes_.size());
  return has_users_ ? " users" : "";
}

bool NodeSet::AllSlotsTakeWrites() {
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

std::string NodeSet::StateText() const {
  std::string text;
  for (const ServerHost* const host : hosts_) {
    if (host->node()->incarnation() == 0) continue;
    text += fmt::format("{}: {}", host->node()->name(), StateOfHost(*host));
    const std::string warnings = host->LastWords();
    const size_t last = warnings.rfind("\n  ");
    const std::string warning = warnings.substr(last == std::string::npos ? 0 : last + 3);
    // Every node without TLS starts with that one.
    if (!warning.empty() && !warning.starts_with("The cluster bus (port"))
      text += "; last warning: " + warning;
    text += '\n';
  }
  return text;
}

}  // namespace norn::scenarios
