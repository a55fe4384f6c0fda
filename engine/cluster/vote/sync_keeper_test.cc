// Which replicas a primary keeps in its in-sync set.

#include "engine/cluster/vote/sync_keeper.h"

#include <gtest/gtest.h>

#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace norn::cluster {
namespace {

SyncMember MemberNamed(char letter) {
  return {.node = NodeId::Parse(std::string(kNodeIdChars, letter)).value_or(NodeId()),
          .data_id = 1};
}

// The primary 'a' of term 1. Its voters agree to every proposal.
struct KeeperRun {
  KeeperRun(const SyncOptions& sync, std::vector<SyncAck> acks) : options(sync) {
    facts.acks = std::move(acks);
    keeper.Begin(MemberNamed('a'), 1, false, now);
  }

  void RunFor(Duration span) {
    const std::set<NodeId> down;
    SyncKeeper::Inputs inputs{.options = options,
                              .facts = facts,
                              .down = down,
                              .successor = {},
                              .patience = Duration::Seconds(2),
                              .busy = busy,
                              .standings = standings};
    for (const Instant end = now + span; now < end;) {
      keeper.OnQuorum();
      now = now + Duration::Millis(100);
      if (grants_come) granted_at = now;
      inputs.granted_at = granted_at;
      keeper.Step(inputs, known, now);
    }
  }

  const SyncOptions options;
  SyncFacts facts{.data_id = 1, .leads = true, .offset = 100, .committed = 100, .acks = {}};
  SyncKeeper keeper;
  SyncSet known;
  std::set<NodeId> busy;
  std::map<NodeId, SyncKeeper::Standing> standings;
  bool grants_come = true;
  Instant granted_at{0};
  Instant now{0};
};

TEST(SyncKeeper, TwoSilentReplicasDoNotReplaceEachOtherForEver) {
  KeeperRun run({.target = 1, .minimum = 0}, {{MemberNamed('b'), 100}, {MemberNamed('c'), 100}});
  run.RunFor(Duration::Seconds(1));
  ASSERT_EQ(run.keeper.agreed().members.size(), 2u);

  run.facts.offset = 200;  // a write that neither acknowledges
  run.RunFor(Duration::Seconds(1));
  EXPECT_EQ(run.keeper.agreed().members, std::vector<SyncMember>{MemberNamed('a')});
}

TEST(SyncKeeper, WritesWaitAMomentForAConnectedReplicaInPlaceOfALostMember) {
  KeeperRun run({.target = 1, .minimum = 1}, {{MemberNamed('b'), 100}});
  run.RunFor(Duration::Seconds(2));
  ASSERT_FALSE(run.keeper.too_few());

  run.facts.acks = {{MemberNamed('c'), 50}};  // it never catches up
  run.RunFor(Duration::Millis(500));
  EXPECT_FALSE(run.keeper.too_few());
  run.RunFor(Duration::Millis(300));
  EXPECT_TRUE(run.keeper.too_few());
}

TEST(SyncKeeper, WritesWaitForABusyMemberThatTheMinimumNeeds) {
  KeeperRun run({.target = 1, .minimum = 1}, {{MemberNamed('b'), 100}});
  run.RunFor(Duration::Seconds(1));
  run.facts.offset = 200;
  run.busy = {MemberNamed('b').node};
  run.RunFor(Duration::Seconds(5));
  EXPECT_FALSE(run.keeper.too_few() || run.keeper.blocked());

  run.busy.clear();
  run.RunFor(Duration::Seconds(1));
  EXPECT_TRUE(run.keeper.too_few());
}

TEST(SyncKeeper, ABusyThreadOfThePrimaryIsNoStallOfItsReplica) {
  KeeperRun run({.target = 1, .minimum = 0}, {{MemberNamed('b'), 100}});
  run.RunFor(Duration::Seconds(1));
  run.facts.offset = 200;
  run.facts.is_busy = true;
  run.RunFor(Duration::Seconds(5));
  EXPECT_TRUE(run.known.Has(MemberNamed('b')));

  run.facts.is_busy = false;
  run.RunFor(Duration::Seconds(1));
  EXPECT_FALSE(run.known.Has(MemberNamed('b')));
}

TEST(SyncKeeper, APauseOfThePrimaryIsNoStallOfItsReplica) {
  KeeperRun run({.target = 1, .minimum = 1}, {{MemberNamed('b'), 100}});
  run.RunFor(Duration::Seconds(1));
  run.facts.offset = 200;
  run.now = run.now + Duration::Seconds(5);
  run.RunFor(Duration::Millis(400));
  EXPECT_FALSE(run.keeper.too_few() || run.keeper.blocked());
}

// Returns a run in which the only replica, which seems healthy, has just stopped to acknowledge.
KeeperRun WithSilentLastReplica() {
  KeeperRun run({.target = 1, .minimum = 0}, {{MemberNamed('b'), 100}});
  run.standings[MemberNamed('b').node] = {.is_at_fault = false};
  run.RunFor(Duration::Seconds(1));
  run.facts.offset = 200;
  return run;
}

TEST(SyncKeeper, TheLastReplicaLeavesAfterTwoSecondsOfPromptGrants) {
  KeeperRun run = WithSilentLastReplica();
  run.RunFor(Duration::Seconds(2));
  EXPECT_TRUE(run.known.Has(MemberNamed('b')));
  EXPECT_FALSE(run.keeper.blocked());
  run.RunFor(Duration::Millis(500));
  EXPECT_FALSE(run.known.Has(MemberNamed('b')));
}

TEST(SyncKeeper, TheLastReplicaStaysWhileGrantsAreLateNowAndThen) {
  KeeperRun run = WithSilentLastReplica();
  for (int round = 0; round < 10; ++round) {
    run.grants_come = true;
    run.RunFor(Duration::Millis(1500));
    run.grants_come = false;
    run.RunFor(Duration::Millis(300));
  }
  EXPECT_TRUE(run.known.Has(MemberNamed('b')));
  EXPECT_TRUE(run.keeper.blocked());
}

TEST(SyncKeeper, TheLastReplicaLeavesAtOnceIfItIsAtFault) {
  KeeperRun run = WithSilentLastReplica();
  run.grants_come = false;
  run.standings[MemberNamed('b').node].is_at_fault = true;
  run.RunFor(Duration::Millis(900));
  EXPECT_FALSE(run.known.Has(MemberNamed('b')));
}

TEST(SyncKeeper, TheSetPrefersAnotherZoneToANearReplica) {
  KeeperRun run({.target = 1, .minimum = 0}, {{MemberNamed('b'), 100}, {MemberNamed('c'), 100}});
  run.standings = {
      {MemberNamed('b').node, {.is_at_fault = false, .shares_zone = true}},
      {MemberNamed('c').node, {.is_at_fault = false, .round_trip = Duration::Millis(5)}}};
  run.RunFor(Duration::Seconds(3));
  EXPECT_TRUE(run.known.Has(MemberNamed('c')));
  EXPECT_FALSE(run.known.Has(MemberNamed('b')));
}

TEST(SyncKeeper, OnlyAClearlyNearerReplicaReplacesAMemberAndOnlyAfterTenSeconds) {
  KeeperRun run({.target = 1, .minimum = 0}, {{MemberNamed('b'), 100}});
  run.standings = {
      {MemberNamed('b').node, {.is_at_fault = false, .round_trip = Duration::Millis(40)}},
      {MemberNamed('c').node, {.is_at_fault = false, .round_trip = Duration::Millis(30)}}};
  run.RunFor(Duration::Seconds(1));
  run.facts.acks.push_back({MemberNamed('c'), 100});
  run.RunFor(Duration::Seconds(30));
  ASSERT_FALSE(run.known.Has(MemberNamed('c')));

  run.standings[MemberNamed('c').node].round_trip = Duration::Millis(1);
  run.RunFor(Duration::Seconds(9));
  EXPECT_FALSE(run.known.Has(MemberNamed('c')));
  run.RunFor(Duration::Seconds(2));
  EXPECT_TRUE(run.known.Has(MemberNamed('c')));
  EXPECT_FALSE(run.known.Has(MemberNamed('b')));
}

}  // namespace
}  // namespace norn::cluster
