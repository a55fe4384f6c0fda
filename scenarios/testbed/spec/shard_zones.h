#pragma once
// The key cluster.layout: for each shard the zones of its nodes, the primary's first. "a b c, b c" is two shards of three and two nodes.

#include <string>
#include <string_view>
#include <vector>

namespace norn::scenarios {

using ShardZones = std::vector<std::vector<std::string>>;

// A shard without a zone comes back empty.
ShardZones ParseShardZones(std::string_view layout);
std::string ShardZonesText(const ShardZones& shards);
// Of zones that have only numbers: "a" to "z", then "zone26".
std::string ZoneName(size_t zone);

}  // namespace norn::scenarios
