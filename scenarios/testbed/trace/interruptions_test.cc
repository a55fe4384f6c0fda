// Whole runs of a small cluster, and what is counted of them.

#include "scenarios/testbed/trace/interruptions.h"

#include <gtest/gtest.h>

#include "scenarios/testbed/nodes/norn_server.h"
#include "scenarios/testbed/run/runner.h"
#include "scenarios/testbed/spec/scenario_file.h"

namespace norn::scenarios {
namespace {

constexpr const char* kCalm = R"(
name = "calm"
duration = "12s"
checks = ["one_claimant"]
[node.options]
appendonly = "yes"
repl-diskless-sync-delay = "0"
[network]
latency = "3ms"
[cluster]
shards = 2
replicas = 1
node_timeout = "500ms"
seed_config = true
reshard_every = ["20ms", "50ms"]
[clients]
count = 3
[workload]
write = 5
transaction = 5
)";
constexpr const char* kTrouble = R"(
[faults.reset]
every = ["2ms", "20ms"]
[faults.partition_both]
every = ["100ms", "300ms"]
lasts = ["50ms", "200ms"]
)";

InterruptionCounts CountsOf(const std::string& text) {
  const auto scenario = ParseScenario(text, "story.toml");
  EXPECT_TRUE(scenario.ok()) << scenario.status();
  const RunResult result = RunScenario(*scenario, NornServerFactory(), RunOptions{});
  EXPECT_TRUE(result.passed()) << result.message;
  return result.interruptions;
}

const InterruptionCount& Of(const InterruptionCounts& counts, std::string_view name) {
  const size_t row = FindInterruption(name);
  EXPECT_LT(row, kInterruptionKinds) << name;
  return counts[row];
}

TEST(Interruptions, NothingIsHitWhereNothingFails) {
  const InterruptionCounts counts = CountsOf(kCalm);
  for (const char* const name : {"bus light-beat", "bus lease-grant", "replication write",
                                 "replication transaction", "replication ack", "replication copy",
                                 "migration restore", "order setslot", "order migrate"}) {
    EXPECT_GT(Of(counts, name).seen, 0u) << name;
  }
  for (size_t i = 0; i < kInterruptionKinds; ++i) {
    EXPECT_EQ(counts[i].hit, 0u) << kInterruptionRows[i].name;
  }
}

TEST(Interruptions, FaultsHitWhatIsOnItsWay) {
  const InterruptionCounts counts = CountsOf(std::string(kCalm) + kTrouble);
  for (const char* const name : {"bus light-beat", "replication write"}) {
    EXPECT_GT(Of(counts, name).hit, 0u) << name;
    EXPECT_GT(Of(counts, name).torn, 0u) << name;
  }
  for (size_t i = 0; i < kInterruptionKinds; ++i) {
    EXPECT_LE(counts[i].hit, counts[i].seen) << kInterruptionRows[i].name;
    EXPECT_LE(counts[i].torn, counts[i].hit) << kInterruptionRows[i].name;
  }
}

}  // namespace
}  // namespace norn::scenarios
