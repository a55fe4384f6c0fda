#pragma once
// What a member learns from heartbeats: who is new, where they are, what they claim, whom they doubt.
//
// Pure; executor 0.

#include "engine/base/time.h"
#include "engine/cluster/bus/bus_message.h"
#include "engine/cluster/member/arrival.h"
#include "engine/cluster/member/forgetting.h"
#include "engine/cluster/member/handshakes.h"
#include "engine/cluster/member/reactions.h"

namespace norn::cluster {

class HeartbeatReader {
 public:
  HeartbeatReader(MemberContext& context, LinkTable<Link>& links, Handshakes& handshakes,
                  Peers& peers, Forgetting& forgetting, Speaker& speaker, Reactions& reactions)
      : context_(context),
        links_(links),
        handshakes_(handshakes),
        peers_(peers),
        forgetting_(forgetting),
        speaker_(speaker),
        reactions_(reactions) {}

  void Read(const Arrival& arrival, const Heartbeat& beat);

 private:
  void OnAsked(const Arrival& arrival, bool meets);
  void OnMeetOfStranger(const Arrival& arrival);
  bool OnAnswerOnOwnLink(const Arrival& arrival, const Heartbeat& beat);
  bool EndHandshake(const NodeId& provisional, const Arrival& arrival);
  void LearnAddress(const Arrival& arrival);
  // A member has another address than this node knew.
  void OnMoved(const NodeId& id, const NodeEndpoint& endpoint, Instant now);
  void LearnClaim(const Arrival& arrival, const Heartbeat& beat);
  void LearnGossip(const Arrival& arrival, const Heartbeat& beat);
  void AddByGossip(const GossipEntry& entry, Instant now);
  void LearnForgotten(const Heartbeat& beat, Instant now);

  MemberContext& context_;
  LinkTable<Link>& links_;
  Handshakes& handshakes_;
  Peers& peers_;
  Forgetting& forgetting_;
  Speaker& speaker_;
  Reactions& reactions_;
};

}  // namespace norn::cluster
