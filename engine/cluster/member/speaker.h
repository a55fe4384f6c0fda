#pragma once
// To whom a member says what, and in which form: in full once in a while and at changes, lightly in between (M2 of member.h).
//
// Pure; executor 0.

#include <string>
#include <string_view>

#include "engine/cluster/bus/bus_message.h"
#include "engine/cluster/bus/message_counts.h"
#include "engine/cluster/member/composer.h"

namespace norn::cluster {

// What of a node's claim is not in every light beat.
struct ToldClaim {
  NodeId primary;
  uint64_t config_epoch = 0;
  uint64_t slots_version = 0;
  ClusterShardId shard;
  NodeFlags flags = 0;
  bool ok = false;
  bool paused = false;
  bool forgets = false;
  bool operator==(const ToldClaim&) const = default;
};

class Speaker {
 public:
  Speaker(MemberContext& context, Peers& peers, const Handshakes& handshakes,
          Forgetting& forgetting)
      : context_(context),
        peers_(peers),
        handshakes_(handshakes),
        forgetting_(forgetting),
        composer_(context, peers, handshakes, forgetting) {}

  // ---- heartbeats ----
  void SendBeat(const NodeId& to, Heartbeat::Kind kind, Instant now);
  void SendBeat(const ClusterNode& to, Heartbeat::Kind kind, Instant now);
  // On the link where it was asked for.
  void Answer(Link& link, Peer& peer);
  // Likewise: this node's own link to a node that has just come back may not be up yet.
  void AnswerNorn(LinkId link, const NodeId& to, std::string payload);
  // The same to a member, with a light header if that has heard a full beat on the link.
  void AnswerNorn(const Link& link, const Peer& to, std::string payload);
  // To somebody who is no member.
  void SendToStranger(LinkId link, Heartbeat::Kind kind, const NodeId& to);
  // The pong to a node that is no member, and the voter table if that was forced (W10 of voter_change.h).
  void AnswerStranger(LinkId link, const BusHeader& asker);
  // The pong of a node that was reset to one that still lists it. It names the new shard, so that the old one stops counting on it.
  void AnswerFormerPeer(LinkId link, const BusHeader& asker);
  // News, because what people do next relies on them: they name members to a newcomer, or send clients to an address just announced.
  // Heartbeats would take up to an interval for it, gossip in turn one for every few nodes.
  void TellEveryone(Instant now);
  // Of a newcomer, or of itself by an order: everybody hears it with the next step. What happened in one step is told together: a
  // cluster is made by hundreds of handshakes with one node.
  void TellSoon() { has_news_ = true; }
  bool has_news() const { return has_news_; }

  // What of this node's claim is not in every light beat: whoever heard another one hears it in full again.
  void NoteClaim();
  const ToldClaim& told() const { return told_; }

  // ---- other messages, on Peer::link(); lost where there is none ----
  void SendTo(const NodeId& node, BusBody body, uint8_t message_flags = 0);
  void SendUpdate(const NodeId& to, const NodeId& about);
  // Of this node, which was a primary until now. Call before anything says that it is a replica.
  void NameSuccessor(const NodeId& successor);
  // Light if the peer heard a full beat on its link.
  void SendNorn(const Peer& to, std::string payload);
  void SendNornToAll(const std::string& payload);
  // `spares_voters`: only the next voters behind this node in the order of names are asked, so each primary asks others.
  void AskForLease(const LeaseRequest& request, bool spares_voters, Instant now);
  void Publish(bool sharded, std::string_view channel, std::string_view message);

  const MessageCounts& sent() const { return sent_; }

 private:
  friend struct StateFields;
  void SendOn(LinkId link, const BusMessage& message, member_action::Send::Turn turn = {});
  // A full beat if there is something new to say, or that was not said for long.
  // `introduced`: that link's.
  void SendBeatOn(LinkId link, bool& introduced, Peer& peer, Heartbeat::Kind kind);
  // One of many that are told the same: most hear the same bytes, so they are made once, in `light`. False: there is no link.
  bool SendNornCopy(const ClusterNode& to, const std::string& payload, std::string& light);
  void RepeatIfUnanswered(Peer& voter, const std::string& request, Instant now);
  Duration FullBeatEvery() const;

  MemberContext& context_;
  Peers& peers_;
  const Handshakes& handshakes_;
  Forgetting& forgetting_;
  Composer composer_;
  ToldClaim told_;
  uint64_t claim_version_ = 1;
  bool has_news_ = false;
  MessageCounts sent_;
};

}  // namespace norn::cluster
