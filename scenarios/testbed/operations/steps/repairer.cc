#include "scenarios/testbed/operations/steps/repairer.h"

#include <algorithm>
#include <string>

#include "scenarios/testbed/nodes/durability_options.h"
#include "scenarios/testbed/operations/steps/slot_mover.h"

namespace norn::scenarios::workloads {
namespace {

// The wait for a member with later data, and an election.
constexpr Duration kForceAfter = Duration::Seconds(14);

}  // namespace

void Repairer::Round() {
  if (!site_.is_cluster()) return RestoreRoles();
  Reunite();
  for (size_t tag = 0; tag < kScriptTags; ++tag) {
    if (stage_.open_moves.contains(tag)) ContinueMove(stage_, tag);
    const bool waits = site_.Now() - std::max(began_, stage_.served_at[tag]) > kForceAfter;
    for (size_t node = 0; waits && stage_.outages.NeedsOperator() && node < site_.nodes(); ++node) {
      if (stage_.lists.IsMember(tag, node)) Force(node);
    }
  }
  // No client misses a shard whose tags have all moved away.
  if (site_.Now() - began_ <= kForceAfter || !stage_.outages.NeedsOperator()) return;
  for (const size_t node : site_.PresentNodes()) {
    if (caller_.Info(node, "replication", "sync_state") == "may-lack-writes") Force(node);
  }
}

// After FORGET and RESET, and when nodes have lost each other's addresses.
void Repairer::Reunite() {
  for (const size_t node : site_.PresentNodes()) stage_.LearnId(caller_, node);
  for (const size_t node : site_.PresentNodes()) {
    const std::vector<ListedNode> listed = ListNodes(caller_, node);
    if (listed.empty() || !stage_.Awaits(cost::kMending)) continue;
    for (const size_t other : site_.PresentNodes()) {
      const auto known = std::ranges::find(listed, stage_.ids[other], &ListedNode::id);
      if (known != listed.end() &&
          (known->myself || NodeAtAddress(site_, known->address) == other)) {
        continue;
      }
      stage_.Meet(caller_, node, other);
    }
    for (const ListedNode& known : listed) {
      if (std::ranges::find(stage_.ids, known.id) != stage_.ids.end()) continue;
      caller_.Ask(node, "CLUSTER FORGET " + known.id);
    }
    if (stage_.fleet == nullptr) Rejoin(node, listed);  // a controller gives roles itself
  }
}

void Repairer::Rejoin(size_t node, const std::vector<ListedNode>& listed) {
  const ListedNode& self = listed[0];
  const bool follows_nobody = self.primary
                                  ? self.slots.empty()
                                  : std::ranges::find(stage_.ids, self.follows) == stage_.ids.end();
  if (!follows_nobody || stage_.witness == node || site_.is_proxy(node)) return;
  const ListedNode* best = nullptr;
  const auto replicas = [&](const ListedNode& of) {
    return std::ranges::count(listed, of.id, &ListedNode::follows);
  };
  for (const ListedNode& known : listed) {
    if (known.slots.empty()) continue;
    if (best == nullptr || replicas(known) < replicas(*best)) best = &known;
  }
  if (best != nullptr) caller_.Ask(node, "CLUSTER REPLICATE " + best->id);
}

// "A majority is lost for good", "No write commits" and "No member has all writes" of recovery.md.
void Repairer::Force(size_t node) {
  if (stage_.WasAbleRecently()) return;  // it must recover by itself
  const std::string state = caller_.Info(node, "replication", "sync_state");
  if (state == "too-few-replicas") caller_.Ask(node, "CONFIG SET min-sync-replicas 0");
  // Only a primary without a majority accepts that. In a single shard its role is "none".
  const auto is_primary = [](const std::string& role) {
    return role == "master" || role == "none";
  };
  const bool takes_over = stage_.Awaits(cost::kVote) && state != "may-lack-writes" &&
                          is_primary(caller_.Info(node, "replication", "role"));
  // In a fleet, Reunite gives no new primary to the empty replica of one that is lost for good.
  const NodeView* const view = site_.host(node).view();
  const bool is_orphan = stage_.fleet != nullptr && stage_.Awaits(cost::kMending) &&
                         view != nullptr && !view->self().is_primary() &&
                         !view->self().history.has_data &&
                         std::ranges::count(stage_.ids, view->self().primary.str()) == 0;
  if (state != "may-lack-writes" && !takes_over && !is_orphan) return;
  // Y8 of shard_recovery.h needs no operator once all nodes are back.
  const bool is_whole = !site_.scenario().HasReleases() && stage_.fleet == nullptr &&
                        stage_.stopped.empty() && !stage_.Awaits(cost::kMending | cost::kVote);
  if (is_whole && RecoversUncleanly(site_.settings().options)) return;
  Disruption& disruption = stage_.Begin(node, cost::kOverrules | cost::kWarned | cost::kOutage);
  stage_.Order(caller_, node, {"CLUSTER", "FAILOVER", takes_over ? "TAKEOVER" : "FORCE"});
  disruption.ended = site_.Now();
}

// Outside a cluster the configuration files say who leads.
void Repairer::RestoreRoles() {
  if (!stage_.Awaits(cost::kMending)) return;
  for (size_t node = 0; node < site_.nodes(); ++node) {
    const std::string& first = site_.host(0).node()->ip();
    if (caller_.Info(node, "replication", "master_host") == (node == 0 ? "" : first)) continue;
    Disruption& disruption = stage_.Begin(node, cost::kKeys | cost::kOutage);
    caller_.Ask(node, "FAILOVER ABORT");
    caller_.Ask(node, node == 0 ? std::string("REPLICAOF NO ONE")
                                : fmt::format("REPLICAOF {} {}", first, kServerPort));
    disruption.ended = site_.Now();
  }
}

}  // namespace norn::scenarios::workloads
