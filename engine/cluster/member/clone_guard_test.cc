// One node id is one process: a clone is refused, and a node that has moved is not.

#include "engine/cluster/member/clone_guard.h"

#include <gtest/gtest.h>

#include "engine/cluster/member/member_testing.h"

namespace norn::cluster::testing {
namespace {

std::string AddressAt(MemberRoom& room, int at, int of) {
  return room.Of(at).view().Find(Node(of))->endpoint.ip;
}

TEST(CloneGuard, ACloneOfAnyNodeIsToldAndChangesNothing) {
  for (const int original : {1, 2}) {
    MemberRoom room(3);
    room.Form(1);
    const uint64_t epoch = room.Of(3).view().current_epoch();
    const int clone = room.Clone(original);
    for (int step = 0; step < 30; ++step) {
      room.Run(100);
      ASSERT_TRUE(room.CanWrite(1));
      ASSERT_FALSE(room.CanWrite(clone));
    }
    EXPECT_FALSE(room.Of(clone).clones().told_by().empty());
    EXPECT_TRUE(room.Of(original).clones().told_by().empty());
    EXPECT_GT(room.Of(3).clones().refused(), 0U);
    EXPECT_EQ(AddressAt(room, 3, original), room.PlaceOf(original).ip);
    EXPECT_EQ(room.Of(3).view().current_epoch(), epoch);
    EXPECT_TRUE(room.Of(3).KnowsOtherProcess(Node(original), room.Of(clone).boot()));
    EXPECT_FALSE(room.Of(3).KnowsOtherProcess(Node(original), room.Of(original).boot()));
  }
}

TEST(CloneGuard, AMeetWithACloneDoesNotMoveTheOriginal) {
  MemberRoom room(3);
  room.Form(1);
  room.Meet(3, room.Clone(2));
  room.Run(500);
  EXPECT_EQ(AddressAt(room, 3, 2), room.PlaceOf(2).ip);
}

TEST(CloneGuard, ANodeWhoseLinksHaveEndedMovesAtOnce) {
  MemberRoom room(3);
  room.Form(1);
  room.Move(2, "10.0.9.9");
  room.Run(100);
  EXPECT_EQ(AddressAt(room, 1, 2), "10.0.9.9");
}

TEST(CloneGuard, ANodeWhoseOldAddressIsSilentMovesAfterThePatience) {
  MemberRoom room(3);
  room.Form(1);
  room.PlaceOf(2).cut = true;
  const int moved = room.Clone(2);
  room.Run(CloneGuard::kPatience.millis() / 2);
  EXPECT_EQ(AddressAt(room, 1, 2), room.PlaceOf(2).ip);
  room.Run(CloneGuard::kPatience.millis());
  EXPECT_EQ(AddressAt(room, 1, 2), room.PlaceOf(moved).ip);
  EXPECT_TRUE(room.Of(moved).clones().told_by().empty());
}

}  // namespace
}  // namespace norn::cluster::testing
