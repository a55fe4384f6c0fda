#include "scenarios/tools/exhaustive/shard_world.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <cstdlib>

#include "engine/base/plant.h"

namespace norn::scenarios::exhaustive {
namespace {

const ShardConfig kAsyncLog;
const ShardConfig kSyncLog{.sync = true};
const ShardConfig kAsyncSnapshot{.storage = Storage::kSnapshot};
const ShardConfig kAsyncCache{.storage = Storage::kNone};
const ShardConfig kSyncEverySec{.storage = Storage::kEverySec, .sync = true};

// Returns "serves", "waits", "impossible", or the check that fails.
std::string OutcomeOf(const ShardConfig& config, std::string_view text,
                      const ShardWorld::LogSink& log = {}) {
  ShardWorld world(config, log);
  const std::vector<FaultStep> steps = ParseSequence(text).value();
  for (const FaultStep& step : steps) {
    if (!world.violation() && !world.Play(step)) return "impossible";
  }
  const bool serves = world.Finish();
  if (world.violation()) return std::string(world.violation()->check);
  return serves ? "serves" : "waits";
}

TEST(FaultSequence, ParsesItsOwnTextAndRefusesOthers) {
  EXPECT_EQ(SequenceText(ParseSequence("kill0+700  slowload2@3").value()), "kill0+700 slowload2@3");
  for (const char* text : {"kill", "kill0", "kill+1", "kill0+", "kill0+-1", "kill10+1", "melt0+1"})
    EXPECT_FALSE(ParseSequence(text).has_value()) << text;
}

TEST(ShardWorld, RefusesAFaultThatCannotHappen) {
  EXPECT_EQ(OutcomeOf(kAsyncLog, "start0+0"), "impossible");
  EXPECT_EQ(OutcomeOf(kAsyncLog, "kill3+0"), "impossible");
}

TEST(ShardWorld, TheSameStepsGiveTheSameLog) {
  std::array<std::string, 2> logs;
  for (std::string& log : logs)
    OutcomeOf(kSyncLog, "kill0@3 reboot1+700", [&log](const std::string& line) { log += line; });
  EXPECT_NE(logs[0].find("begins"), std::string::npos);
  EXPECT_EQ(logs[0], logs[1]);
}

TEST(ShardWorld, AfterAPowerFailureTheSetAwaitsItsMembersAndThenServes) {
  EXPECT_EQ(OutcomeOf(kSyncEverySec, "kill0+0 kill1+0 lose0+0"), "serves");
  EXPECT_EQ(OutcomeOf(kSyncEverySec, "power0+0 power1+0 lose0+0"), "waits");
  EXPECT_EQ(OutcomeOf(kSyncEverySec, "power0+0 power1+0"), "serves");
}

// The replica saves its win and crashes; the witness saves a promise to the primary and crashes. These are steps 5 and 2, and the
// ranges allow for a change of the numbering.
TEST(ShardWorld, AnUnannouncedWinnerCausesNoDeadlock) {
  for (int win = 3; win <= 7; ++win) {
    for (int promise = 1; promise <= 4; ++promise) {
      const std::string steps =
          fmt::format("failover1@{} power1@{} kill2+4000 start2+7000", win, promise);
      EXPECT_EQ(OutcomeOf(kSyncLog, steps), "serves") << steps;
    }
  }
}

TEST(ShardWorld, APrimaryThatIsAQuorumCommitsNothingByAnUnsavedSet) {
  EXPECT_EQ(OutcomeOf({.storage = Storage::kNone, .sync = true},
                      "kill2+12000 stall0+0 isolate1+1500 kill0+0"),
            "serves");
}

TEST(ShardWorld, AnUnheardWinnerRecoversAShardWhoseLaterPrimaryIsLost) {
  EXPECT_EQ(OutcomeOf({.layout = "ddd", .storage = Storage::kNone},
                      "failover2@6 isolate2@10 stop0+1500 kill1+12000 lose1+1500"),
            "serves");
}

TEST(ShardWorld, YieldingLastsUntilTheMemberAheadCanBeElected) {
  EXPECT_EQ(OutcomeOf(kAsyncSnapshot, "stop0@6 reboot1@3 isolate0+3000"), "serves");
  EXPECT_EQ(OutcomeOf({.storage = Storage::kEverySec}, "reboot0+100 isolate1@3 power1@5"),
            "serves");
  EXPECT_EQ(OutcomeOf({.layout = "ddd", .storage = Storage::kSnapshot},
                      "reboot0@11 save2+12000 stop1@7 reboot0@11 isolate0+100 heal0+12000"),
            "serves");
}

TEST(ShardWorld, AHostWithoutPowerSendsNothingAfterAnIsolation) {
  ShardConfig config = kAsyncLog;
  config.seed = 104;
  EXPECT_EQ(OutcomeOf(config, "isolate1+300 stall1+0 power0+12000 lose0@4"), "serves");
}

TEST(ShardWorld, APrimaryThatHasHeldALeaseHasRecoveredEvenIfItNeverServed) {
  EXPECT_EQ(OutcomeOf({.seed = 104},
                      "isolate2+300 heal2@11 reboot0+1500 failover1+0 stop1@6 stall0@8 lose1+1500"),
            "serves");
}

TEST(ShardWorld, AReplicaThatReturnsAsItsPrimaryExitsLosesNoWrite) {
  ShardConfig config = kAsyncLog;
  config.seed = 117;
  EXPECT_EQ(OutcomeOf(config, "stop1+700 stop0+0 start1+12000"), "serves");
  EXPECT_EQ(OutcomeOf(config, "stop1+700 start1+0 stop0+12000"), "serves");
}

TEST(ShardWorld, AResumedLinkDoesNotMakeOldFilesWin) {
  EXPECT_EQ(OutcomeOf({.layout = "ddd"}, "kill1+100 failover2+1500 power2+12000 start1+12000"),
            "serves");
}

TEST(ShardWorld, AStalledPrimaryGivesWayToAMemberThatWasOnceDenied) {
  EXPECT_EQ(
      OutcomeOf(kSyncEverySec, "stop1@4 start1+300 stall1@1 isolate0+3000 stall0@6 unstall1@12"),
      "serves");
}

TEST(ShardWorld, AStalledPrimaryGivesWayToAMemberThatDeniesItsLease) {
  ShardConfig config = kSyncEverySec;
  config.seed = 98;
  EXPECT_EQ(OutcomeOf(config, "failover1@4 isolate0+3000 heal0@6 reboot0+700 stall1@4"), "serves");
}

TEST(ShardWorld, ARestartedReplicaDoesNotReplaceThePrimaryThatItHasJustResumedFrom) {
  const ShardConfig config{.layout = "ddd", .storage = Storage::kEverySec, .seed = 98};
  EXPECT_EQ(OutcomeOf(config, "failover1+3000 isolate2+300 isolate1@3 kill0@7 heal2@6 start0@12"),
            "serves");
}

TEST(ShardWorld, ARestartedPrimaryYieldsToAMemberThatHasNotStoredItsSet) {
  ShardConfig config = kSyncEverySec;
  config.seed = 107;
  EXPECT_EQ(OutcomeOf(config, "kill1+3000 start1+300 stall1+300 kill1+0 stall0+100 stop0+100"),
            "serves");
}

TEST(ShardWorld, AReportFromBeforeTheResumeDoesNotEndARecovery) {
  EXPECT_EQ(OutcomeOf({.seed = 107}, "pause0+0 reboot1+3000 pause0+0"), "serves");
}

TEST(ShardWorld, AReplicaThatDiesInEveryLoadDoesNotStopItsRestartedPrimary) {
  for (const char* steps : {"crashloop1+0 reboot0+0", "reboot0+0 slowloop1+0"})
    EXPECT_EQ(OutcomeOf(kAsyncSnapshot, steps), "serves") << steps;
}

TEST(ShardWorld, AReplicaThatLagsReplacesAPrimaryThatDiesInEveryLoad) {
  EXPECT_EQ(OutcomeOf(kAsyncLog, "isolate1+3000 crashloop0+0"), "serves");
}

TEST(ShardWorld, ARestartedReplicaStillWaitsForAPrimaryWithFilesThatDiesInEveryLoad) {
  EXPECT_EQ(OutcomeOf(kAsyncLog, "kill1+12000 crashloop0+0"), "waits");
}

TEST(ShardWorld, ACacheElectsAnEmptyReplica) {
  EXPECT_EQ(OutcomeOf(kAsyncCache, "kill1+0 kill0+0 lose0+0"), "serves");
  EXPECT_EQ(OutcomeOf({.storage = Storage::kNone, .sync = true}, "kill1+0 kill0+0 lose0+0"),
            "serves");
}

TEST(ShardWorld, ALeftoverSnapshotDoesNotOutrankTheRestartedPrimary) {
  EXPECT_EQ(OutcomeOf(kAsyncCache, "save1+700 kill1+0 kill0+0 kill2+0"), "serves");
}

struct PlantedSequence {
  std::string_view plant;
  const ShardConfig& config;
  std::string_view steps;
  std::string check;
};

// A plant stays chosen for the rest of its process.
[[noreturn]] void PrintOutcomeAndExit(const PlantedSequence& row) {
  ChoosePlant(row.plant);
  fmt::print(stderr, "{}\n", OutcomeOf(row.config, row.steps));
  std::_Exit(0);
}

TEST(ShardWorldDeathTest, EachCheckFindsAPlantedBug) {
  const PlantedSequence rows[] = {
      {"long-lease", kAsyncLog, "pause0+0", "single_writer"},
      {"sync-outsider", kSyncLog, "power1+3000 power0+1500 start1+12000", "committed_kept"},
      {"files-of-won-term", kAsyncSnapshot, "failover1+700 reboot1+0", "position_true"},
      {"member-never-yields", kSyncLog, "kill0+0 restore0+0", "best_recovers"},
      {"nothing-aside", kAsyncLog, "kill0+0 kill1+0 wipe0+20000", "last_copy_kept"},
      {"hung-disk-leads", kSyncLog, "stall0+0", "bounded_outage"},
      {"waiting-ages-data", kAsyncLog, "kill2+0 kill0+12000 lose0+0", "shard_recovers"},
      {"pause-keeps-offset", kAsyncLog, "failover1+700", "planned_loses_nothing"},
      {"kill-unnoticed", kAsyncLog, "kill0+12000", "bounded_outage"},
      {"slow-election", kAsyncLog, "power0+12000", "bounded_outage"},
  };
  for (const PlantedSequence& row : rows) {
    EXPECT_EQ(OutcomeOf(row.config, row.steps), "serves") << row.plant;
    if (!kPlantsCompiledIn) continue;
    EXPECT_EXIT(PrintOutcomeAndExit(row), ::testing::ExitedWithCode(0), row.check) << row.plant;
  }
}

}  // namespace
}  // namespace norn::scenarios::exhaustive
