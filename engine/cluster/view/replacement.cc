#include "engine/cluster/view/replacement.h"

#include <algorithm>
#include <set>
#include <tuple>
#include <vector>

#include "engine/cluster/view/forming.h"

namespace norn::cluster {
namespace {

using GoneNodes = std::set<NodeId>;

std::vector<const ClusterNode*> ReplicasLeft(const Topology& view, const GoneNodes& gone,
                                             const NodeId& primary) {
  std::vector<const ClusterNode*> replicas = view.ReplicasOf(primary);
  std::erase_if(replicas, [&](const ClusterNode* node) { return gone.contains(node->id); });
  return replicas;
}

// N3
bool IsBestReplica(const Topology& view, const GoneNodes& gone) {
  const auto rank = [](const ClusterNode* node) {
    return std::tuple(node->health == Health::kUp && !node->starts.fails_to_start(), node->history,
                      node->id);
  };
  const std::vector<const ClusterNode*> replicas = ReplicasLeft(view, gone, view.self().primary);
  return std::ranges::all_of(
      replicas, [&](const ClusterNode* node) { return rank(node) <= rank(&view.self()); });
}

// N4. A forgotten node keeps its votes in the table, and counts as gone.
bool MayOverrule(const Topology& view, const GoneNodes& gone) {
  uint32_t left = 0;
  uint32_t up = 0;
  for (const auto& [id, node] : view.nodes()) {
    if (gone.contains(id)) continue;
    left += view.voters().VotesOf(node);
    up += node.health == Health::kUp ? view.voters().VotesOf(node) : 0;
  }
  return left < view.voters().electorate().quorum() && (left == 0 || 2 * up > left);
}

// N5
bool OwnsLowestSlot(const Topology& view) {
  const ClusterNode& self = view.self();
  return self.owns_slots() && std::ranges::none_of(view.in_order(), [&](const ClusterNode* node) {
           return node->owns_slots() && node->slots.front().first < self.slots.front().first;
         });
}

}  // namespace

Recovery NextRecovery(const Topology& view, uint16_t own_bus_port, bool lacks_lease) {
  using Step = Recovery::Step;
  const GoneNodes gone = GoneByName(view, own_bus_port);
  const ClusterNode& self = view.self();
  for (const NodeId& id : gone) {
    const bool awaits_successor =
        view.Find(id)->owns_slots() && !ReplicasLeft(view, gone, id).empty();
    if (!awaits_successor && id != self.primary) return {Step::kForget, id};  // N2
  }
  if (gone.contains(self.primary) && IsBestReplica(view, gone)) {
    if (MayOverrule(view, gone)) return {Step::kTakeOver};
    if (self.hears_quorum) return {Step::kForceFailover};
  }
  if (self.owns_slots() && lacks_lease && MayOverrule(view, gone)) return {Step::kTakeOver};
  if (OwnsLowestSlot(view) && !UnownedSlots(view).empty()) return {Step::kTakeSlots};
  return {};
}

SlotSet UnownedSlots(const Topology& view) {
  SlotSet unowned;
  for (SlotId slot{0}; slot.value < kSlotCount; ++slot.value) {
    if (view.OwnerOf(slot) == nullptr) unowned.Set(slot);
  }
  return unowned;
}

}  // namespace norn::cluster
