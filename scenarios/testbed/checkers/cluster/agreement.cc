#include "scenarios/testbed/checkers/cluster/agreement.h"

#include <fmt/format.h>

#include <map>
#include <set>

namespace norn::scenarios {
namespace {

using cluster::ClusterNode;
using cluster::NodeId;

std::string Short(const NodeId& id) { return id.empty() ? "none" : id.short_name(); }

std::string Owner(const NodeView& view, SlotId slot) {
  const ClusterNode* const owner = view.OwnerOf(slot);
  return owner == nullptr ? "nobody's"
                          : fmt::format("{}'s by epoch {}", Short(owner->id), owner->config_epoch);
}

// The first slot that the two give to different nodes.
std::string SlotsApart(const NodeView& mine, const NodeView& yours) {
  for (uint16_t i = 0; i < kSlotCount; ++i) {
    const std::string here = Owner(mine, SlotId{i});
    const std::string there = Owner(yours, SlotId{i});
    if (here != there) return fmt::format("slot {} is {} or {}", i, here, there);
  }
  return "";
}

std::string Compare(const ClusterNode& mine, const ClusterNode& yours) {
  if (mine.primary != yours.primary) {
    return fmt::format("follows {} or {}", Short(mine.primary), Short(yours.primary));
  }
  if (mine.shard != yours.shard) return "is of two shards";
  if (mine.slots != yours.slots) {
    return fmt::format("has {} or {} slots", mine.slot_count, yours.slot_count);
  }
  // The epoch is the version of what a primary claims. Who died and was replaced claims nothing, and does not tell those that did not
  // hear its last one.
  const bool claims = mine.owns_slots() || mine.health != cluster::Health::kFailed;
  if (mine.is_primary() && claims && mine.config_epoch != yours.config_epoch) {
    return fmt::format("has config epoch {} or {}", mine.config_epoch, yours.config_epoch);
  }
  return "";
}

// What is wrong with one view, which all have.
std::string Flaw(const NodeView& view) {
  uint32_t owned = 0;
  std::map<cluster::ClusterShardId, NodeId> primaries;
  std::map<uint64_t, NodeId> epochs;
  for (const auto& [id, node] : view.nodes()) {
    // Who died and was replaced has nothing to say.
    if (!node.is_primary() || (!node.owns_slots() && node.health != cluster::Health::kUp)) continue;
    owned += node.slot_count;
    const auto [first, alone] = primaries.try_emplace(node.shard, id);
    if (!alone) {
      return fmt::format("{} ({} slots) and {} ({} slots) are primaries of one shard", Short(id),
                         node.slot_count, Short(first->second),
                         view.Find(first->second)->slot_count);
    }
    if (!epochs.try_emplace(node.config_epoch, id).second) {
      return fmt::format("{} and {} have config epoch {}", Short(id),
                         Short(epochs[node.config_epoch]), node.config_epoch);
    }
  }
  for (const auto& [id, node] : view.nodes()) {
    if (node.is_primary() || node.health != cluster::Health::kUp) continue;
    const ClusterNode* const primary = view.Find(node.primary);
    if (primary == nullptr || !primary->is_primary()) {
      return fmt::format("{} follows {}, which is no primary", Short(id), Short(node.primary));
    }
    if (primary->shard != node.shard) return Short(id) + " is of another shard than its primary";
  }
  if (owned != kSlotCount) return fmt::format("{} slots have owners", owned);
  return view.ok() ? "" : "the cluster is not ok";
}

}  // namespace

std::string Disagreement(const std::vector<AgreementNode>& nodes) {
  std::set<NodeId> names;
  std::set<NodeId> dead;
  const NodeView* reference = nullptr;
  for (const AgreementNode& node : nodes) {
    names.insert(node.view != nullptr ? node.view->self().id : node.id);
    if (node.view == nullptr) dead.insert(node.id);
    if (reference == nullptr) reference = node.view;
  }
  for (const AgreementNode& node : nodes) {
    if (node.view == nullptr) continue;
    const NodeView& view = *node.view;
    const std::string who = Short(view.self().id) + ": ";
    for (const NodeId& name : names) {
      if (view.Find(name) == nullptr) return who + "does not know " + Short(name);
    }
    for (const auto& [id, seen] : view.nodes()) {
      if (!names.contains(id)) return who + "knows " + Short(id) + ", which is nobody";
      const ClusterNode* const by_reference = reference->Find(id);
      if (by_reference == nullptr) continue;
      const std::string differs = Compare(*by_reference, seen);
      if (!differs.empty()) {
        return fmt::format("{} says of {} what {} does not: {} {}", who, Short(id),
                           Short(reference->self().id), differs, SlotsApart(*reference, view));
      }
      const bool failed = seen.health == cluster::Health::kFailed;
      const bool up = seen.health == cluster::Health::kUp;
      if (dead.contains(id) ? !failed : !up) {
        return who + Short(id) + (dead.contains(id) ? " is not failed" : " is not up");
      }
    }
    const std::string flaw = Flaw(*node.view);
    if (!flaw.empty()) return who + flaw;
  }
  return "";
}

}  // namespace norn::scenarios
