// W7: no table that is proposed makes a cluster weaker than fixed majorities would, in one view and in whole clusters.

#include "engine/cluster/vote/fitting_voters.h"

#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "engine/cluster/names/features.h"
#include "engine/cluster/vote/election_world_testing.h"

namespace norn::cluster::testing {
namespace {

constexpr Duration kTimeout = Duration::Seconds(1);
constexpr int64_t kNowMs = 100000;

// Primaries 1 to `shards`, the others replicas of them in turn; node 1 looks.
class OneView {
 public:
  OneView(int nodes, int shards) : size_(nodes) {
    view_.DescribeSelf({.norn_level = kNornLevel}, {.has_data = true}, true, At(0));
    for (int id = 2; id <= nodes; ++id) {
      const int shard = (id - 1) % shards + 1;
      view_.Add(MemberNode(id, shard, id > shards ? shard : 0, kNornLevel), At(0));
    }
    for (int id = 1; id <= shards; ++id) view_.SetOwner(Slots(id * 100, id * 100 + 99), Node(id));
  }
  void FailedSince(int node, int64_t ms) { view_.SetHealth(Node(node), Health::kFailed, At(ms)); }
  VoterTable Fitting() const { return {.version = 1, .entries = FittingVoters(view_, At(kNowMs))}; }
  VoterTable TableOfNodesUp() const {
    VoterTable table{.version = 1, .entries = {}};
    uint32_t primaries = 0;
    for (const auto& [id, node] : view_.nodes()) {
      if (node.health != Health::kUp) continue;
      table.entries.push_back({id, 1});
      primaries += node.is_primary() ? 1 : 0;
    }
    const uint32_t replicas = static_cast<uint32_t>(table.entries.size()) - primaries;
    for (auto& entry : table.entries) {
      if (view_.Find(entry.node)->is_primary()) entry.votes = VotesOfPrimary(primaries, replicas);
    }
    return table;
  }
  int size() const { return size_; }

 private:
  int size_;
  Topology view_{Node(1), Shard(1), TopologyOptions{.node_timeout = kTimeout}};
};

// `set`: bit i stands for node i + 1.
bool Decides(const VoterTable& table, uint32_t set) {
  uint32_t votes = 0;
  for (int i = 0; i < 32; ++i) votes += (set >> i & 1U) != 0 ? table.VotesOf(Node(i + 1)) : 0;
  return votes > table.total() / 2;
}

bool DecidesWherever(const VoterTable& full, const VoterTable& table, uint32_t present) {
  for (uint32_t set = 1; set <= present; ++set) {
    if ((set & ~present) == 0 && Decides(full, set) && !Decides(table, set)) return false;
  }
  return true;
}

// Against every set of nodes. The table of those that are up is taken wherever it will do.
RC_GTEST_PROP(FittingVoters, DecideWhereverAllMembersWould, ()) {
  const int shards = *rc::gen::inRange(1, 4);
  const int nodes = shards * *rc::gen::inRange(1, 4);
  OneView view(nodes, shards);
  const VoterTable full = view.Fitting();
  uint32_t present = 1;
  for (int node = 2; node <= nodes; ++node) {
    const int fate = *rc::gen::inRange(0, 4);
    const bool gone = fate == 3;
    if (!gone) present |= 1U << (node - 1);
    if (fate < 2) continue;
    const int64_t since = kNowMs - GoneAfter(kTimeout).ns / 1000000 + (gone ? 0 : 1);
    view.FailedSince(node, since);
  }
  const VoterTable table = view.Fitting();
  const VoterTable up = view.TableOfNodesUp();
  RC_ASSERT(DecidesWherever(full, table, present));
  RC_ASSERT((table == up) == DecidesWherever(full, up, present));
}

TEST(FittingVoters, WhoFailedAMomentAgoKeepsItsVote) {
  OneView view(6, 3);
  const VoterTable full = view.Fitting();
  view.FailedSince(4, kNowMs - 4000);
  EXPECT_EQ(view.Fitting(), full);
  view.FailedSince(5, kNowMs - 6000);
  EXPECT_EQ(view.Fitting().VotesOf(Node(5)), 0u);
}

// Were the votes counted anew without node 5, the primaries that are left would outweigh too many of the others.
TEST(FittingVoters, KeepTheirVotesOfTheFullTableWhereNewOnesWouldNotDo) {
  OneView view(9, 5);
  view.FailedSince(5, kNowMs - 6000);
  for (const int replica : {6, 7, 9}) view.FailedSince(replica, kNowMs - 1000);
  const VoterTable table = view.Fitting();
  EXPECT_EQ(table.total(), 8u);
  EXPECT_EQ(table.VotesOf(Node(1)), 1u);
  EXPECT_EQ(table.VotesOf(Node(5)), 0u);
}

// Three primaries, 1 to 3, with a replica each, 4 to 6.
class Returning : public ::testing::Test {
 protected:
  bool AllAreServed() {
    for (int shard = 1; shard <= 3; ++shard) {
      if (world_.WriterOf(shard) == 0) return false;
    }
    return true;
  }
  ElectionWorld world_{6, 3, 7, Mistake::kNone};
};

TEST_F(Returning, VotesWhereTwoOfThreePrimariesDieAtThatMoment) {
  world_.Run(Duration::Seconds(4));
  for (const int replica : {4, 5, 6}) world_.CutOff(replica);
  world_.Run(Duration::Seconds(4));
  world_.Heal();
  world_.CutOff(1);
  world_.Crash(2);
  world_.Run(Duration::Seconds(15));
  EXPECT_TRUE(AllAreServed());
  EXPECT_EQ(world_.violation(), std::nullopt);
}

// Away for so long that its vote was taken from it, it has it again before the next loss, half a second later.
TEST_F(Returning, VotesAgainAtOnceAfterALongAbsence) {
  world_.Run(Duration::Seconds(4));
  for (const int replica : {4, 5, 6}) world_.CutOff(replica);
  world_.Run(Duration::Seconds(10));
  ASSERT_EQ(world_.ElectorateOf(3).size, 3u);
  world_.Heal();
  world_.Run(Duration::Millis(1500));
  EXPECT_EQ(world_.ElectorateOf(3).size, 9u);
  world_.CutOff(1);
  world_.CutOff(2);
  world_.Run(Duration::Seconds(15));
  EXPECT_TRUE(AllAreServed());
}

// What cannot be had by votes: most of those that went on vanish in the moment when the others return. An operator knows better.
TEST_F(Returning, DecideAgainOnceTheLostAreForgotten) {
  world_.Run(Duration::Seconds(4));
  for (const int replica : {4, 5, 6}) world_.CutOff(replica);
  world_.Run(Duration::Seconds(10));
  world_.Heal();
  for (const int lost : {1, 2}) world_.CutOff(lost);
  world_.Run(Duration::Seconds(8));
  ASSERT_EQ(world_.WriterOf(1), 0);
  for (const int replica : {4, 5}) {
    world_.Perform(replica, world_.ElectionOf(replica).StartManual(ManualMode::kTakeover,
                                                                   world_.Local(replica)));
  }
  world_.Run(Duration::Seconds(1));
  for (const int left : {3, 4, 5, 6}) {
    for (const int lost : {1, 2}) {
      const ClusterShardId shard = world_.View(left).Find(Node(lost))->shard;
      EXPECT_TRUE(world_.View(left).Forget(Node(lost), world_.Local(left)));
      world_.Perform(left,
                     world_.ElectionOf(left).OnForgotten(Node(lost), shard, world_.Local(left)));
    }
  }
  world_.Run(Duration::Seconds(5));
  EXPECT_TRUE(AllAreServed());
  EXPECT_EQ(world_.violation(), std::nullopt);
}

// A split of the six nodes that heals while one or two of different shards die, for good, anywhere.
std::optional<std::string> SplitHealsAndSomeDie(uint64_t seed) {
  Prng random(seed);
  ElectionWorld world(6, 3, random.Next(), Mistake::kNone);
  world.Run(Duration::Seconds(4));
  const auto away = static_cast<uint32_t>(random.Between(1, 62));
  const auto is_away = [&](int node) { return (away >> (node - 1) & 1U) != 0; };
  for (int from = 1; from <= 6; ++from) {
    for (int to = 1; to <= 6; ++to) {
      if (is_away(from) != is_away(to)) world.Cut(from, to);
    }
  }
  world.Run(Duration::Millis(random.Between(500, 4500)));
  world.Heal();
  const int first = static_cast<int>(random.Between(1, 6));
  std::set<int> dead{first};
  if (random.OneIn(2)) dead.insert((first + static_cast<int>(random.Between(0, 1))) % 6 + 1);
  for (const int node : dead) random.OneIn(2) ? world.Crash(node) : world.CutOff(node);
  world.Run(Duration::Seconds(20));
  if (world.violation()) return world.violation();
  for (int shard = 1; shard <= 3; ++shard) {
    if (world.WriterOf(shard) == 0) return "no writer of shard " + std::to_string(shard);
  }
  return std::nullopt;
}

RC_GTEST_PROP(ReturningProperty, EveryShardIsServedWhoeverDiesAtThatMoment, ()) {
  const std::optional<std::string> wrong = SplitHealsAndSomeDie(*rc::gen::arbitrary<uint64_t>());
  if (wrong) RC_FAIL(*wrong);
}

}  // namespace
}  // namespace norn::cluster::testing
