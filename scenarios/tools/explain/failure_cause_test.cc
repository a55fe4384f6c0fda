// Why a primary was gone, and lines of real servers that look like a restart, a takeover or an outage and are none.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "net/status/model/failover_history.h"
#include "scenarios/tools/explain/few_lines_testing.h"

namespace norn::scenarios {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;

class FailedOver : public FewLines {
 protected:
  FailedOver() {
    Declare(25'000);
    Elect(25'500);
  }
  std::vector<std::string> Causes() {
    std::vector<std::string> texts;
    for (const Evidence& cause : Last().causes) texts.push_back(cause.text);
    return texts;
  }
};

TEST_F(FailedOver, NoCauseIsNamedWithoutALine) { EXPECT_THAT(Causes(), IsEmpty()); }

TEST_F(FailedOver, AShutdownIsNamedWithTheTroubleBeforeIt) {
  Say('a', 'M', 15'000, "Background saving error");
  Say('a', 'M', 20'000, "Valkey is now ready to exit, bye bye...");
  EXPECT_THAT(Causes(), ElementsAre("At 10:00:15.000 a could not write to its disk.",
                                    HasSubstr("At 10:00:20.000 a shut down.")));
}

TEST_F(FailedOver, TheEndOfAnEarlierLifeIsNoCause) {
  Say('a', 'M', 5000, "Valkey is now ready to exit, bye bye...");
  Say('a', 'M', 6000, "oO0OoO0OoO0Oo Valkey is starting oO0OoO0OoO0Oo");
  Say('a', 'M', 9000, "Cluster state changed: ok");
  EXPECT_THAT(Causes(), IsEmpty());
}

TEST_F(FailedOver, ARefusedConnectionHintsAtAKill) {
  Lose(20'000);
  Say('b', 'S', 20'500, "Error condition on socket for SYNC: Connection refused");
  EXPECT_THAT(Causes(), ElementsAre(HasSubstr("The process of a had most likely ended")));
}

TEST_F(FailedOver, WithoutThePrimarysLogACrashMayHaveBegunEarlier) {
  Lose(20'000);
  Say('b', 'S', 20'500, "Error condition on socket for SYNC: Connection refused");
  EXPECT_THAT(Told("bc"), HasSubstr("This counts from the lost connection."));
  EXPECT_THAT(Told(), Not(HasSubstr("This counts from the lost connection.")));
}

TEST_F(FailedOver, ACrashReportWithoutATimeDoesNotDateTheOutage) {
  Say('a', 'M', 2000, "Cluster state changed: ok");
  logs_['a'].emplace(20'000, "=== NORN CRASH REPORT: process 7 crashed by signal: 11 (SIGSEGV)\n");
  EXPECT_THAT(Headline(), HasSubstr("no primary for at least 0.5 s"));
  EXPECT_THAT(Causes(), ElementsAre("a crashed (the line has no time), signal 11 (SIGSEGV)."));
}

TEST_F(FailedOver, APauseBeganBeforeItsLine) {
  Say('a', 'M', 30'000, "This node stood still for 10000 milliseconds: it was paused");
  EXPECT_THAT(Headline(), HasSubstr("no primary for 5.5 s"));
  EXPECT_THAT(Causes(), ElementsAre(HasSubstr("At 10:00:20.000 a stood still for 10.0 s")));
}

TEST_F(FewLines, AVerdictSaysWhenThePrimaryWasLastHeard) {
  Say('c', 'M', 25'000,
      "Marking node " + Id('a') +
          " as failing (quorum reached). Last heard 2000 milliseconds ago.");
  Elect(25'500);
  EXPECT_THAT(Told(), HasSubstr("10:00:23.000  a failed, and b took over: its slots had no primary "
                                "for 2.5 s, counted from its last message."));
  EXPECT_THAT(Told(), HasSubstr("It took 2.0 s until the verdict"));
}

// Returns the line in which a node gives the status's account of the failover from a to b.
std::string AccountOf(net::status::FailoverCause cause, int64_t duration_ms,
                      net::status::OutageBegin::Basis basis) {
  return net::status::FailoverLogLine({.duration_ms = duration_ms,
                                       .cause = cause,
                                       .epoch = 9,
                                       .from = *cluster::NodeId::Parse(std::string(40, 'a')),
                                       .to = *cluster::NodeId::Parse(std::string(40, 'b')),
                                       .counted_from = basis});
}

TEST_F(FewLines, TheOutageIsThatOfTheStatus) {
  using enum net::status::FailoverCause;
  using enum net::status::OutageBegin::Basis;
  Declare(25'000);
  Elect(25'500);
  EXPECT_THAT(Told(), HasSubstr("It took an unknown time until the verdict"));
  Say('c', 'M', 25'500, AccountOf(kSilent, 2900, kLastHeard));
  Say('b', 'M', 25'500, AccountOf(kSilent, 2600, kLastHeard));
  EXPECT_THAT(Headline(), HasSubstr("no primary for 2.6 s, counted from its last message."));
  // The primary's own log knows better.
  Say('a', 'M', 30'000, "This node stood still for 6700 milliseconds: it was paused");
  EXPECT_THAT(Headline(), HasSubstr("no primary for 2.2 s."));
  EXPECT_THAT(Told(), HasSubstr("--status gives 2.6 s for this outage, from what b alone saw"));
}

TEST_F(FewLines, APrimaryThatWasKilledWhileItWasSilentWasDownSinceItsSilence) {
  Lose(24'000);
  Say('b', 'S', 24'100, "Error condition on socket for SYNC: Connection refused");
  Declare(25'000);
  Elect(25'500);
  Say('b', 'M', 25'500,
      AccountOf(net::status::FailoverCause::kProcessEnded, 9000,
                net::status::OutageBegin::Basis::kLastHeard));
  EXPECT_THAT(Headline(), HasSubstr("no primary for 9.0 s"));
}

TEST_F(FewLines, ATakeoverWithoutAVerdictHasTheCauseOfTheStatus) {
  Elect(25'500);
  Say('b', 'M', 25'500,
      AccountOf(net::status::FailoverCause::kDiskStalled, 400,
                net::status::OutageBegin::Basis::kFirstSign));
  EXPECT_THAT(Headline(), HasSubstr("in 0.4 s, counted from the first sign: its disk stalled."));
}

TEST_F(FewLines, ALogThatBeginsAfterTheFailureDoesNotShowAKill) {
  Lose(20'000);
  Say('b', 'S', 20'100, "Error condition on socket for SYNC: Connection refused");
  Declare(25'000);
  Elect(25'500);
  EXPECT_THAT(Told(), HasSubstr("look for a kill"));
  logs_['a'].clear();
  Say('a', 'M', 40'000, "Node configuration loaded, I'm " + Id('a'));
  EXPECT_THAT(Told(), Not(HasSubstr("look for a kill")));
  EXPECT_THAT(Told(), HasSubstr("The log of a begins only at 10:00:40.000."));
}

TEST_F(FewLines, APrimaryThatBecomesAWitnessWasAPrimaryBefore) {
  Declare(25'000);
  Elect(25'500);
  Say('a', 'S', 30'000,
      "Configuration change detected. Reconfiguring myself as a replica of " + Id('b'));
  Say('a', 'M', 50'000, "This node is a witness: it only votes.");
  Read("abc");
  const RoleBook roles(incident_);
  EXPECT_EQ(roles.RoleOf(0, incident_.begin_ns), RoleBook::Role::kPrimary);
  EXPECT_EQ(roles.RoleOf(0, incident_.end_ns), RoleBook::Role::kWithoutData);
}

TEST_F(FewLines, ATimeInWhichAllNodesWereDownIsTold) {
  for (const char node : {'a', 'b', 'c'}) {
    const char role = node == 'b' ? 'S' : 'M';
    Say(node, role, 1000, "Cluster state changed: ok");
    Say(node, role, 10'000, "norn is now ready to exit, bye bye...");
    Say(node, role, 20'000, "norn is starting: version=0.8.0");
    // The replica does not miss its primary yet.
    Say(node, role, node == 'b' ? 20'100 : 22'000, "Cluster state changed: ok");
  }
  EXPECT_THAT(Told(),
              HasSubstr("No node of these logs served from 10:00:10.000 on, for about 12.0 s"));
  EXPECT_THAT(Told("b"), Not(HasSubstr("No node of these logs served")));
}

TEST_F(FewLines, ASentinelThatIsGivenAnotherAddressNoLongerMissesTheOldOne) {
  Say('s', 'X', 0, "+monitor master shop 192.0.2.9 6379 quorum 2");
  Say('s', 'X', 1000, "+sdown master shop 192.0.2.9 6379");
  Say('s', 'X', 2000, "-monitor master shop 192.0.2.9 6379");
  Say('s', 'X', 2000, "+monitor master shop 192.0.2.1 6379 quorum 2");
  EXPECT_THAT(Told("s"), testing::StartsWith("NOT KNOWN: shop: no line shows an answer"));
  Say('s', 'X', 3000, "+slave slave 192.0.2.2:6379 192.0.2.2 6379 @ shop 192.0.2.1 6379");
  EXPECT_THAT(Told("s"), testing::StartsWith("SERVED: shop: its primary is 192.0.2.1:6379"));
  Say('s', 'X', 9000, "+sdown master shop 192.0.2.1 6379");
  EXPECT_THAT(Told("s"), testing::StartsWith("DOWN: shop: 192.0.2.1:6379 did not answer"));
}

TEST_F(FewLines, ANodeThatStoodStillItselfDoesNotKnowHowLongThePrimaryWasSilent) {
  Say('c', 'M', 24'000, "This node stood still for 9000 milliseconds: it was paused");
  Say('c', 'M', 25'000,
      "Marking node " + Id('a') +
          " as failing (quorum reached). Last heard 2000 milliseconds ago.");
  Elect(25'500);
  EXPECT_THAT(Told(), Not(HasSubstr("last heard")));
}

TEST_F(FewLines, AReplicaThatMayNotTakeOverIsGivenTheCommand) {
  Say('b', 'S', 0, "Running mode=cluster, port=7002.");
  Declare(25'000);
  Say('b', 'S', 26'100, "Currently unable to failover: cluster-replica-no-failover is yes.");
  EXPECT_THAT(
      Told(),
      HasSubstr("\n         redis-cli -p 7002 CONFIG SET cluster-replica-no-failover no\n"));
}

TEST_F(FailedOver, AnOvertakenClaimOfTheOldPrimaryIsNoTakeover) {
  Say('c', 'M', 40'000,
      "Node " + Id('a') + " () is now a replica of node " + Id('b') + " () in shard 0");
  Say('c', 'M', 40'008, "Reconfiguring node " + Id('a') + " () as primary for shard 0");
  EXPECT_THAT(Headline("bc"), HasSubstr("b took over"));
}

TEST_F(FewLines, AWarningLongBeforeTheStartLineIsOfTheSameProcess) {
  logs_['c'].clear();
  Say('c', 'M', 1000, "WARNING Memory overcommit must be enabled!", '#');
  Say('c', 'M', 1300, "oO0OoO0OoO0Oo Valkey is starting oO0OoO0OoO0Oo");
  Say('c', 'M', 4000, "Cluster state changed: ok");
  EXPECT_THAT(Told("c"), Not(HasSubstr("restarted")));
}

TEST_F(FewLines, ALogThatBeginsWithinAStartShowsNoRestart) {
  logs_['c'].clear();
  Say('c', 'M', 1000, "Configuration loaded");
  Say('c', 'M', 1050, "No cluster configuration found, I'm " + Id('c'));
  Say('c', 'M', 4000, "Cluster state changed: ok");
  EXPECT_THAT(Told("c"), Not(HasSubstr("restarted")));
}

TEST_F(FewLines, AReplicaThatBecomesAPrimaryMayHaveBeenReset) {
  Say('c', 'M', 1000,
      "Node " + Id('b') + " () is now a replica of node " + Id('a') + " () in shard 0");
  Say('c', 'M', 26'000, "Reconfiguring node " + Id('b') + " () as primary for shard 0");
  EXPECT_EQ(Last("c").outcome, Failover::Outcome::kProbably);
  Say('a', 'M', 30'000, "Background saving started by pid 9");
  EXPECT_THAT(Told("ac"), HasSubstr("do not show a primary that failed or was replaced"));
  Vote(25'990, 9);
  EXPECT_EQ(Last("c").outcome, Failover::Outcome::kProbably);
}

TEST_F(FewLines, ALateVerdictDoesNotGiveALogTheIdOfAnotherNode) {
  logs_['b'].clear();
  Say('c', 'M', 20'000, "FAIL message received from " + Id('d') + " about " + Id('a'));
  Say('b', 'S', 28'000, "Marking node " + Id('a') + " as failing (quorum reached).");
  Read("bc");
  EXPECT_EQ(incident_.nodes[0].id, "");
}

TEST_F(FewLines, AReplicaWithAnOutdatedVerdictShowsNoOutage) {
  Say('b', 'S', 26'000, "Currently unable to failover: Waiting for votes");
  Say('b', 'S', 28'000, "Clear FAIL state for node " + Id('a') + ": " + kWithSlots);
  EXPECT_THAT(Told(), Not(HasSubstr("no primary since")));
}

TEST_F(FewLines, APrimaryWhoseSlotsWereMovedWasNotReplaced) {
  for (const char node : {'a', 'c'}) Say(node, 'M', 2000, "Cluster state changed: ok");
  Say('a', 'M', 20'000,
      "Configuration change detected. Reconfiguring myself as a replica of " + Id('c'));
  Say('c', 'M', 20'100, "Replica 192.0.2.1:6379 asks for synchronization");
  EXPECT_THAT(Told("ac"), HasSubstr("do not show a primary that failed or was replaced"));
  EXPECT_THAT(Headline("a"), HasSubstr("such as a move of all its slots"));
}

TEST_F(FewLines, ALaterOutageDoesNotShowThatANodeHadSlots) {
  Say('d', 'M', 0, "Node configuration loaded, I'm " + Id('d'));
  Declare(10'000, 'd');
  SeeAgain(11'000, 'd', "is reachable again.");
  Say('d', 'M', 40'000, "Background saving started by pid 9");
  Say('c', 'M', 15'000, "Cluster state changed: fail");
  Say('c', 'M', 16'000, "Cluster state changed: ok");
  EXPECT_EQ(Last("cd").outcome, Failover::Outcome::kNotKnown);
}

TEST_F(FewLines, AnEarlierHandoverDoesNotNameThePrimaryOfATakeover) {
  Say('a', 'M', 10'000, "Manual failover requested by replica " + Id('b') + ".");
  Say('b', 'S', 20'000, "Taking over the master (user request).");
  EXPECT_TRUE(Last().guessed);
}

TEST_F(FewLines, NornLoadsBeforeItNamesItself) {
  Say('c', 'M', 10'000, "norn is now ready to exit, bye bye...");
  Say('c', 'M', 13'000, "norn is starting: version=0.3.0");
  Say('c', 'M', 40'000, "DB loaded from append only file: 27.000 seconds, 8000000 keys");
  Say('c', 'M', 40'050, "Node configuration loaded, I'm " + Id('c'));
  Say('c', 'M', 42'000, "Cluster state changed: ok");
  EXPECT_THAT(Told("c"), HasSubstr("c restarted 3.0 s after it had shut down"));
  EXPECT_THAT(Told("c"), Not(HasSubstr("DATA LOST")));
}

TEST_F(FewLines, APrimaryThatHearsOfItsSuccessorAfterALongLoadDidNotGoOn) {
  Say('c', 'M', 13'000, "oO0OoO0OoO0Oo Valkey is starting oO0OoO0OoO0Oo");
  Say('c', 'M', 40'000, "Cluster state changed: ok");
  Say('c', 'S', 40'060, "Connecting to PRIMARY 192.0.2.9:6379");
  EXPECT_THAT(Told("c"), Not(HasSubstr("went on as a primary")));
}

TEST_F(FewLines, WarningsAloneDoNotTellHowItEnded) {
  logs_['b'].clear();
  Say('b', 'S', 20'000, "Error condition on socket for SYNC: Connection refused", '#');
  Say('b', 'S', 23'000, "Cluster state changed: fail", '#');
  EXPECT_THAT(Told("b"), HasSubstr("warnings alone do not show its end"));
  EXPECT_THAT(Told("b"), HasSubstr("Whether it took over is not known"));
  Say('b', 'S', 23'500, "Background saving started by pid 9");
  EXPECT_THAT(Told("b"), HasSubstr("DOWN: The cluster is down for b"));
  EXPECT_THAT(Told("b"), HasSubstr("logs no takeover"));
}

TEST_F(FewLines, ARequestThatReachesAPausedPrimaryLateIsNoSecondOne) {
  Say('b', 'S', 20'000, "Manual failover user request accepted.");
  Say('b', 'S', 25'000, "Manual failover timed out.");
  Say('a', 'M', 27'000, "Manual failover requested by replica " + Id('b') + ".");
  EXPECT_THAT(Headline(), HasSubstr("and did not by 10:00:25.000"));
}

TEST_F(FewLines, AReplicaThatWaitedForVotesHasAsked) {
  Declare(25'000);
  Say('b', 'S', 26'000,
      "Currently unable to failover: Waiting for votes, but majority still not reached.");
  Say('b', 'S', 30'000, "Background saving started by pid 9");
  EXPECT_THAT(Told(), HasSubstr("No majority of the voters voted [no majority]"));
  EXPECT_THAT(Told(), Not(HasSubstr("did not ask for votes")));
}

}  // namespace
}  // namespace norn::scenarios
