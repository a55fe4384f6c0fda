#include "engine/cluster/member/spare_replicas.h"

#include <gtest/gtest.h>

#include "engine/cluster/member/member_testing.h"

namespace norn::cluster {
namespace {

using namespace testing;

TEST(SpareReplicas, AnOrphanGetsASpareReplica) {
  MemberRoom room(7);
  room.Form(3);  // 4 and 7 follow 1, 5 follows 2, 6 follows 3
  room.Stop(6);
  ASSERT_TRUE(room.RunUntil(15000, [&] {
    return room.Of(4).view().self().primary == Node(3) ||
           room.Of(7).view().self().primary == Node(3);
  }));
  EXPECT_TRUE(room.Of(4).view().self().primary == Node(3));  // the one with the smaller name
  room.Run(8000);
  EXPECT_EQ(room.Of(7).view().self().primary, Node(1));
}

TEST(SpareReplicas, AnOrphanGetsASpareReplicaAfterAllRestarted) {
  MemberRoom room(7);
  room.Form(3);  // 4 and 7 follow 1, 5 follows 2, 6 follows 3
  room.Run(2000);
  for (int node = 1; node <= 7; ++node) room.Stop(node);
  for (const int node : {1, 2, 3, 4, 5, 7}) room.StartAgain(node);
  EXPECT_TRUE(room.RunUntil(20000, [&] { return room.Of(4).view().self().primary == Node(3); }));
}

void MakeReadOnly(MemberRoom& room, int node) {
  MemberOptions& options = room.PlaceOf(node).options;
  options.no_failover = true;
  room.Tell(node, input::Options{.options = options, .now = room.now()});
  room.Run(2000);
}

TEST(SpareReplicas, AShardKeepsItsLastReplicaThatMayTakeOver) {
  MemberRoom room(7);
  room.Form(3);  // 4 and 7 follow 1, 5 follows 2, 6 follows 3
  MakeReadOnly(room, 7);
  room.Stop(6);
  room.Run(15000);
  EXPECT_EQ(room.Of(4).view().self().primary, Node(1));
  EXPECT_EQ(room.Of(7).view().self().primary, Node(1));
}

TEST(SpareReplicas, APrimaryWithOnlyAReadOnlyCopyGetsASpareReplica) {
  MemberRoom room(7);
  room.Form(3);  // 4 and 7 follow 1, 5 follows 2, 6 follows 3
  MakeReadOnly(room, 6);
  EXPECT_TRUE(room.RunUntil(15000, [&] { return room.Of(4).view().self().primary == Node(3); }));
}

TEST(SpareReplicas, APrimaryThatIsMetAfterItsReplicaMayGetSpareReplicas) {
  Topology view(Node(1), Shard(1), {});
  ASSERT_TRUE(view.Add({.id = Node(3)}, Instant()));
  view.claims().ApplyClaim({.sender = Node(3), .replica_of = Node(2)}, Instant());
  ASSERT_TRUE(view.Add({.id = Node(2)}, Instant()));
  ASSERT_TRUE(view.Add({.id = Node(4)}, Instant()));
  EXPECT_TRUE(view.Find(Node(2))->has_spare_claim);
  EXPECT_FALSE(view.Find(Node(4))->has_spare_claim);
}

}  // namespace
}  // namespace norn::cluster
