#include "scenarios/testbed/workloads/standby/regions.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "engine/base/check.h"
#include "engine/replication/handshake.h"
#include "scenarios/testbed/operations/steps/data_files.h"
#include "scenarios/testbed/operations/steps/protocol_steps.h"

namespace norn::scenarios::workloads {
namespace {

constexpr uint16_t kFirstBalancerPort = 7000;
constexpr Duration kRegionWritePause = Duration::Millis(40);
constexpr Duration kRegionWriteTimeout = Duration::Millis(300);
constexpr Duration kRegionCheckPause = Duration::Millis(10);
constexpr Duration kRegionOrderTimeout = Duration::Seconds(12);
// A node that the sweep kills for good returns after this long, since a switchover needs every replica.
constexpr Duration kStrikeMax = Duration::Seconds(3);
// About as many protocol steps as an operation has.
constexpr int64_t kDrawnStepMax = 90;

// A scenario cannot set the option to 1, since its nodes begin outside a cluster. The sweep, which names a step, draws nothing.
bool DrawSynchrony(Site& site) {
  if (site.Option("target-sync-replicas", "") == "0") return false;
  return !site.scenario().drill.steps.empty() || !site.prng().OneIn(3);
}

}  // namespace

ServerOptions OptionsOfRegion() {
  return {{"cluster-enabled", "yes"},
          {"cluster-single-shard", "yes"},
          {"cluster-node-timeout", "500"},
          {"endpoint-port", std::string(kRegionEndpointPort)},
          {"repl-diskless-sync-delay", "0"}};
}

Regions::Regions(Site& site) : site_(site), is_synchronous_(DrawSynchrony(site)) {
  for (size_t node = 0; node < site.nodes(); ++node) site.Kill(node);
  for (const size_t region : {0U, 1U}) {
    FormShard(region);
    addresses_[region] = std::make_unique<Balancer>(
        site, static_cast<uint16_t>(kFirstBalancerPort + region), EndpointsOf(region));
  }
  site.Together(2 * kNodes, [&site](size_t node) { site.Start(node); });
  OrderStandby(/*force=*/false);
}

void Regions::FormShard(size_t region) {
  std::vector<std::string> ips;
  for (const size_t node : NodesOf(region)) ips.push_back(site_.host(node).node()->ip());
  const SeededConfig config({.shards = 1, .replicas = kNodes - 1}, ips, {},
                            Prng(site_.prng().Next()));
  for (const size_t node : NodesOf(region)) {
    ServerHost& host = site_.host(node);
    for (const auto& [name, value] : OptionsOfRegion()) host.SetOption(name, value);
    host.SetOption("replicaof", "");
    host.SetOption("target-sync-replicas", is_synchronous_ ? "1" : "0");
    host.SetOption("cluster-secret", fmt::format("the secret of region number {}", region));
    const auto rank = static_cast<NodeNumber>(node % kNodes);
    host.PrepareWith([text = cluster::NodesFileText(config.FileOf(rank))](env::Env& env) {
      PutDataFiles(env, {});
      CHECK(env.disk().Replace("nodes.conf", text).ok());
    });
  }
}

void Regions::Run(const std::function<void()>& workload) {
  site_.Together(4, [&](size_t i) {
    if (i < 2) return KeepWriting(i);
    if (i == 2) return KeepChecking();
    AwaitEqual(/*may_block=*/false);
    workload();
    is_over_ = true;
  });
}

// ---- nodes ----

std::array<size_t, Regions::kNodes> Regions::NodesOf(size_t region) {
  return {region * kNodes, region * kNodes + 1, region * kNodes + 2};
}

Balancer::Targets Regions::EndpointsOf(size_t region) const {
  std::vector<const ServerHost*> hosts;
  for (const size_t node : NodesOf(region)) hosts.push_back(&site_.host(node));
  return Balancer::EndpointsOf(std::move(hosts), std::string(kRegionEndpointPort));
}

std::optional<size_t> Regions::PrimaryOf(size_t region) const {
  std::optional<size_t> primary;
  for (const size_t node : NodesOf(region)) {
    const NodeView* const view = site_.host(node).view();
    if (view == nullptr || !view->self().owns_slots()) continue;
    if (site_.host(node).node()->state() != sim::NodeState::kRunning) continue;
    if (!primary || view->self().config_epoch > site_.host(*primary).view()->self().config_epoch)
      primary = node;
  }
  return primary;
}

size_t Regions::AwaitPrimary(size_t region) {
  site_.Await(CheckId::kCopiesEqual, kRegionsHealWithin, [&] {
    return PrimaryOf(region) ? "" : fmt::format("unhealed: region {} has no primary", region);
  });
  return PrimaryOf(region).value();
}

bool Regions::TakesWrites(size_t region) const {
  return std::ranges::any_of(NodesOf(region), [this](size_t node) {
    return site_.host(node).TakesWrites() && site_.host(node).view()->self().owns_slots();
  });
}

std::string Regions::Info(size_t node, std::string_view field) {
  return Caller(site_, kRegionWriteTimeout).Info(node, "replication", field);
}

std::string Regions::StandbyState(size_t region) {
  const std::optional<size_t> primary = PrimaryOf(region);
  return primary ? Info(*primary, "standby_state") : "";
}

// ---- orders ----

std::string Regions::Order(size_t region, const Words& command) {
  const Instant deadline = site_.Now() + kRegionOrderTimeout;
  const std::vector<std::string> endpoints = EndpointsOf(region)();
  if (endpoints.empty()) return "";
  auto stream =
      site_.env().network().Connect(endpoints[site_.prng().Below(endpoints.size())], deadline);
  if (!stream.ok()) return "";
  net::RespClient client(*std::move(stream));
  const std::optional<Reply> reply =
      client.Send(RespCommand(command), deadline) ? client.Read(deadline) : std::nullopt;
  site_.CountCommand();
  if (!reply) return "";
  return (reply->IsError() ? "-" : "") + reply->text;
}

Words Regions::AddressArgs(size_t region) { return {address(region).ip(), address(region).port()}; }

void Regions::OrderStandby(bool force) {
  const Words to = AddressArgs(source());
  const Words command = Args("REPLICAOF {} {}{}", to[0], to[1], force ? " FORCE" : "");
  site_.Await(CheckId::kRepliesTrue, kRegionsHealWithin, [&] {
    const std::string reply = Order(standby(), command);
    return reply.starts_with("OK") ? "" : fmt::format("refused: {}: {}", Shown(command), reply);
  });
}

// ---- the client and the checks ----

bool Regions::Has(size_t node, const std::string& key) const {
  return site_.host(node).Peek(0, key).value_or(KeyState()).digest != 0;
}

void Regions::KeepWriting(size_t region) {
  Caller caller(site_, kRegionWriteTimeout);
  for (; !is_over_; site_.Sleep(kRegionWritePause)) {
    for (const size_t node : NodesOf(region)) {
      const ServerHost& host = site_.host(node);
      if (!writes_on_ || !host.TakesWrites() || !host.view()->self().owns_slots()) continue;
      const size_t index = writes_.size();
      writes_.push_back({.key = fmt::format("<write{}>", index), .region = region});
      unacknowledged_.push_back(index);
      if (!caller.Ask(node, Commands{{"SET", writes_[index].key, "1"}}).ok()) continue;
      writes_[index].acknowledged = site_.Now();
      std::erase(unacknowledged_, index);
    }
  }
}

void Regions::KeepChecking() {
  for (; !is_over_; site_.Sleep(kRegionCheckPause)) {
    const bool both_write = !allows_two_writers_ && TakesWrites(0) && TakesWrites(1);
    site_.Judge(CheckId::kRepliesTrue, both_write ? "two writers: both regions take writes" : "");
    std::erase_if(unacknowledged_, [this](size_t index) {
      Write& write = writes_[index];
      const auto shows = [&](size_t node) { return Has(node, write.key); };
      return write.was_shown = std::ranges::any_of(NodesOf(1 - write.region), shows);
    });
  }
}

void Regions::JudgeWrites(size_t region, Instant until, bool shown) {
  const size_t primary = AwaitPrimary(region);
  for (size_t i = first_judged_; i < writes_.size(); ++i) {
    const Write& write = writes_[i];
    const bool was_acknowledged = write.acknowledged < until;
    if ((!was_acknowledged && !(shown && write.was_shown)) || Has(primary, write.key)) continue;
    site_.Judge(
        CheckId::kRepliesTrue,
        was_acknowledged
            ? fmt::format("lost: node{} lacks {}, which was acknowledged", primary, write.key)
            : fmt::format("taken back: node{} lacks {}, which the standby has shown", primary,
                          write.key));
  }
}

std::string Regions::Inequality() {
  constexpr uint64_t kDigestBytesMax = uint64_t{16} << 20;
  const std::optional<size_t> writer = PrimaryOf(source());
  if (!writer || !site_.host(*writer).TakesWrites()) return "unhealed: the source takes no writes";
  if (const std::string state = StandbyState(standby()); state != "streaming")
    return fmt::format("unequal: the standby's state is \"{}\"", state);
  for (size_t node = 0; node < 2 * kNodes; ++node) {
    if (node != *writer && Info(node, "master_link_status") != "up")
      return fmt::format("unequal: node{} does not replicate", node);
  }
  if (is_synchronous_ && Info(*writer, "sync_replicas") == "0")
    return "unhealed: no in-sync replica";
  std::optional<uint64_t> first;
  for (size_t node = 0; node < 2 * kNodes; ++node) {
    if (!site_.host(node).serving()) return fmt::format("unhealed: node{} is down", node);
    const std::optional<uint64_t> digest = site_.host(node).server()->DataDigest(kDigestBytesMax);
    if (node == 0) first = digest;
    if (!digest || digest != first) return fmt::format("unequal: node{} differs from node0", node);
  }
  return "";
}

void Regions::AwaitEqual(bool may_block) {
  // The first sync is to carry keys.
  site_.Await(CheckId::kCopiesEqual, kRegionsHealWithin, [this] {
    const bool has_written = std::ranges::any_of(
        writes_, [](const Write& write) { return write.acknowledged != Instant::Never(); });
    return has_written ? "" : "unhealed: no write is acknowledged";
  });
  const bool wrote = std::exchange(writes_on_, false);
  site_.Await(CheckId::kCopiesEqual, kRegionsHealWithin, [&] {
    if (may_block && StandbyState(standby()) == "blocked") OrderStandby(/*force=*/true);
    return Inequality();
  });
  writes_on_ = wrote;
}

// ---- faults ----

Act Regions::DrawAct() {
  return site_.Pick(
      {Act::kKill, Act::kKill, Act::kWipe, Act::kPause, Act::kIsolate, Act::kIsolate});
}

void Regions::Strike(Act act, size_t node, Duration lasts, const std::function<void()>& during) {
  const auto isolate = [&](bool is_isolated) {
    for (size_t other = 0; other < 2 * kNodes; ++other) {
      if (other == node) continue;
      site_.Block(node, other, is_isolated);
      site_.Block(other, node, is_isolated);
    }
  };
  sim::Node* const machine = site_.host(node).node();
  if (act == Act::kIsolate) {
    isolate(true);
  } else if (act == Act::kPause) {
    site_.Outside([&] { site_.world().Pause(machine); });
  } else {
    act == Act::kPower ? site_.CutPower(node) : site_.Kill(node);
  }
  site_.Sleep(std::min(lasts, kStrikeMax));
  if (act == Act::kIsolate || act == Act::kPause) during();
  if (act == Act::kIsolate) return isolate(false);
  if (act == Act::kPause) return site_.Outside([&] { site_.world().Resume(machine); });
  if (act == Act::kWipe) site_.host(node).PrepareWith([](env::Env& env) { PutDataFiles(env, {}); });
  site_.Start(node);
}

bool Regions::StrikeDuring(const std::function<void()>& operation) {
  ScriptStep fault{.moments = static_cast<size_t>(site_.prng().Between(1, kDrawnStepMax)),
                   .act = DrawAct(),
                   .lasts = Duration::Millis(site_.Pick({20, 1500, 2500}))};
  const std::vector<std::string>& named = site_.scenario().drill.steps;
  if (!named.empty()) fault = ParseStep(named.front()).value();
  // Two of three drawn faults strike a region's primary, whichever node has taken the step.
  const size_t aim = named.empty() ? site_.prng().Below(3) : 2;
  bool has_ended = false;
  std::optional<size_t> actor;
  site_.Together(2, [&](size_t i) {
    if (i == 0) {
      actor = AwaitProtocolStep(site_, fault.moments, Instant::Never(), has_ended);
      if (!actor) return;
      const std::optional<size_t> primary = aim < 2 ? PrimaryOf(aim) : std::nullopt;
      const size_t victim = primary.value_or((*actor + fault.node) % (2 * kNodes));
      // A promoted primary is alone in its first in-sync set, so its shard rightly stops if it loses data.
      const bool keeps_data =
          fault.act == Act::kIsolate ||
          (fault.act == Act::kKill && site_.Option("appendonly", "no") == "yes");
      const bool is_spared = is_synchronous_ && !keeps_data && victim == PrimaryOf(standby());
      return Strike(is_spared ? Act::kPause : fault.act, victim, fault.lasts);
    }
    site_.Sleep(Duration::Millis(1));
    operation();
    site_.Sleep(Duration::Millis(100));  // the replicas link again
    has_ended = true;
  });
  return actor.has_value();
}

}  // namespace norn::scenarios::workloads
