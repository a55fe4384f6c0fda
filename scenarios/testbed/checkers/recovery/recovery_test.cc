// Each invariant of recovery reports a fault that the engine is known to have, and none reports an ordinary failover.

#include <fmt/format.h>
#include <gtest/gtest.h>
#include <string>
#include "scenarios/testbed/nodes/norn_server.h"
#include "scenarios/testbed/run/runner.h"
#include "scenarios/testbed/spec/scenario_file.h"

namespace norn::scenarios {
namespace {

std::string FailedRecoveryCheck(const std::string& options, const std::string& steps) {
  const std::string text = fmt::format(R"(name = "x"
duration = "2s"
checks = "all"
strict_recovery = true
clients.count = 1
cluster = {{shards = 2, replicas = 1, node_timeout = "500ms"}}
node.options = {{repl-diskless-sync-delay = 0, {}}}
drill.steps = [{}])",
                                       options, steps);
  return RunScenario(ParseScenario(text, "x.toml").value(), NornServerFactory(), {}).failed_check;
}

TEST(RecoveryInvariants, HoldInAnOrdinaryFailover) {
  EXPECT_EQ(FailedRecoveryCheck("appendonly = true", "'500ms kill 0 15s'"), "");
}

TEST(RecoveryInvariants, APrimaryReportsItsLastTermWithOlderFiles) {
  EXPECT_EQ(FailedRecoveryCheck("save = '3600 1'",
                                "'100ms send 3 SAVE', '500ms send 3 CLUSTER FAILOVER', '1s kill 0 "
                                "4s', '1500ms kill 3 10ms'"),
            "position_true");
}

TEST(RecoveryInvariants, ARestoredVolumeLeads) {
  EXPECT_EQ(
      FailedRecoveryCheck("appendonly = true, appendfsync = 'always', target-sync-replicas = 1",
                          "'500ms restore-volume 0 500ms'"),
      "best_recovers");
}

TEST(RecoveryInvariants, ALaterTermIsErasedWithoutACopy) {
  EXPECT_EQ(FailedRecoveryCheck("appendonly = true", "'200ms isolate 0 2s', '2s kill 3 15s'"),
            "last_copy_kept");
}

TEST(RecoveryInvariants, AHungDiskStopsTheShard) {
  EXPECT_EQ(
      FailedRecoveryCheck("appendonly = true, appendfsync = 'always'", "'500ms hang-disk 0 15s'"),
      "shard_recovers");
}

TEST(RecoveryInvariants, NoReplicaStandsAfterALongLossOfTheQuorum) {
  EXPECT_EQ(FailedRecoveryCheck("appendonly = true",
                                "'500ms kill 0 45s', '500ms kill 1 18s', '500ms kill 2 18s'"),
            "shard_recovers");
}

}  // namespace

}  // namespace norn::scenarios
