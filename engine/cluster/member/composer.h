#pragma once
// What is in a member's messages: its header, and heartbeats with gossip about others.
//
// Pure; executor 0.

#include <cstdint>

#include "engine/cluster/bus/bus_message.h"
#include "engine/cluster/member/forgetting.h"
#include "engine/cluster/member/handshakes.h"
#include "engine/cluster/member/member_context.h"
#include "engine/cluster/member/peers.h"

namespace norn::cluster {

class Composer {
 public:
  Composer(MemberContext& context, Peers& peers, const Handshakes& handshakes,
           Forgetting& forgetting)
      : context_(context), peers_(peers), handshakes_(handshakes), forgetting_(forgetting) {}

  BusHeader Header(const NodeId& to) const;
  // Null: to a stranger.
  Heartbeat Beat(Heartbeat::Kind kind, Peer* peer, const NodeId& to);
  PingExtensions ExtensionsFor(uint16_t norn_level);

 private:
  void AddGossip(Heartbeat& beat, const NodeId& to, uint32_t& place);
  GossipEntry GossipOf(const ClusterNode& node) const;
  NodeAddress AddressOf(const NodeEndpoint& endpoint) const;

  MemberContext& context_;
  Peers& peers_;
  const Handshakes& handshakes_;
  Forgetting& forgetting_;
};

// Visits the nodes from `place` on in the order of names, and round to it, as long as `visit` wants more.
template <typename Visit>
void VisitFrom(size_t place, const Topology& view, Visit visit) {
  // So many nodes before one is looked at, its memory is asked for.
  constexpr size_t kAhead = 4;
  const auto& nodes = view.in_order();
  for (size_t seen = 0; seen < nodes.size(); ++seen) {
    Prefetch(nodes[(place + seen + kAhead) % nodes.size()]);
    if (!visit(*nodes[(place + seen) % nodes.size()])) return;
  }
}

}  // namespace norn::cluster
