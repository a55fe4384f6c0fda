#include "engine/cluster/view/topology.h"

#include <gtest/gtest.h>

#include "engine/cluster/view/topology_testing.h"

namespace norn::cluster {
namespace {

using namespace testing;

// Node 1 with shards 1, 2, 3 led by nodes 1, 2, 3 with epochs 1, 2, 3.
class TopologyTest : public ::testing::Test {
 protected:
  TopologyTest() { Fill(view_, 1); }

  static void Fill(Topology& view, int self, uint16_t level = 0) {
    for (int i = 1; i <= 3; ++i) {
      ClusterNode node = MemberNode(i, i, 0, level);
      node.config_epoch = static_cast<uint64_t>(i);
      if (i == self) {
        view.RestoreEpochs(0, node.config_epoch);
      } else {
        view.Add(node, At(0));
      }
      view.SetOwner(ThirdOf(i), Node(i));
    }
  }
  static SlotSet ThirdOf(int i) { return Slots((i - 1) * 5000, i == 3 ? 16383 : i * 5000 - 1); }

  Claim ClaimOf(int id, uint64_t epoch, const SlotSet& slots, int shard) {
    return {.sender = Node(id),
            .current_epoch = epoch,
            .config_epoch = epoch,
            .slots = slots,
            .shard = Shard(shard)};
  }
  Claim ReplicaClaim(int id, int primary, uint64_t epoch, int shard) {
    Claim claim = ClaimOf(id, epoch, {}, shard);
    claim.replica_of = Node(primary);
    return claim;
  }

  void PassThroughMinority(Instant now) {
    for (const int i : {2, 3}) view_.SetHealth(Node(i), Health::kSuspected, now);
    EXPECT_EQ(view_.health().UpdateState(now).reason, StateReason::kMinority);
    for (const int i : {2, 3}) view_.SetHealth(Node(i), Health::kUp, now);
  }

  Topology view_{Node(1), Shard(1), TopologyOptions{}};
};

TEST_F(TopologyTest, GreaterEpochTakesSlotsAndSmallerIsCorrected) {
  view_.claims().ApplyClaim(ClaimOf(3, 9, Slots(5000, 16383), 3), At(1));
  EXPECT_EQ(view_.OwnerOf(SlotId{5000})->id, Node(3));
  EXPECT_EQ(view_.Find(Node(2))->slot_count, 0u);
  EXPECT_EQ(view_.current_epoch(), 9u);
  const TopologyEffects stale = view_.claims().ApplyClaim(ClaimOf(2, 2, ThirdOf(2), 2), At(2));
  ASSERT_EQ(stale.updates.size(), 1u);
  EXPECT_EQ(stale.updates[0].about, Node(3));
  EXPECT_EQ(view_.OwnerOf(SlotId{5000})->id, Node(3));
}

TEST_F(TopologyTest, AReplicaThatWasResetIsBelievedWhenItFollowsAgain) {
  view_.Add(MemberNode(4, 2, 2), At(0));
  view_.claims().ApplyClaim(ClaimOf(4, 7, {}, 2),
                            At(1));  // its own epoch is greater than its primary's
  ASSERT_TRUE(view_.Find(Node(4))->is_primary());
  view_.claims().ApplyClaim(ReplicaClaim(4, 2, 2, 2), At(2));
  EXPECT_EQ(view_.Find(Node(4))->primary, Node(2));
}

TEST_F(TopologyTest, AReplacedPrimaryFollowsItsSuccessorThoughItsLastSlotWentElsewhere) {
  view_.Add(MemberNode(4, 1, 1), At(0));
  view_.claims().ApplyClaim(ClaimOf(4, 9, Slots(1, 4999), 1), At(1));
  SlotSet with_slot_zero = ThirdOf(2);
  with_slot_zero.Set(SlotId{0});
  const TopologyEffects effects =
      view_.claims().ApplyClaim(ClaimOf(2, 10, with_slot_zero, 2), At(2));
  EXPECT_EQ(view_.self().primary, Node(4));
  EXPECT_EQ(view_.self().shard, Shard(1));
  EXPECT_TRUE(effects.follow && effects.follow->same_shard);
}

TEST_F(TopologyTest, ReplicasClaimNothing) {  // B27
  view_.Add(MemberNode(4, 2, 2), At(0));
  Claim claim = ReplicaClaim(4, 2, 50, 2);
  claim.slots = ThirdOf(1);
  view_.claims().ApplyClaim(claim, At(1));
  EXPECT_EQ(view_.OwnerOf(SlotId{0})->id, Node(1));
}

TEST_F(TopologyTest, ALateClaimOfADemotedPrimaryChangesNothing) {  // B28
  view_.Add(MemberNode(4, 2, 2), At(0));
  view_.claims().ApplyClaim(ClaimOf(4, 9, ThirdOf(2), 2), At(1));
  view_.claims().ApplyClaim(ReplicaClaim(2, 4, 9, 2), At(2));
  const TopologyEffects late = view_.claims().ApplyClaim(ClaimOf(2, 2, ThirdOf(2), 2), At(3));
  EXPECT_FALSE(view_.Find(Node(2))->is_primary());
  EXPECT_EQ(late.updates.size(), 1u);
  // And the other way round: a primary that was a replica in an earlier reign.
  view_.claims().ApplyClaim(ReplicaClaim(4, 2, 2, 2), At(4));
  EXPECT_TRUE(view_.Find(Node(4))->is_primary());
}

TEST_F(TopologyTest, ADeposedPrimaryFollowsItsReplica) {
  view_.Add(MemberNode(4, 1, 1), At(0));
  const TopologyEffects effects = view_.claims().ApplyClaim(ClaimOf(4, 9, ThirdOf(1), 1), At(1));
  ASSERT_TRUE(effects.follow.has_value());
  EXPECT_EQ(effects.follow->primary, Node(4));
  EXPECT_TRUE(effects.follow->same_shard);
  EXPECT_TRUE(effects.must_sync);
  EXPECT_TRUE(effects.lost_slots.empty());
  EXPECT_FALSE(view_.self().is_primary());
}

TEST_F(TopologyTest, LosingSomeSlotsLeavesAPrimaryWithKeysToDelete) {
  const TopologyEffects effects =
      view_.claims().ApplyClaim(ClaimOf(3, 9, Slots(4000, 4999), 3), At(1));
  EXPECT_EQ(effects.lost_slots, Slots(4000, 4999));
  EXPECT_FALSE(effects.follow.has_value());
  EXPECT_EQ(view_.self().slot_count, 4000u);
}

TEST_F(TopologyTest, AReplicaOfADemotedPrimaryFollowsTheNewOne) {
  view_.Add(MemberNode(4, 2, 2), At(0));
  view_.SetOwner(ThirdOf(1), Node(3));
  view_.FollowPrimary(Node(2));
  const TopologyEffects claim = view_.claims().ApplyClaim(ClaimOf(4, 9, ThirdOf(2), 2), At(1));
  ASSERT_TRUE(claim.follow.has_value());
  EXPECT_EQ(claim.follow->primary, Node(4));
}

TEST_F(TopologyTest, AChainIsCutShort) {
  view_.Add(MemberNode(4, 2, 2), At(0));
  view_.SetOwner(ThirdOf(1), Node(3));
  view_.FollowPrimary(Node(2));
  const TopologyEffects effects = view_.claims().ApplyClaim(ReplicaClaim(2, 4, 9, 2), At(1));
  ASSERT_TRUE(effects.follow.has_value());
  EXPECT_EQ(effects.follow->primary, Node(4));
  EXPECT_TRUE(view_.Find(Node(4))->is_primary());
}

TEST_F(TopologyTest, TwoThatFollowEachOtherAgreeWhoLeads) {  // views_converge
  view_.SetOwner(ThirdOf(1), Node(3));
  view_.FollowPrimary(Node(2));
  EXPECT_TRUE(view_.claims().ApplyClaim(ReplicaClaim(2, 1, 2, 2), At(1)).became_primary);
  Topology other(Node(2), Shard(2), TopologyOptions{});
  other.Add(MemberNode(1, 2), At(0));
  other.FollowPrimary(Node(1));
  EXPECT_FALSE(other.claims().ApplyClaim(ReplicaClaim(1, 2, 2, 2), At(1)).became_primary);
  EXPECT_TRUE(view_.self().is_primary());
  EXPECT_FALSE(other.self().is_primary());
}

TEST_F(TopologyTest, UnclaimedSlotsStayBoundButAreNotTold) {
  view_.claims().ApplyClaim(ClaimOf(2, 2, Slots(5000, 5999), 2), At(1));
  EXPECT_EQ(view_.OwnerOf(SlotId{6000})->id, Node(2));
  EXPECT_EQ(view_.SlotsToTell(*view_.Find(Node(2))), Slots(5000, 5999));
}

// Node 2 hands slots over to somebody and claims them no more. Node 3 had them long ago, before node 4 replaced it.
TEST_F(TopologyTest, SlotsOnTheirWayDoNotGoBackToWhoWasReplaced) {  // T7
  view_.Add(MemberNode(4, 3, 3), At(0));
  Claim leader = ClaimOf(4, 8, ThirdOf(3), 3);
  leader.history = {.has_data = true, .reign = 8, .offset = 1};
  view_.claims().ApplyClaim(leader, At(1));
  view_.claims().ApplyClaim(ClaimOf(2, 9, ThirdOf(2), 2), At(2));
  view_.claims().ApplyClaim(ClaimOf(2, 30, {}, 2), At(3));
  const SlotId slot = *ThirdOf(2).begin();
  for (int i = 0; i < 2; ++i) {
    view_.claims().ApplyClaim(ClaimOf(3, 7, ThirdOf(2), 3), At(4 + i));
    EXPECT_EQ(view_.OwnerOf(slot)->id, Node(2));
  }
  // Slots that came to it a moment before it was replaced are later than what node 2 claimed.
  view_.claims().ApplyClaim(ClaimOf(3, 10, ThirdOf(2), 3), At(6));
  EXPECT_EQ(view_.OwnerOf(slot)->id, Node(3));
}

// Node 3 had the slots before node 2, still leads its shard, and its claim of old arrives while node 2 hands them over.
TEST_F(TopologyTest, SlotsOnTheirWayDoNotGoBackByAClaimOfOld) {  // T7
  for (const uint16_t level : {0, 1}) {
    Topology view(Node(1), Shard(1), TopologyOptions{});
    Fill(view, 1, level);
    view.DescribeSelf({.norn_level = level}, History{}, true, At(0));
    const auto claim = [&](int id, uint64_t epoch, const SlotSet& slots) {
      Claim told = ClaimOf(id, epoch, slots, id);
      told.description.norn_level = level;
      view.claims().ApplyClaim(told, At(1));
      return view.OwnerOf(SlotId{5000})->id;
    };
    claim(2, 9, ThirdOf(2));
    claim(2, 9, Slots(6000, 9999));
    SlotSet both = ThirdOf(3);
    both.Set(SlotId{5000});
    // A node of Valkey may claim so what it has got since.
    EXPECT_EQ(claim(3, 7, both), level == 0 ? Node(3) : Node(2));
    EXPECT_EQ(claim(3, 10, both), Node(3));
  }
}

// Node 2 gave slot 5000 to node 3, raised its epoch for other reasons, and was heard first.
TEST_F(TopologyTest, WhatAnOwnerLastClaimedSlotsWithIsNotItsEpoch) {  // T4, T7
  for (const bool replica_first : {false, true}) {
    Topology view(Node(1), Shard(1), TopologyOptions{});
    Fill(view, 1, 1);
    view.DescribeSelf({.norn_level = kNornLevel}, History{}, true, At(0));
    const auto hear = [&](Claim told) {
      told.description.norn_level = kNornLevel;
      view.claims().ApplyClaim(told, At(1));
    };
    if (replica_first) {
      view.Add(MemberNode(4, 2, 0, kNornLevel), At(0));  // told to follow node 2 since
      hear(ReplicaClaim(4, 2, 9, 2));
    }
    hear(ClaimOf(2, 9, Slots(5001, 9999), 2));
    if (!replica_first) hear(ClaimOf(2, 2, ThirdOf(2), 2));  // of old, over another connection
    hear(ClaimOf(2, 9, Slots(5001, 9999), 2));
    SlotSet both = ThirdOf(3);
    both.Set(SlotId{5000});
    hear(ClaimOf(3, 8, both, 3));
    EXPECT_EQ(view.OwnerOf(SlotId{5000})->id, Node(3)) << replica_first;
  }
}

// Slots that were given to a node by hand, and that it never claimed: whoever owned them may claim them again with an epoch below
// that node's, which says nothing about them, and nobody is told otherwise.
TEST_F(TopologyTest, WhatAnOwnerHasYetToClaimIsNotTold) {
  view_.SetOwner(Slots(0, 99), Node(2));
  view_.Promise(Slots(0, 99));
  EXPECT_EQ(view_.SlotsToTell(*view_.Find(Node(2))), ThirdOf(2));
  EXPECT_TRUE(view_.claims().ApplyClaim(ClaimOf(3, 1, Slots(0, 99), 3), At(1)).updates.empty());
  SlotSet claimed = ThirdOf(2);
  claimed |= Slots(0, 99);
  view_.claims().ApplyClaim(ClaimOf(2, 2, claimed, 2), At(2));
  EXPECT_EQ(view_.SlotsToTell(*view_.Find(Node(2))), claimed);
  EXPECT_EQ(view_.claims().ApplyClaim(ClaimOf(3, 1, Slots(0, 99), 3), At(3)).updates.size(), 1u);
}

TEST_F(TopologyTest, OfTwoWithOneEpochTheSmallerIdMoves) {
  Topology greater(Node(3), Shard(3), TopologyOptions{});
  Fill(greater, 3);
  greater.claims().ApplyClaim(ClaimOf(1, 3, ThirdOf(1), 1), At(1));
  EXPECT_EQ(greater.self().config_epoch, 3u);
  Topology smaller(Node(1), Shard(1), TopologyOptions{});
  Fill(smaller, 1);
  smaller.claims().ApplyClaim(ClaimOf(3, 1, ThirdOf(3), 3), At(1));
  EXPECT_EQ(smaller.self().config_epoch, 4u);
}

TEST_F(TopologyTest, TheWinnerDoesNotYieldToAnOlderReign) {  // T6
  Topology winner(Node(1), Shard(1), TopologyOptions{});
  Fill(winner, 1, 1);
  winner.DescribeSelf({.norn_level = kNornLevel}, {.has_data = true, .reign = 8, .offset = 5}, true,
                      At(0));
  ClusterNode old = MemberNode(4, 1, 1, kNornLevel);
  winner.Add(old, At(0));
  Claim claim = ClaimOf(4, 30, ThirdOf(1), 1);
  claim.description.norn_level = kNornLevel;
  claim.history = {.has_data = true, .reign = 3, .offset = 900};
  const TopologyEffects effects = winner.claims().ApplyClaim(claim, At(1));
  EXPECT_FALSE(effects.follow.has_value());
  EXPECT_EQ(winner.self().config_epoch, 40u);  // the first of two members chooses unasked
  EXPECT_EQ(winner.OwnerOf(SlotId{0})->id, Node(1));
  // Others took that claim for the later one, and tell of it.
  const TopologyEffects told =
      winner.claims().ApplyUpdate(Node(4), 50, ThirdOf(1), /*has_lease=*/true);
  EXPECT_FALSE(told.follow.has_value());
  EXPECT_TRUE(told.tell_everyone);
  EXPECT_EQ(winner.self().config_epoch, 56u);
  claim.history.reign = 9;
  claim.config_epoch = 60;
  EXPECT_TRUE(winner.claims().ApplyClaim(claim, At(2)).follow.has_value());
}

// The old primary may have been confirmed while the last vote for this node was on its way.
TEST_F(TopologyTest, AWinnerWithoutALeaseDoesNotOutbidOnHearsay) {  // T6
  Topology winner(Node(1), Shard(1), TopologyOptions{});
  Fill(winner, 1, 1);
  winner.DescribeSelf({.norn_level = kNornLevel}, {.has_data = true, .reign = 8}, true, At(0));
  winner.Add(MemberNode(4, 1, 1, kNornLevel), At(0));
  Claim claim = ClaimOf(4, 30, ThirdOf(1), 1);
  claim.description.norn_level = kNornLevel;
  claim.history = {.has_data = true, .reign = 3};
  winner.claims().ApplyClaim(claim, At(1));
  const uint64_t epoch = winner.self().config_epoch;
  const TopologyEffects told =
      winner.claims().ApplyUpdate(Node(4), 50, ThirdOf(1), /*has_lease=*/false);
  EXPECT_FALSE(told.follow.has_value());
  EXPECT_EQ(winner.self().config_epoch, epoch);
  claim.history.reign = claim.config_epoch = 50;
  EXPECT_TRUE(winner.claims().ApplyClaim(claim, At(2)).follow.has_value());
}

// Were it to wait, it would keep its vote for itself, and that replica could not replace a winner that stays away.
TEST_F(TopologyTest, APrimaryYieldsOnHearsayToOneWhoseReplicaHasLaterData) {  // T6
  Topology deposed(Node(1), Shard(1), TopologyOptions{});
  Fill(deposed, 1, 1);
  deposed.DescribeSelf({.norn_level = kNornLevel}, {.has_data = true, .reign = 8}, true, At(0));
  deposed.Add(MemberNode(4, 1, 0, kNornLevel), At(0));
  deposed.Add(MemberNode(5, 1, 4, kNornLevel), At(0));
  const auto yields = [&](uint64_t term_of_replica) {
    deposed.claims().ApplyNews(*deposed.Find(Node(5)), {.has_data = true, .reign = term_of_replica},
                               {}, true, At(1));
    return deposed.claims()
        .ApplyUpdate(Node(4), 50, ThirdOf(1), /*has_lease=*/false)
        .follow.has_value();
  };
  EXPECT_FALSE(yields(8));
  EXPECT_TRUE(yields(50));
  EXPECT_EQ(deposed.OwnerOf(SlotId{0})->id, Node(4));
}

class DeposedPrimaryTest : public TopologyTest {
 protected:
  DeposedPrimaryTest() {
    Fill(deposed_, 1, 1);
    deposed_.DescribeSelf({.norn_level = kNornLevel}, {.has_data = true, .reign = 8}, true, At(0));
    deposed_.Add(MemberNode(4, 1, 1, kNornLevel), At(0));
    deposed_.Add(MemberNode(5, 1, 0, kNornLevel), At(0));  // the primary before this one
    claim_.description.norn_level = kNornLevel;
  }

  Topology deposed_{Node(1), Shard(1), TopologyOptions{}};
  Claim claim_ = ReplicaClaim(5, 4, 50, 1);
};

TEST_F(DeposedPrimaryTest, AnUpdateBringsTheSlotsOfAWinnerWhoseEpochItsReplicaHasTold) {  // T6
  claim_.history = {.has_data = true, .reign = 50};
  deposed_.claims().ApplyClaim(claim_, At(1));
  ASSERT_EQ(deposed_.Find(Node(4))->config_epoch, 50u);
  EXPECT_TRUE(deposed_.claims()
                  .ApplyUpdate(Node(4), 50, ThirdOf(1), /*has_lease=*/false)
                  .follow.has_value());
  EXPECT_EQ(deposed_.OwnerOf(SlotId{0})->id, Node(4));
}

TEST_F(DeposedPrimaryTest, AnUpdateBringsTheSlotsOfAFailedWinnerWhoseReplicaIsEmpty) {  // T6
  deposed_.claims().ApplyClaim(claim_, At(1));
  deposed_.SetHealth(Node(4), Health::kFailed, At(2));
  EXPECT_TRUE(deposed_.claims()
                  .ApplyUpdate(Node(4), 50, ThirdOf(1), /*has_lease=*/false)
                  .follow.has_value());
  EXPECT_EQ(deposed_.OwnerOf(SlotId{0})->id, Node(4));
}

TEST_F(TopologyTest, OfTwoWinnersOfOneReignTheOneWithMoreDataDoesNotYield) {  // T6
  Topology winner(Node(1), Shard(1), TopologyOptions{});
  Fill(winner, 1, 1);
  winner.DescribeSelf({.norn_level = kNornLevel}, {.has_data = true, .reign = 8, .offset = 500},
                      true, At(0));
  winner.Add(MemberNode(4, 1, 1, kNornLevel), At(0));
  Claim claim = ClaimOf(4, 30, ThirdOf(1), 1);
  claim.description.norn_level = kNornLevel;
  claim.history = {.has_data = true, .reign = 8, .offset = 499};
  EXPECT_FALSE(winner.claims().ApplyClaim(claim, At(1)).follow.has_value());
  EXPECT_GT(winner.self().config_epoch, 30u);
  claim.history.offset = 500;
  claim.config_epoch = 60;
  EXPECT_TRUE(winner.claims().ApplyClaim(claim, At(2)).follow.has_value());
}

// Its reign is told by nobody but itself; a replica that others know as the primary was promoted since it was heard.
TEST_F(TopologyTest, AReplicaThatTookOverUnheardIsNotOfAnOlderReign) {
  Topology deposed(Node(1), Shard(1), TopologyOptions{});
  Fill(deposed, 1, 1);
  deposed.DescribeSelf({.norn_level = kNornLevel}, {.has_data = true, .reign = 8}, true, At(0));
  deposed.Add(MemberNode(4, 1, 1, kNornLevel), At(0));
  const TopologyEffects told =
      deposed.claims().ApplyUpdate(Node(4), 50, ThirdOf(1), /*has_lease=*/false);
  ASSERT_TRUE(told.follow.has_value());
  EXPECT_EQ(told.follow->primary, Node(4));
  EXPECT_EQ(deposed.OwnerOf(SlotId{0})->id, Node(4));
}

TEST_F(TopologyTest, ForgottenStaysForgottenForAWhile) {  // B36
  EXPECT_TRUE(view_.Forget(Node(2), At(0)));
  EXPECT_EQ(view_.OwnerOf(SlotId{5000}), nullptr);
  EXPECT_FALSE(view_.Add(MemberNode(2, 2), At(59'000)));
  EXPECT_TRUE(view_.Add(MemberNode(2, 2), At(61'000)));
  EXPECT_FALSE(view_.Forget(Node(1), At(0)));
}

TEST_F(TopologyTest, VotersArePrimariesUnlessAllMembersAreNorn) {
  view_.Add(MemberNode(4, 2, 2), At(0));
  EXPECT_FALSE(view_.voters().electorate().norn_rules);
  EXPECT_EQ(view_.voters().electorate().size, 3u);
  EXPECT_FALSE(view_.voters().IsVoter(*view_.Find(Node(4))));
  view_.DescribeSelf({.norn_level = kNornLevel}, {}, true, At(0));
  for (int i : {2, 3}) {
    Claim claim = ClaimOf(i, static_cast<uint64_t>(i), ThirdOf(i), i);
    claim.description.norn_level = kNornLevel;
    view_.claims().ApplyClaim(claim, At(1));
  }
  EXPECT_FALSE(view_.voters().electorate().norn_rules);
  Claim replica = ReplicaClaim(4, 2, 2, 2);
  replica.description.norn_level = kNornLevel;
  view_.claims().ApplyClaim(replica, At(1));
  EXPECT_TRUE(view_.voters().electorate().norn_rules);
  EXPECT_EQ(view_.voters().electorate().size, 4u);
  EXPECT_TRUE(view_.voters().IsVoter(*view_.Find(Node(4))));
}

TEST_F(TopologyTest, StateWaitsAfterStartAndAfterAMinority) {
  EXPECT_FALSE(view_.health().UpdateState(At(0)).ok);
  EXPECT_FALSE(view_.health().UpdateState(At(1999)).ok);
  EXPECT_TRUE(view_.health().UpdateState(At(2000)).ok);
  view_.SetHealth(Node(2), Health::kFailed, At(3000));
  EXPECT_EQ(view_.health().UpdateState(At(3000)).reason, StateReason::kSlotsUncovered);
  view_.SetHealth(Node(3), Health::kSuspected, At(3000));
  EXPECT_EQ(view_.health().UpdateState(At(3000)).reason, StateReason::kMinority);
  view_.SetHealth(Node(2), Health::kUp, At(4000));
  view_.SetHealth(Node(3), Health::kUp, At(4000));
  EXPECT_FALSE(view_.health().UpdateState(At(7999)).ok);
  EXPECT_TRUE(view_.health().UpdateState(At(8000)).ok);
}

TEST_F(TopologyTest, APrimaryThatIsConfirmedAfterAMinorityServesAtOnce) {
  view_.health().UpdateState(At(0));
  PassThroughMinority(At(3000));
  EXPECT_FALSE(view_.health().UpdateState(At(3100)).ok);
  view_.Renew(4);
  EXPECT_TRUE(view_.health().UpdateState(At(3100)).ok);
}

TEST_F(TopologyTest, AReplicaThatIsElectedAfterAMinorityServesAtOnce) {
  view_.SetOwner(ThirdOf(1), Node(3));
  view_.FollowPrimary(Node(2));
  view_.health().UpdateState(At(0));
  PassThroughMinority(At(3000));
  view_.SetHealth(Node(2), Health::kFailed, At(3000));
  view_.TakeOver(4);
  EXPECT_TRUE(view_.health().UpdateState(At(3100)).ok);
}

TEST_F(TopologyTest, TakingOverBindsThePrimarysSlots) {
  view_.SetOwner(ThirdOf(1), Node(3));
  view_.FollowPrimary(Node(2));
  EXPECT_TRUE(view_.BumpEpoch());
  EXPECT_TRUE(view_.TakeOver(view_.current_epoch()).must_sync);
  EXPECT_EQ(view_.OwnerOf(SlotId{5000})->id, Node(1));
  EXPECT_EQ(view_.self().slot_count, 5000u);
  EXPECT_EQ(view_.self().config_epoch, 4u);
}

}  // namespace
}  // namespace norn::cluster
