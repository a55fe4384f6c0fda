// What is concluded from a few lines, and what no longer is when one of them is missing or added.

#include "scenarios/tools/explain/failovers.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <iterator>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "scenarios/tools/explain/few_lines_testing.h"
#include "scenarios/tools/explain/log_incident.h"
#include "scenarios/tools/explain/rules.h"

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

TEST_F(FewLines, ASuspicionMayHaveEndedWithoutALine) {
  const std::string suspicion = "NODE " + Id('a') + " possibly failing.";
  Say('c', 'M', 10'000, suspicion);
  Declare(25'000);
  Elect(25'500);
  EXPECT_THAT(Headline(), ::testing::HasSubstr("no primary for at least 15.5 s"));
  Say('c', 'M', 15'000, "oO0OoO0OoO0Oo Valkey is starting oO0OoO0OoO0Oo");
  EXPECT_THAT(Headline(), ::testing::HasSubstr("no primary for at least 0.5 s"));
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
  EXPECT_THAT(AnswersOf(incident_, RoleBook(incident_), first),
              ::testing::ElementsAre("Why did b not take over?",
                                     ::testing::HasSubstr("It asked for votes at"),
                                     "- a came back first."));
  EXPECT_EQ(std::ranges::count(first.causes, "asked-too-early", &Evidence::rule), 0);
}

TEST_F(FewLines, EvidenceNamesItsRuleAndItsLine) {
  Lose(20'000);
  Declare(25'000);
  Elect(25'500);
  const Failover all = Last();
  const auto sign = std::ranges::find(all.evidence, "replica-loses-it", &Evidence::rule);
  ASSERT_NE(sign, all.evidence.end());
  EXPECT_EQ(sign->line->line, "Connection with master lost.");
  EXPECT_EQ(all.from_ns(), sign->at_ns);
  RuleUse use{.left_out = "replica-loses-it"};
  EXPECT_EQ(FindFailovers(incident_, &use).back().from_ns(), all.declared_ns);
  EXPECT_FALSE(use.held.contains(use.left_out));
}

TEST(Rules, HaveDifferentNames) {
  std::set<std::string_view> names;
  for (const inference::Rule& rule : inference::AllRules())
    EXPECT_TRUE(names.insert(rule.name).second) << rule.name;
}

TEST_F(FewLines, AVoterIsNamedOnceByItsLastAnswer) {
  Declare(25'000);
  Say('b', 'S', 25'400, "Starting a failover election for epoch 9.");
  Say('b', 'S', 25'401,
      "Ballot 9 denied by " + Id('c') + ": the primary's lease still holds; it promised 8");
  EXPECT_THAT(Told(), ::testing::HasSubstr("epoch 9: c denied it [lease held].\n"));
  Vote(25'500, 9);
  EXPECT_THAT(Told(), ::testing::HasSubstr("epoch 9: c voted for it.\n"));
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
