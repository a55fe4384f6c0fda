// Whole clusters in small: a run passes, is the same with the same seed, and an ending that cannot be reached fails.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "scenarios/testbed/nodes/norn_server.h"
#include "scenarios/testbed/run/runner.h"
#include "scenarios/testbed/spec/scenario_file.h"

namespace norn::scenarios {
namespace {

Scenario Parsed(const std::string& more) {
  const auto scenario = ParseScenario(
      "name = \"x\"\nduration = \"6s\"\nchecks = [\"one_claimant\", \"backed_promotions\", "
      "\"one_order\", \"loss_model\", \"slots_served\", \"views_converge\", \"redirects_reach\"]\n"
      "[cluster]\nshards = 3\nreplicas = 1\nnode_timeout = \"500ms\"\nseed_config = true\n"
      "[clients]\ncount = 3\n[workload]\nwrite = 1\nread = 1\n" +
          more,
      "x.toml");
  EXPECT_TRUE(scenario.ok()) << scenario.status();
  return *scenario;
}

RunResult Play(const Scenario& scenario, uint64_t seed) {
  RunOptions options;
  options.seed = seed;
  return RunScenario(scenario, NornServerFactory(), options);
}

const char kOneDies[] =
    "[faults.k_primaries]\nevery = \"2s\"\nlasts = \"10s\"\nprimaries = 1\n"
    "[budget]\nmachines_down = 1\n";

TEST(ClusterRun, AFailoverPassesAndIsExamined) {
  const RunResult result = Play(Parsed(kOneDies), 3);
  EXPECT_TRUE(result.passed()) << result.failed_check << ": " << result.message;
  EXPECT_GT(result.operations, 100u);
  EXPECT_GT(result.writes_survived, 50u);
  for (const CheckId id :
       {CheckId::kOneClaimant, CheckId::kBackedPromotions, CheckId::kOneOrder, CheckId::kLossModel,
        CheckId::kSlotsServed, CheckId::kViewsConverge, CheckId::kRedirectsReach}) {
    EXPECT_GT(result.checks[static_cast<size_t>(id)].examined, 0u)
        << kChecks[static_cast<size_t>(id)].name;
  }
}

const char kHostDies[] = "[[plan]]\nat = \"1s\"\nkind = \"host_dead\"\nlasts = \"9s\"\n";

// With the default repl-diskless-sync-delay the first copies take 5 s.
TEST(ClusterRun, APlanBeginsInStepAndItsOutageIsMeasured) {
  Scenario scenario = Parsed(kHostDies);
  scenario.duration_ns = Duration::Seconds(2).ns;
  const RunResult result = Play(scenario, 1);
  EXPECT_NEAR(static_cast<double>(result.outage_us), 800'000, 400'000);
  EXPECT_EQ(result.outages_unended, 0u);
  scenario.cluster.begins_in_step = false;
  EXPECT_EQ(Play(scenario, 1).outages_unended, 1u);
}

TEST(ClusterRun, EverydayOptionsHaveTheirEffect) {
  Scenario scenario =
      Parsed(std::string("[node.options]\nrequirepass = \"pw\"\nprimaryauth = \"pw\"\nport = 7000\n"
                         "min-replicas-to-write = 1\nappendonly = true\n") +
             kHostDies);
  scenario.duration_ns = Duration::Seconds(3).ns;
  scenario.checks.emplace_back("none_refused");
  const RunResult result = Play(scenario, 1);
  EXPECT_TRUE(result.passed()) << result.failed_check << ": " << result.message;
  EXPECT_GT(result.writes_survived, 50u);
  EXPECT_EQ(result.outages_unended, 1u) << "the new primary has no replica";
}

TEST(ClusterRun, AFaultFollowsTheRoleInShardsOfAnySize) {
  const auto scenario = ParseScenario(
      "name = \"x\"\nduration = \"5s\"\n[node.options]\ncluster-node-timeout = "
      "500\nrepl-diskless-sync-delay = 0\n"
      "[cluster]\nlayout = \"a b c, b c, c a\"\nseed_config = true\n[clients]\ncount = 0\n"
      "[[plan]]\nat = \"1s\"\nkind = \"host_dead\"\ntarget = 3\nrole = \"primary\"\nlasts = "
      "\"9s\"\n",
      "x.toml");
  ASSERT_TRUE(scenario.ok()) << scenario.status();
  const RunResult result = Play(*scenario, 1);
  EXPECT_THAT(result.zones, ::testing::ElementsAre("a", "b", "c", "b", "c", "c", "a"));
  EXPECT_NEAR(static_cast<double>(result.outage_us), 800'000, 400'000);
}

TEST(ClusterRun, TheSeedDecidesAll) {
  const Scenario scenario = Parsed(kOneDies);
  const RunResult one = Play(scenario, 5);
  const RunResult same = Play(scenario, 5);
  EXPECT_EQ(one.hash, same.hash);
  EXPECT_EQ(one.events, same.events);
  EXPECT_NE(one.hash, Play(scenario, 6).hash);
}

TEST(ClusterRun, AnOperatorMakesAClusterThatOutlivesAMinority) {
  Scenario scenario = Parsed("[ending]\nkind = \"heal_quorum\"\n");
  scenario.cluster.seed_config = false;
  const RunResult result = Play(scenario, 1);
  EXPECT_TRUE(result.passed()) << result.failed_check << ": " << result.message;
  EXPECT_GT(result.restarts, 0u);
}

TEST(ClusterRun, ASlotThatTakesNoWritesIsFound) {
  Scenario scenario = Parsed(kOneDies);
  scenario.ending.serve_within_ns = 0;
  scenario.plan = faults::FaultPlan{};
  scenario.plan->push_back(
      {.at = Duration::Millis(5900), .kind = FaultKind::kMajority, .lasts = Duration::Seconds(5)});
  const RunResult result = Play(scenario, 1);
  EXPECT_EQ(result.failed_check, "slots_served") << result.message;
}

TEST(ClusterRun, NodesThatDoNotAgreeYetAreFound) {
  Scenario scenario = Parsed(kOneDies);
  scenario.checks = {"views_converge"};
  scenario.ending.converge_within_ns = 0;
  scenario.plan = faults::FaultPlan{};
  scenario.plan->push_back(
      {.at = Duration::Millis(2000), .kind = FaultKind::kIsolate, .lasts = Duration::Seconds(5)});
  const RunResult result = Play(scenario, 1);
  EXPECT_THAT(result.failed_check, ::testing::AnyOf("views_converge", "")) << result.message;
  EXPECT_EQ(result.checks[static_cast<size_t>(CheckId::kViewsConverge)].examined, 1u);
}

TEST(ClusterRun, WhatClientsGotCountsWhenNothingHeals) {
  Scenario scenario = Parsed("");
  scenario.ending = {.kind = Ending::kSlo, .answered_of_1000 = 995};
  scenario.checks = {"service_level", "one_writer"};
  scenario.plan = faults::FaultPlan{};
  EXPECT_EQ(Play(scenario, 1).failed_check, "");
  scenario.plan->push_back(
      {.at = Duration::Millis(1000), .kind = FaultKind::kMajority, .lasts = Duration::Seconds(60)});
  const RunResult result = Play(scenario, 1);
  EXPECT_EQ(result.failed_check, "service_level") << result.message;
}

TEST(ClusterScenario, ChecksAndFamiliesAreOfTheirKind) {
  const auto error = [](const std::string& text) {
    return std::string(ParseScenario(text, "x.toml").status().message());
  };
  EXPECT_THAT(error("name=\"x\"\nchecks=[\"one_writer\"]\n[workload]\nread=1\n"),
              ::testing::HasSubstr("one_writer is only for a cluster"));
  EXPECT_THAT(
      error("name=\"x\"\nchecks=[\"linearizability\"]\n[cluster]\nshards=3\n[workload]\nread=1\n"),
      ::testing::HasSubstr("linearizability is not for a cluster"));
  EXPECT_THAT(error("name=\"x\"\n[cluster]\nshards=3\n[workload]\nflush=1\n"),
              ::testing::HasSubstr("flush is not for a cluster"));
  const std::string cluster = "name=\"x\"\n[workload]\nread=1\n[cluster]\nshards=3\n";
  EXPECT_THAT(error(cluster + "layout=\"a b, b a\""), ::testing::HasSubstr("has 2 shards"));
  EXPECT_THAT(error(cluster + "node_timeout=\"1s\"\n[node.options]\ncluster-node-timeout=9"),
              ::testing::HasSubstr("keep one"));
  EXPECT_THAT(error(cluster + "[node.options]\ncluster-enabled=false"),
              ::testing::HasSubstr("cluster-enabled is no"));
  EXPECT_EQ(error(cluster + "[[plan]]\nat=\"1s\"\nkind=\"promote\"\ntarget=3"), "");
  EXPECT_THAT(error("name = \u201cx\u201d"),
              ::testing::HasSubstr("the character \u201c stands outside of quotes"));
  EXPECT_THAT(error("name=\"x\"\n[ending]\nkind=\"none\"\n[workload]\nread=1\n"),
              ::testing::HasSubstr("is no ending"));
  EXPECT_THAT(error("name=\"x\"\nchecks=[\"slots_served\"]\n[cluster]\nshards=3\n[ending]\nkind="
                    "\"slo\"\n[workload]\nread=1\n"),
              ::testing::HasSubstr("slots_served examines what has healed"));
}

}  // namespace
}  // namespace norn::scenarios
