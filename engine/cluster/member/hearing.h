#pragma once
// What a member hears: who is a stranger, who is believed (M1 of member.h), and whose business a message is.
//
// Pure; executor 0.

#include "engine/base/time.h"
#include "engine/cluster/bus/bus_message.h"
#include "engine/cluster/bus/message_counts.h"
#include "engine/cluster/bus/norn_words.h"
#include "engine/cluster/member/clone_guard.h"
#include "engine/cluster/member/failover_log.h"
#include "engine/cluster/member/heartbeat_reader.h"
#include "engine/cluster/member/own_slots.h"
#include "engine/cluster/member/planned_stop.h"

namespace norn::cluster {

class Hearing {
 public:
  Hearing(MemberContext& context, LinkTable<Link>& links, Handshakes& handshakes, Peers& peers,
          Forgetting& forgetting, Speaker& speaker, SuspicionNews& news, Reactions& reactions,
          OwnSlots& slots, FailoverLog& log, PlannedStop& stop, CloneGuard& clones)
      : context_(context),
        links_(links),
        handshakes_(handshakes),
        peers_(peers),
        speaker_(speaker),
        news_(news),
        reactions_(reactions),
        slots_(slots),
        log_(log),
        stop_(stop),
        heartbeats_(context, links, handshakes, peers, forgetting, speaker, reactions),
        clones_(clones) {}

  // A whole message. The link may be closed by it.
  void OnMessage(LinkId link, const BusMessage& message, Instant now);
  const MessageCounts& received() const { return received_; }

 private:
  friend struct StateFields;
  // A server before 7.0: it drops beats with extensions, and the link that carries a message with a short header.
  bool TakenAsOldServer(LinkId link, const BusMessage& message, Instant now);
  void OnMemberMessage(const Arrival& arrival, const BusBody& body);
  void Deliver(const norn::cluster::Publish& publish, const ClusterNode& sender);
  void OnNorn(LinkId link, const NodeId& from, const NornBody& body, Instant now);
  void OnLight(Link& link, const BusBody& body, Instant now);
  void OnSignOfLife(const Link& link, Peer& peer, const SignOfLife& sign, Instant now);
  void OnLightBeat(Link& link, Peer& peer, const LightBeat& beat, Instant now);
  void OnNews(LinkId link, const NodeId& from, const NornNews& news, Instant now);

  MemberContext& context_;
  LinkTable<Link>& links_;
  Handshakes& handshakes_;
  Peers& peers_;
  Speaker& speaker_;
  SuspicionNews& news_;
  Reactions& reactions_;
  OwnSlots& slots_;
  FailoverLog& log_;
  PlannedStop& stop_;
  HeartbeatReader heartbeats_;
  MessageCounts received_;
  CloneGuard& clones_;
};

}  // namespace norn::cluster
