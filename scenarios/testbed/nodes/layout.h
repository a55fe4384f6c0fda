#pragma once
// The cluster that a scenario begins with: which node is what, and the nodes.conf that makes it so at once.

#include <set>
#include <span>
#include <string>
#include <vector>

#include "engine/base/prng.h"
#include "engine/cluster/bus/norn_words.h"
#include "engine/cluster/file/nodes_file.h"
#include "scenarios/testbed/checkers/history/cluster_history.h"

namespace norn::scenarios {

struct NodePlace {
  size_t shard = 0;
  size_t zone = 0;
};

struct ClusterLayout {
  size_t shards = 0;
  size_t replicas = 0;  // of each; with `places`, of the largest
  // By node, primaries first; empty: all shards are alike. Outlives this.
  std::span<const NodePlace> places = {};

  size_t nodes() const { return places.empty() ? shards * (1 + replicas) : places.size(); }
  bool IsPrimary(NodeNumber node) const { return node < shards; }
  size_t ShardOf(NodeNumber node) const;
  // Of so many zones, the nodes of a shard lie in different ones as long as there are any.
  size_t ZoneOf(NodeNumber node, size_t zones) const;
  cluster::SlotRange SlotsOf(size_t shard) const;
};

// As if they had met long ago; `ips` by node. The same for every node but for who is "myself".
class SeededConfig {
 public:
  SeededConfig(const ClusterLayout& layout, std::vector<std::string> ips,
               std::set<NodeNumber> old_nodes, Prng prng, bool tls = false,
               uint16_t norn_level = cluster::kNornLevel);
  cluster::NodesFile FileOf(NodeNumber node) const;

 private:
  const ClusterLayout layout_;
  const std::vector<std::string> ips_;
  const bool tls_;
  const uint16_t norn_level_;             // that they know of each other
  const std::set<NodeNumber> old_nodes_;  // cluster-old-bus: nobody takes them for norn's
  std::vector<cluster::NodeId> ids_;
  std::vector<cluster::ClusterShardId> shards_;
};

inline constexpr int kBusPort = 16379;

}  // namespace norn::scenarios
