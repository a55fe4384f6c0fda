#include "scenarios/testbed/operations/steps/true_state.h"

#include <algorithm>
#include <utility>

#include "scenarios/testbed/nodes/data_delays.h"

namespace norn::scenarios::workloads {
namespace {

constexpr Duration kReturnLook = Duration::Millis(5);

}  // namespace

const NodeView* RunningView(const Site& site, size_t node) {
  const ServerHost& host = site.host(node);
  const bool runs = site.is_present(node) && host.node()->state() == sim::NodeState::kRunning;
  return runs ? host.view() : nullptr;
}

std::optional<size_t> RunningNodeWithId(const Site& site, const cluster::NodeId& id) {
  for (size_t node = 0; node < site.nodes(); ++node) {
    const NodeView* const view = RunningView(site, node);
    if (view != nullptr && view->self().id == id) return node;
  }
  return std::nullopt;
}

bool LinkPasses(Site& site, size_t from, size_t to) {
  const sim::NodeIndex sender = site.host(from).node()->index();
  return from == to ||
         !site.world().fabric().GetLink(sender, site.host(to).node()->index()).blocked;
}

bool AwaitsSlowSync(const Site& site) {
  const std::vector<ReplicationPair> pairs = ReplicationPairs(site);
  return std::ranges::any_of(site.PresentNodes(), [&](size_t node) {
    const NodeView* const view = RunningView(site, node);
    if (view == nullptr || !site.host(node).delays().syncs()) return false;
    const std::optional<size_t> primary = RunningNodeWithId(site, view->self().primary);
    const auto is_ready = [&](const ReplicationPair& pair) {
      return pair.primary == primary && !site.host(pair.replica).delays().syncs();
    };
    return primary && std::ranges::count_if(pairs, is_ready) <
                          RunningView(site, *primary)->min_sync_replicas();
  });
}

Duration DeadLinksEndWithin(const Site& site, Duration cut) {
  // The bus connects within a second, a heartbeat brings the primary's offset, and the probes of net/peer/link_monitor.h follow.
  constexpr Duration kReplacesLinks = Duration::Seconds(3);
  // The bus gives up a silent link of its own within one node timeout.
  const Duration timeout = site.settings().node_timeout;
  return timeout - std::min(cut, timeout) + kReplacesLinks;
}

void AwaitRetransmissions(Site& site, size_t node) {
  const sim::NodeIndex machine = site.host(node).node()->index();
  const bool replaces_links = site.is_cluster() && !site.scenario().HasReleases();
  const Instant until =
      replaces_links ? site.Now() + DeadLinksEndWithin(site, {}) : Instant::Never();
  while (site.Now() < until && site.world().fabric().AwaitsRetransmission(machine))
    site.Sleep(kReturnLook);
}

void AwaitSlowStart(Site& site, size_t node) {
  const ServerHost& host = site.host(node);
  const auto starts = [&host, life = host.deaths()] {
    return host.deaths() == life && host.node()->state() != sim::NodeState::kDown &&
           !host.serving() && !host.failed();
  };
  // Only the injected delay is excused, so a start that takes longer counts against the outage's bound.
  const Instant deadline = site.Now() + Duration::Nanos(site.scenario().node.load_time_ns.high);
  while (site.Now() < deadline && starts()) site.Sleep(kReturnLook);
}

std::vector<size_t> ConnectedNodes(Site& site) {
  std::vector<size_t> nodes;
  for (size_t node = 0; node < site.nodes(); ++node) {
    if (!site.is_proxy(node) && RunningView(site, node) != nullptr) nodes.push_back(node);
  }
  const auto rank = [&](size_t node) {
    const auto cuts = std::ranges::count_if(nodes, [&](size_t other) {
      return !LinkPasses(site, node, other) || !LinkPasses(site, other, node);
    });
    return std::pair(cuts, !RunningView(site, node)->self().owns_slots());
  };
  while (!nodes.empty()) {
    const auto worst = std::ranges::max_element(nodes, {}, rank);
    if (rank(*worst).first == 0) break;
    nodes.erase(worst);
  }
  return nodes;
}

std::vector<ReplicationPair> ReplicationPairs(const Site& site) {
  std::vector<ReplicationPair> pairs;
  for (size_t node = 0; node < site.nodes(); ++node) {
    const NodeView* const view = RunningView(site, node);
    if (view == nullptr || view->self().is_primary() || view->self().told.no_failover) continue;
    const std::optional<size_t> primary = RunningNodeWithId(site, view->self().primary);
    if (!primary || !site.host(node).HasCopyFrom({&site.host(*primary)})) continue;
    pairs.push_back({.primary = *primary, .replica = node});
  }
  return pairs;
}

bool ServesSlot(const Site& site, size_t primary, SlotId slot) {
  const NodeView& view = *RunningView(site, primary);
  const cluster::ClusterNode* const owner = view.OwnerOf(slot);
  return (owner != nullptr && owner->id == view.self().id) || view.importing().contains(slot);
}

}  // namespace norn::scenarios::workloads
