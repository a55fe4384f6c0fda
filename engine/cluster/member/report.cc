#include "engine/cluster/member/report.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <utility>

#include "engine/base/check.h"
#include "engine/cluster/file/norn_memory.h"
#include "engine/cluster/member/shown_node.h"

namespace norn::cluster {

NodeLine MemberReport::LineOf(const ClusterNode& node) const {
  NodeLine line{.id = node.id,
                .ip = IpOf(node.endpoint.ip),
                .tcp_port = node.endpoint.port,
                .tls_port = node.endpoint.tls_port,
                .bus_port = node.endpoint.bus_port,
                .hostname = node.told.hostname,
                .human_nodename = node.told.human_name,
                .shard_id = node.shard,
                .flags = FlagsOf(node),
                .replica_of = node.primary,
                .config_epoch = node.config_epoch};
  if (!node.is_primary()) {
    const ClusterNode* primary = context_.view->Find(node.primary);
    line.config_epoch = primary != nullptr ? primary->config_epoch : 0;
  }
  for (const SlotRange range : node.slots) line.slots.SetRange(range);
  ClientAddresses announced = AnnouncedBy(node);
  line.client_ipv4 = std::move(announced.ipv4);
  line.client_ipv6 = std::move(announced.ipv6);
  line.client_tcp_port = announced.port;
  line.client_tls_port = announced.tls_port;
  line.availability_zone = std::move(announced.zone);
  if (&node == &context_.self()) return OwnLine(std::move(line));
  if (const Peer* peer = peers_.Find(node)) {
    line.connected = peer->own.has_value();
    const bool waits = peer->facts->ping_sent.has_value();
    line.ping_sent_ms = waits ? peer->ping_sent_wall_ms : 0;
    line.pong_received_ms = peer->pong_wall_ms;
  }
  return line;
}

NodeLine MemberReport::OwnLine(NodeLine line) const {
  const MemberOptions& options = context_.options;
  line.ip = IpOf(OwnIp());
  line.tcp_port = options.announced.port;
  line.tls_port = options.announced.tls_port;
  line.bus_port = options.announced.bus_port;
  line.flags |= node_flag::kMyself;
  line.connected = true;
  line.open_slots = slots_.OpenLines();
  return line;
}

const std::string& MemberReport::OwnIp() const {
  const std::string& announced = context_.options.announced.ip;
  return announced.empty() ? context_.own_ip : announced;
}

std::vector<NodeLine> MemberReport::Lines() const {
  std::vector<NodeLine> lines;
  for (const auto& [id, node] : context_.view->nodes()) lines.push_back(LineOf(node));
  for (const auto& [id, handshake] : handshakes_.all()) {
    lines.push_back({.id = id,
                     .ip = IpOf(handshake.ip),
                     .tcp_port = context_.options.tls ? uint16_t{0} : handshake.port,
                     .tls_port = context_.options.tls ? handshake.port : uint16_t{0},
                     .bus_port = handshake.bus_port,
                     .flags = node_flag::kHandshake,
                     .connected = handshake.link.has_value()});
  }
  return lines;
}

NodesFile MemberReport::File() const {
  NodesFile file{.current_epoch = context_.view->current_epoch(),
                 .last_vote_epoch = context_.election->record().last_vote_epoch};
  NornMemory memory{.record = context_.election->record(),
                    .data_reign = context_.recovery.stored().term,
                    .uncopied = context_.recovery.stored().shard != context_.self().shard,
                    .config_epoch = context_.self().config_epoch,
                    .member_files = context_.recovery.member_files()};
  memory.record.last_vote_epoch = 0;
  memory.norn_level = kNornLevel;
  for (const auto& [id, node] : context_.view->nodes()) {
    NodeLine& line = file.nodes.emplace_back(LineOf(node));
    line.flags = context_.recovery.StoredFlags(line);
    if (node.told.norn_level == 0) continue;
    memory.norn_nodes.insert(id);
    memory.norn_level = std::min(memory.norn_level, node.told.norn_level);
  }
  file.norn = NornMemoryText(memory);
  return file;
}

std::vector<LinkRow> MemberReport::Links() const {
  std::vector<LinkRow> rows;
  for (const Link* link : links_.All()) {
    if (link->node.empty() || context_.view->Find(link->node) == nullptr) continue;
    rows.push_back({.link = link->id,
                    .outgoing = link->outgoing,
                    .node = link->node,
                    .created_unix_ms = link->created_unix_ms});
  }
  return rows;
}

NodeId MemberReport::NodeAt(LinkId id) const {
  const Link* const link = links_.Find(id);
  const bool known = link != nullptr && context_.view->Find(link->node) != nullptr;
  return known ? link->node : NodeId();
}

ClientAddresses MemberReport::AnnouncedBy(const ClusterNode& node) const {
  if (&node != &context_.self()) return peers_.AnnouncedBy(node.id);
  const MemberOptions& own = context_.options;
  return {own.client_ipv4, own.client_ipv6, own.client_port, own.client_tls_port, own.zone};
}

uint16_t MemberReport::ClientPort(const ClusterNode& node, bool tls) const {
  const ClientAddresses announced = AnnouncedBy(node);
  if (const uint16_t port = tls ? announced.tls_port : announced.port) return port;
  const NodeEndpoint& endpoint =
      &node == &context_.self() ? context_.options.announced : node.endpoint;
  return tls ? endpoint.tls_port : endpoint.port;
}

std::string MemberReport::ClientIp(const ClusterNode& node, bool ipv6) const {
  const bool self = &node == &context_.self();
  const ClientAddresses announced = AnnouncedBy(node);
  const std::string& of_family = ipv6 ? announced.ipv6 : announced.ipv4;
  if (!of_family.empty()) return of_family;
  return self ? OwnIp() : node.endpoint.ip;
}

std::string MemberReport::EndpointText(const ClusterNode& node, bool ipv6, bool tls) const {
  const uint16_t port = ClientPort(node, tls);
  switch (context_.options.preferred_endpoint) {
    case MemberOptions::Endpoint::kIp:
      return fmt::format("{}:{}", ClientIp(node, ipv6), port);
    case MemberOptions::Endpoint::kHostname:
      return fmt::format("{}:{}", node.told.hostname.empty() ? "?" : node.told.hostname, port);
    case MemberOptions::Endpoint::kUnknown:
      return fmt::format(":{}", port);
  }
  CHECK(false);
}

SlotRoutes MemberReport::Routes() const {
  SlotRoutes routes{.state = context_.view->health().state(),
                    .is_primary = context_.self().is_primary()};
  routes.owners.assign(kSlotCount, kNoRoute);
  std::map<NodeId, RouteIndex> indices;
  const auto index_of = [&](const NodeId& id) {
    const ClusterNode* node = context_.view->Find(id);
    if (node == nullptr) return kNoRoute;
    const auto [at, added] = indices.try_emplace(id, static_cast<RouteIndex>(routes.nodes.size()));
    if (added) {
      routes.nodes.push_back({.id = id,
                              .endpoint = EndpointText(*node, false, false),
                              .endpoint_ipv6 = EndpointText(*node, true, false),
                              .tls_endpoint = EndpointText(*node, false, true),
                              .tls_endpoint_ipv6 = EndpointText(*node, true, true)});
    }
    return at->second;
  };
  for (const auto& [id, node] : context_.view->nodes()) {
    if (!node.owns_slots()) continue;
    const RouteIndex index = index_of(id);
    for (const SlotRange range : node.slots) {
      std::fill(routes.owners.begin() + range.first.value,
                routes.owners.begin() + range.last.value + 1, index);
    }
  }
  const ClusterNode& self = context_.self();
  if (self.owns_slots()) routes.self = index_of(self.id);
  if (!self.is_primary()) routes.primary = index_of(self.primary);
  for (const auto& [slot, to] : slots_.migrating()) {
    routes.migrating[slot] = index_of(context_.view->LeaderOfShardOf(to));
  }
  for (const auto& [slot, from] : slots_.importing()) {
    routes.importing[slot] = index_of(from);
  }
  if (self.is_primary()) routes.held = slots_.AllHeld();
  return routes;
}

}  // namespace norn::cluster
