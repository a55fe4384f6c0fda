#include "scenarios/testbed/run/site_faults.h"

#include <algorithm>
#include <functional>
#include <utility>
#include "engine/fiber/spawn.h"
#include "engine/replication/handshake.h"
#include "scenarios/testbed/run/link.h"
#include "scenarios/testbed/run/run.h"

namespace norn::scenarios::workloads {
namespace {

constexpr Duration kClusterFaultMax = Duration::Millis(250);
// A replica that has failed often waits this long before it tries again.
constexpr Duration kReconnectDelayMax = Duration::Seconds(30);

// Returns whether the node had any. Unlike with a Link, it may die meanwhile.
bool KillClients(Site& site, size_t node, std::string_view type) {
  const Instant deadline = site.Now() + Duration::Seconds(1);
  auto stream = site.env().network().Connect(site.AddressOf(node), deadline);
  if (!stream.ok()) return false;
  net::RespClient client(*std::move(stream));
  const auto call = [&](const Words& command) {
    return client.Send(RespCommand(command), deadline) ? client.Read(deadline) : std::nullopt;
  };
  if (site.settings().users && !call(SplitArgs("AUTH admin admin-password"))) return false;
  const std::optional<Reply> killed = call(Args("CLIENT KILL TYPE {}", type));
  return killed && !killed->IsError() && killed->text != "0";
}

bool KillReplicationLinks(Site& site, Prng& prng, const std::function<void()>& effect) {
  const size_t node = prng.Below(site.nodes());
  if (!site.host(node).serving()) return false;
  const bool is_replica = site.is_cluster() ? site.run().PrimaryOf(node).has_value() : node != 0;
  const auto kill = [&site, node, is_replica, effect] {
    if (KillClients(site, node, is_replica ? "master" : "replica")) effect();
  };
  env::Executor& executor = site.env().executor();
  PostCall(executor, 0, [&executor, kill] { SpawnFiber(executor, kill); });
  return true;
}

// F3
void HealPeriodically(Run& run, Duration period) {
  run.world().After(period, [&run, period] {
    if (!run.faults()->quiet()) run.faults()->Heal();
    HealPeriodically(run, period);
  });
}

}  // namespace

void StartFaults(Site& site) {
  for (size_t node = 1; node < site.nodes(); ++node) {
    Link link(site, node);
    site.Await(CheckId::kConnection, kReconnectDelayMax, [&] {
      return link.Info("replication", "master_link_status") == "down"
                 ? "a new replica does not connect"
                 : "";
    });
  }
  Run& run = site.run();
  faults::Targets& targets = run.fault_targets();
  targets.command = [&site](FaultKind kind, Prng& prng, const std::function<void()>& effect) {
    return kind == FaultKind::kLinkKill && KillReplicationLinks(site, prng, effect);
  };
  for (size_t node = 0; node < site.nodes(); ++node) {
    faults::Machine& machine = targets.machines[node];
    // F2: a death passes over a node that does not serve.
    machine.serving = [&site, node] { return MayReload(site, node) && site.host(node).serving(); };
    // The workload may have killed the node while its death was pending.
    machine.crash = [&run, node](const sim::CrashOptions& how) {
      if (run.hosts()[node]->node()->state() != sim::NodeState::kDown) run.Kill(node, how);
    };
  }
  site.Outside([&] {
    run.StartFaults();
    if (site.is_cluster())
      HealPeriodically(run, std::min(site.settings().node_timeout / 4, kClusterFaultMax));
  });
}

bool HasFaults(const Site& site) { return site.run().faults() != nullptr; }

Duration FaultDelayMax(const Site& site) {
  if (!HasFaults(site)) return {};
  Duration end;
  for (const faults::PlannedFault& fault : site.settings().plan)
    end = std::max(end, fault.at + fault.lasts);
  return end + kReconnectDelayMax;
}

bool MayReload(const Site& site, size_t node) {
  return HasFaults(site) && !site.is_cluster() && node != 0;
}

}  // namespace norn::scenarios::workloads
