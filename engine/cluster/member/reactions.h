#pragma once
// What follows from what the parts of a member decide: its view of the cluster, who is up, who leads.
//
// Pure; executor 0.

#include <string>
#include <vector>

#include "engine/base/time.h"
#include "engine/cluster/member/member_context.h"
#include "engine/cluster/member/open_slots.h"
#include "engine/cluster/member/speaker.h"
#include "engine/cluster/member/suspicion_news.h"

namespace norn::cluster {

class Reactions {
 public:
  Reactions(MemberContext& context, Peers& peers, Speaker& speaker, SuspicionNews& news,
            OpenSlots& open_slots)
      : context_(context), peers_(peers), speaker_(speaker), news_(news), open_slots_(open_slots) {}

  void Apply(const TopologyEffects& effects, Instant now);
  void Apply(const DetectorActions& detected, Instant now);
  // `asked_on`: the link of the message that has caused the actions, on which its sender is answered.
  void Apply(const ElectionActions& asked, Instant now, const Link* asked_on = nullptr);
  // Whether the cluster serves may have changed.
  void JudgeState(Instant now);
  // This node's primary is another, or elsewhere.
  void Follow(bool same_shard);
  // Only its link: one that is up stays, one that waits for an order begins again.
  void ConnectToPrimary(bool same_shard);
  // Keys of slots that went to others: the word of their going may have come before that of their deletion.
  void DropForeignSlots();
  // OnWritesHeld of member.h, whose facts are there already.
  void OnWritesHeld(Instant now);

  // The next step cannot wait.
  void Hurry() { hurries_ = true; }
  bool hurries() const { return hurries_; }
  void OnStep() { hurries_ = false; }

 private:
  friend struct StateFields;
  std::string SilenceText(const NodeId& id, Instant now) const;
  void NameLeadersOfOpenSlots();
  void PingAll(const std::vector<const ClusterNode*>& nodes, Instant now);
  void OnPromoted(const election_action::Promoted& promoted, Instant now);
  void TellOffset(const NodeId& to, Instant now);
  void NoteVote(const election_action::Send& send);
  void SendElection(const NodeId& to, const ElectionMessage& message,
                    const Link* asked_on = nullptr);
  void SendElectionToAll(const ElectionMessage& message, Instant now);

  MemberContext& context_;
  Peers& peers_;
  Speaker& speaker_;
  SuspicionNews& news_;
  OpenSlots& open_slots_;
  bool hurries_ = false;
  NodeId tell_when_held_;        // the replica that asked for writes to be held
  bool is_ok_unlogged_ = false;  // the cluster's state is ok, but an owner of slots is unfit
};

}  // namespace norn::cluster
