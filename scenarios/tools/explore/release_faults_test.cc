#include "scenarios/tools/explore/release_faults.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "scenarios/testbed/spec/exact_run.h"

namespace norn::scenarios {
namespace {

using StepLines = std::vector<std::string>;

Scenario ShardOfReleases(const std::string& releases, const StepLines& steps) {
  Scenario scenario;
  scenario.cluster.shards = {1, 1};
  scenario.cluster.replicas = {2, 2};
  scenario.node.options = {{"release", {releases}}};
  scenario.drill.steps = steps;
  return scenario;
}

TEST(WithoutKnownFaults, SparesOnlyTheReleasesThatHaveTheBug) {
  const StepLines steps = {"1s forget 1", "2s power 0 1s", "3s send 0 CLUSTER FORGET $id(2)"};
  for (const char* releases : {"0.6.0 this", "0.3.0"}) {
    EXPECT_EQ(WithoutKnownFaults(ShardOfReleases(releases, steps)).drill.steps,
              StepLines{"2s power 0 1s"});
  }
  for (const char* releases : {"this", "0.7.0 this", "0.10.0"})
    EXPECT_EQ(WithoutKnownFaults(ShardOfReleases(releases, steps)).drill.steps, steps);
}

TEST(WithoutKnownFaults, KeepsAbsentNodesAndSnapshotsUnlessTheNodesAreACache) {
  const StepLines steps = {"1s send 1 SAVE", "2s kill 0 forever"};
  Scenario scenario = ShardOfReleases("0.6.0 this", steps);
  EXPECT_EQ(WithoutKnownFaults(scenario).drill.steps, StepLines{});
  scenario.node.options.push_back({"appendonly", {"yes"}});
  EXPECT_EQ(WithoutKnownFaults(scenario).drill.steps, steps);
}

TEST(WithoutKnownFaults, AnExactRunKillsNoPrimaryWhoseReplicasMayTie) {
  const StepLines steps = {"1s kill 0 1s", "2s kill 1 1s"};
  Scenario scenario = ShardOfReleases("0.6.0 this", steps);
  EXPECT_EQ(WithoutKnownFaults(scenario).drill.steps, steps);
  scenario.drill.watchers = {std::string(kExactWatcher)};
  EXPECT_EQ(WithoutKnownFaults(scenario).drill.steps, StepLines{"2s kill 1 1s"});
  scenario.drill.witness = true;
  EXPECT_EQ(WithoutKnownFaults(scenario).drill.steps, steps);
}

}  // namespace
}  // namespace norn::scenarios
