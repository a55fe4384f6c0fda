// A recorded failover becomes a scenario that the simulator can play.

#include "scenarios/tools/replay/incident_scenario.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

#include "scenarios/testbed/spec/scenario_file.h"
#include "scenarios/testbed/trace/recordings/recordings_testing.h"

namespace norn::scenarios {
namespace {

using recordings::kNodes;
using ::testing::HasSubstr;

class RecordedIncidentScenario : public recordings::Recorded {
 protected:
  // `missing`: a node without a recording; 0: none.
  void Read(int missing = 0) {
    for (int node = 1; node <= kNodes; ++node) {
      if (node == missing) continue;
      RecordedNodeReader reader("node-" + std::to_string(node), nodes_.size(), clocks_, nullptr);
      Replay(tapes_[node].files(), &reader);
      nodes_.push_back(reader.Take());
    }
  }

  Scenario Written() {
    text_ = IncidentScenario(nodes_, clocks_.Times(), "recorded");
    absl::StatusOr<Scenario> scenario = ParseScenario(text_, "recorded.toml");
    EXPECT_TRUE(scenario.ok()) << scenario.status() << "\n" << text_;
    return scenario.ok() ? *std::move(scenario) : Scenario();
  }

  MessageClocks clocks_;
  std::vector<RecordedNode> nodes_;
  std::string text_;
};

TEST_F(RecordedIncidentScenario, APrimaryThatDiedAndReturned) {
  FailOver();
  Read();
  const std::vector<IncidentFault> faults = FaultsOf(nodes_);
  ASSERT_EQ(faults.size(), 1u);
  EXPECT_EQ(faults[0].kind, IncidentFault::Kind::kEnded);
  EXPECT_EQ(faults[0].node, nodes_[0].id);
  EXPECT_GT(faults[0].lasts_ns, 0);
  const Scenario scenario = Written();
  EXPECT_EQ(scenario.cluster.shards.low, 3);
  EXPECT_EQ(scenario.cluster.replicas.low, 1);
  EXPECT_EQ(scenario.cluster.node_timeout_ns.low, nodes_[0].node_timeout.ns);
  ASSERT_TRUE(scenario.plan);
  ASSERT_EQ(scenario.plan->size(), 1u);
  EXPECT_EQ(scenario.plan->front().kind, FaultKind::kKill);
  EXPECT_EQ(scenario.plan->front().at, Duration::Seconds(3));
  EXPECT_THAT(text_, HasSubstr("is node-1 ("));
}

TEST_F(RecordedIncidentScenario, ANodeWithoutARecordingIsKnownByItsSilence) {
  FailOver(3000);
  Read(1);
  const std::vector<IncidentFault> faults = FaultsOf(nodes_);
  ASSERT_EQ(faults.size(), 1u);
  EXPECT_EQ(faults[0].kind, IncidentFault::Kind::kEnded);
  EXPECT_EQ(faults[0].node, room_.Of(1).view().self().id);
}

TEST_F(RecordedIncidentScenario, APeacefulClusterHasAnEmptyPlan) {
  room_.Run(3000);
  Read();
  const Scenario scenario = Written();
  ASSERT_TRUE(scenario.plan);
  EXPECT_TRUE(scenario.plan->empty());
  EXPECT_EQ(scenario.cluster.shards.low, 3);
}

TEST_F(RecordedIncidentScenario, ClocksOfNodesAreAligned) {
  FailOver();
  Read();
  const Scenario right = Written();
  // As if the clock of node 4 had been an hour ahead.
  constexpr int64_t kHourNs = 3'600'000'000'000;
  MessageTimes times = clocks_.Times();
  ASSERT_FALSE(times.empty());
  for (auto& [way, ns] : times) ns += way.to == 3 ? kHourNs : way.from == 3 ? -kHourNs : 0;
  for (RecordedNode::View& view : nodes_[3].views) view.at_ns += kHourNs;
  for (auto& life : nodes_[3].lives) life = {life.from_ns + kHourNs, life.to_ns + kHourNs};
  for (auto& [peer, spans] : nodes_[3].silences) {
    for (auto& span : spans) span = {span.from_ns + kHourNs, span.to_ns + kHourNs};
  }
  const absl::StatusOr<Scenario> scenario =
      ParseScenario(IncidentScenario(nodes_, times, "recorded"), "recorded.toml");
  ASSERT_TRUE(scenario.ok()) << scenario.status();
  ASSERT_TRUE(scenario->plan && right.plan);
  ASSERT_EQ(scenario->plan->size(), 1u);
  EXPECT_EQ(scenario->plan->front().target, right.plan->front().target);
  EXPECT_NEAR(static_cast<double>(scenario->plan->front().lasts.ns),
              static_cast<double>(right.plan->front().lasts.ns), 5e6);
}

}  // namespace
}  // namespace norn::scenarios
