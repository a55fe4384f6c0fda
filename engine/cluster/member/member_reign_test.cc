// Which reign a member's data is of, and when and in which slots a primary may write.

#include <gtest/gtest.h>

#include "engine/cluster/member/member.h"
#include "engine/cluster/member/member_testing.h"

namespace norn::cluster {
namespace {

using namespace testing;

// The file knows of a later copy, which no snapshot has.
TEST(Member, ASnapshotIsOfTheReignThatItSays) {
  MemberRoom room(7);
  room.Form(3);  // 4 and 7 follow 1
  room.Run(2000);
  room.Stop(1);
  ASSERT_TRUE(room.RunUntil(4000, [&] { return room.CanWrite(4) || room.CanWrite(7); }));
  const int leader = room.CanWrite(4) ? 4 : 7;
  const int other = leader == 4 ? 7 : 4;
  room.PlaceOf(other).data.synced_since = true;
  room.Run(500);
  const uint64_t reign = room.Of(other).recovery().Position().reign;
  ASSERT_GT(reign, 0u);
  EXPECT_EQ(reign, room.Of(leader).recovery().Position().reign);
  room.Stop(other);
  room.PlaceOf(other).data.synced_since = false;
  room.StartAgain(other);
  EXPECT_EQ(room.Of(other).recovery().Position().reign, reign);
  const ClusterShardId shard = room.Of(other).view().self().shard;
  room.PlaceOf(other).data.position = {.shard = shard, .term = reign - 1};
  room.Run(100);
  EXPECT_EQ(room.Of(other).recovery().Position().reign, reign - 1);
}

// A primary that starts again wins a new reign; its replica has nothing of that before it is connected again.
TEST(Member, AReplicaWithoutItsPrimarysStreamStaysInItsReign) {
  MemberRoom room(6);
  room.Form(3);
  room.PlaceOf(4).data.link_up = true;
  room.Run(500);
  const uint64_t reign = room.Of(1).recovery().Position().reign;
  EXPECT_EQ(room.Of(4).recovery().Position().reign, reign);
  room.PlaceOf(4).data.link_up = false;
  room.Stop(1);
  room.StartAgain(1);
  ASSERT_TRUE(room.RunUntil(8000, [&] { return room.CanWrite(1); }));
  room.Run(500);
  EXPECT_GT(room.Of(1).recovery().Position().reign, reign);
  EXPECT_EQ(room.Of(4).recovery().Position().reign, reign);
  room.PlaceOf(4).data.link_up = true;
  room.Run(500);
  EXPECT_EQ(room.Of(4).recovery().Position().reign, room.Of(1).recovery().Position().reign);
}

// The primary cannot tell whether that replica has led meanwhile, and passed the shard on.
TEST(Member, APrimaryNeedsAQuorumAfterItsLastReplicaHasLeftDuringAGap) {
  MemberRoom room(6);
  ASSERT_NO_FATAL_FAILURE(room.Form(3));
  for (int node = 1; node <= 6; ++node) room.PlaceOf(node).cut = true;
  room.Run(3000);
  room.Of(4).Replicate(Node(2), room.now());
  room.PlaceOf(1).cut = room.PlaceOf(4).cut = false;
  room.Run(2000);
  ASSERT_EQ(room.Of(1).view().MembersOf(room.Of(1).view().self().shard).size(), 1U);
  EXPECT_LE(room.Of(1).Fence().until, room.now());

  for (int node = 1; node <= 6; ++node) room.PlaceOf(node).cut = false;
  EXPECT_TRUE(room.RunUntil(8000, [&] { return room.CanWrite(1); }));
}

// Not at its next step: clients would be refused until then.
TEST(Member, ANewPrimaryAsksForItsLeaseWithItsFirstSlot) {
  MemberRoom room(4);
  for (int i = 2; i <= 4; ++i) room.Meet(1, i);
  ASSERT_TRUE(room.RunUntil(5000, [&] { return room.AreOne(); }));
  for (int i = 1; i <= 3; ++i) {
    room.Of(i).slots().SetConfigEpoch(static_cast<uint64_t>(i));
    room.Of(i).slots().SetOwner(Slots((i - 1) * 5000, i == 3 ? kSlotCount - 1 : i * 5000 - 1),
                                Node(i), room.now());
  }
  room.Settle();
  ASSERT_TRUE(room.RunUntil(8000, [&] { return room.CanWrite(1) && room.CanWrite(3); }));
  room.Run(2000);
  room.Of(4).slots().SetOwner(Slots(7, 7), Node(4), room.now());
  const WriteFence fence = room.Of(4).Fence();
  EXPECT_TRUE(room.now() < fence.until || fence.Awaits(room.now()));
  room.Settle();
  EXPECT_TRUE(room.CanWrite(4));
}

TEST(Member, APauseEndsWhenItsReplicaFails) {
  MemberRoom room(6);
  room.Form(3);
  room.PlaceOf(1).data.offset = 500;
  room.Of(4).Failover(ManualMode::kNormal, room.now());
  room.Run(300);
  room.Of(1).OnWritesHeld(room.PlaceOf(1).data, room.now());
  room.Run(2000);
  EXPECT_FALSE(room.CanWrite(1));
  room.Stop(4);
  EXPECT_TRUE(room.RunUntil(2000, [&] { return room.CanWrite(1); }));
  EXPECT_EQ(CountDone<member_action::ResumeWrites>(room.PlaceOf(1)), 1u);
}

// It hears neither its old primary nor the new owner.
TEST(Member, AReplicaThatMissedAMoveIsElectedWithoutThoseSlots) {
  MemberRoom room(9);
  room.Form(3);
  room.Stop(4);
  room.Stop(7);
  room.Of(1).slots().GiveUp(Slots(7, 9), Node(2), room.now());
  room.Of(2).slots().TakeBack(Slots(7, 9), 0, room.now());
  room.Run(2000);
  ASSERT_EQ(room.Of(3).view().OwnerOf(SlotId{7})->id, Node(2));
  room.Stop(1);
  room.PlaceOf(2).cut = true;
  room.StartAgain(4);
  ASSERT_TRUE(room.RunUntil(20000, [&] { return room.Of(4).view().self().is_primary(); }));
  room.Run(2000);
  for (const int node : {3, 4, 5, 6}) {
    EXPECT_EQ(room.Of(node).view().OwnerOf(SlotId{7})->shard, Shard(2)) << node;
    EXPECT_EQ(room.Of(node).view().OwnerOf(SlotId{6})->id, Node(4)) << node;
  }
}

// The source raised its epoch by as much, or by more, and the target has not heard of it.
TEST(Member, AnImportedSlotStaysWhateverEpochItsSourceHad) {
  for (const uint64_t above : {0, 1000}) {
    for (const auto& [source, target] : {std::pair(1, 2), std::pair(2, 1)}) {
      MemberRoom room(6);
      room.Form(3);
      const SlotId slot = room.Of(source).view().self().slots.front().first;
      const SlotSet slots = Slots(slot.value, slot.value);
      room.Of(target).slots().SetImporting(slot, Node(source), AnswerWhen::kSaved);
      room.Of(source).slots().ClaimAbove(above);
      room.Of(target).slots().SetOwner(slots, Node(target), room.now());
      room.Of(target).slots().ClaimAbove(0);
      room.Run(3000);
      EXPECT_EQ(CountDone<member_action::DropSlots>(room.PlaceOf(target)), 0u);
      for (int node = 1; node <= 6; ++node) {
        EXPECT_EQ(room.Of(node).view().OwnerOf(slot)->id, Node(target)) << node;
      }
    }
  }
}

// The order to take them back is in the replication stream, which the replica may not get before it is elected.
TEST(Member, AReplicaThatHearsItsPrimaryClaimWhatWasGivenUpSendsNobodyAway) {
  MemberRoom room(6);
  room.Form(3);  // 4 follows 1
  const SlotSet slots = SlotSet::OfRange({SlotId{0}, SlotId{9}});
  for (const int i : {1, 4}) {
    room.Of(i).slots().GiveUp(slots, Node(2), room.now());
    room.Of(i).slots().SetMigrating(SlotId{20}, Node(3));
  }
  room.Run(500);
  ASSERT_EQ(room.Of(4).slots().migrating().size(), 11u);
  room.Of(1).slots().TakeBack(slots, 0, room.now());
  room.Run(500);
  room.Stop(1);
  ASSERT_TRUE(room.RunUntil(4000, [&] { return room.CanWrite(4); }));
  EXPECT_EQ(room.Of(4).view().OwnerOf(SlotId{3}), &room.Of(4).view().self());
  EXPECT_EQ(room.Of(4).slots().migrating(), (OpenSlots::Others{{SlotId{20}, Node(3)}}));
}

// The grant comes by the stream, and a heartbeat that was sent before it by the bus.
TEST(Member, AClaimThatPredatesAGrantDoesNotUndoItAtAReplica) {
  MemberRoom room(6);
  room.Form(3);  // 4 follows 1
  room.Of(1).slots().ClaimAbove(0);
  ASSERT_TRUE(room.RunUntil(8000, [&] { return room.Of(4).view().voters().UsesTables(); }));
  room.Run(1000);
  room.Of(4).slots().GiveUp(Slots(0, 9), Node(2), room.now());
  room.Run(1000);
  room.Stop(1);
  ASSERT_TRUE(room.RunUntil(4000, [&] { return room.CanWrite(4); }));
  EXPECT_EQ(room.Of(4).view().OwnerOf(SlotId{3})->id, Node(2));
  EXPECT_TRUE(room.Of(4).slots().GivenUp().contains(Node(2)));
}

TEST(Member, AReplicaKeepsToSetSlotNodeUntilItsPrimarySaysMore) {
  for (const bool says_more : {false, true}) {
    MemberRoom room(6);
    room.Form(3);  // 4 follows 1
    room.Of(1).slots().ClaimAbove(0);
    ASSERT_TRUE(room.RunUntil(8000, [&] { return room.Of(4).view().voters().UsesTables(); }));
    room.Run(1000);
    room.Of(4).slots().SetOwner(Slots(3, 3), Node(2), room.now());
    if (says_more) room.Of(4).slots().SetStable(SlotId{3});
    room.Run(1000);
    EXPECT_EQ(room.Of(4).view().OwnerOf(SlotId{3})->id, Node(says_more ? 1 : 2));
  }
}

TEST(Member, AnOpenSlotFollowsTheLeaderOfItsOtherEnd) {
  MemberRoom room(6);
  room.Form(3);  // 5 follows 2
  room.Of(1).slots().SetMigrating(SlotId{20}, Node(2));
  room.Of(3).slots().SetImporting(SlotId{8000}, Node(2));
  room.Run(2000);
  room.Stop(2);
  ASSERT_TRUE(room.RunUntil(4000, [&] { return room.CanWrite(5); }));
  room.Run(500);
  EXPECT_EQ(room.Of(1).slots().migrating(), (OpenSlots::Others{{SlotId{20}, Node(5)}}));
  EXPECT_EQ(room.Of(3).slots().importing(), (OpenSlots::Others{{SlotId{8000}, Node(5)}}));
}

TEST(Member, AnOpenSlotOutlivesTheForgottenNodeAtItsOtherEnd) {
  MemberRoom room(6);
  room.Form(3);  // 5 follows 2
  room.Of(1).slots().SetMigrating(SlotId{20}, Node(2));
  room.Of(1).Forget(Node(2), room.now());
  EXPECT_EQ(room.Of(1).slots().migrating(), (OpenSlots::Others{{SlotId{20}, Node(5)}}));
}

TEST(Member, AReplacedPrimaryKeepsTheOpenSlotsOfItsShard) {
  MemberRoom room(6);
  room.Form(3);  // 4 follows 1
  room.Of(1).slots().SetMigrating(SlotId{20}, Node(2));
  room.Run(2000);
  room.Stop(1);
  ASSERT_TRUE(room.RunUntil(4000, [&] { return room.CanWrite(4); }));
  room.StartAgain(1);
  ASSERT_TRUE(room.RunUntil(4000, [&] { return room.Of(1).view().self().primary == Node(4); }));
  EXPECT_EQ(room.Of(1).slots().migrating(), (OpenSlots::Others{{SlotId{20}, Node(2)}}));
}

}  // namespace
}  // namespace norn::cluster
