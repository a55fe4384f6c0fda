// Services by hand, and what the watch says of them.

#include "scenarios/testbed/checkers/cluster/outage_checker.h"

#include <gtest/gtest.h>

namespace norn::scenarios {
namespace {

constexpr int64_t kMs = 1'000'000;
constexpr SlotService kServed{.served = true, .able = true};
constexpr SlotService kOut{.able = true};
constexpr SlotService kHeld{.able = true, .by_hand = true};

class OutageCheckerTest : public testing::Test {
 protected:
  // Every 5 ms from `from_ms` on, up to and with `to_ms`.
  void See(const SlotService& service, int64_t from_ms, int64_t to_ms) {
    for (int64_t ms = from_ms; ms <= to_ms; ms += 5) watch_.Look({service}, ms * kMs);
  }
  uint64_t Failures(CheckId id) { return At(tallies_, id).failures; }
  uint64_t Examined(CheckId id) { return At(tallies_, id).examined; }

  CheckTallies tallies_;
  Disruptions disruptions_;
  OutageChecker watch_{{.outage_ns = 1000 * kMs}, disruptions_, tallies_};
};

TEST_F(OutageCheckerTest, AnOutageThatEndsInTimeIsFine) {
  See(kServed, 0, 100);
  See(kOut, 105, 1100);
  See(kServed, 1105, 1200);
  EXPECT_EQ(Failures(CheckId::kBoundedOutage), 0u);
  EXPECT_EQ(Examined(CheckId::kBoundedOutage), 1u);
}

TEST_F(OutageCheckerTest, ALongOutageIsNot) {
  See(kServed, 0, 100);
  See(kOut, 105, 1110);
  EXPECT_EQ(Failures(CheckId::kBoundedOutage), 1u);
}

TEST_F(OutageCheckerTest, TheMessageTellsWhichSlotsAndFromWhenToWhen) {
  SlotService out = kOut;
  out.node = 4;
  for (int64_t ms = 0; ms <= 3000; ms += 5) {
    const bool is_out = ms >= 100 && ms < 2500;
    watch_.Look({kServed, is_out ? out : kServed, kServed}, ms * kMs);
  }
  EXPECT_EQ(
      At(tallies_, CheckId::kBoundedOutage).message,
      "no node took writes of slots 5461-10921 for 2.400 s, from 0.100 s to 2.500 s: a quorum "
      "and node 4 could have ended it from 0.100 s on, and had 1.000 s for it");
}

TEST_F(OutageCheckerTest, WhatDoesNotEndIsSaidToGoOn) {
  See(kServed, 0, 100);
  See(kOut, 105, 2105);
  const std::string& message = At(tallies_, CheckId::kBoundedOutage).message;
  EXPECT_NE(message.find("for 2.000 s, from 0.105 s to 2.105 s, and on"), message.npos) << message;
}

TEST_F(OutageCheckerTest, WhileTheClusterCannotHelpItTheClockStandsStill) {
  See(kOut, 0, 900);
  See(SlotService(), 905, 5000);
  See(kOut, 5005, 6000);
  EXPECT_EQ(Failures(CheckId::kBoundedOutage), 0u);
  See(kOut, 6005, 6010);
  EXPECT_GT(Failures(CheckId::kBoundedOutage), 0u);
}

TEST_F(OutageCheckerTest, APrimaryThatComesBackHasTimeForIt) {
  constexpr SlotService kBack{.able = true, .wait = SlotService::Wait::kComeback};
  See(kOut, 0, 900);
  See(kBack, 905, 4905);
  EXPECT_EQ(Failures(CheckId::kBoundedOutage), 0u);
  See(kBack, 4910, 4910);
  EXPECT_EQ(Failures(CheckId::kBoundedOutage), 1u);
}

TEST_F(OutageCheckerTest, APrimaryThatRunsWaitsForTheLastShardThatWasHurt) {
  constexpr SlotService kBack{.able = true, .wait = SlotService::Wait::kComeback};
  for (int64_t ms = 0; ms <= 6900; ms += 5) {
    watch_.Look({kBack, ms < 3000 ? kServed : kBack}, ms * kMs);
  }
  EXPECT_EQ(Failures(CheckId::kBoundedOutage), 0u);
  watch_.Look({kBack, kServed}, 7005 * kMs);
  EXPECT_EQ(Failures(CheckId::kBoundedOutage), 1u);
}

TEST_F(OutageCheckerTest, OldDataMayWaitForLater) {
  constexpr SlotService kOld{.able = true, .wait = SlotService::Wait::kLaterData};
  See(kOld, 0, 11000);
  EXPECT_EQ(Failures(CheckId::kBoundedOutage), 0u);
  See(kOld, 11005, 11005);
  EXPECT_EQ(Failures(CheckId::kBoundedOutage), 1u);
}

TEST_F(OutageCheckerTest, TheLastReignsDataMayNot) {
  constexpr SlotService kOld{.able = true, .wait = SlotService::Wait::kLaterData};
  See(kOld, 0, 5000);
  See(kOut, 5005, 6005);
  EXPECT_EQ(Failures(CheckId::kBoundedOutage), 0u);
  See(kOut, 6010, 6010);
  EXPECT_EQ(Failures(CheckId::kBoundedOutage), 1u);
}

TEST_F(OutageCheckerTest, EachSlotHasItsOwnClock) {
  for (int64_t ms = 0; ms <= 1500; ms += 5) {
    const bool first = ms % 1000 < 500;
    watch_.Look({first ? kServed : kOut, first ? kOut : kServed}, ms * kMs);
  }
  EXPECT_EQ(Failures(CheckId::kBoundedOutage), 0u);
}

TEST_F(OutageCheckerTest, APauseByHandIsShort) {
  See(kServed, 10000, 10100);
  See(kHeld, 10105, 10150);
  See(kOut, 10155, 10200);
  See(kServed, 10205, 10300);
  EXPECT_EQ(Examined(CheckId::kShortPause), 1u);
  EXPECT_EQ(Failures(CheckId::kShortPause), 0u);
}

TEST_F(OutageCheckerTest, ALongPauseByHandIsFound) {
  See(kHeld, 10000, 10005);
  See(kOut, 10010, 10100);
  See(kServed, 10105, 10110);
  EXPECT_EQ(Failures(CheckId::kShortPause), 1u);
}

TEST_F(OutageCheckerTest, APauseInTroubleIsNotJudged) {
  watch_.Trouble(9000 * kMs);
  See(kHeld, 10000, 11000);
  See(kServed, 11005, 11010);
  EXPECT_EQ(Examined(CheckId::kShortPause), 0u);
}

TEST_F(OutageCheckerTest, AnOutageWithoutOrderIsNoPause) {
  See(kOut, 10000, 10500);
  See(kServed, 10505, 10510);
  EXPECT_EQ(Examined(CheckId::kShortPause), 0u);
}

TEST_F(OutageCheckerTest, WithoutTroubleNobodyIsRefused) {
  watch_.Refused(0, "CLUSTERDOWN The cluster is down", 9000 * kMs);  // before there is a service
  See(kHeld, 10000, 10005);
  See(kServed, 10010, 10015);
  EXPECT_EQ(Examined(CheckId::kNoneRefused), 1u);
  watch_.Refused(0, "TRYAGAIN Multiple keys request during rehashing of slot", 10020 * kMs);
  EXPECT_EQ(Failures(CheckId::kNoneRefused), 0u);
  watch_.Refused(0, "CLUSTERDOWN The cluster is down", 10020 * kMs);
  EXPECT_EQ(Failures(CheckId::kNoneRefused), 1u);
}

TEST_F(OutageCheckerTest, InTroubleClientsMayBeRefused) {
  watch_.Trouble(9000 * kMs);
  See(kServed, 10000, 10010);
  watch_.Refused(0, "CLUSTERDOWN The cluster is down", 10020 * kMs);
  EXPECT_EQ(Failures(CheckId::kNoneRefused), 0u);
}

TEST_F(OutageCheckerTest, LooksOftenOnlyWhileSomethingIsOut) {
  watch_.Look({kServed}, 0);
  EXPECT_EQ(watch_.next_ns(), 5 * kMs);
  watch_.Look({kServed, kOut}, 5 * kMs);
  EXPECT_EQ(watch_.next_ns(), 6 * kMs);
}

constexpr int64_t kNoOutage = -1;
constexpr int64_t kForEver = 1000;

// The slot's shard is node 0, its primary, and node 1. Node 2 is a replica of another shard.
class OutagesOfAShard {
 public:
  explicit OutagesOfAShard(bool synchronous, bool survives_one = true)
      : checker_({.recovery = Duration::Seconds(3),
                  .synchronous = synchronous,
                  .survives_one = survives_one},
                 disruptions_, tallies_) {}

  // It lasts 10 s.
  OutagesOfAShard& Did(size_t node, Costs costs, int64_t second = 10) {
    const Instant began = Instant{0} + Duration::Seconds(second);
    disruptions_.push_back({node, costs, began, began + Duration::Seconds(10), node == 0});
    return *this;
  }
  // It does not end.
  OutagesOfAShard& Began(size_t node, Costs costs) {
    Did(node, costs);
    disruptions_.back().ended = Instant::Never();
    return *this;
  }
  OutagesOfAShard& Able(bool able, int64_t second) {
    checker_.NoteAble(able, Instant{0} + Duration::Seconds(second));
    return *this;
  }
  OutagesOfAShard& AwaitsMember(int64_t second) {
    checker_.NoteLongWait(Instant{0} + Duration::Seconds(second));
    return *this;
  }
  int64_t Until() const {
    const Instant until = checker_.DueAt([](size_t node) { return node < 2; });
    if (until == Instant::Past()) return kNoOutage;
    return until == Instant::Never() ? kForEver : (until - Instant{0}).seconds();
  }

 private:
  Disruptions disruptions_;
  CheckTallies tallies_;
  OutageChecker checker_;
};

constexpr Costs kAbsent = cost::kAbsence;

TEST(OutageOfClients, ALonePrimaryIsReplacedWhileItIsAway) {
  EXPECT_EQ(OutagesOfAShard(false).Did(0, kAbsent).Until(), 13);
  EXPECT_EQ(OutagesOfAShard(false, /*survives_one=*/false).Did(0, kAbsent).Until(), 23);
}

TEST(OutageOfClients, ALoneReplicaStopsOnlyItsShardAndOnlyWithSynchronousReplication) {
  EXPECT_EQ(OutagesOfAShard(false).Did(1, kAbsent).Until(), kNoOutage);
  EXPECT_EQ(OutagesOfAShard(false).Did(1, kAbsent).Did(1, kAbsent, 21).Until(), kNoOutage);
  EXPECT_EQ(OutagesOfAShard(true).Did(2, kAbsent).Until(), kNoOutage);
  EXPECT_EQ(OutagesOfAShard(true).Did(1, kAbsent).Until(), 12);
}

TEST(OutageOfClients, DisruptionsThatMeetCountUntilTheyAreOver) {
  EXPECT_EQ(OutagesOfAShard(false).Did(0, cost::kHandOver).Until(), kNoOutage);
  EXPECT_EQ(OutagesOfAShard(false).Did(1, kAbsent).Did(0, cost::kHandOver).Until(), 34);
  EXPECT_EQ(OutagesOfAShard(false).Did(1, kAbsent).Did(2, kAbsent, 30).Until(), kNoOutage);
}

TEST(OutageOfClients, OneLostDataIdNeedsNoOperator) {
  const Costs lost = kAbsent | cost::kDataId;
  EXPECT_EQ(OutagesOfAShard(true).Did(0, lost).Until(), 13);
  EXPECT_EQ(OutagesOfAShard(true).Did(0, lost).Did(1, lost).Until(), kForEver);
  EXPECT_EQ(OutagesOfAShard(true, /*survives_one=*/false).Did(0, lost).Until(), kForEver);
}

TEST(OutageOfClients, LostDataIdsExcuseNothingOnceTheClusterHasBeenAble) {
  const Costs lost = kAbsent | cost::kDataId;
  EXPECT_EQ(OutagesOfAShard(true).Did(0, lost).Did(1, lost).Able(true, 30).Able(false, 31).Until(),
            44);
}

TEST(OutageOfClients, AKilledPrimaryOnALiveHostNeedsNoNodeTimeout) {
  EXPECT_EQ(OutagesOfAShard(false).Did(0, kAbsent | cost::kRefuses).Until(), 11);
}

TEST(OutageOfClients, TheLongWaitNeedsAMemberToWaitFor) {
  OutagesOfAShard outages(false);
  EXPECT_EQ(outages.Did(0, kAbsent).Did(1, kAbsent).Able(true, 21).Until(), 24);
  EXPECT_EQ(outages.AwaitsMember(25).Until(), 28);
  EXPECT_EQ(outages.Did(2, kAbsent, 11).AwaitsMember(60).Until(), 35);
}

TEST(OutageOfClients, ADiskThatHangsEarnsNoLongWait) {
  EXPECT_EQ(OutagesOfAShard(false).Began(0, cost::kLate).Able(true, 13).Until(), 27);
  EXPECT_EQ(OutagesOfAShard(false).Began(0, cost::kLate | cost::kHung).Able(true, 13).Until(), 16);
}

TEST(OutageOfClients, AClusterThatIsAbleServesWhateverItMayCost) {
  OutagesOfAShard outages(false);
  EXPECT_EQ(outages.Did(0, cost::kMending).Until(), kForEver);
  EXPECT_EQ(outages.Able(true, 12).Able(true, 13).Until(), 26);
  EXPECT_EQ(outages.Able(false, 14).Until(), kForEver);
}

}  // namespace
}  // namespace norn::scenarios
