#include "net/status/model/layout.h"

#include <fmt/format.h>
#include <algorithm>
#include <map>
#include <string_view>
#include <utility>
#include "absl/strings/str_split.h"
#include "engine/base/number.h"

namespace norn::net::status {
namespace {

using cluster::node_flag::kFailed;
using cluster::node_flag::kPossiblyFailed;

constexpr std::pair<std::string_view, bool LayoutNode::*> kFlagFacts[] = {
    {"witness", &LayoutNode::witness},
    {"endpoint-only", &LayoutNode::endpoint_only},
    {"data", &LayoutNode::has_data},
    {"eligible", &LayoutNode::eligible},
    {"loading", &LayoutNode::loading},
    {"disk-stalled", &LayoutNode::disk_stalled},
    {"cannot-save", &LayoutNode::cannot_save},
    {"busy", &LayoutNode::busy},
    {"link-broken", &LayoutNode::link_broken},
    {"in-sync", &LayoutNode::in_sync_set},
    {"sync-eligible", &LayoutNode::may_join_sync_set},
};
constexpr std::pair<std::string_view, int64_t LayoutNode::*> kNumberFacts[] = {
    {"set-version", &LayoutNode::set_version},
    {"votes", &LayoutNode::votes},
    {"term", &LayoutNode::term},
    {"offset", &LayoutNode::offset},
    {"min-sync", &LayoutNode::min_sync_replicas},
    {"min-replicas", &LayoutNode::min_replicas_to_write},
};
// More than any node has, and few enough for every sum.
constexpr int64_t kNodeVotesMax = 1 << 20;

LayoutNode NodeOfLine(cluster::NodeLine line) {
  LayoutNode node{.line = std::move(line)};
  node.host = node.line.ip.view();
  node.up = (node.line.flags & (kFailed | kPossiblyFailed)) == 0;
  node.eligible = node.is_primary() || (node.line.flags & cluster::node_flag::kNoFailover) == 0;
  return node;
}

void ReadLayoutFact(std::string_view fact, LayoutNode& node) {
  const size_t equals = fact.find('=');
  const int64_t value = std::max<int64_t>(ParseInt64(fact.substr(equals + 1)).value_or(0), 0);
  for (const auto& [name, field] : kFlagFacts) {
    if (fact.substr(0, equals) == name) node.*field = value != 0;
  }
  for (const auto& [name, field] : kNumberFacts) {
    if (fact.substr(0, equals) == name) node.*field = value;
  }
  node.votes = std::min(node.votes, kNodeVotesMax);
}

LayoutNode NodeOfView(const cluster::Member& member, const cluster::ClusterNode& known) {
  LayoutNode node = NodeOfLine(member.report().LineOf(known));
  node.witness = known.told.witness;
  node.endpoint_only = known.told.endpoint_only;
  // Valkey's heartbeats do not tell.
  node.has_data = known.told.norn_level == 0 || known.history.has_data || known.data.has_data ||
                  (known.data.files() == cluster::KeptFiles::kLeftover && known.history.offset > 0);
  node.loading = known.data.loading;
  node.disk_stalled = known.data.disk_stalled;
  node.cannot_save = known.data.cannot_save;
  // A member describes itself at each step, so offset_at is the time of its view.
  node.busy = member.detector().IsBusy(known.id, member.view().self().offset_at);
  node.link_broken = known.data.link_broken;
  const cluster::SyncSet& set = member.election().record().SetOf(known.shard);
  node.in_sync_set = set.HasNode(known.id);
  node.set_version = static_cast<int64_t>(set.version);
  const bool is_admitted = !set.live() || node.in_sync_set;
  // A replica that is cut off from its primary may not know that it has left the set.
  node.eligible &= known.told.norn_level > 0
                       ? known.data.eligible && (is_admitted || node.is_primary())
                       : node.has_data && is_admitted;
  node.votes = member.view().voters().VotesOf(known);
  node.term = static_cast<int64_t>(known.history.reign);
  node.offset = std::max(known.offset, known.history.offset);
  node.may_join_sync_set = &known != &member.view().self() || member.data().may_join_set;
  node.min_sync_replicas = member.options().election.sync.minimum;
  return node;
}

}  // namespace

std::vector<LayoutShard> Layout::Shards() const {
  std::multimap<SlotId, size_t> primaries;
  for (size_t i = 0; i < nodes.size(); ++i) {
    const SlotSet& slots = nodes[i].line.slots;
    if (!slots.empty()) primaries.emplace(*slots.begin(), i);
  }
  std::vector<LayoutShard> shards;
  std::map<cluster::NodeId, size_t> by_primary;
  std::map<cluster::ClusterShardId, size_t> by_id;
  for (const auto& [slot, primary] : primaries) {
    const cluster::NodeLine& line = nodes[primary].line;
    by_primary[line.id] = shards.size();
    if (!line.shard_id.empty()) by_id[line.shard_id] = shards.size();
    shards.push_back({{primary}});
  }
  for (size_t i = 0; i < nodes.size(); ++i) {
    const cluster::NodeLine& line = nodes[i].line;
    if (!line.slots.empty()) continue;
    if (by_primary.contains(line.replica_of)) {
      shards[by_primary[line.replica_of]].members.push_back(i);
    } else if (by_id.contains(line.shard_id)) {
      shards[by_id[line.shard_id]].members.push_back(i);  // as a primary that was replaced
    }
  }
  return shards;
}

int64_t Layout::ReachableVotes() const {
  int64_t votes = 0;
  for (const LayoutNode& node : nodes) votes += node.usable_votes();
  return votes;
}

const LayoutNode* Layout::Self() const {
  const auto self = std::ranges::find_if(nodes, [](const LayoutNode& node) {
    return (node.line.flags & cluster::node_flag::kMyself) != 0;
  });
  return self == nodes.end() ? nullptr : &*self;
}

Layout LayoutOf(const cluster::Member& member, int64_t min_replicas_to_write) {
  Layout layout{.electorate = member.view().voters().electorate()};
  layout.nodes.reserve(member.view().nodes().size());
  for (const auto& [id, known] : member.view().nodes()) {
    layout.nodes.push_back(NodeOfView(member, known));
    layout.nodes.back().min_replicas_to_write = min_replicas_to_write;
  }
  return layout;
}

std::string LayoutNodesText(std::span<const LayoutNode> nodes) {
  std::string text;
  for (const LayoutNode& node : nodes) {
    cluster::NodeLine line = node.line;
    for (const auto& [name, field] : kFlagFacts)
      line.other_facts.push_back(fmt::format("{}={:d}", name, node.*field));
    for (const auto& [name, field] : kNumberFacts)
      line.other_facts.push_back(fmt::format("{}={}", name, node.*field));
    cluster::AppendNodeLine(line, cluster::NodeLineForm::kFile, text);
    text += '\n';
  }
  return text;
}

absl::StatusOr<std::vector<LayoutNode>> ParseLayoutNodes(const std::string& text, bool tls) {
  std::vector<LayoutNode> nodes;
  for (const auto row : absl::StrSplit(text, '\n', absl::SkipEmpty())) {
    const std::vector<std::string> words = absl::StrSplit(row, ' ', absl::SkipEmpty());
    cluster::NodeLine line;
    if (absl::Status parsed = cluster::ParseNodeLine(words, tls, line); !parsed.ok()) return parsed;
    if ((line.flags & cluster::node_flag::kHandshake) != 0) continue;
    const std::vector<std::string> facts = std::exchange(line.other_facts, {});
    nodes.push_back(NodeOfLine(std::move(line)));
    for (const std::string& fact : facts) ReadLayoutFact(fact, nodes.back());
  }
  return nodes;
}

}  // namespace norn::net::status
