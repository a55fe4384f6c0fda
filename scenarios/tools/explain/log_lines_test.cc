// What servers of all versions write about a failover, and what it means.

#include "scenarios/tools/explain/log_lines.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <set>
#include <vector>

namespace norn::scenarios {
namespace {

using Kind = Incident::Kind;

const std::string kA(40, 'a');
const std::string kB(40, 'b');

struct Sample {
  std::string message;  // A and B are ids
  Kind kind;
  Reason reason = Reason::kNone;
  uint64_t epoch = 0;
  int64_t amount = 0;
};

const Sample kSamples[] = {
    // norn 0.3.
    {"Marking node A as failing (quorum reached). Last heard 1982 milliseconds ago.",
     Kind::kDeclaresFailed, Reason::kNone, 0, 1982},
    {"This node stood still for 6100 milliseconds: it was paused, blocked or without CPU time.",
     Kind::kStoodStill, Reason::kNone, 0, 6100},
    {"Currently unable to failover: cluster-replica-no-failover is yes.", Kind::kCannotElect,
     Reason::kForbidden},
    {"Currently unable to failover: This replica has no complete copy of its primary's data.",
     Kind::kCannotElect, Reason::kNoData},
    {"Currently unable to failover: This replica does not reach a majority of the voters.",
     Kind::kCannotElect, Reason::kMinority},
    // norn 0.6.
    {"Currently unable to failover: Another member of the shard may have more data.",
     Kind::kCannotElect, Reason::kAwaitsMember},
    {"Currently unable to failover: This replica is shutting down.", Kind::kCannotElect,
     Reason::kShutsDown},
    // Redis 6.2 and 7.0.
    {"*** NODE A possibly failing", Kind::kSuspects},
    {"Marking node A as failing (quorum reached).", Kind::kDeclaresFailed},
    {"Clear FAIL state for node A: master without slots is reachable again.", Kind::kSeesAgain,
     Reason::kNone, 0, Incident::kSeenWithoutSlots},
    {"Clear FAIL state for node A: slave is reachable again.", Kind::kSeesAgain, Reason::kNone, 0,
     Incident::kSeenAsReplica},
    {"Start of election delayed for 639 milliseconds (rank #0, offset 321).", Kind::kPlansElection,
     Reason::kNone, 0, 639},
    {"Starting a failover election for epoch 7.", Kind::kCallsElection, Reason::kNone, 7},
    {"Failover auth granted to A for epoch 7", Kind::kGrantsVote, Reason::kNone, 7},
    {"Failover auth denied to A: its master is up", Kind::kDeniesVote, Reason::kPrimaryUp},
    {"Failover auth denied to A: already voted for epoch 9", Kind::kDeniesVote,
     Reason::kAlreadyVoted, 9},
    {"Failover auth denied to A: can't vote about this master before 3676 milliseconds",
     Kind::kDeniesVote, Reason::kVotedLately, 0, 3676},
    {"Failover auth denied to A: reqEpoch (6) < curEpoch(8)", Kind::kDeniesVote, Reason::kOldEpoch,
     6},
    {"Failover auth denied to A: slot 5 epoch (9) > reqEpoch (8)", Kind::kDeniesVote,
     Reason::kOldSlots},
    {"Failover election won: I'm the new master.", Kind::kWinsElection},
    {"Error reply to PING from master: '-Reading from master: Connection reset by peer'",
     Kind::kCannotReachPrimary},
    {"Unexpected reply to PSYNC from master: -Reading from master: Connection timed out",
     Kind::kCannotReachPrimary},
    {"Unable to AUTH to MASTER: -Reading from master: Connection reset by peer",
     Kind::kCannotReachPrimary},
    {"Currently unable to failover: Disconnected from master for longer than allowed. Please check "
     "the "
     "'cluster-replica-validity-factor' configuration option.",
     Kind::kCannotElect, Reason::kDataTooOld},
    {"MASTER <-> REPLICA sync: Finished with success", Kind::kHasCopied},
    {"Connection with master lost.", Kind::kLosesPrimary},
    {"Asynchronous AOF fsync is taking too long (disk is busy?). Writing the AOF buffer without "
     "waiting for fsync to complete, this may slow down Redis.",
     Kind::kSlowDisk},
    {"Redis 7.0.15 crashed by signal: 11, si_code: 0", Kind::kCrashed},
    // Redis 7.2 and Valkey name nodes.
    {"NODE A (redis-0) possibly failing.", Kind::kSuspects},
    {"Failover auth granted to A (redis-0) for epoch 7", Kind::kGrantsVote, Reason::kNone, 7},
    {"Failover auth denied to A (redis-0) for epoch 7: its primary is up", Kind::kDeniesVote,
     Reason::kPrimaryUp, 7},
    {"Failover auth denied to A redis-0: can't vote about this primary before 12 milliseconds",
     Kind::kDeniesVote, Reason::kVotedLately, 0, 12},
    {"Configuration change detected. Reconfiguring myself as a replica of node A (redis-0) in "
     "shard "
     "0123",
     Kind::kFollows, Reason::kNone, 0, Incident::kAfterSlots},
    {"Failover auth denied to A (): slot 0 epoch (5) > reqConfigEpoch (2)", Kind::kDeniesVote,
     Reason::kOldSlots},
    {"Failover auth NACK [already-voted] from A (redis-0) for epoch 11 (NACKs 1/7)",
     Kind::kDeniesVote, Reason::kAlreadyVoted, 11},
    {"Starting a failover election for epoch 9, node config epoch is 4", Kind::kCallsElection,
     Reason::kNone, 9, 4},
    {"All master replication stream processed, manual failover can start.", Kind::kHasAllData},
    {"Clear FAIL state for node A ():master without slots is reachable again.", Kind::kSeesAgain,
     Reason::kNone, 0, Incident::kSeenWithoutSlots},
    {"Clear FAIL state for node A (redis-0): replica is reachable again.", Kind::kSeesAgain,
     Reason::kNone, 0, Incident::kSeenAsReplica},
    {"Failover auth ACK from A (redis-0) for epoch 11 (ACKs 1, quorum 2)", Kind::kGrantsVote,
     Reason::kNone, 11},
    {"Failed primary rank updated to #1, added 500 milliseconds of delay.", Kind::kPlansElection,
     Reason::kNone, 0, 500},
    {"Migrating to orphaned primary A (redis-0) in shard 0123", Kind::kFollows, Reason::kNone, 0,
     Incident::kToOrphan},
    {"Cluster is currently down: I am part of a minority partition.", Kind::kClusterDown},
    {"Error reply to PING from primary: '-NOAUTH'", Kind::kIsRefused},
    {"Slow script detected: still in execution after 5001 milliseconds.", Kind::kSlowScript,
     Reason::kNone, 0, 5001},
    {"=== RECURSIVE ASSERTION FAILED ===", Kind::kCrashed},
    {"Fatal error loading the DB, check server logs. Exiting.", Kind::kCrashed},
    {"Bad file format reading the append only file a.aof: make a backup of your AOF file",
     Kind::kCrashed},
    {"Failed listening on port 6379 (tcp), aborting.", Kind::kCrashed},
    {"dump.rdb: Can't handle RDB format version 70: it is of a Redis newer than 8.10.",
     Kind::kCrashed},
    {"Clear FAIL state for node A: is reachable again and nobody is serving its slots after some "
     "time.",
     Kind::kSeesAgain, Reason::kNone, 0, 1},
    {"Cluster state changed: o", Kind::kClusterUp},
    {"Reconfiguring node A (redis-0) as primary for shard 0123", Kind::kSeesPrimary},
    {"Slave 192.0.2.1:6379 asks for synchronization", Kind::kServesReplica},
    {"Done loading RDB, keys loaded: 8, keys expired: 0.", Kind::kLoaded, Reason::kNone, 0, 8},
    {"DB loaded from disk: 0.002 seconds", Kind::kLoaded, Reason::kNone, 0, Incident::kSomeKeys},
    {"+switch-master mymaster 192.0.2.1 6379 192.0.2.2 6379", Kind::kSentinel},
    // norn.
    {"FAIL message received about A", Kind::kHearsFailed},
    {"Failover election won, epoch 7", Kind::kWinsElection, Reason::kNone, 7},
    {"Connection with primary lost: the primary closed the connection", Kind::kLosesPrimary},
    {"Primary replied to PING, replication can continue...", Kind::kReachesPrimary},
    {"Handshake with the primary failed: the connection was lost", Kind::kCannotReachPrimary},
    {"Handshake with the primary failed: Error reply to PING from primary: '-DENIED'",
     Kind::kIsRefused},
    {"PRIMARY <-> REPLICA sync: finished with success, 8 keys, 0.0 MB, 0.1 MB/s", Kind::kHasCopied},
};

std::string WithIds(std::string text) {
  for (size_t at = 0; at + 1 < text.size(); ++at) {
    const bool alone =
        (at == 0 || text[at - 1] == ' ') && (text[at + 1] == ' ' || text[at + 1] == ':');
    if (alone && (text[at] == 'A' || text[at] == 'B'))
      text.replace(at, 1, text[at] == 'A' ? kA : kB);
  }
  return text.ends_with(" A") ? text.substr(0, text.size() - 1) + kA : text;
}

TEST(LogLines, MeanWhatTheySay) {
  for (const Sample& sample : kSamples) {
    SCOPED_TRACE(sample.message);
    const std::optional<LogMeaning> meaning = MeaningOf(WithIds(sample.message));
    ASSERT_TRUE(meaning.has_value());
    EXPECT_EQ(meaning->kind, sample.kind);
    EXPECT_EQ(meaning->reason, sample.reason);
    EXPECT_EQ(meaning->epoch, sample.epoch);
    EXPECT_EQ(meaning->amount, sample.amount);
    const bool names = WithIds(sample.message) != sample.message;
    EXPECT_EQ(meaning->about.id, names ? kA : "");
    const bool calls = sample.message.find("redis-0") != std::string::npos;
    EXPECT_EQ(meaning->about.name, calls ? "redis-0" : "");
  }
}

TEST(LogLines, NewsOfAFailureNamesBoth) {
  for (const std::string named : {"", " (redis-0)"}) {
    const auto meaning =
        MeaningOf("FAIL message received from " + kA + named + " about " + kB + named);
    ASSERT_TRUE(meaning.has_value());
    EXPECT_EQ(meaning->from.id, kA);
    EXPECT_EQ(meaning->about.id, kB);
  }
}

TEST(LogLines, ANameEndsWithItsBracket) {
  for (const std::string& message :
       {"Clear FAIL state for node " + kA + " (192.0.2.1:6379): replica is reachable again.",
        "Manual failover requested by replica " + kA + " (192.0.2.1:6379).",
        "FAIL message received about " + kA + " (192.0.2.1:6379) <-- too late"}) {
    const auto meaning = MeaningOf(message);
    ASSERT_TRUE(meaning.has_value()) << message;
    EXPECT_EQ(meaning->about.name, "192.0.2.1:6379") << message;
  }
  EXPECT_EQ(MeaningOf("FAIL message received about " + kA + " (this is late)")->about.name, "");
}

TEST(LogLines, SurvivorsNameTheWinnerInEachRelease) {
  for (const std::string words : {"lost 5461 slot(s) to node", "failed over to node",
                                  "lost 5461 slot(s) and failed over to node"}) {
    const auto meaning = MeaningOf(
        fmt::format("A failover occurred in shard {}; node {} () {} {} () with a config epoch of 8",
                    kB, kA, words, kB));
    ASSERT_TRUE(meaning.has_value()) << words;
    EXPECT_EQ(meaning->kind, Kind::kSeesTakeover);
    EXPECT_EQ(meaning->from.id, kA);
    EXPECT_EQ(meaning->from.name, "");
    EXPECT_EQ(meaning->about.id, kB);
    EXPECT_EQ(meaning->epoch, 8u);
  }
}

// A row that an earlier one hides would never be read.
TEST(LogLines, EveryWordingNamesItsReleases) {
  std::set<std::string_view> patterns;
  for (const Wording& wording : Wordings()) {
    EXPECT_TRUE(patterns.insert(wording.pattern).second) << wording.pattern;
    EXPECT_TRUE(wording.releases.starts_with("Redis ") || wording.releases.starts_with("Valkey ") ||
                wording.releases.starts_with("norn "))
        << wording.pattern;
  }
}

TEST(LogLines, VotesAreCounted) {
  const auto meaning = MeaningOf("Needed quorum: 3. Number of votes received so far: 1");
  ASSERT_TRUE(meaning.has_value());
  EXPECT_EQ(meaning->amount, 1);
  EXPECT_EQ(meaning->of, 3);
}

TEST(LogLines, ACandidateOfNornTellsOfDenials) {
  const auto meaning =
      MeaningOf("Ballot 12 denied by " + kA + ": another replica has more data; it promised 11");
  ASSERT_TRUE(meaning.has_value());
  EXPECT_TRUE(meaning->said_by_about);
  EXPECT_EQ(meaning->about.id, kA);
  EXPECT_EQ(meaning->epoch, 12u);
  EXPECT_EQ(meaning->reason, Reason::kLessData);
}

TEST(LogLines, NodesSayWhoTheyAre) {
  using Fact = LogMeaning::Fact;
  EXPECT_EQ(MeaningOf("Node configuration loaded, I'm " + kA)->about.id, kA);
  EXPECT_EQ(MeaningOf("Running mode=cluster, port=7001.")->details, "7001");
  EXPECT_EQ(MeaningOf("Running mode=cluster, port=7001, threads=2, PID: 9")->details, "7001");
  const auto primary = MeaningOf("Connecting to MASTER 10.0.0.1:7001");
  EXPECT_EQ(primary->fact, Fact::kPrimaryAddress);
  EXPECT_EQ(primary->details, "10.0.0.1:7001");
}

TEST(LogLines, OtherMessagesMeanNothing) {
  for (const std::string& message : std::vector<std::string>{
           "", "Server initialized", "Marking node x as failing (quorum reached).",
           "Failover auth granted to " + kA + " for epoch x",
           "Background saving started by pid 7"}) {
    EXPECT_FALSE(MeaningOf(message).has_value()) << message;
  }
}

}  // namespace
}  // namespace norn::scenarios
