#include "scenarios/testbed/operations/steps/cloned_node.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>

#include "scenarios/testbed/operations/steps/true_state.h"

namespace norn::scenarios::workloads {
namespace {

constexpr Duration kCloneAwaitsCalm = Duration::Seconds(4);
constexpr Duration kCloneLook = Duration::Millis(20);
// A start that stays off the bus for a failover (startup_file.h), and a few round trips.
constexpr Duration kCloneExitsWithin = Duration::Seconds(4);

bool IsDisrupted(const Stage& stage, Instant since) {
  return AnyAppliesSince(stage.disruptions, ~cost::kHandOver, since);
}

// Tells whether every node runs, and knows the original as a node that is up.
bool AllHearOriginal(const Stage& stage, size_t original) {
  const Site& site = stage.site;
  const NodeView* const own = RunningView(site, original);
  if (own == nullptr || own->nodes().size() < 2 || !own->electorate().norn_rules) return false;
  return std::ranges::all_of(site.PresentNodes(), [&](size_t node) {
    const NodeView* const view = RunningView(site, node);
    const cluster::ClusterNode* const known = view ? view->Find(own->self().id) : nullptr;
    return known != nullptr && known->health == cluster::Health::kUp;
  });
}

// Returns what is wrong, or "".
std::string HarmOfClone(const Site& site, const ServerHost& clone, const cluster::NodeId& id) {
  const NodeView* const own = clone.view();
  if (own != nullptr && own->self().owns_slots() && clone.TakesWrites())
    return "clone: it takes writes beside its original";
  for (const size_t node : site.PresentNodes()) {
    const NodeView* const view = RunningView(site, node);
    const cluster::ClusterNode* const known = view ? view->Find(id) : nullptr;
    if (known != nullptr && known->endpoint.ip == clone.node()->ip())
      return fmt::format("clone: node{} takes it for the original", node);
  }
  return "";
}

}  // namespace

bool CloneNode(Stage& stage, size_t node, Duration lasts) {
  Site& site = stage.site;
  const auto is_calm = [&] {
    return !IsDisrupted(stage, site.Now() - site.settings().node_timeout * 2) &&
           AllHearOriginal(stage, node);
  };
  for (const Instant until = site.Now() + kCloneAwaitsCalm; !is_calm(); site.Sleep(kCloneLook)) {
    if (site.Now() > until) return stage.Idle("no clone starts: that takes a cluster at rest");
  }
  const cluster::NodeId id = RunningView(site, node)->self().id;
  const Instant began = site.Now();
  ServerHost& clone = site.StartClone(node);
  const auto is_down = [&] { return clone.node()->state() == sim::NodeState::kDown; };
  std::string harm;
  site.AwaitStep(began + lasts, [&] {
    if (IsDisrupted(stage, began)) return true;
    harm = HarmOfClone(site, clone, id);
    return is_down() || !harm.empty();
  });
  if (harm.empty() && !is_down() && site.Now() - began > kCloneExitsWithin)
    harm = "clone: it has not exited";
  site.Outside([&] { is_down() ? clone.Bury() : clone.Crash({}); });
  site.Judge(CheckId::kOneWriter, harm);
  return true;
}

}  // namespace norn::scenarios::workloads
