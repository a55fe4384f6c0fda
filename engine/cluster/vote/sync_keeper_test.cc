// Which replicas a primary keeps in its in-sync set.

#include "engine/cluster/vote/sync_keeper.h"

#include <gtest/gtest.h>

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
    const SyncKeeper::Inputs inputs{.options = options,
                                    .facts = facts,
                                    .down = down,
                                    .successor = {},
                                    .patience = Duration::Seconds(2),
                                    .busy = busy};
    for (const Instant end = now + span; now < end;) {
      keeper.OnQuorum();
      now = now + Duration::Millis(100);
      keeper.Step(inputs, known, now);
    }
  }

  const SyncOptions options;
  SyncFacts facts{.data_id = 1, .leads = true, .offset = 100, .committed = 100, .acks = {}};
  SyncKeeper keeper;
  SyncSet known;
  std::set<NodeId> busy;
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

}  // namespace
}  // namespace norn::cluster
