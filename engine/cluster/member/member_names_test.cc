// Members that are sought at another address, forgotten soon after they were met, or known to clients by another port.

#include <gtest/gtest.h>

#include <algorithm>
#include <array>

#include "engine/cluster/member/member_testing.h"

namespace norn::cluster {
namespace {

using namespace testing;

TEST(MemberNames, ASearchFindsOnlyTheMemberThatIsSought) {
  MemberRoom room(3);
  room.Meet(1, 2);
  room.Run(1000);
  room.Stop(1);
  room.Move(2, "10.0.1.2");
  room.PlaceOf(1).ip = "10.0.1.1";
  room.StartAgain(1);
  room.Of(1).Seek(Node(2), room.EndpointOf(3), room.now());
  room.Run(2000);
  EXPECT_FALSE(room.Knows(1, 3));
  EXPECT_FALSE(room.Knows(3, 1));
  EXPECT_FALSE(room.Of(1).AnswersOnLink(Node(2)));
  room.Of(1).Seek(Node(2), room.EndpointOf(2), room.now());
  EXPECT_TRUE(room.RunUntil(3000, [&] {
    return room.Of(1).AnswersOnLink(Node(2)) && room.Of(2).AnswersOnLink(Node(1));
  }));
}

TEST(MemberNames, AForgetOverrulesAnEarlierMeet) {
  MemberRoom room(3);
  room.Form(2);  // 1 has met 3
  room.Stop(3);
  room.Of(2).Forget(Node(3), room.now());
  EXPECT_TRUE(room.RunUntil(2000, [&] { return !room.Knows(1, 3); }));
}

TEST(MemberNames, APrimaryRelaysTheForgetOfItsReplicaToANodeThatHasMetIt) {
  MemberRoom room(5);
  room.Form(3);                            // 1 has met 5, which follows 2
  room.Of(3).Forget(Node(1), room.now());  // so 1 hears no more from 3 on that node's link
  room.Settle();
  room.Of(3).Forget(Node(5), room.now());
  room.Settle();
  EXPECT_FALSE(room.Knows(2, 5));
  EXPECT_FALSE(room.Knows(1, 5));
}

TEST(MemberNames, ANewReplicaHasItsPrimarysShardIdAfterOneRoundTrip) {
  std::array nodes = {1, 2, 3};
  int unknown_before = 0;
  do {
    const auto [primary, other, replica] = nodes;
    MemberRoom room(3);
    room.Of(primary).Reset(/*hard=*/true, Node(primary), Shard(9), room.now());
    room.Meet(primary, other);
    room.Run(10'000);
    room.Meet(replica, other);
    ASSERT_TRUE(room.RunUntil(5000, [&] { return room.AreOne(); }));
    unknown_before += room.Of(replica).view().Find(Node(primary))->shard != Shard(9);
    room.Of(replica).Replicate(Node(primary), room.now());
    room.Settle();
    EXPECT_EQ(room.Of(replica).view().self().shard, Shard(9));
  } while (std::ranges::next_permutation(nodes).found);
  EXPECT_GT(unknown_before, 0);
}

TEST(MemberNames, TheClientsPortSpreadsAndOutlivesARestart) {
  MemberRoom room(2);
  room.PlaceOf(2).options.client_port = 7000;
  room.Of(2).SetOptions(room.PlaceOf(2).options, room.now());
  room.Form(2);
  room.Stop(2);
  room.Stop(1);
  room.StartAgain(1);
  const ClusterNode& other = *room.Of(1).view().Find(Node(2));
  EXPECT_EQ(room.Of(1).report().ClientPort(other, /*tls=*/false), 7000);
  EXPECT_EQ(other.endpoint.port, 6379);
}

}  // namespace
}  // namespace norn::cluster
