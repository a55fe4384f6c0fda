// What a move key by key excuses, and what it does not.

#include "scenarios/testbed/checkers/cluster/one_claimant.h"

#include <gtest/gtest.h>

#include "scenarios/testbed/checkers/cluster/cluster_testing.h"

namespace norn::scenarios {
namespace {

// Slot 7 is on its way from the source, which claims it with epoch 8.
class OneClaimantInAMove : public PosedCluster {
 protected:
  static constexpr NodeNumber kSource = 0, kTarget = 1, kThird = 2;

  OneClaimantInAMove() {
    Claim(kSource, {6, 7}, 8);
    observer_->MoveBegins(SlotId{7}, true);
    observer_->KeyMoveOpens({.slot = SlotId{7}, .source = kSource, .target = kTarget});
  }
  uint64_t Alarms() { return Failures(CheckId::kOneClaimant); }
};

TEST_F(OneClaimantInAMove, BothEndsMayShareAnEpochWhileItIsOpen) {
  Pass(Duration::Seconds(10));
  Claim(kTarget, {7}, 8);
  EXPECT_EQ(Alarms(), 0u);
}

TEST_F(OneClaimantInAMove, AThirdShardMayNot) {
  Claim(kThird, {7}, 8);
  EXPECT_EQ(Alarms(), 1u);
}

TEST_F(OneClaimantInAMove, AnotherSlotIsNotExcused) {
  Claim(kTarget, {6, 7}, 8);
  EXPECT_EQ(Alarms(), 1u);
}

TEST_F(OneClaimantInAMove, TheNewsOfItsEndMayTakeANodeTimeout) {
  observer_->KeyMoveCloses(SlotId{7});
  Pass(PosedView::kNodeTimeout);
  Claim(kTarget, {7}, 8);
  EXPECT_EQ(Alarms(), 0u);
}

TEST_F(OneClaimantInAMove, ItExcusesNothingLater) {
  observer_->KeyMoveCloses(SlotId{7});
  Pass(PosedView::kNodeTimeout + Duration::Millis(50));
  Claim(kTarget, {7}, 8);
  EXPECT_EQ(Alarms(), 1u);
}

TEST_F(OneClaimantInAMove, TheTargetMayKeepTheEpochOnlyIfTheSourceGaveTheSlotUp) {
  Claim(kTarget, {7}, 8);
  observer_->KeyMoveCloses(SlotId{7});
  Pass(Duration::Seconds(10));
  Claim(kTarget, {7, 9}, 8);
  EXPECT_EQ(Alarms(), 1u);
  Claim(kSource, {6}, 8);
  Claim(kTarget, {7, 10}, 8);
  EXPECT_EQ(Alarms(), 1u);
}

}  // namespace
}  // namespace norn::scenarios
