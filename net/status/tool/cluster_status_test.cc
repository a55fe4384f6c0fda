#include "net/status/tool/cluster_status.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <algorithm>
#include <deque>
#include <string>
#include <string_view>
#include <utility>
#include <vector>
#include "net/status/tool/standbys.h"
#include "net/status/tool/status_page.h"
#include "net/status/tool/status_text.h"

namespace norn::net::status {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::Not;

// Shards of a primary with two votes and a replica with one. Node 2i leads shard i. Each has its own host.
class StatusOfReports : public ::testing::Test {
 protected:
  void Create(size_t shards) {
    layout_.electorate = {
        .norn_rules = true, .size = static_cast<uint32_t>(3 * shards), .table = 1};
    for (size_t i = 0; i < 2 * shards; ++i) {
      LayoutNode node{.line = {.id = Id(i), .tcp_port = 6379, .connected = true},
                      .host = fmt::format("10.0.0.{}", i),
                      .votes = i % 2 == 0 ? 2 : 1};
      node.line.availability_zone = std::string(1, "abc"[i % 3]);
      const auto slot = [shards](size_t shard, size_t less) {
        return SlotId{static_cast<uint16_t>(shard * kSlotCount / shards - less)};
      };
      if (i % 2 == 0) node.line.slots.SetRange({slot(i / 2, 0), slot(i / 2 + 1, 1)});
      if (i % 2 == 1) node.line.replica_of = Id(i - 1);
      layout_.nodes.push_back(node);
    }
  }

  static cluster::NodeId Id(size_t node) {
    return *cluster::NodeId::Parse(fmt::format("{:040}", node + 1));
  }

  // The first three list all nodes.
  std::deque<NodeReport> Reports() const {
    std::deque<NodeReport> reports;
    for (const LayoutNode& node : layout_.nodes) {
      const bool lists_all = reports.size() < 3;
      reports.push_back({.at = {ClientAddress(node, false), node.line.id},
                         .outcome = NodeReport::Outcome::kAnswered,
                         .fields = {{"cluster_state", "ok"}},
                         .view = lists_all ? layout_ : Layout(),
                         .lists_all = lists_all,
                         .has_votes = true});
    }
    return reports;
  }

  static ClusterStatus Of(const std::deque<NodeReport>& reports) {
    return StatusOf({reports[0].at.address}, reports, WallTime{0});
  }

  // Adds lines of INFO to a report.
  static void Say(NodeReport& report, const std::string& info) {
    for (const auto& [name, value] : ParseInfoFields(info)) report.fields[name] = value;
  }

  static std::vector<std::string_view> Codes(const std::deque<NodeReport>& reports) {
    std::vector<std::string_view> codes;
    for (const Problem& problem : Of(reports).problems) codes.push_back(problem.code);
    return codes;
  }

  // Both nodes of one shard claim its slots. The first has epoch 0.
  std::deque<NodeReport> Rivals(uint64_t second_epoch) {
    Create(1);
    std::deque<NodeReport> reports = Reports();
    std::vector<LayoutNode>& second = reports[1].view.nodes;
    std::swap(second[0].line.slots, second[1].line.slots);
    second[0].line.replica_of = Id(1);
    second[1].line.replica_of = {};
    second[1].line.config_epoch = second_epoch;
    for (const size_t i : {0, 1}) {
      reports[i].view.nodes[i].line.flags |= cluster::node_flag::kMyself;
      Say(reports[i], "role:master\r\n");
    }
    return reports;
  }

  // The primary of the last of three shards is silent.
  std::deque<NodeReport> WithoutLastPrimary() {
    Create(3);
    layout_.nodes[4].up = false;
    std::deque<NodeReport> reports = Reports();
    reports[4].outcome = NodeReport::Outcome::kSilent;
    return reports;
  }

  Layout layout_;
};

TEST_F(StatusOfReports, AReleaseThatTheBusRefusesIsNamed) {
  Create(3);
  std::deque<NodeReport> reports = Reports();
  for (NodeReport& report : reports) Say(report, "norn_version:0.6.0\r\n");
  Say(reports[1], "norn_version:0.7.0\r\n");
  EXPECT_THAT(Codes(reports), ElementsAre());
  for (const std::string version : {"0.8.0", "0.10.1", "1.0.0"}) {
    reports[3].fields["norn_version"] = version;
    EXPECT_THAT(Codes(reports), ElementsAre("old-release")) << version;
    EXPECT_THAT(StatusText(Of(reports)), Not(HasSubstr("It survives")));
  }
}

TEST_F(StatusOfReports, AHostWithAWholeShardHasItsOnlyCopy) {
  Create(3);
  EXPECT_THAT(StatusText(Of(Reports())), HasSubstr("any one zone, or of any one node"));
  layout_.nodes[3].host = layout_.nodes[2].host;
  EXPECT_THAT(StatusText(Of(Reports())),
              HasSubstr("Losing host 10.0.0.2 would lose the only copy of shard 2."));
}

TEST_F(StatusOfReports, NoTakeoverIsAdvisedWhileTheLostNodesAnswer) {
  Create(1);
  layout_.nodes[0].up = false;
  std::deque<NodeReport> reports = Reports();
  reports[0].fields["cluster_state"] = "fail";
  EXPECT_EQ(Of(reports).problems.at(0).code, "no-majority");
  EXPECT_THAT(StatusText(Of(reports)), Not(HasSubstr("TAKEOVER")));
  reports[0].outcome = NodeReport::Outcome::kSilent;
  EXPECT_THAT(StatusText(Of(reports)), HasSubstr("-h 10.0.0.1 -p 6379 CLUSTER FAILOVER TAKEOVER"));
}

TEST_F(StatusOfReports, AShardThatServesAfterATakeoverStillNeedsForget) {
  Create(1);
  layout_.nodes[1].up = false;
  layout_.nodes[1].votes = 2;
  layout_.nodes[0].votes = 1;
  std::deque<NodeReport> reports = Reports();
  reports[1].outcome = NodeReport::Outcome::kSilent;
  EXPECT_THAT(Of(reports).problems.at(0).steps.at(1).commands.at(0), HasSubstr("CLUSTER FORGET"));
  EXPECT_THAT(StatusJson(Of(reports)), HasSubstr(R"("commands":[],"can_lose":null,"steps":[{)"));
  EXPECT_THAT(StatusJson(Of(reports)), Not(HasSubstr(R"(done; done"],"can_lose")")));
}

TEST_F(StatusOfReports, AForgottenNodeShowsTheSurvivorsViewAndHowToRejoin) {
  Create(1);
  layout_.nodes[1].line.bus_port = 16379;
  std::deque<NodeReport> reports = Reports();
  reports[0].view.nodes.pop_back();
  reports[1].view.nodes[1].line.flags |= cluster::node_flag::kMyself;
  reports[1].fields["cluster_recovery_wait"] = "forgotten";
  std::swap(reports[0], reports[1]);
  const ClusterStatus status = Of(reports);
  EXPECT_EQ(status.nodes.size(), 1U);
  EXPECT_EQ(status.problems.at(0).code, "forgotten");
  EXPECT_THAT(status.problems.at(0).steps.back().commands,
              ElementsAre("redis-cli -h 10.0.0.0 -p 6379 CLUSTER MEET 10.0.0.1 6379 16379"));
}

TEST_F(StatusOfReports, AWipedPrimaryNeedsItsOldDirectory) {
  Create(3);
  layout_.nodes[4].up = false;
  layout_.nodes[4].line.flags |= cluster::node_flag::kNoAddress;
  std::deque<NodeReport> reports = Reports();
  reports[4].outcome = NodeReport::Outcome::kSilent;
  reports[5].fields["cluster_recovery_wait"] = "primary";
  EXPECT_THAT(Of(reports).problems.at(0).steps.at(0).text, HasSubstr("on its old directory"));
  EXPECT_EQ(Of(reports).nodes.at(4).state, NodeState::kReplaced);
}

TEST_F(StatusOfReports, ANodeThatKnowsNoOtherIsNotToldToTakeAllSlots) {
  Create(1);
  layout_.nodes.pop_back();
  layout_.nodes[0].line.slots = {};
  const Problem problem = Of(Reports()).problems.at(0);
  EXPECT_THAT(problem.steps.back().text, HasSubstr("CLUSTER MEET"));
  EXPECT_TRUE(problem.steps.back().commands.empty());
}

TEST_F(StatusOfReports, TheNodeWithTheOlderViewDisagrees) {
  Create(3);
  const Layout older = layout_;
  layout_.nodes[0].line.slots.Clear(SlotId{7});
  layout_.nodes[2].line.slots.Set(SlotId{7});
  layout_.nodes[2].line.config_epoch = 1;
  std::deque<NodeReport> reports = Reports();
  reports[0].view = older;
  EXPECT_EQ(Of(reports).verdict, Verdict::kDegraded);
  EXPECT_EQ(Of(reports).problems.at(0).text, "Other owners of slots are seen by 10.0.0.0:6379.");
}

TEST_F(StatusOfReports, BehindALoadBalancerTheEndpointsViewCounts) {
  Create(3);
  std::deque<NodeReport> reports = Reports();
  NodeReport endpoint = reports[0];
  endpoint.at.address = "balancer:6379";
  endpoint.is_endpoint = true;
  for (NodeReport& report : reports) report = {.at = report.at};
  reports.push_front(endpoint);
  EXPECT_EQ(Of(reports).verdict, Verdict::kHealthy);
  reports[0].view.nodes[4].up = false;
  EXPECT_EQ(Of(reports).serves, std::vector({true, true, false}));
}

TEST_F(StatusOfReports, TwoPrimariesComeBeforeEveryOtherProblem) {
  std::deque<NodeReport> reports = Rivals(2);
  reports[1].failovers = {{.from = Id(0), .to = Id(1)}};
  for (NodeReport& report : reports) Say(report, "aof_last_write_status:err\r\n");
  const ClusterStatus status = Of(reports);
  EXPECT_EQ(
      Summary(status),
      "Two primaries take writes for the same slots (0-16383): 10.0.0.1:6379 and 10.0.0.0:6379.");
  EXPECT_EQ(status.verdict, Verdict::kDown);
  EXPECT_THAT(status.problems.at(0).steps.at(0).commands,
              ElementsAre("redis-cli -h 10.0.0.0 -p 6379 CLIENT PAUSE 3600000 WRITE",
                          "redis-cli -h 10.0.0.1 -p 6379 CLIENT PAUSE 3600000 WRITE"));
  for (const NodeRow& row : NodeRows(status)) EXPECT_EQ(row.role, "primary");
  EXPECT_TRUE(status.failovers.empty());
  Say(reports[0], "cluster_lease_milliseconds:0\r\n");
  EXPECT_THAT(StatusText(Of(reports)), Not(HasSubstr("Two primaries")));
}

TEST_F(StatusOfReports, InValkeyARestartComesAfterABackupAndAPromotion) {
  Create(3);
  layout_.electorate.norn_rules = false;
  layout_.nodes[4].up = false;
  layout_.nodes[5].eligible = false;
  std::deque<NodeReport> reports = Reports();
  reports[4].outcome = NodeReport::Outcome::kSilent;
  const std::vector<Step> steps = Of(reports).problems.at(0).steps;
  ASSERT_EQ(steps.size(), 3U);
  EXPECT_THAT(steps[0].commands, ElementsAre(HasSubstr("10.0.0.5 -p 6379 BGSAVE")));
  EXPECT_THAT(steps[1].commands, ElementsAre(HasSubstr("FORCE")));
  EXPECT_THAT(steps[2].risk, HasSubstr("empties its replicas"));
}

TEST_F(StatusOfReports, TwoPrimariesWithEqualEpochsAreBothSaved) {
  std::deque<NodeReport> reports = Rivals(0);
  const std::vector<Step> steps = Of(reports).problems.at(0).steps;
  EXPECT_EQ(steps.at(0).commands.size(), 2U);
  EXPECT_THAT(steps.at(1).commands, ElementsAre(HasSubstr("10.0.0.1 -p 6379 BGSAVE"),
                                                HasSubstr("10.0.0.0 -p 6379 BGSAVE")));
  EXPECT_THAT(steps.at(2).risk, ::testing::EndsWith("one of the two has"));
  EXPECT_THAT(steps.at(2).text, HasSubstr("when the status no longer reports this"));
  Say(reports[1], "cluster_lease_milliseconds:0\r\n");
  EXPECT_EQ(Codes(reports).at(0), "two-primaries");
}

TEST_F(StatusOfReports, TheJsonCommandsSaveBothPrimariesBeforeTheyMeet) {
  EXPECT_THAT(StatusJson(Of(Rivals(2))),
              ::testing::ContainsRegex(R"(WRITE","[^"]*BGSAVE","[^"]*BGSAVE","[^"]*MEET)"));
}

TEST_F(StatusOfReports, InValkeyAReplicaThatIsDownIsCopiedBeforeARestart) {
  std::deque<NodeReport> reports = WithoutLastPrimary();
  reports[5].outcome = NodeReport::Outcome::kSilent;
  for (const size_t i : {0, 1, 2}) {
    reports[i].view.electorate.norn_rules = false;
    reports[i].view.nodes[5].up = false;
  }
  const std::vector<Step> steps = Of(reports).problems.at(0).steps;
  EXPECT_EQ(steps.at(0).text, "Copy the data directory of 10.0.0.5:6379.");
  EXPECT_TRUE(steps.at(0).commands.empty());
  EXPECT_THAT(steps.at(1).risk, HasSubstr("empties its replicas"));
}

TEST_F(StatusOfReports, ARestartOfAnOlderNornNamesItsRisk) {
  std::deque<NodeReport> reports = WithoutLastPrimary();
  EXPECT_THAT(StatusText(Of(reports)), Not(HasSubstr("BGSAVE")));
  for (NodeReport& report : reports) report.has_votes = false;
  ASSERT_TRUE(Of(reports).layout.electorate.norn_rules);
  EXPECT_THAT(Of(reports).problems.at(0).steps.back().risk, HasSubstr("empties its replicas"));
}

TEST_F(StatusOfReports, WaitingForASilentMemberNamesWhatItCosts) {
  std::deque<NodeReport> reports = WithoutLastPrimary();
  Say(reports[5], "cluster_recovery_wait:silent-member\r\n");
  EXPECT_THAT(Of(reports).problems.at(0).steps.at(0).text, HasSubstr("without its data"));
}

TEST_F(StatusOfReports, AnEmptyReplicaOutsideAClusterMayHaveASiblingWithTheKeys) {
  std::deque<NodeReport> reports = {
      {.at = {"10.0.0.1:6379"}, .outcome = NodeReport::Outcome::kAnswered},
      {.at = {"10.0.0.0:6379"}}};
  Say(reports[0],
      "cluster_enabled:0\r\nrole:slave\r\nmaster_host:10.0.0.0\r\nmaster_port:6379\r\n");
  const std::vector<Step> steps = Of(reports).problems.at(0).steps;
  EXPECT_THAT(steps.at(0).text, HasSubstr("Ask every other replica"));
  EXPECT_THAT(steps.at(1).risk, HasSubstr("empties its replicas"));
}

TEST_F(StatusOfReports, ALogThatIsNotSyncedDuringARewriteCanLoseWrites) {
  Create(1);
  std::deque<NodeReport> reports = Reports();
  Say(reports[0], "aof_enabled:1\r\n");
  reports[0].settings = {{"appendfsync", "always"}, {"no-appendfsync-on-rewrite", "yes"}};
  EXPECT_THAT(ExposureLines(Of(reports)).at(0), HasSubstr("no-appendfsync-on-rewrite is yes"));
}

TEST_F(StatusOfReports, ACauseThatNoNodeNamesIsUnknown) {
  Create(1);
  std::deque<NodeReport> reports = Reports();
  Say(reports[0], "cluster_state:fail\r\n");
  EXPECT_THAT(Of(reports).problems.at(0).text, HasSubstr("unknown (cluster_state:fail)"));
  Say(reports[0], "cluster_lease_milliseconds:0\r\n");
  EXPECT_THAT(Codes(reports), ElementsAre("no-lease"));
}

TEST_F(StatusOfReports, LossesWithTheSameConsequenceShareALine) {
  Create(1);
  layout_.nodes[1].eligible = false;
  EXPECT_THAT(StatusText(Of(Reports())),
              HasSubstr("Losing zone a or node 10.0.0.0:6379 would stop shard 1"));
}

TEST_F(StatusOfReports, EveryCauseOfAFailoverHasWords) {
  Create(1);
  EXPECT_THAT(FailoverLine(Of(Reports()), {.cause = FailoverCause::kGaveWay}),
              HasSubstr("it gave way"));
}

TEST_F(StatusOfReports, ValuesOnSsdAreShownAndMustFitTheReplica) {
  Create(1);
  std::deque<NodeReport> reports = Reports();
  EXPECT_THAT(StatusText(Of(reports)), Not(HasSubstr("SSD")));
  Say(reports[0],
      "used_memory:2048\r\nused_memory_dataset:1024\r\ntier_size:1048576\r\ntier_cold_values:7\r\n"
      "tier_cold_bytes:4096\r\ntier_resident_only_bytes:512\r\ntier_reads:9\r\n"
      "tier_late_reads:2\r\ntier_written_bytes:8192\r\n");
  Say(reports[1], "used_memory:2048\r\nmaxmemory:5120\r\ntier_size:0\r\n");
  EXPECT_THAT(TierLines(Of(reports)),
              ElementsAre("10.0.0.0:6379: 7 values in 4.00K of 1.00M; 512B must stay in memory; 9 "
                          "reads, 2 late; 8.00K written."));
  EXPECT_THAT(StatusText(Of(reports)), HasSubstr("  on SSD\n"));
  EXPECT_THAT(StatusJson(Of(reports)), HasSubstr(R"("tier_cold_values":7,"tier_cold_bytes":4096)"));
  EXPECT_THAT(StatusJson(Of(reports)), HasSubstr(R"("tier_size":null)"));
  Say(reports[0], "tier_full:1\r\n");
  EXPECT_THAT(Codes(reports), ElementsAre("tier-differs", "tier-full"));
  EXPECT_EQ(Of(reports).verdict, Verdict::kHealthy);
  Say(reports[1], "maxmemory:5119\r\n");
  EXPECT_THAT(Codes(reports), ElementsAre("tier-needed", "tier-full"));
  Say(reports[1], "tier_size:1048576\r\ntier_write_failing:1\r\n");
  EXPECT_THAT(Codes(reports), ElementsAre("tier-failing", "tier-full"));
  EXPECT_EQ(Of(reports).verdict, Verdict::kDegraded);
}

TEST_F(StatusOfReports, NamesStayText) {
  Create(3);
  layout_.nodes[4].up = false;
  layout_.nodes[5].host = "`id`";
  layout_.nodes[5].line.availability_zone = "<img>\x1b[2J";
  const ClusterStatus status = Of(Reports());
  EXPECT_THAT(StatusPage(status), HasSubstr("&lt;img&gt;?[2J"));
  EXPECT_THAT(StatusPage(status), Not(HasSubstr("<img")));
  EXPECT_THAT(StatusText(status), HasSubstr("<img>?[2J"));
  std::deque<NodeReport> reports = Reports();
  reports[4].outcome = NodeReport::Outcome::kSilent;
  EXPECT_EQ(Of(reports).problems.at(0).steps.back().commands.at(0),
            "redis-cli -h _id_ -p 6379 CLUSTER FAILOVER FORCE");
}

TEST_F(StatusOfReports, ZonesKeepTheirUtf8) {
  Create(1);
  layout_.nodes[0].line.availability_zone = "Zürich-東\xc2\x9b\xff";
  EXPECT_THAT(StatusText(Of(Reports())), HasSubstr("Zürich-東?? "));
  EXPECT_THAT(StatusJson(Of(Reports())), HasSubstr(R"(Zürich-東\\xc2\\x9b\\xff)"));
}

TEST_F(StatusOfReports, ACutThatOneNodeSeesWithdrawsThePromise) {
  Create(3);
  std::deque<NodeReport> reports = Reports();
  reports[1].view.nodes[3].up = false;
  EXPECT_THAT(Codes(reports), ElementsAre("bus-cut"));
  EXPECT_THAT(Of(reports).problems.at(0).text, HasSubstr("from 10.0.0.1:6379 to 10.0.0.3:6379"));
  EXPECT_THAT(StatusText(Of(reports)), Not(HasSubstr("It survives")));
  EXPECT_THAT(StatusText(Of(reports)), HasSubstr("No loss is known to be safe while"));
  EXPECT_THAT(StatusJson(Of(reports)), Not(HasSubstr(R"("survivable":true)")));
}

TEST_F(StatusOfReports, AnOverduePingShowsACutBeforeTheNodeTimeout) {
  Create(3);
  std::deque<NodeReport> reports = Reports();
  Say(reports[1], "server_time_usec:10000000\r\n");
  reports[1].view.nodes[3].line.ping_sent_ms = 8500;
  EXPECT_THAT(Codes(reports), ElementsAre());
  reports[1].view.nodes[3].line.ping_sent_ms = 7500;
  EXPECT_THAT(Codes(reports), ElementsAre("bus-cut"));
}

TEST_F(StatusOfReports, AnEndpointWithoutALinkIsNotHealthy) {
  Create(3);
  std::deque<NodeReport> reports = Reports();
  reports[5].fields["status_unreached"] = Id(0).str() + "," + Id(2).str();
  EXPECT_THAT(Codes(reports), ElementsAre("endpoint-cut"));
  EXPECT_THAT(Of(reports).problems.at(0).text,
              HasSubstr("from 10.0.0.5:6379 to 10.0.0.0:6379, 10.0.0.2:6379"));
  Say(reports[5], "status_unreached:\r\ncluster_shared_current:0\r\n");
  EXPECT_THAT(Codes(reports), ElementsAre("endpoint-waits"));
}

TEST_F(StatusOfReports, OnlyTheNewestInSyncSetNamesASuccessor) {
  Create(3);
  for (const size_t i : {0, 1}) layout_.nodes[i].in_sync_set = true;
  std::deque<NodeReport> reports = Reports();
  EXPECT_THAT(StatusText(Of(reports)), HasSubstr("or of any one node"));
  reports[2].view.nodes[1].in_sync_set = false;
  reports[2].view.nodes[1].set_version = 1;
  EXPECT_THAT(StatusText(Of(reports)), HasSubstr("node 10.0.0.0:6379 would stop shard 1"));
}

TEST_F(StatusOfReports, OnlyBusyLeadsToAKill) {
  Create(1);
  std::deque<NodeReport> reports = Reports();
  reports[0].error = "no reply";
  EXPECT_THAT(StatusText(Of(reports)), Not(HasSubstr("KILL")));
  reports[0].error = "BUSY You can only call SCRIPT KILL or SHUTDOWN NOSAVE.";
  EXPECT_THAT(Of(reports).problems.at(0).steps.at(0).commands,
              ElementsAre(HasSubstr("SCRIPT KILL")));
  reports[0].error = "BUSY You can only call FUNCTION KILL or SHUTDOWN NOSAVE.";
  EXPECT_THAT(Of(reports).problems.at(0).steps.at(0).commands,
              ElementsAre(HasSubstr("FUNCTION KILL")));
}

TEST_F(StatusOfReports, ARefusedConnectionIsNamedForWhatItIs) {
  Create(1);
  std::deque<NodeReport> reports = Reports();
  reports[0] = {.at = reports[0].at, .outcome = NodeReport::Outcome::kFull};
  EXPECT_THAT(Codes(reports), ElementsAre("clients-full"));
  reports[0].outcome = NodeReport::Outcome::kProtected;
  EXPECT_THAT(Codes(reports), ElementsAre("protected-mode"));
  reports = Reports();
  Say(reports[0], "maxclients:100\r\nconnected_clients:100\r\n");
  EXPECT_THAT(Codes(reports), ElementsAre("clients-full"));
}

TEST_F(StatusOfReports, ADeadNodeIsStartedAtOnceOnlyWhileAllShardsServe) {
  Create(3);
  std::deque<NodeReport> reports = Reports();
  reports[5].outcome = NodeReport::Outcome::kSilent;
  EXPECT_THAT(Of(reports).problems.at(0).steps.at(0).text, HasSubstr("Start each such node"));
  reports[4].outcome = NodeReport::Outcome::kSilent;
  EXPECT_THAT(Of(reports).problems.back().steps.at(0).text, HasSubstr("steps above first"));
}

TEST_F(StatusOfReports, ACopyOfAShardIsNotPromoted) {
  std::deque<NodeReport> reports = {
      {.at = {"10.0.0.1:6379"}, .outcome = NodeReport::Outcome::kAnswered},
      {.at = {"10.0.0.0:6379"}}};
  Say(reports[0],
      "cluster_enabled:0\r\nrole:slave\r\nmaster_host:10.0.0.0\r\nmaster_port:6379\r\ndb0:keys=5,"
      "\r\n");
  EXPECT_THAT(StatusText(Of(reports)), HasSubstr("REPLICAOF NO ONE"));
  Say(reports[0], "master_is_shard_member:1\r\n");
  EXPECT_THAT(StatusText(Of(reports)), Not(HasSubstr("NO ONE")));
  EXPECT_THAT(Of(reports).problems.at(0).text, HasSubstr("member of a shard"));
}

TEST_F(StatusOfReports, ACertificateIsNotedForAMonthAndUrgentForAWeek) {
  Create(1);
  std::deque<NodeReport> reports = Reports();
  const auto with_days_left = [&](const std::string& kind, int days) {
    Say(reports[1], fmt::format("tls_{0}_cert_serial:1\r\ntls_{0}_cert_expires_in_seconds:{1}\r\n",
                                kind, days * 86'400));
    return Of(reports);
  };
  Say(reports[1], "tls_client_cert_serial:none\r\ntls_client_cert_expires_in_seconds:0\r\n");
  EXPECT_TRUE(with_days_left("server", 30).problems.empty());
  EXPECT_EQ(with_days_left("server", 7).verdict, Verdict::kHealthy);
  EXPECT_EQ(Of(reports).problems.at(0).text,
            "The server certificate expires in 7 d on 10.0.0.1:6379.");
  EXPECT_EQ(with_days_left("client", 6).verdict, Verdict::kDegraded);
  EXPECT_THAT(StatusText(with_days_left("ca", 0)), HasSubstr("A CA certificate has expired on"));
}

TEST_F(StatusOfReports, AStandbyWithoutItsSourceIsDegraded) {
  Create(1);
  std::deque<NodeReport> reports = Reports();
  Say(reports[0],
      "role:slave\r\ncluster_follows_outside:1\r\nmaster_host:west\r\nmaster_port:6379\r\n"
      "master_link_status:up\r\nmaster_repl_offset:9\r\n"
      "standby_state:streaming\r\nstandby_lag_seconds:0\r\nstandby_lag_bytes:0\r\n");
  EXPECT_THAT(Codes(reports), ElementsAre());
  EXPECT_THAT(StatusText(Of(reports)),
              HasSubstr("The standby 10.0.0.0:6379 of west:6379 is streaming, and 0 s behind."));
  Say(reports[0], "master_link_status:down\r\nstandby_state:down\r\nstandby_lag_seconds:41\r\n");
  EXPECT_THAT(Codes(reports), ElementsAre("standby-down"));
  EXPECT_EQ(Of(reports).verdict, Verdict::kDegraded);
  Say(reports[0], "standby_state:blocked\r\nstandby_lag_seconds:-1\r\n");
  EXPECT_THAT(Codes(reports), ElementsAre("standby-blocked"));
  EXPECT_THAT(
      StatusJson(Of(reports)),
      HasSubstr(
          R"("side":"standby","peer":"west:6379","state":"blocked","lag_s":null,"lag_bytes":0)"));
}

TEST_F(StatusOfReports, ALoneStandbyIsNotTakenForAReplicaWithoutAPrimary) {
  std::deque<NodeReport> reports = {
      {.at = {"10.0.0.1:6379"}, .outcome = NodeReport::Outcome::kAnswered}};
  Say(reports[0],
      "cluster_enabled:0\r\nrole:slave\r\nmaster_host:west\r\nmaster_port:6379\r\n"
      "master_link_status:down\r\nstandby_state:down\r\nstandby_lag_seconds:41\r\n");
  EXPECT_THAT(Codes(reports), ElementsAre("standby-down"));
  EXPECT_EQ(Summary(Of(reports)), "the server serves reads as a standby.");
}

TEST_F(StatusOfReports, ASourceListsItsStandbys) {
  Create(1);
  std::deque<NodeReport> reports = Reports();
  Say(reports[0],
      "standby0:id=east,state=streaming,lag_seconds=1,lag_bytes=0\r\n"
      "standby1:id=reader,state=down,lag_seconds=41,lag_bytes=4096\r\n");
  EXPECT_THAT(StandbyLines(Of(reports)),
              ElementsAre("The standby east of 10.0.0.0:6379 is streaming, and 1 s behind.",
                          "The standby reader of 10.0.0.0:6379 is down, and 41 s behind (4.00K)."));
  EXPECT_THAT(Codes(reports), ElementsAre("standby-down"));
}

TEST_F(StatusOfReports, AHundredShardsFitOneScreenWithTheTroubledOneFirst) {
  Create(100);
  std::deque<NodeReport> reports = Reports();
  reports[199].outcome = NodeReport::Outcome::kSilent;
  const std::string text = StatusText(Of(reports));
  EXPECT_LT(std::ranges::count(text, '\n'), 40);
  EXPECT_LT(text.find("\n100: "), text.find("\n1: "));
}

TEST_F(StatusOfReports, KeyUsageIsShownOnlyIfAllPrimariesHaveReportedIt) {
  Create(2);
  std::deque<NodeReport> reports = Reports();
  const KeySums sums = {.keys = 5, .bytes = 600'000};
  for (NodeReport& report : reports) {
    report.key_groups =
        std::vector<GroupReport>{{.group = {.name = "a*"}, .sums = sums, .counters = {}}};
    report.prefixes =
        PrefixReport{.total = sums, .rows = {{DbIndex{0}, "shop:", sums}}, .made_at = {}};
  }
  EXPECT_EQ(Of(reports).key_groups.value().at(0).sums.keys, 10U);
  EXPECT_EQ(Of(reports).prefixes.value().rows.at(0).sums.keys, 10U);
  reports[2].prefixes.reset();
  reports[2].prefixes_are_late = true;
  EXPECT_THAT(StatusText(Of(reports)), HasSubstr("still being counted"));
  EXPECT_THAT(StatusJson(Of(reports)), HasSubstr(R"("prefixes":null)"));
  reports[2].key_groups.reset();
  EXPECT_THAT(StatusJson(Of(reports)), HasSubstr(R"("key_groups":null)"));
}

}  // namespace

}  // namespace norn::net::status
