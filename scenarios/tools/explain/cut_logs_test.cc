// Logs whose beginning, end or single lines are missing: each test has the lines that prove a statement, and one that takes the proof away.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <string>

#include "scenarios/tools/explain/few_lines_testing.h"

namespace norn::scenarios {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

class CutLogs : public FewLines {
 protected:
  void Follow(char node, int ms, char primary) {
    Say(node, 'S', ms,
        "Configuration change detected. Reconfiguring myself as a replica of " + Id(primary));
  }
  void Pause(char node, int until_ms, int ms) {
    Say(node, 'M', until_ms, fmt::format("This node stood still for {} milliseconds", ms));
  }
  // The line between these two is missing.
  void LeaveAGap() {
    for (const int ms : {1000, 2000}) Say('c', 'M', ms, "Cluster state changed: ok");
  }
  void HandOver(int ms) {
    Say('b', 'S', ms, "All master replication stream processed, manual failover can start.");
    Elect(ms + 5);
  }
  const Incident::Node& NodeOf(const std::string& name) const {
    return *std::ranges::find(incident_.nodes, name, &Incident::Node::name);
  }
};

// ---- the length of an outage ----

TEST_F(CutLogs, APrimaryThatAnswersAPingIsNotGone) {
  Lose(20'000);
  Declare(25'000);
  Elect(25'500);
  EXPECT_THAT(Headline(), HasSubstr("no primary for 5.5 s"));
  Say('b', 'S', 20'001, "Master replied to PING, replication can continue...");
  EXPECT_THAT(Headline(), HasSubstr("no primary for at least 0.5 s"));
}

TEST_F(CutLogs, WhereLinesAreMissingSilenceAfterARetryProvesNothing) {
  Lose(20'000);
  Declare(25'000);
  Elect(25'500);
  LeaveAGap();
  EXPECT_THAT(Headline(), HasSubstr("no primary for at least 0.5 s"));
  Say('b', 'S', 20'001, "Error condition on socket for SYNC: Connection refused");
  EXPECT_THAT(Headline(), HasSubstr("no primary for 5.5 s"));
}

TEST_F(CutLogs, APauseDoesNotBeginBeforeItsProcess) {
  Declare(25'000);
  Elect(25'500);
  Pause('a', 30'050, 10'000);
  EXPECT_THAT(Told(), HasSubstr("a stood still"));
  Say('a', 'M', 30'000, "norn is starting");
  EXPECT_THAT(Told(), Not(HasSubstr("a stood still")));
}

TEST_F(CutLogs, APauseDuringWhichTheNodeWorkedWasAJumpOfItsClock) {
  Pause('c', 26'000, 4000);
  EXPECT_THAT(Told(), HasSubstr("stood still"));
  Declare(25'000);
  EXPECT_THAT(Told(), Not(HasSubstr("stood still")));
}

// ---- when a replica took over ----

TEST_F(CutLogs, AVoteDatesATakeoverOnlyForANodeThatRanThen) {
  Declare(25'000);
  Vote(25'500, 9);
  Follow('d', 25'600, 'b');
  EXPECT_FALSE(Last("cd").end_known);
  Say('d', 'S', 25'000, "FAIL message received about " + Id('a'));
  EXPECT_TRUE(Last("cd").end_known);
}

TEST_F(CutLogs, AVoteForANodeThatOthersFollowAlreadyIsNoElection) {
  Vote(25'500, 9);
  Read("cd");
  EXPECT_EQ(FindFailovers(incident_).size(), 1u);
  Follow('d', 25'400, 'b');
  Read("cd");
  EXPECT_THAT(FindFailovers(incident_), ::testing::IsEmpty());
}

TEST_F(CutLogs, ACandidateThatLoadsItsDataHasStartedAndNotWon) {
  Declare(25'000);
  Say('b', 'S', 25'500, "Starting a failover election for epoch 9.");
  Vote(25'500, 9);
  Say('b', 'M', 25'600, "Cluster state changed: ok");
  EXPECT_EQ(Last().outcome, Failover::Outcome::kProbably);
  Say('b', 'M', 25'600, "DB loaded from append only file: 0.001 seconds");
  EXPECT_EQ(Last().outcome, Failover::Outcome::kNotKnown);
}

TEST_F(CutLogs, EachTakeoverWithoutVotesIsAnotherOne) {
  for (const int ms : {25'000, 25'800})
    Say('b', 'M', ms, "Taking over the primary (user request).");
  Read("b");
  EXPECT_EQ(std::ranges::count(FindFailovers(incident_), Failover::Outcome::kTookOver,
                               &Failover::outcome),
            2);
}

// ---- which primary it replaced ----

TEST_F(CutLogs, APrimaryThatLogsAsAReplicaWasNotReplaced) {
  HandOver(25'000);
  EXPECT_FALSE(Last().guessed);
  Say('a', 'S', 24'500, "Cluster state changed: ok");
  EXPECT_TRUE(Last().guessed);
}

TEST_F(CutLogs, OthersMaySeeAChangeOfPrimaryWhoseLineIsMissing) {
  HandOver(25'000);
  Say('c', 'M', 20'000,
      "Node " + Id('b') + " () is now a replica of node " + Id('d') + " () in shard " + Id('e'));
  EXPECT_TRUE(Last().guessed);
}

TEST_F(CutLogs, WhereLinesAreMissingAWinnerMayHaveReplacedAnyFailedPrimary) {
  Declare(24'000, 'd');
  Declare(25'000);
  Elect(25'500);
  EXPECT_FALSE(Last().guessed);
  LeaveAGap();
  EXPECT_TRUE(Last().guessed);
}

TEST_F(CutLogs, AfterTwoNamesAtOnceAConnectionGivesNoAddress) {
  Follow('b', 20'002, 'e');
  Say('b', 'S', 20'004, "Connecting to MASTER 192.0.2.4:6379");
  Read("b");
  EXPECT_EQ(NodeOf("eeeeeeee").address, "192.0.2.4:6379");
  Follow('b', 20'000, 'd');
  Read("b");
  EXPECT_EQ(NodeOf("eeeeeeee").address, "");
}

// ---- whose log it is ----

TEST_F(CutLogs, AnEpochNamesAWinnerOnlyIfItWasElectedAndNoOtherLogWinsIt) {
  Vote(25'500, 9);
  Say('d', 'S', 25'502, "Failover election won, epoch 9");
  Read("cd");
  EXPECT_EQ(NodeOf("d").id, "");
  Say('d', 'S', 25'000, "FAIL message received about " + Id('a'));
  Read("cd");
  EXPECT_EQ(NodeOf("d").id, Id('b'));
  Say('e', 'S', 25'502, "Failover election won, epoch 9");
  Read("cde");
  EXPECT_EQ(NodeOf("d").id, "");
}

TEST_F(CutLogs, ACoincidenceNamesAWinnerOnlyAmongTwoNodes) {
  Say('d', 'S', 25'500, "Starting a failover election for epoch 9.");
  Say('d', 'S', 25'502, "Failover election won: I'm the new master.");
  Follow('e', 26'000, 'b');
  Read("de");
  EXPECT_EQ(NodeOf("d").id, Id('b'));
  Read("cde");
  EXPECT_EQ(NodeOf("d").id, "");
}

TEST_F(CutLogs, ALogThatIsNamedAfterAHostIsOfTheOnlyNodeThere) {
  const auto listed = [](char node, int port) {
    return fmt::format("{} 192.0.2.2:{}@16379 master - 0 0 1 connected\n", Id(node), port);
  };
  const LogFile log{"192.0.2.2.log", "7:M 21 Dec 2026 10:00:00.000 * Cluster state changed: ok\n"};
  EXPECT_EQ(IncidentFromLogs({log, {"nodes", listed('b', 6379)}}, nullptr).nodes[0].id, Id('b'));
  EXPECT_EQ(IncidentFromLogs({log, {"nodes", listed('b', 6379) + listed('c', 6380)}}, nullptr)
                .nodes[0]
                .id,
            "");
}

TEST_F(CutLogs, OfTwoCandidatesInOneEpochEitherMayHaveWrittenALog) {
  Say('d', 'S', 25'000, "Starting a failover election for epoch 9.");
  for (const char voter : {'a', 'c', 'e', 'f'}) {
    Say(voter, 'M', 25'040, "Failover auth granted to " + Id('7') + " for epoch 9");
  }
  Read("acdef");
  EXPECT_EQ(NodeOf("d").id, Id('7'));
  Say('b', 'M', 25'001, "Failover auth granted to " + Id('8') + " for epoch 9");
  Read("abcdef");
  EXPECT_EQ(NodeOf("d").id, "");
}

TEST_F(CutLogs, VotesMayAnswerTheEarlierOfTwoRequestsInOneEpoch) {
  Say('d', 'S', 25'000, "Starting a failover election for epoch 9.");
  Say('c', 'M', 25'040, "Failover auth granted to " + Id('7') + " for epoch 9");
  Say('e', 'S', 24'900, "Starting a failover election for epoch 9.");
  Read("cd");
  EXPECT_EQ(NodeOf("d").id, Id('7'));
  Read("cde");
  EXPECT_EQ(NodeOf("d").id, "");
}

// ---- victories ----

TEST_F(CutLogs, ACandidateThatIsResetHasNotTakenOver) {
  Lose(20'000);
  Declare(25'000);
  Say('b', 'S', 25'500, "Starting a failover election for epoch 9.");
  Vote(25'500, 9);
  Say('b', 'M', 25'550, "Cluster state changed: ok");
  EXPECT_EQ(Last().outcome, Failover::Outcome::kProbably);
  Say('b', 'S', 25'540, "Cluster reset (user request from 'id=4').");
  EXPECT_EQ(Last().outcome, Failover::Outcome::kNotKnown);
  EXPECT_THAT(Told(), HasSubstr("b was reset, and left the cluster"));
}

TEST_F(CutLogs, APauseThatIsLoggedJustAfterTheVictoryIsNoSecondHandover) {
  HandOver(20'000);
  Say('a', 'M', 20'050, "Manual failover requested by replica " + Id('b') + ".");
  Say('b', 'M', 30'000, "Cluster state changed: ok");
  EXPECT_EQ(Last().outcome, Failover::Outcome::kTookOver);
  Say('a', 'M', 23'000, "Manual failover requested by replica " + Id('b') + ".");
  EXPECT_EQ(Last().outcome, Failover::Outcome::kTookOver);
}

// ---- refusals ----

TEST_F(CutLogs, RefusalsBetweenAnswersAreToldOnce) {
  for (int ms = 20'000; ms < 30'000; ms += 1000) {
    Retry(ms);
    Say('b', 'S', ms, "Primary replied to PING, replication can continue...");
    Say('b', 'S', ms, "Handshake with the primary failed: Unable to AUTH to PRIMARY: -WRONGPASS");
  }
  EXPECT_THAT(Told(), HasSubstr("a refused to let b follow: -WRONGPASS (10 times"));
}

}  // namespace
}  // namespace norn::scenarios
