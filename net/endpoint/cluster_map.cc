#include "net/endpoint/cluster_map.h"

#include <algorithm>
#include <utility>

#include "engine/base/check.h"

namespace norn::net::endpoint {

ClusterMap::ClusterMap(NodeId self, std::vector<MapNode> nodes)
    : self_(self), nodes_(std::move(nodes)), owners_(kSlotCount, kNone), replicas_(nodes_.size()) {
  CHECK(std::ranges::is_sorted(nodes_, {}, &MapNode::id));
  CHECK(nodes_.size() < kNone);
  for (const MapNode& node : nodes_) {
    for (const SlotRange& range : node.slots) {
      std::fill(owners_.begin() + range.first.value, owners_.begin() + range.last.value + 1,
                static_cast<uint16_t>(IndexOf(node)));
    }
    if (!node.slots.empty()) shards_.push_back(&node);
    if (const MapNode* primary = Find(node.primary)) replicas_[IndexOf(*primary)].push_back(&node);
  }
  std::ranges::sort(shards_, {}, [](const MapNode* node) { return node->slots[0].first.value; });
  covers_all_slots_ = std::ranges::find(owners_, kNone) == owners_.end();
}

std::vector<MapNode> ClusterMap::NodesOf(const cluster::Topology& view) {
  std::vector<MapNode> nodes;
  for (const auto& [id, node] : view.nodes()) {
    nodes.push_back({.id = id,
                     .primary = node.primary,
                     .slots = node.slots,
                     .health = node.health,
                     .norn_level = node.told.norn_level,
                     .holds_data = !node.told.witness && !node.told.endpoint_only});
  }
  std::ranges::sort(nodes, {}, &MapNode::id);
  return nodes;
}

const MapNode* ClusterMap::Find(const NodeId& id) const {
  const auto at = std::ranges::lower_bound(nodes_, id, {}, &MapNode::id);
  return at != nodes_.end() && at->id == id ? &*at : nullptr;
}

}  // namespace norn::net::endpoint
