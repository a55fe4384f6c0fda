// Two nodes need only one link between them, whichever has made it.

#include "engine/cluster/member/peers.h"

#include <gtest/gtest.h>

#include "engine/cluster/member/member_testing.h"

namespace norn::cluster::testing {
namespace {

TEST(OneLink, APrimaryKeepsItsLeaseWhicheverPortsAreClosed) {
  for (const std::vector<int>& closed : {std::vector{1}, std::vector{2, 3}}) {
    MemberRoom room(3);
    room.Form(1);
    const uint64_t epoch = room.Of(3).view().current_epoch();
    for (const int node : closed) room.ClosePort(node);
    room.Run(300);
    for (int step = 0; step < 50; ++step) {
      room.Run(100);
      ASSERT_TRUE(room.CanWrite(1)) << step;
      ASSERT_EQ(room.Of(3).view().Find(Node(1))->health, Health::kUp) << step;
    }
    EXPECT_EQ(room.Of(3).view().current_epoch(), epoch);
  }
}

TEST(OneLink, AReplicaThatCannotConnectToItsVoterIsElected) {
  MemberRoom room(3);
  room.PlaceOf(3).options.no_failover = true;
  room.Of(3).SetOptions(room.PlaceOf(3).options, room.now());
  room.Form(1);
  room.Run(2000);
  room.ClosePort(3);
  room.Run(2000);
  room.Stop(1);
  EXPECT_TRUE(room.RunUntil(3000, [&] { return room.CanWrite(2); }));
}

}  // namespace
}  // namespace norn::cluster::testing
