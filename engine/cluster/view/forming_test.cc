#include "engine/cluster/view/forming.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "engine/cluster/view/topology_testing.h"

namespace norn::cluster {
namespace {

TEST(Forming, NodesMeetUnlessBothWaitOrBothServe) {
  EXPECT_FALSE(ShouldMeet(Standing::kEmpty, Standing::kAlone, /*founds=*/true));
  EXPECT_TRUE(ShouldMeet(Standing::kEmpty, Standing::kEmpty, /*founds=*/false));
  EXPECT_TRUE(ShouldMeet(Standing::kEmpty, Standing::kServing, /*founds=*/true));
  EXPECT_TRUE(ShouldMeet(Standing::kServing, Standing::kEmpty, /*founds=*/true));
  EXPECT_FALSE(ShouldMeet(Standing::kServing, Standing::kServing, /*founds=*/false));
}

TEST(Forming, AllFoundersMustAnswerAndBeEmpty) {
  const auto empty = [](int id) { return SeedAnswer{testing::Node(id), Standing::kEmpty}; };
  std::vector<std::optional<SeedAnswer>> answers = {empty(1), empty(2), std::nullopt};
  EXPECT_EQ(WhyNotFound(answers, 2), "");
  EXPECT_EQ(WhyNotFound(answers, 3), "seed 3 does not answer");
  answers[2] = empty(1);
  EXPECT_EQ(WhyNotFound(answers, 3), "seed 3 is the same node as an earlier one");
  answers[2] = SeedAnswer{testing::Node(3), Standing::kAlone};
  EXPECT_EQ(WhyNotFound(answers, 3), "seed 3 is not empty");
  answers[2] = SeedAnswer{testing::Node(3), Standing::kJoining};
  EXPECT_EQ(WhyNotFound(answers, 2), "seed 3 is in a cluster already");
}

TEST(Forming, AFailedNodeWithoutSlotsGivesWayToItsName) {
  Topology view(testing::Node(1), testing::Shard(1), {});
  EXPECT_EQ(StandingOf(view, /*has_keys=*/false), Standing::kEmpty);
  const auto add = [&](int id, const char* host, uint16_t bus_port) {
    ClusterNode node = testing::MemberNode(id, id);
    node.told.hostname = host;
    node.endpoint.bus_port = bus_port;
    view.Add(node, testing::At(0));
  };
  add(2, "a", 1);
  add(3, "a", 2);
  EXPECT_EQ(StandingOf(view, /*has_keys=*/false), Standing::kJoining);
  view.SetHealth(testing::Node(2), Health::kFailed, testing::At(0));
  EXPECT_THAT(ReplacedNodes(view, 1), ::testing::IsEmpty());
  add(4, "a", 1);
  EXPECT_THAT(ReplacedNodes(view, 1), ::testing::ElementsAre(testing::Node(2)));
  view.SetOwner(testing::Slots(0, 0), testing::Node(2));
  EXPECT_THAT(ReplacedNodes(view, 1), ::testing::IsEmpty());
  EXPECT_EQ(StandingOf(view, /*has_keys=*/false), Standing::kServing);
}

TEST(Forming, ANodeWithoutARoleWaitsWhileAShardLacksANode) {
  Topology view(testing::Node(1), testing::Shard(1), {});
  view.Add(testing::MemberNode(2, 2), testing::At(0));
  view.SetOwner(testing::Slots(0, 99), testing::Node(2));
  EXPECT_TRUE(AwaitsRole(view, 0));
  view.SetOwner(testing::Slots(100, 16383), testing::Node(2));
  EXPECT_FALSE(AwaitsRole(view, 0));
  EXPECT_TRUE(AwaitsRole(view, 1));
  ClusterNode replica = testing::MemberNode(3, 2);
  replica.primary = testing::Node(2);
  view.Add(replica, testing::At(0));
  EXPECT_FALSE(AwaitsRole(view, 1));
  view.SetHealth(testing::Node(3), Health::kFailed, testing::At(0));
  EXPECT_TRUE(AwaitsRole(view, 1));
  view.FollowPrimary(testing::Node(2));
  EXPECT_FALSE(AwaitsRole(view, 2));
}

}  // namespace
}  // namespace norn::cluster
