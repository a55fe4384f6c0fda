#include "engine/cluster/member/forgotten_watch.h"

#include <gtest/gtest.h>
#include <array>
#include "engine/cluster/member/member_testing.h"

namespace norn::cluster {
namespace {

using namespace testing;

// 1 leads the only shard, and 2 and 3 follow it. 2 survives, and the other two are lost, forgotten, and started again.
class ForgottenNodes : public ::testing::Test {
 protected:
  static constexpr std::array kLost = {1, 3};

  ForgottenNodes() {
    for (int node = 1; node <= 3; ++node) {
      room_.PlaceOf(node).options.single_shard = true;
      room_.Of(node).SetOptions(room_.PlaceOf(node).options, room_.now());
    }
    room_.Form(1);
    room_.Run(3000);
  }

  void ForceRecovery(int64_t takeover_after_ms = 2000) {
    for (const int lost : kLost) room_.Stop(lost);
    room_.Run(takeover_after_ms);
    room_.Of(2).Failover(ManualMode::kTakeover, room_.now());
    room_.Run(1000);
    // Between the two orders the survivor has half of the votes.
    for (const int lost : kLost) {
      room_.Of(2).Forget(Node(lost), room_.now());
      room_.Run(1000);
    }
    ASSERT_TRUE(room_.RunUntil(5000, [this] { return room_.CanWrite(2); }));
  }
  void StartLostNodes() {
    for (const int lost : kLost) room_.StartAgain(lost);
  }
  bool ALostNodeWrites(int64_t within_ms) {
    return room_.RunUntil(within_ms, [this] { return room_.CanWrite(1) || room_.CanWrite(3); });
  }
  void ExpectForgottenReplicas() {
    for (const int lost : kLost) {
      EXPECT_EQ(room_.Of(lost).view().self().primary, Node(2)) << lost;
      EXPECT_EQ(room_.Of(lost).recovery().WaitName(), "forgotten") << lost;
    }
    EXPECT_TRUE(room_.CanWrite(2));
  }

  MemberRoom room_{3};
};

TEST_F(ForgottenNodes, FollowTheForcedPrimaryAndElectNoOther) {
  ForceRecovery();
  StartLostNodes();
  EXPECT_FALSE(ALostNodeWrites(30'000));
  ExpectForgottenReplicas();
}

TEST_F(ForgottenNodes, DoNotReplaceTheForcedPrimaryWhileItRestarts) {
  ForceRecovery();
  StartLostNodes();
  room_.Run(3000);
  room_.Stop(2);
  for (const int lost : kLost) room_.Stop(lost);
  StartLostNodes();
  EXPECT_FALSE(ALostNodeWrites(30'000));
  room_.StartAgain(2);
  EXPECT_FALSE(ALostNodeWrites(5000));
  ExpectForgottenReplicas();
}

TEST_F(ForgottenNodes, GiveUpTheirOwnTermsWhenTheyReachTheSurvivor) {
  // At 0 ms the survivor suspects no node, so its term skips no epochs.
  ForceRecovery(/*takeover_after_ms=*/0);
  room_.Stop(2);
  for (int term = 0; term < 3; ++term) {
    StartLostNodes();
    ASSERT_TRUE(ALostNodeWrites(10'000));
    for (const int lost : kLost) room_.Stop(lost);
  }
  StartLostNodes();
  ASSERT_TRUE(ALostNodeWrites(10'000));
  room_.StartAgain(2);
  room_.Run(1500);
  EXPECT_FALSE(ALostNodeWrites(20'000));
  ExpectForgottenReplicas();
}

TEST_F(ForgottenNodes, RejoinByAMeetAtTheSurvivor) {
  ForceRecovery();
  StartLostNodes();
  room_.Run(3000);
  for (const int lost : kLost) room_.Meet(2, lost);
  EXPECT_FALSE(ALostNodeWrites(5000));
  for (const int lost : kLost) {
    EXPECT_EQ(room_.Of(lost).recovery().WaitName(), "none") << lost;
    EXPECT_TRUE(room_.Of(2).view().voters().IsVoter(*room_.Of(2).view().Find(Node(lost)))) << lost;
  }
  room_.Stop(2);
  EXPECT_TRUE(ALostNodeWrites(15'000));
}

TEST_F(ForgottenNodes, KnowEachOtherSoonIfTheyRejoinSecondsApart) {
  ForceRecovery();
  StartLostNodes();
  for (const int lost : kLost) {
    room_.Run(3000);
    room_.Meet(2, lost);
  }
  EXPECT_TRUE(room_.RunUntil(5000, [this] { return room_.AreOne(); }));
}

TEST_F(ForgottenNodes, LeadAgainByATakeoverIfTheSurvivorIsLostToo) {
  ForceRecovery();
  StartLostNodes();
  room_.Run(3000);
  room_.Stop(2);
  room_.Run(2000);
  room_.Of(1).Failover(ManualMode::kTakeover, room_.now());
  room_.Run(1000);
  for (const int lost : kLost) room_.Of(lost).Forget(Node(2), room_.now());
  EXPECT_TRUE(room_.RunUntil(8000, [this] { return room_.CanWrite(1); }));
}

TEST(ForgottenWatch, AStruckTableIsForcedOnceTheOtherSurvivorReturns) {
  MemberRoom room(7);
  room.Form(1);
  room.Run(3000);
  for (const int down : {1, 3, 4, 5, 6, 7}) room.Stop(down);
  room.Run(2000);
  room.Of(2).Failover(ManualMode::kTakeover, room.now());
  for (const int lost : {1, 5, 6, 7}) room.Of(2).Forget(Node(lost), room.now());
  room.Run(1000);
  EXPECT_FALSE(room.Of(2).election().record().voters.table.was_forced());
  room.Stop(2);
  for (const int survivor : {2, 3}) room.StartAgain(survivor);
  room.Run(3000);
  EXPECT_TRUE(room.Of(2).election().record().voters.table.was_forced());
}

TEST(ForgottenWatch, APrimaryThatOneNodeHasForgottenGoesOn) {
  MemberRoom room(6);
  room.Form(3);
  room.Run(3000);
  room.Of(5).Forget(Node(1), room.now());
  room.Run(5000);
  EXPECT_EQ(room.Of(1).recovery().WaitName(), "none");
  EXPECT_TRUE(room.CanWrite(1));
}

TEST(ForgottenWatch, AReplicaThatAMajorityHasForgottenSaysSo) {
  MemberRoom room(6);
  room.Form(3);
  room.Run(3000);
  room.Stop(4);
  room.Of(1).Forget(Node(4), room.now());
  room.Run(3000);
  room.StartAgain(4);
  room.Run(3000);
  EXPECT_EQ(room.Of(4).recovery().WaitName(), "forgotten");
}

}  // namespace
}  // namespace norn::cluster
