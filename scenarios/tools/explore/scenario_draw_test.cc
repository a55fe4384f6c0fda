#include "scenarios/tools/explore/scenario_draw.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "scenarios/testbed/spec/exact_run.h"
#include "scenarios/testbed/spec/scenario_file.h"
#include "scenarios/testbed/spec/steps.h"
#include "scenarios/testbed/spec/workload_row.h"
#include "scenarios/tools/explore/coverage.h"
#include "scenarios/tools/explore/features.h"

namespace norn::scenarios {
namespace {

TEST(DrawScenario, WritesOrdinaryScenariosWithEveryKindOfStep) {
  std::set<Act> acts;
  std::set<int64_t> shards;
  for (uint64_t seed = 1; seed <= 9000; ++seed) {
    if (seed > 1500 && !DrawScenario(seed).scenario.fleet.enabled()) continue;
    const std::string text = ScenarioText(DrawScenario(seed).scenario);
    const absl::StatusOr<Scenario> read = ParseScenario(text, "drawn.toml");
    ASSERT_TRUE(read.ok()) << read.status() << "\n" << text;
    EXPECT_EQ(read->drill.steps, DrawScenario(seed).scenario.drill.steps);
    for (const std::string& line : read->drill.steps) acts.insert(ParseStep(line)->act);
    EXPECT_TRUE(read->Checks(read->cluster.enabled() ? "one_writer" : "errors_justified")) << text;
    EXPECT_TRUE(read->clients.varied) << text;
    shards.insert(read->cluster.shards.low);
  }
  acts.insert({Act::kProvide, Act::kAwait, Act::kHold});  // only for scenarios that are written
  acts.insert({Act::kRemove, Act::kJoin});                // for the sweep
  EXPECT_EQ(acts.size(), kActRows.size());
  for (const int64_t count : {0, 1, 2, 3, 4}) EXPECT_TRUE(shards.contains(count)) << count;
}

TEST(DrawScenario, DrawsFaultsThatOutlastTheRecoveryAndFaultsThatNeverEnd) {
  std::set<Duration> lengths;
  for (uint64_t seed = 1; seed <= 400; ++seed) {
    for (const std::string& line : DrawScenario(seed).scenario.drill.steps)
      lengths.insert(ParseStep(line)->lasts);
  }
  EXPECT_EQ(lengths.erase(kForever), 1U);
  EXPECT_GT(*lengths.rbegin(), Duration::Seconds(20));
}

TEST(DrawScenario, DrawsBackoffAndDurationsFromInstantToBeyondTheNodeTimeout) {
  for (const auto time :
       {&NodeSection::load_time_ns, &NodeSection::save_time_ns, &NodeSection::full_sync_time_ns}) {
    std::set<std::pair<bool, bool>> exact_and_long;
    for (uint64_t seed = 1; seed <= 1000; ++seed) {
      const Scenario scenario = DrawScenario(seed).scenario;
      const int64_t high_ns = (scenario.node.*time).high;
      if (high_ns == 0 || high_ns > scenario.cluster.node_timeout_ns.high)
        exact_and_long.emplace(IsExactRun(scenario), high_ns > 0);
    }
    EXPECT_EQ(exact_and_long.size(), 4U);
  }
}

TEST(DrawScenario, DrawsBlindSequencesForBothLayoutsAndModesWithEachPersistence) {
  std::set<std::string> setups;
  for (uint64_t seed = 1; seed <= 3000; ++seed) {
    const auto [scenario, plan, features] = DrawScenario(seed);
    if (plan != "blind") continue;
    EXPECT_EQ(scenario.cluster.shards.high, 1);
    EXPECT_EQ(scenario.cluster.replicas.high, 2);
    // A mixed run leaves out the steps that the last release does not survive.
    EXPECT_TRUE(scenario.HasReleases() || scenario.drill.steps.size() >= 3) << seed;
    std::string setup = scenario.drill.witness ? "witness" : "";
    const std::string text = ScenarioText(scenario);
    if (text.find("appendonly = \"default\"") != std::string::npos) continue;
    for (const char* option : {"target-sync-replicas =", "\nsave = ", "appendonly = \"yes\""})
      setup += text.find(option) == std::string::npos ? " -" : " +";
    setups.insert(setup);
  }
  EXPECT_EQ(setups.size(), 2U * 2U * 3U);
}

TEST(DrawScenario, CutsMegabytesIntoPiecesOfAKilobyteAtLeast) {
  size_t checked = 0;
  const auto fills = [](const std::string& line) { return ParseStep(line)->act == Act::kFill; };
  for (uint64_t seed = 1; seed <= 3000; ++seed) {
    const Scenario scenario = DrawScenario(seed).scenario;
    if (std::ranges::none_of(scenario.drill.steps, fills)) continue;
    const KnobSettings knobs = ParseKnobs(scenario.drill.knobs).value();
    for (const auto& [id, value] : knobs) {
      if (!id.ends_with("-bytes")) continue;
      EXPECT_GE(value, 1024U) << id;
      ++checked;
    }
  }
  EXPECT_GT(checked, 0U);
}

TEST(DrawScenario, DrawsEachPossiblePairAndEachWorkloadFiveTimesIn3000Seeds) {
  Coverage coverage;
  std::map<const WorkloadRow*, uint64_t> workloads;
  size_t without_features = 0;
  for (uint64_t seed = 1; seed <= 3000; ++seed) {
    const DrawnScenario drawn = DrawScenario(seed);
    coverage.AddPairs(drawn.features, drawn.scenario);
    for (const WorkloadRow* const row : WorkloadsOf(drawn.scenario)) ++workloads[row];
    without_features += drawn.features.empty() ? 1U : 0U;
  }
  EXPECT_THAT(coverage.RarePairs(), testing::IsEmpty());
  for (const WorkloadRow& row : WorkloadTable())
    EXPECT_TRUE(row.weight == 0 || workloads[&row] >= Coverage::kOftenMin) << row.name;
  EXPECT_GT(without_features, 0U);
}

TEST(Features, HaveDistinctNamesAndAReasonForEachException) {
  std::set<std::string_view> names;
  for (const Feature& feature : Features()) {
    EXPECT_TRUE(names.insert(feature.name).second) << feature.name;
    EXPECT_EQ(feature.never_with == 0, feature.why_never.empty()) << feature.name;
  }
}

TEST(Coverage, ReportsRarePairsAndTheScenariosOfEachMark) {
  Scenario scenario;
  scenario.drill.steps = {"1s kill 0 1s", "2s send 0 BGREWRITEAOF"};
  const std::vector<std::string_view> features = {"tier"};
  Coverage coverage;
  for (uint64_t i = 0; i < Coverage::kOftenMin; ++i) {
    coverage.AddPairs(features, scenario);
    scenario.drill.steps.resize(1);
  }
  coverage.AddMarks(std::vector<std::string>{"vote_not_ready"});
  EXPECT_THAT(coverage.RarePairs(), testing::IsSupersetOf({"tier+save=1", "tier+power=0"}));
  EXPECT_THAT(coverage.RarePairs(),
              testing::Not(testing::Contains(testing::HasSubstr("tier+kill"))));
  EXPECT_THAT(coverage.Report(), testing::HasSubstr(" vote_not_ready=1 vote_old_ballot=0 "));
}

TEST(DrawScenario, TwoThirdsOfTheClustersWithStepsMayLoseNothing) {
  int clusters = 0;
  int strict = 0;
  for (uint64_t seed = 1; seed <= 1000; ++seed) {
    const auto [scenario, plan, features] = DrawScenario(seed);
    if (scenario.drill.steps.empty() || !scenario.cluster.enabled() || scenario.HasReleases())
      continue;
    ++clusters;
    strict += std::ranges::count(features, "synchronous") * std::ranges::count(features, "aof") > 0;
  }
  EXPECT_NEAR(100.0 * strict / clusters, 62, 6);
}

TEST(DrawScenario, DrawsCompressionAtTheStartAndAtRunTime) {
  std::string all;
  for (uint64_t seed = 1; seed <= 1500; ++seed) all += ScenarioText(DrawScenario(seed).scenario);
  for (const char* text :
       {"value-compression = ", "debug-compress-all = ", "debug-compress-all yes",
        "debug-compress-all no", "dictionary-bytes 64"}) {
    EXPECT_NE(all.find(text), std::string::npos) << text;
  }
}

TEST(DrawScenario, ASixthOfTheSeedsAreExactRunsWithTheDefaultNodeTimeout) {
  int exact = 0;
  std::set<Act> acts;
  for (uint64_t seed = 1; seed <= 600; ++seed) {
    const Scenario scenario = DrawScenario(seed).scenario;
    EXPECT_FALSE(IsExactRun(DrawScenario(seed, "0.7.0").scenario));
    if (!IsExactRun(scenario)) continue;
    ++exact;
    EXPECT_NE(ScenarioText(scenario).find("cluster-node-timeout = \"default\""), std::string::npos);
    EXPECT_FALSE(scenario.drill.steps.empty());
    for (const std::string& line : scenario.drill.steps) acts.insert(ParseStep(line)->act);
  }
  EXPECT_NEAR(exact, 100, 25);
  EXPECT_EQ(acts, (std::set{Act::kKill, Act::kPower, Act::kTerm, Act::kSend, Act::kMove,
                            Act::kSwitch, Act::kBlockExecutor, Act::kBlip}));
}

TEST(DrawScenario, MixedReleasesGetTheChecksOfRecoveryAndAllFaults) {
  std::set<Act> acts;
  bool has_endless_fault = false;
  for (uint64_t seed = 1; seed <= 4000; ++seed) {
    if (!MixesReleases(seed)) continue;
    const Scenario scenario = DrawScenario(seed).scenario;
    for (const char* check : {"position_true", "best_recovers", "last_copy_kept", "bounded_outage"})
      EXPECT_TRUE(scenario.Checks(check)) << seed << " " << check;
    for (const std::string& line : scenario.drill.steps) {
      acts.insert(ParseStep(line)->act);
      has_endless_fault |= ParseStep(line)->lasts == kForever;
    }
  }
  for (const Act act : {Act::kPower, Act::kWipe, Act::kRestore, Act::kMove, Act::kSlowStart,
                        Act::kRestoreVolume, Act::kHangDisk, Act::kFault})
    EXPECT_TRUE(acts.contains(act)) << kActRows[static_cast<size_t>(act)].name;
  EXPECT_TRUE(has_endless_fault);
}

TEST(DrawScenario, MixesReleasesInSomeClustersUnlessOneIsNamed) {
  const auto release_of = [](const Scenario& scenario) {
    const auto found = std::ranges::find(scenario.node.options, "release", &OptionChoice::name);
    return found == scenario.node.options.end() ? "" : found->values[0];
  };
  int mixed = 0;
  for (uint64_t seed = 1; seed <= 160; ++seed) {
    const Scenario scenario = DrawScenario(seed).scenario;
    EXPECT_EQ(release_of(scenario), MixesReleases(seed) ? std::string(kLastRelease) + " this" : "");
    EXPECT_EQ(release_of(DrawScenario(seed, "0.7.0").scenario), "0.7.0");
    mixed += MixesReleases(seed) && scenario.cluster.shards.low > 0 ? 1 : 0;
  }
  EXPECT_NEAR(mixed, 40, 12);
}

}  // namespace
}  // namespace norn::scenarios
