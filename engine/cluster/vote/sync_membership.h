#pragma once
// A node's membership in its shard's in-sync set. Carries the set between the keeper, the voters' messages and the stored record, and
// knows whether this node may lead with its data. The rules S1 to S11 are in sync_keeper.h.
//
// Pure; a part of Election.

#include <cstdint>
#include <map>
#include <optional>
#include <set>

#include "engine/base/time.h"
#include "engine/cluster/view/topology.h"
#include "engine/cluster/vote/election_types.h"
#include "engine/cluster/vote/lease.h"
#include "engine/cluster/vote/manual_failover.h"
#include "engine/cluster/vote/sync_keeper.h"
#include "engine/cluster/vote/write_fence.h"

namespace norn::cluster {

class SyncMembership {
 public:
  // All arguments outlive this.
  SyncMembership(Topology& view, const FailureDetector& detector, const ElectionOptions& options,
                 ElectionRecord& record, const Lease& lease)
      : view_(view), detector_(detector), options_(options), record_(record), lease_(lease) {}

  // ---- every node ----

  // Takes the facts of a step. `manual_running`: this node runs CLUSTER FAILOVER.
  void Observe(const SyncFacts& facts, bool manual_running);
  SyncMember OwnMember() const { return {view_.self().id, data_id_}; }
  uint64_t data_id() const { return data_id_; }
  // The latest in-sync set of this node's shard that it has stored.
  const SyncSet& known_set() const;
  // Stores the set if it is later than the stored one.
  void LearnSet(const ClusterShardId& shard, const SyncSet& set, ElectionActions& actions);
  // The option is on, or the shard has a set that is not ended yet.
  bool KeepsSet() const;
  // As far as this node knows, it is a member with its present data.
  bool InSet() const;
  // Every node of a shard with slots can store in-sync sets.
  bool AllKnowSets() const;

  // ---- a candidate ----

  // Tells whether that failover of this node may lose acknowledged writes.
  bool MayLackWrites(ManualMode mode) const;
  // An operator has ordered that failover, and so accepts such a loss.
  void OnManualFailover(ManualMode mode);
  // That order came from Y8 of member/shard_recovery.h, which has judged only the set that is known now.
  void LimitLossToKnownSet() { judged_set_ = known_set(); }
  // Withdraws such an order if a later set is known. Returns true if it does.
  bool EndOutdatedLoss();
  bool accepts_loss() const { return accepts_loss_; }
  // V7 of voter.h. `asks_for_votes`: a ballot of this node is open.
  void OnOutsiderDenied(const NodeId& voter, bool asks_for_votes, ElectionActions& actions);
  bool denied_as_outsider() const { return denied_as_outsider_; }
  // Takes the set of a lease request that has arrived.
  void OnSetShown(const SyncSet& set);
  void OnWon(Instant now);
  void OnFollow() { objectors_.clear(); }

  // ---- a primary; `needs_term`: it must win a new term before it writes ----

  // A primary that has data to answer for: it holds slots, or imports some under synchronous replication.
  bool Leads() const;
  bool LeadsSet() const { return KeepsSet() && Leads(); }
  const SyncKeeper& keeper() const { return keeper_; }
  // Restarts the keeper, which first reads the voters' sets (S2).
  void BeginSet(bool needs_term, Instant now);
  void Stop();

  struct Needs {
    bool new_term = false;       // the voters have a set of a later term
    bool lease_request = false;  // which carries the keeper's question
  };
  // `successor`: see SyncKeeper::Inputs. Requires: LeadsSet().
  Needs Step(const SyncFacts& facts, const NodeId& successor, bool needs_term,
             ElectionActions& actions, Instant now);
  void OnLeaseRequested(Instant now);
  // When a lease request last carried a question of the keeper.
  Instant asked_at() const { return asked_at_; }
  void OnGrant(const LeaseGrant& grant, bool needs_term, ElectionActions& actions, Instant now);
  // Tells the keeper if a quorum has granted. Not to be called while the record is being saved (S1).
  void CountGrants(ElectionActions& actions);
  void OnNewTable() { keeper_.OnNewTable(); }
  // Adds the set's restrictions to the fence of a primary that LeadsSet().
  WriteFence Restrict(WriteFence fence) const;

  // This primary is no member: it has read that, or the voters deny its ballots for it.
  bool unfit() const;
  // Logs once each time that it becomes unfit.
  void WarnIfUnfit(ElectionActions& actions);
  // Lets an unfit primary lead with the data that it has.
  void AcceptLoss();

 private:
  friend struct StateFields;

  bool IsSetQuorum(const std::set<NodeId>& voters) const;
  void EndBesideOldNodes(ElectionActions& actions);
  void NoteRoundTrip(const NodeId& node, Instant now);
  SyncKeeper::Standing StandingOf(const ClusterNode& node, const SyncFacts& facts,
                                  Instant now) const;
  Needs StepKeeper(const SyncFacts& facts, const NodeId& successor, ElectionActions& actions,
                   Instant now);

  Topology& view_;
  const FailureDetector& detector_;
  const ElectionOptions& options_;
  ElectionRecord& record_;
  const Lease& lease_;

  SyncKeeper keeper_;
  uint64_t data_id_ = 0;
  bool imports_ = false;
  bool old_nodes_ = false;     // not AllKnowSets, as of the last step
  bool accepts_loss_ = false;  // until the first set of the term is proposed
  bool denied_as_outsider_ = false;
  bool told_unfit_ = false;
  Instant asked_at_ = Instant::Past();
  std::set<NodeId> objectors_;  // voters that denied this primary a new term, as an outsider
  std::optional<SyncSet> judged_set_;
  std::map<NodeId, Duration> round_trips_;  // of lease requests, to the members of the shard
};

}  // namespace norn::cluster
