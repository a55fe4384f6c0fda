#pragma once
// The key cluster.layout: for each shard the zones of its nodes, the primary's first. "a b c, b c" is two shards of three and two nodes.
// A zone may follow a role: "a b nofailover:c, witness:c endpoint:a". Witnesses and endpoint-only nodes belong to no shard.

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace norn::scenarios {

using ShardZones = std::vector<std::vector<std::string>>;

enum class LayoutRole : uint8_t { kData, kNoFailover, kWitness, kEndpoint };

// These stand in place of the number of a node's shard.
inline constexpr size_t kShardOfWitness = SIZE_MAX - 1;
inline constexpr size_t kShardOfEndpoint = SIZE_MAX;
inline bool HoldsData(size_t shard) { return shard < kShardOfWitness; }

struct LayoutEntry {
  size_t shard = 0;
  std::string zone;
  LayoutRole role = LayoutRole::kData;
};

// Returns the words of the nodes that hold data. A shard without a zone comes back empty.
ShardZones ParseShardZones(std::string_view layout);
// Returns the nodes by number: the primaries of the first `shards` shards, their replicas shard by shard, and the nodes without data.
// Requires: the layout has that many shards, and none is empty.
std::vector<LayoutEntry> LayoutEntries(std::string_view layout, size_t shards);
std::string LayoutWord(LayoutRole role, std::string_view zone);
std::string ShardZonesText(const ShardZones& shards);
// Of zones that have only numbers: "a" to "z", then "zone26".
std::string ZoneName(size_t zone);

}  // namespace norn::scenarios
