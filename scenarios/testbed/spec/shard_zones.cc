#include "scenarios/testbed/spec/shard_zones.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <array>
#include <utility>

#include "engine/base/check.h"

namespace norn::scenarios {
namespace {

// By LayoutRole.
constexpr std::array<std::string_view, 4> kLayoutPrefixes = {
    "", "nofailover:", "witness:", "endpoint:"};

LayoutEntry ParseLayoutWord(const std::string& word, size_t shard) {
  size_t index = kLayoutPrefixes.size() - 1;
  while (!word.starts_with(kLayoutPrefixes[index])) --index;
  const auto role = static_cast<LayoutRole>(index);
  if (role == LayoutRole::kWitness) shard = kShardOfWitness;
  if (role == LayoutRole::kEndpoint) shard = kShardOfEndpoint;
  return {shard, word.substr(kLayoutPrefixes[index].size()), role};
}

bool NamesNodeWithoutData(const std::string& word) {
  return !HoldsData(ParseLayoutWord(word, 0).shard);
}

ShardZones SplitLayout(std::string_view layout) {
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

}  // namespace

ShardZones ParseShardZones(std::string_view layout) {
  ShardZones shards;
  for (std::vector<std::string>& words : SplitLayout(layout)) {
    if (std::erase_if(words, NamesNodeWithoutData) == 0 || !words.empty())
      shards.push_back(std::move(words));
  }
  return shards;
}

std::vector<LayoutEntry> LayoutEntries(std::string_view layout, size_t shards) {
  const ShardZones words = ParseShardZones(layout);
  CHECK(shards <= words.size());
  std::vector<LayoutEntry> entries;
  for (size_t i = 0; i < shards; ++i) {
    CHECK(!words[i].empty());
    entries.push_back(ParseLayoutWord(words[i][0], i));
  }
  for (size_t i = 0; i < shards; ++i) {
    for (size_t rank = 1; rank < words[i].size(); ++rank)
      entries.push_back(ParseLayoutWord(words[i][rank], i));
  }
  for (const std::vector<std::string>& group : SplitLayout(layout)) {
    for (const std::string& word : group) {
      if (NamesNodeWithoutData(word)) entries.push_back(ParseLayoutWord(word, 0));
    }
  }
  return entries;
}

std::string LayoutWord(LayoutRole role, std::string_view zone) {
  return fmt::format("{}{}", kLayoutPrefixes[static_cast<size_t>(role)], zone);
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
