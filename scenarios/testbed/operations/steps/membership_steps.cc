#include "scenarios/testbed/operations/steps/membership_steps.h"

#include <algorithm>
#include <set>
#include <string>
#include <vector>

#include "scenarios/testbed/operations/steps/data_files.h"
#include "scenarios/testbed/operations/steps/repairer.h"
#include "scenarios/testbed/operations/steps/true_state.h"

namespace norn::scenarios::workloads {
namespace {

constexpr Duration kJoinLook = Duration::Millis(50);

bool IsSpareReplica(const Stage& stage, size_t node) {
  const std::vector<ReplicationPair> pairs = ReplicationPairs(stage.site);
  const auto own = std::ranges::find(pairs, node, &ReplicationPair::replica);
  return own != pairs.end() &&
         std::ranges::count(pairs, own->primary, &ReplicationPair::primary) > 1;
}

// Returns true if every node answers, and none knows a removed one.
bool ForgetRemovedNodes(Stage& stage) {
  if (stage.removed_ids.empty()) return true;
  Caller caller(stage.site, kOrderTimeout);
  bool done = true;
  for (const size_t node : stage.site.PresentNodes()) {
    const std::vector<ListedNode> listed = ListNodes(caller, node);
    done &= !listed.empty();
    for (const ListedNode& known : listed) {
      if (!stage.removed_ids.contains(known.id)) continue;
      caller.Ask(node, "CLUSTER FORGET " + known.id);
      done = false;
    }
  }
  return done;
}

// Returns true if the node is a replica, or stays down.
bool ContinueJoin(Stage& stage, size_t node) {
  Site& site = stage.site;
  if (!site.is_present(node)) return true;
  Caller caller(site, kOrderTimeout);
  const std::vector<ListedNode> listed = ListNodes(caller, node);
  if (listed.empty()) return false;
  stage.ids[node] = listed[0].id;
  if (!listed[0].primary || !listed[0].slots.empty()) return true;
  if (listed.size() >= site.PresentNodes().size()) {
    Repairer(stage).Rejoin(node, listed);
  } else if (const size_t other = site.DrawNode(); other != node) {
    stage.Meet(caller, node, other);
  }
  return false;
}

}  // namespace

bool RemoveNode(Stage& stage, size_t node) {
  Site& site = stage.site;
  if (stage.fleet != nullptr || !IsSpareReplica(stage, node) ||
      !stage.stopped.insert(node).second) {
    return stage.Idle("only a replica is removed whose shard has another, and not in a fleet");
  }
  Disruption& disruption = stage.Begin(node, cost::kHandOver);
  if (!site.Terminate(node)) site.Kill(node);
  site.SetPresent(node, false);
  stage.removed_ids.insert(stage.ids[node]);
  ForgetRemovedNodes(stage);
  disruption.ended = site.Now();
  return true;
}

bool JoinNode(Stage& stage, size_t node) {
  Site& site = stage.site;
  if (site.is_present(node) || !stage.removed_ids.contains(stage.ids[node])) {
    return stage.Idle("only a removed node joins");
  }
  site.SetPresent(node, true);
  stage.was_replica[node] = false;
  stage.joining.insert(node);
  PrepareEmptyDisk(site, node);
  site.Outside([&] {
    site.host(node).disk().Wipe();
    site.host(node).Start();
  });
  while (site.host(node).prepares()) site.Sleep(Duration::Millis(1));
  stage.stopped.erase(node);
  for (const Instant until = site.Now() + kOrderTimeout; site.Now() < until;
       site.Sleep(kJoinLook)) {
    if (ContinueJoin(stage, node)) break;
  }
  return true;
}

bool ContinueMembershipChanges(Stage& stage) {
  bool done = ForgetRemovedNodes(stage);
  for (const size_t node : stage.joining) done &= ContinueJoin(stage, node);
  return done;
}

}  // namespace norn::scenarios::workloads
