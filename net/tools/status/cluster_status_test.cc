#include "net/tools/status/cluster_status.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <algorithm>
#include <deque>
#include <string>
#include <vector>
#include "net/tools/status/status_page.h"
#include "net/tools/status/status_text.h"

namespace norn::net::status {
namespace {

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

  Layout layout_;
};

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
  EXPECT_THAT(Of(reports).problems.at(0).advice, HasSubstr("CLUSTER FORGET"));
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
  EXPECT_THAT(
      status.problems.at(0).commands,
      ::testing::ElementsAre("redis-cli -h 10.0.0.0 -p 6379 CLUSTER MEET 10.0.0.1 6379 16379"));
}

TEST_F(StatusOfReports, AWipedPrimaryNeedsItsOldDirectory) {
  Create(3);
  layout_.nodes[4].up = false;
  layout_.nodes[4].line.flags |= cluster::node_flag::kNoAddress;
  std::deque<NodeReport> reports = Reports();
  reports[4].outcome = NodeReport::Outcome::kSilent;
  reports[5].fields["cluster_recovery_wait"] = "primary";
  EXPECT_THAT(Of(reports).problems.at(0).advice, HasSubstr("on its old directory"));
}

TEST_F(StatusOfReports, ANodeThatKnowsNoOtherIsNotToldToTakeAllSlots) {
  Create(1);
  layout_.nodes.pop_back();
  layout_.nodes[0].line.slots = {};
  const Problem problem = Of(Reports()).problems.at(0);
  EXPECT_THAT(problem.advice, HasSubstr("CLUSTER MEET"));
  EXPECT_TRUE(problem.commands.empty());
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
  EXPECT_EQ(Of(reports).problems.at(0).commands.at(0),
            "redis-cli -h _id_ -p 6379 CLUSTER FAILOVER FORCE");
}

TEST_F(StatusOfReports, AHundredShardsFitOneScreenWithTheTroubledOneFirst) {
  Create(100);
  std::deque<NodeReport> reports = Reports();
  reports[199].outcome = NodeReport::Outcome::kSilent;
  const std::string text = StatusText(Of(reports));
  EXPECT_LT(std::ranges::count(text, '\n'), 40);
  EXPECT_LT(text.find("\n100: "), text.find("\n1: "));
}

}  // namespace

}  // namespace norn::net::status
