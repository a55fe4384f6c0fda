// Who votes after losses: the voter table follows, and decides nothing beside its successor.

#include "engine/cluster/vote/voter_change.h"

#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

#include <vector>

#include "engine/cluster/vote/election_world_testing.h"
#include "engine/cluster/vote/fitting_voters.h"

namespace norn::cluster::testing {
namespace {

// ---- the rules, one voter at a time ----

// Node 1 leads shard 1 and knows 2 to 6 like the world below.
class TableRules : public ::testing::Test {
 protected:
  TableRules() {
    view_.DescribeSelf({.norn_level = kNornLevel}, {.has_data = true}, true, At(0));
    view_.RestoreEpochs(3, 1);
    for (int id = 2; id <= 6; ++id) {
      const int shard = (id - 1) % 3 + 1;
      ClusterNode node = MemberNode(id, shard, id > 3 ? shard : 0, kNornLevel);
      node.config_epoch = id > 3 ? 0 : static_cast<uint64_t>(id);
      view_.Add(node, At(0));
    }
    for (int id : {1, 2, 3}) view_.SetOwner(Slots(id * 100, id * 100 + 99), Node(id));
    record_.voters.table = Table(1, {1, 2, 3, 4, 5, 6});
    view_.voters().Invalidate();
  }
  static VoterTable Table(uint64_t version, std::vector<int> nodes) {
    VoterTable table{.version = version, .entries = {}};
    for (const int id : nodes) table.entries.push_back({Node(id), 1});
    return table;
  }
  TableAccept Proposal(int proposer, uint64_t round) {
    return {.proposer = Node(proposer),
            .version = 2,
            .base = 0,
            .round = round,
            .entries = Table(2, {1, 2, 3}).entries};
  }
  // Steps through that time, in which only these nodes are heard.
  bool Proposes(int64_t from_ms, int64_t to_ms, const std::vector<int>& heard) {
    for (int64_t ms = from_ms; ms < to_ms; ms += 100) {
      detector_.Step(At(ms));
      for (const int id : heard) detector_.OnData(Node(id), At(ms));
      if (!change_.Step(true, At(ms)).empty()) return true;
    }
    return false;
  }
  template <typename Message>
  static const Message& Said(const ElectionActions& actions) {
    return std::get<Message>(std::get<election_action::Send>(actions.back()).message);
  }

  Topology view_{Node(1), Shard(1), TopologyOptions{.node_timeout = Duration::Seconds(2)}};
  FailureDetector detector_{view_};
  ElectionOptions options_{.node_timeout = Duration::Seconds(2)};
  ElectionRecord record_;
  VoterChange change_{view_, detector_, record_};
};

TEST_F(TableRules, WhoAcceptedASuccessorAgreesToNothingByThePresentTable) {  // W2
  EXPECT_TRUE(change_.AgreesBy(1));
  const ElectionActions actions = change_.OnAccept(Proposal(2, 1), At(10));
  EXPECT_TRUE(std::holds_alternative<election_action::Persist>(actions.front()));
  EXPECT_FALSE(change_.AgreesBy(1));
  ElectionRecord kept = record_;  // of the next life
  EXPECT_FALSE(VoterChange(view_, detector_, kept).AgreesBy(1));
  view_.voters().UseTable(&record_.voters.table);
}

TEST_F(TableRules, OnlyWhoHasThatTableAgrees) {  // W3
  EXPECT_FALSE(change_.AgreesBy(0));
  EXPECT_FALSE(change_.AgreesBy(2));
  const ElectionActions told = change_.Compare(Node(2), 0, At(10));
  EXPECT_EQ(Said<TableNews>(told).table.version, 1u);
  const ElectionActions asked = change_.Compare(Node(2), 2, At(10));
  EXPECT_TRUE(Said<TableNews>(asked).table.entries.empty());
}

TEST_F(TableRules, AnEarlierProposalIsRefusedAndTheAcceptedOneTold) {  // W1
  change_.OnAccept(Proposal(3, 5), At(10));
  const ElectionActions late = change_.OnAccept(Proposal(2, 4), At(20));
  EXPECT_EQ(Said<TableAnswer>(late).promised.round, 5u);
  EXPECT_EQ(record_.voters.accepted.proposer, Node(3));
  const ElectionActions next =
      change_.OnPrepare({.proposer = Node(2), .version = 2, .base = 0, .round = 6}, At(30));
  EXPECT_EQ(Said<TableAnswer>(next).accepted.round, 5u);
  EXPECT_EQ(Said<TableAnswer>(next).entries, Proposal(3, 5).entries);
}

TEST_F(TableRules, WhatAVoterKnowsOfLeadersComesWithTheTable) {  // W4
  record_.reigns[Shard(2)] = 9;
  record_.leaders[Shard(2)] = Node(5);
  const ElectionActions accepted = change_.OnAccept(Proposal(2, 1), At(10));
  const TableAnswer& answer = Said<TableAnswer>(accepted);
  EXPECT_EQ(answer.facts.leaders.at(Shard(2)), Node(5));
  TableNews news{.voter = Node(2), .table = Table(2, {1, 2, 3}), .facts = answer.facts};
  news.facts.reigns[Shard(2)] = 12;
  news.facts.leaders[Shard(2)] = Node(2);
  news.facts.reigns[Shard(3)] = 7;
  news.facts.leaders[Shard(3)] = Node(6);
  change_.OnNews(news, At(20));
  EXPECT_EQ(record_.voters.table.version, 2u);
  EXPECT_EQ(record_.reigns[Shard(2)], 12u);
  EXPECT_EQ(record_.leaders[Shard(2)], Node(2));
  EXPECT_EQ(record_.leaders[Shard(3)], Node(6));
  EXPECT_TRUE(change_.AgreesBy(2));
}

TEST_F(TableRules, UntilLeasesByTheTableBeforeAreOverNobodyElseIsElected) {  // W5
  Voter voter(view_, detector_, options_, record_, At(0));
  const BallotRequest request{.candidate = Node(5),
                              .shard = Shard(2),
                              .ballot = 8,
                              .config_epoch = 2,
                              .history = {.has_data = true, .reign = 0, .offset = 10},
                              .manual = true,  // insists: the primary may be up
                              .released = {}};
  const auto votes = [&](int64_t ms) {
    const ElectionActions actions = voter.OnBallotRequest(request, At(ms));
    const auto& message = std::get<election_action::Send>(actions.back()).message;
    return std::holds_alternative<BallotVote>(message);
  };
  voter.OnNewTable(At(10000));
  EXPECT_FALSE(votes(10000 + options_.promise().millis() - 10));
  EXPECT_TRUE(votes(10000 + options_.promise().millis() + 10));
}

TEST_F(TableRules, ALeaseIsKeptOverTheChange) {  // W6
  Lease lease(view_, detector_, options_, 7);
  const LeaseRequest asked = lease.Ask(1, At(100));
  for (int id = 1; id <= 4; ++id) {
    lease.OnGrant({.voter = Node(id), .shard = Shard(1), .stamp = asked.stamp, .granted = true});
  }
  const Instant until = lease.HeldUntil();
  EXPECT_EQ(until, At(100) + options_.lease());
  record_.voters.table = Table(2, {1, 2, 3});
  view_.voters().Invalidate();
  lease.OnNewTable(until);
  EXPECT_EQ(lease.HeldUntil(), until);
  EXPECT_TRUE(lease.IsDue(At(101)));
}

// The table does not fit: primaries should outweigh their replicas. Primary 3 falls silent while this node stands still.
TEST_F(TableRules, WhoStoodStillProposesNothingBeforeItHeardEveryPrimary) {
  EXPECT_FALSE(Proposes(0, 900, {2, 3, 4, 5, 6}));
  EXPECT_FALSE(Proposes(4000, 5000, {2, 4, 5, 6}));
  EXPECT_TRUE(Proposes(5000, 5500, {2, 3, 4, 5, 6}));
}

// A new table would start the wait for later data again (V6).
TEST_F(TableRules, AnElectionIsAwaitedFromThePrimarysLastWordThoughTheVerdictIsOlder) {
  view_.SetHealth(Node(3), Health::kFailed, At(0));
  EXPECT_FALSE(Proposes(0, 6000, {2, 3, 4, 5, 6}));
  EXPECT_FALSE(Proposes(6000, 20'500, {2, 4, 5, 6}));
  EXPECT_TRUE(Proposes(20'500, 22'000, {2, 4, 5, 6}));
}

// Any two sets of voters that may decide by one table have one in common; and what is left of a table whose successor was accepted
// may decide nothing.
RC_GTEST_PROP(VoterTableProperty, MajoritiesMeet, ()) {
  VoterTable table{.version = 1, .entries = {}};
  for (int id = 1; id <= *rc::gen::inRange(1, 10); ++id) {
    table.entries.push_back({Node(id), *rc::gen::inRange<uint32_t>(1, 5)});
  }
  const uint32_t quorum = Electorate{.norn_rules = true, .size = table.total()}.quorum();
  const auto set = *rc::gen::inRange<uint32_t>(0, 1U << table.entries.size());
  uint32_t in = 0;
  for (size_t i = 0; i < table.entries.size(); ++i) {
    in += (set >> i & 1U) != 0 ? table.entries[i].votes : 0;
  }
  RC_ASSERT(in < quorum || table.total() - in < quorum);
}

// For any cluster of more than one shard: the primaries are a majority, and so is what is left by the loss of any one node.
RC_GTEST_PROP(VoterTableProperty, PrimariesAreAMajorityAndNoneOfThemAlone, ()) {
  const int shards = *rc::gen::inRange(2, 8);
  Topology view(Node(1), Shard(1), TopologyOptions{});
  view.DescribeSelf({.norn_level = kNornLevel}, {.has_data = true}, true, At(0));
  std::set<NodeId> primaries{Node(1)};
  int id = shards;
  for (int shard = 1; shard <= shards; ++shard) {
    if (shard > 1) view.Add(MemberNode(shard, shard, 0, kNornLevel), At(0));
    primaries.insert(Node(shard));
    view.SetOwner(Slots(shard * 10, shard * 10 + 9), Node(shard));
    for (int replicas = *rc::gen::inRange(0, 4); replicas > 0; --replicas) {
      view.Add(MemberNode(++id, shard, shard, kNornLevel), At(0));
    }
  }
  const VoterTable table{.version = 1, .entries = FittingVoters(view, At(0))};
  view.voters().UseTable(&table);
  const Electorate& electorate = view.voters().electorate();
  RC_ASSERT(electorate.size == table.total());
  RC_ASSERT(view.voters().VotesOf(primaries) >= electorate.quorum());
  for (const VoterTable::Entry& entry : table.entries) {
    const bool two_alone = shards == 2 && id == 2;
    RC_ASSERT(two_alone || table.total() - entry.votes >= electorate.quorum());
  }
}

// ---- whole clusters ----

// Three primaries, 1 to 3, with a replica each, 4 to 6.
class VoterChangeTest : public ::testing::Test {
 protected:
  void CutOffForGood(std::vector<int> nodes) {
    for (const int node : nodes) world_.CutOff(node);
  }
  bool AllWrite(std::vector<int> nodes) {
    for (const int node : nodes) {
      if (!world_.IsWriter(node)) return false;
    }
    return true;
  }

  ElectionWorld world_{6, 3, 7, Mistake::kNone};
};

TEST_F(VoterChangeTest, APrimaryOutweighsItsReplicas) {
  world_.Run(Duration::Seconds(4));
  for (int node = 1; node <= 6; ++node) {
    EXPECT_EQ(world_.ElectorateOf(node).table, 1u) << node;
    EXPECT_EQ(world_.ElectorateOf(node).size, 9u) << node;
  }
  EXPECT_EQ(world_.View(5).voters().VotesOf(*world_.View(5).Find(Node(1))), 2u);
  EXPECT_EQ(world_.View(5).voters().VotesOf(*world_.View(5).Find(Node(4))), 1u);
}

TEST_F(VoterChangeTest, WithoutAnyReplicaPrimariesWriteOnAndTheDeadCountNoMore) {
  world_.Run(Duration::Seconds(4));
  CutOffForGood({4, 5, 6});
  for (int i = 0; i < 800; ++i) {
    world_.Run(Duration::Millis(10));
    ASSERT_TRUE(AllWrite({1, 2, 3})) << world_.now().ns / 1000000;
  }
  EXPECT_EQ(world_.ElectorateOf(1).size, 3u);
  world_.CutOff(3);
  world_.Run(Duration::Seconds(6));
  EXPECT_TRUE(AllWrite({1, 2}));
  EXPECT_EQ(world_.ElectorateOf(1).size, 2u);
  EXPECT_EQ(world_.violation(), std::nullopt);
}

TEST_F(VoterChangeTest, WhoReturnsCountsAgain) {
  world_.Run(Duration::Seconds(4));
  CutOffForGood({4, 5, 6});
  world_.Run(Duration::Seconds(8));
  ASSERT_EQ(world_.ElectorateOf(1).size, 3u);
  world_.Heal();
  world_.Run(Duration::Seconds(5));
  EXPECT_EQ(world_.ElectorateOf(1).size, 9u);
  world_.Crash(1);
  world_.Run(Duration::Seconds(3));
  EXPECT_TRUE(AllWrite({4, 2, 3}));
}

TEST_F(VoterChangeTest, TwoOfThreePrimariesMayDieAtOnce) {
  world_.Run(Duration::Seconds(4));
  CutOffForGood({1, 2});
  world_.Run(Duration::Seconds(4));
  EXPECT_TRUE(AllWrite({4, 5, 3}));
  EXPECT_EQ(world_.violation(), std::nullopt);
}

// One after another, down to the last primary; nobody is left who could have its slots.
TEST_F(VoterChangeTest, ASinglePrimaryWritesOn) {
  world_.Run(Duration::Seconds(4));
  for (const int dead : {4, 5, 6, 1, 2}) {
    world_.Crash(dead);
    for (int i = 0; i < 500; ++i) {
      world_.Run(Duration::Millis(10));
      ASSERT_TRUE(world_.IsWriter(3)) << dead << " died, " << i * 10 << " ms";
    }
  }
}

TEST_F(VoterChangeTest, ASinglePrimaryWritesOnWhereAllOthersFellSilent) {
  world_.Run(Duration::Seconds(4));
  for (const int silent : {4, 5, 6, 1, 2}) {
    world_.CutOff(silent);
    for (int i = 0; i < 500; ++i) {
      world_.Run(Duration::Millis(10));
      ASSERT_TRUE(world_.IsWriter(3)) << silent << " was cut off, " << i * 10 << " ms";
    }
  }
  EXPECT_EQ(world_.violation(), std::nullopt);
}

// Node 6 has failed only lately when node 1 dies. In a table that counts both, nodes 2 and 3 would be no majority.
TEST_F(VoterChangeTest, TheNodesThatAreUpKeepTheirMajority) {  // W7
  world_.Run(Duration::Seconds(4));
  for (const int dead : {4, 5, 6, 1}) {
    world_.Crash(dead);
    world_.Run(Duration::Seconds(3));
  }
  world_.Run(Duration::Seconds(10));
  EXPECT_TRUE(world_.IsWriter(2));
  EXPECT_TRUE(world_.IsWriter(3));
}

// A firewall would refuse as the dead nodes do.
TEST_F(VoterChangeTest, APrimaryStopsWhenAllOthersDieAtOnce) {  // L4
  world_.Run(Duration::Seconds(4));
  for (const int dead : {1, 2, 4, 5, 6}) world_.Crash(dead);
  for (int i = 0; i < 500; ++i) {
    world_.Run(Duration::Millis(10));
    ASSERT_FALSE(world_.IsWriter(3)) << i * 10 << " ms";
  }
}

std::optional<std::string> Tables(uint64_t seed, Mistake mistake) {
  Prng random(seed);
  const int shards = static_cast<int>(random.Between(1, 3));
  const int nodes = shards * static_cast<int>(random.Between(1, 3));
  ElectionWorld world(nodes, shards, random.Next(), mistake);
  world.Run(Duration::Seconds(3));
  uint64_t tables = 0;
  for (int i = 0; i < 6; ++i) {
    const int node = static_cast<int>(random.Between(1, nodes));
    random.OneIn(2) ? world.CutOff(node) : world.Crash(node);
    if (random.OneIn(3)) world.Heal();
    world.Run(Duration::Millis(random.Between(100, 4000)));
    tables = std::max(tables, world.ElectorateOf(node).table);
  }
  world.Heal();
  world.Run(Duration::Seconds(12));
  if (world.violation()) return world.violation();
  for (int shard = 1; shard <= shards; ++shard) {
    if (world.WriterOf(shard) == 0) return "no writer of shard " + std::to_string(shard);
  }
  for (int node = 1; node <= nodes; ++node) {
    const Electorate& electorate = world.ElectorateOf(node);
    const bool same = electorate.table == world.ElectorateOf(1).table &&
                      electorate.size == world.ElectorateOf(1).size;
    if (!same || electorate.table < tables) return "no table that all share";
  }
  return std::nullopt;
}

// Losses that leave a majority each time, and returns, in any order: no two writers, and all shards served in the end.
RC_GTEST_PROP(VoterChangeProperty, TablesFollowAndNeverMakeTwoLeaders, ()) {
  const auto seed = *rc::gen::arbitrary<uint64_t>();
  const std::optional<std::string> violation = Tables(seed, Mistake::kNone);
  if (violation) RC_FAIL(*violation);
}

}  // namespace
}  // namespace norn::cluster::testing
