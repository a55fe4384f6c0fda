// Where the allowance of an operator's command ends.

#include "scenarios/testbed/checkers/cluster/operator_commands.h"

#include <gtest/gtest.h>

#include "scenarios/testbed/checkers/cluster/cluster_testing.h"

namespace norn::scenarios {
namespace {

class OperatorCommandsTest : public PosedCluster {
 protected:
  OperatorCommands& commands() { return observer_->commands(); }
  OperatorCommands::Id SendTakeover() {
    return commands().Sent(1, {"cluster", "failover", "takeover"});
  }
  void PromoteWithoutVotes(NodeNumber node) {
    Claim(node, {}, epoch_);
    Follow(node, 0);
    Change(node).primary = {};
    Claim(node, {7}, ++epoch_);
  }
  // Node 1 is given slot 7, which node 0 has.
  void AssignSlotTwice() {
    View(0).has_lease = View(1).has_lease = true;
    Claim(0, {6, 7}, 1);
    const OperatorCommands::Id id = commands().Sent(1, {"CLUSTER", "ADDSLOTS", "7"});
    Claim(1, {7}, 2);
    commands().Accepted(id);
    Pass(Duration::Seconds(1));
    ASSERT_EQ(Failures(CheckId::kOneWriter), 0U);
  }

  uint64_t epoch_ = 1;
};

TEST_F(OperatorCommandsTest, ATakeoverAllowsItsNodeOnePromotion) {
  SendTakeover();
  PromoteWithoutVotes(2);
  EXPECT_EQ(Failures(CheckId::kBackedPromotions), 1U);
  PromoteWithoutVotes(1);
  EXPECT_EQ(Failures(CheckId::kBackedPromotions), 1U);
  PromoteWithoutVotes(1);
  EXPECT_EQ(Failures(CheckId::kBackedPromotions), 2U);
}

TEST_F(OperatorCommandsTest, ARefusalOrACrashEndsATakeover) {
  commands().Refused(SendTakeover());
  EXPECT_FALSE(commands().AllowsTakeover(1));
  SendTakeover();
  Die(1);
  EXPECT_FALSE(commands().AllowsTakeover(1));
}

TEST_F(OperatorCommandsTest, AMeetNamesOneNodeUntilItsHandshakeTimesOut) {
  const std::string ip = observer_->seen().host(2).node()->ip();
  commands().Accepted(commands().Sent(1, {"CLUSTER", "MEET", ip, "6379"}));
  EXPECT_EQ(commands().NodesToMeet(1), std::vector{observer_->IdOf(2)});
  EXPECT_TRUE(commands().NodesToMeet(0).empty());
  Pass(Duration::Seconds(2));
  EXPECT_TRUE(commands().NodesToMeet(1).empty());
}

TEST_F(OperatorCommandsTest, AnAssignedSlotExcusesNoOther) {
  AssignSlotTwice();
  Claim(1, {6, 7}, 2);
  EXPECT_GT(Failures(CheckId::kOneWriter), 0U);
}

TEST_F(OperatorCommandsTest, AnAssignedSlotIsCheckedAgainOnceItHasOnePrimary) {
  AssignSlotTwice();
  Claim(0, {6}, 1);
  Claim(0, {6, 7}, 3);
  EXPECT_GT(Failures(CheckId::kOneWriter), 0U);
}

}  // namespace
}  // namespace norn::scenarios
