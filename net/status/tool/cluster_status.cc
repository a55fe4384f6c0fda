#include "net/status/tool/cluster_status.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <algorithm>
#include <array>
#include <map>
#include <set>
#include <tuple>
#include <utility>
#include "engine/base/check.h"
#include "engine/base/sha256.h"
#include "engine/cluster/vote/fitting_voters.h"
#include "net/status/tool/crosscheck.h"
#include "net/status/tool/key_usage.h"
#include "net/status/tool/problems.h"
#include "net/wire/address_text.h"

namespace norn::net::status {
namespace {

constexpr size_t kNamedMax = 4;
constexpr int64_t kPongWithinMs = 500;

bool HasAnswered(const NodeReport& report) {
  return report.outcome == NodeReport::Outcome::kAnswered;
}

template <typename Name>
std::string ShortList(std::span<const size_t> some, Name name) {
  std::vector<std::string> names;
  for (const size_t one : some.first(std::min(some.size(), kNamedMax))) names.push_back(name(one));
  const std::string list = fmt::format("{}", fmt::join(names, ", "));
  return some.size() > kNamedMax ? fmt::format("{} and {} more", list, some.size() - kNamedMax)
                                 : list;
}

// Returns null outside a cluster.
const NodeReport* BestView(const std::deque<NodeReport>& reports) {
  if (reports.front().Text("cluster_enabled") == "0") return nullptr;
  const auto rank = [](const NodeReport& report) {
    const Layout& view = report.view;
    const auto up = std::ranges::count(view.nodes, true, &LayoutNode::up);
    // A node that has just restarted suspects none, but has no links either.
    const auto linked = std::ranges::count_if(
        view.nodes, [](const LayoutNode& node) { return node.up && node.line.connected; });
    const bool hears_most = view.HasMajority() || 2 * linked > std::ssize(view.nodes);
    uint64_t epochs = 0;
    for (const LayoutNode& node : view.nodes)
      epochs += node.line.config_epoch * node.line.slots.count();
    return std::tuple(report.lists_all && HasAnswered(report), !report.is_forgotten(), epochs,
                      hears_most, report.has_votes, view.electorate.table, view.HasMajority(),
                      linked, -up);
  };
  const NodeReport& best = *std::ranges::max_element(reports, {}, rank);
  return best.lists_all && HasAnswered(best) ? &best : nullptr;
}

std::map<cluster::NodeId, std::vector<SlotRange>> OwnersIn(const Layout& view) {
  std::map<cluster::NodeId, std::vector<SlotRange>> owners;
  for (const LayoutNode& node : view.nodes) {
    if (!node.line.slots.empty()) owners[node.line.id] = node.line.slots.Ranges();
  }
  return owners;
}

// Puts what a node says of itself in place of what others have heard.
void TakeOwnFacts(const NodeReport& report, LayoutNode& node) {
  const LayoutNode* const self = report.view.Self();
  if (self != nullptr) node.line.open_slots = self->line.open_slots;
  if (self != nullptr && report.has_votes) {
    const LayoutNode listed = std::exchange(node, *self);
    node.line = listed.line;
    node.host = listed.host;
    node.votes = listed.votes;
  } else if (report.fields.contains("role")) {
    node.has_data =
        report.Text("master_link_status") != "down" || report.Number("master_repl_offset") > 1;
    node.witness = report.Number("cluster_witness") == 1;
    node.endpoint_only = report.Number("cluster_endpoint_only") == 1;
    node.in_sync_set = report.Number("sync_member") == 1;
    node.eligible &= node.has_data && (node.in_sync_set || report.Text("sync_set").empty());
    node.min_replicas_to_write = report.Number("min_replicas_to_write");
  }
  node.loading |= report.Number("loading") == 1 || report.ping.starts_with("LOADING");
  node.link_broken |= report.Text("master_link_status") == "down";
  node.offset = std::max(node.offset, report.Number("master_repl_offset"));
  if (node.line.availability_zone.empty())
    node.line.availability_zone = report.Text("availability_zone");
}

// `is_heard`: another node has a working link to it.
NodeState StateOf(const NodeReport& report, const LayoutNode& listed, bool is_heard) {
  // A node clears the address of a member when another id answers there.
  if ((listed.line.flags & cluster::node_flag::kNoAddress) != 0 && !HasAnswered(report))
    return NodeState::kReplaced;
  switch (report.outcome) {
    case NodeReport::Outcome::kAnswered:
      return listed.up ? NodeState::kUp : NodeState::kCutOff;
    case NodeReport::Outcome::kFull:
    case NodeReport::Outcome::kProtected:
    case NodeReport::Outcome::kDenied:
      return listed.up ? NodeState::kUnasked : NodeState::kCutOff;
    case NodeReport::Outcome::kOtherNode:
      return NodeState::kReplaced;
    case NodeReport::Outcome::kNoConnection:
      return is_heard ? NodeState::kUnasked : NodeState::kSilent;
    case NodeReport::Outcome::kSilent:
      break;
  }
  if (listed.up && listed.busy) return NodeState::kBusy;
  return NodeState::kSilent;
}

void AddNode(ClusterStatus& status, LayoutNode listed, NodeStatus node) {
  if (node.has_answered()) TakeOwnFacts(node.report, listed);
  listed.up = node.state <= NodeState::kBusy;
  node.report.view = {};
  status.layout.nodes.push_back(std::move(listed));
  status.nodes.push_back(std::move(node));
}

void AddClusterNodes(ClusterStatus& status, const std::deque<NodeReport>& reports,
                     const NodeReport& best) {
  std::map<cluster::NodeId, const NodeReport*> by_id;
  for (const NodeReport& report : reports) {
    if (report.is_endpoint) continue;
    const NodeReport*& chosen = by_id[report.at.id];
    if (chosen == nullptr || report.outcome > chosen->outcome) chosen = &report;
  }
  const auto owners = OwnersIn(best.view);
  std::vector<LayoutNode> listing = best.view.nodes;
  std::ranges::stable_sort(listing, {},
                           [&](const LayoutNode& node) { return ClientAddress(node, status.tls); });
  for (LayoutNode& listed : listing) {
    NodeStatus node{.name = ClientAddress(listed, status.tls), .suspected = !listed.up};
    if (node.name.empty()) node.name = listed.line.id.short_name();
    if (by_id.contains(listed.line.id)) node.report = *by_id[listed.line.id];
    const int64_t pinged_ms = listed.line.ping_sent_ms;
    const bool is_overdue =
        pinged_ms != 0 &&
        pinged_ms < WallTime{best.Number("server_time_usec")}.unix_ms() - kPongWithinMs;
    node.state = StateOf(node.report, listed, listed.up && listed.line.connected && !is_overdue);
    if (node.state == NodeState::kUp && node.report.lists_all &&
        OwnersIn(node.report.view) != owners)
      node.state = NodeState::kDisagrees;
    AddNode(status, std::move(listed), std::move(node));
  }
  status.layout.electorate = best.view.electorate;
  const auto may_be_norn = [](const NodeStatus& node) {
    return !node.report.fields.contains("role") || node.report.fields.contains("norn_version");
  };
  if (!best.has_votes) DeriveVotes(std::ranges::all_of(status.nodes, may_be_norn), status);
}

// A server and its replicas are one shard with all slots. Their ids are made up from their addresses.
void AddServers(ClusterStatus& status, const std::deque<NodeReport>& reports) {
  status.layout.is_cluster = false;
  const auto id_of = [](const NodeReport& report) {
    return *cluster::NodeId::Parse(Sha256Hex(report.at.address).substr(0, cluster::kNodeIdChars));
  };
  auto primary = std::ranges::find_if(reports, HasAnswered);
  for (size_t hops = 0; hops < reports.size(); ++hops) {
    const std::string above =
        AddressText(primary->Text("master_host"), primary->Number("master_port"));
    const auto next = std::ranges::find_if(
        reports, [&](const NodeReport& report) { return report.at.address == above; });
    if (next == reports.end()) break;
    primary = next;
  }
  const bool is_followed = std::ranges::any_of(reports, [&](const NodeReport& report) {
    return report.Text("master_link_status") == "up" &&
           primary->at.address ==
               AddressText(report.Text("master_host"), report.Number("master_port"));
  });
  std::set<std::string> processes = {primary->Text("run_id")};
  for (const NodeReport& report : reports) {
    const bool leads = &report == &*primary;
    if (!leads && report.fields.contains("role") && report.Text("master_host").empty()) continue;
    if (!leads && report.fields.contains("run_id") &&
        !processes.insert(report.Text("run_id")).second)
      continue;
    LayoutNode listed{.line = {.id = id_of(report)}, .host = HostOfAddress(report.at.address)};
    if (leads) listed.line.slots = SlotSet::All();
    if (!leads) listed.line.replica_of = id_of(*primary);
    AddNode(status, listed,
            {.name = report.at.address,
             .state = StateOf(report, listed, leads && is_followed),
             .report = report});
  }
}

// The winner of a failover knows the most about it.
std::vector<Failover> MergedFailovers(const std::deque<NodeReport>& reports) {
  std::map<std::pair<uint64_t, cluster::NodeId>, Failover> by_epoch;
  for (const NodeReport& report : reports) {
    if (!HasAnswered(report)) continue;
    for (const Failover& seen : report.failovers) {
      Failover& kept = by_epoch.try_emplace({seen.epoch, seen.to}, seen).first->second;
      const bool ended = kept.cause == FailoverCause::kProcessEnded;
      if (seen.cause == FailoverCause::kProcessEnded && kept.cause == FailoverCause::kSilent)
        kept = seen;
      if (report.at.id == seen.to && seen.duration_ms >= 0 &&
          (!ended || seen.cause != FailoverCause::kSilent))
        kept = seen;
    }
  }
  std::vector<Failover> failovers;
  for (auto at = by_epoch.rbegin();
       at != by_epoch.rend() && failovers.size() < FailoverHistory::kKeptMax; ++at)
    failovers.push_back(at->second);
  return failovers;
}

// The rules of survival.h assume that the nodes which are up hear each other, and agree on the primaries. A proxy has no part in them.
void WithdrawUnprovenSurvival(ClusterStatus& status) {
  const auto is_proxy = [&status](size_t node) { return status.layout.nodes[node].endpoint_only; };
  for (const MissingLink& cut : status.bus_cuts) {
    if (!is_proxy(cut.from) && !is_proxy(cut.to))
      status.survival_unknown = "some nodes do not hear each other";
  }
  if (std::ranges::any_of(status.nodes, &NodeStatus::is_rival))
    status.survival_unknown = "a shard has two primaries";
  if (!status.survival_unknown.empty())
    std::erase_if(status.losses, [](const Loss& loss) { return !loss.is_fatal(); });
}

// Returns "" if the reports are those of a server outside a cluster.
std::string WhyNoNodes(const std::deque<NodeReport>& reports) {
  const auto first = std::ranges::find_if(reports, HasAnswered);
  if (first == reports.end()) {
    const bool is_full = reports.front().outcome == NodeReport::Outcome::kFull;
    return reports.front().error + (is_full ? ". Ask another node, or close a client" : "");
  }
  if (first->fields.contains("sentinel_masters"))
    return "this is the port of a Sentinel. Give the port of a data node";
  if (first->is_endpoint)
    return "this endpoint names no node that answers, or the user may not run NODESTATUS. "
           "Give a node's own port";
  if (first->Text("cluster_enabled") == "1")
    return "it lists no nodes: it is starting, or the user may not run NODESTATUS or CLUSTER NODES";
  return first->fields.contains("cluster_enabled") ? "" : first->error;
}

}  // namespace

std::string_view NameOf(Verdict verdict) {
  return std::array{"healthy", "degraded", "down", "unreachable"}.at(static_cast<size_t>(verdict));
}

std::string_view NameOf(NodeState state) {
  return std::array{"up", "disagrees", "unasked", "busy", "cut-off", "silent", "replaced"}.at(
      static_cast<size_t>(state));
}

std::string ClusterStatus::NamesOf(std::span<const size_t> some) const {
  return ShortList(some, [this](size_t node) { return nodes[node].name; });
}

std::string ClusterStatus::ShardNames(std::span<const size_t> some) {
  return (some.size() == 1 ? "shard " : "shards ") +
         ShortList(some, [](size_t shard) { return std::to_string(shard + 1); });
}

std::string ClusterStatus::NameOfId(const cluster::NodeId& id) const {
  const std::vector<size_t> found =
      NodesWhere([&](size_t i) { return layout.nodes[i].line.id == id; });
  return found.empty() ? id.short_name() : nodes[found[0]].name;
}

std::vector<size_t> ClusterStatus::NodesWhere(absl::FunctionRef<bool(size_t)> holds) const {
  std::vector<size_t> found;
  for (size_t i = 0; i < nodes.size(); ++i) {
    if (holds(i)) found.push_back(i);
  }
  return found;
}

void DeriveVotes(bool all_norn, ClusterStatus& status) {
  Layout& layout = status.layout;
  const std::vector<LayoutShard> shards = layout.Shards();
  std::vector<size_t> others = status.NodesWhere([&](size_t i) { return layout.nodes[i].witness; });
  for (const LayoutShard& shard : shards) {
    for (const size_t member : std::span(shard.members).subspan(1)) {
      if ((layout.nodes[member].line.flags & cluster::node_flag::kFailed) == 0)
        others.push_back(member);
    }
  }
  if (!all_norn) others.clear();
  status.votes_estimated = all_norn;
  layout.electorate = {.norn_rules = all_norn, .table = all_norn ? 1U : 0U};
  for (const size_t other : others) layout.nodes[other].votes = 1;
  for (const LayoutShard& shard : shards) {
    layout.nodes[shard.primary()].votes = cluster::VotesOfPrimary(
        static_cast<uint32_t>(shards.size()), static_cast<uint32_t>(others.size()));
  }
  for (const LayoutNode& node : layout.nodes)
    layout.electorate.size += static_cast<uint32_t>(node.votes);
}

ClusterStatus StatusOf(const Target& target, const std::deque<NodeReport>& reports, WallTime now) {
  CHECK(!reports.empty());
  ClusterStatus status{.unix_ms = now.unix_ms(),
                       .target = target.address,
                       .tls = target.tls,
                       .through_endpoint = reports.front().is_endpoint};
  if (const NodeReport* const best = BestView(reports)) {
    AddClusterNodes(status, reports, *best);
    CrosscheckViews(reports, status);
  } else if (const std::string why = WhyNoNodes(reports);
             why.empty() && std::ranges::any_of(reports, HasAnswered)) {
    AddServers(status, reports);
  } else {
    status.problems.push_back({.code = "unreachable",
                               .text = why.find(target.address) == std::string::npos
                                           ? fmt::format("{}: {}", target.address, why)
                                           : why});
    return status;
  }
  status.through_endpoint &= std::ranges::none_of(status.nodes, &NodeStatus::has_answered);
  status.shards = status.layout.Shards();
  status.unassigned = SlotSet::All();
  for (const LayoutNode& node : status.layout.nodes) status.unassigned -= node.line.slots;
  status.losses = SingleLosses(status.layout);
  status.failovers = MergedFailovers(reports);
  SumKeyUsage(status);
  FindOutages(reports, status);
  FindWarnings(status);
  WithdrawUnprovenSurvival(status);
  std::ranges::stable_sort(status.problems, {}, [](const Problem& problem) {
    return std::pair(problem.code != kTwoPrimaries, problem.severity);
  });
  Problem::Severity worst = Problem::Severity::kNote;
  for (const Problem& problem : status.problems) worst = std::min(worst, problem.severity);
  status.verdict = std::array{Verdict::kDown, Verdict::kDegraded, Verdict::kHealthy}.at(
      static_cast<size_t>(worst));
  return status;
}

}  // namespace norn::net::status
