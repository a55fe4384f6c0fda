#include "engine/cluster/member/speaker.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "engine/base/check.h"
#include "engine/base/plant.h"
#include "engine/cluster/bus/bus_codec.h"
#include "engine/cluster/bus/norn_words.h"

namespace norn::cluster {
namespace {

constexpr Duration kFullBeatPerNode = Duration::Millis(20);
// A quorum is asked, and one for so many of it besides.
constexpr size_t kSpareVoters = 8;

}  // namespace

void Speaker::SendOn(LinkId link, const BusMessage& message, member_action::Send::Turn turn) {
  sent_.Add(TypeOf(message.body));
  context_.Do(member_action::Send{link, EncodeBusMessage(message), turn});
}

void Speaker::SendTo(const NodeId& node, BusBody body, uint8_t message_flags) {
  const Peer* peer = peers_.Find(node);
  if (peer == nullptr || !peer->link()) return;
  BusHeader header = composer_.Header(node);
  header.message_flags |= message_flags;
  SendOn(*peer->link(), {.header = header, .body = std::move(body)});
}

void Speaker::SendBeat(const NodeId& to, Heartbeat::Kind kind, Instant now) {
  const ClusterNode* node = context_.view->Find(to);
  if (node != nullptr && node != &context_.self()) SendBeat(*node, kind, now);
}

void Speaker::SendBeat(const ClusterNode& to, Heartbeat::Kind kind, Instant now) {
  Peer& peer = peers_.Of(to);
  if (!peer.link()) return;
  if (kind != Heartbeat::Kind::kPong) {
    if (!peer.facts->ping_sent) peer.ping_sent_wall_ms = context_.wall.unix_ms();
    context_.detector->OnPingSent(*peer.facts, now);
  }
  SendBeatOn(*peer.link(), peer.introduced, peer, kind);
}

Duration Speaker::FullBeatEvery() const {
  return std::max(context_.options.topology.node_timeout / 2,
                  kFullBeatPerNode * static_cast<int64_t>(context_.view->nodes().size()));
}

void Speaker::Answer(Link& link, Peer& peer) {
  bool& introduced = peer.link() == link.id ? peer.introduced : link.introduced;
  SendBeatOn(link.id, introduced, peer, Heartbeat::Kind::kPong);
}

void Speaker::AnswerNorn(LinkId link, const NodeId& to, std::string payload) {
  SendOn(link, {.header = composer_.Header(to), .body = NornBody{std::move(payload)}});
}

void Speaker::AnswerNorn(const Link& link, const Peer& to, std::string payload) {
  const bool is_introduced = to.link() == link.id ? to.introduced : link.introduced;
  if (!is_introduced) return AnswerNorn(link.id, to.node->id, std::move(payload));
  SendOn(link.id, {.header = {}, .body = NornBody{std::move(payload)}});
}

void Speaker::SendToStranger(LinkId link, Heartbeat::Kind kind, const NodeId& to) {
  SendOn(link, {.header = composer_.Header(to), .body = composer_.Beat(kind, nullptr, to)});
}

// The stranger may be a forgotten node. Without the facts it would take this node for one that has no data, and replace it.
void Speaker::AnswerStranger(LinkId link, const BusHeader& asker) {
  Heartbeat beat = composer_.Beat(Heartbeat::Kind::kPong, nullptr, asker.sender);
  const bool is_norn = asker.norn_level > 0 && !context_.options.old_bus;
  if (is_norn) beat.extensions.norn = composer_.ExtensionsFor(asker.norn_level).norn;
  CHECK(beat.extensions.shard_id.empty());  // ForgottenWatch recognises the answer by that
  SendOn(link, {.header = composer_.Header(asker.sender), .body = std::move(beat)});
  if (!is_norn) return;
  if (const std::optional<TableNews> news = context_.election->NewsForStranger())
    AnswerNorn(link, asker.sender, EncodeElectionMessage(*news));
}

void Speaker::AnswerFormerPeer(LinkId link, const BusHeader& asker) {
  Heartbeat beat = composer_.Beat(Heartbeat::Kind::kPong, nullptr, asker.sender);
  Peer former;
  former.Show(asker);
  if ((former.shown_flags & node_flag::kExtensions) != 0 && !context_.options.old_bus) {
    beat.extensions = composer_.ExtensionsFor(asker.norn_level);
    beat.extensions.forgotten.clear();  // only members follow a FORGET
  }
  SendOn(link, {.header = composer_.Header(asker.sender), .body = std::move(beat)});
}

void Speaker::SendBeatOn(LinkId link, bool& introduced, Peer& peer, Heartbeat::Kind kind) {
  using Turn = member_action::Send::Turn;
  const Instant now = std::max(context_.last_step, peer.told_at);
  // Paused, its offset is what the replica must reach: told with the flag each time.
  const bool known = peer.told_claim == claim_version_ && now - peer.told_at < FullBeatEvery() &&
                     introduced && !context_.election->paused();
  const bool takes_light = context_.IsNorn(*peer.node) || NORN_PLANTED("B69");
  if (known && takes_light && kind != Heartbeat::Kind::kMeet) {
    const LightBeat beat{.is_pong = kind == Heartbeat::Kind::kPong,
                         .hears_quorum = context_.self().hears_quorum,
                         .current_epoch = context_.view->current_epoch(),
                         .history = context_.OwnHistory(),
                         .data = context_.self().data};
    return SendOn(link, {.header = {}, .body = NornBody{EncodeNornNews(beat)}}, Turn::kSignOfLife);
  }
  const Turn turn = std::exchange(introduced, true) ? Turn::kUsual : Turn::kIntroduces;
  peer.told_claim = claim_version_;
  peer.told_at = context_.last_step;
  SendOn(link,
         {.header = composer_.Header(peer.node->id),
          .body = composer_.Beat(kind, &peer, peer.node->id)},
         turn);
}

void Speaker::TellEveryone(Instant now) {
  NoteClaim();
  if (std::exchange(has_news_, false)) ++claim_version_;  // in full
  for (const auto& [id, node] : context_.view->nodes()) {
    if (&node == &context_.self()) continue;
    // Asked, for it answers with all that it knows.
    const bool is_new = handshakes_.IsNewcomer(id);
    SendBeat(node, is_new ? Heartbeat::Kind::kPing : Heartbeat::Kind::kPong, now);
  }
}

void Speaker::NoteClaim() {
  const ClusterNode& self = context_.self();
  const ClusterNode* speaks_for = self.is_primary() ? &self : context_.view->Find(self.primary);
  const ToldClaim told{.primary = self.primary,
                       .config_epoch = speaks_for == nullptr ? 0 : speaks_for->config_epoch,
                       .slots_version = context_.view->own_slots_version(),
                       .shard = self.shard,
                       .flags = self.has_spare_claim ? node_flag::kMigrateTo : NodeFlags{0},
                       .ok = context_.view->health().state().ok,
                       .paused = context_.election->paused() && context_.writes_held,
                       .forgets = forgetting_.tells()};
  if (told == told_) return;
  told_ = told;
  ++claim_version_;
}

void Speaker::SendNorn(const Peer& to, std::string payload) {
  if (!to.link()) return;
  BusMessage message{.header = {}, .body = NornBody{std::move(payload)}};
  if (!to.introduced) message.header = composer_.Header(to.node->id);
  SendOn(*to.link(), message);
}

bool Speaker::SendNornCopy(const ClusterNode& to, const std::string& payload, std::string& light) {
  const Peer* peer = to.told.norn_level > 0 ? peers_.Find(to) : nullptr;
  if (peer == nullptr || !peer->link()) return false;
  if (!peer->introduced) {
    SendNorn(*peer, payload);
    return true;
  }
  if (light.empty()) light = EncodeBusMessage({.header = {}, .body = NornBody{payload}});
  sent_.Add(BusType::kNorn);
  context_.Do(member_action::Send{*peer->link(), light});
  return true;
}

void Speaker::SendNornToAll(const std::string& payload) {
  std::string light;
  for (const auto& [id, node] : context_.view->nodes()) SendNornCopy(node, payload, light);
}

void Speaker::AskForLease(const LeaseRequest& request, bool spares_voters, Instant now) {
  const std::string payload = EncodeElectionMessage(request);
  std::string light;
  const auto ask = [&](const ClusterNode& node) {
    if (!SendNornCopy(node, payload, light)) return false;
    RepeatIfUnanswered(*peers_.Find(node), payload, now);
    return true;
  };
  if (!spares_voters) {
    for (const auto& [id, node] : context_.view->nodes()) ask(node);
    return;
  }
  const uint32_t quorum = context_.view->voters().electorate().quorum();
  uint32_t left = quorum + quorum / kSpareVoters;
  VisitFrom(context_.view->PlaceOf(context_.self()) + 1, *context_.view,
            [&](const ClusterNode& node) {
              const uint32_t votes =
                  node.health == Health::kUp ? context_.view->voters().VotesOf(node) : 0;
              if (votes > 0 && ask(node)) left -= std::min(left, votes);
              return left > 0;
            });
}

// A link that has died is dropped only after a node timeout, which is longer than a lease. So a voter that speaks but has left an
// earlier request unanswered is also asked on its own link. A full beat goes first, as on a new link (L4 of lease.h).
void Speaker::RepeatIfUnanswered(Peer& voter, const std::string& request, Instant now) {
  const Instant asked_at = voter.lease_asked_at.value_or(now);
  voter.lease_asked_at = asked_at;
  const bool is_overdue = now - asked_at > context_.options.topology.node_timeout / 8;
  const bool speaks = voter.facts->heard_at && *voter.facts->heard_at > asked_at;
  if (!is_overdue || !speaks || !voter.incoming || voter.incoming == voter.link()) return;
  voter.lease_asked_at = now;
  const NodeId& to = voter.node->id;
  SendOn(*voter.incoming, {.header = composer_.Header(to),
                           .body = composer_.Beat(Heartbeat::Kind::kPing, &voter, to)});
  SendOn(*voter.incoming, {.header = {}, .body = NornBody{request}});
}

void Speaker::SendUpdate(const NodeId& to, const NodeId& about) {
  const ClusterNode* owner = context_.view->Find(about);
  if (owner == nullptr) return;
  SendTo(to, Update{.config_epoch = owner->config_epoch,
                    .owner = about,
                    .slots = context_.view->SlotsToTell(*owner)});
}

// Servers before Valkey 8 take a primary's slots away once it says that it is a replica, and refuse every command until the new
// owner speaks for itself, which may be later. So they hear from this node first who has the slots. Its own epoch in that message is
// that of its last claim: they compare the two.
void Speaker::NameSuccessor(const NodeId& successor) {
  const ClusterNode* owner = context_.view->Find(successor);
  if (owner == nullptr || !owner->owns_slots()) return;
  BusHeader header = composer_.Header(NodeId());
  header.config_epoch = told_.config_epoch;
  for (const auto& [id, node] : context_.view->nodes()) {
    const Peer* peer =
        &node == &context_.self() || context_.IsNorn(node) ? nullptr : peers_.Find(node);
    if (peer == nullptr || !peer->link() || id == successor) continue;
    SendOn(*peer->link(), {.header = header,
                           .body = Update{.config_epoch = owner->config_epoch,
                                          .owner = successor,
                                          .slots = context_.view->SlotsToTell(*owner)}});
  }
}

void Speaker::Publish(bool sharded, std::string_view channel, std::string_view message) {
  const NodeId& self = context_.self().id;
  for (const auto& [id, node] : context_.view->nodes()) {
    const Peer* peer = peers_.Find(node);
    if (id == self || peer == nullptr || !peer->link()) continue;
    if (sharded && node.shard != context_.self().shard) continue;
    BusMessage out{.body = norn::cluster::Publish{.sharded = sharded,
                                                  .channel = std::string(channel),
                                                  .message = std::string(message)}};
    if ((peer->shown_flags & node_flag::kLightPublish) == 0) out.header = composer_.Header(id);
    SendOn(*peer->link(), out);
  }
}

}  // namespace norn::cluster
