#pragma once
// A node that is told to stop, and what the other nodes do for it: a planned stop leaves no shard worse off.
//
// The problem. To the others a stop is a crash. A primary is replaced only after it was missed, and only by a member of the in-sync
// set; and the voter table may have no majority without the node that left. But a node cannot simply wait for the others to get by
// without it: they may be stopping too, or be too few.
//
// The design. The node repeats a notice to all norn nodes while it serves on, and each answers whether it still needs the node.
//
//   P1  A primary names a replica that says it is ready and, where the shard has an in-sync set, holds its data safely. That replica
//       runs an ordinary manual failover (vote/manual_failover.h), so all rules of elections hold. A replica is not ready while it
//       rebuilds search indexes.
//   P2  A node is needed while the nodes that stay are no majority without it, if they are one of the table that fits by its deadline.
//   P3  A primary needs a member of its shard until it may write, and until a replica has caught up that min-sync-replicas requires
//       in that member's place.
//   P4  No node waits for one that does not answer on its link, and a node that stops counts as gone for P1 to P3. So when all stop,
//       none waits for an election or a table.
//   P5  A primary that stops needs its replicas until they have its last write. From then on it leaves the in-sync set as it is, so
//       any member may be the first to return.
//   P6  A voter's grant ends with its link (L3 of vote/lease.h). A primary renews its lease when it hears of a stop, so that voters
//       count again that have restarted since the last renewal.
//
// Safety depends on none of this: a stop that is cut short at any point is a crash. Nodes of earlier releases do not answer, which
// costs a second.
//
// Pure; executor 0.

#include "engine/base/time.h"
#include "engine/cluster/bus/stop_messages.h"
#include "engine/cluster/member/reactions.h"

#include <cstdint>
#include <map>

namespace norn::cluster {

enum class StopPhase : uint8_t {
  kNone,     // the node serves on
  kLeaving,  // it waits for the others
  kEnding,   // it takes no more writes, and waits for no node
};

// What a node that stops waits for.
enum class StopWait : uint8_t {
  kNothing,
  kAnswers,
  kReplica,  // that is alive, but cannot take over yet
  kHandover,
  kOthers,  // P2, P3, P5
};

class PlannedStop {
 public:
  PlannedStop(MemberContext& context, Peers& peers, Speaker& speaker, Reactions& reactions)
      : context_(context), peers_(peers), speaker_(speaker), reactions_(reactions) {}

  // `until`: of kLeaving, when the node stops waiting. Instant::Past(): it only tells the others.
  void Enter(StopPhase phase, Instant until, Instant now);
  void Step(Instant now);
  void OnMessage(const NodeId& from, const StopMessage& message, Instant now);
  // The node may have restarted: what it said before no longer counts.
  void OnLinkUp(const NodeId& node);

  StopPhase phase() const { return phase_; }
  StopWait Awaited(Instant now) const;
  bool HasNoticeOf(const NodeId& node) const { return leavers_.contains(node); }

 private:
  friend struct StateFields;

  // ---- this node stops ----
  void Tell(Instant now);
  void NextRound(Instant now);
  // Returns true if the successor changed.
  bool ChooseSuccessor(Instant now);
  Readiness ReadinessOf(const ClusterNode& replica, Instant now) const;
  bool MayHandOver(Instant now) const;
  bool AwaitsAnswerOf(const ClusterNode& node, Instant now) const;

  // ---- another node stops ----
  void OnNotice(const ClusterNode& from, const StopNotice& notice, Instant now);
  Readiness OwnReadiness() const;
  bool Needs(const ClusterNode& leaver, Instant until, Instant now) const;
  bool ShardNeeds(const ClusterNode& leaver, Instant now) const;

  // ---- both ----
  bool QuorumNeeds(const ClusterNode& leaver, Instant until, Instant now) const;
  bool IsAlive(const ClusterNode& node, Instant now) const;
  bool Stays(const ClusterNode& node, Instant now) const;
  bool QuorumIsAlive(Instant now) const;
  bool QuorumStays(Instant now) const;
  // The replica acknowledges as a member of the in-sync set must.
  bool HoldsSafely(const NodeId& replica) const;

  MemberContext& context_;
  Peers& peers_;
  Speaker& speaker_;
  Reactions& reactions_;
  StopPhase phase_ = StopPhase::kNone;
  Instant until_ = Instant::Past();
  uint64_t round_ = 0;
  Instant round_began_at_ = Instant::Past();
  NodeId round_primary_;  // whom this node followed then
  Instant told_at_ = Instant::Past();
  NodeId successor_;
  std::map<NodeId, StopAnswer> answers_;  // of this round
  std::map<NodeId, Instant> leavers_;     // when their last notice came
  Instant renewed_at_ = Instant::Past();  // P6
};

}  // namespace norn::cluster
