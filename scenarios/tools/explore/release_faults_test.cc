#include "scenarios/tools/explore/release_faults.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "scenarios/tools/explore/settings.h"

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
  const auto forgets = [](const ScriptStep& step, const Scenario&) {
    return step.act == Act::kForget;
  };
  const KnownFault faults[] = {{"0.8.0", forgets}};
  const StepLines steps = {"1s forget 1", "2s power 0 1s"};
  for (const char* releases : {"0.7.0 this", "0.7.0"}) {
    EXPECT_EQ(WithoutKnownFaults(ShardOfReleases(releases, steps), faults).drill.steps,
              StepLines{"2s power 0 1s"});
  }
  for (const char* releases : {"this", "0.8.0 this", "0.10.0"})
    EXPECT_EQ(WithoutKnownFaults(ShardOfReleases(releases, steps), faults).drill.steps, steps);
}

TEST(WithoutKnownFaults, OmitsTheIdleTimeoutBesideADualChannelOfTheLastRelease) {
  const auto timeout_with = [](const std::string& releases, const std::string& dual_channel) {
    Scenario scenario = ShardOfReleases(releases, {});
    SetOption("timeout", "1", &scenario.node.options);
    SetOption("dual-channel-replication-enabled", dual_channel, &scenario.node.options);
    return OptionOf(WithoutKnownFaults(scenario), "timeout");
  };
  EXPECT_EQ(timeout_with("0.7.0 this", "yes"), "");
  EXPECT_EQ(timeout_with("0.7.0 this", "no"), "1");
  EXPECT_EQ(timeout_with("this", "yes"), "1");
}

}  // namespace
}  // namespace norn::scenarios
