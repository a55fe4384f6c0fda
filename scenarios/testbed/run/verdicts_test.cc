// No runner discards the verdict of a checker.

#include <gtest/gtest.h>

#include <optional>
#include <string>

#include "scenarios/testbed/nodes/norn_server.h"
#include "scenarios/testbed/run/runner.h"
#include "scenarios/testbed/spec/scenario_file.h"

namespace norn::scenarios {
namespace {

// As `explore` of 0.5.0 wrote it, the list names no checker of a cluster.
Scenario ClusterWithSteps(const std::string& steps, const std::string& more = "") {
  return ParseScenario(R"(name = "x"
duration = "1s"
checks = ["replies_true"]
clients.count = 2
node.options.repl-diskless-sync-delay = 0
cluster = {shards = 2, replicas = 2, node_timeout = "500ms"}
drill.steps = [)" + steps + "]\n" +
                           more,
                       "x.toml")
      .value();
}

RunResult RunWithFailure(const Scenario& scenario, std::optional<CheckId> check) {
  return RunScenario(scenario, NornServerFactory(), {.injected_failure = check});
}

TEST(Verdicts, AnyFailedTallyFailsARunWithSteps) {
  const Scenario scenario = ClusterWithSteps("'0s send 0 PING'");
  for (const CheckRow& row : kChecks)
    EXPECT_EQ(RunWithFailure(scenario, row.id).failed_check, row.name);
}

TEST(Verdicts, AnExceptionCoversOnlyItsCheck) {
  const Scenario scenario = ClusterWithSteps("'0s send 0 PING'", "except.one_writer = 'a test'");
  EXPECT_EQ(RunWithFailure(scenario, CheckId::kOneWriter).failed_check, "");
  EXPECT_EQ(RunWithFailure(scenario, CheckId::kVoteOnce).failed_check, "vote_once");
}

TEST(Verdicts, AnExceptionOfRepliesTrueStillCoversTheChecksOfWrites) {
  const Scenario scenario = ClusterWithSteps("'0s send 0 PING'", "except.replies_true = 'a test'");
  EXPECT_EQ(RunWithFailure(scenario, CheckId::kLossModel).failed_check, "");
  EXPECT_EQ(RunWithFailure(scenario, CheckId::kOneWriter).failed_check, "one_writer");
}

TEST(Verdicts, EachSelectedCheckFailsARunWithoutSteps) {
  for (const char* const nodes :
       {"", "node.replicas = 1", "cluster = {shards = 1, replicas = 0, seed_config = true}"}) {
    const std::string text =
        "name = 'x'\nduration = '10ms'\nchecks = 'all'\nclients.count = 1\nworkload.write = 1\n";
    const Scenario scenario = ParseScenario(text + nodes, "x.toml").value();
    for (const CheckRow& row : kChecks) {
      if (!scenario.Checks(std::string(row.name))) continue;
      EXPECT_EQ(RunWithFailure(scenario, row.id).failed_check, row.name) << nodes;
    }
  }
}

// A checker that lacks an input, or counts in tallies of its own, shows no examination here.
TEST(Verdicts, TheClusterCheckersCountInTheTalliesOfARunWithSteps) {
  RunResult result =
      RunWithFailure(ClusterWithSteps("'500ms pause 0 2s', '4s remove 5'"), std::nullopt);
  EXPECT_TRUE(result.passed()) << result.failed_check << ": " << result.message;
  using enum CheckId;
  for (const CheckId id : {kOneClaimant, kEpochsNeverFall, kVoteOnce, kBackedPromotions,
                           kCopiedPromotions, kBestPromotions, kFailByQuorum, kOneWriter, kOneOrder,
                           kLossModel, kNoResurrection, kForgottenStays, kVerdictsTold}) {
    EXPECT_GT(At(result.checks, id).examined, 0U) << kChecks[static_cast<size_t>(id)].name;
  }
}

TEST(Verdicts, TheCommandsOfStepsReachTheCheckers) {
  for (const char* const steps : {"'0s send 2 CLUSTER FAILOVER TAKEOVER'", "'0s forget 5'",
                                  "'0s send 1 CLUSTER SETSLOT $slot(0) NODE $id(1)'"}) {
    const RunResult result = RunWithFailure(ClusterWithSteps(steps), std::nullopt);
    EXPECT_TRUE(result.passed()) << steps << ": " << result.failed_check << ": " << result.message;
  }
}

}  // namespace
}  // namespace norn::scenarios
