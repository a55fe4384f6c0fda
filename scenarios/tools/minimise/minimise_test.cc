#include "scenarios/tools/minimise/minimise.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <functional>
#include <optional>
#include <utility>
#include <vector>

#include "scenarios/testbed/run/drawn.h"
#include "scenarios/testbed/spec/scenario_file.h"

namespace norn::scenarios {
namespace {

constexpr const char* kStory = R"(
name = "story"
duration = "10s"
swarm = true
seed = 9
[node]
threads = [1, 8]
[node.options]
hz = [1, 10, 100]
maxmemory = ["100mb", "200mb"]
appendonly = "yes"
[clients]
count = [5, 30]
[workload]
read = 5
write = 5
scan = 1
[faults.reset]
every = ["10ms", "50ms"]
[faults.pause]
every = ["50ms", "300ms"]
lasts = ["1ms", "20ms"]
[faults.crash]
every = ["200ms", "900ms"]
lasts = ["1ms", "20ms"]
)";

Scenario Story() {
  auto scenario = ParseScenario(kStory, "story.toml");
  EXPECT_TRUE(scenario.ok()) << scenario.status();
  // Every kind happens, whatever the swarm would spare.
  scenario->swarm = false;
  return *scenario;
}

size_t CountOf(const Scenario& scenario, FaultKind kind) {
  return static_cast<size_t>(
      std::count_if(scenario.plan->begin(), scenario.plan->end(),
                    [kind](const faults::PlannedFault& fault) { return fault.kind == kind; }));
}

bool HasOption(const Scenario& scenario, const std::string& name, const std::string& value) {
  const Drawn drawn = Draw(scenario, static_cast<uint64_t>(scenario.seed));
  return std::count(drawn.options.begin(), drawn.options.end(), std::pair(name, value)) > 0;
}

// The check that the scenario fails, "" if none.
using PlayForCheck = std::function<std::string(const Scenario&)>;

class StandInPlayer final : public CandidatePlayer {
 public:
  explicit StandInPlayer(PlayForCheck play, size_t slots = 1)
      : play_(std::move(play)), answers_(slots) {}
  size_t slots() const override { return answers_.size(); }
  void Begin(size_t slot, const Scenario& scenario, const std::string& wanted) override {
    EXPECT_FALSE(answers_[slot].has_value()) << "slot " << slot << " is taken";
    answers_[slot] = play_(scenario);
    if (wanted.empty()) ++whole_runs;
  }
  std::string Await(size_t slot) override { return *std::exchange(answers_[slot], std::nullopt); }
  void Drop(size_t slot) override { answers_[slot].reset(); }

  uint64_t whole_runs = 0;

 private:
  const PlayForCheck play_;
  std::vector<std::optional<std::string>> answers_;
};

bool GoOn(const MinimiseProgress&) { return true; }

MinimiseResult Small(const Scenario& scenario, const PlayForCheck& play, uint64_t runs = 2000) {
  StandInPlayer player(play);
  return Minimise(scenario, runs, player, GoOn);
}

TEST(Minimise, KeepsWhatTheFailureNeeds) {
  const Scenario story = Story();
  const Drawn drawn = Draw(story, 9);
  const std::string hz = drawn.options[1].second;  // read in the order of their names
  const MinimiseResult small = Small(story, [&](const Scenario& s) -> std::string {
    const bool fails = CountOf(s, FaultKind::kPause) >= 2 && CountOf(s, FaultKind::kCrash) >= 1 &&
                       HasOption(s, "hz", hz) && s.clients.count.high >= 7 &&
                       s.weights[static_cast<size_t>(Family::kWrite)] > 0;
    return fails ? "linearizability" : "";
  });
  EXPECT_EQ(small.check, "linearizability");
  EXPECT_EQ(small.scenario.plan->size(), 3u);
  EXPECT_EQ(CountOf(small.scenario, FaultKind::kPause), 2u);
  EXPECT_EQ(CountOf(small.scenario, FaultKind::kCrash), 1u);
  ASSERT_EQ(small.scenario.node.options.size(), 1u);
  EXPECT_EQ(small.scenario.node.options[0].values, std::vector<std::string>{hz});
  EXPECT_EQ(small.scenario.clients.count, (Range{7, 7}));
  EXPECT_EQ(small.scenario.node.threads, (Range{1, 1}));
  EXPECT_EQ(small.scenario.weights[static_cast<size_t>(Family::kRead)], 0);
  EXPECT_EQ(small.scenario.weights[static_cast<size_t>(Family::kScan)], 0);
  EXPECT_LT(small.scenario.duration_ns, story.duration_ns);
  EXPECT_LT(small.runs, 400u);
}

TEST(Minimise, AnotherFailureIsNotTheSame) {
  const MinimiseResult small = Small(Story(), [](const Scenario& s) -> std::string {
    return CountOf(s, FaultKind::kCrash) > 0 ? "first" : "second";
  });
  EXPECT_EQ(small.check, "first");
  EXPECT_EQ(CountOf(small.scenario, FaultKind::kCrash), 1u);
  EXPECT_EQ(small.scenario.plan->size(), 1u);
}

TEST(Minimise, ARunThatPassesIsLeftAlone) {
  const MinimiseResult small = Small(Story(), [](const Scenario&) -> std::string { return ""; });
  EXPECT_EQ(small.check, "");
  EXPECT_EQ(small.runs, 1u);
}

TEST(Minimise, EndsWithItsBudget) {
  const MinimiseResult small = Small(
      Story(), [](const Scenario& s) -> std::string { return s.plan->size() > 40 ? "x" : ""; }, 25);
  EXPECT_EQ(small.runs, 25u);
  EXPECT_GT(small.scenario.plan->size(), 40u);
}

TEST(Minimise, HowManyArePlayedAtOnceDoesNotMatter) {
  const auto play = [](const Scenario& s) -> std::string {
    const bool fails = CountOf(s, FaultKind::kPause) >= 3 && CountOf(s, FaultKind::kCrash) >= 2 &&
                       s.clients.count.high >= 4;
    return fails ? "x" : "";
  };
  StandInPlayer one(play), four(play, 4);
  const MinimiseResult alone = Minimise(Story(), 2000, one, GoOn);
  const MinimiseResult together = Minimise(Story(), 2000, four, GoOn);
  EXPECT_EQ(alone.runs, together.runs);
  EXPECT_EQ(ScenarioText(alone.scenario), ScenarioText(together.scenario));
  EXPECT_EQ(alone.scenario.plan->size(), 5u);
}

TEST(Minimise, WhatFailsOtherwiseWhenPlayedToItsEndIsNotTheSame) {
  // With few faults another check fails too, after the wanted one, and is the one that a run is named after.
  class Hasty final : public CandidatePlayer {
   public:
    size_t slots() const override { return 1; }
    void Begin(size_t, const Scenario& s, const std::string& wanted) override {
      const bool few = s.plan->size() < 10;
      answer_ = s.plan->empty() ? "" : few && wanted.empty() ? "earlier" : "wanted";
    }
    std::string Await(size_t) override { return answer_; }
    void Drop(size_t) override {}

   private:
    std::string answer_;
  };
  Hasty player;
  const MinimiseResult small = Minimise(Story(), 2000, player, GoOn);
  EXPECT_EQ(small.check, "wanted");
  EXPECT_EQ(small.scenario.plan->size(), 10u);
}

TEST(Minimise, EndsWhenItIsToldTo) {
  StandInPlayer player([](const Scenario&) -> std::string { return "x"; });
  const MinimiseResult small =
      Minimise(Story(), 2000, player, [](const MinimiseProgress& now) { return now.runs < 3; });
  EXPECT_EQ(small.check, "x");
  EXPECT_LE(small.runs, 4u);
}

TEST(Minimise, WhatIsLeftReadsBack) {
  const MinimiseResult small = Small(Story(), [](const Scenario& s) -> std::string {
    return CountOf(s, FaultKind::kPause) > 0 ? "x" : "";
  });
  const auto again = ParseScenario(ScenarioText(small.scenario), "small.toml");
  ASSERT_TRUE(again.ok()) << again.status();
  EXPECT_EQ(again->plan, small.scenario.plan);
  EXPECT_EQ(again->seed, 9);
  EXPECT_EQ(ScenarioText(*again), ScenarioText(small.scenario));
}

TEST(Minimise, AClusterKeepsTheNodesAndOrdersThatItMust) {
  auto story = ParseScenario(R"(
name = "story"
duration = "10s"
seed = 9
[cluster]
shards = [3, 5]
replicas = 2
old_nodes = [2, 4]
failover_every = ["1s", "2s"]
move_every = ["1s", "2s"]
bump_every = "1s"
wait_percent = 10
[clients]
count = 5
[workload]
write = 5
read = 1
[faults.crash]
every = ["200ms", "900ms"]
lasts = ["1ms", "20ms"]
)",
                             "story.toml");
  ASSERT_TRUE(story.ok()) << story.status();
  const MinimiseResult small = Small(*story, [](const Scenario& s) -> std::string {
    const bool fails = s.cluster.shards.low >= 2 && s.cluster.move_every_ns.high > 0 &&
                       s.cluster.old_nodes.low >= 1 && CountOf(s, FaultKind::kCrash) > 0;
    return fails ? "x" : "";
  });
  EXPECT_EQ(small.scenario.cluster.shards, (Range{2, 2}));
  EXPECT_EQ(small.scenario.cluster.replicas, (Range{1, 1}));
  EXPECT_EQ(small.scenario.cluster.old_nodes, (Range{1, 1}));
  EXPECT_EQ(small.scenario.cluster.move_every_ns, story->cluster.move_every_ns);
  EXPECT_EQ(small.scenario.cluster.failover_every_ns, (Range{0, 0}));
  EXPECT_EQ(small.scenario.cluster.bump_every_ns, (Range{0, 0}));
  EXPECT_EQ(small.scenario.cluster.wait_percent, 0);
  EXPECT_EQ(small.scenario.plan->size(), 1u);
  EXPECT_EQ(small.scenario.weights[static_cast<size_t>(Family::kRead)], 0);
  const auto again = ParseScenario(ScenarioText(small.scenario), "small.toml");
  ASSERT_TRUE(again.ok()) << again.status();
  EXPECT_EQ(ScenarioText(*again), ScenarioText(small.scenario));
}

TEST(Minimise, FaultsOfManyStrikeNoMoreThanTheyMust) {
  Scenario story = Story();
  story.plan.emplace();
  story.plan->push_back({.kind = FaultKind::kKPrimaries, .amount = 9});
  story.plan->push_back({.kind = FaultKind::kSwizzle, .amount = 4});
  const MinimiseResult small = Small(story, [](const Scenario& s) -> std::string {
    int64_t primaries = 0;
    for (const faults::PlannedFault& fault : *s.plan) {
      if (fault.kind == FaultKind::kKPrimaries) primaries += fault.amount;
    }
    return primaries >= 3 && CountOf(s, FaultKind::kSwizzle) > 0 ? "x" : "";
  });
  ASSERT_EQ(small.scenario.plan->size(), 2u);
  EXPECT_EQ(small.scenario.plan->front().amount, 3);
  EXPECT_EQ(small.scenario.plan->back().amount, 1);
}

}  // namespace
}  // namespace norn::scenarios
