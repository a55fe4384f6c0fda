#include "scenarios/testbed/spec/shard_zones.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

namespace norn::scenarios {

ShardZones ParseShardZones(std::string_view layout) {
  ShardZones shards(layout.empty() ? 0 : 1);
  bool in_name = false;
  for (const char c : layout) {
    const bool separates = c == ',' || c == ' ' || c == '\n' || c == '\t';
    if (c == ',') shards.emplace_back();
    if (!separates && !in_name) shards.back().emplace_back();
    if (!separates) shards.back().back() += c;
    in_name = !separates;
  }
  return shards;
}

std::string ShardZonesText(const ShardZones& shards) {
  std::string text;
  for (const std::vector<std::string>& zones : shards) {
    text += fmt::format("{}{}", text.empty() ? "" : ", ", fmt::join(zones, " "));
  }
  return text;
}

std::string ZoneName(size_t zone) {
  return zone < 26 ? std::string(1, static_cast<char>('a' + zone)) : fmt::format("zone{}", zone);
}

}  // namespace norn::scenarios
