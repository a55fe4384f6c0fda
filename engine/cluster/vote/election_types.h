#pragma once
// What elections are made of: the messages, what must survive a crash, the actions that an Election asks its node for.

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>
#include <variant>
#include <vector>

#include "engine/base/time.h"
#include "engine/cluster/names/history.h"
#include "engine/cluster/names/node_id.h"
#include "engine/cluster/names/slot_set.h"
#include "engine/cluster/names/sync_set.h"
#include "engine/cluster/view/voter_table.h"

namespace norn::cluster {

// Numbers a primary's requests for its lease; those of another life of the process have another `boot`.
struct LeaseStamp {
  uint64_t boot = 0;
  uint64_t number = 0;
  bool operator==(const LeaseStamp&) const = default;

  // Of a lease that was given up: it was held until then, so no other node led. Numbers never come so far; releases that do not
  // know the mark see a number above all that they granted, as with any release.
  static constexpr uint64_t kWasHeld = uint64_t{1} << 63;
  bool was_held() const { return (number & kWasHeld) != 0; }
  // Tells whether `other` is this request, or an earlier one of the same process.
  bool Covers(const LeaseStamp& other) const {
    return boot == other.boot && number >= other.number;
  }
};

// ---- between norn nodes; all are safe to lose, repeat and delay ----

struct BallotRequest {
  NodeId candidate;
  ClusterShardId shard;
  uint64_t ballot = 0;
  uint64_t config_epoch = 0;  // of the shard's primary, as the candidate knows it
  History history;
  bool manual = false;  // asked for by a person: the primary may be up
  // Manual, from a primary that paused: it uses no grant up to this one any more. {0, 0}: none.
  LeaseStamp released;
  uint64_t table = 0;  // Electorate::table: by which votes are counted
  // For V7 of voter.h: the candidate's data id and latest in-sync set, and whether an operator overrides the rule. Without `manual`
  // and without data, `accepts_loss` says that the candidate has waited for the absent members of a cache (V4).
  uint64_t data_id = 0;
  SyncSet set = {};
  bool accepts_loss = false;
};

struct BallotVote {
  NodeId voter;
  NodeId candidate;
  ClusterShardId shard;
  uint64_t ballot = 0;
  SyncSet set = {};  // the voter's latest
};

enum class DenialReason : uint8_t {
  kNotReady,       // the voter started a moment ago, or knows too little
  kNotACandidate,  // not a member of that shard, in the voter's view
  kOldBallot,      // `seen` was promised
  kStaleConfig,    // the shard has a later primary
  kPrimaryUp,
  kLeaseHeld,  // until then it could be writing
  kBetterReplica,
  kNoData,
  kOldData,  // a later reign's data may come back yet
  kNotInSync,
};

struct BallotDenial {
  NodeId voter;
  NodeId candidate;
  ClusterShardId shard;
  uint64_t ballot = 0;
  DenialReason reason = DenialReason::kNotReady;
  uint64_t seen = 0;
};

struct LeaseRequest {
  NodeId primary;
  ClusterShardId shard;
  uint64_t reign = 0;
  LeaseStamp stamp;
  uint64_t table = 0;  // as in BallotRequest
  SyncSet set = {};    // the primary's latest
  // How long the primary counts on a grant. 0 in recordings before 0.7.0.
  Duration length = {};
};

struct LeaseGrant {
  NodeId voter;
  ClusterShardId shard;
  LeaseStamp stamp;
  bool granted = false;
  // The ballot that was promised in this shard; when this primary's own number was promised to another, one more.
  uint64_t seen = 0;
  SyncSet set = {};  // the voter's latest, if granted
};

// ---- between norn nodes: the next voter table (voter_change.h) ----

// By shard: the latest reign that this node lent its voice to as a voter, or heard of with a table, so that it may hold writes; and
// whose that is (missing: not known).
struct TermFacts {
  std::map<ClusterShardId, uint64_t> reigns;
  std::map<ClusterShardId, NodeId> leaders;
  std::map<ClusterShardId, SyncSet> sets = {};  // the latest in-sync sets
  // No lease that this node has granted, or heard of with a table, and that may still run is longer
  // (V8 of voter.h). 0 in recordings before 0.7.0.
  Duration longest_lease = {};

  // Returns a set of version 0 if none is stored.
  const SyncSet& SetOf(const ClusterShardId& shard) const {
    static const SyncSet kNone;
    const auto found = sets.find(shard);
    return found == sets.end() ? kNone : found->second;
  }
  bool operator==(const TermFacts&) const = default;
};

// Paxos' proposal number.
struct ProposalNumber {
  uint64_t round = 0;  // 0: none
  NodeId proposer;
  auto operator<=>(const ProposalNumber&) const = default;
};

// Phase 1: may `number` propose the table of `version`?
struct TablePrepare {
  NodeId proposer;
  uint64_t version = 0;
  uint64_t base =
      0;  // the electorate that version 1 replaces; later ones replace the version before
  uint64_t round = 0;
};
// Phase 2.
struct TableAccept {
  NodeId proposer;
  uint64_t version = 0;
  uint64_t base = 0;
  uint64_t round = 0;
  std::vector<VoterTable::Entry> entries;
};
// The answer to either. `accepted`: what this voter accepted last for that version, with its entries.
struct TableAnswer {
  NodeId voter;
  uint64_t version = 0;
  ProposalNumber about;
  bool is_accept = false;
  ProposalNumber promised;  // above `about`: refused
  ProposalNumber accepted;
  std::vector<VoterTable::Entry> entries;
  // With an accept; no ballot above this epoch was promised by the table before.
  TermFacts facts;
  uint64_t current_epoch = 0;
};
// The table that was chosen, or a later one that the sender has. Without entries: a question for the receiver's.
struct TableNews {
  NodeId voter;
  VoterTable table;
  TermFacts facts;
  uint64_t current_epoch = 0;
};

// ---- the same in Valkey's words (the bus's AUTH_REQUEST, AUTH_ACK, MFSTART) ----

struct LegacyVoteRequest {
  NodeId candidate;
  uint64_t current_epoch = 0;
  uint64_t config_epoch = 0;
  std::vector<SlotRange> slots = {};  // a set would make every message and action 2 KiB
  bool force = false;
};

struct LegacyVote {
  NodeId voter;
  uint64_t current_epoch = 0;
};

struct ManualStart {
  NodeId replica;
};

using ElectionMessage =
    std::variant<BallotRequest, BallotVote, BallotDenial, LeaseRequest, LeaseGrant, TablePrepare,
                 TableAccept, TableAnswer, TableNews, LegacyVoteRequest, LegacyVote, ManualStart>;

// ---- what must survive a crash ----

struct ShardPromise {
  uint64_t ballot = 0;
  NodeId candidate;
  bool operator==(const ShardPromise&) const = default;
};

// The voter table of this node, and its part in the choice of the next one.
struct TableRecord {
  VoterTable table;
  ProposalNumber promised;
  ProposalNumber accepted;  // round 0: nothing
  std::vector<VoterTable::Entry> successor;
  bool recent = false;  // leases by the table before may not be over yet
  bool struck = false;  // W10: `table` lacks forgotten nodes, and does not have its own version yet
  bool operator==(const TableRecord&) const = default;
};

struct ElectionRecord : TermFacts {
  uint64_t last_vote_epoch = 0;  // legacy; nodes.conf: lastVoteEpoch
  std::map<ClusterShardId, ShardPromise> promises;
  uint64_t reign = 0;  // the last ballot that this node won
  TableRecord voters;
  bool operator==(const ElectionRecord&) const = default;
};

// ---- what the node is to do, in this order ----

namespace election_action {
// The record and the topology (currentEpoch!). What follows may not happen before it is durable. Several steps may share one sync.
struct Persist {};
struct Send {
  NodeId to;
  ElectionMessage message;
};
// To every other node of the cluster that understands it.
struct SendAll {
  ElectionMessage message;
};
// A LeaseRequest, to enough voters for a quorum though a few do not answer.
struct SendQuorum {
  ElectionMessage message;
};
// This node is its shard's primary (the view says so already): stop following, tell everyone.
struct Promoted {
  uint64_t epoch = 0;
  bool led_before = false;  // it was the primary already, and leads by a new term now
};
struct PauseWrites {
  Instant until;
};
struct ResumeWrites {};
// A PING or PONG with this node's offset (and PAUSED) to a node, or to the other replicas of its primary.
struct TellOffset {
  NodeId to;  // empty: the siblings
};
// UPDATE: `to` is behind on what `about` owns.
struct TellConfig {
  NodeId to;
  NodeId about;
};
// A line for the log.
struct Tell {
  bool warning = false;
  std::string line;
};

}  // namespace election_action

using ElectionAction =
    std::variant<election_action::Persist, election_action::Send, election_action::SendAll,
                 election_action::SendQuorum, election_action::Promoted,
                 election_action::PauseWrites, election_action::ResumeWrites,
                 election_action::TellOffset, election_action::TellConfig, election_action::Tell>;
using ElectionActions = std::vector<ElectionAction>;

// Returns how long a node may be busy before it is replaced.
constexpr Duration BusyTimeMax(Duration node_timeout) {
  return std::max(Duration::Seconds(15), node_timeout);
}

struct ElectionOptions {
  Duration node_timeout = Duration::Seconds(15);
  // How wrong a clock's rate may be, in millionths: the bound of the proof in lease.h.
  int64_t max_drift_ppm = 5000;
  int64_t validity_factor = 10;  // 0: data of any age
  Duration replica_ping_period = Duration::Seconds(10);
  Duration manual_timeout = Duration::Seconds(5);
  // Valkey: up to 8.0 a voter voted once in two timeouts for a shard; that left shards without primary for long (#1305).
  int64_t legacy_vote_spacing_timeouts = 0;
  // How long data of an earlier reign waits for a later one's to come back (the essay of election.h), two timeouts at least.
  Duration old_data_patience = Duration::Seconds(10);
  SyncOptions sync = {};
  bool unclean_recovery = false;  // sync-unclean-recovery
  // Valkey's default of the node timeout where a shorter default may apply (MemberOptions); else 0.
  Duration long_default = {};

  // Returns the node timeout that a node before 0.7.0 had with this configuration.
  Duration long_timeout() const { return std::max(node_timeout, long_default); }
  Duration old_data_wait() const { return std::max(old_data_patience, node_timeout * 2); }
  // How long a grant lets a primary write, from the sending of the request, on its clock. Shorter than the node timeout, so that
  // promises are over by the time of the verdict: those who suspect first do so a heartbeat before the last.
  Duration lease() const { return LeaseFor(node_timeout); }
  static Duration LeaseFor(Duration timeout) { return timeout / 4 * 3; }
  // Returns the length of a lease as a message or file tells it. 0 stands for an older release's.
  Duration LeaseOrDefault(Duration told) const {
    return told > Duration() ? told : LeaseFor(long_timeout());
  }
  // A primary of 0.7.0 writes for a second after a member's address has refused it. So long that member does not lead after its start.
  Duration youth() const { return AtLeast(Duration::Seconds(1)); }
  // How long a grant of such a lease binds the voter, from granting, on its own clock.
  Duration promise() const { return AtLeast(lease()); }
  // What is no shorter on the slowest clock than `span` on the fastest.
  Duration AtLeast(Duration span) const {
    const int64_t million = 1000000;
    return span / (million - max_drift_ppm) * (million + max_drift_ppm) +
           Duration::Nanos(2 * million);
  }
};

// The age of data that a node has loaded, and not yet compared with its primary's.
inline constexpr Duration kUnknownDataAge = Duration::Nanos(INT64_MAX);

// What keeps a replica from asking for votes when its primary has failed.
enum class Obstacle : uint8_t {
  kNone,
  kForbidden,
  kNoData,
  kNoQuorum,
  kDataTooOld,
  kRestarted,
  kOtherMember
};

// What the node knows of itself at a step.
struct SelfFacts {
  History history;
  Obstacle obstacle = Obstacle::kNone;  // by the rules of member/shard_recovery.h
  bool no_failover = false;
  bool hears_quorum = true;
  bool synced = true;       // a replica: its primary's stream comes in
  bool saving = false;      // what is said now waits for a save
  Duration save_took = {};  // the last one of what must be durable before it is said
  SyncFacts sync = {};
  bool rebuilds_indexes = false;  // a manual failover without FORCE waits for that
  bool stands_empty = false;      // a replica of a cache, by Y3 of member/shard_recovery.h
};

}  // namespace norn::cluster
