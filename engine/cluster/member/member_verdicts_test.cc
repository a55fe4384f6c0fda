// A member declares a node failed only by a quorum of suspicions, and tells the others. Each test also finds a planted bug.

#include <gtest/gtest.h>

#include <cstdlib>
#include <string_view>

#include "engine/base/plant.h"
#include "engine/cluster/member/member.h"
#include "engine/cluster/member/member_testing.h"

namespace norn::cluster {
namespace {

using namespace testing;

// Expects a claim to hold, and not to hold with the planted bug. That stays chosen for the rest of its process.
void ExpectUnlessPlanted(bool (*holds)(), std::string_view plant) {
  EXPECT_TRUE(holds());
  if (!kPlantsCompiledIn) return;
  EXPECT_EXIT((ChoosePlant(plant), std::_Exit(holds() ? 1 : 0)), ::testing::ExitedWithCode(0), "");
}

// Node 1 is the only one of three voters that runs.
bool AMinorityOnlySuspects() {
  MemberRoom room(3);
  room.Form(3);
  room.Stop(3);
  room.PlaceOf(2).cut = true;
  room.Run(3000);
  return room.Of(1).view().Find(Node(3))->health == Health::kSuspected;
}

TEST(MemberDeathTest, AVerdictNeedsAQuorum) {  // F1 of failure_detector.h
  ExpectUnlessPlanted(AMinorityOnlySuspects, "half-verdict");
}

// Node 4, a replica, gets the suspicions of two voters before any other node does.
bool AReplicaTellsItsVerdict() {
  MemberRoom room(6);
  room.Form(3);
  room.PlaceOf(1).cut = true;
  room.Run(700);
  for (const int voter : {2, 3}) {
    BusHeader header{.sender = Node(voter)};
    header.flags = node_flag::kPrimary;
    header.norn_level = kNornLevel;
    header.boot = room.Of(voter).boot();
    const NornBody news{EncodeNornNews(Suspicions{.failing = {Node(1)}, .up = {}})};
    room.Say(room.Visit(4, room.PlaceOf(voter).ip), {.header = header, .body = news});
  }
  return room.Of(5).view().Find(Node(1))->health == Health::kFailed;
}

TEST(MemberDeathTest, AReplicaThatFindsAQuorumOfSuspicionsTellsTheOthers) {
  ExpectUnlessPlanted(AReplicaTellsItsVerdict, "B12");
}

}  // namespace
}  // namespace norn::cluster
