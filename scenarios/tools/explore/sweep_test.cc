#include "scenarios/tools/explore/sweep.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <set>
#include <string>
#include <tuple>
#include <vector>

#include "scenarios/testbed/nodes/norn_server.h"
#include "scenarios/testbed/run/runner.h"
#include "scenarios/testbed/spec/scenario_file.h"

namespace norn::scenarios {
namespace {

using ::testing::Contains;
using ::testing::ElementsAreArray;

std::vector<SweepRun> AllRuns(const SweepChoice& choice, uint64_t seed, size_t steps) {
  std::vector<SweepRun> runs;
  for (const SweepCase& one : choice.Cases(seed)) {
    for (const SweepRun& run : choice.RunsOf(one, steps)) runs.push_back(run);
  }
  return runs;
}

size_t DistinctNames(const std::vector<SweepRun>& runs) {
  std::set<std::string> names;
  for (const SweepRun& run : runs) names.insert(run.ToScenario().name);
  return names.size();
}

TEST(Sweep, EveryRunIsAnOrdinaryScenarioFile) {
  std::vector<SweepRun> runs = AllRuns({}, 1, 1);
  for (const SweepCase& one : SweepChoice().Cases(1)) runs.push_back(one.clean);
  for (const SweepRun& run : runs) {
    const std::string text = ScenarioText(run.ToScenario());
    const absl::StatusOr<Scenario> read = ParseScenario(text, "swept.toml");
    ASSERT_TRUE(read.ok()) << read.status() << "\n" << text;
    EXPECT_EQ(ScenarioText(*read), text);
  }
}

TEST(Sweep, HasEachFaultAtEachStepOfEachCaseOnce) {
  const std::vector<SweepRun> runs = AllRuns({}, 1, 3);
  EXPECT_EQ(runs.size(),
            SweepOperations().size() * SweepVariants().size() * SweepFaults().size() * 3);
  EXPECT_EQ(DistinctNames(runs), runs.size());
}

std::vector<SweepRun> PlannedRuns(const SweepChoice& choice) {
  std::vector<SweepTrace> traces;
  for (const SweepCase& one : choice.Cases(1)) {
    const std::string offset = std::to_string(traces.size());
    traces.push_back(
        {one, {"node0 logs offset " + offset, "node1 logs offset 7", "node0 logs offset 9"}});
    if (one.clean.variant->sync) traces.back().steps.emplace_back("node0 sends bus sync-set");
  }
  return choice.Runs(traces);
}

TEST(Sweep, AStepThatVariantsShareGetsEachFaultInOneOfThem) {
  const std::vector<SweepRun> runs = PlannedRuns({.operations = {"stop"}});
  std::set<std::tuple<size_t, const SweepFault*>> faults;
  std::set<std::tuple<size_t, const SweepVariant*>> variants;
  for (const SweepRun& run : runs) {
    faults.emplace(run.step, run.fault);
    variants.emplace(run.step, run.variant);
    EXPECT_TRUE(run.step < 4 || run.variant->sync);
  }
  EXPECT_EQ(runs.size(), 4 * SweepFaults().size());
  EXPECT_EQ(faults.size(), runs.size());
  EXPECT_EQ(variants.size(), 3 * SweepFaults().size() + 4);
  EXPECT_EQ(runs.back().step, 3U);  // the only repetition
}

TEST(Sweep, ChosenVariantsArePlayedInFull) {
  const SweepChoice choice{{"stop"}, {"async-memory", "sync-always"}};
  EXPECT_EQ(DistinctNames(PlannedRuns(choice)), (3 + 4) * SweepFaults().size());
}

TEST(Sweep, TakesTheOperationsInTurn) {
  const std::vector<SweepRun> runs = PlannedRuns({});
  std::set<const SweepOperation*> first;
  for (size_t i = 0; i < SweepOperations().size(); ++i) first.insert(runs.at(i).operation);
  EXPECT_EQ(first.size(), SweepOperations().size());
}

TEST(Sweep, VariantsPairAnyTwoChoices) {
  std::set<std::tuple<int, int, int>> pairs;
  for (const SweepVariant& variant : SweepVariants()) {
    const int persistence = static_cast<int>(variant.persistence);
    pairs.emplace(0, variant.sync, persistence);
    pairs.emplace(1, variant.endpoints, persistence);
    pairs.emplace(2, variant.sync, variant.endpoints);
  }
  EXPECT_EQ(pairs.size(), 2U * 4 + 2 * 4 + 2 * 2);
}

TEST(Sweep, PlaysOnlyWhatIsChosen) {
  SweepChoice choice{{"stop"}, {"sync-always"}, {"pause"}, 7};
  const std::vector<SweepRun> runs = AllRuns(choice, 3, 10);
  ASSERT_EQ(runs.size(), 1U);
  EXPECT_EQ(runs[0].ToScenario().name, "swept_stop_sync-always_3_pause_7");
  EXPECT_THAT(runs[0].ToScenario().drill.steps, Contains("400ms#7 pause 0 1500ms"));
  EXPECT_TRUE(AllRuns(choice, 3, 6).empty());
}

TEST(Sweep, ASampleHasItsSizeAndDependsOnlyOnTheSeed) {
  for (const size_t size : {1U, 7U, 100U, 2000U}) {
    const SweepChoice choice{.sample = size};
    EXPECT_EQ(DistinctNames(AllRuns(choice, 1, 30)), size);
    EXPECT_EQ(AllRuns(choice, 1, 30), AllRuns(choice, 1, 30));
  }
  std::set<std::tuple<const SweepOperation*, const SweepFault*>> pairs;
  const SweepChoice choice{.sample = SweepOperations().size() * SweepFaults().size()};
  for (const SweepRun& run : AllRuns(choice, 1, 30)) pairs.emplace(run.operation, run.fault);
  EXPECT_EQ(pairs.size(), choice.sample);
  EXPECT_NE(choice.Cases(1)[0].clean.operation, choice.Cases(2)[0].clean.operation);
}

TEST(Sweep, AFaultStrikesAfterTheSameStepsAsInTheRunWithoutFaults) {
  const SweepChoice choice{{"failover-manual"}, {"async-memory"}, {"restart"}, 5};
  const SweepCase one = choice.Cases(1)[0];
  const RunResult clean = RunScenario(one.clean.ToScenario(), NornServerFactory(), {});
  ASSERT_TRUE(clean.passed()) << clean.message;
  const std::vector<std::string>& steps = clean.script.protocol_steps;
  ASSERT_THAT(steps, Contains("node2 sends bus ballot-request"));
  const Scenario faulty = choice.RunsOf(one, steps.size()).at(0).ToScenario();
  const RunResult struck = RunScenario(faulty, NornServerFactory(), {});
  EXPECT_THAT(struck.script.protocol_steps, ElementsAreArray(steps.data(), choice.step));
  EXPECT_EQ(struck.restarts, clean.restarts + 1);
}

}  // namespace
}  // namespace norn::scenarios
