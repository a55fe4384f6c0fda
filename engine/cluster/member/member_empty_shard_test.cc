// Shards that hand over their last slots or take their first (T10 of topology.h).

#include <gtest/gtest.h>

#include "engine/cluster/member/member_testing.h"

namespace norn::cluster {
namespace {

using namespace testing;

class EmptyShard : public ::testing::Test {
 protected:
  // 4 follows 1, 5 follows 2, 6 follows 3.
  EmptyShard() {
    room_.Form(3);
    room_.Run(3000);
    slots_ = ToSet(View(1).self().slots);
  }

  const Topology& View(int node) { return room_.Of(node).view(); }
  void GiveUpAll() {
    for (const int node : {1, 4}) room_.Of(node).slots().GiveUp(slots_, Node(2), room_.now());
    room_.Settle();
  }
  void MoveAll() {
    GiveUpAll();
    room_.Of(2).slots().TakeBack(slots_, 0, room_.now());
    for (const int node : {1, 4}) room_.Of(node).slots().LetGo(slots_);
    room_.Run(3000);
  }
  // Node 1, which is cut off, saves nodes.conf and dies. It starts again when node 4 leads.
  void ReplaceAndRestartPrimary() {
    room_.Settle();
    room_.Stop(1);
    ASSERT_TRUE(room_.RunUntil(8000, [&] { return Leads(4); }));
    room_.PlaceOf(1).cut = false;
    room_.StartAgain(1);
  }
  bool Leads(int node) {
    return View(node).self().is_primary() && room_.now() < room_.Of(node).Fence().until;
  }

  MemberRoom room_{6};
  SlotSet slots_;
};

TEST_F(EmptyShard, KeepsItsVotesUntilTheTargetClaimsItsLastSlots) {
  const uint64_t table = View(3).voters().electorate().table;
  GiveUpAll();
  room_.Run(5000);
  EXPECT_TRUE(View(1).HasSlots(Shard(1)));
  EXPECT_TRUE(View(4).HasSlots(Shard(1)));
  EXPECT_EQ(View(3).voters().electorate().table, table);
  room_.Of(2).slots().TakeBack(slots_, 0, room_.now());
  EXPECT_TRUE(
      room_.RunUntil(5000, [&] { return !View(3).voters().IsVoter(*View(3).Find(Node(1))); }));
}

TEST_F(EmptyShard, ElectsAReplicaThatKnowsWhatWasGivenUp) {
  GiveUpAll();
  room_.Run(500);
  room_.Stop(1);
  ASSERT_TRUE(room_.RunUntil(4000, [&] { return Leads(4); }));
  EXPECT_EQ(room_.Of(4).slots().GivenUp().at(Node(2)), slots_);
}

TEST_F(EmptyShard, ItsPrimaryStopsLeadingBeforeItIsReplaced) {
  MoveAll();
  ASSERT_TRUE(Leads(1));
  room_.PlaceOf(1).cut = true;
  ASSERT_TRUE(room_.RunUntil(8000, [&] { return Leads(4); }));
  EXPECT_FALSE(Leads(1));
}

TEST_F(EmptyShard, TheSuccessorKeepsAGrantThatItsPredecessorTookBackUnheard) {
  GiveUpAll();
  room_.Run(500);
  room_.PlaceOf(1).cut = true;
  room_.Of(1).slots().TakeBack(slots_, 1000, room_.now());
  ASSERT_NO_FATAL_FAILURE(ReplaceAndRestartPrimary());
  ASSERT_TRUE(room_.RunUntil(2000, [&] { return View(4).Find(Node(1))->config_epoch > 1000; }));
  EXPECT_TRUE(View(4).self().is_primary());
  EXPECT_EQ(room_.Of(4).slots().migrating().size(), slots_.count());
}

TEST_F(EmptyShard, AReplacedPrimaryFollowsWhateverEpochItTookUnheard) {
  MoveAll();
  room_.PlaceOf(1).cut = true;
  room_.Of(1).slots().ClaimAbove(1000);
  ASSERT_NO_FATAL_FAILURE(ReplaceAndRestartPrimary());
  EXPECT_TRUE(room_.RunUntil(3000, [&] { return View(1).self().primary == Node(4); }));
  EXPECT_TRUE(Leads(4));
}

TEST_F(EmptyShard, TheSuccessorClaimsAnImportThatItsPredecessorCompletedUnheard) {
  MoveAll();
  const SlotSet one = Slots(0, 0);
  for (const int node : {1, 4}) room_.Of(node).slots().SetImporting(SlotId{0}, Node(2));
  room_.Run(500);
  room_.PlaceOf(1).cut = true;
  room_.Of(1).slots().SetOwner(one, Node(1), room_.now());
  room_.Of(1).slots().ClaimAbove(1000);
  ASSERT_NO_FATAL_FAILURE(ReplaceAndRestartPrimary());
  EXPECT_TRUE(room_.RunUntil(3000, [&] { return View(1).self().primary == Node(4); }));
  EXPECT_EQ(View(2).OwnerOf(SlotId{0})->id, Node(4));
  EXPECT_TRUE(room_.Of(4).slots().importing().empty());
}

TEST_F(EmptyShard, APredecessorFollowsOnlyWhenItsSuccessorHasTakenItsSlots) {
  MoveAll();
  const SlotSet one = Slots(0, 0);
  room_.PlaceOf(1).cut = true;
  room_.Of(1).slots().TakeBack(one, 1000, room_.now());
  ASSERT_NO_FATAL_FAILURE(ReplaceAndRestartPrimary());
  room_.Run(500);
  room_.Of(1).slots().GiveUp(one, Node(4), room_.now());
  room_.Run(3000);
  EXPECT_TRUE(View(1).self().is_primary());
  room_.Of(4).slots().TakeBack(one, 2000, room_.now());
  EXPECT_TRUE(room_.RunUntil(3000, [&] { return View(1).self().primary == Node(4); }));
}

TEST_F(EmptyShard, AGrantOutlivesAForgottenTargetWhoseShardHasAnotherMember) {
  GiveUpAll();
  room_.Of(1).Forget(Node(2), room_.now());
  ASSERT_TRUE(room_.Of(1).slots().GivenUp().contains(Node(5)));
  EXPECT_EQ(room_.Of(1).slots().GivenUp().at(Node(5)), slots_);
}

}  // namespace
}  // namespace norn::cluster
