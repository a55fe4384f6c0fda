#include "engine/elastic/planner.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "engine/elastic/model_testing.h"
#include "engine/elastic/round.h"

namespace norn::elastic {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

class Planner : public ::testing::Test, protected Model {
 protected:
  void TearDown() override { EXPECT_FALSE(HasFailure()) << log << plan.reason; }
  void RestWith(uint32_t least, uint32_t most) {
    goals.least = least;
    goals.most = most;
    ASSERT_TRUE(Rest());
    log.clear();
    slots_moved = 0;
  }
};

TEST_F(Planner, OneShardGetsAReplicaAndAWitnessInOtherZones) {
  RestWith(1, 1);
  EXPECT_EQ(size, 3u);
  EXPECT_EQ(ReplicasOf(*Primaries()[0]).size(), 1u);
  EXPECT_EQ(Count(Duty::kWitness), 1u);
  EXPECT_EQ(plan.state, State::kSteady);
}

TEST(PlannerRound, OrdersSpareNodesByNameAndNotById) {
  Survey survey;
  survey.nodes = {
      {.id = "a", .name = "node-10"}, {.id = "b", .name = "node-9"}, {.id = "c", .name = "node-1"}};
  Timers timers;
  const Round round(survey, timers);
  EXPECT_THAT(round.idle, ElementsAre(&survey.nodes[2], &survey.nodes[1], &survey.nodes[0]));
}

TEST_F(Planner, KeepsCopiesOnDifferentHostsWithOneZoneOrNone) {
  hosts = "xxyyzz";
  for (const uint32_t count : {1u, 0u}) {
    zones = count;
    for (const uint32_t shards : {1u, 3u}) {
      RestWith(shards, shards);
      for (const Node* primary : Primaries()) {
        ASSERT_EQ(ReplicasOf(*primary).size(), 1u);
        EXPECT_NE(HostOf(*ReplicasOf(*primary)[0]), HostOf(*primary));
      }
    }
  }
}

TEST_F(Planner, LeavesNoneOfThreeHostsHalfOfTheVotes) {
  for (const uint32_t count : {1u, 0u}) {
    zones = count;
    hosts = "";
    RestWith(2, 2);
    ASSERT_EQ(Primaries().size(), 2u);
    hosts = std::string(size, 'x');
    hosts[ReplicasOf(*Primaries()[0])[0]->number] = 'y';
    hosts[Primaries()[1]->number] = 'z';
    ASSERT_TRUE(Rest());
    std::map<std::string, int> votes;
    for (const Node* primary : Primaries()) {
      votes[HostOf(*primary)] += 2;
      votes[HostOf(*ReplicasOf(*primary).at(0))] += 1;
    }
    EXPECT_EQ(votes, (std::map<std::string, int>{{"x", 2}, {"y", 2}, {"z", 2}}));
  }
}

TEST_F(Planner, SwapsAReplicaWithAWitnessOnAnotherHost) {
  zones = 0;
  RestWith(1, 1);
  has_provider = false;
  hosts = "yyy";
  hosts[Primaries()[0]->number] = hosts[ReplicasOf(*Primaries()[0])[0]->number] = 'x';
  ASSERT_TRUE(Rest());
  ASSERT_EQ(ReplicasOf(*Primaries()[0]).size(), 1u);
  EXPECT_EQ(HostOf(*ReplicasOf(*Primaries()[0])[0]), "y");
  EXPECT_EQ(Count(Duty::kWitness), 1u);
  EXPECT_EQ(plan.state, State::kSteady);
}

TEST_F(Planner, IsNotSteadyWhileAPrimaryRefusesWrites) {
  RestWith(1, 1);
  Primaries()[0]->write_refusal = "refuses writes";
  Rest();
  EXPECT_EQ(plan.state, State::kWaiting);
  EXPECT_THAT(plan.reason, HasSubstr("refuses writes"));
}

TEST_F(Planner, NeedsNoWitnessWithTwoReplicasOrNone) {
  for (const uint32_t replicas : {2u, 0u}) {
    goals.replicas = replicas;
    RestWith(1, 1);
    EXPECT_EQ(size, 1 + replicas);
    EXPECT_EQ(Count(Duty::kWitness), 0u);
  }
}

TEST_F(Planner, DividesAnEmptyClusterEvenly) {
  for (const uint32_t least : {4u, 6u}) {
    RestWith(least, 8);
    ASSERT_EQ(Primaries().size(), least);
    for (const Node* node : Primaries())
      EXPECT_NEAR(node->slots.count(), double{kSlotCount} / least, 100);
    EXPECT_EQ(size, 2 * least);
  }
}

TEST_F(Planner, SplitsByBytesAndNotBySlots) {
  RestWith(1, 8);
  for (uint16_t slot = 0; slot < 100; ++slot) uses[slot].bytes = 6;
  ASSERT_TRUE(Rest());
  ASSERT_EQ(Primaries().size(), 2u);
  for (const Node* node : Primaries()) EXPECT_NEAR(UseOf(*node).bytes, 300, 30);
  EXPECT_EQ(size, 4u);
}

TEST_F(Planner, AddsSeveralShardsAtOnce) {
  RestWith(4, 32);
  Spread({.load = 4});
  Wait(arrival + 9);
  EXPECT_EQ(Primaries().size(), 12u);
  EXPECT_EQ(returns, 0u);
}

TEST_F(Planner, AsksForNodesBeforeTheMarkIfMemoryRisesFast) {
  RestWith(1, 8);
  Spread({.bytes = 300});
  Primaries()[0]->rise_bytes_per_s = 20;
  Wait(10);
  EXPECT_EQ(size, 5u);
  EXPECT_EQ(slots_moved, 0u);
  Spread({.bytes = 440});
  Wait(6);
  EXPECT_EQ(Primaries().size(), 2u);
}

TEST_F(Planner, AShardThatIsNearlyFullDoesNotWaitForItsLastNewShard) {
  goals.replicas = 0;
  RestWith(1, 8);
  barren = {2};
  Spread({.bytes = 950});
  while (nodes.size() < 2) Round();
  EXPECT_THAT(log, HasSubstr("n-0 gives"));
}

TEST_F(Planner, UsesShardsWithRoomBeforeNewOnes) {
  RestWith(2, 8);
  for (uint16_t slot = 0; slot < 100; ++slot) uses[slot].bytes = 6;
  ASSERT_TRUE(Rest());
  EXPECT_EQ(Primaries().size(), 2u);
  for (const Node* node : Primaries()) EXPECT_LE(UseOf(*node).bytes, 400);
  EXPECT_EQ(log.find("provider"), std::string::npos);
}

TEST_F(Planner, ShrinksOnlyAfterItsTimeAndThenReleasesAtOnce) {
  Spread({.bytes = 1400});
  RestWith(1, 8);
  ASSERT_GE(Primaries().size(), 4u);
  Spread({.bytes = 100});
  Wait(19);
  EXPECT_EQ(log, "");
  EXPECT_THAT(plan.reason, HasSubstr("1 shard would do: shrinking in 2 s"));
  Wait(19);
  EXPECT_EQ(Primaries().size(), 1u);
  EXPECT_EQ(size, 3u);
}

TEST_F(Planner, ALightMomentDoesNotCountTowardsShrinking) {
  Spread({.bytes = 600});
  RestWith(1, 8);
  for (int i = 0; i < 4; ++i) {
    Spread({.bytes = 100});
    Wait(15);
    Spread({.bytes = 600});
    Wait(1);
  }
  EXPECT_EQ(log, "");
}

TEST_F(Planner, NamesAHotSlotAndMovesOnlyTheOthers) {
  RestWith(1, 8);
  Spread({.load = 0.15});
  uses[9000].load = 0.8;
  ASSERT_TRUE(Rest());
  EXPECT_EQ(Primaries().size(), 2u);
  EXPECT_EQ(plan.figures.hot_slot, SlotId{9000});
  EXPECT_THAT(plan.figures.hot_keys, ElementsAre("busy"));
  EXPECT_FALSE(owners.contains(9000));
}

TEST_F(Planner, SeparatesTwoHotSlots) {
  RestWith(1, 8);
  uses[1].load = uses[2].load = 0.45;
  ASSERT_TRUE(Rest());
  ASSERT_EQ(Primaries().size(), 2u);
  for (const Node* node : Primaries()) EXPECT_EQ(UseOf(*node).load, 0.45);
}

TEST_F(Planner, StopsAtTheMostAndSaysSo) {
  Spread({.bytes = 1600});
  RestWith(1, 2);
  EXPECT_EQ(Primaries().size(), 2u);
  EXPECT_EQ(plan.figures.capacity_percent, 160u);
  EXPECT_THAT(plan.reason, HasSubstr("allows no more than 2 shards"));
}

TEST_F(Planner, FollowsALowerMostOnlyIfTheDataFits) {
  Spread({.bytes = 1200});
  RestWith(4, 4);
  RestWith(1, 2);
  EXPECT_EQ(Primaries().size(), 2u);
  RestWith(1, 1);
  EXPECT_EQ(Primaries().size(), 2u);
  EXPECT_THAT(plan.reason, HasSubstr("fits nowhere else"));
}

TEST_F(Planner, WaitsForAFailedReplicaAndThenReplacesAndForgetsIt) {
  RestWith(3, 3);
  const std::string id = ReplicasOf(*Primaries()[0])[0]->id;
  ASSERT_TRUE(Fail(nodes.at(id)));
  Wait(14);
  EXPECT_EQ(log, "");
  EXPECT_EQ(plan.figures.replicas_missing, 1u);
  ASSERT_TRUE(Rest());
  EXPECT_FALSE(nodes.contains(id));
  EXPECT_EQ(plan.figures.replicas_missing, 0u);
}

TEST_F(Planner, DoesNothingButWaitWhileAShardHasNoPrimary) {
  goals.replicas = 0;
  RestWith(2, 8);
  Numbered(1).down_since = now;
  uses[0].bytes = uses[1].bytes = 300;
  ASSERT_TRUE(Rest());
  EXPECT_EQ(slots_moved, 0u);
  EXPECT_EQ(Primaries().size(), 2u);
  EXPECT_THAT(plan.reason, HasSubstr("n-1 has failed, and no replica has taken over"));
}

TEST_F(Planner, KeepsTheAbsentReplicaOfAPrimaryThatLacksItsData) {
  RestWith(2, 2);
  Node& primary = *Primaries()[0];
  ASSERT_TRUE(Fail(*ReplicasOf(primary)[0]));
  primary.lacks_data = true;
  ASSERT_TRUE(Rest());
  ASSERT_EQ(ReplicasOf(primary).size(), 1u);
  EXPECT_TRUE(ReplicasOf(primary)[0]->down_since);
}

TEST_F(Planner, GrowsOneShardWhileANodeOfAnotherIsSilent) {
  RestWith(2, 8);
  ReplicasOf(*Primaries()[1])[0]->silent = true;
  for (const SlotId slot : Primaries()[0]->slots) {
    if (slot.value % 128 == 0) uses[slot.value].bytes = 10;
  }
  ASSERT_TRUE(Rest());
  EXPECT_EQ(Primaries().size(), 3u);
}

TEST_F(Planner, HealsAShardWithAnOpenSlotAndNamesTheSlot) {
  RestWith(2, 2);
  Primaries()[0]->open_slot = SlotId{7};
  ASSERT_TRUE(Fail(*ReplicasOf(*Primaries()[0])[0]));
  ASSERT_TRUE(Rest());
  EXPECT_EQ(plan.figures.replicas_missing, 0u);
  EXPECT_THAT(plan.reason, HasSubstr("slot 7 is open"));
}

TEST_F(Planner, DoesNotLowerTheSizePastANodeThatMayStillJoin) {
  RestWith(1, 1);
  goals.replace_after = Duration::Seconds(100);
  size = 4;
  Wait(90);
  EXPECT_EQ(size, 4u);
  Wait(20);
  EXPECT_EQ(size, 3u);
}

TEST_F(Planner, DoesNotAskWithoutEndForNodesThatNeverCome) {
  for (uint32_t number = 1; number < 100; ++number) barren.insert(number);
  RestWith(4, 4);
  EXPECT_EQ(size, 16u);
}

TEST_F(Planner, DrainsAPrimaryWithoutReplicasByAFailover) {
  goals.replicas = 0;
  RestWith(2, 2);
  goals.drain = {"n-0"};
  ASSERT_TRUE(Rest());
  EXPECT_TRUE(Numbered(0).slots.empty() && Numbered(0).primary.empty());
  EXPECT_EQ(slots_moved, 0u);
  EXPECT_EQ(size, 3u);
  goals.drain.clear();
  ASSERT_TRUE(Rest());
  EXPECT_EQ(size, 2u);
}

TEST_F(Planner, WithoutAProviderShowsWhatItWantsAndUsesWhatJoins) {
  has_provider = false;
  for (uint32_t number = 1; number < 3; ++number) Join(number);
  RestWith(2, 2);
  EXPECT_EQ(plan.state, State::kWaiting);
  EXPECT_EQ(plan.figures.nodes_wanted, 5u);
  Join(3);
  ASSERT_TRUE(Rest());
  EXPECT_EQ(Primaries().size(), 1u);
  EXPECT_EQ(Count(Duty::kWitness), 1u);
  Join(4);
  ASSERT_TRUE(Rest());
  EXPECT_EQ(Primaries().size(), 2u);
  EXPECT_EQ(plan.figures.nodes_wanted, 4u);
  EXPECT_EQ(plan.state, State::kSteady);
}

TEST_F(Planner, KeepsTheWitnessIfTheProviderRefusesAFifthNode) {
  RestWith(1, 1);
  size = size_max = 4;
  Join(3);
  RestWith(2, 2);
  EXPECT_EQ(Primaries().size(), 1u);
  EXPECT_EQ(CountVoters(), 3u);
  EXPECT_EQ(plan.state, State::kWaiting);
}

TEST_F(Planner, KeepsTheWitnessAndIsNotSteadyUntilTheNewShardVotes) {
  RestWith(1, 1);
  goals.least = goals.most = 2;
  while (Primaries().size() < 2 && now < 500) Round();
  for (auto& [id, node] : nodes) {
    if (!Votes(node)) node.votes_from = now + 10;
  }
  for (int second = 0; second < 9; ++second) {
    Round();
    EXPECT_EQ(Count(Duty::kWitness), 1u);
    EXPECT_EQ(plan.state, State::kGrowing);
  }
  ASSERT_TRUE(Rest());
  EXPECT_EQ(Count(Duty::kWitness), 0u);
}

TEST_F(Planner, KeepsTheWitnessUntilASecondReplicaVotes) {
  RestWith(1, 1);
  goals.replicas = goals.least = goals.most = 2;
  arrival = 10;
  for (int second = 0; second < 20; ++second) {
    Round();
    EXPECT_GE(CountVoters(), 3u);
  }
}

TEST_F(Planner, PrefersReplicasThatMayLead) {
  has_provider = false;
  zones = 0;
  Join(1).may_lead = false;
  for (uint32_t number = 2; number < 4; ++number) Join(number);
  RestWith(1, 1);
  ASSERT_EQ(ReplicasOf(Numbered(0)).size(), 1u);
  EXPECT_TRUE(ReplicasOf(Numbered(0)).at(0)->may_lead);
}

// One shard with its replica and witness, and a copy that an operator has added for readers.
class PlannerWithReader : public Planner {
 protected:
  void SetUp() override {
    has_provider = false;
    for (uint32_t number = 1; number < 3; ++number) Join(number);
    RestWith(1, 1);
    replica_ = ReplicasOf(Numbered(0)).at(0);
    reader_ = &Join(3);
    reader_->may_lead = false;
    reader_->primary = Numbered(0).id;
  }
  size_t CountSuccessors() {
    return static_cast<size_t>(std::ranges::count_if(ReplicasOf(*Primaries()[0]), &Node::may_lead));
  }

  Node* replica_ = nullptr;
  Node* reader_ = nullptr;
};

TEST_F(PlannerWithReader, KeepsTheReaderAndTheReplica) {
  ASSERT_TRUE(Rest());
  EXPECT_EQ(CountSuccessors(), 1u);
  EXPECT_EQ(reader_->primary, Primaries()[0]->id);
  EXPECT_EQ(plan.state, State::kSteady);
}

TEST_F(PlannerWithReader, RemovesASurplusReplicaAndNotTheReader) {
  Join(4).primary = Numbered(0).id;
  ASSERT_TRUE(Rest());
  EXPECT_EQ(CountSuccessors(), 1u);
  EXPECT_EQ(reader_->primary, Primaries()[0]->id);
}

TEST_F(PlannerWithReader, ReplacesALostReplica) {
  Join(4);
  ASSERT_TRUE(Fail(*replica_));
  Round();
  EXPECT_EQ(plan.figures.replicas_missing, 1u);
  ASSERT_TRUE(Rest());
  EXPECT_EQ(CountSuccessors(), 1u);
  EXPECT_EQ(plan.state, State::kSteady);
}

TEST_F(PlannerWithReader, AsksTheProviderForTheReplacement) {
  has_provider = true;
  size = 4;
  ASSERT_TRUE(Fail(*replica_));
  ASSERT_TRUE(Rest());
  EXPECT_EQ(CountSuccessors(), 1u);
  EXPECT_EQ(Count(Duty::kWitness), 1u);
  EXPECT_EQ(reader_->primary, Primaries()[0]->id);
}

TEST_F(PlannerWithReader, LetsADrainedReaderGoAndForgetsALostOne) {
  goals.drain = {reader_->id};
  ASSERT_TRUE(Rest());
  EXPECT_THAT(ReplicasOf(Numbered(0)), ElementsAre(replica_));
  goals.drain.clear();
  reader_->primary = Numbered(0).id;
  ASSERT_TRUE(Fail(*reader_));
  ASSERT_TRUE(Rest());
  EXPECT_EQ(nodes.size(), 3u);
}

TEST_F(Planner, TakesAReadOnlySpareOnlyForWantOfACopy) {
  has_provider = false;
  for (uint32_t number = 1; number < 5; ++number) Join(number).may_lead = false;
  RestWith(1, 1);
  EXPECT_EQ(ReplicasOf(Numbered(0)).size(), 1u);
  EXPECT_EQ(plan.figures.replicas_missing, 1u);
}

TEST_F(Planner, CountsEveryReplicaWhereNoNodeMayLead) {
  has_provider = false;
  Numbered(0).may_lead = false;
  for (uint32_t number = 1; number < 5; ++number) Join(number).may_lead = false;
  RestWith(1, 1);
  EXPECT_EQ(ReplicasOf(Numbered(0)).size(), 1u);
  EXPECT_EQ(plan.state, State::kSteady);
}

TEST_F(Planner, HandsADrainedPrimarysShardToTheZoneWithFewerVotes) {
  has_provider = false;
  goals.replicas = 2;
  goals.least = goals.most = 2;
  // The zones are a, b and c in turn. The second shard's primary is in b, the zone of the first replica.
  for (uint32_t number = 1; number < 6; ++number) Join(number);
  Numbered(4).slots.SetRange({SlotId{0}, SlotId{8191}});
  Numbered(0).slots -= Numbered(4).slots;
  for (const uint32_t number : {1u, 2u}) Numbered(number).primary = Numbered(0).id;
  for (const uint32_t number : {3u, 5u}) Numbered(number).primary = Numbered(4).id;
  goals.drain = {Numbered(0).id};
  Round();
  EXPECT_EQ(Numbered(0).primary, Numbered(2).id);
}

TEST_F(Planner, AsksForAnotherNodeWhileADrainedOneHasTheThirdVote) {
  has_provider = false;
  for (uint32_t number = 1; number < 3; ++number) Join(number);
  RestWith(1, 1);
  goals.drain = {"n-1"};
  ASSERT_TRUE(Rest());
  EXPECT_EQ(plan.figures.nodes_wanted, 4u);
  EXPECT_THAT(plan.figures.draining, ElementsAre("n-1"));
  EXPECT_THAT(plan.reason, HasSubstr("n-1 is drained, but its vote is needed"));
  Join(3);
  ASSERT_TRUE(Rest());
  EXPECT_TRUE(plan.figures.draining.empty());
  EXPECT_EQ(plan.state, State::kSteady);
}

// The model checks the copies of each slot that moves.
TEST_F(Planner, MovesNoSlotToAShardThatLacksItsReplica) {
  goals.replace_after = Duration::Seconds(1000);
  zones = 0;
  RestWith(2, 2);
  ASSERT_TRUE(Fail(*ReplicasOf(Numbered(0)).at(0)));
  for (const SlotId slot : Primaries()[1]->slots) {
    if (slot.value % 128 == 0) uses[slot.value].bytes = 10;
  }
  ASSERT_TRUE(Rest());
  EXPECT_EQ(slots_moved, 0u);
  uses.clear();
  RestWith(1, 1);
  ASSERT_EQ(Primaries().size(), 1u);
  EXPECT_EQ(plan.figures.replicas_missing, 0u);
}

TEST_F(Planner, UsesARetiredNodeAgainAtTheProvidersCeiling) {
  for (const bool changes : {true, false}) {
    same_size_is_change = changes;
    goals.replicas = 0;
    size_max = 2;
    RestWith(2, 2);
    goals.least = goals.most = 1;
    while (Count(Duty::kRetired) == 0 && now < 5000) Round();
    ChangeController();
    RestWith(2, 2);
    EXPECT_EQ(Primaries().size(), 2u);
    EXPECT_EQ(Count(Duty::kRetired), 0u);
  }
}

TEST_F(Planner, SpreadsPrimariesButNotAgainstAnOperator) {
  RestWith(3, 3);
  Node& heir = *ReplicasOf(*Primaries()[0])[0];
  TakeOver(heir);
  heir.manual = true;
  ASSERT_TRUE(Rest());
  EXPECT_EQ(log, "");
  heir.manual = false;
  ASSERT_TRUE(Rest());
  std::set<std::string> leading;
  for (const Node* node : Primaries()) leading.insert(ZoneOf(*node));
  EXPECT_EQ(leading.size(), 3u);
}

TEST_F(Planner, TakesNoStepWhilePausedOrBesideAnOlderNode) {
  RestWith(1, 8);
  Spread({.bytes = 900});
  goals.paused = true;
  Wait(30);
  EXPECT_EQ(plan.state, State::kPaused);
  goals.paused = false;
  Numbered(2).outdated = true;
  Wait(30);
  EXPECT_THAT(plan.reason, HasSubstr("n-2 runs a release without the controller"));
  EXPECT_EQ(log, "");
}

TEST_F(Planner, GivesNoRoleToARetiredNodeWhileItsReleaseMayStillArrive) {
  RestWith(2, 2);
  goals.least = goals.most = 1;
  while (Count(Duty::kRetired) == 0 && now < 500) Round();
  goals.least = goals.most = 2;
  ChangeController();
  ASSERT_TRUE(Rest());  // the model refuses a role for a retired node
  EXPECT_EQ(Primaries().size(), 2u);
  EXPECT_EQ(Count(Duty::kRetired), 0u);
}

TEST_F(Planner, UsesAReleasedNodeThatIsBackWithItsDiskAtOnce) {
  RestWith(1, 1);
  size = 4;
  Node& back = Join(3);
  back.duty = Duty::kRetired;
  back.retired_at = "earlier";
  Wait(3);
  EXPECT_EQ(back.duty, Duty::kRetired);
  back.restarted = true;
  Wait(1);
  EXPECT_EQ(back.duty, Duty::kNone);
}

TEST_F(Planner, RaisesASizeThatAnotherPartyLoweredPastData) {
  RestWith(2, 2);
  size = 1;
  arrival = 1000;
  Round();
  EXPECT_EQ(size, 4u);
}

}  // namespace
}  // namespace norn::elastic
