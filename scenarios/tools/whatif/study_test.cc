// From runs to figures, advice and the exit code; and the runs themselves, in small.

#include "scenarios/tools/whatif/study.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "scenarios/testbed/nodes/norn_server.h"
#include "scenarios/testbed/nodes/releases.h"
#include "scenarios/testbed/spec/scenario_file.h"
#include "scenarios/tools/whatif/study_report.h"

namespace norn::scenarios {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;

Setting SmallSetting(size_t zones = 3, const std::string& timeout_ms = "500") {
  Setting setting{SpreadSite(3, 1, zones).value(), {}, 100};
  setting.options.simulated = {{"cluster-node-timeout", timeout_ms},
                               {"repl-diskless-sync-delay", "0"}};
  return setting;
}

std::string OptionOfStory(const Scenario& story, const std::string& name) {
  const auto option = std::ranges::find(story.node.options, name, &OptionChoice::name);
  return option == story.node.options.end() ? "" : option->values[0];
}

// An outage is the node timeout and 10 ms a seed; a partition loses a write a seed unless replication is synchronous.
std::optional<std::vector<Trial>> PlayByFormula(const std::vector<Scenario>& stories) {
  std::vector<Trial> trials;
  for (const Scenario& story : stories) {
    const bool loses =
        story.name == "partition" && OptionOfStory(story, "target-sync-replicas").empty();
    trials.push_back(
        {.seed = static_cast<uint64_t>(story.seed),
         .outage_ms = std::stoll(OptionOfStory(story, "cluster-node-timeout")) + 10 * story.seed,
         .lost = loses ? story.seed : 0,
         .acknowledged = 100});
  }
  return trials;
}

Study StudyByFormula(const std::string& timeout_ms, uint64_t seeds = 10) {
  Study study{
      SmallSetting(3, timeout_ms), 1, seeds, {{Question::kHost}, {Question::kPartition}}, {}};
  EXPECT_TRUE(FindFigures(study, PlayByFormula));
  return study;
}

TEST(Study, HasEachFigureWithItsSeedAndP99FromAHundredOn) {
  EXPECT_THAT(StudyText(StudyByFormula("15000")),
              testing::ContainsRegex(
                  "partition +15.050 s \\(5\\) +15.100 s \\(10\\) +5 \\(5\\) +10 \\(10\\)\n"));
  EXPECT_THAT(StudyText(StudyByFormula("15000", 99)), Not(HasSubstr("p99")));
  EXPECT_THAT(StudyJson(StudyByFormula("15000", 100)),
              HasSubstr(R"("p99":{"seconds":15.990,"ended":true,"seed":99})"));
}

TEST(Study, AdvisesOnlyWhatHelpedInTheRuns) {
  Study study = StudyByFormula("15000");
  ASSERT_TRUE(FindAdvice(study, PlayByFormula));
  ASSERT_EQ(study.advice.size(), 2u);
  EXPECT_THAT(StudyText(study),
              HasSubstr("cluster-node-timeout 5000: silent host, outage 15.100 s -> 5.100 s"));
  EXPECT_THAT(
      StudyText(study),
      HasSubstr(
          "target-sync-replicas 1: partition, outage 15.100 s -> 15.100 s, lost writes 10 -> 0"));
  Study tuned = StudyByFormula("2200");
  tuned.findings.pop_back();
  ASSERT_TRUE(FindAdvice(tuned, PlayByFormula));
  EXPECT_THAT(tuned.advice, IsEmpty());
}

TEST(Study, TriesAdviceWithTheDefaultsThatFollowFromIt) {
  Study study = StudyByFormula("15000");
  study.setting.options = ReadSiteOptions("", {"save="}, {}).value();
  std::vector<std::string> targets;  // of the scenarios with an AOF
  ASSERT_TRUE(FindAdvice(study, [&targets](const std::vector<Scenario>& stories) {
    for (const Scenario& story : stories) {
      if (OptionOfStory(story, "appendonly") == "yes")
        targets.push_back(OptionOfStory(story, "target-sync-replicas"));
    }
    return PlayByFormula(stories);
  }));
  EXPECT_THAT(targets, ElementsAre("default", "default", "default"));
}

TEST(Study, ABoundDecides) {
  Study study = StudyByFormula("5000");
  JudgeStudy(study, {{5100, 10}, std::nullopt});
  EXPECT_TRUE(study.passed());
  JudgeStudy(study, {{5099, 9}, std::nullopt});
  EXPECT_THAT(study.findings[1].fails,
              ElementsAre("worst outage: 5.100 s with seed 10, and the bound is 5.099 s",
                          "worst loss: 10 with seed 10, and the bound is 9"));
  EXPECT_THAT(StudyJunit(study),
              HasSubstr("<failure message=\"worst outage: 5.100 s with seed 10"));
}

TEST(Study, AFailedBoundNamesTheSettingThatCausedIt) {
  Study study = StudyByFormula("15000");
  const Bounds bounds{{6000, 0}, std::nullopt};
  ASSERT_TRUE(FindCauses(study, bounds, PlayByFormula));
  JudgeStudy(study, bounds);
  EXPECT_THAT(
      study.findings[1].fails,
      ElementsAre(HasSubstr("the cause is cluster-node-timeout 15000: with 5000 it is 5.100 s"),
                  HasSubstr("the cause is target-sync-replicas 0: with 1 it is 0")));
}

TEST(Study, ValkeyGetsNoOptionAndNoAdviceOfNorn) {
  Study valkey = StudyByFormula("15000");
  valkey.setting.valkey = true;
  valkey.setting.options.simulated["min-sync-replicas"] = "1";
  valkey.setting.options = OptionsOfValkey(valkey.setting.options);
  ASSERT_TRUE(FindAdvice(valkey, PlayByFormula));
  ASSERT_EQ(valkey.advice.size(), 1u);
  EXPECT_EQ(valkey.advice[0].setting, "cluster-node-timeout 5000");
  EXPECT_THAT(StudyText(valkey), HasSubstr("only norn has them: min-sync-replicas"));
}

TEST(Study, ABaselineIsOfOneServerOrOfBoth) {
  Study valkey = StudyByFormula("7000");
  valkey.setting.valkey = true;
  const std::string both = ComparisonJson(valkey, StudyByFormula("5000"));
  EXPECT_EQ(ReadBaseline(both, "valkey").value().rows[0].worst[0], 7100);
  EXPECT_EQ(ReadBaseline(both, "norn").value().rows[0].worst[0], 5100);
  EXPECT_FALSE(ReadBaseline(StudyJson(valkey), "norn").ok());
}

TEST(Study, ABaselineOfAnEarlierReleaseNeedNotHaveTheReturningHost) {
  Study study = StudyByFormula("5000");
  std::string json = StudyJson(study);
  study.findings[0].question = Question::kReturn;
  Study earlier = study;
  JudgeStudy(study, {{}, ReadBaseline(json).value()});
  EXPECT_FALSE(study.passed());
  json.replace(json.find("\"server\""), 8, "\"other\"");
  JudgeStudy(earlier, {{}, ReadBaseline(json).value()});
  EXPECT_TRUE(earlier.passed());
}

TEST(Study, ItsJsonIsTheNextBaseline) {
  const Bounds bounds{{}, ReadBaseline(StudyJson(StudyByFormula("5000"))).value()};
  for (const auto& [timeout_ms, passes] :
       {std::pair("4000", true), {"5400", true}, {"5600", false}}) {
    Study study = StudyByFormula(timeout_ms);
    JudgeStudy(study, bounds);
    EXPECT_EQ(study.passed(), passes) << timeout_ms;
  }
  for (const char* text : {"", "[]", "{\"faults\":[]}", "killed process 0.3 s"})
    EXPECT_FALSE(ReadBaseline(text).ok());
}

TEST(Study, WhatWasNotTestedNeverMeetsABound) {
  Study study = StudyByFormula("5000");
  study.findings.push_back({Question::kUpgrade, "no engine"});
  JudgeStudy(study, {});
  EXPECT_TRUE(study.passed());
  study.findings[0].trials[3].unended = true;
  study.findings[1].trials[2].problem = {"x"};
  JudgeStudy(study, {{3'600'000, std::nullopt}, std::nullopt});
  EXPECT_THAT(study.findings[0].fails, ElementsAre(HasSubstr("no end with seed 4")));
  EXPECT_THAT(study.findings[1].fails, ElementsAre("no figures: seed 3: x"));
  EXPECT_THAT(study.findings[2].fails, ElementsAre(HasSubstr("could not be asked")));
}

TEST(Study, AnOutageWithoutEndMeetsNoBoundAndNoBaseline) {
  Study endless = StudyByFormula("5000");
  endless.findings[0].trials[3].unended = true;
  const Baseline same = ReadBaseline(StudyJson(endless)).value();
  for (const Bounds& bounds :
       {Bounds{}, Bounds{{std::nullopt, 99}, std::nullopt}, Bounds{{}, same}}) {
    Study study = endless;
    JudgeStudy(study, bounds);
    EXPECT_EQ(study.passed(), !bounds.any());
  }
}

TEST(Study, AnEmptiedShardMeetsNoBound) {
  Study study = StudyByFormula("5000");
  const Baseline before = ReadBaseline(StudyJson(study)).value();
  Baseline only_counted = before;
  only_counted.rows[1].knows_shard_loss = false;
  study.findings[1].trials[2].shard_loss = ShardLoss::kAllData;
  EXPECT_THAT(StudyText(study),
              HasSubstr("partition, seed 3: a shard is emptied, and all its data is lost"));
  const auto passes = [&study](const Bounds& bounds) {
    Study judged = study;
    JudgeStudy(judged, bounds);
    return judged.passed();
  };
  EXPECT_FALSE(passes({{std::nullopt, 1000}, std::nullopt}));
  EXPECT_FALSE(passes({{}, before}));
  EXPECT_TRUE(passes({{}, only_counted}));
  EXPECT_TRUE(passes({{}, ReadBaseline(StudyJson(study)).value()}));
}

TEST(Study, WarnsOfEndpointsWithinOneZone) {
  Study study = StudyByFormula("5000");
  Site& site = study.setting.site;
  site.endpoint_clients = true;
  site.others = {{"one", "one", "a", LayoutRole::kEndpoint},
                 {"two", "two", "a", LayoutRole::kEndpoint}};
  EXPECT_THAT(StudyText(study), HasSubstr("All endpoints lie"));
  site.others[1].zone = "b";
  EXPECT_THAT(StudyText(study), testing::Not(HasSubstr("All endpoints lie")));
}

TEST(Study, NamesOfTheUserStayText) {
  Study study = StudyByFormula("5000");
  study.setting.site.notes = {"<script>\x1b"};
  EXPECT_THAT(StudyPage(study, true), Not(HasSubstr("<script>")));
  EXPECT_THAT(StudyJunit(study), Not(HasSubstr("<script>")));
  EXPECT_THAT(StudyText(study), Not(HasSubstr("\x1b")));
}

TEST(Questions, EachStoryReadsBackAsItIs) {
  for (const QuestionRow& row : kQuestions) {
    const std::string text = ScenarioText(StoryOf(SmallSetting(), row.question, 2));
    const absl::StatusOr<Scenario> read = ParseScenario(text, "x.toml");
    ASSERT_TRUE(read.ok()) << read.status();
    EXPECT_EQ(ScenarioText(*read), text);
  }
}

TEST(Questions, ASilentHostTakesAllItsNodes) {
  Setting setting = SmallSetting();
  setting.site.shards[2][1].host = setting.site.shards[2][0].host;
  const faults::FaultPlan plan = *StoryOf(setting, Question::kHost, 1).plan;
  ASSERT_EQ(plan.size(), 2u);
  EXPECT_EQ(plan[0].target, 2u);
  EXPECT_EQ(plan[1].target, 5u);
}

TEST(PlayTrial, APartitionCostsTheNodeTimeoutAndWrites) {
  const Trial trial =
      PlayTrial(StoryOf(SmallSetting(), Question::kPartition, 1), NornServerFactory());
  EXPECT_STREQ(trial.problem.data(), "");
  EXPECT_GT(trial.outage_ms, 0);
  EXPECT_LT(trial.outage_ms, 1000);
  EXPECT_FALSE(trial.unended);
  EXPECT_GT(trial.lost, 0);
  EXPECT_EQ(trial.shard_loss, ShardLoss::kNone);
}

Trial PlayModel(Setting setting, Question question, bool valkey) {
  setting.valkey = valkey;
  setting.writes_per_second = 25;
  const Trial trial = PlayTrial(StoryOf(setting, question, 1), WithModels(NornServerFactory()));
  EXPECT_STREQ(trial.problem.data(), "");
  return trial;
}

TEST(ValkeyModel, WaitsForTheNodeTimeoutAndAMajorityOfPrimaries) {
  Setting setting = SmallSetting(3, "1000");
  EXPECT_THAT(PlayModel(setting, Question::kKill, true).outage_ms,
              testing::AllOf(testing::Gt(1000), testing::Lt(2000)));
  setting.site = SpreadSite(2, 1, 3).value();
  EXPECT_TRUE(PlayModel(setting, Question::kKill, true).unended);
}

TEST(ValkeyModel, StartsTheNodeTimeoutHalfATimeoutAfterTheKill) {
  EXPECT_NEAR(
      static_cast<double>(PlayModel(SmallSetting(3, "15000"), Question::kKill, true).outage_ms),
      23'000, 1500);
}

TEST(ValkeyModel, PausesWritesBeforeItFailsOverAtSigterm) {
  Setting setting = SmallSetting(3, "5000");
  setting.options.simulated["shutdown-on-sigterm"] = "failover";
  const Trial trial = PlayTrial(StoryOf(SettingOfValkey(setting), Question::kRestart, 1),
                                WithModels(ReleasesFactory(NornServerFactory(), nullptr)));
  EXPECT_STREQ(trial.problem.data(), "");
  EXPECT_THAT(trial.outage_ms, testing::AllOf(testing::Gt(100), testing::Lt(1500)));
  EXPECT_EQ(trial.lost, 0);
}

TEST(PlayTrial, AnOutageBeginsWithTheFirstWriteThatWaitsForASilentReplica) {
  Setting setting = SmallSetting(3, "5000");
  setting.site = SpreadSite(1, 2, 3).value();
  setting.options.simulated.insert({{"target-sync-replicas", "2"}, {"min-sync-replicas", "1"}});
  const int64_t silent_ms = PlayModel(setting, Question::kHost, false).outage_ms;
  EXPECT_LT(std::abs(PlayModel(setting, Question::kPartition, false).outage_ms - silent_ms), 300);
  // The primary now answers for about 2 s more.
  setting.options.simulated["durability-max-lag"] = "2";
  EXPECT_LT(std::abs(PlayModel(setting, Question::kPartition, false).outage_ms + 2000 - silent_ms),
            500);
}

TEST(PlayTrial, ASlowCommitIsNoOutage) {
  Setting setting = SmallSetting(3, "5000");
  setting.options.simulated["target-sync-replicas"] = "1";
  setting.latency_ns = Duration::Millis(100).ns;
  setting.writes_per_second = 10;
  Scenario calm = StoryOf(setting, Question::kKill, 1);
  calm.plan.reset();
  const Trial trial = PlayTrial(calm, NornServerFactory());
  EXPECT_GT(trial.acknowledged, 0);
  EXPECT_EQ(trial.outage_ms, 0);
}

TEST(PlayTrial, AWitnessVotesAndAnEndpointDoesNot) {
  Setting setting = SmallSetting();
  setting.options.simulated.insert({{"cluster-single-shard", "yes"}, {"appendonly", "yes"}});
  for (const LayoutRole role : {LayoutRole::kEndpoint, LayoutRole::kWitness}) {
    setting.site = SpreadSite(1, 1, 3, {role}).value();
    EXPECT_EQ(PlayModel(setting, Question::kKill, false).unended, role == LayoutRole::kEndpoint);
  }
  setting.site.shards[0][1].role = LayoutRole::kNoFailover;
  EXPECT_TRUE(PlayModel(setting, Question::kKill, false).unended);
}

TEST(PlayTrial, CountsTheLostWritesOfEndpoints) {
  Setting setting = SmallSetting();
  setting.site = SpreadSite(1, 0, 3, {LayoutRole::kEndpoint}).value();
  setting.site.endpoint_clients = true;
  setting.options.simulated["save"] = "";
  const Trial trial = PlayModel(setting, Question::kReturn, false);
  EXPECT_GT(trial.lost, 20);
  EXPECT_EQ(trial.shard_loss, ShardLoss::kAllData);
}

TEST(PlayTrial, AnEndpointPortAloneChangesNoClient) {
  Setting setting = SmallSetting(3, "2000");
  setting.options.simulated["endpoint-port"] = "6380";
  const int64_t of_cluster_clients = PlayModel(setting, Question::kPartition, false).lost;
  setting.site.endpoint_clients = true;
  EXPECT_GT(of_cluster_clients, 2 * PlayModel(setting, Question::kPartition, false).lost);
}

TEST(PlayTrial, TheLossOfTheOnlyEndpointIsAnOutage) {
  Setting setting = SmallSetting();
  setting.site.others = {{"proxy", setting.site.shards[0][0].host, "a", LayoutRole::kEndpoint}};
  EXPECT_FALSE(PlayModel(setting, Question::kHost, false).unended);
  setting.site.endpoint_clients = true;
  EXPECT_TRUE(PlayModel(setting, Question::kHost, false).unended);
  setting.options.simulated["endpoint-port"] = "6380";
  EXPECT_FALSE(PlayModel(setting, Question::kHost, false).unended);
}

TEST(ValkeyModel, APrimaryThatReturnsEmptyKeepsItsRole) {
  Setting setting = SmallSetting(3, "1000");
  setting.options.simulated["save"] = "";
  const Trial emptied = PlayModel(setting, Question::kReturn, true);
  EXPECT_GT(emptied.lost, 0);
  EXPECT_EQ(emptied.shard_loss, ShardLoss::kAllData);
  EXPECT_EQ(PlayModel(setting, Question::kReturn, false).lost, 0);
}

TEST(ValkeyModel, APrimaryThatLoadsIsNotReplaced) {
  Setting setting = SmallSetting(3, "1000");
  setting.options.simulated["appendonly"] = "yes";
  setting.data.bytes = 3 * setting.data.load_bytes_per_second;
  EXPECT_NEAR(static_cast<double>(PlayModel(setting, Question::kReturn, true).outage_ms),
              500 + 3000 + 2000, 200);
}

TEST(DataModel, AFullSyncTakesItsTimeAndOutlastsTheReplicationTimeout) {
  Setting setting = SmallSetting(3, "1000");
  setting.options.simulated.insert({{"save", ""},
                                    {"min-replicas-to-write", "1"},
                                    {"repl-timeout", "3"},
                                    {"repl-ping-replica-period", "1"}});
  setting.data = {.bytes = 500, .link_bytes_per_second = 100};
  const Trial trial = PlayModel(setting, Question::kReturn, false);
  EXPECT_FALSE(trial.unended);
  EXPECT_GT(trial.outage_ms, 5000);
}

TEST(PlayTrial, TheOnlyZoneHasNoEnd) {
  const Trial trial = PlayTrial(StoryOf(SmallSetting(1), Question::kZone, 1), NornServerFactory());
  EXPECT_STREQ(trial.problem.data(), "");
  EXPECT_TRUE(trial.unended);
}

TEST(PlayTrial, ARestartThatIsNotThroughHasNoFigures) {
  Scenario story = StoryOf(SmallSetting(), Question::kRestart, 1);
  story.duration_ns = Duration::Seconds(2).ns;
  EXPECT_THAT(PlayTrial(story, ReleasesFactory(NornServerFactory(), nullptr)).problem.data(),
              HasSubstr("were restarted in time"));
}

}  // namespace
}  // namespace norn::scenarios
