// The subcommands of CLUSTER that only tell: nodes, slots, shards, links, counters. Where clients are told an address, it is the
// one that this client should use: with or without TLS, of its address family.
//
// Valkey: lists nodes, shards and replicas in the order of a hash table or of their arrival; here they are ordered by id.

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <iterator>
#include <map>
#include <tuple>
#include <vector>

#include "engine/cluster/commands/cluster_command_rows.h"

namespace norn::cluster {
namespace {

// As CLUSTER INFO lists the counters; by the names that messages have there.
constexpr std::array<std::string_view, 13> kCounterOrder = {
    "ping",   "pong",    "meet",   "fail",         "publish",   "auth-req", "auth-ack",
    "update", "mfstart", "module", "publishshard", "auth-nack", "norn"};

// A node as this client is to see it.
class Shown {
 public:
  Shown(const ClusterCall& call, const ClusterNode& node)
      : type_(call.member->options().preferred_endpoint),
        tls_(call.session.tls),
        line_(call.member->report().LineOf(node)) {
    const std::string ip = call.member->report().ClientIp(node, call.session.came_by_ipv6());
    line_.ip = IpText::Parse(ip).value_or(line_.ip);
    line_.tcp_port = call.member->report().ClientPort(node, /*tls=*/false);
    line_.tls_port = call.member->report().ClientPort(node, /*tls=*/true);
  }

  const NodeLine& line() const { return line_; }
  std::string_view ip() const { return line_.ip.view(); }
  const std::string& hostname() const { return line_.hostname; }
  uint16_t port() const { return tls_ ? line_.tls_port : line_.tcp_port; }
  // As the option cluster-preferred-endpoint-type wants it.
  std::string_view endpoint() const {
    if (type_ == MemberOptions::Endpoint::kIp) return ip();
    if (type_ == MemberOptions::Endpoint::kUnknown) return "";
    return hostname().empty() ? "?" : std::string_view(hostname());
  }
  MemberOptions::Endpoint type() const { return type_; }

  std::string Line() const {
    std::string text;
    AppendNodeLine(line_, tls_ ? NodeLineForm::kTlsClient : NodeLineForm::kTcpClient, text);
    return text;
  }

 private:
  MemberOptions::Endpoint type_;
  bool tls_;
  NodeLine line_;
};

// While a primary is away, its replicas have the best data there is, and clients need their addresses.
bool LacksPrimarysData(const ClusterCall& call, const ClusterNode& replica) {
  if (replica.offset == 0) return true;
  const ClusterNode* const primary = call.member->view().Find(replica.primary);
  if (!replica.data.link_broken || primary == nullptr || primary->data.loading) return false;
  return primary == &call.member->view().self() ||
         (primary->health == Health::kUp && call.member->AnswersOnLink(primary->id));
}

// ---- SLOTS ----

void AppendOwner(const Shown& node, ReplyWriter& reply) {
  reply.Array(4);
  if (node.type() == MemberOptions::Endpoint::kUnknown) {
    reply.Null();
  } else {
    reply.Bulk(node.endpoint());
  }
  reply.Integer(node.port());
  reply.Bulk(node.line().id.view());
  const bool with_ip = node.type() != MemberOptions::Endpoint::kIp;
  const bool with_name =
      node.type() != MemberOptions::Endpoint::kHostname && !node.hostname().empty();
  const std::string& zone = node.line().availability_zone;
  reply.Map((with_ip ? 1 : 0) + (with_name ? 1 : 0) + (zone.empty() ? 0 : 1));
  if (with_ip) {
    reply.Bulk("ip");
    reply.Bulk(node.ip());
  }
  if (with_name) {
    reply.Bulk("hostname");
    reply.Bulk(node.hostname());
  }
  if (!zone.empty()) {
    reply.Bulk("availability-zone");
    reply.Bulk(zone);
  }
}

// The bytes that stand for a primary and its readable replicas in each of its ranges.
struct OwnerReply {
  size_t nodes = 0;
  ByteBuffer bytes;
};

OwnerReply ReplyOf(const ClusterCall& call, const ClusterNode& primary) {
  OwnerReply owner;
  ReplyWriter reply(owner.bytes, call.reply.resp());
  AppendOwner(Shown(call, primary), reply);
  owner.nodes = 1;
  for (const ClusterNode* replica : call.member->view().ReplicasOf(primary.id)) {
    if (replica->health == Health::kFailed || LacksPrimarysData(call, *replica)) continue;
    AppendOwner(Shown(call, *replica), reply);
    ++owner.nodes;
  }
  return owner;
}

struct OwnedRange {
  SlotRange range;
  NodeId owner;
};

std::vector<OwnedRange> RangesBySlot(const Topology& view) {
  std::vector<OwnedRange> ranges;
  for (const auto& [id, node] : view.nodes()) {
    for (const SlotRange range : node.slots) ranges.push_back({range, id});
  }
  std::sort(ranges.begin(), ranges.end(),
            [](const OwnedRange& a, const OwnedRange& b) { return a.range.first < b.range.first; });
  return ranges;
}

// ---- SHARDS ----

void AppendMember(const ClusterCall& call, const ClusterNode& node) {
  ReplyWriter& reply = call.reply;
  const Shown shown(call, node);
  const NodeLine& line = shown.line();
  reply.Map(6 + (line.tcp_port != 0) + (line.tls_port != 0) + !shown.hostname().empty() +
            !line.availability_zone.empty());
  const auto text = [&](std::string_view name, std::string_view value) {
    reply.Bulk(name);
    reply.Bulk(value);
  };
  const auto number = [&](std::string_view name, int64_t value) {
    reply.Bulk(name);
    reply.Integer(value);
  };
  text("id", node.id.view());
  if (line.tcp_port != 0) number("port", line.tcp_port);
  if (line.tls_port != 0) number("tls-port", line.tls_port);
  text("ip", shown.ip());
  text("endpoint", shown.endpoint());
  if (!shown.hostname().empty()) text("hostname", shown.hostname());
  text("role", node.is_primary() ? "master" : "replica");
  number("replication-offset", node.offset);
  const bool loads = !node.is_primary() && LacksPrimarysData(call, node);
  text("health", node.health == Health::kFailed ? "fail" : loads ? "loading" : "online");
  if (!line.availability_zone.empty()) text("availability-zone", line.availability_zone);
}

void AppendShard(const ClusterCall& call, const std::vector<const ClusterNode*>& nodes) {
  ReplyWriter& reply = call.reply;
  const auto owner = std::find_if(nodes.begin(), nodes.end(),
                                  [](const ClusterNode* node) { return node->owns_slots(); });
  reply.Map(3);
  reply.Bulk("slots");
  reply.Array(owner == nodes.end() ? 0 : 2 * (*owner)->slots.size());
  if (owner != nodes.end()) {
    for (const SlotRange range : (*owner)->slots) {
      reply.Integer(range.first.value);
      reply.Integer(range.last.value);
    }
  }
  reply.Bulk("nodes");
  reply.Array(nodes.size());
  for (const ClusterNode* node : nodes) AppendMember(call, *node);
  reply.Bulk("id");
  reply.Bulk(nodes.front()->shard.view());
}

// ---- INFO ----

void AppendCounters(const std::map<std::string_view, uint64_t>& counters,
                    const std::map<std::string_view, uint64_t>& at_reset, std::string_view way,
                    std::string& out) {
  uint64_t total = 0;
  for (const std::string_view type : kCounterOrder) {
    const auto counter = counters.find(type);
    if (counter == counters.end()) continue;
    const uint64_t count = counter->second - (at_reset.contains(type) ? at_reset.at(type) : 0);
    if (count == 0) continue;
    total += count;
    fmt::format_to(std::back_inserter(out), "cluster_stats_messages_{}_{}:{}\r\n", type, way,
                   count);
  }
  fmt::format_to(std::back_inserter(out), "cluster_stats_messages_{}:{}\r\n", way, total);
}

// No module talks on the bus.
void AppendTraffic(const BusTraffic& traffic, std::string& out) {
  const auto append = [&](std::string_view kind, uint64_t sent, uint64_t received) {
    fmt::format_to(std::back_inserter(out),
                   "cluster_stats_{0}bytes_sent:{1}\r\ncluster_stats_{0}bytes_received:{2}\r\n",
                   kind, sent, received);
  };
  append("", traffic.sent.bytes, traffic.received.bytes);
  append("pubsub_", traffic.sent.pubsub_bytes, traffic.received.pubsub_bytes);
  append("module_", 0, 0);
}

}  // namespace

std::string ClusterInfo(const Member& member, ClusterHost& host) {
  const Topology& view = member.view();
  std::map<Health, uint64_t> slots;
  std::map<Health, uint64_t> nodes;
  std::map<Health, uint64_t> voters;
  uint64_t assigned = 0;
  uint64_t owners = 0;
  for (const auto& [id, node] : view.nodes()) {
    slots[node.health] += node.slot_count;
    ++nodes[node.health];
    voters[node.health] += node.votes > 0 ? 1 : 0;
    assigned += node.slot_count;
    owners += node.owns_slots();
  }
  const ClusterNode& self = view.self();
  const ClusterNode* speaks_for = self.is_primary() ? &self : view.Find(self.primary);
  std::string out = fmt::format(
      "cluster_state:{}\r\n"
      "cluster_slots_assigned:{}\r\n"
      "cluster_slots_ok:{}\r\n"
      "cluster_slots_pfail:{}\r\n"
      "cluster_slots_fail:{}\r\n"
      "cluster_nodes_pfail:{}\r\n"
      "cluster_nodes_fail:{}\r\n"
      "cluster_voting_nodes_pfail:{}\r\n"
      "cluster_voting_nodes_fail:{}\r\n"
      "cluster_known_nodes:{}\r\n"
      "cluster_size:{}\r\n"
      "cluster_current_epoch:{}\r\n"
      "cluster_my_epoch:{}\r\n",
      member.serves() && host.TakesWrites() ? "ok" : "fail", assigned, slots[Health::kUp],
      slots[Health::kSuspected], slots[Health::kFailed], nodes[Health::kSuspected],
      nodes[Health::kFailed], voters[Health::kSuspected], voters[Health::kFailed],
      member.report().Lines().size(), owners, view.current_epoch(),
      speaks_for != nullptr ? speaks_for->config_epoch : 0);
  if (self.told.endpoint_only) {
    // Unlike cluster_state, this stays true while one shard fails over.
    const bool complete = assigned == kSlotCount || (assigned > 0 && member.serves());
    out += fmt::format("cluster_routes_known:{:d}\r\n", complete && self.hears_quorum);
  }
  const BusCounters at_reset = host.messages_at_reset();
  AppendCounters(member.counters().sent, at_reset.sent, "sent", out);
  AppendCounters(member.counters().received, at_reset.received, "received", out);
  AppendTraffic(host.traffic(), out);
  return out +
         fmt::format("total_cluster_links_buffer_limit_exceeded:{}\r\n", host.links_over_limit());
}

namespace cluster_command {

void Info(const ClusterCall& call) {
  call.reply.Verbatim("txt", ClusterInfo(*call.member, call.host));
}

void Links(const ClusterCall& call) {
  std::vector<LinkRow> rows = call.member->report().Links();
  std::sort(rows.begin(), rows.end(), [](const LinkRow& a, const LinkRow& b) {
    return std::tuple(a.node, !a.outgoing, a.link) < std::tuple(b.node, !b.outgoing, b.link);
  });
  ReplyWriter& reply = call.reply;
  reply.Array(rows.size());
  for (const LinkRow& row : rows) {
    const ClusterHost::SendBuffer buffer = call.host.SendBufferOf(row.link);
    reply.Map(6);
    reply.Bulk("direction");
    reply.Bulk(row.outgoing ? "to" : "from");
    reply.Bulk("node");
    reply.Bulk(row.node.view());
    reply.Bulk("create-time");
    reply.Integer(row.created_unix_ms);
    reply.Bulk("events");
    reply.Bulk(buffer.used_bytes > 0 ? "rw" : "r");
    reply.Bulk("send-buffer-allocated");
    reply.Integer(static_cast<int64_t>(buffer.allocated_bytes));
    reply.Bulk("send-buffer-used");
    reply.Integer(static_cast<int64_t>(buffer.used_bytes));
  }
}

void MyId(const ClusterCall& call) { call.reply.Bulk(call.member->view().self().id.view()); }

void MyShardId(const ClusterCall& call) {
  call.reply.Bulk(call.member->view().self().shard.view());
}

void Nodes(const ClusterCall& call) {
  const Topology& view = call.member->view();
  const bool tls = call.session.tls;
  std::string text;
  for (const NodeLine& line : call.member->report().Lines()) {
    const ClusterNode* node = view.Find(line.id);
    if (node != nullptr) {
      text += Shown(call, *node).Line();
    } else {
      AppendNodeLine(line, tls ? NodeLineForm::kTlsClient : NodeLineForm::kTcpClient, text);
    }
    text += '\n';
  }
  call.reply.Verbatim("txt", text);
}

void Replicas(const ClusterCall& call) {
  const ClusterNode* node = NodeAt(call, 2);
  if (node == nullptr) return;
  if (!node->is_primary()) return call.reply.Error("ERR The specified node is not a master");
  const std::vector<const ClusterNode*> replicas = call.member->view().ReplicasOf(node->id);
  call.reply.Array(replicas.size());
  for (const ClusterNode* replica : replicas) call.reply.Bulk(Shown(call, *replica).Line());
}

void Shards(const ClusterCall& call) {
  std::map<ClusterShardId, std::vector<const ClusterNode*>> shards;
  for (const auto& [id, node] : call.member->view().nodes()) {
    if (!node.told.endpoint_only) shards[node.shard].push_back(&node);
  }
  call.reply.Array(shards.size());
  for (const auto& [id, nodes] : shards) AppendShard(call, nodes);
}

void Slots(const ClusterCall& call) {
  const Topology& view = call.member->view();
  const std::vector<OwnedRange> ranges = RangesBySlot(view);
  std::map<NodeId, OwnerReply> owners;
  for (const OwnedRange& owned : ranges) {
    if (!owners.contains(owned.owner)) {
      owners.emplace(owned.owner, ReplyOf(call, *view.Find(owned.owner)));
    }
  }
  call.reply.Array(ranges.size());
  for (const OwnedRange& owned : ranges) {
    const OwnerReply& owner = owners.at(owned.owner);
    call.reply.Array(2 + owner.nodes);
    call.reply.Integer(owned.range.first.value);
    call.reply.Integer(owned.range.last.value);
    call.reply.Raw(owner.bytes.view());
  }
}

}  // namespace cluster_command
}  // namespace norn::cluster
