#include "engine/cluster/member/single_shard.h"

#include "engine/cluster/member/member_testing.h"

#include <gtest/gtest.h>

namespace norn::cluster::testing {
namespace {

void MakeSingleShard(MemberRoom& room, int node) {
  MemberOptions& options = room.PlaceOf(node).options;
  options.single_shard = true;
  options.sentinel = {.port = 26379, .upstream_host = "old.example", .upstream_port = 6380};
  room.Of(node).SetOptions(options, room.now());
}

bool StayStrangers(MemberRoom& room) {
  return !room.RunUntil(3000, [&] { return room.Knows(1, 2) || room.Knows(2, 1); });
}

TEST(SingleShard, NodesThatDisagreeDoNotMeet) {
  MemberRoom room(2);
  MakeSingleShard(room, 1);
  room.Meet(1, 2);
  EXPECT_TRUE(StayStrangers(room));
  room.Meet(2, 1);
  EXPECT_TRUE(StayStrangers(room));
}

TEST(SingleShard, TwoShardsWithSlotsDoNotMeet) {
  MemberRoom room(2);
  for (const int node : {1, 2}) {
    MakeSingleShard(room, node);
    room.Of(node).slots().SetOwner(Slots(0, kSlotCount - 1), Node(node), room.now());
  }
  room.Meet(1, 2);
  EXPECT_TRUE(StayStrangers(room));
  EXPECT_TRUE(room.Of(1).view().self().owns_slots() && room.Of(2).view().self().owns_slots());
}

TEST(SingleShard, MembersMayChangeOneByOneAndTellTheirPorts) {
  MemberRoom room(3);
  room.Form(1);
  MakeSingleShard(room, 2);
  room.Run(3000);
  EXPECT_TRUE(room.CanWrite(1));
  EXPECT_EQ(room.Of(3).view().Find(Node(2))->told.sentinel, room.PlaceOf(2).options.sentinel);
}

}  // namespace
}  // namespace norn::cluster::testing
