#pragma once
// ClusterMap: the cluster as an endpoint sees it. Executor 0 makes one after each change of the view, and all executors share it. It
// never changes, and may be out of date: the node that gets a command decides whether it runs there.

#include <cstdint>
#include <vector>

#include "engine/base/key_slot.h"
#include "engine/cluster/names/node_id.h"
#include "engine/cluster/view/cluster_node.h"
#include "engine/cluster/view/topology.h"

namespace norn::net::endpoint {

using cluster::NodeId;

struct MapNode {
  bool operator==(const MapNode&) const = default;

  NodeId id = {};
  NodeId primary = {};  // empty: it is a primary
  std::vector<SlotRange> slots = {};
  cluster::Health health = cluster::Health::kUp;
  uint16_t norn_level = 0;  // 0: not a norn node
  bool holds_data = true;   // false: a witness, or endpoint-only
};

class ClusterMap {
 public:
  ClusterMap() = default;
  // Requires `nodes` in the order of their ids.
  ClusterMap(NodeId self, std::vector<MapNode> nodes);
  static std::vector<MapNode> NodesOf(const cluster::Topology& view);

  const NodeId& self() const { return self_; }
  // All nodes, this one too, in the order of their ids.
  const std::vector<MapNode>& nodes() const { return nodes_; }
  // Returns the primaries that own slots, in the order of their first slots.
  const std::vector<const MapNode*>& shards() const { return shards_; }
  bool covers_all_slots() const { return covers_all_slots_; }

  // Both return null if there is none.
  const MapNode* Find(const NodeId& id) const;
  const MapNode* OwnerOf(SlotId slot) const {
    return owners_.empty() || owners_[slot.value] == kNone ? nullptr : &nodes_[owners_[slot.value]];
  }
  const std::vector<const MapNode*>& ReplicasOf(const MapNode& primary) const {
    return replicas_[IndexOf(primary)];
  }
  // Requires one of nodes().
  size_t IndexOf(const MapNode& node) const { return static_cast<size_t>(&node - nodes_.data()); }

  ClusterMap(const ClusterMap&) = delete;
  ClusterMap& operator=(const ClusterMap&) = delete;

 private:
  static constexpr uint16_t kNone = UINT16_MAX;

  NodeId self_;
  std::vector<MapNode> nodes_;
  std::vector<uint16_t> owners_;  // by slot
  std::vector<const MapNode*> shards_;
  std::vector<std::vector<const MapNode*>> replicas_;  // by node
  bool covers_all_slots_ = false;
};

}  // namespace norn::net::endpoint
