#include "scenarios/tools/whatif/site.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <utility>

#include "engine/base/glob.h"
#include "engine/base/plain_text.h"
#include "engine/base/status.h"
#include "engine/base/words.h"
#include "engine/cluster/file/node_line.h"
#include "engine/config/words.h"
#include "scenarios/testbed/nodes/layout.h"
#include "scenarios/testbed/spec/shard_zones.h"
#include "scenarios/tools/whatif/site_risks.h"

namespace norn::scenarios {
namespace {

using cluster::NodeLine;

constexpr size_t kListingBytesMax = 4 << 20;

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

bool MatchesLine(const std::string& glob, const NodeLine& line, const SiteNode& node) {
  return GlobMatch(glob, line.ip.view()) || GlobMatch(glob, node.name) ||
         GlobMatch(glob, line.hostname) || glob == line.id.view();
}

SiteNode SiteNodeOf(const NodeLine& line, const std::vector<ZoneRule>& rules) {
  SiteNode node =
      SiteNodeAt(std::string(line.ip.view()), line.tcp_port != 0 ? line.tcp_port : line.tls_port);
  const auto rule = std::ranges::find_if(
      rules, [&](const ZoneRule& one) { return MatchesLine(one.glob, line, node); });
  node.zone = rule != rules.end() ? rule->zone : line.availability_zone;
  if ((line.flags & cluster::node_flag::kNoFailover) != 0) node.role = LayoutRole::kNoFailover;
  return node;
}

absl::Status AddSlotlessNodes(const std::vector<NodeLine>& lines,
                              const std::vector<ZoneRule>& zones, const SlotlessRoles& roles,
                              Site& site) {
  using namespace cluster::node_flag;
  std::vector<SlotlessRoles::Rule> unused = roles.rules;
  for (const NodeLine& line : lines) {
    if (!line.replica_of.empty() || !line.slots.empty()) continue;
    SiteNode node = SiteNodeOf(line, zones);
    const auto matches = [&](const SlotlessRoles::Rule& rule) {
      return MatchesLine(rule.glob, line, node);
    };
    std::erase_if(unused, matches);
    if ((line.flags & (kFailed | kNoAddress | kHandshake | kReplica)) != 0) continue;
    const auto rule = std::ranges::find_if(roles.rules, matches);
    if (rule == roles.rules.end()) site.unknown.push_back(node.name);
    const std::optional<LayoutRole> role = rule == roles.rules.end() ? roles.otherwise : rule->role;
    if (!role) continue;
    node.role = *role;
    site.others.push_back(std::move(node));
  }
  std::ranges::sort(site.others, {}, &SiteNode::name);
  std::ranges::sort(site.unknown);
  const auto idle = std::ranges::find_if(unused, &SlotlessRoles::Rule::must_match);
  if (idle == unused.end()) return absl::OkStatus();
  return absl::InvalidArgumentError(fmt::format("no node without slots matches {}", idle->glob));
}

// Shards in the order of their slots. Says which nodes are left out.
absl::StatusOr<Site> SiteOfLines(const std::vector<NodeLine>& lines,
                                 const std::vector<ZoneRule>& rules, const SlotlessRoles& roles) {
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
  }
  const auto failing = std::ranges::count_if(primaries, [](const auto& primary) {
    return (primary.second->flags & (kFailed | kPossiblyFailed)) != 0;
  });
  if (failing > 0) {
    site.notes.push_back(fmt::format(
        "The listing marks {} of its primaries as failing; they are simulated as healthy.",
        failing));
  }
  if (absl::Status added = AddSlotlessNodes(lines, rules, roles, site); !added.ok()) return added;
  if (const size_t others = lines.size() - site.Nodes().size(); others > 0) {
    site.notes.push_back(fmt::format(
        "Left out as failed, spare or without a role: {} of the listed nodes.", others));
  }
  return site;
}

}  // namespace

std::vector<SiteNode> Site::Nodes() const {
  std::vector<SiteNode> nodes;
  for (const Shard& shard : shards) nodes.push_back(shard[0]);
  for (const Shard& shard : shards) nodes.insert(nodes.end(), shard.begin() + 1, shard.end());
  nodes.insert(nodes.end(), others.begin(), others.end());
  return nodes;
}

std::vector<std::string> Site::Zones() const {
  std::vector<std::string> zones;
  for (const SiteNode& node : Nodes()) {
    if (std::ranges::find(zones, node.zone) == zones.end()) zones.push_back(node.zone);
  }
  return zones;
}

size_t Site::Count(LayoutRole role) const {
  return static_cast<size_t>(std::ranges::count(Nodes(), role, &SiteNode::role));
}

SiteNode SiteNodeAt(const std::string& ip, uint16_t port) {
  const std::string name = fmt::format("{}:{}", ip, port);
  // A cluster on loopback stands for one on many hosts.
  const bool is_local = ip.empty() || ip.starts_with("127.") || ip == "::1" || ip == "localhost";
  return {name, is_local ? name : ip, ""};
}

absl::StatusOr<Site> SpreadSite(size_t shards, size_t replicas, size_t zones,
                                const std::vector<LayoutRole>& others) {
  const ClusterLayout layout{shards, replicas};
  if (const absl::Status size = CheckSiteSize(layout.nodes() + others.size()); !size.ok())
    return size;
  Site site;
  site.shards.resize(shards);
  for (NodeNumber i = 0; i < layout.nodes(); ++i) {
    const std::string name = fmt::format("node{}", i);
    site.shards[layout.ShardOf(i)].push_back({name, name, ZoneName(layout.ZoneOf(i, zones))});
  }
  for (const LayoutRole role : others) {
    const std::string name = fmt::format("node{}", layout.nodes() + site.others.size());
    site.others.push_back({name, name, "", role});
  }
  AssumeZones(site, zones);
  return site;
}

absl::StatusOr<Site> WithZones(Site site, const std::vector<ZoneRule>& rules, size_t zones) {
  const auto name_zone = [&rules](SiteNode& node) {
    for (const ZoneRule& rule : rules) {
      if (node.zone.empty() && (GlobMatch(rule.glob, node.host) || GlobMatch(rule.glob, node.name)))
        node.zone = rule.zone;
    }
    // A layout separates names and roles by these.
    std::ranges::replace_if(
        node.zone, [](char c) { return c == ',' || c == ':' || (c >= 0 && c <= ' '); }, '_');
  };
  for (Site::Shard& shard : site.shards) {
    std::ranges::for_each(shard, name_zone);
    if (shard.size() <= 1 + kSiteReplicasMax) continue;
    return absl::InvalidArgumentError(fmt::format("{} has {} replicas; at most {} are simulated",
                                                  shard[0].name, shard.size() - 1,
                                                  kSiteReplicasMax));
  }
  std::ranges::for_each(site.others, name_zone);
  const std::vector<SiteNode> nodes = site.Nodes();
  if (const absl::Status size = CheckSiteSize(nodes.size()); !size.ok()) return size;
  const auto nowhere = std::ranges::find(nodes, "", &SiteNode::zone);
  if (nowhere == nodes.end()) return site;
  if (!rules.empty() || site.Zones().size() > 1) {
    return absl::InvalidArgumentError(
        fmt::format("{} lies in no zone; name its zone with --zone NAME=GLOB", nowhere->name));
  }
  AssumeZones(site, zones);
  if (zones > 1) {
    site.notes.push_back(
        fmt::format("No zones are named: the hosts are ASSUMED to be spread well over {}. Name the "
                    "real ones: --zone 'a=10.0.1.*'",
                    site.Zones().size()));
  }
  return site;
}

absl::StatusOr<Site> ListedSite(std::string_view bytes, const std::vector<ZoneRule>& rules,
                                size_t zones, const SlotlessRoles& roles) {
  if (bytes.size() > kListingBytesMax) return absl::InvalidArgumentError("is longer than 4 MiB");
  const absl::StatusOr<std::string> text = PlainText(bytes);
  if (!text.ok()) return text.status();
  const absl::StatusOr<std::vector<NodeLine>> lines = NodeLinesOf(Unquoted(*text));
  if (!lines.ok()) return lines.status();
  absl::StatusOr<Site> site = SiteOfLines(*lines, rules, roles);
  if (!site.ok()) return site;
  return WithZones(*std::move(site), rules, zones);
}

}  // namespace norn::scenarios
