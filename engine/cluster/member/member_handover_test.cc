// Manual failovers and restarts: which member leads afterwards, and how soon.

#include <gtest/gtest.h>

#include <optional>

#include "engine/cluster/file/norn_memory.h"
#include "engine/cluster/member/member.h"
#include "engine/cluster/member/member_testing.h"

namespace norn::cluster {
namespace {

using namespace testing;

// Plays the carrier's part of a manual failover.
void HandOver(MemberRoom& room, int primary, int replica) {
  room.Of(replica).Failover(ManualMode::kNormal, room.now());
  ASSERT_TRUE(room.RunUntil(3000, [&] { return room.Of(primary).election().paused(); }));
  room.Tell(primary, input::WritesHeld{.data = room.PlaceOf(primary).data, .now = room.now()});
  ASSERT_TRUE(room.RunUntil(3000, [&] { return !room.Of(primary).view().self().is_primary(); }));
}

// Restarts a primary whose files end at `offset` of its last term.
void RestartFromFiles(MemberRoom& room, int primary, StreamOffset offset) {
  room.Stop(primary);
  room.PlaceOf(primary).data.offset = offset;
  room.StartAgain(primary);
}

TEST(Handover, TheClusterOutlivesAPrimaryThatHandedOverToANewReplica) {
  MemberRoom room(3);
  room.Form(2);
  ASSERT_GT(room.Of(1).view().voters().electorate().table, 0u);
  ASSERT_FALSE(room.Of(1).view().voters().IsVoter(*room.Of(1).view().Find(Node(3))));
  HandOver(room, 1, 3);
  room.Stop(1);
  for (const int node : {2, 3}) room.Of(node).Forget(Node(1), room.now());
  room.Run(10000);
  for (const int node : {2, 3}) {
    EXPECT_TRUE(room.CanWrite(node)) << node;
    EXPECT_TRUE(room.Of(node).view().self().hears_quorum) << node;
  }
}

// The spare has granted the old primary a lease, and has no vote in the handover.
TEST(Handover, ASpareThatJoinsAfterwardsVotesAtOnce) {
  MemberRoom room(4);
  for (int node = 1; node <= 4; ++node) {
    MemberOptions& options = room.PlaceOf(node).options;
    options.topology.node_timeout = options.election.node_timeout = Duration::Seconds(15);
    room.Start(node, std::nullopt);
    if (node > 1) room.Meet(1, node);
  }
  ASSERT_TRUE(room.RunUntil(20000, [&] { return room.AreOne(); }));
  room.Of(1).slots().SetOwner(Slots(0, kSlotCount - 1), Node(1), room.now());
  const auto follow = [&](int replica, int primary) {
    room.Of(replica).Replicate(Node(primary), room.now());
    room.PlaceOf(replica).data.synced_since = true;
  };
  room.Run(4000);
  for (const int replica : {2, 3}) follow(replica, 1);
  room.Run(20000);
  HandOver(room, 1, 2);
  follow(4, 2);
  ASSERT_TRUE(room.RunUntil(
      3000, [&] { return room.Of(4).view().voters().IsVoter(room.Of(4).view().self()); }));
  room.PlaceOf(4).data.offset = 500;
  room.Stop(2);
  EXPECT_TRUE(room.RunUntil(2000, [&] { return room.CanWrite(4); }));
}

TEST(Handover, AVerdictOnAReplicaDoesNotDeposeItAfterItsTakeover) {
  MemberRoom room(3);
  room.Form(1);
  room.PlaceOf(2).cut = true;
  const auto health = [&] { return room.Of(1).view().Find(Node(2))->health; };
  room.Run(5000);
  ASSERT_EQ(health(), Health::kFailed);
  room.PlaceOf(2).cut = false;
  room.Of(2).Failover(ManualMode::kTakeover, room.now());
  room.Settle();
  ASSERT_EQ(room.Of(1).view().self().primary, Node(2));
  EXPECT_EQ(health(), Health::kUp);
  room.Run(5000);
  EXPECT_TRUE(room.CanWrite(2));
}

TEST(Handover, APauseEndsWhenItsReplicaRestarts) {
  MemberRoom room(6);
  room.Form(3);
  room.PlaceOf(1).data.offset = 500;
  room.Of(4).Failover(ManualMode::kNormal, room.now());
  room.Run(300);
  room.Of(1).OnWritesHeld(room.PlaceOf(1).data, room.now());
  room.Run(1000);
  ASSERT_FALSE(room.CanWrite(1));
  room.Stop(4);
  room.StartAgain(4);
  EXPECT_TRUE(room.RunUntil(500, [&] { return room.CanWrite(1); }));
  EXPECT_EQ(CountDone<member_action::ResumeWrites>(room.PlaceOf(1)), 1u);
}

TEST(Handover, AManualFailoverEndsWhenItsReplicaFollowsAnotherPrimary) {
  MemberRoom room(7);
  room.Form(3);
  room.Run(3000);
  room.Of(7).Failover(ManualMode::kNormal, room.now());
  room.Run(100);
  ASSERT_TRUE(room.Of(7).election().manual_running());
  room.Of(4).Failover(ManualMode::kTakeover, room.now());
  ASSERT_TRUE(room.RunUntil(1000, [&] { return room.Of(7).view().self().primary == Node(4); }));
  EXPECT_FALSE(room.Of(7).election().manual_running());
}

// Node 4 has taken over from node 1, which has no data of the new term; `sibling` has.
void LoseTheNewPrimarysData(MemberRoom& room, std::optional<int> sibling) {
  room.Form(3);
  room.Run(3000);
  HandOver(room, 1, 4);
  room.Stop(1);
  if (sibling) room.PlaceOf(*sibling).data.link_up = true;
  room.Run(1000);
  ASSERT_TRUE(room.CanWrite(4));
  if (sibling) room.Stop(*sibling);
  room.Stop(4);
  NodesFile file = ParseNodesFile(room.PlaceOf(4).file, false).value();
  NornMemory memory = ParseNornMemory(file.norn).value();
  memory.uncopied = true;
  file.norn = NornMemoryText(memory);
  room.Start(4, file);
  room.StartAgain(1);
}

TEST(Handover, OlderDataDoesNotWaitForAPrimaryThatSaysItHasNone) {
  MemberRoom room(6);
  LoseTheNewPrimarysData(room, std::nullopt);
  EXPECT_TRUE(room.RunUntil(5000, [&] { return room.CanWrite(1); }));
}

TEST(Handover, OlderDataStillWaitsForASilentReplicaOfThatPrimary) {
  MemberRoom room(7);
  LoseTheNewPrimarysData(room, 7);
  EXPECT_FALSE(room.RunUntil(5000, [&] { return room.Of(1).view().self().is_primary(); }));
}

TEST(Restart, AReplicaThatMayNotTakeOverDoesNotHideOneThatMay) {
  MemberRoom room(7);
  room.Form(3);
  room.PlaceOf(4).options.no_failover = true;
  room.Of(4).SetOptions(room.PlaceOf(4).options, room.now());
  for (const int node : {1, 4, 7}) room.PlaceOf(node).data.offset = 500;
  room.Run(3000);
  RestartFromFiles(room, 1, 400);
  EXPECT_TRUE(room.RunUntil(5000, [&] { return room.CanWrite(7); }));
}

void FormWithSlowReplicaBehind(MemberRoom& room) {
  room.Form(3);
  room.PlaceOf(1).data.offset = 500;
  room.PlaceOf(4).data.offset = 400;
  room.Run(3000);
  room.PlaceOf(4).sync_held = true;  // its ballot does not leave yet
}

TEST(Restart, AReplicaThatIsBehindDoesNotReplaceAPrimaryThatIsBack) {
  MemberRoom room(6);
  FormWithSlowReplicaBehind(room);
  room.Stop(1);
  const auto failed = [&] { return room.Of(2).view().Find(Node(1))->health == Health::kFailed; };
  ASSERT_TRUE(room.RunUntil(2000, failed));
  room.StartAgain(1);
  room.Run(200);
  EXPECT_FALSE(failed());
  room.PlaceOf(4).sync_held = false;
  room.Run(5000);
  EXPECT_TRUE(room.CanWrite(1));
}

TEST(Restart, AReplicaThatIsBehindDoesNotReplaceAPrimaryThatAnswersAndIsStillMarkedAsFailed) {
  MemberRoom room(6);
  FormWithSlowReplicaBehind(room);
  room.PlaceOf(1).cut = true;
  const auto failed = [&] { return room.Of(2).view().Find(Node(1))->health == Health::kFailed; };
  ASSERT_TRUE(room.RunUntil(3000, failed));
  room.PlaceOf(1).cut = false;
  room.Run(500);
  ASSERT_TRUE(failed());
  room.PlaceOf(4).sync_held = false;
  room.Run(5000);
  EXPECT_TRUE(room.CanWrite(1));
}

TEST(Restart, ATakeoverEndsTheWaitOfAPrimaryWithoutAQuorum) {
  MemberRoom room(6);
  room.Form(3);
  room.Run(3000);
  for (const int node : {2, 3, 4, 5, 6}) room.Stop(node);
  RestartFromFiles(room, 1, 400);
  room.Run(3000);
  ASSERT_TRUE(room.Of(1).election().holds_back());
  room.Of(1).Failover(ManualMode::kTakeover, room.now());
  room.Run(100);
  EXPECT_FALSE(room.Of(1).election().holds_back());
}

}  // namespace
}  // namespace norn::cluster
