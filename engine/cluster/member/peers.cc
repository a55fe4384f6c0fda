#include "engine/cluster/member/peers.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "engine/base/check.h"
#include "engine/structs/prefetch.h"

namespace norn::cluster {
namespace {

// Between attempts to reach a node that is known to be down: it will come by itself.
constexpr Duration kFailedRetry = Duration::Seconds(1);
constexpr Duration kFailedRetryPerNode = Duration::Millis(2);

}  // namespace

Peer* Peers::Find(const NodeId& id) const {
  const ClusterNode* node = context_.view->Find(id);
  return node == nullptr ? nullptr : Find(*node);
}

Peer* Peers::Find(const ClusterNode& node) const {
  return node.seat < peers_.size() ? peers_[node.seat].get() : nullptr;
}

Peer& Peers::Of(const NodeId& id) {
  const ClusterNode* node = context_.view->Find(id);
  CHECK(node != nullptr);
  return Of(*node);
}

Peer& Peers::Of(const ClusterNode& node) {
  if (Peer* known = Find(node)) return *known;
  if (peers_.size() <= node.seat) peers_.resize(node.seat + 1);
  peers_[node.seat] = std::make_unique<Peer>();
  Peer& peer = *peers_[node.seat];
  peer.node = &node;
  peer.facts = &context_.detector->Of(node, context_.last_step);
  return peer;
}

Peer* Peers::At(Link& link) {
  if (link.peer != nullptr || link.node.empty()) return link.peer;
  if (link.node == context_.self().id || context_.view->Find(link.node) == nullptr) return nullptr;
  link.peer = &Of(link.node);
  return link.peer;
}

void Peers::Expect(LinkId id, int stage) const {
  if (stage == 0) return links_.Expect(id);
  const Link* const link = links_.Find(id);
  if (stage == 1 || link == nullptr) return Prefetch(link);
  const Peer* const peer = link->peer;
  if (peer == nullptr) return;
  if (stage == 2) return Prefetch(peer);
  Prefetch(peer->facts);
  Prefetch(&peer->node->seat);
  Prefetch(&peer->node->told);
}

std::vector<NodeId> Peers::Step(Instant now) {
  if (membership_seen_ != context_.view->membership_version()) {
    membership_seen_ = context_.view->membership_version();
    for (const auto& [id, node] : context_.view->nodes()) {
      if (&node != &context_.self() && !Of(node).own) unlinked_.insert(id);
    }
  }
  const std::vector<NodeId> unlinked(unlinked_.begin(), unlinked_.end());
  std::vector<NodeId> fallen_back;
  for (const NodeId& id : unlinked) {
    if (FallBackIfDue(id, now)) fallen_back.push_back(id);
    ConnectIfDue(id, now);
  }
  return fallen_back;
}

// The links of a killed process end one after the other. Bytes that this node sent meanwhile would turn the orderly end, for which its
// voter waits, into a reset. So the incoming link is used only from the second attempt to connect on, still before refusals count.
bool Peers::FallBackIfDue(const NodeId& id, Instant now) {
  Peer* const peer = Find(id);
  if (peer == nullptr || peer->link() || !peer->incoming || !context_.IsNorn(*peer->node))
    return false;
  const Duration silence = context_.detector->SilenceOf(id, now);
  if (now - peer->unlinked_at < kConnectRetry ||
      silence > context_.options.topology.node_timeout / 2)
    return false;
  peer->fallback = peer->incoming;
  OnNewLink(*peer, now);
  return true;
}

void Peers::OnNewLink(Peer& peer, Instant now) {
  peer.introduced = false;
  peer.told_claim = 0;
  context_.detector->OnLinkUp(peer.node->id, now);
}

void Peers::ConnectIfDue(const NodeId& id, Instant now) {
  const ClusterNode* node = context_.view->Find(id);
  if (node == nullptr || Of(*node).own) {
    unlinked_.erase(id);
    return;
  }
  Peer& peer = Of(*node);
  if (node->address_lost || node->endpoint.ip.empty()) return;
  if (peer.connecting || now < peer.retry_at) return;
  peer.connecting = true;
  peer.tried_at = now;
  context_.Do(member_action::Connect{id, node->endpoint.ip, node->endpoint.bus_port});
}

void Peers::ConnectSoon(Peer& peer, Instant now) {
  peer.retry_at = std::min(peer.retry_at, peer.tried_at + kConnectRetry);
  ConnectIfDue(peer.node->id, now);
}

void Peers::OnLinkUp(Peer& peer, LinkId link, Instant now) {
  peer.connecting = false;
  peer.own = link;
  unlinked_.erase(peer.node->id);
  if (!std::exchange(peer.fallback, std::nullopt)) return OnNewLink(peer, now);
  // The node has been reachable all along, so it must not count as silent until it answers on this link.
  peer.introduced = false;
  peer.told_claim = 0;
}

void Peers::OnConnectFailed(Peer& peer, Instant now) {
  peer.connecting = false;
  peer.retry_at = now + kConnectRetry;
  // The recovery of the own shard asks whether a member's address refuses (shard_recovery.h).
  const bool counts =
      context_.view->voters().electorate().norn_rules && peer.node->shard == context_.self().shard;
  if (peer.node->health != Health::kFailed || counts) return;
  const auto nodes = static_cast<int64_t>(context_.view->nodes().size());
  peer.retry_at = now + std::max(kFailedRetry, kFailedRetryPerNode * nodes);
}

void Peers::OnLinkDown(LinkId link, Instant now, bool is_orderly) {
  const std::unique_ptr<Link> taken = links_.Take(link);
  if (taken == nullptr) return;
  const Link& down = *taken;
  if (down.peer != nullptr) down.peer->told_claim = 0;
  if (!down.outgoing) return OnIncomingLinkDown(down, is_orderly, now);
  if (Handshake* handshake = handshakes_.Find(down.node)) {
    return handshakes_.RetryLater(*handshake, now);
  }
  if (context_.view->Find(down.node) == nullptr) return;
  Peer& peer = Of(down.node);
  if (peer.own != link) return;
  peer.own.reset();
  peer.retry_at = peer.unlinked_at = now;  // at once: a refusal is evidence
  unlinked_.insert(down.node);
  OnLinkInUseDown(peer, now);
  ConnectIfDue(down.node, now);
}

void Peers::OnIncomingLinkDown(const Link& link, bool is_orderly, Instant now) {
  if (is_orderly && link.last_lease != LeaseStamp())
    context_.election->OnLinkClosed(link.node, link.last_lease);
  // A request to pause can arrive after its sender has restarted or given up, and after the own link to it broke. Only this link
  // tells then, perhaps before the pause has begun.
  if (link.peer != nullptr) context_.election->OnIncomingLinkDown(link.peer->node->id);
  Peer* const peer = Find(link.node);
  if (peer == nullptr) return;
  if (peer->incoming == link.id) peer->incoming.reset();
  if (peer->fallback != link.id) return;
  peer->fallback.reset();
  OnLinkInUseDown(*peer, now);
}

void Peers::OnLinkInUseDown(Peer& peer, Instant now) {
  peer.introduced = false;
  context_.detector->OnLinkDown(peer.node->id, now);
  context_.election->OnLinkDown(peer.node->id);
}

void Peers::Drop(LinkId link, Instant now) {
  context_.Do(member_action::Close{link});
  OnLinkDown(link, now);
}

void Peers::DropOwn(const NodeId& id, Instant now) {
  const std::optional<LinkId> own = Of(id).own;
  if (own) Drop(*own, now);
}

void Peers::DropSilent(const NodeId& id, Instant now) {
  if (const std::optional<LinkId> link = Of(id).link()) Drop(*link, now);
}

Peer& Peers::Welcome(const NodeId& id, Link& link) {
  Peer& peer = Of(id);
  peer.own = link.id;
  link.node = id;
  unlinked_.erase(id);
  return peer;
}

void Peers::Forget(const NodeId& id, uint32_t seat, Instant now) {
  std::vector<LinkId> theirs;
  for (Link* link : links_.All()) {
    if (link->node != id) continue;
    theirs.push_back(link->id);
    link->peer = nullptr;
  }
  for (const LinkId link : theirs) Drop(link, now);
  if (seat < peers_.size()) peers_[seat] = nullptr;
  announced_.erase(id);
  unlinked_.erase(id);
}

void Peers::Clear() {
  for (const Link* link : links_.All()) context_.Do(member_action::Close{link->id});
  links_.Clear();
  peers_.clear();
  announced_.clear();
  unlinked_.clear();
  membership_seen_ = UINT64_MAX;
}

// ---- what they announce to clients ----

const ClientAddresses& Peers::AnnouncedBy(const NodeId& id) const {
  static const ClientAddresses kNone;
  const auto known = announced_.find(id);
  return known == announced_.end() ? kNone : known->second;
}

bool Peers::Announce(const NodeId& id, ClientAddresses told) {
  if (told == AnnouncedBy(id)) return false;
  if (told == ClientAddresses()) {
    announced_.erase(id);
  } else {
    announced_[id] = std::move(told);
  }
  return true;
}

}  // namespace norn::cluster
