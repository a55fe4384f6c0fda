// Whom a node that stops hands over to, and what it waits for.

#include "engine/cluster/member/planned_stop.h"

#include <gtest/gtest.h>

#include "engine/cluster/member/member_testing.h"

namespace norn::cluster {
namespace {

using testing::MemberRoom;

class PlannedStops : public ::testing::Test {
 protected:
  // All replicas have their primary's stream.
  void Form(int nodes, int primaries) {
    room_ = std::make_unique<MemberRoom>(nodes);
    room_->Form(primaries);
    for (int node = primaries + 1; node <= nodes; ++node) room_->PlaceOf(node).data.link_up = true;
    room_->Run(3000);
  }
  void Enter(int node, StopPhase phase = StopPhase::kLeaving) {
    const Instant now = room_->now();
    room_->Tell(node, input::Stop{.phase = phase, .until = now + kPatience, .now = now});
  }
  StopWait Awaited(int node) { return room_->Of(node).stop().Awaited(room_->now()); }
  size_t Pauses(int node) {
    return testing::CountDone<member_action::PauseWrites>(room_->PlaceOf(node));
  }
  // Ends the node as soon as it waits for nothing. Returns false if that takes longer than `ms`.
  bool Ends(int node, int64_t ms) {
    bool held = false;
    const bool free = room_->RunUntil(ms, [&] {
      if (Pauses(node) > 0 && !std::exchange(held, true)) {
        room_->Tell(node,
                    input::WritesHeld{.data = room_->PlaceOf(node).data, .now = room_->now()});
      }
      room_->Settle();
      return Awaited(node) == StopWait::kNothing;
    });
    if (free) room_->Stop(node);
    return free;
  }

  // One letter for each node. Of nine, 4 and 7 follow 1.
  void SetZones(std::string_view zones) {
    for (int node = 1; node <= std::ssize(zones); ++node) {
      MemberOptions& options = room_->PlaceOf(node).options;
      options.zone = zones.substr(static_cast<size_t>(node - 1), 1);
      room_->Tell(node, input::Options{.options = options, .now = room_->now()});
    }
    room_->Run(3000);
  }

  static constexpr Duration kPatience = Duration::Seconds(10);
  std::unique_ptr<MemberRoom> room_;
};

TEST_F(PlannedStops, APrimaryEndsAfterItsReplicaHasTakenOver) {
  Form(6, 3);
  Enter(1);
  ASSERT_TRUE(Ends(1, 1000));
  EXPECT_TRUE(room_->CanWrite(4));
}

TEST_F(PlannedStops, TheSuccessorIsInTheZoneWithTheFewestVotes) {
  for (const auto& [zones, successor] : {std::pair("baaabbccc", 7), std::pair("baacbbacc", 4)}) {
    Form(9, 3);
    SetZones(zones);
    Enter(1);
    ASSERT_TRUE(Ends(1, 1000));
    EXPECT_TRUE(room_->CanWrite(successor)) << zones;
  }
}

TEST_F(PlannedStops, ABetterZoneMakesNoUnfitReplicaTheSuccessor) {
  using Place = MemberRoom::Place;
  const std::function<void(Place&, Place&)> flaws[] = {
      [](Place& unfit, Place&) { unfit.options.no_failover = true; },
      [](Place& unfit, Place&) { unfit.data.cannot_save = true; },
      [](Place&, Place& other) { other.data.offset = 100'000'000; }};
  for (const auto& flaw : flaws) {
    Form(9, 3);
    flaw(room_->PlaceOf(7), room_->PlaceOf(4));
    room_->PlaceOf(1).data.offset = room_->PlaceOf(4).data.offset;
    SetZones("baaabbccc");
    Enter(1);
    ASSERT_TRUE(Ends(1, 1000));
    EXPECT_TRUE(room_->CanWrite(4)) << "flaw " << &flaw - flaws;
  }
}

TEST_F(PlannedStops, OfTwoNodesTheOneThatStaysIsAMajority) {
  Form(2, 1);
  Enter(1);
  ASSERT_TRUE(Ends(1, 5000));
  room_->Run(5000);
  EXPECT_TRUE(room_->CanWrite(2));
}

TEST_F(PlannedStops, AReplicaThatNoNodeNeedsEndsAtOnce) {
  Form(6, 3);
  Enter(4);
  EXPECT_TRUE(Ends(4, 0));
}

TEST_F(PlannedStops, WritesAreNotPausedForAReplicaWithoutTheStream) {
  Form(6, 3);
  room_->PlaceOf(4).data.link_up = false;
  room_->Run(100);
  Enter(1);
  room_->Run(1000);
  EXPECT_EQ(Awaited(1), StopWait::kReplica);
  EXPECT_EQ(Pauses(1), 0u);
  room_->PlaceOf(4).data.link_up = true;
  ASSERT_TRUE(Ends(1, 1000));
  EXPECT_TRUE(room_->CanWrite(4));
}

TEST_F(PlannedStops, TheWaitEndsAtItsDeadline) {
  Form(6, 3);
  room_->PlaceOf(4).data.link_up = false;
  room_->Run(100);
  Enter(1);
  EXPECT_FALSE(Ends(1, kPatience.millis() - 100));
  EXPECT_TRUE(Ends(1, 100));
}

TEST_F(PlannedStops, ADeadReplicaIsNotAwaited) {
  Form(6, 3);
  room_->Stop(4);
  Enter(1);
  EXPECT_TRUE(Ends(1, 100));
  EXPECT_EQ(Pauses(1), 0u);
}

TEST_F(PlannedStops, AReplicaThatHasJustRestartedTakesOver) {
  Form(6, 3);
  room_->Stop(4);
  room_->Run(1500);
  room_->StartAgain(4);
  room_->Tell(
      4, input::Step{.data = room_->PlaceOf(4).data, .now = room_->now(), .wall = room_->wall()});
  room_->Settle();
  ASSERT_FALSE(room_->Of(1).AnswersOnLink(testing::Node(4)));
  Enter(1);
  ASSERT_TRUE(Ends(1, 2000));
  EXPECT_TRUE(room_->CanWrite(4));
}

TEST_F(PlannedStops, AReplicaThatStopsIsNoSuccessorUntilItCallsThatOff) {
  Form(6, 3);
  Enter(4);
  Enter(1);
  room_->Run(500);
  EXPECT_EQ(Pauses(1), 0u);
  Enter(4, StopPhase::kNone);
  room_->Run(500);
  EXPECT_EQ(Pauses(1), 1u);
}

TEST_F(PlannedStops, VotersThatRestartInQuickSuccessionCostNoPrimaryItsLease) {
  Form(5, 1);
  for (int node = 1; node <= 5; ++node) {
    MemberOptions& options = room_->PlaceOf(node).options;
    options.topology.node_timeout = options.election.node_timeout = Duration::Seconds(15);
    room_->Tell(node, input::Options{.options = options, .now = room_->now()});
  }
  room_->Run(15'000);
  for (int turn = 0; turn < 12; ++turn) {
    const int node = 2 + turn % 4;
    Enter(node);
    room_->Settle();
    ASSERT_TRUE(Ends(node, 2000));
    EXPECT_TRUE(room_->CanWrite(1)) << turn;
    room_->StartAgain(node);
    room_->Run(300);
  }
}

TEST_F(PlannedStops, WhenAllStopNoneWaitsForAnElection) {
  Form(6, 3);
  for (int node = 1; node <= 6; ++node) Enter(node);
  for (int node = 1; node <= 6; ++node) {
    EXPECT_TRUE(Ends(node, 200)) << node;
    EXPECT_EQ(Pauses(node), 0u) << node;
  }
}

}  // namespace
}  // namespace norn::cluster
