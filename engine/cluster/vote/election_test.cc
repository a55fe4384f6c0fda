// Whole elections in a quiet network: how long they take, who wins, what a failover by hand does; and the legacy candidate.

#include "engine/cluster/vote/election.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <set>
#include <vector>

#include "engine/cluster/vote/election_world_testing.h"

namespace norn::cluster::testing {
namespace {

// Milliseconds until every shard has a writer again; -1: not within twenty seconds.
int64_t TimeToWrite(ElectionWorld& world, int shards) {
  const Instant from = world.now();
  while (world.now() - from < Duration::Seconds(20)) {
    world.Run(Duration::Millis(5));
    bool all = !world.violation();
    for (int shard = 1; shard <= shards; ++shard) all &= world.WriterOf(shard) != 0;
    if (all) return (world.now() - from).millis();
  }
  return -1;
}

TEST(ElectionTimes, ASilentPrimaryIsReplacedWithinTheTimeoutAndSixTenths) {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    ElectionWorld world(6, 3, seed, Mistake::kNone);
    world.Run(Duration::Seconds(3));
    world.CutOff(1);
    world.Run(ElectionWorld::kTimeout + Duration::Millis(100));  // its lease ends
    const int64_t more_ms = TimeToWrite(world, 3);
    EXPECT_GE(more_ms, 0);
    EXPECT_LE(more_ms, 500) << "seed " << seed;
  }
}

TEST(ElectionTimes, FourOfNineTakeNoLongerThanOne) {
  for (uint64_t seed = 1; seed <= 10; ++seed) {
    ElectionWorld world(18, 9, seed, Mistake::kNone);
    world.Run(Duration::Seconds(3));
    for (int node = 1; node <= 4; ++node) world.CutOff(node);
    world.Run(ElectionWorld::kTimeout + Duration::Millis(100));
    const int64_t more_ms = TimeToWrite(world, 9);
    EXPECT_GE(more_ms, 0);
    EXPECT_LE(more_ms, 700) << "seed " << seed;
    std::set<uint64_t> epochs;
    for (int node = 5; node <= 18; ++node) {
      const ClusterNode& self = world.View(node).self();
      if (!self.is_primary()) continue;
      EXPECT_TRUE(epochs.insert(self.config_epoch).second);  // epochs_never_fall
    }
  }
}

TEST(ElectionTimes, AKilledProcessIsReplacedAtOnce) {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    ElectionWorld world(6, 3, seed, Mistake::kNone);
    world.Run(Duration::Seconds(3));
    world.Crash(1);
    const int64_t ms = TimeToWrite(world, 3);
    EXPECT_GE(ms, 0);
    EXPECT_LE(ms, 600) << "seed " << seed;
  }
}

// A vote leaves when it is durable, and so does the request for it.
TEST(ElectionTimes, ASlowDiskDelaysAFailoverAndARestartButPreventsNeither) {
  for (const int64_t sync_ms : {100, 250, 600}) {
    for (uint64_t seed = 1; seed <= 5; ++seed) {
      ElectionWorld world(6, 3, seed, Mistake::kNone);
      world.SetSyncTime(Duration::Millis(sync_ms));
      ASSERT_GE(TimeToWrite(world, 3), 0);
      world.Run(Duration::Seconds(20));  // until the voter table has everybody
      world.Crash(1);
      const int64_t failover_ms = TimeToWrite(world, 3);
      EXPECT_GE(failover_ms, 0) << "sync " << sync_ms << " seed " << seed;
      EXPECT_LE(failover_ms, 1000 + 9 * sync_ms) << "sync " << sync_ms << " seed " << seed;
      world.Restart(1);
      world.Run(Duration::Seconds(10));
      for (int node = 1; node <= 6; ++node) world.Crash(node);
      for (int node = 1; node <= 6; ++node) world.Restart(node);
      const int64_t restart_ms = TimeToWrite(world, 3);
      EXPECT_GE(restart_ms, 0) << "sync " << sync_ms << " seed " << seed;
      // Where votes take longer than that, it leads by its old term in the end.
      const int64_t restart_max_ms = sync_ms <= 250 ? 2000 + 9 * sync_ms : 15'000;
      EXPECT_LE(restart_ms, restart_max_ms) << "sync " << sync_ms << " seed " << seed;
      EXPECT_EQ(world.violation(), std::nullopt);
    }
  }
}

TEST(ElectionTimes, ARestartedPrimaryDoesNotWaitLongForVotesOfSlowDisks) {
  for (uint64_t seed = 1; seed <= 10; ++seed) {
    ElectionWorld world(6, 3, seed, Mistake::kNone);
    world.Run(Duration::Seconds(5));
    world.SetSyncTime(Duration::Seconds(3));
    world.Crash(1);
    world.Restart(1);
    world.Run(ElectionWorld::kPatience);
    EXPECT_FALSE(world.IsWriter(1));
    EXPECT_GE(TimeToWrite(world, 3), 0) << "seed " << seed;
    EXPECT_TRUE(world.IsWriter(1));
    EXPECT_EQ(world.violation(), std::nullopt);
  }
}

TEST(Elections, TheReplicaWithMoreDataWins) {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    ElectionWorld world(5, 1, seed, Mistake::kNone);
    world.Run(Duration::Seconds(3));
    const int best = 2 + static_cast<int>(seed % 4);
    for (int node = 2; node <= 5; ++node) world.Cut(1, node);  // nobody reads on
    world.Run(Duration::Millis(30));
    world.HistoryOf(best).offset += 5;
    ASSERT_GE(TimeToWrite(world, 1), 0);
    world.Run(Duration::Seconds(4));
    EXPECT_EQ(world.WriterOf(1), best) << "seed " << seed;
  }
}

TEST(Elections, VotersThatJustStartedNeedNotWaitForTheDead) {
  ElectionWorld world(6, 3, 1, Mistake::kNone);
  world.Run(Duration::Seconds(3));
  for (const int voter : {2, 3, 5, 6}) {
    world.Crash(voter);
    world.Restart(voter);
  }
  world.Run(Duration::Millis(100));
  world.Crash(1);
  world.Run(Duration::Millis(500));  // less than a grant lasts
  EXPECT_TRUE(world.IsWriter(4));
}

// Its files are older than what a replica has that is cut off meanwhile.
TEST(Elections, WhatARestartedPrimaryTakesCountsForMoreThanWhatItLost) {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    ElectionWorld world(5, 1, seed, Mistake::kNone);
    world.Run(Duration::Seconds(3));
    world.CutOff(2);
    world.Crash(1);
    world.HistoryOf(1).offset = 10;
    world.Restart(1);
    ASSERT_GE(TimeToWrite(world, 1), 0);
    ASSERT_EQ(world.WriterOf(1), 1);
    world.Run(Duration::Millis(100));
    ASSERT_GT(world.HistoryOf(2).offset, world.HistoryOf(3).offset);
    world.Reconnect(2);
    world.Crash(1);
    world.Run(Duration::Millis(100));
    ASSERT_GE(TimeToWrite(world, 1), 0);
    EXPECT_GT(world.WriterOf(1), 2) << "seed " << seed;
  }
}

// The other one is gone for good, and nothing could replace this one without its own vote.
TEST(Elections, APrimaryWithoutWhichThereIsNoMajorityStartsAgainAlone) {
  ElectionWorld world(2, 2, 1, Mistake::kNone);
  world.Run(Duration::Seconds(3));
  world.Crash(2);
  world.Crash(1);
  world.Restart(1);
  EXPECT_NE(TimeToWrite(world, 1), -1);
}

TEST(Elections, ByHandThePrimaryStopsBeforeTheReplicaWrites) {
  ElectionWorld world(6, 3, 1, Mistake::kNone);
  world.Run(Duration::Seconds(3));
  world.Perform(4, world.ElectionOf(4).StartManual(ManualMode::kNormal, world.Local(4)));
  world.Run(Duration::Millis(60));
  EXPECT_TRUE(world.ElectionOf(1).paused());
  EXPECT_FALSE(world.IsWriter(1));
  world.Run(Duration::Millis(300));
  world.ElectionOf(4).OnPrimaryPaused(world.HistoryOf(1).offset, world.ElectionOf(1).released());
  const Instant from = world.now();
  while (!world.IsWriter(4) && world.now() - from < Duration::Seconds(1)) {
    world.Run(Duration::Millis(5));
  }
  EXPECT_LE((world.now() - from).millis(), 100);
  EXPECT_EQ(world.violation(), std::nullopt);
}

TEST(Elections, APrimaryWithoutALeaseAsksAtOnceByANewTable) {
  ElectionWorld world(6, 3, 1, Mistake::kNone);
  world.Run(Duration::Seconds(3));
  world.CutOff(1);
  world.Run(ElectionWorld::kTimeout + Duration::Millis(100));
  ASSERT_FALSE(world.IsWriter(1));
  TableNews news{.voter = world.View(2).self().id,
                 .table = world.ElectionOf(1).record().voters.table,
                 .facts = {}};
  ++news.table.version;
  int requests = 0;
  for (const ElectionAction& action : world.ElectionOf(1).OnMessage(news, world.Local(1))) {
    const auto* const send = std::get_if<election_action::SendAll>(&action);
    const auto* const request = send ? std::get_if<LeaseRequest>(&send->message) : nullptr;
    if (request != nullptr && request->table == news.table.version) ++requests;
  }
  EXPECT_EQ(requests, 1);
}

TEST(Elections, AFailoverByHandThatFailsGivesThePrimaryBack) {
  ElectionWorld world(6, 3, 1, Mistake::kNone);
  world.Run(Duration::Seconds(3));
  world.Perform(4, world.ElectionOf(4).StartManual(ManualMode::kNormal, world.Local(4)));
  world.Run(Duration::Millis(60));
  EXPECT_FALSE(world.IsWriter(1));
  world.Run(Duration::Seconds(11));
  EXPECT_TRUE(world.IsWriter(1));
}

TEST(Elections, ByHandTheLatestWordOfThePrimaryCounts) {
  ElectionWorld world(6, 3, 1, Mistake::kNone);
  world.Run(Duration::Seconds(3));
  world.Perform(4, world.ElectionOf(4).StartManual(ManualMode::kNormal, world.Local(4)));
  world.Run(Duration::Millis(60));
  world.HistoryOf(4).offset = world.HistoryOf(1).offset;
  // Of an earlier pause, and late.
  world.ElectionOf(4).OnPrimaryPaused(world.HistoryOf(1).offset - 1, LeaseStamp{});
  world.ElectionOf(4).OnPrimaryPaused(world.HistoryOf(1).offset, world.ElectionOf(1).released());
  world.Run(Duration::Seconds(1));
  EXPECT_TRUE(world.View(4).self().is_primary());
}

TEST(Elections, ByHandAReplicaWithoutACopyDoesNotWin) {  // copied_promotions
  ElectionWorld world(6, 3, 1, Mistake::kNone);
  world.Run(Duration::Seconds(3));
  world.Perform(4, world.ElectionOf(4).StartManual(ManualMode::kNormal, world.Local(4)));
  world.Run(Duration::Millis(60));
  ASSERT_TRUE(world.ElectionOf(1).paused());  // so it gives no copy any more
  world.HistoryOf(4) = {.has_data = false, .offset = world.HistoryOf(1).offset};
  world.ElectionOf(4).OnPrimaryPaused(world.HistoryOf(1).offset, world.ElectionOf(1).released());
  world.Run(Duration::Seconds(1));
  EXPECT_FALSE(world.View(4).self().is_primary());
  world.HistoryOf(4).has_data = true;
  world.Run(Duration::Seconds(1));
  EXPECT_TRUE(world.View(4).self().is_primary());
}

TEST(Elections, HowLongAFailoverByHandMayTakeCanChange) {
  ElectionWorld world(6, 3, 1, Mistake::kNone);
  world.Run(Duration::Seconds(3));
  const ElectionOptions brief{.node_timeout = ElectionWorld::kTimeout,
                              .manual_timeout = Duration::Millis(200)};
  world.ElectionOf(1).SetOptions(brief, world.Local(1));
  world.Perform(4, world.ElectionOf(4).StartManual(ManualMode::kNormal, world.Local(4)));
  world.Run(Duration::Millis(60));
  EXPECT_FALSE(world.IsWriter(1));
  world.Run(Duration::Seconds(1));
  EXPECT_TRUE(world.IsWriter(1));
}

TEST(Elections, TakeoverAsksNobodyButFences) {
  ElectionWorld world(6, 3, 1, Mistake::kNone);
  world.Run(Duration::Seconds(3));
  world.Perform(4, world.ElectionOf(4).StartManual(ManualMode::kTakeover, world.Local(4)));
  EXPECT_TRUE(world.View(4).self().owns_slots());
  ASSERT_EQ(world.violation(), std::nullopt);
  world.Run(Duration::Seconds(3));
  EXPECT_EQ(world.WriterOf(1), 4);
  EXPECT_EQ(world.violation(), std::nullopt);
}

TEST(Elections, TakeoverWaitsForTheLeaseOnlyIfTheFormerPrimaryIsSilent) {
  for (const bool silent : {false, true}) {
    ElectionWorld world(9, 3, 1, Mistake::kNone);
    world.Run(Duration::Seconds(3));
    for (int other = 2; silent && other <= 9; ++other) world.Cut(1, other);
    world.Perform(4, world.ElectionOf(4).StartManual(ManualMode::kTakeover, world.Local(4)));
    world.Run(Duration::Millis(300));
    EXPECT_EQ(world.IsWriter(4), !silent);
    EXPECT_EQ(world.violation(), std::nullopt);
  }
}

// ---- legacy candidates ----

class LegacyElection : public ::testing::Test {
 protected:
  static constexpr Duration kTimeout = Duration::Seconds(15);

  LegacyElection() {
    view_.RestoreEpochs(3, 0);
    for (int i = 1; i <= 3; ++i) view_.Add(MemberNode(i, i), At(0));
    for (int i = 1; i <= 3; ++i) view_.SetOwner(Slots(i * 100, i * 100 + 9), Node(i));
    view_.Add(MemberNode(5, 1, 1), At(0));
    view_.FollowPrimary(Node(1));
  }
  // When the request leaves, in ms, stepping every 10.
  int64_t AskedAt(int64_t from_ms) {
    for (int64_t ms = from_ms; ms < from_ms + 100'000; ms += 10) {
      for (const ElectionAction& action : Step(ms)) {
        if (std::holds_alternative<election_action::SendAll>(action)) return ms;
      }
    }
    return -1;
  }
  ElectionActions Step(int64_t ms) {
    return election_.Step({.history = {.has_data = true, .reign = 0, .offset = 50}}, At(ms));
  }

  Topology view_{Node(4), Shard(1), TopologyOptions{.node_timeout = kTimeout}};
  FailureDetector detector_{view_};
  Election election_{view_,   detector_, ElectionOptions{.node_timeout = kTimeout}, {}, 1,
                     Prng(1), At(0)};
};

using Ballots = LegacyElection;

TEST_F(Ballots, GoToFailedPrimariesOfOtherShardsToo) {
  view_.SetHealth(Node(1), Health::kFailed, At(1000));
  view_.SetHealth(Node(2), Health::kFailed, At(1000));
  const ElectionOptions options{.node_timeout = kTimeout};
  Candidate candidate(view_, options, Prng(1));
  std::set<NodeId> asked;
  for (const ElectionAction& action :
       candidate.Step(Candidate::Mission::kReplaceByHand, {}, {}, 0, At(1000))) {
    if (const auto* send = std::get_if<election_action::Send>(&action)) asked.insert(send->to);
  }
  EXPECT_EQ(asked, (std::set{Node(2), Node(3), Node(4)}));
}

TEST_F(LegacyElection, ACandidacyEndsWhenTheReplicaFollowsAnotherPrimary) {
  view_.SetHealth(Node(1), Health::kFailed, At(1000));
  const int64_t asked_ms = AskedAt(1000);
  ASSERT_GT(asked_ms, 0);
  election_.OnFollow();
  for (const int voter : {2, 3}) {
    election_.OnMessage(LegacyVote{.voter = Node(voter), .current_epoch = view_.current_epoch()},
                        At(asked_ms + 1));
  }
  EXPECT_FALSE(view_.self().is_primary());
}

TEST_F(Ballots, AreNotWonAfterAGreaterOneWasPromised) {  // C3
  const auto wins = [this](uint64_t promised_beyond) {
    Candidate candidate(view_, {.node_timeout = kTimeout}, Prng(1));
    candidate.Step(Candidate::Mission::kReplaceByHand, {}, {}, 0, At(1000));
    const uint64_t ballot = candidate.ballot();
    bool won = false;
    for (const int voter : {4, 2, 3}) {
      won = candidate.OnVote(
          {.voter = Node(voter), .candidate = Node(4), .shard = Shard(1), .ballot = ballot},
          ballot + promised_beyond, At(1010));
    }
    EXPECT_EQ(candidate.asks(), won);  // or it waits to ask again
    return won;
  };
  EXPECT_TRUE(wins(0));
  EXPECT_FALSE(wins(1));
}

// Node 1 has failed, and nodes 4 and 5 are its replicas.
class TwoReplicas : public LegacyElection {
 protected:
  static constexpr History kOwn = {.has_data = true, .reign = 0, .offset = 50};

  TwoReplicas() { view_.SetHealth(Node(1), Health::kFailed, At(1000)); }

  void SiblingReports(StreamOffset offset) {
    const_cast<ClusterNode*>(view_.Find(Node(5)))->history = {.has_data = true, .offset = offset};
  }
  void StepAt(int64_t ms) {
    candidate_.Step(Candidate::Mission::kReplaceFailed, {.history = kOwn}, {}, 0, At(ms));
  }
  // Returns when the next ballot begins, or -1.
  int64_t NextBallotAt(int64_t from_ms) {
    const uint64_t last = candidate_.ballot();
    for (int64_t ms = from_ms; ms < from_ms + 10'000; ++ms) {
      StepAt(ms);
      if (candidate_.ballot() != last) return ms;
    }
    return -1;
  }
  void Deny(DenialReason reason, int64_t ms) {
    candidate_.OnDenial({.voter = Node(2),
                         .candidate = Node(4),
                         .shard = Shard(1),
                         .ballot = candidate_.ballot(),
                         .reason = reason,
                         .seen = candidate_.ballot()},
                        At(ms));
  }

  Candidate candidate_{view_, {.node_timeout = kTimeout}, Prng(1)};
};

TEST_F(TwoReplicas, TheBestStandsOnceTheReportsHaveArrived) {
  SiblingReports(40);
  EXPECT_EQ(NextBallotAt(1000), 1010);
}

TEST_F(TwoReplicas, AReportDuringTheWaitChangesTheRank) {
  SiblingReports(40);
  StepAt(1000);
  SiblingReports(60);
  EXPECT_EQ(NextBallotAt(1001), 1110);
}

TEST_F(TwoReplicas, AfterATieTheBestDoesNotAwaitTheFailedVoter) {
  SiblingReports(40);
  const int64_t tied_ms = NextBallotAt(1000);
  Deny(DenialReason::kOldBallot, tied_ms);
  EXPECT_THAT(NextBallotAt(tied_ms) - tied_ms,
              ::testing::AllOf(::testing::Ge(10), ::testing::Le(150)));
}

// The better sibling may be of 0.6.0, and then waits an eighth of the node timeout.
TEST_F(TwoReplicas, AfterATieTheOtherStandsLaterThanTheBestButSoon) {
  SiblingReports(60);
  const int64_t tied_ms = NextBallotAt(1000);
  Deny(DenialReason::kOldBallot, tied_ms);
  EXPECT_THAT(NextBallotAt(tied_ms) - tied_ms,
              ::testing::AllOf(::testing::Gt(200), ::testing::Le(350)));
}

TEST_F(TwoReplicas, ADenialThatPassesKeepsTheBallot) {
  const int64_t asked_ms = NextBallotAt(1000);
  Deny(DenialReason::kLeaseHeld, asked_ms);
  EXPECT_GT(NextBallotAt(asked_ms) - asked_ms, (kTimeout / 8).millis());
}

TEST_F(LegacyElection, WaitsByRankThenAsksAndWins) {
  EXPECT_TRUE(Step(0).empty());
  view_.SetHealth(Node(1), Health::kFailed, At(1000));
  const int64_t asked = AskedAt(1000);
  EXPECT_GE(asked, 1500);
  EXPECT_LE(asked, 2010);
  EXPECT_EQ(view_.current_epoch(), 4u);
  EXPECT_TRUE(election_.OnMessage(LegacyVote{Node(2), 4}, At(asked + 5)).empty());
  EXPECT_TRUE(
      election_.OnMessage(LegacyVote{Node(2), 4}, At(asked + 6)).empty());  // backed_promotions
  EXPECT_FALSE(election_.OnMessage(LegacyVote{Node(3), 4}, At(asked + 7)).empty());
  EXPECT_TRUE(view_.self().is_primary());
  EXPECT_EQ(view_.self().config_epoch, 4u);
  EXPECT_EQ(election_.WritableUntil(), Instant::Never());
}

// In ms after the request, by voter: when it was asked again.
TEST_F(LegacyElection, WhoDidNotVoteIsAskedAgainAFewTimes) {
  view_.SetHealth(Node(1), Health::kFailed, At(1000));
  const int64_t asked = AskedAt(1000);
  election_.OnMessage(LegacyVote{Node(2), 4}, At(asked + 5));
  std::vector<int64_t> repeats;
  for (int64_t ms = 10; ms <= 70'000; ms += 10) {
    for (const ElectionAction& action : Step(asked + ms)) {
      if (std::holds_alternative<election_action::SendAll>(action)) ms = 80'000;  // a new attempt
      const auto* send = std::get_if<election_action::Send>(&action);
      if (send == nullptr) continue;
      EXPECT_NE(send->to, Node(2)) << ms;  // voted
      ASSERT_TRUE(std::holds_alternative<LegacyVoteRequest>(send->message));
      EXPECT_EQ(std::get<LegacyVoteRequest>(send->message).current_epoch, 4u);
      if (send->to == Node(3)) repeats.push_back(ms);
    }
  }
  EXPECT_THAT(repeats, ::testing::ElementsAre(200, 600, 1400, 3000, 6200, 12600, 25400));
}

TEST_F(LegacyElection, NobodyIsAskedAgainOnceTheEpochMovedOn) {
  view_.SetHealth(Node(1), Health::kFailed, At(1000));
  const int64_t asked = AskedAt(1000);
  view_.ObserveEpoch(5);
  for (int64_t ms = 10; ms <= 30'000; ms += 10) EXPECT_TRUE(Step(asked + ms).empty()) << ms;
}

// It may not have known the candidate as a replica yet. One vote, however often it is asked.
TEST_F(LegacyElection, ALateVoteWinsAndIsCountedOnce) {
  view_.SetHealth(Node(1), Health::kFailed, At(1000));
  const int64_t asked = AskedAt(1000);
  EXPECT_FALSE(Step(asked + 200).empty());
  EXPECT_TRUE(election_.OnMessage(LegacyVote{Node(3), 4}, At(asked + 210)).empty());
  EXPECT_TRUE(election_.OnMessage(LegacyVote{Node(3), 4}, At(asked + 220)).empty());
  EXPECT_FALSE(view_.self().is_primary());
  EXPECT_FALSE(election_.OnMessage(LegacyVote{Node(2), 4}, At(asked + 610)).empty());
  EXPECT_TRUE(view_.self().is_primary());
  EXPECT_TRUE(Step(asked + 620).empty());
}

TEST_F(LegacyElection, ABetterSiblingGoesFirst) {
  Claim claim{.sender = Node(5), .replica_of = Node(1), .shard = Shard(1)};
  claim.offset = 60;
  view_.claims().ApplyClaim(claim, At(0));
  view_.SetHealth(Node(1), Health::kFailed, At(1000));
  EXPECT_GE(AskedAt(1000), 2500);
}

TEST_F(LegacyElection, AnOvertakenAttemptBeginsAnew) {  // B06
  view_.SetHealth(Node(1), Health::kFailed, At(1000));
  const int64_t first = AskedAt(1000);
  election_.OnOvertaken(4);
  EXPECT_LE(AskedAt(first + 10), first + 1100);
}

TEST_F(LegacyElection, OldDataDoesNotStand) {
  view_.SetHealth(Node(1), Health::kFailed, At(1000));
  const SelfFacts old{.history = {.has_data = true, .reign = 0, .offset = 50},
                      .obstacle = Obstacle::kDataTooOld};
  EXPECT_TRUE(election_.Step(old, At(1000)).empty());
  const SelfFacts fresh{.history = old.history};
  EXPECT_FALSE(election_.Step(fresh, At(1000)).empty());
}

}  // namespace
}  // namespace norn::cluster::testing
