// Whole runs with restarts: an honest log passes every death and every fault of the disk, and each mistake of a log is
// found by the check that is for it.

#include "scenarios/testbed/checkers/standalone/audit.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "scenarios/testbed/checkers/standalone/testing_durable_server.h"
#include "scenarios/testbed/run/runner.h"
#include "scenarios/testbed/spec/names.h"
#include "scenarios/testbed/spec/scenario_file.h"

namespace norn::scenarios {
namespace {

using ::testing::AnyOf;
using ::testing::HasSubstr;

constexpr const char* kLog = R"(
name = "log"
duration = "3s"
checks = ["no_extra_reply", "reply_order", "start_or_reason", "durable_prefix"]
[node.options]
appendonly = "yes"
appendfsync = "always"
[clients]
count = 5
think_time = ["0s", "10ms"]
pipeline = [1, 4]
timeout = "500ms"
[workload]
ledger = 10
select = 1
)";

constexpr const char* kDeaths = R"(
[faults.kill]
every = ["300ms", "900ms"]
lasts = ["1ms", "50ms"]
operations = [0, 20]
[faults.power_loss]
every = ["300ms", "900ms"]
lasts = ["1ms", "50ms"]
operations = [0, 20]
[faults.torn_writes]
every = ["300ms", "900ms"]
lasts = ["1ms", "50ms"]
operations = [0, 20]
[faults.reordered_writes]
every = ["300ms", "900ms"]
lasts = ["1ms", "50ms"]
operations = [0, 20]
)";

constexpr const char* kBrokenDisk = R"(
[faults.io_error]
every = ["500ms", "1s"]
calls = [1, 3]
[faults.failing_sync]
every = ["500ms", "1s"]
[faults.disk_full]
every = ["700ms", "1s"]
lasts = ["50ms", "300ms"]
room = [0, 3000]
[faults.slow_disk]
every = ["500ms", "1s"]
lasts = ["100ms", "300ms"]
latency = ["1ms", "50ms"]
)";

RunResult RunOne(const std::string& toml, LogMistake mistake, uint64_t seed) {
  const auto scenario = ParseScenario(toml, "test.toml");
  EXPECT_TRUE(scenario.ok()) << scenario.status();
  RunOptions options;
  options.seed = seed;
  return RunScenario(*scenario, LogStandInFactory(mistake), options);
}

// What the mistake fails first, over a few seeds: "check: message", or "".
std::string WhatFails(const std::string& toml, LogMistake mistake) {
  for (uint64_t seed = 1; seed <= 40; ++seed) {
    const RunResult result = RunOne(toml, mistake, seed);
    if (!result.passed()) return result.failed_check + ": " + result.message;
  }
  return "";
}

// Plays a few seeds honestly; sums what the faults did.
FaultCounts HonestRuns(const std::string& toml, uint64_t seeds) {
  FaultCounts total{};
  for (uint64_t seed = 1; seed <= seeds; ++seed) {
    const RunResult result = RunOne(toml, LogMistake::kNone, seed);
    EXPECT_EQ(result.failed_check, "") << seed << ": " << result.message << "\n" << result.drawn;
    EXPECT_GT(result.writes_survived + result.disk.lies + result.disk.bits_flipped, 0u);
    for (size_t i = 0; i < kFaultKinds; ++i) total[i].effect += result.faults[i].effect;
  }
  return total;
}

uint64_t EffectOf(const FaultCounts& counts, FaultKind kind) {
  return counts[static_cast<size_t>(kind)].effect;
}

TEST(Durability, AnHonestLogSurvivesEveryDeath) {
  const FaultCounts total = HonestRuns(std::string(kLog) + kDeaths, 30);
  for (const FaultKind kind : {FaultKind::kKill, FaultKind::kPowerLoss, FaultKind::kTornWrites,
                               FaultKind::kReorderedWrites}) {
    EXPECT_GT(EffectOf(total, kind), 0u) << NameOf(kind);
  }
}

TEST(Durability, AnHonestLogSurvivesABrokenDisk) {
  const FaultCounts total = HonestRuns(std::string(kLog) + kDeaths + kBrokenDisk, 30);
  for (const FaultKind kind :
       {FaultKind::kIoError, FaultKind::kFailingSync, FaultKind::kDiskFull, FaultKind::kSlowDisk}) {
    EXPECT_GT(EffectOf(total, kind), 0u) << NameOf(kind);
  }
}

TEST(Durability, ALyingDiskKeepsAPrefixWithWhatWasDurable) {
  const std::string lies = "[faults.lying_sync]\nevery = \"500ms\"\nlasts = \"300ms\"\n";
  const FaultCounts total = HonestRuns(std::string(kLog) + kDeaths + lies, 20);
  EXPECT_GT(EffectOf(total, FaultKind::kLyingSync), 0u);
  // Each death follows a lie.
  const std::string late_deaths =
      kLog + lies + "[faults.torn_writes]\nevery = \"700ms\"\nlasts = \"1ms\"\n";
  EXPECT_THAT(WhatFails(late_deaths, LogMistake::kDropsDamagedLog), HasSubstr("L5"));
  EXPECT_THAT(WhatFails(late_deaths, LogMistake::kForgetsOneInHundred),
              HasSubstr("durable_prefix"));
}

TEST(Durability, AFlippedBitCostsNoEarlierWrites) {
  const std::string rot = std::string(kLog) +
                          "[faults.bit_rot]\nevery = \"500ms\"\ntail = 200\n"
                          "[faults.kill]\nevery = \"700ms\"\nlasts = \"1ms\"\n";
  EXPECT_GT(EffectOf(HonestRuns(rot, 5), FaultKind::kBitRot), 0u);
  EXPECT_THAT(WhatFails(rot, LogMistake::kDropsDamagedLog), HasSubstr("was durable before"));
}

// One bit flips early, and the node dies twice afterwards.
constexpr const char* kOneFlip = R"(
[[plan]]
at = "600ms"
kind = "bit_rot"
tail = 200
[[plan]]
at = "700ms"
kind = "kill"
lasts = "1ms"
[[plan]]
at = "2s"
kind = "kill"
lasts = "1ms"
)";

TEST(Durability, AFlippedBitCostsNoWritesOfALaterLife) {
  const std::string rot = std::string(kLog) + kOneFlip;
  HonestRuns(rot, 2);
  EXPECT_THAT(WhatFails(rot, LogMistake::kForgetsOneInHundred),
              HasSubstr("after the disk's last fault"));
}

// Returns a stand-in that has a manifest with that line, and that starts empty if the manifest has changed.
ServerFactory StandInWithManifest(const std::string& line) {
  return [line](env::Env& env, const ServerOptions&) {
    const std::string path = "appendonlydir/appendonly.aof.manifest";
    if (const auto file = env.disk().Open(path, env::OpenMode::kRead); file.ok()) {
      std::string found(line.size(), '\0');
      EXPECT_TRUE((*file)->Read(0, found).ok());
      if (found != line) env.disk().Remove("stand-in.aof").IgnoreError();
    }
    EXPECT_TRUE(env.disk().MakeDir("appendonlydir").ok());
    EXPECT_TRUE(env.disk().Replace(path, line).ok());
    return std::make_unique<LogStandIn>(env, LogMistake::kNone);
  };
}

TEST(Durability, AFlippedBitInTheManifestCostsOnlyAnIncrementalFile) {
  const Scenario scenario = ParseScenario(std::string(kLog) + kOneFlip, "test.toml").value();
  const auto failures = [&](const std::string& line) {
    std::string messages;
    RunOptions options;
    for (options.seed = 1; options.seed <= 6; ++options.seed)
      messages += RunScenario(scenario, StandInWithManifest(line), options).message;
    return messages;
  };
  EXPECT_EQ(failures("file stand-in.aof seq 1 type i\n"), "");
  EXPECT_THAT(failures("file stand-in.aof seq 1 type b\n"), HasSubstr("was durable before"));
}

TEST(Durability, EveryMistakeIsFound) {
  const std::string deaths = std::string(kLog) + kDeaths;
  EXPECT_THAT(WhatFails(deaths, LogMistake::kRepliesBeforeSync), HasSubstr("durable_prefix"));
  EXPECT_THAT(WhatFails(deaths, LogMistake::kSplitsTransactions),
              AnyOf(HasSubstr("L2"), HasSubstr("L4")));
  EXPECT_THAT(WhatFails(kLog, LogMistake::kForgetsOneInHundred), HasSubstr("durable_prefix"));
  EXPECT_THAT(WhatFails(kLog, LogMistake::kReplaysTwice), HasSubstr("durable_prefix"));
  std::string no_sync = deaths;
  no_sync.replace(no_sync.find("always"), 6, "no");
  EXPECT_THAT(WhatFails(no_sync, LogMistake::kSkipsDamage),
              AnyOf(HasSubstr("L1"), HasSubstr("L2"), HasSubstr("L3"), HasSubstr("L4")));
  EXPECT_THAT(WhatFails(no_sync, LogMistake::kRepliesBeforeSync), "") << "nothing was promised";
  const std::string broken = deaths + kBrokenDisk;
  EXPECT_THAT(WhatFails(broken, LogMistake::kServesAfterLostSync), HasSubstr("durable_prefix"));
  EXPECT_THAT(WhatFails(broken, LogMistake::kDiesSilently), HasSubstr("start_or_reason"));
}

TEST(Durability, SameSeedSameHash) {
  const std::string toml = std::string(kLog) + kDeaths + kBrokenDisk;
  EXPECT_EQ(RunOne(toml, LogMistake::kNone, 5).hash, RunOne(toml, LogMistake::kNone, 5).hash);
}

TEST(DurabilityPromise, FollowsTheOptions) {
  const Instant died = Instant{0} + Duration::Seconds(10);
  PrefixChecker ledger;
  ledger.Saved(7);
  ledger.Complete(ledger.Begin({.keys = {"a"}, .text = "1"}, 0), "+OK\r\n", 5'000'000'000);
  const auto before = [&](const ServerOptions& options, bool slow) {
    return DurabilityPromise::Of(options, slow).PromisedBefore(died, true, ledger);
  };
  const auto before_a_kill = [&](const ServerOptions& options) {
    return DurabilityPromise::Of(options, false).PromisedBefore(died, false, ledger);
  };
  EXPECT_EQ(before({}, false), 7) << "the last SAVE";
  EXPECT_EQ(before({{"appendonly", "no"}, {"appendfsync", "always"}}, false), 7);
  EXPECT_EQ(before({{"appendonly", "yes"}, {"appendfsync", "always"}}, false), kNeverNs);
  EXPECT_EQ(before({{"appendonly", "yes"}, {"appendfsync", "no"}}, false), 0);
  const int64_t everysec = before({{"appendonly", "yes"}}, false);
  EXPECT_LE(everysec, 9'000'000'000);
  EXPECT_LT(before({{"appendonly", "yes"}}, true), 4'000'000'000) << "counted from the last answer";
  EXPECT_EQ(before({{"appendonly", "yes"}, {"no-appendfsync-on-rewrite", "yes"}}, false), 0);
  for (const char* sync : {"always", "everysec", "no"}) {
    EXPECT_EQ(before_a_kill({{"appendonly", "yes"}, {"appendfsync", sync}}), kNeverNs) << sync;
  }
  EXPECT_EQ(before_a_kill({}), 7) << "there is no log";
}

}  // namespace
}  // namespace norn::scenarios
