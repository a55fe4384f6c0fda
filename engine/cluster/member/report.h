#pragma once
// What others look at of a member: CLUSTER NODES, nodes.conf, CLUSTER LINKS, and where clients are sent to.
//
// Good as long as its member is.

#include <string>
#include <vector>

#include "engine/cluster/file/nodes_file.h"
#include "engine/cluster/member/handshakes.h"
#include "engine/cluster/member/own_slots.h"
#include "engine/cluster/member/peers.h"
#include "engine/cluster/view/slot_routes.h"

namespace norn::cluster {

class MemberReport {
 public:
  MemberReport(const MemberContext& context, const LinkTable<Link>& links,
               const Handshakes& handshakes, const Peers& peers, const OwnSlots& slots)
      : context_(context), links_(links), handshakes_(handshakes), peers_(peers), slots_(slots) {}

  // Nodes as CLUSTER NODES shows them, this node's own among them, those in handshake too; by id.
  std::vector<NodeLine> Lines() const;
  NodeLine LineOf(const ClusterNode& node) const;
  // What the file must hold now.
  NodesFile File() const;
  std::vector<LinkRow> Links() const;
  // Who is at the other end of that link; empty: a stranger.
  NodeId NodeAt(LinkId link) const;
  SlotRoutes Routes() const;
  // Where clients are sent to, by the family of the address that they came from.
  std::string ClientIp(const ClusterNode& node, bool ipv6) const;
  uint16_t ClientPort(const ClusterNode& node, bool tls) const;
  // Empty: no peer has reached this node yet, and it announces none.
  const std::string& OwnIp() const;
  // Empty: the node has no availability-zone.
  std::string ZoneOf(const ClusterNode& node) const { return AnnouncedBy(node).zone; }

 private:
  // With what only this node knows of itself.
  NodeLine OwnLine(NodeLine line) const;
  ClientAddresses AnnouncedBy(const ClusterNode& node) const;
  std::string EndpointText(const ClusterNode& node, bool ipv6, bool tls) const;

  const MemberContext& context_;
  const LinkTable<Link>& links_;
  const Handshakes& handshakes_;
  const Peers& peers_;
  const OwnSlots& slots_;
};

}  // namespace norn::cluster
