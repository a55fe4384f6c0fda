#pragma once
// What is known of an incident in a cluster: nodes, and what each of them did or saw at which time. Filled from log files
// (log_incident.h); told (telling.h) and drawn (incident_page.h) without asking where it came from.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/cluster/file/node_line.h"
#include "scenarios/tools/explain/reasons.h"

namespace norn::scenarios {

// What to do, with its condition and what it can lose.
struct Step {
  std::string text = {};
  std::string command = {};  // for a shell, in one or more lines; "": there is none
};

struct Incident {
  static constexpr size_t kNoNode = SIZE_MAX;
  // What a node was when it was reachable again: the amount of kSeesAgain. 0: the line does not say.
  static constexpr int64_t kSeenWithSlots = 1;
  static constexpr int64_t kSeenWithoutSlots = 2;
  static constexpr int64_t kSeenAsReplica = 3;
  // The amount of kLoaded where the line has no count.
  static constexpr int64_t kSomeKeys = -1;
  // The amount of kHasCopied and kResumes where the line that names the primary of that connection is missing.
  static constexpr int64_t kUnnamedPrimary = -1;
  // The amount of kCrashed and kStopped whose line has no time: it happened at `at_ns` or later.
  static constexpr int64_t kUndated = -1;
  // The amount of kLastSign where no log covers that time, only a recording.
  static constexpr int64_t kUnlogged = 1;
  // The `of` of kLastSign and of an undated kCrashed at the end of a recording, which a process writes until its last second.
  static constexpr int64_t kEndsRecording = 1;
  // The `of` of a verdict about a node whose shard had no slots, as a recording shows.
  static constexpr int64_t kHadNoSlots = 1;
  // The amount of kFollows where the node follows the new owner of its shard's slots, and where it moves to a primary without replicas.
  static constexpr int64_t kAfterSlots = 1;
  static constexpr int64_t kToOrphan = 2;
  // The details of kCannotReachPrimary where the primary answered.
  static constexpr std::string_view kLoadFailed = "it could not load the copy";
  // The details of kCrashed where the server exits during its start.
  static constexpr std::string_view kCannotStart = "it cannot start";
  // The details of kCrashed where the server exits later, for the reason in its line.
  static constexpr std::string_view kExits = "it exits";
  // Time zones differ by quarters of an hour.
  static constexpr int64_t kZoneStepNs = 900'000'000'000;

  struct Node {
    std::string name;                       // for people, unique
    std::string id = {};                    // 40 hexadecimal digits; "": not known
    std::string address = {};               // "host:port", ":port"; "": not known
    std::vector<std::string> sources = {};  // none: known only from what others say
    size_t primary = kNoNode;               // that it followed at the beginning, if known
    size_t later_primary =
        kNoNode;                 // that it followed when CLUSTER NODES was asked, after a failover
    std::string slots = {};      // "0-5460", as CLUSTER NODES says
    int64_t clock_ahead_ns = 0;  // of the reference's; its events are corrected by it
    bool unnamed = false;        // nothing names its log, so `name` is made up
    bool clock_known = false;    // by events that it shares with others
    bool only_warnings =
        false;  // its log has no line of a lower level, so elections may be missing
    // The time of its log's first line, by its own clock. INT64_MAX: it has only a recording.
    int64_t log_begin_ns = INT64_MIN;
  };

  // What a pasted CLUSTER NODES or nodes.conf says of a node, at a time that is not known.
  struct Listing {
    size_t primary = kNoNode;  // that it follows
    std::string slots = {};
    bool failed = false;
    bool suspected = false;
    cluster::NodeLine line = {};

    bool answers() const { return !failed && !suspected; }
  };

  // A problem that `norn-server --status` found when it collected a bundle.
  struct Finding {
    bool is_down = false;
    std::string text = {};
    std::vector<Step> steps = {};
  };

  // `about` is the other node, `from` a third one.
  enum class Kind : uint8_t {
    // Its life.
    kStarted,
    kStopping,    // asked to shut down
    kStopped,     // in order
    kCrashed,     // details: of what
    kLastSign,    // the last thing known of this life, which did not end in order
    kStoodStill,  // amount: ms in which it did nothing at all
    kReset,       // CLUSTER RESET: a primary without slots that knows no other node
    kLoaded,      // from its disk or from its primary; amount: keys, or kSomeKeys
    // What it is.
    kIsPrimary,
    kIsReplica,
    // about: its primary from now on, if known; details: its address, if known; of: if only that address names the primary, the
    // first time at which a line places it there
    kFollows,
    kReplaces,  // about: the primary whose slots it takes over
    kClusterUp,
    kClusterDown,  // it refuses commands with CLUSTERDOWN
    // What it thinks of others.
    kSuspects,        // about: has not answered for the node timeout
    kDeclaresFailed,  // about: a majority suspects it; amount: ms since it was last heard, if known
    kHearsFailed,     // about; from: that declared it, if known
    kSeesAgain,       // about: no longer failed; amount: kSeenWithSlots and the like
    kSeesTakeover,    // about: the new primary; from: the old one; epoch; amount: slots
    kSeesReplica,     // about: follows `from`
    kSeesPrimary,     // about: was a replica, and is a primary now: it took over, or was reset
    // Elections.
    kPlansElection,    // amount: ms until it begins; details: its rank and offset
    kCallsElection,    // epoch
    kGrantsVote,       // about: the candidate; epoch
    kDeniesVote,       // about: the candidate; epoch, reason, details
    kCannotElect,      // reason
    kCountsVotes,      // amount votes, needs `of`
    kWinsElection,     // epoch, if known
    kTakesEpoch,       // epoch
    kConfirmed,        // a primary that was cut off is elected again; epoch
    kAskedToTakeOver,  // by a person; details: "TAKEOVER" where no votes are needed
    kHasAllData,       // of the primary that hands over to it
    kHandsOver,        // about: its replica, for which it pauses writes
    kHandoverTimedOut,
    kServesSlots,  // details: which, from now on
    kLacksWrites,  // about: its primary until now; amount: bytes of its stream that did not arrive; details: since when
    // Replication; up to kResumes with the primary that it follows at that time.
    kLosesPrimary,        // details: why, if known
    kCannotReachPrimary,  // details
    kIsRefused,           // by its primary, which is alive; details
    kReachesPrimary,      // which answers its PING
    kCopiesAll,           // a full synchronization begins
    kHasCopied,
    kResumes,         // a partial resynchronization
    kDropsReplica,    // details: why
    kServesReplica,   // which asks for its data; about: if known; details: its address
    kReplicaHasCopy,  // one that it served has its full copy
    // What data it has.
    kNeedsCopy,       // it has no position in its primary's stream, as after a start
    kFlushes,         // it deletes its data to load a copy
    kLeadsFrom,       // amount: the offset after the last one that it had when it took over
    kReplicaIsAhead,  // amount: the offset that a node asks for; of: the last that it could ask for
    // The next three are norn's (net/cluster/loss_log.h); epoch: the term; details: the shard; amount: an offset.
    kBeginsTerm,   // of: the term that it continues
    kHasWrites,    // of: how many replicas are behind
    kEndsWrites,   // it is demoted
    kHeardStream,  // amount: ms since the last byte from its old primary
    kDiscards,     // amount: bytes; details: of what
    kReady,        // for clients; only outside a cluster
    kIsWitness,
    kHasNoSlots,  // and follows no primary: a spare node or a proxy
    // The node's account of a failover, as in the status (net/status/model/failover_history.h). about: the new primary; from: the old
    // one; epoch; amount: the outage in ms; details: the cause
    kTimesOutage,
    kMovesSlots,  // about: their new owner
    // Trouble of its machine.
    kOutOfMemory,  // details
    kSlowDisk,
    kSlowScript,  // amount: ms so far
    kDiskFails,   // details
    // Without a cluster.
    kToldToFollow,  // REPLICAOF; details: the address
    kToldToLead,    // REPLICAOF NO ONE
    kSentinel,      // details: an event of a Sentinel, as it logs it (sentinel.h)
    // Synchronous replication.
    kSync,  // amount, details: sync_lines.h
  };

  struct Event {
    int64_t at_ns = 0;  // since 1970
    size_t node = 0;
    Kind kind{};
    size_t about = kNoNode;
    size_t from = kNoNode;
    uint64_t epoch = 0;  // 0: not known
    int64_t amount = 0;
    int64_t of = 0;
    Reason reason = Reason::kNone;
    std::string details = {};
    uint64_t times = 1;  // it was repeated until `until_ns`, with nothing of the node between
    int64_t until_ns = 0;
    std::string line = {};  // what it was read from, for people

    bool Is(std::initializer_list<Kind> kinds) const { return std::ranges::count(kinds, kind) > 0; }
    bool Says(std::string_view words) const { return line.find(words) != std::string::npos; }
    int64_t last_ns() const { return times > 1 ? until_ns : at_ns; }
    bool is_end() const { return Is({Kind::kStopped, Kind::kCrashed, Kind::kStoodStill}); }
    bool changes_role() const {
      return Is({Kind::kIsReplica, Kind::kFollows, Kind::kWinsElection});
    }
    bool is_cluster_state() const { return kind == Kind::kClusterUp || kind == Kind::kClusterDown; }
    bool is_loss() const { return Is({Kind::kLosesPrimary, Kind::kCannotReachPrimary}); }
    bool is_connection() const { return kind == Kind::kHasCopied || kind == Kind::kResumes; }
    bool is_answer() const { return kind >= Kind::kIsRefused && kind <= Kind::kResumes; }
    bool is_verdict() const { return kind == Kind::kDeclaresFailed || kind == Kind::kHearsFailed; }
    bool is_vote() const { return kind == Kind::kGrantsVote || kind == Kind::kDeniesVote; }
    bool is_victory() const { return kind == Kind::kWinsElection || kind == Kind::kConfirmed; }
    bool is_connection_refused() const {
      return kind == Kind::kCannotReachPrimary && Says("refused");
    }
    // Of kStoodStill: when the node ran again.
    int64_t resumed_ns() const { return at_ns + amount * 1'000'000; }
    // Tells whether its line says that nothing came for too long.
    bool IsTimeout() const { return Says("timeout") || Says("timed out") || Says("no data"); }
    // Tells whether it shows that the node's own log covers that time. A vote does not: the candidate may have told of it.
    bool IsLineOf(size_t writer) const { return node == writer && !is_vote(); }
  };

  std::vector<Node> nodes;
  std::vector<Event> events;
  std::map<size_t, Listing> listed;              // by node; of several lists, the last
  std::optional<std::vector<Finding>> findings;  // the worst first; nullopt: no bundle has any
  // Known from messages of which both ends tell: how much later, by the clocks of the first and the second node, one arrived at least.
  std::map<std::pair<size_t, size_t>, int64_t> message_ns;
  int64_t begin_ns = 0;
  int64_t end_ns = 0;
  size_t skipped_lines = 0;  // that were of no log
  bool has_times = true;     // false: the lines came without; at_ns says their order only
  bool has_dates = true;     // false: they came with the time of day only
  bool has_gaps = false;     // a log lacks lines between others, as after `grep`
  bool all_nodes = false;    // the whole cluster is known, also nodes that did and said nothing
  // Times are shown so much later than UTC. nullopt: at_ns is local time, of a zone that the sources do not name.
  std::optional<int64_t> zone_s;

  // Events in the order of their times, `begin_ns` and `end_ns` as they say.
  void Order();
  // Tells whether any line is one that only nodes of a cluster write.
  bool IsOfCluster() const;

  // These require that the events are in order. A question that is asked for each failover uses them: a log may tell thousands.
  // Returns the events of that time, both ends included.
  std::span<const Event> Between(int64_t from_ns, int64_t to_ns) const;
  std::span<const Event> Since(int64_t from_ns) const { return Between(from_ns, INT64_MAX); }
  std::span<const Event> At(int64_t at_ns) const { return Between(at_ns, at_ns); }
  // Returns the last event up to that time that fits, or null.
  template <typename Fits>
  const Event* LastUntil(int64_t to_ns, Fits fits, int64_t from_ns = INT64_MIN) const {
    const std::span<const Event> earlier = Between(from_ns, to_ns);
    const auto found = std::find_if(earlier.rbegin(), earlier.rend(), fits);
    return found == earlier.rend() ? nullptr : &*found;
  }
  // Tells whether the node has a log that begins by that time. A recording shows neither a shutdown nor a crash.
  bool HasLogAt(size_t node, int64_t at_ns) const;
  // Tells whether the node's own log goes on after that time.
  bool LivesOn(size_t node, int64_t at_ns) const;
  // Tells whether others miss a node after its last sign, or it starts again. Otherwise its log may only end where it was copied.
  bool IsMissed(const Event& last_sign) const;
};

}  // namespace norn::scenarios
