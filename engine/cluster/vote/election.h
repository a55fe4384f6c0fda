#pragma once
// Elections of one node, whole: the voter, the candidate, the lease and the failover by hand, put together so that a node has
// one thing to feed with messages and steps and one list of actions to carry out. The rules are explained where they live:
// voter.h, candidate.h, lease.h, voter_change.h, sync_keeper.h, legacy_candidate.h, manual_failover.h, handover.h.
//
// Which rules apply is the electorate's matter (topology.h) at each moment: legacy elections among Valkey voters, ballots and
// leases among norn voters. A node that changes over keeps its record: votes of both kinds are never given twice.
//
// Old data. A primary that was replaced keeps what its successor never saw until it could copy; if the successor vanishes before
// that, the replaced one is the only replica that is up. Were it elected at once, clients would lose what the successor took,
// see again what they had lost with the first failover, and lose the successor's when it returns a second later. So data of an
// earlier reign waits for a later one's:
//
//   E1  Before a primary of reign R takes its first write, a quorum of voters has noted R, on disk: each does so before its first
//       grant to R, and without a quorum of grants nothing is written (lease.h; V6 of voter.h).
//   E2  Every quorum of votes contains one of those voters. It denies candidates whose history is of a reign before R as long as it
//       heard from R's primary (granted it a lease), or started itself, less than old_data_wait() ago. So within that time
//       from the last write of R only nodes with data of R, or the primary of R itself, lead the shard.
//   E3  After that time without a word of R it is given up: the best of what is left may win. A shard whose later data never returns
//       is without primary for old_data_wait() (10 s, or two node timeouts where that is more) and one round of votes. Voters do not
//       wait if R's primary has restarted, and every member answers and has none of R.
//
// A person who knows better need not wait: CLUSTER FAILOVER FORCE asks past V6, TAKEOVER asks nobody. What is left: a reign
// that is away for longer than E3's time loses its writes to the older data, as Valkey's always do; what a primary wrote by leave
// of its own shard alone (L4 of lease.h) counts as away.
//
// A primary that starts again. Its files may be older than what its replicas have of its term, and a replica that copies it then
// has less of that term than one that did not, though it has the later writes. So it first wins a new term (Candidate's kRenew), and
// asks for leave to write only after that. Not where a member is a norn node of 0.1: those would deny it while a replica has more.
// When a node that has started again may stand is decided by member/shard_recovery.h.
//
// A shard without slots. Its primary answers for slots that are on their way to or from it (G3 of slot_migration.h), and its replicas
// may not know of them. So it needs a lease as soon as the shard has another member, and is replaced like any other primary.
//
// The caller: feeds every message and a Step every 10 to 100 ms (next_at()); carries out all actions in order, with nothing
// behind a Persist before that is durable, be it of a later event; lets writes through only while now < WritableUntil(); reports facts about itself truly, above
// all History (history.h). Pure; executor 0.

#include <cstdint>
#include <optional>

#include "engine/base/prng.h"
#include "engine/cluster/view/failure_detector.h"
#include "engine/cluster/view/topology.h"
#include "engine/cluster/vote/candidate.h"
#include "engine/cluster/vote/election_types.h"
#include "engine/cluster/vote/handover.h"
#include "engine/cluster/vote/lease.h"
#include "engine/cluster/vote/legacy_candidate.h"
#include "engine/cluster/vote/manual_failover.h"
#include "engine/cluster/vote/sync_keeper.h"
#include "engine/cluster/vote/sync_membership.h"
#include "engine/cluster/vote/voter.h"
#include "engine/cluster/vote/voter_change.h"
#include "engine/cluster/vote/write_fence.h"

namespace norn::cluster {

class Election {
 public:
  // `record`: what the last Persist of an earlier life stored. `boot`: random bits of this life.
  Election(Topology& view, const FailureDetector& detector, const ElectionOptions& options,
           ElectionRecord record, uint64_t boot, Prng random, Instant now);
  Election(const Election&) = delete;
  Election& operator=(const Election&) = delete;

  // Leases and promises that were given keep their lengths.
  void SetOptions(const ElectionOptions& options, Instant now);

  void SetBorn(Instant born) { voter_.SetBorn(born); }
  // This primary's data was read from files: it needs a new term before it writes.
  void BeginNewTerm() { needs_term_ = true; }
  bool needs_term() const { return needs_term_; }
  // A primary that holds back neither stands, nor asks for a lease, nor writes (member/shard_recovery.h).
  enum class HoldBack : uint8_t { kNo, kAsks, kLacksData };
  void SetHoldBack(HoldBack hold) { hold_back_ = hold; }
  bool holds_back() const { return hold_back_ != HoldBack::kNo; }
  // This primary shows no data, so that a member that has some takes over.
  bool LacksData() const { return hold_back_ == HoldBack::kLacksData || unfit(); }
  ElectionActions Step(const SelfFacts& facts, Instant now);
  // From the node that `message` names as its sender, which the caller has checked.
  ElectionActions OnMessage(const ElectionMessage& message, Instant now);
  // A claim showed that this epoch is taken (TopologyEffects::overtaken_by).
  void OnOvertaken(uint64_t epoch);
  // This node follows another primary: a candidacy against the former one is over.
  void OnFollow();
  void OnLinkDown(const NodeId& id);
  // The link on which that node sends its requests has ended.
  void OnIncomingLinkDown(const NodeId& id) { handover_.OnLinkDown(id); }
  // A link that `id` had made has ended in order. `last` was its latest request for a lease on that link.
  void OnLinkClosed(const NodeId& id, LeaseStamp last) { voter_.OnLinkClosed(id, last); }
  // A node can be reached again, so a primary asks for its lease: the node's grant is void, and only a link with a request on it can
  // free that voter when this process dies.
  void OnPeerBack(Instant now);
  void OnNeverLed(const NodeId& id, Instant at) { voter_.OnNeverLed(id, at); }
  // This node got slots by a command. With its first ones a primary needs a lease: it asks at once, and its clients' writes wait.
  ElectionActions OnSlotsGiven(Instant now);
  // Requests the lease before that is due, if this node holds one.
  ElectionActions RenewLease(Instant now);

  // ---- CLUSTER FORGET and TAKEOVER ----

  // That voter is about to leave: the voters are asked to go on without it (W9 of voter_change.h).
  ElectionActions Dismiss(const NodeId& id, Instant now);
  bool proposes_voters() const { return change_.proposes(); }
  // The view has unlisted that node, which was a member of `shard`.
  ElectionActions OnForgotten(const NodeId& id, const ClusterShardId& shard, Instant now);
  // L4 of lease.h: a member has left this primary's shard while the primary had no lease.
  void OnMemberLeftInGap(Instant now) { lease_.OnMemberForgotten(now); }
  // This primary has no quorum, so TAKEOVER is its way out.
  bool LacksQuorum(Instant now) const;
  // Requires: this node follows a known primary, or LacksQuorum.
  ElectionActions TakeOver(Instant now);
  // Returns the voter table if forgotten nodes may not know that it was forced (W10).
  std::optional<TableNews> NewsForStranger() const;
  // A node that is not listed here claims to lead this node's shard. A forced primary wins a later term, which that node follows (W10).
  void OnStrangerClaimsShard(uint64_t config_epoch, Instant now);

  // CLUSTER FAILOVER on a replica. Requires: this node follows a known primary.
  ElectionActions StartManual(ManualMode mode, Instant now);
  // PauseWrites is done: only now the lease is given up, since a script that was under way wrote on under it.
  void OnWritesHeld(Instant now);
  // A message of this node's primary said that it is paused, at `offset`. `released`: its word as a norn node.
  void OnPrimaryPaused(StreamOffset offset, LeaseStamp released);

  // Until when this node, as a primary, may take writes; Never(): the rules do not fence. Past(): not now.
  Instant WritableUntil() const;
  // That, and until when writes wait for a lease (Lease::AwaitedUntil, Lease::NextAwaitedUntil).
  WriteFence Fence() const;
  // Voters have lent it that long, and not only this node's own shard.
  Instant VotedUntil() const { return lease_.VotedUntil(); }
  // Paused for a failover by hand; what its messages to the replica say.
  bool paused() const { return manual_.paused(); }
  // PauseWrites was asked for, and ResumeWrites not yet.
  bool holds_writes() const { return handover_.holds_writes(); }
  // How often an election made this node, in this life, the primary.
  uint64_t won() const { return won_; }
  bool manual_running() const { return manual_.running(); }
  // Tells whether this replica has all data of a primary that paused for it.
  bool HasCaughtUp(const History& own) const { return manual_.HasCaughtUp(own); }
  static Obstacle ObstacleOf(const SelfFacts& facts);
  bool has_asked_for_lease() const { return lease_.has_asked(); }
  LeaseStamp released() const { return released_; }
  const ElectionRecord& record() const { return record_; }
  Instant next_at() const;

  // ---- synchronous replication: see SyncMembership ----

  const SyncKeeper& keeper() const { return sync_.keeper(); }
  const SyncSet& known_set() const { return sync_.known_set(); }
  bool KeepsSet() const { return sync_.KeepsSet(); }
  bool InSet() const { return sync_.InSet(); }
  bool denied_as_outsider() const { return sync_.denied_as_outsider(); }
  bool unfit() const { return sync_.unfit(); }
  bool AllKnowSets() const { return sync_.AllKnowSets(); }
  bool MayLackWrites(ManualMode mode) const { return sync_.MayLackWrites(mode); }
  void AcceptLoss() { sync_.AcceptLoss(); }
  bool accepts_loss() const { return sync_.accepts_loss(); }
  void LimitLossToKnownSet() { sync_.LimitLossToKnownSet(); }

 private:
  friend struct StateFields;
  Candidate::Mission Mission(const SelfFacts& facts, Instant now) const;

  void NoteOutdated(const SelfFacts& facts, Instant now);

  bool GivesWay(const ClusterNode& primary) const;
  uint64_t PromisedHere() const;
  ElectionActions StepNorn(const SelfFacts& facts, Instant now);
  void StepOrders(bool hears_quorum, ElectionActions& actions, Instant now);
  void EndOutdatedRecovery();
  void StepSet(const SyncFacts& facts, ElectionActions& actions, Instant now);
  void AskForLease(ElectionActions& actions, Instant now);
  void Win(uint64_t epoch, ElectionActions& actions, Instant now);
  // Takes what is addressed to this node itself out of `actions`, and puts its answers in.
  ElectionActions DeliverOwn(ElectionActions actions, Instant now);
  ElectionActions Answer(const ElectionMessage& message, Instant now);
  ElectionActions AnswerOfTables(const ElectionMessage& message, Instant now);
  Instant LeaseThatOutlastsTable() const;
  void OnNewTable(Instant held_until, ElectionActions& actions, Instant now);
  // SyncMembership::Leads, or a primary that another member of its shard could replace.
  bool NeedsLease() const;
  bool MayBeReplaced(const ClusterNode& primary) const;
  // Tells whether a primary should ask for its lease now.
  bool WantsLease(Instant now) const;

  Topology& view_;
  ElectionOptions options_;
  ElectionRecord record_;
  uint64_t won_ = 0;
  VoterChange change_;
  Voter voter_;
  Candidate candidate_;
  LegacyCandidate legacy_;
  ManualFailover manual_;
  Lease lease_;
  LeaseStamp released_;
  bool needs_term_ = false;

  std::optional<Instant> outdated_since_;  // this replica's primary (Topology::IsOutdated)
  HoldBack hold_back_ = HoldBack::kNo;
  SyncMembership sync_;
  Handover handover_;
};

}  // namespace norn::cluster
