// When one_writer excuses a second writer after a forced recovery.

#include "scenarios/testbed/checkers/cluster/returned_nodes.h"

#include <gtest/gtest.h>

#include "scenarios/testbed/checkers/cluster/cluster_testing.h"

namespace norn::scenarios {
namespace {

// All five nodes vote, and reach each other while they are up.
class ForcedRecoveryTest : public PosedCluster {
 protected:
  static constexpr NodeNumber kOld = 0, kForced = 1;
  static constexpr Duration kAfterContact = PosedView::kNodeTimeout * 2 + Duration::Seconds(1);

  ReturnedNodes& returned() { return observer_->returned_nodes(); }
  void BothWrite() {
    View(kOld).has_lease = View(kForced).has_lease = true;
    Claim(kOld, {0}, 1);
    Claim(kForced, {0}, 2);
  }
  bool FailsAfter(Duration time) {
    Pass(time);
    return Failures(CheckId::kOneWriter) > 0;
  }
};

TEST_F(ForcedRecoveryTest, AReturnedMajorityWritesOnlyShortlyAfterItReachesASurvivor) {
  returned().BeginRecovery({kOld, 2, 3}, {kForced, 4});
  BothWrite();
  EXPECT_FALSE(FailsAfter(kAfterContact * 2));
  returned().EndRecovery();
  EXPECT_FALSE(FailsAfter(kAfterContact));
  EXPECT_TRUE(FailsAfter(Duration::Millis(100)));
}

TEST_F(ForcedRecoveryTest, ANodeIsApartWhileNoSurvivorRuns) {
  returned().BeginRecovery({kOld, 2, 3, 4}, {kForced});
  returned().EndRecovery();
  Die(kForced);
  Pass(kAfterContact * 2);
  EXPECT_TRUE(returned().IsApart(kOld));
  EXPECT_FALSE(returned().IsApart(kForced));
}

TEST_F(ForcedRecoveryTest, ANodeThatHasRejoinedIsNeverApartAgain) {
  returned().BeginRecovery({kOld, 2, 3, 4}, {kForced});
  returned().EndRecovery();
  Pass(kAfterContact * 2);
  Die(kForced);
  Pass(kAfterContact);
  EXPECT_FALSE(returned().IsApart(kOld));
}

TEST_F(ForcedRecoveryTest, AReturnedMinorityMayNotWrite) {
  returned().BeginRecovery({kOld, 2}, {kForced, 3, 4});
  BothWrite();
  EXPECT_TRUE(FailsAfter(Duration()));
}

TEST_F(ForcedRecoveryTest, TwoReturnedNodesMayNotBothWrite) {
  returned().BeginRecovery({kOld, kForced, 2}, {3, 4});
  BothWrite();
  EXPECT_TRUE(FailsAfter(Duration()));
}

}  // namespace
}  // namespace norn::scenarios
