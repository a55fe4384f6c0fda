#include "scenarios/testbed/nodes/layout.h"

#include <utility>

#include "engine/cluster/file/norn_memory.h"
#include "scenarios/testbed/nodes/server.h"
#include "scenarios/testbed/spec/shard_zones.h"

namespace norn::scenarios {
namespace {

std::string RandomName(Prng& prng) {
  std::string name;
  while (name.size() < cluster::kNodeIdChars) name += "0123456789abcdef"[prng.Below(16)];
  return name;
}

}  // namespace

size_t ClusterLayout::ShardOf(NodeNumber node) const {
  if (IsPrimary(node)) return node;
  if (!places.empty()) return places[node].shard;
  const size_t replica = node - shards;
  return (replica + 1 + replica / shards) % shards;
}

size_t ClusterLayout::ZoneOf(NodeNumber node, size_t zones) const {
  if (!places.empty()) return places[node].zone;
  const size_t rank = node / shards;  // in its shard; 0: the primary
  return (ShardOf(node) + rank * (zones - 1)) % zones;
}

cluster::SlotRange ClusterLayout::SlotsOf(size_t shard) const {
  const auto bound = [this](size_t at) { return static_cast<uint16_t>(at * kSlotCount / shards); };
  return {SlotId{bound(shard)}, SlotId{static_cast<uint16_t>(bound(shard + 1) - 1)}};
}

SeededConfig::SeededConfig(const ClusterLayout& layout, std::vector<std::string> ips,
                           std::set<NodeNumber> old_nodes, Prng prng, bool tls, uint16_t norn_level)
    : layout_(layout),
      ips_(std::move(ips)),
      tls_(tls),
      norn_level_(norn_level),
      old_nodes_(std::move(old_nodes)) {
  for (size_t i = 0; i < layout_.nodes(); ++i) {
    ids_.push_back(*cluster::NodeId::Parse(RandomName(prng)));
  }
  for (size_t i = 0; i < layout_.shards; ++i) {
    shards_.push_back(*cluster::ClusterShardId::Parse(RandomName(prng)));
  }
}

cluster::NodesFile SeededConfig::FileOf(NodeNumber node) const {
  cluster::NodesFile file;
  file.current_epoch = layout_.shards;
  cluster::NornMemory memory{.norn_level = norn_level_};
  for (NodeNumber i = 0; i < layout_.nodes(); ++i) {
    const size_t shard = layout_.ShardOf(i);
    cluster::NodeLine line;
    line.id = ids_[i];
    line.ip = *cluster::IpText::Parse(ips_[i]);
    (tls_ ? line.tls_port : line.tcp_port) = kServerPort;
    line.bus_port = kBusPort;
    line.shard_id =
        HoldsData(shard) ? shards_[shard] : *cluster::ClusterShardId::Parse(ids_[i].view());
    line.flags = i == node ? cluster::node_flag::kMyself : cluster::NodeFlags{0};
    line.config_epoch = shard + 1;
    if (!HoldsData(shard)) {
      line.flags |= cluster::node_flag::kPrimary;
      line.config_epoch = ++file.current_epoch;
    } else if (layout_.IsPrimary(i)) {
      line.flags |= cluster::node_flag::kPrimary;
      line.slots.SetRange(layout_.SlotsOf(shard));
    } else {
      line.flags |= cluster::node_flag::kReplica;
      line.replica_of = ids_[shard];
    }
    file.nodes.push_back(line);
    if (i != node && !old_nodes_.contains(i) && !old_nodes_.contains(node))
      memory.norn_nodes.insert(ids_[i]);
  }
  file.norn = cluster::NornMemoryText(memory);
  return file;
}

}  // namespace norn::scenarios
