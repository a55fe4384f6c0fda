#include "engine/cluster/member/composer.h"

#include <algorithm>
#include <vector>

#include "engine/base/plant.h"
#include "engine/cluster/bus/norn_words.h"
#include "engine/cluster/member/shown_node.h"
#include "engine/structs/prefetch.h"

namespace norn::cluster {
namespace {

// Valkey: a tenth of the cluster, at least three.
constexpr size_t kGossipShare = 10;
constexpr size_t kGossipMin = 3;
// Norn nodes of a big cluster: everybody is known, and suspicions travel otherwise.
constexpr size_t kNornGossipMax = 8;
constexpr size_t kNornSuspectsMax = 32;

constexpr NodeFlags kAbilities =
    node_flag::kExtensions | node_flag::kLightPublish | node_flag::kLightModule;

uint32_t Seconds(int64_t unix_ms) { return static_cast<uint32_t>(unix_ms / 1000); }

}  // namespace

NodeAddress Composer::AddressOf(const NodeEndpoint& endpoint) const {
  return {.ip = IpOf(endpoint.ip),
          .port = context_.options.tls ? endpoint.tls_port : endpoint.port,
          .secondary_port = context_.options.tls ? endpoint.port : endpoint.tls_port,
          .bus_port = endpoint.bus_port};
}

BusHeader Composer::Header(const NodeId& to) const {
  const Claim claim = context_.view->OwnClaim();
  const ClusterNode& self = context_.self();
  BusHeader header{
      .sender = self.id,
      .replica_of = self.primary,
      .slots = claim.slots,
      .current_epoch = claim.current_epoch,
      .config_epoch = claim.config_epoch,
      .replication_offset = context_.data.offset,
      .address = AddressOf(context_.options.announced),
      .health = context_.view->health().state().ok ? ClusterHealth::kOk : ClusterHealth::kFail,
      .message_flags = message_flag::kExtensions,
      .norn_level = kNornLevel,
      .boot = context_.boot};
  header.flags = FlagsOf(self) | node_flag::kMyself | kAbilities;
  // A replica that only awaits its primary would replace it if that gave way, and the primary decides by the first message.
  if (to == self.primary) header.flags &= static_cast<NodeFlags>(~node_flag::kNoFailover);
  if (context_.options.no_failover) header.flags |= node_flag::kNoFailover;
  if (context_.options.old_bus) {
    header.flags &= ~kAbilities;
    header.message_flags = 0;
    header.norn_level = 0;
    header.boot = 0;
  }
  if (context_.options.single_shard) header.message_flags |= message_flag::kSingleShard;
  if (context_.election->paused() && context_.writes_held) {
    header.message_flags |= message_flag::kPaused;
  }
  return header;
}

PingExtensions Composer::ExtensionsFor(uint16_t norn_level) {
  PingExtensions extensions{.hostname = context_.options.hostname,
                            .client_ipv4 = context_.options.client_ipv4,
                            .client_ipv6 = context_.options.client_ipv6,
                            .shard_id = context_.self().shard,
                            .zone = context_.options.zone};
  if (PingExtensions::MayCarry(context_.options.human_name))
    extensions.human_nodename = context_.options.human_name;
  if (context_.options.client_port != 0) extensions.client_port = context_.options.client_port;
  if (context_.options.client_tls_port != 0) {
    extensions.client_tls_port = context_.options.client_tls_port;
  }
  for (const auto& [id, until] : forgetting_.ToTell(context_.last_step)) {
    extensions.forgotten.push_back(
        {.id = id, .ttl_s = static_cast<uint64_t>((until - context_.last_step).ns / 1000000000)});
  }
  if (norn_level > 0) {
    DataState data = context_.recovery.State();
    data.link_broken = context_.self().data.link_broken;
    data.boot = context_.boot;
    extensions.norn = EncodeHeartbeatFacts({.history = context_.OwnHistory(),
                                            .hears_quorum = context_.self().hears_quorum,
                                            .released = context_.election->released(),
                                            .witness = context_.options.witness,
                                            .endpoint_only = context_.options.endpoint_only,
                                            .sentinel = context_.options.sentinel,
                                            .data = data});
  }
  return extensions;
}

GossipEntry Composer::GossipOf(const ClusterNode& node) const {
  GossipEntry entry{.id = node.id, .address = AddressOf(node.endpoint), .flags = FlagsOf(node)};
  if (const Peer* peer = peers_.Find(node)) {
    // Evidence, to those who count it: not of whom this node hears itself, even before it may undo a verdict.
    if (context_.detector->Hears(*peer->facts, context_.last_step) && !node.loads_in_vain()) {
      entry.flags &= static_cast<NodeFlags>(~(node_flag::kPossiblyFailed | node_flag::kFailed));
    }
    entry.ping_sent_s = Seconds(peer->ping_sent_wall_ms);
    entry.pong_received_s = Seconds(peer->pong_wall_ms);
    entry.flags |= peer->shown_flags & kAbilities;
  }
  return entry;
}

// Whoever is suspected is always in it (B21), and whoever is new; of the others the next few in turn, and all to who is new itself.
// Each peer has a turn of its own: with one for all of them, a small cluster falls into step, and one peer is never told of one node.
void Composer::AddGossip(Heartbeat& beat, const NodeId& to, uint32_t& place) {
  const auto& nodes = context_.view->nodes();
  const auto may_tell = [&](const ClusterNode& node) {
    return &node != &context_.self() && node.id != to && !node.endpoint.ip.empty();
  };
  const bool to_norn = context_.IsNorn(to);
  size_t wanted = std::max(kGossipMin, nodes.size() / kGossipShare);
  if (to_norn) wanted = std::min(wanted, kNornGossipMax);
  if (NORN_PLANTED("B21")) wanted = kGossipMin;
  if (handshakes_.IsNewcomer(to)) wanted = nodes.size();
  for (const NodeId& id : context_.view->suspects()) {
    const ClusterNode& node = *context_.view->Find(id);
    if (NORN_PLANTED("B21")) break;
    if (to_norn && beat.gossip.size() >= kNornSuspectsMax) break;
    if (may_tell(node)) beat.gossip.push_back(GossipOf(node));
  }
  for (const auto& [id, since] : handshakes_.newcomers()) {
    const ClusterNode* node = context_.view->Find(id);
    if (node == nullptr || node->health == Health::kSuspected || !may_tell(*node)) continue;
    beat.gossip.push_back(GossipOf(*node));
  }
  std::vector<const ClusterNode*> next;
  VisitFrom(place, *context_.view, [&](const ClusterNode& node) {
    place = node.place + 1;
    const bool told_already = (node.health == Health::kSuspected && !NORN_PLANTED("B21")) ||
                              handshakes_.IsNewcomer(node.id);
    if (told_already || !may_tell(node)) return true;
    Prefetch(peers_.Find(node));
    next.push_back(&node);
    return next.size() < wanted;
  });
  for (const ClusterNode* node : next) beat.gossip.push_back(GossipOf(*node));
}

Heartbeat Composer::Beat(Heartbeat::Kind kind, Peer* peer, const NodeId& to) {
  Heartbeat beat{.kind = kind};
  uint32_t of_stranger = 0;
  // A forgotten node takes the forced table only if it knows most voters, which may all be new.
  if (peer == nullptr && context_.election->record().voters.table.was_forced())
    of_stranger = static_cast<uint32_t>(context_.random.Below(context_.view->nodes().size()));
  AddGossip(beat, to, peer != nullptr ? peer->gossip_place : of_stranger);
  const bool knows = peer != nullptr && ((peer->shown_flags & node_flag::kExtensions) != 0 ||
                                         context_.IsNorn(to) || NORN_PLANTED("B68"));
  if (knows && !context_.options.old_bus)
    beat.extensions = ExtensionsFor(peer->node->told.norn_level);
  return beat;
}

}  // namespace norn::cluster
