// The holder's side of a lease: when it counts, and when clients wait for it.

#include "engine/cluster/vote/lease.h"

#include <gtest/gtest.h>

#include "engine/cluster/view/topology_testing.h"

namespace norn::cluster {
namespace {

using namespace testing;

constexpr Duration kTimeout = Duration::Seconds(2);

// Node 1 leads shard 1, to which 2 and 3 belong.
class LeaseTest : public ::testing::Test {
 protected:
  LeaseTest() {
    view_.DescribeSelf({.norn_level = kNornLevel}, {.has_data = true}, true, At(0));
    view_.RestoreEpochs(1, 1);
    for (int i : {2, 3}) view_.Add(MemberNode(i, 1, 1, kNornLevel), At(0));
    view_.SetOwner(Slots(0, 99), Node(1));
  }
  void Grant(int voter) {
    lease_.OnGrant(
        {.voter = Node(voter), .shard = Shard(1), .stamp = asked_.stamp, .granted = true});
  }
  void Ask(int64_t ms) { asked_ = lease_.Ask(1, At(ms)); }

  Topology view_{Node(1), Shard(1), TopologyOptions{.node_timeout = kTimeout}};
  ElectionOptions options_{.node_timeout = kTimeout};
  FailureDetector detector_{view_};
  Lease lease_{view_, detector_, options_, 7};
  LeaseRequest asked_;
};

TEST_F(LeaseTest, AQuorumOfGrantsCountsFromWhenTheyWereAskedFor) {  // L1
  Ask(10);
  Grant(1);
  EXPECT_EQ(lease_.HeldUntil(), Instant::Past());
  Grant(2);
  EXPECT_EQ(lease_.HeldUntil(), At(10) + options_.lease());
}

TEST_F(LeaseTest, AVoterThatHasComeBackIsAskedWithinASecond) {
  Lease lease(view_, detector_, {.node_timeout = Duration::Seconds(15)}, 7);
  const LeaseRequest request = lease.Ask(1, At(0));
  for (const int voter : {1, 2, 3})
    lease.OnGrant(
        {.voter = Node(voter), .shard = Shard(1), .stamp = request.stamp, .granted = true});
  lease.OnLinkDown(Node(3));
  EXPECT_FALSE(lease.IsDue(At(1000)));
  detector_.OnLinkUp(Node(3), At(500));
  detector_.OnData(Node(3), At(500));
  EXPECT_FALSE(lease.IsDue(At(999)));
  EXPECT_TRUE(lease.IsDue(At(1000)));
}

TEST_F(LeaseTest, TheFirstOneIsAwaited) {
  EXPECT_EQ(lease_.AwaitedUntil(), Instant::Past());
  Ask(10);
  EXPECT_EQ(lease_.AwaitedUntil(), At(510));
  Ask(100);  // once more: no longer
  Grant(1);
  EXPECT_EQ(lease_.AwaitedUntil(), At(510));
  Grant(2);
  EXPECT_EQ(lease_.AwaitedUntil(), Instant::Past());
}

TEST_F(LeaseTest, OneThatEndsIsNot) {
  Ask(10);
  Grant(1);
  Grant(2);
  ASSERT_TRUE(lease_.IsHeld(At(20)));
  lease_.OnLinkDown(Node(2));  // L3
  EXPECT_FALSE(lease_.IsHeld(At(20)));
  EXPECT_EQ(lease_.AwaitedUntil(), Instant::Past());
  Ask(5000);
  EXPECT_EQ(lease_.AwaitedUntil(), Instant::Past());
}

TEST_F(LeaseTest, AGrantThatIsUnderWayDiesWithTheLink) {  // L3
  Ask(10);
  Grant(1);
  lease_.OnLinkDown(Node(2));
  Grant(2);
  EXPECT_FALSE(lease_.IsHeld(At(20)));
  Ask(20);
  Grant(1);
  Grant(2);
  EXPECT_TRUE(lease_.IsHeld(At(30)));
}

TEST_F(LeaseTest, ALeaseOfTheTableBeforeDiesWithALink) {  // L5
  Ask(10);
  Grant(1);
  Grant(2);
  lease_.OnNewTable(lease_.HeldUntil());
  ASSERT_TRUE(lease_.IsHeld(At(20)));
  lease_.OnLinkDown(Node(2));
  EXPECT_FALSE(lease_.IsHeld(At(20)));
}

TEST_F(LeaseTest, WhereMoreVoteTheirGrantsAreAskedForAtOnceAndAwaited) {
  Ask(10);
  Grant(1);
  Grant(2);
  ASSERT_TRUE(lease_.IsHeld(At(20)));
  EXPECT_FALSE(lease_.IsDue(At(20)));
  for (int i : {4, 5}) view_.Add(MemberNode(i, 1, 1, kNornLevel), At(20));
  EXPECT_FALSE(lease_.IsHeld(At(20)));
  EXPECT_EQ(lease_.AwaitedUntil(), At(10) + options_.lease());
  EXPECT_TRUE(lease_.IsDue(At(20)));
  Ask(20);
  EXPECT_FALSE(lease_.IsDue(At(20)));
  Grant(4);
  EXPECT_TRUE(lease_.IsHeld(At(20)));
  EXPECT_EQ(lease_.AwaitedUntil(), Instant::Past());
}

TEST_F(LeaseTest, WhoVotesOnlyNowMayHaveGrantedBefore) {
  Ask(10);
  for (int i = 1; i <= 5; ++i) Grant(i);
  for (int i : {4, 5}) view_.Add(MemberNode(i, 1, 1, kNornLevel), At(20));
  EXPECT_TRUE(lease_.IsHeld(At(20)));
}

TEST_F(LeaseTest, OneThatIsTakenUpAgainAfterAReleaseIsAwaited) {  // L2
  Ask(10);
  Grant(1);
  Grant(2);
  EXPECT_EQ(lease_.Release(), asked_.stamp);
  EXPECT_EQ(lease_.HeldUntil(), Instant::Past());
  EXPECT_EQ(lease_.AwaitedUntil(), Instant::Past());
  EXPECT_FALSE(lease_.IsDue(At(1000)));
  lease_.Resume();
  EXPECT_TRUE(lease_.IsDue(At(1000)));
  Grant(1);  // of before
  Grant(2);
  EXPECT_EQ(lease_.HeldUntil(), Instant::Past());
  Ask(1000);
  EXPECT_EQ(lease_.AwaitedUntil(), At(1500));
}

TEST_F(LeaseTest, TheFirstGrantsOfANewTableAreAwaitedLonger) {
  Ask(10);
  Grant(1);
  Grant(2);
  lease_.OnNewTable(lease_.HeldUntil());
  Ask(1000);
  EXPECT_EQ(lease_.AwaitedUntil(), At(2500));
}

TEST_F(LeaseTest, AmongManyAQuorumIsAskedAsLongAsItAnswers) {
  for (int i = 4; i <= 100; ++i) view_.Add(MemberNode(i, 1, 1, kNornLevel), At(0));
  EXPECT_FALSE(lease_.SparesVoters());
  Ask(10);
  for (int i = 1; i <= 50; ++i) Grant(i);
  EXPECT_FALSE(lease_.SparesVoters());
  Grant(51);
  EXPECT_TRUE(lease_.SparesVoters());
  EXPECT_FALSE(lease_.IsDue(At(9) + options_.lease() / 2));
  EXPECT_TRUE(lease_.IsDue(At(10) + options_.lease() / 2));
  Ask(100);
  for (int i = 1; i <= 50; ++i) Grant(i);
  EXPECT_FALSE(lease_.SparesVoters());  // held still, but not by the last request
  EXPECT_TRUE(lease_.IsDue(At(100) + options_.lease() / 8));
  EXPECT_EQ(lease_.HeldUntil(), At(10) + options_.lease());
}

TEST(LeaseOfShard, NeedsTheGrantOfAReplicaThatMayHaveMovedAway) {  // L4
  for (const History history : {History(), History{.reign = 1}, History{.has_data = true}}) {
    const uint16_t level = kNornLevel;
    Topology view(Node(1), Shard(1), TopologyOptions{.node_timeout = kTimeout});
    view.DescribeSelf({.norn_level = level}, {.has_data = true}, true, At(0));
    ClusterNode moved = MemberNode(4, 2, 2, level);
    moved.history = history;
    moved.offset_at = At(0);
    for (const ClusterNode& node : {MemberNode(2, 2, 0, level), MemberNode(3, 3, 0, level), moved})
      view.Add(node, At(0));
    for (const int i : {1, 2, 3}) view.SetOwner(Slots(i, i), Node(i));
    const ElectionOptions options{.node_timeout = kTimeout};
    const FailureDetector detector(view);
    Lease lease(view, detector, options, 7);
    const auto renew = [&](Instant now, int voters) {
      const LeaseStamp stamp = lease.Ask(1, now).stamp;
      for (int i = 1; i <= voters; ++i)
        lease.OnGrant({.voter = Node(i), .shard = Shard(1), .stamp = stamp, .granted = true});
      return lease.HeldUntil();
    };
    const Instant voted = renew(At(10), 4);
    ASSERT_EQ(voted, At(10) + options.lease());
    const Instant late = voted - Duration::Millis(1);
    EXPECT_EQ(renew(late, 1), history.has_data ? late + options.lease() : voted);
  }
}

TEST_F(LeaseTest, AmongFewAllAreAskedAlways) {
  Ask(10);
  for (int i = 1; i <= 3; ++i) Grant(i);
  EXPECT_FALSE(lease_.SparesVoters());
}

TEST_F(LeaseTest, AGrantKeepsTheLengthOfItsRequestWhenTheTimeoutGrows) {  // L7
  Ask(10);
  EXPECT_EQ(asked_.length, Duration::Millis(1500));
  Grant(1);
  lease_.SetOptions({.node_timeout = Duration::Seconds(8)}, At(20));
  Grant(2);
  EXPECT_EQ(lease_.HeldUntil(), At(1510));
  EXPECT_TRUE(lease_.IsDue(At(21)));
  Ask(21);
  Grant(1);
  Grant(2);
  EXPECT_EQ(lease_.HeldUntil(), At(6021));
}

TEST_F(LeaseTest, TheNextOneIsAwaitedForAsLongAsANodeMayBeBusy) {
  Ask(10);
  EXPECT_EQ(lease_.NextAwaitedUntil(), Instant::Past());
  Grant(1);
  Grant(2);
  EXPECT_EQ(lease_.NextAwaitedUntil(), At(1510 + 15000));
  lease_.Release();
  EXPECT_EQ(lease_.NextAwaitedUntil(), Instant::Past());
}

}  // namespace
}  // namespace norn::cluster
