#include "net/replication/upstream_record.h"

#include <gtest/gtest.h>

namespace norn::net {
namespace {

TEST(ParseUpstream, TakesAHostAndAPortOrNothing) {
  EXPECT_EQ(ParseUpstream("::1 6379"), (config::ReplicaOf{.host = "::1", .port = 6379}));
  EXPECT_EQ(ParseUpstream(""), config::ReplicaOf());
  for (const char* text : {"host", " 1", "host 0", "host 65536", "host 1 2", "a\rb 1", "6379"}) {
    EXPECT_EQ(ParseUpstream(text), std::nullopt) << text;
  }
  EXPECT_EQ(ParseUpstream(std::string(256, 'h') + " 1"), std::nullopt);
}

TermHistory HistoryOf(std::string_view shard, std::initializer_list<TermEntry> entries) {
  TermHistory history;
  for (const TermEntry& entry : entries) history.Append(shard, entry);
  return history;
}

constexpr TermEntry kFirstTerm{.term = 1, .id = 11, .first_offset = 0, .unclean = true};

UpstreamRecord RecordOfStandby() {
  return {.server = {.host = "west", .port = 6379},
          .at_endpoint = true,
          .source = HistoryOf("west", {kFirstTerm})};
}

TEST(UpstreamRecordTest, SurvivesItsFileAndTheReplyToAMember) {
  UpstreamRecord record = RecordOfStandby();
  record.hands_over = true;
  EXPECT_TRUE(record.FileText().starts_with("west 6379\n"));
  EXPECT_EQ(UpstreamRecord::Parse(record.FileText()), record);
  EXPECT_EQ(UpstreamRecord::Parse("west 6379 " + record.StandbyText()), record);
  EXPECT_EQ(UpstreamRecord{.server = record.server}.FileText(), "west 6379\n");
  EXPECT_EQ(UpstreamRecord::Parse("\n"), UpstreamRecord());
  for (const char* text : {"west", "west 1\n1 100 -", "west 1\n2 100 - 1::0::0",
                           "west 1\n1 1x0 - 1::0::0", "west 1\n1 100 - x"}) {
    EXPECT_EQ(UpstreamRecord::Parse(text), std::nullopt) << text;
  }
}

TEST(UpstreamRecordTest, AllowsAFullSyncOnlyFromTheSameShardWithItsWrites) {
  UpstreamRecord record = RecordOfStandby();
  const TermHistory failed_over = HistoryOf("west", {kFirstTerm, {2, 12, 90, false}});
  const TermHistory restored = HistoryOf("west", {kFirstTerm, {2, 12, 90, true}});
  const TermHistory emptied = HistoryOf("west", {{2, 12, 0, true}});
  const TermHistory other = HistoryOf("east", {kFirstTerm});
  EXPECT_EQ(record.WhyNoFullSync(100, failed_over, 500), "");
  EXPECT_EQ(record.WhyNoFullSync(90, restored, 500), "");
  for (const TermHistory& theirs : {restored, emptied, other}) {
    EXPECT_NE(record.WhyNoFullSync(100, theirs, 500), "") << theirs.text();
    EXPECT_NE(record.WhyNoFullSync(0, theirs, 500), "") << theirs.text();
  }
  EXPECT_NE(UpstreamRecord().WhyNoFullSync(100, failed_over, 500), "");
  record.Retarget({.host = "east", .port = 1}, /*force=*/false);
  EXPECT_NE(record.WhyNoFullSync(100, other, 500), "");
  record.Retarget(record.server, /*force=*/true);
  EXPECT_EQ(record.WhyNoFullSync(100, other, 500), "");
}

}  // namespace
}  // namespace norn::net
