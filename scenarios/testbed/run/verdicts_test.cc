// No kind of scenario discards the verdict of a checker.

#include <gtest/gtest.h>

#include <optional>
#include <string>

#include <gmock/gmock.h>
#include <map>
#include <vector>
#include "scenarios/testbed/nodes/norn_server.h"
#include "scenarios/testbed/run/runner.h"
#include "scenarios/testbed/spec/check_choice.h"
#include "scenarios/testbed/spec/scenario_file.h"
#include "scenarios/tools/explore/diagnosis.h"

namespace norn::scenarios {
namespace {

// The list names no checker of a cluster.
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

TEST(Verdicts, EachCheckFailsEachKindOfScenarioToWhichItApplies) {
  const std::string clients = "clients.count = 1\nworkload.write = 1\n";
  const std::string cluster = "cluster = {shards = 1, replicas = 1, seed_config = true}\n";
  const std::string steps = "drill.steps = ['0s send 0 PING']\n";
  const std::vector<std::string> bodies = {
      clients,
      clients + "workload.ledger = 1",
      clients +
          "node.replicas = 1\nreplication = {witnesses = 1, rewrites = true, primary_ends = true}",
      clients + cluster,
      clients + cluster + "ending.kind = 'slo'",
      steps,
      steps + cluster,
      "drill.kind = 'long_reads'",
      cluster + "drill.kind = 'sync_off'"};
  const std::string head =
      "name = 'x'\nduration = '10ms'\nchecks = 'all'\nnode.options.repl-diskless-sync-delay = 0\n";
  std::map<CheckId, Scope> failed;
  for (const std::string& body : bodies) {
    const Scenario scenario = ParseScenario(head + body, "x.toml").value();
    for (const CheckRow& row : kChecks) {
      if (!scenario.Checks(std::string(row.name)) || (failed[row.id] & ScopeOf(scenario)) != 0)
        continue;
      EXPECT_EQ(RunWithFailure(scenario, row.id).failed_check, row.name) << body;
      failed[row.id] |= ScopeOf(scenario);
    }
  }
  for (const CheckRow& row : kChecks) EXPECT_EQ(failed[row.id], row.scope) << row.name;
}

TEST(Verdicts, TheRowsAreInTheOrderOfTheirIds) {
  for (size_t i = 0; i < kCheckCount; ++i) EXPECT_EQ(static_cast<size_t>(kChecks[i].id), i);
}

TEST(Verdicts, TheClusterCheckersSeeAnExclusiveWorkload) {
  const Scenario scenario = ParseScenario(R"(name = "x"
checks = "all"
node.options = {repl-diskless-sync-delay = 0, appendonly = false, save = ""}
cluster = {shards = 3, replicas = 1, node_timeout = "500ms"}
drill.kind = "empty_primaries")",
                                          "x.toml")
                                .value();
  RunResult result = RunWithFailure(scenario, std::nullopt);
  EXPECT_TRUE(result.passed()) << result.message;
  using enum CheckId;
  for (const CheckId id :
       {kVoteOnce, kBackedPromotions, kDecisionsReplay, kContinueAlongHistory, kInnerRules}) {
    EXPECT_GT(At(result.checks, id).examined, 0U) << kChecks[static_cast<size_t>(id)].name;
  }
}

TEST(Verdicts, AFailureShowsItsStepsItsNodesAndAnExplanation) {
  // The checks expect no SHUTDOWN from the step `send`.
  const RunResult result = RunWithFailure(
      ClusterWithSteps("'0s kill 0 9s', '3s send 1 SHUTDOWN NOSAVE NOW'"), std::nullopt);
  EXPECT_EQ(result.failed_check, "exit");
  for (const char* const part :
       {"at node0: 0s kill 0 9s", "node0: down", "primary of 8192 slots, term", "  explain:\n"}) {
    EXPECT_THAT(Diagnosis(result), ::testing::HasSubstr(part));
  }
}

// A checker that lacks an input, or counts in tallies of its own, shows no examination here.
TEST(Verdicts, TheClusterCheckersCountInTheTalliesOfARunWithSteps) {
  RunResult result =
      RunWithFailure(ClusterWithSteps("'500ms pause 0 2s', '4s remove 5'"), std::nullopt);
  EXPECT_TRUE(result.passed()) << result.failed_check << ": " << result.message;
  using enum CheckId;
  for (const CheckId id :
       {kOneClaimant, kEpochsNeverFall, kVoteOnce, kBackedPromotions, kCopiedPromotions,
        kBestPromotions, kOneWriter, kOneOrder, kLossModel, kNoResurrection, kForgottenStays,
        kFewElections, kDecisionsReplay, kBoundedOutage, kContinueAlongHistory}) {
    EXPECT_GT(At(result.checks, id).examined, 0U) << kChecks[static_cast<size_t>(id)].name;
  }
}

TEST(Verdicts, AMovedSlotIsCompared) {
  RunResult result = RunWithFailure(
      ClusterWithSteps(
          "'500ms send 0 CLUSTER MIGRATESLOTS SLOTSRANGE $slot(0) $slot(0) NODE $id(1)'"),
      std::nullopt);
  EXPECT_TRUE(result.passed()) << result.message;
  EXPECT_EQ(At(result.checks, CheckId::kMovedKeysEqual).examined, 1U);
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
