#pragma once
// Which data this node has, and whether it may lead with it. All decisions of recovery are made here, or by the term history
// (engine/replication/term_history.h) that is made here. Elections are safe without them; they choose the right copy.
//
// A node is recovering from its start until it has synced with a primary or won a term. One rule holds for primaries and replicas:
//
//   Y1  A recovering node stands when every member of its shard has reported a position, and none that is eligible is ahead. It yields
//       for old_data_wait() at most, but without limit if it is empty.
//   Y2  A node waits only for a member that can bring data, and no restart of that member renews the wait. It waits for a member that
//       loads, while the load makes progress. For a silent one it waits a second, or old_data_wait() if that member was last heard to
//       be ahead, if this node is empty, or if it has replaced that member and saved no snapshot since. A killed primary with an AOF
//       is silent for a node timeout if the replication link stays open: the replica is then cut off, and may lack writes that no
//       voter has heard of. The wait is one second at most if the member fails to start (view/start_watch.h) or has died without
//       files, or if this node is in the in-sync set, and so has every acknowledged write.
//   Y3  Outside the set, a silent primary that has files is awaited without limit: hosts return minutes apart after a power failure.
//       The exceptions are cluster-replica-validity-factor 0, and an AOF that reaches all that the voters heard of the primary. In a
//       cache, where no absent member has files, even an empty replica stands after old_data_wait(), once each other shard has
//       had the chance to tell it of open slots. A restarted replica of a cache counts as empty unless its primary stays away that
//       long, since its leftover snapshot may be of any age.
//   Y4  Data ages only while its primary could take writes, which ends when the voters last heard it.
//   Y5  A primary whose disk has taken no write for a node timeout gives way, while a member that has its writes could be elected.
//       The final snapshot of a shutdown counts as such a time. So does a primary with a thread that is stuck for BusyTimeMax.
//   Y6  A term is unclean if its primary was forced, had not caught up since its start, or stood by Y4 or without data.
//   Y7  A replica that writes its final snapshot does not stand: it would exit as the primary, with files that lack the last writes. It
//       stays eligible, so a restarted primary that has less data waits for its return.
//   Y8  If no member of the in-sync set can prove its data, the furthest node takes over, as in Kafka's KIP-966. It awaits the members
//       of the set that may have files without limit, and other nodes by Y2. It gives up if it then learns of a later set.
//
// CLUSTER FAILOVER FORCE ends every wait but Y7's. A node that its cluster has forgotten neither leads nor stands (W10 of
// voter_change.h). The candidate keeps these rules itself, so they hold with any voters. recovery.md has each wait as operators see it.
//
// Pure; executor 0.

#include <map>
#include <optional>
#include <set>
#include <string_view>
#include <vector>
#include "engine/base/time.h"
#include "engine/cluster/bus/norn_words.h"
#include "engine/cluster/file/nodes_file.h"
#include "engine/cluster/member/member_facts.h"
#include "engine/replication/term_history.h"

namespace norn::cluster {

struct MemberContext;

// A norn node has run with this file. A cluster that begins from prepared files has no data yet.
bool IsOfEarlierLife(const NodesFile& file);

class ShardRecovery {
 public:
  // Why this node does not lead, or does not replace its primary.
  enum class Wait : uint8_t {
    kNone,
    kOwnLoad,
    kQuorum,
    kSilentMember,
    kLoadingMember,
    kMemberAhead,
    kPrimary,
    kDataTooOld,
    kDisk,
    kShutdown,
    kForgotten,
    kThread
  };
  // The term in which this node leads.
  struct Term {
    ClusterShardId shard = {};
    TermEntry entry = {};  // without its offset
  };

  explicit ShardRecovery(MemberContext& context) : context_(context) {}

  // ---- the term history; the caller keeps it with the data ----

  // `origin`: that of the file `<cluster-config-file>.origin`.
  static TermHistory HistoryOfFiles(const LoadedFiles& files, const std::optional<NodesFile>& file,
                                    uint64_t origin);
  // Returns the history of a full sync from a primary that keeps none, as its heartbeats describe it.
  static TermHistory HistoryOfHeartbeats(const ClusterNode& primary, uint64_t origin);
  // Extends the history of a replica that gets such a primary's stream. Returns true if it changed.
  static bool FollowHeartbeats(const ClusterNode& primary, TermHistory& history);
  static DataPosition PositionOf(const TermHistory& history, StreamOffset offset);
  // While it is set and not IsRecorded, the caller appends it, before any write. Until then the node gives no sync.
  const std::optional<Term>& term() const { return term_; }
  bool IsRecorded(const TermHistory& history) const;

  // ---- what this node reports ----

  // Begins or ends term(). Call it whenever the role or the election may have changed.
  void NoteRole();
  History Position() const;
  DataState State() const;
  // The shard and term of the files, which nodes.conf tells releases before 0.6.0.
  const DataPosition& stored() const { return stored_; }
  // The files of the shard's other members, as they last reported them. nodes.conf keeps them for Y2 and Y3.
  const std::map<NodeId, KeptFiles>& member_files() const { return member_files_; }
  // Returns the flags that nodes.conf keeps for this line. The next start reads `fail` of a replica as "has missed writes", so it does
  // not change while this primary recovers.
  NodeFlags StoredFlags(const NodeLine& line) const;

  // ---- the rules ----

  // Once, when the view and the election are made.
  void Start(const std::optional<NodesFile>& file, bool was_leading);
  // Decides wait(), and holds a primary back. Call it just before each step of the election. `ends`: StopPhase::kEnding.
  void Step(bool ends, Instant now);
  void OnForced();
  // Returns what a replica that does not stand needs for Y3 and Y4, if this node knows it.
  std::optional<LastReport> ReportFor(const ClusterNode& replica, Instant now) const;
  void OnLastReport(const NodeId& from, const LastReport& report, Instant now);

  Wait wait() const { return verdict_.wait; }
  std::string_view WaitName() const;
  Obstacle obstacle() const;
  // Y3: this replica stands although it has no data.
  bool stands_empty() const { return stands_empty_; }
  // Voters must not deny other replicas for this one's sake (V4 of voter.h).
  bool AnnouncesNoFailover() const;
  // Y8. The caller forces a failover.
  bool ForcesFailover(Instant now) const;

 private:
  friend struct StateFields;
  struct Verdict {
    Wait wait = Wait::kNone;
    NodeId member = {};  // that is awaited, or with kNone passed over

    bool operator==(const Verdict&) const = default;
  };
  struct Report {
    History position = {};
    Instant heard_at = {};
    bool keeps_files = false;
  };
  // Y2: the wait for a killed primary whose replication link stays open.
  struct CutOff {
    Instant waits_until = {};
    Instant silent_since = {};  // the verdict, or a later byte of the link
  };

  void NoteStored();
  void NoteMemberFiles();
  void NoteCaughtUp(Instant now);
  void NoteCutOff(const ClusterNode& primary, Instant now);
  Verdict Judge(bool ends, Instant now);
  Verdict JudgePrimary(Instant now);
  Verdict JudgeStall(Instant now);
  Verdict JudgeReplica(const ClusterNode& primary, Instant now);
  Verdict JudgeEmptyReplica(const ClusterNode& primary, Instant now);
  Verdict Compare(Instant now);
  Wait WaitFor(const ClusterNode& member, Instant now);
  bool MayReturnWithData(const ClusterNode& member, Instant now) const;
  bool IsGivenUp(const ClusterNode& member, Instant now) const;
  bool MayHaveFiles(const ClusterNode& member) const;
  bool HasOnlyLeftover() const;
  const ClusterNode* PrimaryOfSilentShard(Instant now) const;
  bool AwaitsPrimary(const ClusterNode& primary, Instant now) const;
  bool WasFreshAt(Instant at, Instant now) const;
  bool WasFreshWhenLastHeard(const ClusterNode& primary, Instant now) const;
  bool IsFurthestOfLostSet(Instant now) const;
  std::vector<const ClusterNode*> Members() const;
  bool Answers(const ClusterNode& node, Instant now) const;
  bool IsPresent(const ClusterNode& node, Instant now) const;
  bool IsAhead(const ClusterNode& member) const;
  bool InSet() const;
  Duration Listening() const;
  void Log(const Verdict& verdict, Instant now);

  MemberContext& context_;
  DataPosition stored_;
  std::optional<Term> term_;
  uint64_t terms_begun_ = 0;
  bool recovering_primary_ = false;
  bool caught_up_ = true;  // Y6
  bool forced_ = false;
  bool overrides_age_ = false;
  std::optional<Instant> synced_since_;
  std::optional<StreamOffset> catch_up_to_;
  std::set<NodeId> failed_before_start_;
  Verdict verdict_;
  Instant logged_at_ = Instant::Past();
  std::optional<Instant> quorum_since_;
  std::optional<Instant>
      vacant_since_;  // with a quorum, and a primary that has failed or gives way
  std::optional<Instant> yields_since_;
  std::optional<Instant> furthest_since_;
  std::optional<History> stalled_at_;  // Y5
  NodeId reported_primary_;
  std::map<NodeId, Report> reports_;  // about it, by sender
  std::optional<CutOff> cut_off_;
  std::map<NodeId, KeptFiles> member_files_;
  bool stands_empty_ = false;
  MaybeInstant long_silence_at_;  // when the primary was last silent for half a node timeout
};

}  // namespace norn::cluster
