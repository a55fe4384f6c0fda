// What is concluded from a few lines, and what no longer is when one of them is missing or added.

#include "scenarios/tools/explain/failovers.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <iterator>
#include <string>
#include <string_view>
#include <vector>

#include "scenarios/tools/explain/answers.h"
#include "scenarios/tools/explain/few_lines_testing.h"
#include "scenarios/tools/explain/headlines.h"
#include "scenarios/tools/explain/log_incident.h"
#include "scenarios/tools/explain/role_book.h"

namespace norn::scenarios {
namespace {

TEST_F(FewLines, ALostConnectionAfterResetsNeedsAFailedRetry) {
  Lose(20'000);
  Declare(25'000);
  Elect(25'500);
  EXPECT_THAT(Headline(), ::testing::HasSubstr("no primary for 5.5 s"));
  Lose(15'000);
  Connect(16'000);
  EXPECT_THAT(Headline(), ::testing::HasSubstr("no primary for at least 0.5 s"));
  Say('b', 'S', 21'000, "Error condition on socket for SYNC: Connection refused");
  EXPECT_THAT(Headline(), ::testing::HasSubstr("no primary for 5.5 s"));
}

TEST_F(FewLines, ALostConnectionWithoutARetryShowsThatLinesAreMissing) {
  Say('b', 'S', 20'000, "Connection with master lost.");
  Declare(25'000);
  Elect(25'500);
  EXPECT_THAT(Headline(), ::testing::HasSubstr("no primary for at least 0.5 s"));
  EXPECT_THAT(Told(), ::testing::HasSubstr("If it did not, the outage lasted 5.5 s."));
  Retry(20'900);
  EXPECT_THAT(Headline(), ::testing::HasSubstr("no primary for 5.5 s"));
}

TEST_F(FewLines, ATimeoutInALogWithGapsMayHaveBeenFollowedByANewConnection) {
  Say('b', 'S', 20'000, "MASTER timeout: no data nor PING received...");
  Lose(20'000);
  Declare(25'000);
  Elect(25'500);
  EXPECT_THAT(Headline(), ::testing::HasSubstr("no primary for at least 5.5 s"));
  for (const int ms : {2000, 9000}) Say('b', 'S', ms, "Cluster state changed: ok");
  EXPECT_THAT(Headline(), ::testing::HasSubstr("no primary for at least 0.5 s"));
}

TEST_F(FewLines, AWinnerThatJustChangedItsPrimaryMayHaveReplacedEither) {
  Declare(25'000);
  Say('b', 'S', 25'500, "Connecting to MASTER 192.0.2.3:6379");
  Elect(25'500);
  EXPECT_TRUE(Last().guessed);
}

TEST_F(FewLines, ASuspicionMayHaveEndedWithoutALine) {
  const std::string suspicion = "NODE " + Id('a') + " possibly failing.";
  Say('c', 'M', 10'000, suspicion);
  Declare(25'000);
  Elect(25'500);
  EXPECT_THAT(Headline(), ::testing::HasSubstr("no primary for at least 15.5 s"));
  Say('c', 'M', 15'000, "oO0OoO0OoO0Oo Valkey is starting oO0OoO0OoO0Oo");
  EXPECT_THAT(Headline(), ::testing::HasSubstr("no primary for at least 0.5 s"));
  Say('b', 'S', 10'000, suspicion);
  Say('b', 'S', 24'000, suspicion);
  EXPECT_THAT(Headline(), ::testing::HasSubstr("no primary for at least 1.5 s"));
}

TEST_F(FewLines, ACandidateThatIsToldToFollowItsPrimaryAgainMayHaveLed) {
  Vote(25'000, 9);
  Say('b', 'S', 28'000, "Cluster state changed: ok");
  EXPECT_TRUE(Last().attempts.at(0).lost);
  Say('b', 'S', 25'200, "REPLICAOF 192.0.2.1:6379 enabled (user request from 'the cluster')");
  EXPECT_FALSE(Last().attempts.at(0).lost);
}

TEST_F(FewLines, AnAddressThatIsKnownOnlyLaterMayHaveBeenAnotherFailedNodes) {
  logs_['b'].clear();
  Say('b', 'S', 0, "Node configuration loaded, I'm " + Id('b'));
  Connect(100);
  Declare(25'000, 'd');
  Elect(25'500);
  Say('c', 'M', 30'000, "Address updated for node " + Id('d') + ", now 192.0.2.1:6379");
  EXPECT_FALSE(Last("bc").guessed);
  Declare(25'000, 'a');
  SeeAgain(30'000, 'a', "replica is reachable again.");
  EXPECT_TRUE(Last("bc").guessed);
}

TEST_F(FewLines, AFailedHandshakeShowsThatThePrimaryRuns) {
  Lose(20'000);
  Say('b', 'S', 21'000,
      "Error condition on socket for SYNC: TLS handshake: certificate has expired");
  Declare(25'000);
  Elect(25'500);
  EXPECT_THAT(Headline(), ::testing::HasSubstr("no primary for at least 0.5 s"));
}

TEST_F(FewLines, AReplicaThatWasAwayMayHaveNoticedLate) {
  Lose(20'000);
  SeeAgain(20'500, 'b', "replica is reachable again.");
  Declare(25'000);
  Elect(25'500);
  EXPECT_THAT(Headline(), ::testing::HasSubstr("no primary for at least 5.5 s"));
}

TEST_F(FewLines, AReplicaThatOthersSeeMoveHasNotLostItsPrimary) {
  Lose(20'000);
  Declare(25'000);
  Elect(25'500);
  EXPECT_THAT(Headline(), ::testing::HasSubstr("no primary for 5.5 s"));
  for (const char primary : {'c', 'a'}) {
    Say('c', 'M', 20'001,
        "Node " + Id('b') + " () is now a replica of node " + Id(primary) + " () in shard " +
            Id('d'));
    EXPECT_THAT(Headline(), ::testing::HasSubstr("no primary for at least 0.5 s"));
    logs_['c'].erase(20'001);
  }
}

TEST_F(FewLines, FollowingAFailedNodeDoesNotShowThatItWon) {
  Vote(10'000, 9);
  Declare(20'000, 'b');
  Say('d', 'S', 21'000,
      "Configuration change detected. Reconfiguring myself as a replica of " + Id('b'));
  EXPECT_THAT(Told("cd"), ::testing::Not(::testing::HasSubstr("bbbbbbbb took over")));
}

TEST_F(FewLines, ALoserDoesNotGetTheIdOfTheWinnerOfItsEpoch) {
  Say('d', 'S', 10'000, "Starting a failover election for epoch 9.");
  Vote(10'001, 9);
  Read("cd");
  EXPECT_EQ(incident_.nodes[1].id, Id('b'));
  logs_['c'].emplace(20'000, Id('b') + " 192.0.2.2:6379@16379 master - 0 0 9 connected 0-99\n");
  Read("cd");
  EXPECT_EQ(incident_.nodes[1].id, "");
}

TEST_F(FewLines, TheWinnerOfAMomentAgoMayHaveBeenReplaced) {
  Declare(25'000);
  Say('d', 'S', 0, "Node configuration loaded, I'm " + Id('d'));
  Say('d', 'S', 25'495, "Failover election won: I'm the new master.");
  Elect(25'500);
  const auto is_guessed = [this] {
    Read("abcd");
    const std::vector<Failover> failovers = FindFailovers(incident_);
    return std::ranges::find(failovers, 1, &Failover::winner)->guessed;
  };
  EXPECT_FALSE(is_guessed());
  logs_['c'].emplace(30'000, Id('b') + " 192.0.2.2:6379@16379 master - 0 0 9 connected 0-99\n" +
                                 Id('d') + " 192.0.2.4:6379@16379 slave " + Id('b') +
                                 " 0 0 9 connected\n");
  EXPECT_TRUE(is_guessed());
}

TEST_F(FewLines, VotesThatOthersTellOfDoNotShowThatAPrimaryStayedOne) {
  Declare(20'000);
  SeeAgain(25'000, 'a', "is reachable again.");
  Say('b', 'S', 40'000,
      "Ballot 12 denied by " + Id('a') + ": another replica has more data; it promised 11");
  Say('a', 'M', 50'000, "oO0OoO0OoO0Oo Redis is starting");
  const auto outcome = [this] {
    Last();
    return FindFailovers(incident_).front().outcome;
  };
  EXPECT_EQ(outcome(), Failover::Outcome::kNotKnown);
  Say('a', 'M', 25'000, "Cluster state changed: ok");
  EXPECT_EQ(outcome(), Failover::Outcome::kReturned);
}

TEST_F(FewLines, AConnectionWithoutANameMayBeWithAnotherPrimary) {
  Declare(25'000);
  Elect(25'500);
  EXPECT_FALSE(Last().guessed);
  Say('b', 'S', 15'000, "Connection with master lost.");
  Resume(16'000);
  EXPECT_TRUE(Last().guessed);
}

TEST_F(FewLines, AReplicaWhoseLogHasEndedMayHaveMoved) {
  Lose(20'000);
  Declare(25'000);
  const Failover ended = Last();
  EXPECT_THAT(ended.replicas, ::testing::ElementsAre(1));
  EXPECT_FALSE(TookPart(incident_, ended, 1));
  Say('b', 'S', 25'000, "Cluster state changed: fail");
  const Failover covered = Last();
  EXPECT_TRUE(TookPart(incident_, covered, 1));
}

TEST_F(FewLines, AVerdictLongBeforeAnElectionMayBeOnAnotherShard) {
  logs_['b'] = {};
  Say('b', 'S', 0, "Node configuration loaded, I'm " + Id('b'));
  Declare(20'000);
  Elect(25'000);
  EXPECT_THAT(
      Headline("bc"),
      ::testing::HasSubstr("most likely in its place: its slots had no primary for at least 0.0"));
  Say('c', 'M', 20'000, "Cluster state changed: fail");
  Say('c', 'M', 25'001, "Cluster state changed: ok");
  const Failover last = Last("bc");
  EXPECT_THAT(RemarksOn(incident_, last, {}),
              ::testing::Contains(::testing::HasSubstr("5.0 s after the verdict")));
}

TEST_F(FewLines, NewsLongAfterTheVotesDoesNotDateTheTakeover) {
  Declare(20'000);
  Say('c', 'M', 20'000, "Cluster state changed: fail");
  Vote(20'500, 9);
  Say('c', 'M', 20'501, "Cluster state changed: ok");
  Say('a', 'M', 40'000,
      "Configuration change detected. Reconfiguring myself as a replica of " + Id('b'));
  EXPECT_THAT(Headline("ac"), ::testing::HasSubstr("by 10:00:40.000; when exactly is not known"));
}

TEST_F(FewLines, OnlyItsOwnLogProvesThatAPrimaryWasNeverReplaced) {
  Declare(20'000);
  SeeAgain(25'000, 'a', kWithSlots);
  EXPECT_THAT(Headline(), ::testing::HasSubstr(": most likely no replica took over"));
  Say('a', 'M', 25'000, "Cluster state changed: ok");
  EXPECT_THAT(Headline(), ::testing::HasSubstr(": no replica took over"));
}

TEST_F(FewLines, ANodeThatIsBackWithSlotsAfterAVoteMayHaveBeenAReplica) {
  const auto outcome = [this] {
    Last("c");
    return FindFailovers(incident_).front().outcome;
  };
  Declare(20'000, 'b');
  SeeAgain(25'000, 'b', kWithSlots);
  EXPECT_EQ(outcome(), Failover::Outcome::kReturned);
  Vote(24'999, 9);
  EXPECT_EQ(outcome(), Failover::Outcome::kNotKnown);
}

TEST_F(FewLines, AVoteInAnOldEpochMayAnswerARequestOfLongAgo) {
  Declare(20'000);
  Vote(20'500, 5);
  Say('b', 'S', 30'000, "Cluster state changed: fail");
  EXPECT_TRUE(Last().attempts.at(0).lost);
  Say('a', 'M', 10'000, "Failover auth denied to " + Id('c') + ": already voted for epoch 8");
  EXPECT_FALSE(Last().attempts.at(0).lost);
}

TEST_F(FewLines, ARequestForVotesAloneShowsNoOutage) {
  Say('b', 'S', 20'000, "Starting a failover election for epoch 9.");
  Say('b', 'S', 30'000, "Cluster state changed: ok");
  EXPECT_EQ(Last().outcome, Failover::Outcome::kNotKnown);
  Lose(15'000);
  EXPECT_EQ(Last().outcome, Failover::Outcome::kNobody);
}

TEST_F(FewLines, AVoteJustBeforeTheLogEndsMayHaveBeenEnough) {
  Declare(20'000);
  Say('b', 'S', 20'500, "Starting a failover election for epoch 9.");
  Say('b', 'S', 23'000, "Cluster state changed: fail");
  EXPECT_TRUE(Last().attempts.at(0).lost);
  Vote(22'900, 9);
  EXPECT_FALSE(Last().attempts.at(0).lost);
}

TEST_F(FewLines, LinesOfAPrimaryDoNotShowThatACandidateLost) {
  Say('b', 'M', 10'000, "oO0OoO0OoO0Oo Redis is starting");
  Say('b', 'M', 10'001, "Connecting to MASTER 192.0.2.1:6379");
  Declare(20'000);
  Vote(20'500, 9);
  Say('b', 'M', 30'000, "Cluster state changed: ok");
  EXPECT_FALSE(Last().attempts.at(0).lost);
}

TEST_F(FewLines, ACandidateThatFollowsItsPrimaryAnewMayHaveLed) {
  Declare(20'000);
  Say('b', 'S', 20'500, "Starting a failover election for epoch 9.");
  Say('b', 'S', 23'000,
      "Configuration change detected. Reconfiguring myself as a replica of " + Id('a'));
  EXPECT_FALSE(Last().attempts.at(0).lost);
}

TEST_F(FewLines, APrimaryThatLogsTheLossTooWasAlive) {
  logs_['b'] = {};
  Say('b', 'S', 0, "Node configuration loaded, I'm " + Id('b'));
  Lose(20'000);
  Say('b', 'S', 21'000,
      "Configuration change detected. Reconfiguring myself as a replica of " + Id('a'));
  Declare(25'000);
  Elect(25'500);
  EXPECT_THAT(Headline(), ::testing::HasSubstr("no primary for 5.5 s"));
  Say('a', 'M', 20'000, "Connection with replica 192.0.2.2:6379 lost.");
  EXPECT_THAT(Headline(), ::testing::HasSubstr("no primary for at least 0.5 s"));
}

TEST_F(FewLines, ARetryAtTheOldAddressDoesNotPlaceTheNewPrimary) {
  Declare(20'000);
  Say('b', 'S', 21'000,
      "Configuration change detected. Reconfiguring myself as a replica of " + Id('d'));
  logs_['b'].erase(std::next(logs_['b'].begin()));  // which told whose the old address is
  Say('b', 'S', 21'050, "Connecting to MASTER 192.0.2.1:6379");
  Say('b', 'S', 21'080, "Connecting to MASTER 192.0.2.4:6379");
  Last();
  const auto primary = std::ranges::find(incident_.nodes, Id('d'), &Incident::Node::id);
  ASSERT_NE(primary, incident_.nodes.end());
  EXPECT_EQ(primary->address, "192.0.2.4:6379");
}

TEST_F(FewLines, OldNewsOfAWinnerThatIsAReplicaByNowIsNotTheEnd) {
  Declare(20'000);
  Say('a', 'M', 30'000,
      "Configuration change detected. Reconfiguring myself as a replica of " + Id('b'));
  const auto last_of_shards = [this] {
    Last();
    return LastOfShards(incident_, FindFailovers(incident_)).size();
  };
  EXPECT_EQ(last_of_shards(), 1u);
  Say('b', 'S', 31'000, "Cluster state changed: ok");
  EXPECT_EQ(last_of_shards(), 0u);
}

TEST_F(FewLines, ALogThatBeginsAfterTheFirstVotesMayLackATakeover) {
  logs_['b'] = {};
  Declare(20'000);
  for (const int ms : {20'500, 30'000}) {
    Say('c', 'M', ms,
        fmt::format("Failover auth denied to {}: already voted for epoch {}", Id('b'), ms));
  }
  Say('b', 'S', 40'000, "Node configuration loaded, I'm " + Id('b'));
  Say('b', 'S', 30'500, "Cluster state changed: fail");
  EXPECT_EQ(Last("bc").outcome, Failover::Outcome::kNotKnown);
  Say('b', 'S', 20'000, "Cluster state changed: fail");
  EXPECT_EQ(Last("bc").outcome, Failover::Outcome::kNobody);
}

TEST_F(FewLines, ACandidateThatLogsAsAPrimaryForAMomentMayHaveStarted) {
  Declare(25'000);
  Vote(25'500, 9);
  Say('b', 'M', 25'550, "Ready to accept connections tcp");
  Say('b', 'S', 26'600, "Cluster state changed: fail");
  EXPECT_EQ(Last().outcome, Failover::Outcome::kProbably);
}

TEST_F(FewLines, AReplicaMayHaveHadItsPrimaryAgainAfterItsLogEnds) {
  Say('b', 'S', 10'000, "Error condition on socket for SYNC: Connection refused");
  Declare(25'000);
  Vote(25'500, 9);
  EXPECT_EQ(Last().outage_ns(), Last().declared_ns);
  Say('b', 'S', 25'000, "Cluster state changed: fail");
  EXPECT_EQ(Last().outage_ns(), Last().declared_ns - 15'000'000'000);
}

TEST_F(FewLines, ALaterFailureDoesNotExplainAnEarlierOne) {
  Say('b', 'S', 10'000, "Starting a failover election for epoch 9.");
  Say('c', 'M', 10'000, "Failover auth denied to " + Id('b') + ": its master is up");
  Say('a', 'M', 9'000, "Redis is now ready to exit, bye bye...");
  Say('b', 'S', 9'500, "FAIL message received from " + Id('d') + " about " + Id('a'));
  Say('a', 'M', 20'000, "oO0OoO0OoO0Oo Redis is starting");
  Say('b', 'S', 22'000, "Clear FAIL state for node " + Id('a') + ": " + kWithSlots);
  Declare(50'000);
  Say('b', 'S', 51'000, "Needed quorum: 2. Number of votes received so far: 1");
  Last();
  const Failover first = FindFailovers(incident_).front();
  const std::vector<ReplicaAnswer> answers = AnswersOf(incident_, RoleBook(incident_), first);
  ASSERT_EQ(answers.size(), 1u);
  using ::testing::HasSubstr;
  EXPECT_THAT(answers[0].reasons, ::testing::Contains(HasSubstr("It asked for votes at")));
  EXPECT_THAT(answers[0].reasons,
              ::testing::Each(::testing::Not(::testing::AnyOf(HasSubstr("learnt of the failure"),
                                                              HasSubstr("The last count")))));
}

TEST_F(FewLines, EachOfHundredsOfFailoversIsTold) {
  constexpr size_t kFailovers = 500;
  for (size_t i = 0; i < kFailovers; ++i) {
    const int ms = 1000 + static_cast<int>(i) * 5000;
    Declare(ms);
    SeeAgain(ms + 2000, 'a', kWithSlots);
  }
  Declare(500, 'd');  // which stays open meanwhile
  SeeAgain(3'000'000, 'd', kWithSlots);
  Last();
  EXPECT_THAT(FindFailovers(incident_),
              ::testing::AllOf(::testing::SizeIs(kFailovers + 1),
                               ::testing::Each(::testing::Field(&Failover::outcome,
                                                                Failover::Outcome::kReturned))));
}

}  // namespace
}  // namespace norn::scenarios
