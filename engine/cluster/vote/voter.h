#pragma once
// To whom this node lends its voice. Two kinds of requests, each with its own rules: of norn nodes (ballots for one shard, with
// the candidate's history) and of Valkey's (one vote an epoch for the whole cluster).
//
//   V1  at most one candidate for a shard and ballot, at most one for a legacy epoch, across restarts: the record is durable
//       before the answer leaves (vote_once, B41). Ballots that are promised only grow.
//   V2  while a grant that it gave may still let a process write, no vote for another node in that shard, and no grant for another
//       process (lease.h). The promise ends early only if the holder's own link has ended in order after its latest request, and its
//       address then refuses connections or another process has its id. A holder
//       that has itself granted a later term writes no more: nobody leads without a grant of its own voter, and V3 denies it one.
//   V3  no grant to a reign below the promised ballot: a primary that has stood must win.
//   V4  a vote goes only to a history that no reachable, able replica of the shard is known to exceed. The shard's primary, if it is
//       up, is exceeded by later terms only: its replicas copy from it whatever they have of its own. One that has failed may return
//       with its files: it counts like a replica for a node timeout after its last report, which is how long Valkey gives it, and
//       while it loads. A primary that fails to start does not count (Y2 of member/shard_recovery.h). A node without data gets a vote
//       only if a person insists (copied_promotions), or if it stands by Y3 and no member is known here to have data or files.
//   V5  no vote for a configuration older than what is known here (the requester is told, B11).
//   V6  no vote for data of an earlier reign than the latest that this node granted a lease to, until that reign was not heard of
//       for old_data_wait(), unless a person insists. The latest is durable before the first grant leaves (election.h):
//       by a note of its own, or by the promise to a candidate who is a primary in the file.
//   V7  where the shard has an in-sync set (sync_keeper.h), a vote goes only to a member, unless an operator accepts the loss. Every
//       member holds all acknowledged writes, so V4 and V6 do not compare members.
//   V8  a grant binds for the length that its request tells, whatever this node's timeout is or becomes. A later grant never shortens
//       that. The longest such length is durable before the grant leaves, and travels with a new voter table, so that V2 also holds
//       after a restart and a change of the table.
//
// Pure: the record changes in memory, `persist` says when it must be stored.

#include <absl/container/flat_hash_map.h>

#include <map>
#include <optional>
#include <vector>

#include "engine/cluster/view/failure_detector.h"
#include "engine/cluster/view/topology.h"
#include "engine/cluster/vote/election_types.h"

namespace norn::cluster {

// Tells whether a primary has said that it is unfit (S2 of sync_keeper.h) or gives way (member/shard_recovery.h).
inline bool ShowsUnfit(const ClusterNode& primary) {
  return primary.is_primary() && (!primary.history.has_data || primary.data.loading) &&
         primary.offset_at != Instant::Past();
}

class Voter {
 public:
  // How long after a failure votes wait for the news of the failed primary's other replicas.
  static constexpr Duration kNewsWait = Duration::Millis(250);

  // Remembers nothing of grants before `now`: for a while it votes only where none of them can matter any more.
  Voter(const Topology& view, const FailureDetector& detector, const ElectionOptions& options,
        ElectionRecord& record, Instant now);

  void SetOptions(const ElectionOptions& options) { options_ = options; }

  // This node voted for another candidate a moment ago, who may be winning: a later ballot would only depose it. The request gets
  // no answer, and is repeated.
  bool AwaitsWinner(const BallotRequest& request, Instant now) const;
  // [Persist,] then the answer to the candidate.
  ElectionActions OnBallotRequest(const BallotRequest& request, Instant now);
  // [Persist,] then the answer to the primary.
  ElectionActions OnLeaseRequest(const LeaseRequest& request, Instant now);
  // V2: a grant that another voter has sent to all, because its node is no longer the primary. Its `seen` is the granted term.
  void OnOthersGrant(const LeaseGrant& grant);
  // When this process began, where that was earlier than this voter did.
  void SetBorn(Instant born) { born_ = born; }
  // That node has said, later than `at`, that its process has never requested a lease: no grant from before lets it write.
  void OnNeverLed(const NodeId& id, Instant at) { never_led_at_[id] = at; }
  // Takes every request for a lease, also one that is not answered.
  void NoteRequest(const LeaseRequest& request);
  // V2: a link that `holder` had made has ended in order. `last` was the latest request on it.
  void OnLinkClosed(const NodeId& holder, LeaseStamp last);
  // This node took a voter table over (W5 of voter_change.h).
  void OnNewTable(Instant now);
  // Tells whether `leader` is this node, and must not lead yet beside a member of 0.7.0 (ElectionOptions::youth). That does not
  // apply where the primary itself gave up the lease that it held.
  bool IsYoung(const NodeId& leader, Instant now) const;
  // V8: a lease of that length, as a message tells it, may begin now. Returns true if the record has changed.
  bool NoteLease(Duration told, Instant now);
  // Removes from the record what only leases that are over needed. Returns true if it has changed.
  bool Settle(Instant now);
  // Empty: denied. The sender's current epoch must be observed by the view before.
  ElectionActions OnLegacyRequest(const LegacyVoteRequest& request, Instant now);

 private:
  friend struct StateFields;
  struct Given {
    NodeId holder;
    LeaseStamp stamp;
    Instant at;
    bool over = false;  // this node has voted for another since, or the holder was deposed
    Instant until = Instant::Past();  // the end of the promise
  };

  // When a new voter table last may have told of a shard's term.
  struct TermNews {
    uint64_t term = 0;
    Instant at;
  };

  // The requests of one node. Empty stamps: there was none.
  struct Requests {
    LeaseStamp latest;
    LeaseStamp closed;  // the latest on a link that has ended in order
  };

  std::optional<DenialReason> WhyNot(const BallotRequest& request, Instant now) const;
  bool IsBound(const ClusterShardId& shard, const NodeId& other, Instant now) const;
  bool IsBoundToOtherProcess(const LeaseRequest& request, Instant now) const;
  bool HasClosed(const NodeId& holder, LeaseStamp stamp) const;
  bool HasExited(const NodeId& holder, LeaseStamp stamp) const;
  bool MayBeBoundByForgotten(const BallotRequest& request, Instant now) const;
  bool MayBeBoundByTableBefore(const BallotRequest& request, Instant now) const;
  bool MayHold(const NodeId& leader, const BallotRequest& request) const;
  bool HasEnded(const NodeId& holder, Instant granted_at) const;
  NodeId LastLeader(const ClusterShardId& shard) const;
  bool WasReleased(const BallotRequest& request) const;
  bool KnowsBetter(const BallotRequest& request, Instant now) const;
  bool MayBeOutlived(const BallotRequest& request, Instant now) const;
  bool ShowsInFile(const LeaseRequest& request) const;
  LeaseGrant Grant(const LeaseRequest& request, Instant now);
  void Promise(const LeaseRequest& request, Instant now);
  std::vector<NodeId> LaterOwners(const LegacyVoteRequest& request) const;

  const Topology& view_;
  const FailureDetector& detector_;
  ElectionOptions options_;
  ElectionRecord& record_;
  Instant started_;
  Instant born_;
  Instant table_since_ = Instant::Past();
  uint64_t yielded_ballot_ = 0;  // by which this node stands for a primary that gave up its lease
  absl::flat_hash_map<ClusterShardId, Given> given_;  // looked up only
  std::map<NodeId, Instant> legacy_voted_at_;         // by failed primary
  std::map<ClusterShardId, Instant> voted_at_;
  std::map<NodeId, Instant> never_led_at_;
  std::map<ClusterShardId, TermNews> term_news_;
  // V8. The ends of the promises of an earlier process, of the previous table, and of all.
  Instant forgotten_until_;
  Instant table_until_ = Instant::Past();
  Instant longest_until_;
  Duration
      shorter_lease_;  // the longest that was granted since the last one of the record's length
  absl::flat_hash_map<NodeId, Requests> requests_;  // looked up only
};

}  // namespace norn::cluster
