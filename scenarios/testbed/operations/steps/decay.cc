#include "scenarios/testbed/operations/steps/decay.h"

#include <fmt/format.h>

#include <algorithm>

#include "engine/base/number.h"
#include "scenarios/testbed/operations/steps/true_state.h"

namespace norn::scenarios::workloads {
namespace {

// A direction passes or drops all segments for this long. TCP waits ten times as long, so each attempt is drawn anew.
constexpr Duration kDecaySlice = Duration::Millis(20);

// Returns 0 unless the node is a primary whose replicas could be elected without it.
size_t MembersOfOwnSet(const Site& site, size_t node) {
  const NodeView* const view = RunningView(site, node);
  if (view == nullptr || !view->self().is_primary()) return 0;
  const cluster::Electorate electorate = view->electorate();
  const cluster::SyncSet* const set = view->SyncSetOf(view->self().shard);
  const bool is_decisive =
      view->VotesOf(std::set{view->self().id}) + electorate.quorum() > electorate.size;
  return set == nullptr || is_decisive ? 0 : set->members.size();
}

}  // namespace

bool DecayNetwork(Stage& stage, faults::Wires& wires, const ScriptStep& step) {
  Site& site = stage.site;
  if (site.nodes() == 1) return stage.Idle("there is no other node");
  const uint64_t percent = ParseUint64(step.words[0]).value();
  const Instant began = site.Now();
  const bool had_successor = MembersOfOwnSet(site, step.node) > 1;
  faults::Directions all;
  Disruption* disruption = nullptr;
  site.Outside([&] {
    disruption = &stage.Begin(step.node, cost::kLate);
    for (size_t other = 0; other < site.nodes(); ++other) {
      if (other == step.node) continue;
      faults::AddBothWays(site.host(step.node).node()->index(), site.host(other).node()->index(),
                          &all);
    }
  });
  bool was_met = false;
  while (site.Now() < began + step.lasts) {
    faults::Directions dropped = all;
    std::erase_if(dropped, [&](const auto&) { return site.prng().Below(100) >= percent; });
    faults::Wires::Id rule = 0;
    site.Outside([&] { rule = wires.Add(dropped, {.blocked = true}); });
    site.Sleep(std::min(kDecaySlice, began + step.lasts - site.Now()));
    was_met |= wires.Met(rule).held > 0;
    site.Outside([&] { wires.Remove(rule); });
  }
  // The fault that follows a decay may have begun a moment ago.
  const auto is_other = [&](const Disruption& other) {
    return &other != disruption && other.began < site.Now() - kDecaySlice;
  };
  if (had_successor && !site.scenario().HasReleases() &&
      std::ranges::none_of(stage.disruptions, is_other)) {
    site.Judge(CheckId::kBoundedOutage,
               MembersOfOwnSet(site, step.node) != 1
                   ? ""
                   : fmt::format("node{} has removed its last replica from the in-sync set while "
                                 "its own network failed",
                                 step.node));
  }
  AwaitRetransmissions(site, step.node);
  disruption->ended = site.Now();
  return was_met;
}

}  // namespace norn::scenarios::workloads
