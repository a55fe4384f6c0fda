// The order of a cluster's writes, on histories written by hand: each right one passes, each with a mistake planted fails the
// check that is named for it.

#include "scenarios/testbed/checkers/cluster/write_order.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

namespace norn::scenarios {
namespace {

constexpr int64_t kMs = 1'000'000;
constexpr NodeNumber kOld = 0, kNew = 1;

// Time goes on by a millisecond with every call; everything takes as long.
class WriteOrder : public ::testing::Test {
 protected:
  WriteOrder() {
    history_.keys.push_back({"k", SlotId{7}, true});
    history_.keys.push_back({"l", SlotId{7}, true});
    Rules(kOld, 1);
    rules_.may_be_lost = [](WriteId) { return true; };
  }

  void Rules(NodeNumber node, uint64_t epoch) {
    reigns_.Rules(node, epoch, cluster::SlotSet::All(), Tick());
  }
  void Ends(NodeNumber node) {
    reigns_.Ends(node, Tick());
    now_ns_ += 20 * kMs;  // past the grace
  }
  void FailsOver() {
    Ends(kOld);
    Rules(kNew, 2);
  }

  WriteId Write(NodeNumber node, uint32_t length, Outcome outcome = Outcome::kAcked) {
    const int64_t begun_ns = Tick();
    history_.writes.push_back({.node = node,
                               .invoke_ns = begun_ns,
                               .complete_ns = outcome == Outcome::kUnknown ? kNeverNs : Tick(),
                               .outcome = outcome,
                               .length = length});
    return static_cast<WriteId>(history_.writes.size());
  }
  void Read(NodeNumber node, std::vector<WriteId> list, bool of_replica = false) {
    const int64_t begun_ns = Tick();
    history_.reads.push_back({.node = node,
                              .of_replica = of_replica,
                              .invoke_ns = begun_ns,
                              .complete_ns = Tick(),
                              .list = std::move(list)});
  }
  void Incr(NodeNumber node, int64_t value) {
    const int64_t begun_ns = Tick();
    history_.counts.push_back(
        {.node = node, .invoke_ns = begun_ns, .complete_ns = Tick(), .value = value});
  }

  // The names of the checks that fail.
  std::string Verdict() {
    tallies_ = {};
    fate_ = CheckWriteOrder(history_, reigns_, rules_, tallies_);
    std::string failed;
    for (const CheckRow& row : kChecks) {
      if (At(tallies_, row.id).failures > 0) failed += std::string(row.name) + " ";
    }
    return failed;
  }
  uint64_t Examined(CheckId check) { return At(tallies_, check).examined; }

  int64_t Tick() { return now_ns_ += kMs; }

  ClusterHistory history_;
  Reigns reigns_;
  OrderRules rules_;
  CheckTallies tallies_{};
  WriteFate fate_;
  int64_t now_ns_ = 0;
};

TEST_F(WriteOrder, AReplacedPrimaryMayShowTheOnlyWriteOfItsReignThatItNeverAnswered) {
  const WriteId unanswered = Write(kOld, 0, Outcome::kUnknown);
  FailsOver();
  Write(kNew, 1);
  Read(kOld, {unanswered}, true);
  EXPECT_EQ(Verdict(), "");
  Read(kOld, {Write(kNew, 0, Outcome::kUnknown)}, true);
  EXPECT_EQ(Verdict(), "one_order ");
}

TEST_F(WriteOrder, AHistoryWithoutLossPasses) {
  const WriteId a = Write(kOld, 1);
  const WriteId b = Write(kOld, 2);
  Read(kOld, {a, b});
  FailsOver();
  Read(kNew, {a, b});
  const WriteId c = Write(kNew, 3);
  Read(kNew, {a, b, c});
  EXPECT_EQ(Verdict(), "");
  EXPECT_EQ(fate_.survived, 3u);
  EXPECT_EQ(fate_.lost, 0u);
  EXPECT_EQ(Examined(CheckId::kLossModel), 1u);
  EXPECT_EQ(Examined(CheckId::kOneOrder), 6u);
}

TEST_F(WriteOrder, TheLastWritesMayBeLostWithTheirPrimary) {
  const WriteId a = Write(kOld, 1);
  Write(kOld, 2);
  Write(kOld, 3);
  FailsOver();
  Read(kNew, {a});
  EXPECT_EQ(Verdict(), "");
  EXPECT_EQ(fate_.lost, 2u);
}

TEST_F(WriteOrder, ALossThatOnlyALaterWriteShowsNeedsACause) {
  Write(kOld, 1);
  const WriteId lost = Write(kOld, 2);
  FailsOver();
  Write(kNew, 2);
  rules_.may_be_lost = [lost](WriteId id) { return id != lost; };
  EXPECT_EQ(Verdict(), "loss_model ");
  EXPECT_EQ(fate_.lost, 1u);
}

TEST_F(WriteOrder, APrimaryThatClaimsLateLosesNothingUnlessItWasElected) {
  constexpr NodeNumber kPaused = 2;
  const WriteId first = Write(kOld, 1);
  FailsOver();
  const WriteId second = Write(kNew, 2);
  rules_.kept_copy = [](NodeNumber, NodeNumber, int64_t, int64_t) { return true; };
  const auto verdict = [&](bool is_promotion, uint64_t epoch) {
    reigns_.Rules(kPaused, epoch, cluster::SlotSet::All(), Tick(), is_promotion);
    Read(kPaused, {first});
    Rules(kNew, epoch + 1);
    Ends(kPaused);
    Ends(kNew);
    Rules(kNew, epoch + 2);
    Read(kNew, {first, second});
    return Verdict();
  };
  EXPECT_EQ(verdict(/*is_promotion=*/false, 3), "");
  EXPECT_EQ(verdict(/*is_promotion=*/true, 6), "no_resurrection ");
}

TEST_F(WriteOrder, AWriteThatComesBackAfterTheCheckedTimeNeedsNoCause) {
  const WriteId first = Write(kOld, 1);
  const WriteId second = Write(kOld, 2);
  FailsOver();
  Write(kNew, 2);
  rules_.may_be_lost = [](WriteId) { return false; };
  rules_.checked_until_ns = [until_ns = Tick()](SlotId) { return until_ns; };
  Read(kOld, {first, second});
  EXPECT_EQ(Verdict(), "");
  Read(kOld, {first});
  EXPECT_EQ(Verdict(), "loss_model ");
}

TEST_F(WriteOrder, WithSynchronousReplicationUnknownWritesMayVanishAndReplicasMayLag) {
  rules_.synchronous = true;
  const WriteId first = Write(kOld, 1);
  Write(kOld, 0, Outcome::kUnknown);
  const WriteId third = Write(kOld, 2);
  Read(kNew, {first}, true);
  FailsOver();
  Read(kNew, {first, third});
  EXPECT_EQ(Verdict(), "");
}

TEST_F(WriteOrder, WithSynchronousReplicationWhatAReplicaShowedStays) {
  Read(kNew, {Write(kOld, 0, Outcome::kUnknown)}, true);
  FailsOver();
  Read(kNew, {});
  EXPECT_EQ(Verdict(), "");
  rules_.synchronous = true;
  EXPECT_EQ(Verdict(), "loss_model ");
}

TEST_F(WriteOrder, WithSynchronousReplicationNoPlaceOrCountIsTakenTwice) {
  rules_.synchronous = true;
  Write(kOld, 1);
  Incr(kOld, 1);
  FailsOver();
  Incr(kNew, 1);
  EXPECT_EQ(Verdict(), "loss_model ");
  history_.counts.clear();
  Write(kNew, 1);
  EXPECT_EQ(Verdict(), "loss_model ");
}

TEST_F(WriteOrder, ALossInTheMiddleIsNoLossOfTheLast) {
  const WriteId a = Write(kOld, 1);
  Write(kOld, 2);
  const WriteId c = Write(kOld, 3);
  FailsOver();
  Read(kNew, {a, c});
  EXPECT_EQ(Verdict(), "loss_model ");
}

TEST_F(WriteOrder, AReplicaThatCopiedItsPrimaryBringsNothingBack) {
  const WriteId a = Write(kOld, 1);
  const WriteId b = Write(kOld, 2);
  FailsOver();
  Read(kNew, {a});
  const auto copies_at = [this](int64_t at_ns) {
    rules_.kept_copy = [at_ns](NodeNumber replica, NodeNumber, int64_t from_ns, int64_t to_ns) {
      return replica == kOld && from_ns <= at_ns && at_ns <= to_ns;
    };
  };
  const int64_t in_reign_ns = Tick();
  Ends(kNew);
  Rules(kOld, 3);
  Read(kOld, {a, b});
  copies_at(in_reign_ns);
  EXPECT_EQ(Verdict(), "no_resurrection ");
  copies_at(0);
  EXPECT_EQ(Verdict(), "");
}

TEST_F(WriteOrder, WhatARestartLostMayComeBackWithTheReplica) {
  const WriteId a = Write(kOld, 1);
  const WriteId b = Write(kOld, 2);
  Ends(kOld);
  Rules(kOld, 1);
  Read(kOld, {a});
  FailsOver();
  Read(kNew, {a, b});
  EXPECT_EQ(Verdict(), "");
  EXPECT_EQ(fate_.lost, 0u);
  EXPECT_EQ(fate_.survived, 2u);
}

TEST_F(WriteOrder, WhatAllReplicasHadSurvives) {
  const WriteId a = Write(kOld, 1);
  history_.Write(a).holders = 0b11;
  const int64_t died_ns = Tick();  // while the word of it was on its way
  history_.Write(a).held_ns = Tick();
  FailsOver();
  Read(kNew, {});
  EXPECT_EQ(Verdict(), "waited_survives ");
  rules_.forgot = [died_ns](NodeNumber, int64_t from_ns, int64_t to_ns) {
    return from_ns <= died_ns && died_ns <= to_ns;
  };
  EXPECT_EQ(Verdict(), "");
  EXPECT_EQ(Examined(CheckId::kWaitedSurvives), 0u);
}

// A key that is moved by itself leaves its holders; slots that move in one piece do not.
TEST_F(WriteOrder, WhatAllReplicasHadMayBeLostOnlyOnItsWayToAnotherShard) {
  const WriteId a = Write(kOld, 1);
  history_.Write(a).holders = 0b11;
  history_.Write(a).held_ns = Tick();
  reigns_.MoveBegins(SlotId{7}, Tick(), false);
  const int64_t began_ns = Tick();
  FailsOver();
  Read(kNew, {});
  EXPECT_EQ(Verdict(), "waited_survives ");
  reigns_.MoveBegins(SlotId{7}, began_ns, true);
  EXPECT_EQ(Verdict(), "");
}

// A replica drops its copy with the slot; when the slot is back, it need not have it again yet.
TEST_F(WriteOrder, WhatAllReplicasHadLeavesWithItsSlot) {
  constexpr NodeNumber kThird = 2;
  const WriteId a = Write(kOld, 1);
  history_.Write(a).holders = 0b11;
  history_.Write(a).held_ns = Tick();
  const auto moves = [&](NodeNumber from, NodeNumber to, uint64_t epoch) {
    reigns_.MoveBegins(SlotId{7}, Tick(), false);
    Ends(from);
    Rules(to, epoch);
  };
  moves(kOld, kThird, 2);
  moves(kThird, kOld, 3);
  Read(kOld, {a});
  Ends(kOld);
  Rules(kNew, 4);
  Read(kNew, {});
  EXPECT_EQ(Verdict(), "");
  EXPECT_EQ(fate_.lost, 1u);
}

TEST_F(WriteOrder, WithinAReignNothingIsLost) {
  const WriteId a = Write(kOld, 1);
  Write(kOld, 2);
  Read(kOld, {a});
  EXPECT_EQ(Verdict(), "one_order ");
}

TEST_F(WriteOrder, TwoWritesInOnePlaceAreNoOrder) {
  Write(kOld, 1);
  const WriteId b = Write(kOld, 2);
  Read(kOld, {b});
  EXPECT_EQ(Verdict(), "one_order ");
}

TEST_F(WriteOrder, AnUnansweredWriteMayTakeEffectLater) {
  const WriteId a = Write(kOld, 0, Outcome::kUnknown);
  Read(kOld, {});
  FailsOver();
  Read(kNew, {a});
  EXPECT_EQ(Verdict(), "");
}

TEST_F(WriteOrder, AReplicaShowsWhatSomePrimaryHad) {
  const WriteId a = Write(kOld, 1);
  const WriteId b = Write(kOld, 2);
  Read(kNew, {a}, true);
  Read(kNew, {}, true);
  EXPECT_EQ(Verdict(), "");
  Read(kNew, {b}, true);
  EXPECT_EQ(Verdict(), "one_order ");
}

TEST_F(WriteOrder, TwoNodesDoNotTakeWritesByTurns) {
  Rules(kNew, 2);
  Write(kOld, 1);
  Write(kNew, 1);
  Write(kOld, 2);
  Write(kNew, 2);
  EXPECT_THAT(Verdict(), ::testing::HasSubstr("one_writer"));
}

TEST_F(WriteOrder, WhoWinsATieOfEpochsWritesAgainAfterItsRival) {
  Rules(kNew, 1);
  Write(kOld, 1);
  Write(kNew, 1);
  Write(kNew, 2);
  Rules(kOld, 2);
  Write(kOld, 2);
  EXPECT_THAT(Verdict(), ::testing::Not(::testing::HasSubstr("one_writer")));
  Write(kOld, 3);
  Write(kNew, 3);
  Write(kOld, 4);
  EXPECT_THAT(Verdict(), ::testing::HasSubstr("one_writer"));
}

TEST_F(WriteOrder, TransactionsAreSeenWhole) {
  const WriteId a = Write(kOld, 1);
  const WriteId b = Write(kOld, 1);
  history_.Write(b).key = 1;
  history_.write_pairs.push_back({a, b});
  Read(kOld, {a});
  Read(kOld, {b});
  history_.reads[1].key = 1;
  history_.read_pairs.push_back({0, 1});
  EXPECT_EQ(Verdict(), "");
  history_.reads[1].list.clear();
  history_.reads[1].invoke_ns = history_.writes[1].invoke_ns;
  EXPECT_EQ(Verdict(), "one_order ");
}

TEST_F(WriteOrder, CountsOnlyGrowWithinAReign) {
  Incr(kOld, 1);
  Incr(kOld, 2);
  FailsOver();
  Incr(kNew, 2);
  EXPECT_EQ(Verdict(), "");
  Incr(kNew, 2);
  EXPECT_EQ(Verdict(), "one_order ");
  history_.counts.back().value = 1;
  EXPECT_EQ(Verdict(), "one_order ");
}

TEST(Succession, AnEpochThatWasTakenUnheardComesBeforeTheReignThatOutlivedIt) {
  const auto nodes_of = [](uint64_t later_epoch, bool ends) {
    const cluster::SlotSet all = cluster::SlotSet::All();
    Reigns reigns;
    reigns.Rules(kOld, 18, all, 1 * kMs);
    reigns.Rules(kNew, 3, all, 2 * kMs);
    reigns.Rules(kNew, later_epoch, all, 3 * kMs);
    reigns.Ends(kOld, 4 * kMs);
    if (ends) reigns.Ends(kNew, 5 * kMs);
    std::vector<NodeNumber> nodes;
    for (const ReignNumber number : reigns.Succession(SlotId{0})) {
      nodes.push_back(reigns.all()[number].node);
    }
    return nodes;
  };
  EXPECT_EQ(nodes_of(34, /*ends=*/true), (std::vector{kOld, kNew}));
  EXPECT_EQ(nodes_of(3, /*ends=*/false), (std::vector{kOld, kNew}));
  EXPECT_EQ(nodes_of(3, /*ends=*/true), (std::vector{kNew, kOld}));
}

TEST_F(WriteOrder, ListsReadBack) {
  EXPECT_EQ(ParseList(TokenOf(1) + TokenOf(255), 300), (std::vector<WriteId>{1, 255}));
  EXPECT_EQ(ParseList("", 1), std::vector<WriteId>{});
  EXPECT_FALSE(ParseList(TokenOf(2), 1));
  EXPECT_FALSE(ParseList("000001;", 1));
  EXPECT_FALSE(ParseList("000001;0", 1));
}

}  // namespace
}  // namespace norn::scenarios
