// From the lines that nodes log about synchronous replication to the answers of explain.

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "scenarios/tools/explain/episodes.h"
#include "scenarios/tools/explain/log_incident.h"

namespace norn::scenarios {
namespace {

std::string SyncAnswersOf(const std::vector<std::string>& messages) {
  std::string log;
  int second = 10;
  for (const std::string& message : messages) {
    log += fmt::format("7:M 25 Dec 2026 10:00:{}.000 # {}\n", second++, message);
  }
  std::vector<std::string> unread;
  const Incident incident = IncidentFromLogs({{"one.log", log}}, &unread);
  std::string text;
  Episodes episodes;
  AddSyncEpisodes(incident, INT64_MAX, episodes);
  for (const Episode& one : episodes)
    text += one.now + (one.steps.empty() ? "" : one.steps.back().text + one.steps.back().command);
  return text;
}

TEST(SyncAnswers, ARefusalIsNamedUntilItEnds) {
  const std::string few = "Fewer synchronous replicas answer than min-sync-replicas (1): no write";
  const std::string stalled = "Writes are not committed after offset 5, up to 9, for 1000 ms: why.";
  const std::string enough = "Enough synchronous replicas answer again.";
  EXPECT_THAT(SyncAnswersOf({few}), ::testing::HasSubstr("CONFIG SET min-sync-replicas 0"));
  EXPECT_THAT(SyncAnswersOf({few, stalled, enough}),
              ::testing::StartsWith(
                  "No writes: one could not commit its writes after offset 5, up to 9: why."));
  EXPECT_EQ(SyncAnswersOf({few, stalled, enough, "Writes are committed again, up to offset 9."}),
            "");
}

TEST(SyncAnswers, AMemberThatMayLackWritesIsSentToTheStatus) {
  const std::string told =
      SyncAnswersOf({"A voter denied this replica's election: it is not in the in-sync set"});
  EXPECT_THAT(told, ::testing::HasSubstr("Run norn-server --status with the address of one"));
  EXPECT_THAT(told, ::testing::Not(::testing::HasSubstr("CLUSTER NODES")));
}

TEST(SyncAnswers, WritesAtRiskAreNamedByTheirOffsets) {
  EXPECT_THAT(SyncAnswersOf({"Uncommitted writes are replaced by the new primary's data: those "
                             "after offset 5 up to 9 may be lost. Only clients"}),
              ::testing::StartsWith(
                  "Writes at risk: one gave up its uncommitted writes after offset 5 up to 9 for"));
}

}  // namespace
}  // namespace norn::scenarios
