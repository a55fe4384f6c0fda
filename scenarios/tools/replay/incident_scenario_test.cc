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
    text_ = ScenarioOfIncident(nodes_, clocks_.Times(), "recorded").text;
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
      ParseScenario(ScenarioOfIncident(nodes_, times, "recorded").text, "recorded.toml");
  ASSERT_TRUE(scenario.ok()) << scenario.status();
  ASSERT_TRUE(scenario->plan && right.plan);
  ASSERT_EQ(scenario->plan->size(), 1u);
  EXPECT_EQ(scenario->plan->front().target, right.plan->front().target);
  EXPECT_NEAR(static_cast<double>(scenario->plan->front().lasts.ns),
              static_cast<double>(right.plan->front().lasts.ns), 5e6);
}

// Four nodes that run for a minute; the first ends in second 20.
class RecordedCuts : public ::testing::Test {
 protected:
  using Fault = IncidentFault;
  static constexpr int64_t kS = 1'000'000'000;

  RecordedCuts() {
    for (const char digit : {'a', 'b', 'c', 'd'}) {
      nodes_.push_back({.id = cluster::NodeId::Parse(std::string(40, digit)).value(),
                        .node_timeout = Duration::Seconds(2),
                        .lives = {{0, (digit == 'a' ? 20 : 60) * kS}}});
    }
  }
  void Silence(size_t node, size_t peer, int64_t from_s, int64_t to_s) {
    nodes_[node].silences[nodes_[peer].id].push_back({from_s * kS, to_s * kS});
  }
  void ExpectBeforeTheEnd(Fault::Kind kind, int64_t lasts_ns) {
    const std::vector<Fault> faults = FaultsOf(nodes_);
    ASSERT_EQ(faults.size(), 2u);
    EXPECT_EQ(faults[0].kind, kind);
    EXPECT_EQ(faults[0].at_ns, 10 * kS);
    EXPECT_EQ(faults[0].lasts_ns, lasts_ns);
  }

  std::vector<RecordedNode> nodes_;
};

TEST_F(RecordedCuts, ACutEndsWhereAMessageArrives) {
  Silence(0, 1, 10, 15);
  Silence(1, 0, 10, 15);
  Silence(1, 0, 20, 60);
  ExpectBeforeTheEnd(Fault::Kind::kCutOff, 5 * kS);
}

TEST_F(RecordedCuts, ACutDoesNotEndWithARecording) {
  Silence(0, 1, 10, 20);
  ExpectBeforeTheEnd(Fault::Kind::kCutOff, Fault::kForGood);
}

TEST_F(RecordedCuts, AnIsolationOutlastsARestart) {
  nodes_[0].lives.push_back({30 * kS, 60 * kS});
  for (const size_t peer : {1u, 2u, 3u}) {
    Silence(0, peer, 10, 20);
    Silence(peer, 0, 10, 40);
  }
  ExpectBeforeTheEnd(Fault::Kind::kIsolated, 30 * kS);
}

TEST_F(RecordedCuts, OffsetsShowACutOfReplicationAlone) {
  nodes_[1].views = {{.nodes = {{nodes_[1].id, {.primary = nodes_[0].id}}}}};
  nodes_[0].offsets = {{5 * kS, 100}, {10 * kS, 200}};
  nodes_[1].offsets = {{5 * kS, 100}};
  ExpectBeforeTheEnd(Fault::Kind::kCutOff, Fault::kForGood);
}

TEST_F(RecordedCuts, APausedReplicaIsCutOffUnlessItCatchesUp) {
  nodes_[1].views = {{.nodes = {{nodes_[1].id, {.primary = nodes_[0].id}}}}};
  nodes_[1].pauses = {{9 * kS, 21 * kS}};
  nodes_[0].offsets = {{5 * kS, 100}, {10 * kS, 200}};
  for (const int64_t offset : {150, 200}) {
    nodes_[1].offsets = {{5 * kS, 100}, {21 * kS, offset}};
    EXPECT_EQ(FaultsOf(nodes_).at(1).kind,
              offset < 200 ? Fault::Kind::kCutOff : Fault::Kind::kEnded);
  }
}

TEST_F(RecordedCuts, OnlyADeadProcessRefusesConnections) {
  EXPECT_TRUE(FaultsOf(nodes_).at(0).silent);
  nodes_[2].refusals[nodes_[0].id] = {21 * kS};
  EXPECT_FALSE(FaultsOf(nodes_).at(0).silent);
}

}  // namespace
}  // namespace norn::scenarios
