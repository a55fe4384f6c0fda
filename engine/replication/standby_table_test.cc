#include "engine/replication/standby_table.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <string>

namespace norn {
namespace {

using ::testing::HasSubstr;

constexpr Duration kListedFor = Duration::Seconds(60);
Instant Second(int64_t second) { return Instant{0} + Duration::Seconds(second); }

TEST(StandbyTableTest, ListsAStandbyUntilLongAfterItsFeedHasEnded) {
  StandbyTable table;
  table.OnRequest("east", /*is_blocked=*/false, Second(0));
  Replica& feed =
      table.feeds().Add(ClientId{1}, {.standby = "east"}, ReplicaState::kOnline, Second(0));
  table.Sample(100, kListedFor, Second(1));
  EXPECT_EQ(table.InfoLines(100, Second(1)),
            "standby0:id=east,state=syncing,lag_seconds=-1,lag_bytes=-1\r\n");
  feed.acked = 100;
  table.OnAck(feed);
  EXPECT_THAT(table.InfoLines(130, Second(2)), HasSubstr("streaming,lag_seconds=1,lag_bytes=30"));
  table.feeds().Remove(ClientId{1}, Second(2));
  table.Sample(500, kListedFor, Second(61));
  EXPECT_THAT(table.InfoLines(500, Second(61)), HasSubstr("down,lag_seconds=60,lag_bytes=400"));
  table.Sample(500, kListedFor, Second(62));
  EXPECT_EQ(table.InfoLines(500, Second(62)), "");
}

TEST(StandbyTableTest, NewIdsDisplaceOnlyDisconnectedStandbys) {
  StandbyTable table;
  table.OnRequest("east", /*is_blocked=*/false, Second(0));
  table.feeds().Add(ClientId{1}, {.standby = "east"}, ReplicaState::kOnline, Second(0));
  for (int i = 1; i < 1000; ++i) table.OnRequest(std::to_string(i), /*is_blocked=*/true, Second(i));
  const std::string lines = table.InfoLines(0, Second(1000));
  EXPECT_EQ(std::ranges::count(lines, '\n'), StandbyTable::kListedMax);
  EXPECT_THAT(lines, HasSubstr("id=east"));
  EXPECT_THAT(lines, HasSubstr("id=999,state=blocked"));
}

}  // namespace
}  // namespace norn
