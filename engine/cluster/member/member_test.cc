// Members that meet, part, fail and are promoted; what each believes, and in which order it acts.

#include "engine/cluster/member/member.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "engine/cluster/member/member_testing.h"

namespace norn::cluster {
namespace {

using namespace testing;

const Heartbeat* BeatOf(const BusMessage& message) { return std::get_if<Heartbeat>(&message.body); }

// A heartbeat of a node that is no Member.
BusMessage BeatFrom(int node, Heartbeat::Kind kind) {
  BusHeader header{.sender = Node(node)};
  header.flags = node_flag::kPrimary;
  header.address = {.ip = *IpText::Parse("10.0.9.9"), .port = 6379, .bus_port = 16379};
  return {.header = header, .body = Heartbeat{.kind = kind}};
}

// ---- meeting ----

TEST(Member, MeetMakesEachKnowTheOther) {
  MemberRoom room(2);
  room.Meet(1, 2);
  EXPECT_TRUE(room.RunUntil(1000, [&] { return room.AreOne(); }));
  EXPECT_EQ(room.Of(2).view().Find(Node(1))->endpoint.ip, "10.0.0.1");
  EXPECT_EQ(room.Of(1).view().Find(Node(2))->endpoint, room.EndpointOf(2));
}

TEST(Member, BothMayMeetAtOnce) {
  MemberRoom room(2);
  ASSERT_TRUE(room.Of(1).Meet(room.EndpointOf(2), room.now(), room.wall()));
  ASSERT_TRUE(room.Of(2).Meet(room.EndpointOf(1), room.now(), room.wall()));
  room.Settle();
  EXPECT_TRUE(room.RunUntil(1500, [&] { return room.AreOne(); }));
}

size_t MeetsOf(const MemberRoom::Place& place) {
  return static_cast<size_t>(std::ranges::count_if(place.sent, [](const BusMessage& message) {
    const auto* beat = std::get_if<Heartbeat>(&message.body);
    return beat != nullptr && beat->kind == Heartbeat::Kind::kMeet;
  }));
}

TEST(Member, WhoGaveTheHandshakeUpIsMetAgain) {
  MemberRoom room(2);
  room.Meet(1, 2);
  ASSERT_TRUE(room.Knows(1, 2));
  room.Stop(2);
  room.Start(2, std::nullopt);  // as if its own end had come to nothing
  ASSERT_FALSE(room.Knows(2, 1));
  EXPECT_TRUE(room.RunUntil(3000, [&] { return room.AreOne(); }));
}

TEST(Member, WhoIsKnownToKnowIsNotMetAgain) {
  MemberRoom room(2);
  room.Meet(1, 2);
  room.Run(10000);
  EXPECT_EQ(MeetsOf(room.PlaceOf(1)), 1u);
  EXPECT_EQ(MeetsOf(room.PlaceOf(2)), 0u);
}

TEST(Member, OneHandshakeForAnAddress) {
  MemberRoom room(2);
  room.PlaceOf(2).cut = true;
  EXPECT_TRUE(room.Of(1).Meet(room.EndpointOf(2), room.now(), room.wall()));
  EXPECT_FALSE(room.Of(1).Meet(room.EndpointOf(2), room.now(), room.wall()));
}

TEST(Member, WhoMeetsItselfStaysAlone) {
  MemberRoom room(1);
  room.Meet(1, 1);
  room.Run(3000);
  EXPECT_EQ(room.Of(1).report().Lines().size(), 1u);
}

TEST(Member, AHandshakeWithNobodyIsGivenUp) {
  MemberRoom room(2);
  room.Stop(2);
  room.Meet(1, 2);
  room.Run(500);
  EXPECT_EQ(room.Of(1).report().Lines().size(), 2u);
  EXPECT_THAT(FlagWords(room.Of(1).report().Lines().back().flags |
                        room.Of(1).report().Lines().front().flags),
              ::testing::HasSubstr("handshake"));
  room.Run(1000);
  EXPECT_EQ(room.Of(1).report().Lines().size(), 1u);
}

TEST(Member, MeetingAMemberChangesNothing) {
  MemberRoom room(2);
  room.Meet(1, 2);
  ASSERT_TRUE(room.RunUntil(1000, [&] { return room.AreOne(); }));
  room.Meet(1, 2);
  EXPECT_TRUE(room.RunUntil(1500, [&] { return room.AreOne(); }));
  EXPECT_TRUE(room.Of(1).report().Links().size() == 2);
}

TEST(Member, GossipBringsTheThird) {
  MemberRoom room(3);
  room.Meet(1, 2);
  room.Meet(2, 3);
  EXPECT_TRUE(room.RunUntil(3000, [&] { return room.AreOne(); }));
}

// Whatever the cluster's size and timeout: who adds a replica to a new primary names the primary to it a second later.
TEST(Member, ANewcomerAndTheOthersKnowEachOtherWithinAStep) {
  MemberRoom room(14);
  for (int i = 2; i <= 12; ++i) room.Meet(1, i);
  ASSERT_TRUE(room.RunUntil(5000, [&] { return room.Of(12).report().Lines().size() == 12; }));
  room.Run(2000);
  room.Meet(13, 5);
  room.Run(100);
  for (int i = 1; i <= 12; ++i) EXPECT_TRUE(room.Knows(13, i) && room.Knows(i, 13)) << i;
  room.Meet(5, 14);
  room.Run(100);
  EXPECT_TRUE(room.AreOne());
}

TEST(Member, AStrangerIsAnsweredAndNotBelieved) {
  MemberRoom room(1);
  const LinkId link = room.Visit(1, "10.0.9.9");
  BusMessage ping = BeatFrom(77, Heartbeat::Kind::kPing);
  ping.header->slots = Slots(0, 100);
  ping.header->current_epoch = 9;
  std::get<Heartbeat>(ping.body).gossip.push_back(
      {.id = Node(78), .address = {.ip = *IpText::Parse("10.0.9.8"), .port = 1, .bus_port = 2}});
  room.Say(link, ping);
  ASSERT_EQ(room.HeardOn(link).size(), 1u);
  EXPECT_EQ(BeatOf(room.HeardOn(link)[0])->kind, Heartbeat::Kind::kPong);
  EXPECT_EQ(room.Of(1).report().Lines().size(), 1u);
  EXPECT_EQ(room.Of(1).view().OwnerOf(SlotId{5}), nullptr);
  EXPECT_EQ(room.Of(1).view().current_epoch(), 0u);
}

// ---- whose word counts ----

TEST(Member, OnlyMembersDeclareFailures) {
  MemberRoom room(3);
  room.Form(3);
  const LinkId link = room.Visit(1, "10.0.9.9");
  BusMessage fail = BeatFrom(77, Heartbeat::Kind::kPing);
  fail.body = Fail{Node(2)};
  room.Say(link, fail);
  EXPECT_EQ(room.Of(1).view().Find(Node(2))->health, Health::kUp);
  fail.header->sender = Node(3);
  room.Say(link, fail);
  EXPECT_EQ(room.Of(1).view().Find(Node(2))->health, Health::kFailed);
}

TEST(Member, WhoMissedAVerdictIsToldWhenItSuspects) {
  MemberRoom room(3);
  room.Form(3);
  room.Stop(3);
  room.Run(3000);
  ASSERT_EQ(room.Of(1).view().Find(Node(3))->health, Health::kFailed);
  const LinkId link = room.Visit(1, "10.0.0.2");
  BusMessage news = BeatFrom(2, Heartbeat::Kind::kPing);
  news.header->norn_level = kNornLevel;
  news.header->boot = room.Of(2).boot();
  news.body =
      NornBody{EncodeNornNews(Suspicions{.failing = {Node(1), Node(2), Node(3)}, .up = {}})};
  const size_t before = room.PlaceOf(1).sent.size();
  room.Say(link, news);
  std::vector<NornNews> told;
  for (size_t i = before; i < room.PlaceOf(1).sent.size(); ++i) {
    const auto* body = std::get_if<NornBody>(&room.PlaceOf(1).sent[i].body);
    const auto said = body == nullptr ? std::nullopt : DecodeNornNews(body->payload);
    if (said && std::holds_alternative<Verdicts>(*said)) told.push_back(*said);
  }
  EXPECT_THAT(told, ::testing::ElementsAre(NornNews(Verdicts{{Node(3)}})));
}

TEST(Member, ANodeThatAnswersWithAnotherNameLosesItsAddress) {
  MemberRoom room(3);
  room.Form(3);
  room.Stop(3);
  room.PlaceOf(3).options.announced = {.ip = {}, .port = 6379, .bus_port = 16379};
  // Another node, which knows nobody, has its address now.
  room.PlaceOf(3).member =
      std::make_unique<cluster::Member>(room.PlaceOf(3).options, std::nullopt, Node(33), Shard(33),
                                        99, Prng(99), room.now(), room.wall());
  room.PlaceOf(3).up = true;
  room.Run(1000);
  const ClusterNode& lost = *room.Of(1).view().Find(Node(3));
  EXPECT_TRUE(lost.address_lost);
  EXPECT_EQ(lost.health, Health::kFailed);
  EXPECT_EQ(room.Of(1).view().Find(Node(33)), nullptr);
  EXPECT_THAT(FlagWords(room.Of(1).report().LineOf(lost).flags), ::testing::HasSubstr("noaddr"));
}

TEST(Member, AMovedNodeIsFoundAgain) {
  MemberRoom room(3);
  room.Form(3);
  room.Move(3, "10.0.5.5");
  EXPECT_TRUE(room.RunUntil(4000, [&] {
    return room.Of(1).view().Find(Node(3))->endpoint.ip == "10.0.5.5" &&
           room.Of(2).view().Find(Node(3))->endpoint.ip == "10.0.5.5" &&
           room.Of(1).view().Find(Node(3))->health == Health::kUp;
  }));
}

TEST(Member, ClientsAreSentToTheAddressAnnouncedToTheirFamily) {
  MemberRoom room(3);
  room.Form(3);
  MemberOptions options = room.Of(2).options();
  options.client_ipv4 = "1.2.3.4";
  room.Of(2).SetOptions(options, room.now());
  const uint64_t before = room.Of(1).routes_version();
  room.Run(100);
  EXPECT_GT(room.Of(1).routes_version(), before);
  const SlotRoutes routes = room.Of(1).report().Routes();
  const auto second = std::ranges::find(routes.nodes, Node(2), &RouteNode::id);
  EXPECT_THAT(second->endpoint, ::testing::StartsWith("1.2.3.4:"));
  EXPECT_THAT(second->endpoint_ipv6, ::testing::StartsWith("10.0.0.2:"));
}

TEST(Member, WhatIsAnnouncedAnewIsKnownToAllWithinAStep) {
  MemberRoom room(4);
  room.Form(3);
  MemberOptions options = room.Of(2).options();
  options.announced.port = 7777;
  options.hostname = "two.example";
  room.Of(2).SetOptions(options, room.now());
  room.Run(100);
  for (const int i : {1, 3, 4}) {
    const ClusterNode& seen = *room.Of(i).view().Find(Node(2));
    EXPECT_EQ(seen.endpoint.port, 7777);
    EXPECT_EQ(seen.told.hostname, "two.example");
  }
}

// ---- forgetting ----

TEST(Member, ForgettingIsToldAndHolds) {
  MemberRoom room(3);
  room.Form(2);  // 3 owns nothing
  room.Of(1).Forget(Node(3), room.now());
  room.Settle();
  EXPECT_FALSE(room.Knows(1, 3));
  EXPECT_FALSE(room.Knows(2, 3));  // by the extension, at once
  room.Run(3000);
  EXPECT_FALSE(room.Knows(1, 3));  // although it still speaks
  EXPECT_FALSE(room.Knows(2, 3));
}

TEST(Member, ANodeThatHasJoinedMeetsNobodyAfterItIsForgotten) {
  MemberRoom room(3);
  room.Form(2);
  room.Of(1).Forget(Node(3), room.now());
  room.Run(70'000);  // a FORGET holds for a minute
  EXPECT_FALSE(room.Knows(1, 3));
  EXPECT_FALSE(room.Knows(2, 3));
}

TEST(Member, AnOwnerOfSlotsIsNotForgottenByHearsay) {
  MemberRoom room(3);
  room.Form(3);
  room.Of(1).Forget(Node(3), room.now());
  room.Settle();
  room.Run(500);
  EXPECT_FALSE(room.Knows(1, 3));
  EXPECT_TRUE(room.Knows(2, 3));
}

TEST(Member, MeetingOverrulesForgetting) {
  MemberRoom room(3);
  room.Form(2);  // 3 owns nothing
  room.Of(1).Forget(Node(3), room.now());
  room.Settle();
  room.Run(500);
  ASSERT_FALSE(room.Knows(2, 3));
  room.Of(3).Reset(false, Node(3), Shard(33), room.now());
  room.Settle();
  room.Meet(3, 2);
  room.Run(2000);
  EXPECT_FALSE(room.Knows(2, 3));  // B36: the forgotten one asks for itself
  room.Meet(2, 3);
  EXPECT_TRUE(room.RunUntil(2000, [&] { return room.Knows(2, 3) && room.Knows(3, 2); }));
  room.Run(3000);
  EXPECT_TRUE(room.Knows(2, 3));  // although 1 still tells that it is forgotten
}

TEST(Member, WhoWasForgottenAndDoesNotKnowItIsMetAgain) {
  MemberRoom room(3);
  room.Form(3);
  for (const int i : {1, 2}) room.Of(i).Forget(Node(3), room.now());
  room.Settle();
  room.Run(500);
  ASSERT_FALSE(room.Knows(1, 3));
  ASSERT_TRUE(room.Knows(3, 1));
  room.Meet(1, 3);
  EXPECT_TRUE(room.RunUntil(2000, [&] { return room.Knows(1, 3); }));
}

TEST(Member, ResetForgetsEverybody) {
  MemberRoom room(3);
  room.Form(2);
  const uint64_t epoch = room.Of(3).view().current_epoch();
  room.Of(3).Reset(false, Node(3), Shard(33), room.now());
  room.Settle();
  EXPECT_EQ(room.Of(3).report().Lines().size(), 1u);
  EXPECT_EQ(room.Of(3).view().self().id, Node(3));
  EXPECT_EQ(room.Of(3).view().current_epoch(), epoch);
  EXPECT_TRUE(room.Of(3).view().self().is_primary());
  EXPECT_EQ(CountDone<member_action::DropAllKeys>(room.PlaceOf(3)), 1u);
  room.Of(3).Reset(true, Node(44), Shard(44), room.now());
  EXPECT_EQ(room.Of(3).view().self().id, Node(44));
  EXPECT_EQ(room.Of(3).view().current_epoch(), 0u);
}

// ---- failing and leading ----

TEST(Member, AReplicaTakesOver) {
  MemberRoom room(6);
  room.Form(3);
  room.Stop(1);
  ASSERT_TRUE(room.RunUntil(4000, [&] { return room.CanWrite(4); }));
  EXPECT_EQ(room.Of(2).view().OwnerOf(SlotId{0})->id, Node(4));
  EXPECT_GE(CountDone<member_action::BecomePrimary>(room.PlaceOf(4)), 1u);
  EXPECT_EQ(room.Of(5).view().Find(Node(1))->health, Health::kFailed);
  // It comes back as a replica of its successor.
  room.StartAgain(1);
  EXPECT_TRUE(room.RunUntil(3000, [&] { return room.Of(1).view().self().primary == Node(4); }));
  EXPECT_TRUE(
      room.RunUntil(3000, [&] { return room.Of(2).view().Find(Node(1))->health == Health::kUp; }));
}

TEST(Member, ASilentPrimaryIsReplacedAndFenced) {
  MemberRoom room(6);
  room.Form(3);
  room.PlaceOf(1).cut = true;
  ASSERT_TRUE(room.RunUntil(4000, [&] { return room.CanWrite(4); }));
  EXPECT_LE(room.Of(1).Fence().until, room.now());
  room.PlaceOf(1).cut = false;
  EXPECT_TRUE(room.RunUntil(4000, [&] { return room.Of(1).view().self().primary == Node(4); }));
  EXPECT_EQ(room.Of(1).view().OwnerOf(SlotId{0})->id, Node(4));
}

// A1: nothing that tells of a vote is sent before the vote is safe.
TEST(Member, AVoteWaitsForTheDisk) {
  MemberRoom room(6);
  room.Form(3);
  for (int i = 2; i <= 6; ++i) {
    room.PlaceOf(i).sent.clear();
    if (i != 4) room.PlaceOf(i).sync_held = true;
  }
  room.Stop(1);
  room.Run(4000);
  EXPECT_FALSE(room.CanWrite(4));
  const auto is_vote = [](const BusMessage& message) {
    const auto* norn = std::get_if<NornBody>(&message.body);
    if (norn == nullptr) return false;
    const std::optional<ElectionMessage> said = DecodeElectionMessage(norn->payload);
    return said && std::holds_alternative<BallotVote>(*said);
  };
  for (int i = 2; i <= 6; ++i) {
    if (i == 4) continue;
    EXPECT_EQ(std::ranges::count_if(room.PlaceOf(i).sent, is_vote), 0) << i;
  }
  for (int i = 2; i <= 6; ++i) room.PlaceOf(i).sync_held = false;
  EXPECT_TRUE(room.RunUntil(4000, [&] { return room.CanWrite(4); }));
}

TEST(Member, AFailoverByHandWaitsForTheData) {
  MemberRoom room(6);
  room.Form(3);
  room.PlaceOf(1).data.offset = 500;
  room.PlaceOf(4).data.offset = 400;
  room.Run(300);
  room.Of(4).Failover(ManualMode::kNormal, room.now());
  room.Settle();
  room.Run(300);
  EXPECT_EQ(CountDone<member_action::PauseWrites>(room.PlaceOf(1)), 1u);
  // A write was under way when the order came: until it is done nobody learns where the stream ends, and its primary may write.
  room.PlaceOf(4).data.offset = 500;
  room.Run(3000);
  EXPECT_TRUE(room.CanWrite(1));
  EXPECT_FALSE(room.Of(4).view().self().is_primary());
  room.PlaceOf(1).data.offset = 510;
  room.Of(1).OnWritesHeld(room.PlaceOf(1).data, room.now());
  room.Settle();
  room.Run(300);
  EXPECT_TRUE(room.Of(4).election().manual_running());
  EXPECT_FALSE(room.Of(4).view().self().is_primary());
  room.PlaceOf(4).data.offset = 510;
  EXPECT_TRUE(room.RunUntil(2000, [&] { return room.CanWrite(4); }));
  EXPECT_TRUE(room.RunUntil(1000, [&] { return room.Of(1).view().self().primary == Node(4); }));
}

// Once a vote, whatever is repeated until its answer arrives.
TEST(Member, AVoteIsLogged) {
  MemberRoom room(6);
  room.Form(3);
  std::vector<std::string> lines;
  room.on_input = [&lines](int node, const MemberInput&, const std::vector<MemberAction>& actions) {
    for (const MemberAction& action : actions) {
      const auto* log = std::get_if<member_action::Log>(&action);
      if (node == 2 && log != nullptr && log->line.starts_with("Failover auth")) {
        lines.push_back(log->line);
      }
    }
  };
  room.Stop(1);
  ASSERT_TRUE(room.RunUntil(4000, [&] { return room.CanWrite(4); }));
  const uint64_t epoch = room.Of(4).view().self().config_epoch;
  EXPECT_THAT(lines, ::testing::ElementsAre(fmt::format("Failover auth granted to {} for epoch {}",
                                                        Node(4).view(), epoch)));
}

// The primary is well and goes on renewing its lease: it is made to give it up, its last writes are not waited for.
TEST(Member, AForcedFailoverReplacesALivingPrimary) {
  MemberRoom room(6);
  room.Form(3);
  room.PlaceOf(1).data.offset = 500;
  room.PlaceOf(4).data.offset = 400;
  room.PlaceOf(4).data.has_data = true;
  room.Run(300);
  room.Of(4).Failover(ManualMode::kForce, room.now());
  room.Settle();
  room.Of(1).OnWritesHeld(room.PlaceOf(1).data, room.now());
  EXPECT_TRUE(room.RunUntil(1500, [&] { return room.CanWrite(4); }));
  EXPECT_TRUE(room.RunUntil(1000, [&] { return room.Of(1).view().self().primary == Node(4); }));
}

TEST(Member, ATakeoverAsksNobody) {
  MemberRoom room(6);
  room.Form(3);
  room.PlaceOf(4).data.has_data = true;
  room.Of(4).Failover(ManualMode::kTakeover, room.now());
  room.Settle();
  EXPECT_TRUE(room.Of(4).view().self().is_primary());
  EXPECT_TRUE(room.RunUntil(1000, [&] { return room.Of(1).view().self().primary == Node(4); }));
}

// Deposed and at once in charge again: it must not hold writes back for a failover by hand that is long over.
TEST(Member, APausedPrimaryThatIsDeposedAndTakesOverTakesWritesAgain) {
  MemberRoom room(6);
  room.Form(3);
  room.PlaceOf(4).data.has_data = true;
  room.Of(4).Failover(ManualMode::kNormal, room.now());
  room.Run(100);
  ASSERT_EQ(CountDone<member_action::PauseWrites>(room.PlaceOf(1)), 1u);
  room.Of(4).Failover(ManualMode::kTakeover, room.now());
  room.Settle();
  ASSERT_EQ(room.Of(1).view().self().primary, Node(4));
  ASSERT_EQ(CountDone<member_action::ResumeWrites>(room.PlaceOf(1)), 0u);
  room.Of(1).Failover(ManualMode::kTakeover, room.now());
  EXPECT_TRUE(room.RunUntil(1000, [&] { return room.CanWrite(1); }));
  EXPECT_EQ(CountDone<member_action::ResumeWrites>(room.PlaceOf(1)), 1u);
}

// short_pause: a copy may take long; clients need not wait for it.
TEST(Member, APrimaryHoldsWritesBackOnlyForAReplicaThatHasItsStream) {
  MemberRoom room(6);
  room.Form(3);
  room.PlaceOf(4).data = {.has_data = true, .synced_since = false};
  room.Of(4).Failover(ManualMode::kNormal, room.now());
  room.Run(500);
  EXPECT_EQ(CountDone<member_action::PauseWrites>(room.PlaceOf(1)), 0u);
  room.PlaceOf(4).data.synced_since = true;
  room.Run(100);
  EXPECT_EQ(CountDone<member_action::PauseWrites>(room.PlaceOf(1)), 1u);
  room.Of(1).OnWritesHeld(room.PlaceOf(1).data, room.now());
  EXPECT_TRUE(room.RunUntil(1500, [&] { return room.CanWrite(4); }));
}

// slot_migration.h, G3: of what the shard gave up each of its nodes knows until the outcome is known, whoever leads it meanwhile.
TEST(Member, AReplicaRemembersWhatWasGivenUpThroughAFailover) {
  MemberRoom room(7);
  room.Form(3);  // 4 and 7 follow 1
  const SlotSet slots = SlotSet::OfRange({SlotId{0}, SlotId{9}});
  for (const int i : {4, 7}) room.Of(i).slots().GiveUp(slots, Node(2), room.now());
  room.Stop(1);
  ASSERT_TRUE(room.RunUntil(4000, [&] { return room.CanWrite(4) || room.CanWrite(7); }));
  const int winner = room.CanWrite(4) ? 4 : 7;
  const int loser = 11 - winner;
  ASSERT_TRUE(
      room.RunUntil(3000, [&] { return room.Of(loser).view().self().primary == Node(winner); }));
  for (const int i : {winner, loser}) {
    ASSERT_TRUE(room.Of(i).slots().GivenUp().contains(Node(2)));
    EXPECT_EQ(room.Of(i).slots().GivenUp().at(Node(2)).Ranges(), slots.Ranges());
  }
}

TEST(Member, ARestartedReplicaKeepsImportsAlsoWhenItHasLinkedAgain) {
  MemberRoom room(6);
  room.Form(3);   // 4 follows 1
  room.Run(100);  // it notices that it has synchronised
  room.Of(4).slots().SetImporting(SlotId{16000}, Node(3), AnswerWhen::kSaved);
  room.Settle();
  room.Stop(4);
  room.PlaceOf(4).data.synced_since = false;
  room.StartAgain(4);
  room.Run(500);
  EXPECT_EQ(room.Of(4).slots().importing().size(), 1u);
  room.PlaceOf(4).data.synced_since = true;
  room.Run(100);
  EXPECT_EQ(room.Of(4).slots().importing().size(), 1u);
}

// A replica may have been cut off while the target became a primary.
TEST(Member, SlotsGivenUpToNoPrimaryHaveNoOwnerUntilClaimed) {
  MemberRoom room(6);
  room.Form(3);  // 4 follows 1, 5 follows 2
  const SlotSet slots = SlotSet::OfRange({SlotId{0}, SlotId{9}});
  for (const NodeId& target : {Node(5), Node(77)}) {
    room.Of(4).slots().GiveUp(slots, target, room.now());
    EXPECT_EQ(room.Of(4).view().OwnerOf(SlotId{3}), nullptr);
    EXPECT_TRUE(room.Of(4).slots().GivenUp().contains(target));
  }
}

// ---- the file ----

TEST(Member, ARestartedNodeKnowsWhichReplicasDoNotStand) {
  MemberRoom room(3);
  room.PlaceOf(3).options.no_failover = true;
  room.Start(3, std::nullopt);
  room.Form(1);
  for (int node = 1; node <= 3; ++node) room.Stop(node);
  room.StartAgain(1);
  EXPECT_FALSE(room.Of(1).view().Find(Node(2))->told.no_failover);
  EXPECT_TRUE(room.Of(1).view().Find(Node(3))->told.no_failover);
}

TEST(Member, ARestartedNodeRemembers) {
  MemberRoom room(6);
  room.Form(3);
  room.Run(2000);  // until replicas vote
  room.Stop(1);
  ASSERT_TRUE(room.RunUntil(4000, [&] { return room.CanWrite(4); }));
  room.Run(500);
  const ElectionRecord before = room.Of(5).election().record();
  ASSERT_FALSE(before.promises.empty());
  const NodesFile file = room.Of(5).report().File();
  room.Stop(5);
  room.StartAgain(5);
  EXPECT_EQ(room.Of(5).election().record().promises, before.promises);
  EXPECT_EQ(room.Of(5).view().self().primary, Node(2));
  EXPECT_EQ(room.Of(5).view().OwnerOf(SlotId{0})->id, Node(4));
  EXPECT_TRUE(room.Of(5).view().voters().electorate().norn_rules);
  EXPECT_EQ(room.Of(5).view().current_epoch(), file.current_epoch);
  EXPECT_EQ(room.Of(5).report().File().norn, file.norn);
  ASSERT_FALSE(room.PlaceOf(5).done.empty());
  EXPECT_EQ(CountDone<member_action::Follow>(room.PlaceOf(5)), 2u);  // then, and at the restart
}

// copied_promotions: the order to follow another shard's primary survives a restart, and with it that nothing was copied yet.
TEST(Member, ARestartedNodeDoesNotTakeOldDataForItsShards) {
  MemberRoom room(6);
  room.Form(3);
  room.PlaceOf(4).data.position = {.shard = Shard(1)};
  room.Run(200);
  EXPECT_TRUE(room.Of(4).view().self().history.has_data);
  room.Of(4).Replicate(Node(2), room.now());
  room.Settle();
  EXPECT_TRUE(ParseNornMemory(room.Of(4).report().File().norn)->uncopied);
  room.Stop(4);
  room.StartAgain(4);
  room.Run(1000);
  EXPECT_FALSE(room.Of(4).view().self().history.has_data);
  room.PlaceOf(4).data.position = {.shard = Shard(2)};
  room.Run(100);
  EXPECT_TRUE(room.Of(4).view().self().history.has_data);
}

// Node 4 is given to the shard of node 2 and has its copy, but not in its log.
void GiveCopyWithoutLog(MemberRoom& room) {
  room.Form(3);
  room.Run(200);
  room.PlaceOf(4).data.files_are_current = false;
  room.Of(4).Replicate(Node(2), room.now());
  room.Run(100);
}

// copied_promotions: a copy that is not in the log yet is gone with the process, and what the log still holds is another shard's.
TEST(Member, ACopyCountsAfterARestartOnlyIfTheLogHasIt) {
  MemberRoom room(6);
  GiveCopyWithoutLog(room);
  EXPECT_TRUE(room.Of(4).view().self().history.has_data);  // here, and good to take over with
  const auto restart = [&] {
    room.Stop(4);
    room.PlaceOf(4).data.synced_since = false;
    room.StartAgain(4);
    room.Run(100);
  };
  restart();
  EXPECT_FALSE(room.Of(4).view().self().history.has_data);
  room.PlaceOf(4).data.synced_since = true;
  room.Run(100);
  room.PlaceOf(4).data.files_are_current = true;
  room.Run(100);
  restart();
  EXPECT_TRUE(room.Of(4).view().self().history.has_data);
}

TEST(Member, APrimaryWhoseLogHasItsDataSaysSo) {
  MemberRoom room(6);
  GiveCopyWithoutLog(room);
  room.Of(4).Failover(ManualMode::kTakeover, room.now());
  room.Run(500);
  ASSERT_TRUE(room.Of(4).view().self().is_primary());
  EXPECT_TRUE(ParseNornMemory(room.Of(4).report().File().norn)
                  ->uncopied);  // a restart would load the old log
  const uint64_t version = room.Of(4).file_versions().now;
  room.PlaceOf(4).data.files_are_current = true;
  room.Run(200);
  EXPECT_FALSE(ParseNornMemory(room.Of(4).report().File().norn)->uncopied);
  EXPECT_GT(room.Of(4).file_versions().now, version);
}

// A verdict of an earlier life is no evidence.
TEST(Member, ARestartedNodeDoesNotRepeatOldVerdicts) {
  MemberRoom room(6);
  room.Form(3);
  room.Stop(1);
  ASSERT_TRUE(room.RunUntil(
      4000, [&] { return room.Of(5).view().Find(Node(1))->health == Health::kFailed; }));
  room.Of(5).SaveNow();
  room.Run(300);
  room.Stop(5);
  ASSERT_NE(room.PlaceOf(5).file.find("fail"), std::string::npos);
  room.StartAgain(1);
  ASSERT_TRUE(
      room.RunUntil(9000, [&] { return room.Of(2).view().Find(Node(1))->health == Health::kUp; }));
  room.Run(2500);  // what was said before counts no more
  ASSERT_EQ(room.Of(2).detector().ReportsAbout(Node(1), room.now()), 0u);
  room.PlaceOf(1).cut = true;
  room.StartAgain(5);
  EXPECT_EQ(room.Of(5).view().Find(Node(1))->health, Health::kUp);
  room.Run(500);
  EXPECT_EQ(room.Of(2).detector().ReportsAbout(Node(1), room.now()), 0u);
}

TEST(Member, WhoIsHeardIsNotReportedAsFailing) {
  MemberRoom room(6);
  room.Form(3);
  const LinkId link = room.Visit(1, "10.0.9.9");
  BusMessage fail = BeatFrom(3, Heartbeat::Kind::kPing);
  fail.body = Fail{Node(2)};
  room.Say(link, fail);
  ASSERT_EQ(room.Of(1).view().Find(Node(2))->health, Health::kFailed);
  for (int i = 0; i < 10; ++i) {
    room.Run(100);
    for (int other : {3, 4, 6}) {
      ASSERT_EQ(room.Of(other).detector().ReportsAbout(Node(2), room.now()), 0u);
    }
  }
  EXPECT_EQ(room.Of(1).view().Find(Node(2))->health, Health::kFailed);  // it waits for two timeouts
}

// views_converge: a node that died again after it told some of its new role.
TEST(Member, WhatADeadNodeIsIsLearntFromThoseWhoHeardIt) {
  MemberRoom room(6);
  room.Form(3);
  room.Stop(1);
  ASSERT_TRUE(room.RunUntil(4000, [&] { return room.CanWrite(4); }));
  room.Run(300);
  room.Stop(6);
  room.StartAgain(1);
  ASSERT_TRUE(
      room.RunUntil(3000, [&] { return room.Of(2).view().Find(Node(1))->primary == Node(4); }));
  room.Stop(1);
  room.Run(1000);
  room.StartAgain(6);
  ASSERT_TRUE(room.Of(6).view().Find(Node(1))->is_primary());
  EXPECT_TRUE(
      room.RunUntil(5000, [&] { return room.Of(6).view().Find(Node(1))->primary == Node(4); }));
}

// One primary, whose replicas are only spoken for: they take its links and grant what they are asked for.
class ManyReplicas {
 public:
  explicit ManyReplicas(int count) {
    NodesFile file{.current_epoch = 1};
    NornMemory memory{.norn_level = kNornLevel};
    for (int i = 1; i <= count; ++i) {
      NodeLine line{.id = Node(i),
                    .ip = *IpText::Parse("10.0.0." + std::to_string(i)),
                    .tcp_port = 6379,
                    .bus_port = 16379,
                    .shard_id = Shard(1),
                    .flags = node_flag::kReplica,
                    .replica_of = i == 1 ? NodeId() : Node(1),
                    .config_epoch = 1};
      if (i == 1) {
        line.flags = node_flag::kPrimary | node_flag::kMyself;
        line.slots = Slots(0, kSlotCount - 1);
      }
      memory.norn_nodes.insert(line.id);
      file.nodes.push_back(line);
    }
    file.norn = NornMemoryText(memory);
    MemberOptions options;
    options.topology.node_timeout = options.election.node_timeout = Duration::Seconds(1);
    options.announced = {.ip = "10.0.0.1", .port = 6379, .bus_port = 16379};
    primary_ = std::make_unique<cluster::Member>(options, file, Node(1), Shard(1), 1, Prng(1), now_,
                                                 wall_);
  }

  // Of how many voters each request for a lease was asked meanwhile, one after the other.
  std::vector<size_t> AskedWithin(int64_t ms, const std::set<NodeId>& silent = {}) {
    std::map<uint64_t, size_t> asked;
    for (const Instant end = now_ + Duration::Millis(ms); now_ < end;) {
      now_ = now_ + Duration::Millis(10);
      primary_->Step({.has_data = true}, now_, wall_);
      for (const MemberAction& action : primary_->TakeActions()) {
        if (const auto* connect = std::get_if<member_action::Connect>(&action)) {
          const LinkId link{links_.size() + 1};
          links_[link] = connect->node;
          primary_->OnLinkUp(connect->node, link, {}, now_);
        } else if (const auto* send = std::get_if<member_action::Send>(&action)) {
          if (const auto request = LeaseRequestIn(send->bytes)) {
            ++asked[request->stamp.number];
            if (!silent.contains(links_[send->link])) Grant(send->link, *request);
          }
        }
      }
    }
    std::vector<size_t> counts;
    for (const auto& [number, voters] : asked) counts.push_back(voters);
    return counts;
  }

 private:
  static std::optional<LeaseRequest> LeaseRequestIn(const std::string& bytes) {
    BusMessage message;
    CHECK(DecodeBusMessage(bytes, message).ok());
    const auto* norn = std::get_if<NornBody>(&message.body);
    const auto said = norn != nullptr ? DecodeElectionMessage(norn->payload) : std::nullopt;
    const auto* request = said ? std::get_if<LeaseRequest>(&*said) : nullptr;
    return request != nullptr ? std::optional(*request) : std::nullopt;
  }
  void Grant(LinkId link, const LeaseRequest& request) {
    const LeaseGrant grant{
        .voter = links_[link], .shard = request.shard, .stamp = request.stamp, .granted = true};
    primary_->OnMessage(link, {.header = {}, .body = NornBody{EncodeElectionMessage(grant)}}, now_,
                        wall_);
  }

  Instant now_{};
  WallTime wall_{1'700'000'000'000'000};
  std::map<LinkId, NodeId> links_;
  std::unique_ptr<cluster::Member> primary_;
};

TEST(Member, AmongManyAQuorumAndAFewMoreAreAskedForALease) {
  ManyReplicas room(100);
  EXPECT_EQ(room.AskedWithin(1100).front(), 99u);  // a node that just started does not lead yet
  const std::vector<size_t> asked = room.AskedWithin(700);
  EXPECT_FALSE(asked.empty());
  EXPECT_THAT(asked, ::testing::Each(51u + 6u));
  // Ten of those do not answer: all are asked.
  std::set<NodeId> silent;
  for (int node = 2; node <= 11; ++node) silent.insert(Node(node));
  EXPECT_THAT(room.AskedWithin(600, silent), ::testing::Contains(99u));
}

TEST(Member, TheFileReadsBack) {
  MemberRoom room(6);
  room.Form(3);
  room.Of(1).slots().SetMigrating(SlotId{7}, Node(2));
  const NodesFile file = room.Of(1).report().File();
  const absl::StatusOr<NodesFile> again = ParseNodesFile(NodesFileText(file), false);
  ASSERT_TRUE(again.ok()) << again.status();
  EXPECT_EQ(NodesFileText(*again), NodesFileText(file));
  EXPECT_EQ(again->norn, file.norn);
}

}  // namespace
}  // namespace norn::cluster
