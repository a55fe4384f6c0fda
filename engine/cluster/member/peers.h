#pragma once
// The other members as this node reaches them: one link of its own to each, made again when it breaks. While that link cannot
// be made, as behind a firewall that lets connections through in one direction, this node uses the link that the other node has made.
//
// Pure; executor 0.

#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "engine/base/time.h"
#include "engine/cluster/member/handshakes.h"
#include "engine/cluster/member/link.h"
#include "engine/cluster/member/member_context.h"

namespace norn::cluster {

// What a node announces to clients instead of its address on the bus, and where it runs.
struct ClientAddresses {
  std::string ipv4 = {};
  std::string ipv6 = {};
  uint16_t port = 0;  // 0, as the next: the one that nodes use
  uint16_t tls_port = 0;
  std::string zone = {};
  bool operator==(const ClientAddresses&) const = default;
};

class Peers {
 public:
  Peers(MemberContext& context, LinkTable<Link>& links, Handshakes& handshakes)
      : context_(context), links_(links), handshakes_(handshakes) {}

  // Null: not a member, or nothing is known yet.
  Peer* Find(const NodeId& id) const;
  Peer* Find(const ClusterNode& node) const;
  // Requires: a member, not this node.
  Peer& Of(const NodeId& id);
  Peer& Of(const ClusterNode& node);
  // Null: nobody knows who is at its other end, or no member is.
  Peer* At(Link& link);
  // ExpectMessage of member.h.
  void Expect(LinkId link, int stage) const;

  // ---- links ----
  // Connects to the members whose time has come. Returns those that are asked on their own links from now on.
  std::vector<NodeId> Step(Instant now);
  // It speaks, so it runs: a node that is back is not to wait until it is tried again, for its votes and its leases go over that link.
  void ConnectSoon(Peer& peer, Instant now);
  // This node's own link to a member.
  void OnLinkUp(Peer& peer, LinkId link, Instant now);
  void OnConnectFailed(Peer& peer, Instant now);
  // `is_orderly`: the other end has closed it, and all that it sent has arrived.
  void OnLinkDown(LinkId link, Instant now, bool is_orderly = false);
  // Closes it.
  void Drop(LinkId link, Instant now);
  // ... this node's own to that member, if there is one: its address is another now.
  void DropOwn(const NodeId& id, Instant now);
  // Closes Peer::link() of that member, which is silent.
  void DropSilent(const NodeId& id, Instant now);
  // It answered the handshake on that link, which is this node's own to it from now on.
  Peer& Welcome(const NodeId& id, Link& link);

  // It is no member any more; `seat`: the one that it had.
  void Forget(const NodeId& id, uint32_t seat, Instant now);
  // Closes all links.
  void Clear();

  // ---- what they announce to clients ----
  const ClientAddresses& AnnouncedBy(const NodeId& id) const;
  // False: as before.
  bool Announce(const NodeId& id, ClientAddresses told);

 private:
  friend struct StateFields;
  void ConnectIfDue(const NodeId& id, Instant now);
  bool FallBackIfDue(const NodeId& id, Instant now);
  void OnNewLink(Peer& peer, Instant now);
  void OnIncomingLinkDown(const Link& link, bool is_orderly, Instant now);
  void OnLinkInUseDown(Peer& peer, Instant now);

  MemberContext& context_;
  LinkTable<Link>& links_;
  Handshakes& handshakes_;
  std::vector<std::unique_ptr<Peer>> peers_;  // by seat; null: this node, or not met yet
  std::set<NodeId> unlinked_;                 // members that may need a link
  uint64_t membership_seen_ = UINT64_MAX;
  std::map<NodeId, ClientAddresses> announced_;  // of those that do
};

}  // namespace norn::cluster
