// A replica that has restarted, and has not synced since (shard_recovery.h).

#include <gtest/gtest.h>

#include "engine/cluster/member/member_testing.h"

namespace norn::cluster {
namespace {

using namespace testing;

class RestartedReplica : public ::testing::Test {
 protected:
  // 4 and 7 follow 1.
  RestartedReplica() {
    room_.Form(3);
    room_.PlaceOf(1).data.keeps_files = true;
    room_.Run(3000);
  }

  // Stops the primary, and restarts these replicas from files with that offset.
  void LosePrimary(std::initializer_list<int> restarted, StreamOffset offset = 0) {
    for (const int node : restarted) room_.Stop(node);
    room_.Stop(1);
    for (const int node : restarted) {
      room_.PlaceOf(node).data = {.has_data = true, .offset = offset, .data_age = kUnknownDataAge};
      room_.StartAgain(node);
    }
  }
  bool IsElected(int node) {
    return room_.RunUntil(20'000, [&] { return room_.CanWrite(node); });
  }
  bool SeesNoFailover(int node, int of) {
    return room_.Of(node).view().Find(Node(of))->told.no_failover;
  }

  MemberRoom room_{7};
};

TEST_F(RestartedReplica, WaitsForItsPrimary) {
  LosePrimary({4, 7});
  EXPECT_FALSE(IsElected(4));
  EXPECT_FALSE(room_.CanWrite(7));
  EXPECT_TRUE(SeesNoFailover(2, 4));
  room_.StartAgain(1);
  EXPECT_TRUE(IsElected(1));
  EXPECT_TRUE(room_.RunUntil(3000, [&] { return !SeesNoFailover(2, 4); }));
}

TEST_F(RestartedReplica, DoesNotBlockAReplicaThatStayedUp) {
  LosePrimary({4}, 1000);
  EXPECT_TRUE(IsElected(7));
}

TEST_F(RestartedReplica, NeverTellsItsPrimaryThatItCannotTakeOver) {
  LosePrimary({4, 7});
  room_.Run(5000);
  room_.StartAgain(1);
  bool told = false;
  room_.on_input = [&](int, const MemberInput&, const std::vector<MemberAction>&) {
    told |= SeesNoFailover(1, 4);
  };
  EXPECT_TRUE(IsElected(1));
  EXPECT_FALSE(told);
}

TEST_F(RestartedReplica, StandsUnderValidityFactorZero) {
  room_.PlaceOf(4).options.election.validity_factor = 0;
  LosePrimary({4, 7});
  EXPECT_TRUE(IsElected(4));
}

}  // namespace
}  // namespace norn::cluster
