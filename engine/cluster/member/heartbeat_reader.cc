#include "engine/cluster/member/heartbeat_reader.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include <optional>
#include "engine/base/cover.h"
#include "engine/cluster/bus/norn_words.h"

namespace norn::cluster {

using member_action::Log;

namespace {

NodeEndpoint EndpointFrom(const NodeAddress& address, std::string_view link_ip, bool tls) {
  NodeEndpoint endpoint{.ip = address.ip.empty() ? std::string(link_ip) : address.ip.str(),
                        .port = address.port,
                        .tls_port = address.secondary_port,
                        .bus_port = address.bus_port};
  if (tls) std::swap(endpoint.port, endpoint.tls_port);
  return endpoint;
}

ClientAddresses ClientAddressesIn(const PingExtensions& told) {
  return {told.client_ipv4, told.client_ipv6, told.client_port.value_or(0),
          told.client_tls_port.value_or(0), told.zone};
}

bool IsFailing(NodeFlags flags) {
  return (flags & (node_flag::kPossiblyFailed | node_flag::kFailed)) != 0;
}

// A replica that has crashed before it stored the in-sync set that added it waits for its primary, although the voters would elect it.
// Returns the message that tells it the set, if this node has one with that replica. News without a table change no table.
std::optional<TableNews> SetNewsFor(const MemberContext& context, const ClusterNode& replica) {
  const bool waits = replica.told.no_failover && replica.data.has_data && !replica.data.eligible;
  const SyncSet& set = context.election->record().SetOf(replica.shard);
  if (!waits || !set.HasNode(replica.id)) return std::nullopt;
  TableNews news{.voter = context.self().id, .table = {}, .facts = {}};
  news.facts.sets[replica.shard] = set;
  return news;
}

// Tells whether a node that is marked as failed claims its shard with a later term than is known here.
bool LeadsLaterTerm(const Topology& view, const ClusterNode& sender, const Claim& claim) {
  if (sender.health != Health::kFailed || !claim.replica_of.empty() || claim.slots.empty())
    return false;
  const ClusterNode* const primary = view.PrimaryOfShard(sender.shard);
  return primary != nullptr && claim.config_epoch > primary->config_epoch;
}

// Forgotten nodes rejoin one by one (W10 of voter_change.h), so the first of them hears that the others are forgotten. Tells whether
// this node is such a one, and hears that node.
bool RejoinsWith(const MemberContext& context, const NodeId& id, Instant now) {
  return context.election->record().voters.table.was_forced() &&
         !context.view->voters().IsVoter(context.self()) && context.detector->Hears(id, now);
}

}  // namespace

void HeartbeatReader::Read(const Arrival& arrival, const Heartbeat& beat) {
  if (beat.kind != Heartbeat::Kind::kPong) OnAsked(arrival, beat.kind == Heartbeat::Kind::kMeet);
  const Link* const link = links_.Find(arrival.link);
  if (link == nullptr) return;
  const Peer* const peer = peers_.Find(arrival.header.sender);
  const bool is_fallback = peer != nullptr && peer->fallback == link->id;
  if ((link->outgoing || is_fallback) && beat.kind != Heartbeat::Kind::kMeet) {
    if (!OnAnswerOnOwnLink(arrival, beat)) return;
  }
  if (context_.view->Find(arrival.header.sender) == nullptr) {
    const bool claims_shard = arrival.header.replica_of.empty() && !arrival.header.slots.empty() &&
                              beat.extensions.shard_id == context_.self().shard;
    if (claims_shard)
      context_.election->OnStrangerClaimsShard(arrival.header.config_epoch, arrival.now);
    return;
  }
  const bool has_shard = !beat.extensions.shard_id.empty();
  if (arrival.header.norn_level > 0 && (has_shard || beat.kind == Heartbeat::Kind::kPong))
    context_.forgotten.OnHeartbeat(arrival.header.sender, /*knows_this_node=*/has_shard);
  LearnAddress(arrival);
  LearnClaim(arrival, beat);
  if (!beat.gossip_refused) LearnGossip(arrival, beat);
  LearnForgotten(beat, arrival.now);
}

// Whoever asks is answered, known or not.
void HeartbeatReader::OnAsked(const Arrival& arrival, bool meets) {
  if (context_.own_ip.empty()) context_.own_ip = links_.Find(arrival.link)->facts.local_ip;
  if (meets && arrival.sender == nullptr) OnMeetOfStranger(arrival);
  const bool was_reset = context_.view->nodes().size() == 1 && !context_.self().owns_slots() &&
                         !context_.view->IsForgotten(arrival.header.sender, arrival.now);
  if (was_reset && !meets && arrival.sender == nullptr) {
    return speaker_.AnswerFormerPeer(arrival.link, arrival.header);
  }
  if (arrival.sender == nullptr) return speaker_.AnswerStranger(arrival.link, arrival.header);
  if (arrival.sender == &context_.self()) {
    return speaker_.SendToStranger(arrival.link, Heartbeat::Kind::kPong, arrival.header.sender);
  }
  // Whoever meets a member that it ought to know has forgotten it: a light beat would be a stranger's.
  Peer& peer = peers_.Of(*arrival.sender);
  if (meets) peer.told_claim = 0;
  speaker_.Answer(*links_.Find(arrival.link), peer);
}

void HeartbeatReader::OnMeetOfStranger(const Arrival& arrival) {
  if (context_.view->IsForgotten(arrival.header.sender, arrival.now)) {  // B36
    NORN_COVER("meet_of_forgotten");
    return;
  }
  const NodeEndpoint endpoint = EndpointFrom(
      arrival.header.address, links_.Find(arrival.link)->facts.peer_ip, context_.options.tls);
  if (endpoint.ip.empty() || handshakes_.IsWith(endpoint.ip, endpoint.bus_port)) return;
  handshakes_.Begin(endpoint, false, arrival.now);
}

// On a link on which this node asks. False: the link is closed, or the sender is not believed.
bool HeartbeatReader::OnAnswerOnOwnLink(const Arrival& arrival, const Heartbeat& beat) {
  const NodeId expected = links_.Find(arrival.link)->node;
  const NodeId& sender = arrival.header.sender;
  if (handshakes_.Find(expected) != nullptr) return EndHandshake(expected, arrival);
  if (sender != expected) {
    NORN_COVER("address_of_another");
    context_.Note(Log::Level::kVerbose,
                  fmt::format("The address of node {} is now used by node {}.", expected.view(),
                              sender.view()));
    context_.view->LoseAddress(expected, arrival.now);
    context_.Changed(false);
    peers_.Drop(arrival.link, arrival.now);
    return false;
  }
  if (beat.kind != Heartbeat::Kind::kPong) return true;
  Peer& peer = peers_.Of(sender);
  peer.pong_wall_ms = context_.wall.unix_ms();
  reactions_.Apply(context_.detector->OnPong(*peer.facts, arrival.now), arrival.now);
  return true;
}

bool HeartbeatReader::EndHandshake(const NodeId& provisional, const Arrival& arrival) {
  const Handshake handshake = handshakes_.End(provisional);
  const NodeId& id = arrival.header.sender;
  NodeEndpoint endpoint = EndpointFrom(arrival.header.address, handshake.ip, context_.options.tls);
  endpoint.ip = handshake.ip;
  endpoint.bus_port = handshake.bus_port;
  const ClusterNode* known = context_.view->Find(id);
  if (!handshake.sought.empty()) {
    const bool found = id == handshake.sought && known != nullptr && known != &context_.self();
    if (found && !context_.detector->AnswersOnLink(id) && known->endpoint != endpoint) {
      context_.Note(Log::Level::kNotice, fmt::format("Found node {} by its name, now at {}:{}",
                                                     id.view(), endpoint.ip, endpoint.port));
      OnMoved(id, endpoint, arrival.now);
    }
    peers_.Drop(arrival.link, arrival.now);
    return false;
  }
  if (id == context_.self().id || known != nullptr) {
    if (known != nullptr && known != &context_.self() && known->endpoint.ip != endpoint.ip) {
      context_.view->SetEndpoint(id, endpoint);
      context_.Changed(false);
      if (context_.self().primary == id) reactions_.Follow(/*same_shard=*/true);
    }
    peers_.Drop(arrival.link, arrival.now);
    return false;
  }
  // An order to meet it, given to this node, overrules a FORGET of before; the node's own wish does not (B36).
  if (handshake.owes_meet) forgetting_.Pardon(id, arrival.now);
  if (!context_.view->Add({.id = id, .endpoint = endpoint}, arrival.now)) {
    peers_.Drop(arrival.link, arrival.now);
    return false;
  }
  context_.Note(Log::Level::kNotice, fmt::format("Handshake with node {} completed.", id.view()));
  Peer& peer = peers_.Welcome(id, *links_.Find(arrival.link));
  peer.Show(arrival.header);
  peer.pong_wall_ms = context_.wall.unix_ms();
  handshakes_.OnMember(id, arrival.now);
  speaker_.TellSoon();
  context_.detector->OnLinkUp(id, arrival.now);
  reactions_.Apply(context_.detector->OnPong(id, arrival.now), arrival.now);
  context_.Changed(false);
  return true;
}

// A member that was moved or restarted elsewhere says so on links that come from there.
void HeartbeatReader::LearnAddress(const Arrival& arrival) {
  const ClusterNode& sender = *context_.view->Find(arrival.header.sender);
  const Link& link = *links_.Find(arrival.link);
  if (link.outgoing) return;
  const NodeEndpoint endpoint =
      EndpointFrom(arrival.header.address, link.facts.peer_ip, context_.options.tls);
  if (endpoint == sender.endpoint || endpoint.ip.empty()) return;
  context_.Note(Log::Level::kNotice, fmt::format("Address updated for node {}, now {}:{}",
                                                 sender.id.view(), endpoint.ip, endpoint.port));
  OnMoved(sender.id, endpoint, arrival.now);
}

void HeartbeatReader::OnMoved(const NodeId& id, const NodeEndpoint& endpoint, Instant now) {
  context_.view->SetEndpoint(id, endpoint);
  peers_.DropOwn(id, now);
  context_.Changed(false);
  if (context_.self().primary == id) reactions_.Follow(/*same_shard=*/true);
}

void HeartbeatReader::LearnClaim(const Arrival& arrival, const Heartbeat& beat) {
  const BusHeader& header = arrival.header;
  Claim claim{.sender = header.sender,
              .replica_of = header.replica_of,
              .current_epoch = header.current_epoch,
              .config_epoch = header.config_epoch,
              .slots = header.slots,
              .offset = header.replication_offset};
  if (!beat.extensions.shard_id.empty()) claim.shard = beat.extensions.shard_id;
  const ClusterNode& known = *context_.view->Find(header.sender);
  claim.description = known.told;
  claim.description.no_failover = (header.flags & node_flag::kNoFailover) != 0;
  const uint16_t norn_level = context_.options.old_bus ? uint16_t{0} : header.norn_level;
  claim.description.norn_level = norn_level;
  const bool tells = !beat.extensions.shard_id.empty() || !beat.extensions.hostname.empty() ||
                     !beat.extensions.human_nodename.empty();
  if (tells) {
    claim.description.hostname = beat.extensions.hostname;
    claim.description.human_name = beat.extensions.human_nodename;
    if (peers_.Announce(header.sender, ClientAddressesIn(beat.extensions))) context_.Changed(false);
  }
  claim.history = known.history;
  if (norn_level > 0) claim.data = known.data;
  claim.hears_quorum = known.hears_quorum;
  claim.description.witness = known.told.witness;
  const std::optional<HeartbeatFacts> facts = DecodeHeartbeatFacts(beat.extensions.norn);
  // Who leads this node's shard is decided by histories (T6 of topology.h): one that was not told must not be taken for none.
  const bool untold = norn_level > 0 && !facts;
  if (untold && context_.self().is_primary() && known.shard == context_.self().shard) return;
  if (norn_level > 0 && facts) {
    claim.history = facts->history;
    claim.data = facts->data;
    // What comes on a link of this node's was said after the link was made.
    const Link& link = *links_.Find(arrival.link);
    // A restarted primary may be a replica by now, while this node's voter is still bound to its former process.
    if (facts->data.never_led && link.outgoing) context_.election->OnNeverLed(known.id, link.since);
    claim.hears_quorum = facts->hears_quorum;
    claim.description.witness = facts->witness;
    claim.description.endpoint_only = facts->endpoint_only;
    claim.description.sentinel = facts->sentinel;
  } else if (norn_level == 0) {
    claim.history = {.has_data = true, .reign = 0, .offset = header.replication_offset};
  }
  if (LeadsLaterTerm(*context_.view, known, claim))
    reactions_.Apply(context_.detector->OnLaterTerm(known, arrival.now), arrival.now);
  const bool is_member_in_gap = context_.self().is_primary() &&
                                known.shard == context_.self().shard &&
                                arrival.now >= context_.election->WritableUntil();
  const TopologyEffects effects = context_.view->claims().ApplyClaim(claim, arrival.now);
  if (is_member_in_gap && known.shard != context_.self().shard)
    context_.election->OnMemberLeftInGap(arrival.now);
  reactions_.Apply(effects, arrival.now);
  if (norn_level > 0) {
    for (const LaterClaim& later : context_.view->claims().LaterClaims(claim)) {
      speaker_.AnswerNorn(arrival.link, header.sender, EncodeNornNews(later));
    }
  }
  if (const std::optional<LastReport> report = context_.recovery.ReportFor(known, arrival.now)) {
    speaker_.AnswerNorn(arrival.link, header.sender, EncodeNornNews(*report));
  }
  if (const std::optional<TableNews> news = SetNewsFor(context_, known))
    speaker_.AnswerNorn(arrival.link, header.sender, EncodeElectionMessage(*news));
  const bool paused = (header.message_flags & message_flag::kPaused) != 0;
  if (paused && context_.self().primary == header.sender && context_.election->manual_running()) {
    context_.election->OnPrimaryPaused(header.replication_offset,
                                       facts ? facts->released : LeaseStamp{});
  }
  reactions_.JudgeState(arrival.now);
}

void HeartbeatReader::LearnGossip(const Arrival& arrival, const Heartbeat& beat) {
  std::vector<const ClusterNode*> failing;
  std::vector<const ClusterNode*> up;
  const ClusterNode& sender = *context_.view->Find(arrival.header.sender);
  for (const GossipEntry& entry : beat.gossip) context_.view->Expect(entry.id);
  for (const GossipEntry& entry : beat.gossip) {
    if (entry.id == context_.self().id) continue;
    const ClusterNode* node = context_.view->Find(entry.id);
    if (node == nullptr) {
      AddByGossip(entry, arrival.now);
      continue;
    }
    if (IsFailing(entry.flags)) {
      failing.push_back(node);
    } else if (context_.detector->IsReported(*node)) {
      up.push_back(node);
    }
    const bool replica = (entry.flags & node_flag::kReplica) != 0 && context_.IsNorn(sender);
    if (replica && context_.view->claims().BelieveReplica(entry.id)) context_.Changed(false);
    const bool ours_fails = node->health != Health::kUp || node->address_lost;
    const bool usable = !IsFailing(entry.flags) && !entry.address.ip.empty() &&
                        (entry.flags & (node_flag::kNoAddress | node_flag::kHandshake)) == 0;
    if (!ours_fails || !usable) continue;
    const NodeEndpoint endpoint = EndpointFrom(entry.address, {}, context_.options.tls);
    if (endpoint == node->endpoint) continue;
    OnMoved(entry.id, endpoint, arrival.now);  // others reach it there
  }
  reactions_.Apply(context_.detector->OnReports(sender, failing, up, arrival.now), arrival.now);
}

void HeartbeatReader::AddByGossip(const GossipEntry& entry, Instant now) {
  constexpr NodeFlags kUnusable = node_flag::kNoAddress | node_flag::kHandshake;
  if ((entry.flags & kUnusable) != 0 || entry.address.ip.empty()) return;
  const ClusterNode node{.id = entry.id,
                         .endpoint = EndpointFrom(entry.address, {}, context_.options.tls)};
  // A node that has rejoined after a forced recovery has a vote again. If its FORGET still holds, its sender repeats that.
  const VoterTable& table = context_.election->record().voters.table;
  if (table.was_forced() && table.VotesOf(entry.id) > 0 && !IsFailing(entry.flags) &&
      !forgetting_.ToTell(now).contains(entry.id))
    context_.view->Pardon(entry.id);
  if (!context_.view->Add(node, now)) return;
  context_.Note(Log::Level::kVerbose, fmt::format("Discovered node {}.", entry.id.view()));
  context_.Changed(false);
}

void HeartbeatReader::LearnForgotten(const Heartbeat& beat, Instant now) {
  for (const ForgottenNode& forgotten : beat.extensions.forgotten) {
    const ClusterNode* node = context_.view->Find(forgotten.id);
    // An owner of slots goes only by an order to this node itself: its replica still has to replace it, and whoever spread the word
    // may not have known what it owns. Valkey: goes.
    if (node == nullptr || node->owns_slots()) continue;
    if (forgetting_.IsPardoned(forgotten, now) || RejoinsWith(context_, forgotten.id, now))
      continue;
    if (!context_.self().owns_slots() || node->shard != context_.self().shard) {
      forgetting_.Remove(forgotten.id, now);
      continue;
    }
    // A primary's lease relies on the voters forgetting its replica too (L4 of lease.h). So it repeats the order as its own, which
    // overrules every MEET until now.
    forgetting_.RemoveByOrder(forgotten.id, now);
    speaker_.TellSoon();
    speaker_.TellEveryone(now);
  }
}

}  // namespace norn::cluster
