#include "engine/cluster/view/replacement.h"

#include <gtest/gtest.h>

#include "engine/cluster/view/forming.h"
#include "engine/cluster/view/topology_testing.h"

namespace norn::cluster {
namespace {

// This node is 1. Node 2 owns the upper slots, and node 3 is its replica.
class Replacement : public ::testing::Test {
 protected:
  using Step = Recovery::Step;

  Replacement() {
    Add(2, 2, "b");
    Add(3, 2, "c", testing::Node(2));
    view_.SetOwner(testing::Slots(0, 99), testing::Node(1));
    view_.SetOwner(testing::Slots(100, 16383), testing::Node(2));
  }
  void Add(int id, int shard, const char* name, const NodeId& primary = {}) {
    ClusterNode node = testing::MemberNode(id, shard);
    node.told.human_name = name;
    node.primary = primary;
    node.history.has_data = true;
    view_.Add(node, testing::At(0));
  }
  void Suspect(int id) { view_.SetHealth(testing::Node(id), Health::kSuspected, testing::At(0)); }
  Recovery Next() const { return NextRecovery(view_, 1, /*lacks_lease=*/false); }

  Topology view_{testing::Node(1), testing::Shard(1), {}};
};

TEST_F(Replacement, NeedsBothSilenceAndANewNodeOfTheName) {
  Add(4, 4, "c");
  EXPECT_EQ(Next(), Recovery{});
  Suspect(2);
  EXPECT_EQ(Next(), Recovery{});
  Suspect(3);
  EXPECT_EQ(Next(), (Recovery{Step::kForget, testing::Node(3)}));
}

TEST_F(Replacement, KeepsAPrimaryWhoseReplicaIsLeftAndElseTakesItsSlots) {
  Suspect(2);
  Add(4, 4, "b");
  EXPECT_EQ(Next(), Recovery{});
  view_.Forget(testing::Node(3), testing::At(0));
  EXPECT_EQ(Next(), (Recovery{Step::kForget, testing::Node(2)}));
  view_.Forget(testing::Node(2), testing::At(0));
  EXPECT_EQ(Next(), Recovery{Step::kTakeSlots});
  EXPECT_EQ(UnownedSlots(view_).count(), 16284u);
}

TEST_F(Replacement, TheLastCopyOfAShardIsIndispensable) {
  EXPECT_FALSE(IsIndispensable(view_, *view_.Find(testing::Node(3))));
  Suspect(2);
  EXPECT_TRUE(IsIndispensable(view_, *view_.Find(testing::Node(3))));
}

}  // namespace
}  // namespace norn::cluster
