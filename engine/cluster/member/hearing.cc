#include "engine/cluster/member/hearing.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <variant>

#include "engine/base/cover.h"
#include "engine/cluster/member/single_shard.h"

namespace norn::cluster {

void Hearing::OnMessage(LinkId id, const BusMessage& message, Instant now) {
  Link* const found = links_.Find(id);
  if (found == nullptr) return;
  Link& link = *found;
  received_.Add(TypeOf(message.body));
  if (link.is_held) return;
  if (context_.options.old_bus && TakenAsOldServer(id, message, now)) return;
  if (!message.header) return OnLight(link, message.body, now);
  const BusHeader& header = *message.header;
  const Arrival arrival{id, header, context_.view->Find(header.sender), now};
  if (header.sender == context_.self().id && !link.outgoing) return;  // it talks to itself
  if (const std::string_view why = WhyNotMet(context_, arrival, message.body); !why.empty()) {
    NoteNotMet(context_, link.facts.peer_ip, why, now);
    return peers_.Drop(id, now);
  }
  if (arrival.sender != nullptr && arrival.sender != &context_.self()) {
    Peer& peer = peers_.Of(*arrival.sender);
    link.boot = context_.options.old_bus ? 0 : header.boot;
    if (!clones_.Admits(link, peer, now)) return;
    if (link.node.empty()) {
      link.node = header.sender;           // M1 of member.h
      context_.election->OnPeerBack(now);  // the grants of 0.7.0 come on this link
    }
    if (!link.outgoing && link.node == header.sender) peer.incoming = id;
    handshakes_.OnWord(link, message, now);
    context_.detector->OnData(*peer.facts, now);
    if (!peer.own) peers_.ConnectSoon(peer, now);
    peer.Show(header);
    context_.view->ObserveEpoch(std::max(header.current_epoch, header.config_epoch));
  }
  if (const auto* beat = std::get_if<Heartbeat>(&message.body)) {
    heartbeats_.Read(arrival, *beat);
    const ClusterNode* const sender = context_.view->Find(header.sender);
    if (sender != nullptr && !sender->data.has_data) slots_.TellImports();
    return;
  }
  if (arrival.sender != nullptr) OnMemberMessage(arrival, message.body);
}

bool Hearing::TakenAsOldServer(LinkId link, const BusMessage& message, Instant now) {
  if (!message.header) {
    peers_.Drop(link, now);
    return true;
  }
  const auto* beat = std::get_if<Heartbeat>(&message.body);
  if (beat == nullptr) return std::holds_alternative<NornBody>(message.body);
  return beat->extensions != PingExtensions();
}

// The link knows who speaks.
void Hearing::OnLight(Link& link, const BusBody& body, Instant now) {
  Peer* peer = peers_.At(link);
  if (peer == nullptr) {
    NORN_COVER("light_beat_of_stranger");
    // It introduced itself before it was a member here, and would wait for an answer for ever: let it begin anew.
    if (std::holds_alternative<NornBody>(body)) peers_.Drop(link.id, now);
    return;
  }
  if (link.boot != 0 && !clones_.Admits(link, *peer, now)) return;
  if (!link.outgoing) peer->incoming = link.id;
  const auto* norn = std::get_if<NornBody>(&body);
  const std::optional<NornNews> news =
      norn == nullptr ? std::nullopt : DecodeNornNews(norn->payload);
  if (const auto* sign = news ? std::get_if<SignOfLife>(&*news) : nullptr)
    return OnSignOfLife(link, *peer, *sign, now);
  handshakes_.OnShortWord(link.node);
  context_.detector->OnData(*peer->facts, now);
  if (const auto* publish = std::get_if<norn::cluster::Publish>(&body))
    return Deliver(*publish, *peer->node);
  if (norn == nullptr) return;
  const auto* beat = news ? std::get_if<LightBeat>(&*news) : nullptr;
  const NodeId from =
      beat == nullptr ? link.node : NodeId();  // the link may be gone before its message
  if (!news) return OnNorn(link.id, from, *norn, now);
  if (beat == nullptr) return OnNews(link.id, from, *news, now);
  OnLightBeat(link, *peer, *beat, now);
}

void Hearing::OnSignOfLife(const Link& link, Peer& peer, const SignOfLife& sign, Instant now) {
  constexpr Duration kLoggedAfter = Duration::Seconds(1);
  const bool was_logged =
      context_.detector->IsBusy(link.node, now) && peer.facts->busy_for >= kLoggedAfter;
  if (sign.busy_for >= kLoggedAfter && !was_logged) {
    context_.Note(member_action::Log::Level::kNotice,
                  fmt::format("Node {} has been busy for {} ms. It counts as failed if that lasts "
                              "for another {} ms.",
                              link.node.view(), sign.busy_for.millis(), sign.patience.millis()));
  }
  context_.detector->OnBusy(*peer.facts, sign.busy_for, sign.patience, peer.link() == link.id, now);
}

void Hearing::OnLightBeat(Link& link, Peer& peer, const LightBeat& beat, Instant now) {
  context_.view->ObserveEpoch(beat.current_epoch);
  context_.view->claims().ApplyNews(*peer.node, beat.history, beat.data, beat.hears_quorum, now);
  if (!beat.is_pong) return speaker_.Answer(link, peer);
  if (peer.link() != link.id) return;
  peer.pong_wall_ms = context_.wall.unix_ms();
  reactions_.Apply(context_.detector->OnPong(*peer.facts, now), now);
}

void Hearing::OnNews(LinkId link, const NodeId& from, const NornNews& news, Instant now) {
  if (const auto* suspicions = std::get_if<Suspicions>(&news)) {
    news_.TellWhatIsKnown(from, suspicions->failing, now);
    return reactions_.Apply(
        context_.detector->OnReports(from, suspicions->failing, suspicions->up, now), now);
  }
  if (const auto* verdicts = std::get_if<Verdicts>(&news)) {
    DetectorActions all;
    for (const NodeId& failed : verdicts->failed) {
      const DetectorActions one = context_.detector->OnFail(from, failed, now);
      all.obeyed.insert(all.obeyed.end(), one.obeyed.begin(), one.obeyed.end());
    }
    reactions_.Apply(all, now);
  }
  if (const auto* probe = std::get_if<ProcessProbe>(&news))
    clones_.OnProbe(link, from, *probe, now);
  if (std::holds_alternative<CloneNotice>(news)) clones_.OnNotice(from);
  if (const auto* given = std::get_if<GivenSlots>(&news)) slots_.OnGivenTo(from, *given, now);
  if (const auto* imported = std::get_if<ImportedSlots>(&news))
    slots_.OnImportedBy(from, *imported);
  if (const auto* report = std::get_if<LastReport>(&news))
    context_.recovery.OnLastReport(from, *report, now);
  if (const auto* later = std::get_if<LaterClaim>(&news)) {
    reactions_.Apply(context_.view->claims().ApplyLaterClaim(*later), now);
  }
}

// M1 of member.h: everything but heartbeats.
void Hearing::OnMemberMessage(const Arrival& arrival, const BusBody& body) {
  const NodeId& from = arrival.header.sender;
  const Instant now = arrival.now;
  if (const auto* fail = std::get_if<Fail>(&body)) {
    reactions_.Apply(context_.detector->OnFail(from, fail->failed, now), now);
  } else if (const auto* publish = std::get_if<norn::cluster::Publish>(&body)) {
    Deliver(*publish, *arrival.sender);
  } else if (std::holds_alternative<VoteRequest>(body)) {
    const bool force = (arrival.header.message_flags & message_flag::kForceVote) != 0;
    reactions_.Apply(context_.election->OnMessage(
                         LegacyVoteRequest{.candidate = from,
                                           .current_epoch = arrival.header.current_epoch,
                                           .config_epoch = arrival.header.config_epoch,
                                           .slots = arrival.header.slots.Ranges(),
                                           .force = force},
                         now),
                     now);
  } else if (std::holds_alternative<Vote>(body)) {
    reactions_.Apply(
        context_.election->OnMessage(
            LegacyVote{.voter = from, .current_epoch = arrival.header.current_epoch}, now),
        now);
  } else if (std::holds_alternative<ManualFailoverStart>(body)) {
    reactions_.Apply(context_.election->OnMessage(ManualStart{.replica = from}, now), now);
  } else if (const auto* update = std::get_if<Update>(&body)) {
    const bool has_lease = now < context_.election->WritableUntil();
    reactions_.Apply(context_.view->claims().ApplyUpdate(update->owner, update->config_epoch,
                                                         update->slots, has_lease),
                     now);
    reactions_.JudgeState(now);
  } else if (const auto* norn = std::get_if<NornBody>(&body)) {
    if (const std::optional<NornNews> news = DecodeNornNews(norn->payload)) {
      OnNews(arrival.link, from, *news, now);
    } else {
      OnNorn(arrival.link, from, *norn, now);
    }
  }
}

void Hearing::Deliver(const norn::cluster::Publish& publish, const ClusterNode& sender) {
  context_.Do(member_action::Deliver{.sharded = publish.sharded,
                                     .sender_level = sender.told.norn_level,
                                     .channel = publish.channel,
                                     .message = publish.message});
}

// Election messages speak for their sender only.
void Hearing::OnNorn(LinkId id, const NodeId& from, const NornBody& body, Instant now) {
  if (const std::optional<StopMessage> stop = DecodeStopMessage(body.payload)) {
    return stop_.OnMessage(from, *stop, now);
  }
  const std::optional<ElectionMessage> message = DecodeElectionMessage(body.payload);
  if (!message) return;
  const auto speaker = [](const auto& said) -> NodeId {
    if constexpr (requires { said.voter; }) {
      return said.voter;
    } else if constexpr (requires { said.candidate; }) {
      return said.candidate;
    } else if constexpr (requires { said.primary; }) {
      return said.primary;
    } else if constexpr (requires { said.proposer; }) {
      return said.proposer;
    } else {
      return said.replica;
    }
  };
  if (std::visit(speaker, *message) != from) return;
  Link* const link = links_.Find(id);
  const auto* const request = std::get_if<LeaseRequest>(&*message);
  if (request != nullptr && link->node == from) link->last_lease = request->stamp;
  Peer* const peer = peers_.Find(from);
  if (peer != nullptr && std::holds_alternative<LeaseGrant>(*message)) peer->lease_asked_at.reset();
  if (const auto* denial = std::get_if<BallotDenial>(&*message)) log_.OnDenial(*denial, now);
  reactions_.Apply(context_.election->OnMessage(*message, now), now, link);
  if (std::holds_alternative<LeaseGrant>(*message) && !context_.view->health().state().ok)
    reactions_.JudgeState(now);
}

}  // namespace norn::cluster
