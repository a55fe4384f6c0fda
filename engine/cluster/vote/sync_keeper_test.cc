// Which replicas a primary keeps in its in-sync set.

#include "engine/cluster/vote/sync_keeper.h"

#include <gtest/gtest.h>

#include <set>
#include <string>
#include <vector>

namespace norn::cluster {
namespace {

SyncMember MemberNamed(char letter) {
  return {.node = NodeId::Parse(std::string(kNodeIdChars, letter)).value_or(NodeId()),
          .data_id = 1};
}

TEST(SyncKeeper, TwoSilentReplicasDoNotReplaceEachOtherForEver) {
  const SyncMember self = MemberNamed('a');
  const SyncOptions options{.target = 1, .minimum = 0};
  SyncFacts facts{.data_id = 1,
                  .leads = true,
                  .offset = 100,
                  .committed = 100,
                  .acks = {{MemberNamed('b'), 100}, {MemberNamed('c'), 100}}};
  const std::set<NodeId> down;
  const SyncKeeper::Inputs inputs{.options = options,
                                  .facts = facts,
                                  .down = down,
                                  .successor = {},
                                  .patience = Duration::Seconds(2)};
  SyncKeeper keeper;
  SyncSet known;
  Instant now{0};
  const auto run_for_a_second = [&] {
    for (int step = 0; step < 10; ++step) {
      keeper.OnQuorum();
      now = now + Duration::Millis(100);
      keeper.Step(inputs, known, now);
    }
  };
  keeper.Begin(self, 1, false, now);
  run_for_a_second();
  ASSERT_EQ(keeper.agreed().members.size(), 2u);

  facts.offset = 200;  // a write that neither acknowledges
  run_for_a_second();
  EXPECT_EQ(keeper.agreed().members, std::vector<SyncMember>{self});
}

TEST(SyncKeeper, WritesWaitAMomentForAConnectedReplicaInPlaceOfALostMember) {
  const SyncOptions options{.target = 1, .minimum = 1};
  SyncFacts facts{.data_id = 1,
                  .leads = true,
                  .offset = 100,
                  .committed = 100,
                  .acks = {{MemberNamed('b'), 100}}};
  const std::set<NodeId> down;
  const SyncKeeper::Inputs inputs{.options = options,
                                  .facts = facts,
                                  .down = down,
                                  .successor = {},
                                  .patience = Duration::Seconds(2)};
  SyncKeeper keeper;
  SyncSet known;
  Instant now{0};
  const auto has_too_few_after = [&](int steps) {
    for (; steps > 0; --steps) {
      keeper.OnQuorum();
      now = now + Duration::Millis(100);
      keeper.Step(inputs, known, now);
    }
    return keeper.too_few();
  };
  keeper.Begin(MemberNamed('a'), 1, false, now);
  ASSERT_FALSE(has_too_few_after(20));

  facts.acks = {{MemberNamed('c'), 50}};  // it never catches up
  EXPECT_FALSE(has_too_few_after(5));
  EXPECT_TRUE(has_too_few_after(3));
}

}  // namespace
}  // namespace norn::cluster
