#include "scenarios/tools/whatif/site.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "engine/base/glob.h"
#include "engine/base/plain_text.h"
#include "engine/base/status.h"
#include "engine/base/words.h"
#include "engine/cluster/file/node_line.h"
#include "engine/config/words.h"
#include "scenarios/testbed/nodes/layout.h"
#include "scenarios/testbed/spec/shard_zones.h"

namespace norn::scenarios {
namespace {

using cluster::NodeLine;

constexpr size_t kListingBytesMax = 4 << 20;
constexpr size_t kShardsNamedMax = 4;

absl::Status CheckSiteSize(size_t nodes) {
  if (nodes <= kSiteNodesMax) return absl::OkStatus();
  return absl::InvalidArgumentError(fmt::format(
      "{} nodes are too many: at most {} are simulated whole; `norn-sim failover` takes more",
      nodes, kSiteNodesMax));
}

// redis-cli --no-raw, --csv and --json print the reply as one quoted string; telnet and nc leave its length before it.
std::string Unquoted(std::string text) {
  const size_t quote = text.find('"');
  if (quote == std::string::npos) return text;
  const std::string_view rest = config::Trim(std::string_view(text).substr(quote));
  const bool starts_line = quote == 0 || text[quote - 1] == '\n';
  std::vector<std::string> words;
  if (!starts_line || !SplitWords(rest, &words) || words.size() != 1) return text;
  return words[0];
}

// A prompt with the command, a comment, the length of a reply, and the last line of nodes.conf.
bool IsNoNodeLine(std::string_view line) {
  return line.empty() || line[0] == '#' || line[0] == '$' || line[0] == '=' ||
         line.starts_with("vars ") || line.starts_with("Warning: ") || line.ends_with('>') ||
         Lower(line).find("cluster nodes") != std::string::npos;
}

absl::StatusOr<std::vector<NodeLine>> NodeLinesOf(std::string_view text) {
  std::vector<NodeLine> nodes;
  for (size_t number = 1; !text.empty(); ++number) {
    const size_t end = std::min(text.find('\n'), text.size());
    std::string_view line = config::Trim(text.substr(0, end));
    text.remove_prefix(std::min(end + 1, text.size()));
    if (line.starts_with("txt:")) line.remove_prefix(4);
    if (IsNoNodeLine(line)) continue;
    std::vector<std::string> words;
    NodeLine node;
    // The line may be anything, a password too: only that of a node is quoted.
    if (!SplitWords(line, &words) || words.empty() || !cluster::NodeId::Parse(words[0])) {
      return absl::InvalidArgumentError(fmt::format(
          "line {} does not begin with a node's id, as those of CLUSTER NODES do", number));
    }
    if (const absl::Status read = cluster::ParseNodeLine(words, false, node); !read.ok()) {
      return absl::InvalidArgumentError(fmt::format("line {}: {}", number, MessageOf(read)));
    }
    if (std::ranges::find(nodes, node.id, &NodeLine::id) != nodes.end()) {
      return absl::InvalidArgumentError(
          fmt::format("line {}: this node is listed twice; give the reply of one node", number));
    }
    nodes.push_back(std::move(node));
    if (nodes.size() > 10 * kSiteNodesMax) return CheckSiteSize(nodes.size());
  }
  return nodes;
}

SiteNode SiteNodeOf(const NodeLine& line, const std::vector<ZoneRule>& rules) {
  const std::string ip(line.ip.view());
  SiteNode node{
      .name = fmt::format("{}:{}", ip, line.tcp_port != 0 ? line.tcp_port : line.tls_port),
      .host = ip,
      .zone = line.availability_zone};
  // A cluster on loopback stands for one on many hosts.
  if (ip.empty() || ip.starts_with("127.") || ip == "::1") node.host = line.id.str();
  const auto rule = std::ranges::find_if(rules, [&](const ZoneRule& one) {
    return GlobMatch(one.glob, ip) || GlobMatch(one.glob, node.name) ||
           GlobMatch(one.glob, line.hostname);
  });
  if (rule != rules.end()) node.zone = rule->zone;
  // A layout separates names by these.
  std::ranges::replace_if(
      node.zone, [](char c) { return c == ',' || (c >= 0 && c <= ' '); }, '_');
  return node;
}

// Shards in the order of their slots. Says which nodes are left out.
absl::StatusOr<Site> SiteOfLines(const std::vector<NodeLine>& lines,
                                 const std::vector<ZoneRule>& rules) {
  using namespace cluster::node_flag;
  std::map<uint16_t, const NodeLine*> primaries;
  size_t slots = 0;
  for (const NodeLine& line : lines) {
    if (!line.replica_of.empty() || line.slots.empty()) continue;
    primaries[line.slots.Ranges().front().first.value] = &line;
    slots += line.slots.count();
  }
  if (slots != kSlotCount) {
    return absl::InvalidArgumentError(fmt::format(
        "its primaries have {} of {} slots: it is cut short, or the cluster is not whole", slots,
        kSlotCount));
  }
  Site site;
  for (const auto& [slot, primary] : primaries) {
    Site::Shard& shard = site.shards.emplace_back(1, SiteNodeOf(*primary, rules));
    for (const NodeLine& line : lines) {
      const bool failed = (line.flags & (kFailed | kNoAddress)) != 0;
      if (line.replica_of == primary->id && !failed) shard.push_back(SiteNodeOf(line, rules));
    }
    // Each node lists the others in an order of its own.
    std::ranges::sort(shard.begin() + 1, shard.end(), {}, &SiteNode::name);
    if (shard.size() > 1 + kSiteReplicasMax) {
      return absl::InvalidArgumentError(fmt::format("{} has {} replicas; at most {} are simulated",
                                                    shard[0].name, shard.size() - 1,
                                                    kSiteReplicasMax));
    }
  }
  const auto failing = std::ranges::count_if(primaries, [](const auto& primary) {
    return (primary.second->flags & (kFailed | kPossiblyFailed)) != 0;
  });
  if (failing > 0) {
    site.notes.push_back(fmt::format(
        "The listing marks {} of its primaries as failing; they are simulated as healthy.",
        failing));
  }
  if (const size_t others = lines.size() - site.Nodes().size(); others > 0) {
    site.notes.push_back(
        fmt::format("{} nodes are left out: failed replicas, and nodes without slots or a primary "
                    "(witnesses too).",
                    others));
  }
  return site;
}

// Shard by shard, a host that has no zone yet gets the one that its shard, and then the site, uses least.
void SpreadHosts(Site& site, size_t zones) {
  std::map<std::string, size_t> zone_of;
  std::vector<size_t> hosts(zones);
  for (Site::Shard& shard : site.shards) {
    std::vector<size_t> used(zones);
    for (const SiteNode& node : shard) {
      if (zone_of.contains(node.host)) ++used[zone_of[node.host]];
    }
    for (SiteNode& node : shard) {
      if (!zone_of.contains(node.host)) {
        size_t best = 0;
        for (size_t i = 1; i < zones; ++i) {
          if (std::pair(used[i], hosts[i]) < std::pair(used[best], hosts[best])) best = i;
        }
        zone_of[node.host] = best;
        ++used[best];
        ++hosts[best];
      }
      node.zone = ZoneName(zone_of[node.host]);
    }
  }
}

// "shard 2 (10.0.0.5:6379), ..." of the shards of which it holds; "": of none.
template <typename Predicate>
std::string ShardsWhere(const Site& site, Predicate holds) {
  std::vector<std::string> names;
  size_t count = 0;
  for (size_t i = 0; i < site.shards.size(); ++i) {
    if (!holds(site.shards[i]) || ++count > kShardsNamedMax) continue;
    names.push_back(fmt::format("shard {} ({})", i, site.shards[i][0].name));
  }
  if (count > names.size()) names.push_back(fmt::format("and {} more", count - names.size()));
  return fmt::format("{}", fmt::join(names, ", "));
}

bool LiesWithinOne(const Site::Shard& shard, std::string SiteNode::*place) {
  const auto same = [&](const SiteNode& node) { return node.*place == shard[0].*place; };
  return shard.size() > 1 && std::ranges::all_of(shard, same);
}

}  // namespace

std::vector<SiteNode> Site::Nodes() const {
  std::vector<SiteNode> nodes;
  for (const Shard& shard : shards) nodes.push_back(shard[0]);
  for (const Shard& shard : shards) nodes.insert(nodes.end(), shard.begin() + 1, shard.end());
  return nodes;
}

std::vector<std::string> Site::Zones() const {
  std::vector<std::string> zones;
  for (const SiteNode& node : Nodes()) {
    if (std::ranges::find(zones, node.zone) == zones.end()) zones.push_back(node.zone);
  }
  return zones;
}

absl::StatusOr<Site> SpreadSite(size_t shards, size_t replicas, size_t zones) {
  const ClusterLayout layout{shards, replicas};
  if (const absl::Status size = CheckSiteSize(layout.nodes()); !size.ok()) return size;
  Site site;
  site.shards.resize(shards);
  for (NodeNumber i = 0; i < layout.nodes(); ++i) {
    const std::string name = fmt::format("node{}", i);
    site.shards[layout.ShardOf(i)].push_back({name, name, ZoneName(layout.ZoneOf(i, zones))});
  }
  return site;
}

absl::StatusOr<Site> ListedSite(std::string_view bytes, const std::vector<ZoneRule>& rules,
                                size_t zones) {
  if (bytes.size() > kListingBytesMax) return absl::InvalidArgumentError("is longer than 4 MiB");
  const absl::StatusOr<std::string> text = PlainText(bytes);
  if (!text.ok()) return text.status();
  const absl::StatusOr<std::vector<NodeLine>> lines = NodeLinesOf(Unquoted(*text));
  if (!lines.ok()) return lines.status();
  absl::StatusOr<Site> site = SiteOfLines(*lines, rules);
  if (!site.ok()) return site;
  const std::vector<SiteNode> nodes = site->Nodes();
  if (const absl::Status size = CheckSiteSize(nodes.size()); !size.ok()) return size;
  const auto nowhere = std::ranges::find(nodes, "", &SiteNode::zone);
  if (nowhere == nodes.end()) return site;
  if (!rules.empty() || site->Zones().size() > 1) {
    return absl::InvalidArgumentError(
        fmt::format("{} lies in no zone; name its zone with --zone NAME=GLOB", nowhere->name));
  }
  SpreadHosts(*site, zones);
  if (zones > 1) {
    site->notes.push_back(
        fmt::format("The listing names no zones: its hosts are ASSUMED to be spread well over {}. "
                    "Name the real ones: "
                    "--zone 'a=10.0.1.*'",
                    zones));
  }
  return site;
}

std::vector<std::string> SiteWarnings(const Site& site, bool all_vote) {
  std::vector<std::string> warnings;
  const auto warn = [&warnings](std::string_view what, const std::string& shards) {
    if (!shards.empty()) warnings.push_back(fmt::format("{}: {}.", what, shards));
  };
  warn("No replica can take over",
       ShardsWhere(site, [](const Site::Shard& shard) { return shard.size() == 1; }));
  warn("A whole shard lies on one host, and falls with it",
       ShardsWhere(site, [](const auto& shard) { return LiesWithinOne(shard, &SiteNode::host); }));
  warn("A whole shard lies within one zone, and falls with it",
       ShardsWhere(site, [](const auto& shard) { return LiesWithinOne(shard, &SiteNode::zone); }));
  if (!all_vote) return warnings;
  const std::vector<SiteNode> nodes = site.Nodes();
  if (nodes.size() == 2) warnings.emplace_back("One of two nodes is no majority: add a third.");
  const std::vector<std::string> zones = site.Zones();
  for (const std::string& zone : zones) {
    const auto there = static_cast<size_t>(std::ranges::count(nodes, zone, &SiteNode::zone));
    if (zones.size() == 1 || 2 * there < nodes.size()) continue;
    warnings.push_back(fmt::format("Zone {} has {} of the {} nodes: the others may be no majority.",
                                   zone, there, nodes.size()));
  }
  return warnings;
}

std::vector<std::string> ValkeyWarnings(const Site& site) {
  constexpr std::string_view kRule = "In Valkey and Redis only primaries vote";
  const size_t voters = site.shards.size();
  if (voters < 3) {
    return {fmt::format("{}: with fewer than three, no majority is left when one fails.", kRule)};
  }
  std::vector<std::string> warnings;
  const auto warn = [&](std::string_view kind, std::string SiteNode::*place) {
    std::map<std::string, size_t> primaries;
    for (const Site::Shard& shard : site.shards) ++primaries[shard[0].*place];
    for (const auto& [name, there] : primaries) {
      if (2 * there < voters) continue;
      warnings.push_back(fmt::format(
          "{}: {} {} has {} of the {} primaries, and without it the others are no majority.", kRule,
          kind, name, there, voters));
    }
  };
  warn("host", &SiteNode::host);
  if (site.Zones().size() > 1) warn("zone", &SiteNode::zone);
  return warnings;
}

}  // namespace norn::scenarios
