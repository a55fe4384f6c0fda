#pragma once
// Synchronous replication: how a primary keeps its shard's in-sync set (names/sync_set.h) agreed among the voters.
//
// The problem. With two copies no majority of copies exists. A primary that waits for its replica stops when the replica dies; one
// that goes on alone leaves a replica behind that must never be elected.
//
// The design is that of PacificA (Lin et al., 2008) and Vertical Paxos (Lamport, Malkhi and Zhou, 2009): every write goes to all
// members of a small set, and only the set is agreed on by a quorum. The set travels with the lease (lease.h). A request carries the
// primary's latest set and a grant the voter's, so the first grants of a term are phase 1 of Paxos and later ones are phase 2. Sets
// are ordered by term, then version.
//
//   S1  A voter stores the set of a request that it grants, on disk before the grant leaves. It grants nothing to a term below one
//       that it has granted (V3 of voter.h). A primary stores a set before it sends it.
//   S2  A primary first reads: it needs grants of a quorum whose sets are no later than its own. It proposes only if that set has
//       it as a member, with its present data id. Otherwise it is unfit: it serves nothing and gives no full copy.
//   S3  A set is agreed when a quorum has granted with it. A primary commits nothing before a set of its own term is agreed.
//   S4  An offset is committed when the primary and every counted replica hold it. Counted are the members of the last agreed set and
//       of every later proposal: an addition counts before it is proposed, a removal only when it is agreed.
//   S5  A replica is added only when it holds all that is committed, and all that the primary had when its term began.
//   S6  A node keeps its data id only while it holds all that it acknowledged or committed (net/replication/data_id.h). It takes a
//       full copy only from a fit primary that holds the lease.
//   S7  A new voter table inherits the sets of a majority of the old one (W4 of voter_change.h). A quorum is counted by one table.
//   S8  A reply leaves when all that its command wrote or could see is committed (net/replication/commit_gate.h). A primary
//       runs reads, like writes, only while it holds the lease.
//   S9  No reply shows a key or hash field that has expired. The next primary's clock may be behind, so a command erases it where it
//       can, which is a write (S8). Elsewhere it is hidden.
//
// Two rules decide who is a member. Neither is needed for the proof.
//
//   S10 The last replica leaves only if the primary is not at fault: a primary whose network fails would leave no successor. That
//       replica is known to be at fault, or has made no progress for kLastStall while a quorum granted the lease promptly.
//   S11 The set prefers a replica that stands for election, then one in another zone, then the nearest. One that has been better for
//       kPreferencePatience replaces a member.
//
//   Why no committed write is lost. Let w be committed in term t, when s is the last agreed set. Claim: every member of every set
//   from s on holds w. In term t, a set proposed before the commit was counted (S4), and one proposed later adds only nodes that hold
//   w (S5). Let u be a later term. The quorum that its primary read shares a voter with the quorum that agreed on s, or inherits from
//   one (S7), and that voter stored s before it granted to u (S1). So the set that was read is s or later, and by induction its members
//   hold w; the primary is one of them (S2). The sets of u have these members, and nodes that hold all that the primary had (S5).
//   A member does not lose w and stay a member (S6). So every primary that serves after w was committed holds w.
//
// Voters also deny their vote to a node outside the set (V7 of voter.h). That is for availability only: a node that wins all the
// same, because the set changed meanwhile, finds itself unfit, and a member replaces it.
//
// An operator can override S2 (CLUSTER FAILOVER FORCE or TAKEOVER); the reply and the log then say that writes may be lost. After
// a TAKEOVER without a quorum the set ends without agreement when the option is switched off, and CLUSTER FORGET takes votes away
// (W10 of voter_change.h), and with them the sets that only those voters had.
//
// Pure. `known` is this node's stored set; where a call changes it, the caller stores it before anything is sent.

#include "engine/base/time.h"
#include "engine/cluster/names/sync_set.h"

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <vector>

namespace norn::cluster {

class SyncKeeper {
 public:
  // A member that makes no progress for this long is removed, if the minimum allows it.
  static constexpr Duration kStall = Duration::Millis(600);
  static constexpr Duration kLastStall = Duration::Seconds(2);            // S10
  static constexpr Duration kPreferencePatience = Duration::Seconds(10);  // S11
  // The voters have this long to agree on that removal before new writes are refused.
  static constexpr Duration kRemovalPatience = Duration::Millis(150);

  enum class Phase : uint8_t {
    kIdle,
    kReading,  // S2: waits for a quorum
    kRead,     // has it, and proposes at the next step
    kUnfit,    // S2
    kOpening,  // S3: the first set of the term is proposed
    kServing,  // it is agreed; later ones may be under way
  };

  // What is known of another node of the shard.
  struct Standing {
    bool is_at_fault =
        true;  // it has failed, is busy, loads, has a stalled disk, or has said that it is no member
    bool never_stands = false;
    bool shares_zone = false;
    Duration round_trip = {};
  };

  struct Inputs {
    const SyncOptions& options;
    const SyncFacts& facts;
    const std::set<NodeId>& down;  // nodes of the shard that are known to have failed
    NodeId successor;   // wants to take over, so it joins beyond the target; may be empty
    Duration patience;  // after which a stalled member no longer satisfies the minimum
    // Members that are busy (SignOfLife). Writes wait for one that the minimum needs, and are not refused.
    std::set<NodeId> busy = {};
    std::map<NodeId, Standing> standings = {};  // lacks the nodes that have left the shard
    Instant granted_at =
        Instant::Past();       // when the latest request that a quorum has granted was sent
    bool is_decisive = false;  // no replica can be elected without this node's vote
  };

  // Starts to read. `accepts_loss`: an operator overrides S2.
  void Begin(const SyncMember& self, uint64_t term, bool accepts_loss, Instant now);
  void Stop() { *this = SyncKeeper(); }
  // Declares this primary unfit without reading.
  void GiveUp() { phase_ = Phase::kUnfit; }

  // Takes a grant for a request of this term, with the voter's set. Returns true if `known` changed.
  bool OnGrant(const NodeId& voter, const SyncSet& stored, SyncSet& known);
  // The voters that answered the present question.
  const std::set<NodeId>& heard() const { return heard_; }
  // Requires: heard() is a quorum.
  void OnQuorum();
  void OnNewTable() { heard_.clear(); }  // S7

  // Reads the acknowledgements and changes the set. Returns true if `known` changed.
  bool Step(const Inputs& in, SyncSet& known, Instant now);

  Phase phase() const { return phase_; }
  bool serves() const { return phase_ == Phase::kServing; }
  // A question is open: requests should be repeated soon.
  bool asks() const;
  // S10: lease requests should be repeated soon, to tell whether this node's network works.
  bool probes() const { return probe_.has_value(); }
  const SyncMember& self() const { return self_; }
  uint64_t term() const { return term_; }
  Instant began_at() const { return began_at_; }
  const SyncSet& agreed() const { return agreed_; }
  const CommitRule& rule() const { return rule_; }
  // Fewer members answer than min-sync-replicas, so new writes could not be committed.
  bool too_few() const { return too_few_; }
  // A counted replica makes no progress and was not removed in time, so new writes could only wait.
  bool blocked() const;

 private:
  friend struct StateFields;

  struct Progress {
    StreamOffset acked = -1;
    Instant at = {};      // when it last advanced, or had everything
    bool linked = false;  // at some time in this term
    bool lost = false;    // it is not connected, and is not expected in a moment
    Instant stalled_since = Instant::Never();  // the first step that found `at` older than kStall
    bool blocks = false;                       // that step is kRemovalPatience ago
    Instant busy_at = Instant::Past();         // the last step at which the member was busy
  };

  // S10: a time without progress of the last replica, in which the age of the lease has hardly varied.
  struct Probe {
    Instant since = {};
    Duration youngest = {};
    Duration oldest = {};
  };

  bool Open(const Inputs& in, SyncSet& known, Instant now);
  void ForgivePause(Instant now);
  void Watch(const Inputs& in, Instant now);
  bool IsKeptAsLast(const Inputs& in, const SyncMember& member) const;
  void WatchOwnNetwork(const Inputs& in, Instant now);
  NodeId Challenger(const Inputs& in, Instant now);
  bool Answers(const SyncMember& member, Duration patience, Instant now) const;
  std::vector<SyncMember> Replicas() const;
  std::vector<SyncMember> Wanted(const Inputs& in, Instant now);
  void AddCaughtUp(const Inputs& in, const NodeId& challenger, std::vector<SyncMember>& replicas,
                   Instant now);
  void Propose(std::vector<SyncMember> members, SyncSet& known);
  void Count(const SyncMember& member);

  Phase phase_ = Phase::kIdle;
  SyncMember self_;
  uint64_t term_ = 0;
  bool accepts_loss_ = false;
  Instant began_at_;
  std::set<NodeId> heard_;
  SyncSet objection_;  // the latest set that was read and lacks this node
  SyncSet proposal_;
  SyncSet agreed_;
  CommitRule rule_;
  std::map<SyncMember, Progress> progress_;  // of the counted
  StreamOffset inherited_end_ = 0;           // S5
  StreamOffset offset_before_ = 0;           // at the previous step
  int64_t minimum_ = 0;
  bool too_few_ = false;
  Instant stepped_at_ = Instant::Never();
  std::optional<Probe> probe_;
  NodeId challenger_;  // S11
  Instant challenges_since_;
};

}  // namespace norn::cluster
