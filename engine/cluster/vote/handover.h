#pragma once
// Decides when a primary pauses its writes for a replica's CLUSTER FAILOVER (manual_failover.h). Each stage has a time limit.
//
//   1  The voters agree on a table that can do without this node. A new replica votes some tenths of a second after it has joined
//      (W8 of voter_change.h), and a manual failover is faster than that. The former primary is usually stopped next. If the table
//      had no majority without it, none could ever replace that table, although the cluster has lost only a replica.
//   2  Under synchronous replication, the replica joins the in-sync set.
//   3  Writes are paused.
//
// Pure; a part of Election.

#include "engine/base/time.h"
#include "engine/cluster/view/topology.h"
#include "engine/cluster/vote/election_types.h"
#include "engine/cluster/vote/manual_failover.h"
#include "engine/cluster/vote/sync_keeper.h"
#include "engine/cluster/vote/voter_change.h"

namespace norn::cluster {

class Handover {
 public:
  // All arguments outlive this.
  Handover(const Topology& view, const ElectionOptions& options, const ElectionRecord& record,
           const SyncKeeper& keeper, VoterChange& change, ManualFailover& manual)
      : view_(view),
        options_(options),
        record_(record),
        keeper_(keeper),
        change_(change),
        manual_(manual) {}

  // Ignored unless `replica` follows this node.
  void OnManualStart(const NodeId& replica, ElectionActions& actions, Instant now);
  void OnLinkDown(const NodeId& id);

  // Advances stage 1.
  void StepTable(ElectionActions& actions, Instant now);

  // Advances stage 2.
  void StepSuccessor(ElectionActions& actions, Instant now);
  // The replica that the in-sync set should include; may be empty.
  const NodeId& successor() const { return successor_; }
  void DropSuccessor() { successor_ = NodeId(); }

  // Ends stage 3 if its replica has failed.
  void EndPauseForFailed(ElectionActions& actions);
  // Returns true once after a pause has ended for any reason. The caller must then resume writes.
  bool TakeEndOfPause();
  bool holds_writes() const { return holds_writes_; }

 private:
  friend struct StateFields;

  bool Follows(const NodeId& replica) const;
  bool NeedsTable(Instant now) const;
  void AdmitSuccessor(const NodeId& replica, ElectionActions& actions, Instant now);
  void PauseFor(const NodeId& replica, ElectionActions& actions, Instant now);

  const Topology& view_;
  const ElectionOptions& options_;
  const ElectionRecord& record_;
  const SyncKeeper& keeper_;
  VoterChange& change_;
  ManualFailover& manual_;

  NodeId awaits_table_;  // the replica in stage 1
  Instant awaits_table_since_ = Instant::Past();
  NodeId successor_;
  Instant successor_asked_at_ = Instant::Past();  // Past(): writes are paused for it
  NodeId paused_for_;                             // the replica that asked for the last pause
  Instant paused_at_ = Instant::Past();
  bool lost_paused_for_ = false;  // the link to that replica broke during the pause
  bool holds_writes_ = false;
};

}  // namespace norn::cluster
