// The checker of writes, told a true state that is written by hand.

#include "scenarios/testbed/checkers/cluster/write_checker.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

namespace norn::scenarios {
namespace {

using ::testing::StartsWith;

constexpr Costs kKilledWithLog = cost::kAbsence | cost::kDeath;
constexpr Costs kKilledWithoutLog = kKilledWithLog | cost::kOlderCopy;
constexpr Costs kWiped = kKilledWithLog | cost::kCopy;
constexpr Costs kPowerFailed = kKilledWithoutLog | cost::kUnsynced;

Instant AtSecond(int64_t second) { return Instant{0} + Duration::Seconds(second); }

// Nodes 0 to 2 are a shard, and node 3 is of another. Node 0 has acknowledged write 1 in second 10.
class OneWrite {
 public:
  explicit OneWrite(bool synchronous = false, bool restarts_keep = false)
      : checker_({.nodes = 4,
                  .synchronous = synchronous,
                  .recovery = Duration::Seconds(3),
                  .restarts_keep = restarts_keep},
                 history_, disruptions_, tallies_) {
    history_.keys.push_back({"k", SlotId{7}});
    for (const NodeNumber node : {0U, 1U, 2U}) HasSlot(node, true, 0);
    Write(Outcome::kAcked);
  }

  WriteId Write(Outcome outcome) {
    const int64_t at_ns = AtSecond(10).ns;
    history_.writes.push_back({.invoke_ns = at_ns, .complete_ns = at_ns, .outcome = outcome});
    return static_cast<WriteId>(history_.writes.size());
  }
  OneWrite& AcknowledgedBy(NodeNumber node, bool imported = false) {
    history_.Write(1).node = node;
    history_.Write(1).imported = imported;
    return *this;
  }
  OneWrite& HasSlot(NodeNumber node, bool has, int64_t second) {
    const auto other_shard =
        *cluster::ClusterShardId::Parse(std::string(cluster::kNodeIdChars, 'b'));
    checker_.members().Set(node, has ? cluster::SlotSet::All() : cluster::SlotSet(),
                           AtSecond(second), node == 3 ? other_shard : cluster::ClusterShardId());
    return *this;
  }
  OneWrite& Held(NodeNumber node, int64_t second = 11) {
    checker_.stored().SetTime(AtSecond(second));
    checker_.NoteHeld(node, std::vector<WriteId>{1}, AtSecond(second));
    return *this;
  }
  OneWrite& Did(size_t node, Costs costs, int64_t second = 12, int64_t seconds = 1) {
    disruptions_.push_back({node, costs, AtSecond(second), AtSecond(second + seconds)});
    return *this;
  }
  // Limits the last disruption.
  OneWrite& OfSlot(uint16_t slot) {
    disruptions_.back().slots = {SlotId{slot}, SlotId{slot}};
    return *this;
  }
  OneWrite& Saved(NodeNumber node) {
    checker_.stored().BeginSave(node);
    checker_.stored().CompleteSave(node);
    return *this;
  }
  // The node's process ends, with an AOF that is synced every second or without one.
  OneWrite& Died(NodeNumber node, Costs costs, int64_t second = 12) {
    const bool power = (costs & cost::kUnsynced) != 0;
    checker_.stored().NoteEnd(node, AtSecond(second),
                              power ? AofPromise::kSyncedEverySecond : AofPromise::kNothing, power);
    return Did(node, costs, second);
  }
  OneWrite& Replicated() {
    checker_.NoteReplicated(1);
    return *this;
  }
  // In place of node 0, or as node 0 after a restart.
  OneWrite& Leads(NodeNumber node, int64_t second = 15, int64_t waits_seconds = 0) {
    Takeover& takeover = checker_.Add({.node = node,
                                       .began = AtSecond(second),
                                       .ended = AtSecond(second + waits_seconds),
                                       .former_primaries = {0},
                                       .members = {0, 1, 2}});
    std::erase(takeover.members, node);
    return *this;
  }

  // Returns the new finding, or "".
  std::string Read(std::vector<WriteId> list, int64_t second = 30, NodeNumber node = 1) {
    tallies_ = {};
    const int64_t at_ns = AtSecond(second).ns;
    history_.reads.push_back(
        {.node = node, .invoke_ns = at_ns, .complete_ns = at_ns, .list = std::move(list)});
    checker_.CheckNewReads();
    return At(tallies_, CheckId::kOneOrder).message + At(tallies_, CheckId::kLossModel).message;
  }
  // Returns the reason for a read without the write, or "lost".
  std::string Verdict() {
    const std::string wrong = Read({});
    return wrong.empty() ? std::string(checker_.reasons().begin()->first) : wrong.substr(0, 4);
  }

  ClusterHistory& history() { return history_; }
  WriteChecker& checker() { return checker_; }

 private:
  ClusterHistory history_;
  Disruptions disruptions_;
  CheckTallies tallies_;
  WriteChecker checker_;
};

TEST(WriteChecker, ARestoredDataIdLosesOnlyWhatNoMemberCanShow) {
  constexpr Costs kRestored = kKilledWithoutLog | cost::kOldDataId;
  const auto verdict = [](Costs at_winner, int64_t away_seconds) {
    return OneWrite(true)
        .Did(0, cost::kAbsence, 12, away_seconds)
        .Did(1, at_winner)
        .Leads(1)
        .Verdict();
  };
  EXPECT_EQ(verdict(kRestored, 9), "restored-id");
  EXPECT_EQ(verdict(kRestored, 1), "lost");
  EXPECT_EQ(verdict(kKilledWithoutLog, 9), "lost");
}

TEST(WriteChecker, AnEmptyPrimaryWaitsForAMemberUntilItsFirstDeathInALoad) {
  const auto verdict = [](std::vector<NodeNumber> died_before_election) {
    OneWrite one;
    one.Held(1).Did(1, kKilledWithLog | cost::kLoadDeath, 12, 60).Did(0, kWiped);
    one.checker().Add({.began = AtSecond(15),
                       .ended = AtSecond(15),
                       .former_primaries = {0},
                       .members = {1, 2},
                       .outranked = std::move(died_before_election)});
    return one.Verdict();
  };
  EXPECT_EQ(verdict({}), "lost");
  EXPECT_EQ(verdict({1}), "no-copy");
}

TEST(WriteChecker, OnlyInACacheMayAnEmptyReplicaLeadAfterTheLongWait) {
  const auto verdict = [](bool in_cache, int64_t second) {
    OneWrite one;
    one.Did(0, cost::kAbsence, 12, 60)
        .checker()
        .Add({.node = 1,
              .began = AtSecond(second),
              .ended = AtSecond(second),
              .former_primaries = {0},
              .members = {0, 2},
              .in_cache = in_cache,
              .was_empty = true});
    return one.Verdict();
  };
  EXPECT_EQ(verdict(true, 22), "no-copy");
  EXPECT_EQ(verdict(true, 21), "lost");
  EXPECT_EQ(verdict(false, 22), "lost");
}

// Node 1 is forced to lead in second 8, and node 0 is apart from then on.
OneWrite& ForceRecovery(OneWrite& one, int64_t apart_seconds) {
  return one.Did(0, cost::kApart, 8, apart_seconds).Did(1, cost::kOverrules | cost::kWarned, 8, 0);
}

TEST(WriteChecker, AForcedRecoveryOverrulesOnlyWhatALostNodeAcknowledgesWhileItIsApart) {
  for (const bool synchronous : {false, true}) {
    const auto verdict = [synchronous](NodeNumber acknowledged_by, int64_t apart_seconds) {
      OneWrite one(synchronous);
      return ForceRecovery(one, apart_seconds).AcknowledgedBy(acknowledged_by).Verdict();
    };
    EXPECT_EQ(verdict(0, 9), "forced");
    EXPECT_EQ(verdict(0, 1), "lost");
    EXPECT_EQ(verdict(1, 9), "lost");
    EXPECT_EQ(verdict(2, 9), "lost");
    EXPECT_EQ(verdict(kUnknownNode, 9), "lost");
  }
}

TEST(WriteChecker, AnEndpointsWriteIsOverruledOnlyIfALostNodeLedAndNoSurvivorHadIt) {
  for (const bool synchronous : {false, true}) {
    const auto verdict = [synchronous](int64_t leads_in, NodeNumber held_by) {
      OneWrite one(synchronous);
      ForceRecovery(one, 9).AcknowledgedBy(kUnknownNode);
      return one.Leads(0, leads_in).Held(held_by).Verdict();
    };
    EXPECT_EQ(verdict(9, 0), "forced");
    EXPECT_EQ(verdict(9, 1), "lost");
    EXPECT_EQ(verdict(11, 0), "lost");
    EXPECT_EQ(verdict(7, 0), "lost");
  }
}

TEST(WriteChecker, ALostNodeThatLeadsApartExcusesNoLossOfTheSurvivors) {
  OneWrite one;
  ForceRecovery(one, 9).AcknowledgedBy(1).Did(0, kKilledWithoutLog, 5, 9).Leads(0);
  EXPECT_EQ(one.Verdict(), "lost");
}

TEST(WriteChecker, ALostNodeMayAnswerOldDataOnlyWhileItIsApart) {
  for (const bool synchronous : {false, true}) {
    OneWrite one(synchronous);
    ForceRecovery(one, 12).AcknowledgedBy(1);
    EXPECT_EQ(one.Read({}, 19, 0), "");
    EXPECT_THAT(one.Read({}, 19, 2), StartsWith("lost"));
    EXPECT_THAT(one.Read({}, 21, 0), StartsWith("lost"));
  }
}

TEST(WriteChecker, OnlyALostNodeThatIsApartMayStillShowAnOverruledWrite) {
  OneWrite one(/*synchronous=*/true);
  one.Did(0, cost::kApart, 8, 12);
  EXPECT_EQ(one.Read({}, 18, 1), "");
  EXPECT_EQ(one.Read({1}, 19, 0), "");
  EXPECT_THAT(one.Read({1}, 19, 1), StartsWith("revived"));
}

TEST(WriteChecker, OnlyValkeysVotersLetARestartLoseAReplicatedWrite) {
  for (const bool legacy_rules : {false, true}) {
    OneWrite one;
    one.Did(0, kKilledWithoutLog)
        .Replicated()
        .checker()
        .Add({.began = AtSecond(13),
              .ended = AtSecond(13),
              .former_primaries = {0},
              .legacy_rules = legacy_rules});
    EXPECT_EQ(one.Verdict(), legacy_rules ? "older-copy" : "lost");
  }
}

TEST(WriteChecker, FindsWhatMustNotBeThere) {
  OneWrite one;
  const WriteId refused = one.Write(Outcome::kRefused);
  const WriteId first = one.Write(Outcome::kUnknown);
  one.history().write_pairs.push_back({first, one.Write(Outcome::kUnknown)});
  one.history().keys.push_back({"l", SlotId{7}});
  const WriteId foreign = one.Write(Outcome::kUnknown);
  one.history().Write(foreign).key = 1;
  EXPECT_EQ(one.Read({1}), "");
  EXPECT_THAT(one.Read({1, 1}), StartsWith("repeated"));
  EXPECT_THAT(one.Read({1, refused}), StartsWith("refused"));
  EXPECT_THAT(one.Read({1, first}), StartsWith("torn"));
  EXPECT_THAT(one.Read({1, foreign}), StartsWith("invented"));
}

TEST(WriteChecker, AcknowledgedWritesOfAPipelineKeepTheirOrder) {
  OneWrite one;
  for (const Outcome outcome : {Outcome::kAcked, Outcome::kUnknown, Outcome::kAcked}) {
    one.Write(outcome);
  }
  one.history().pipelined = {{2, 3}, {3, 4}};
  EXPECT_EQ(one.Read({2, 1, 4, 3}), "");
  EXPECT_THAT(one.Read({1, 4, 2, 3}), StartsWith("reordered"));
}

TEST(WriteChecker, AnAllowanceCoversOneShardAndOneSpanOfTime) {
  EXPECT_EQ(OneWrite().Did(2, cost::kRuin).Leads(1).Verdict(), "ruin");
  EXPECT_EQ(OneWrite().Did(3, cost::kRuin).Leads(1).Verdict(), "lost");
  EXPECT_EQ(OneWrite(true).Did(2, cost::kPromise, 9).Did(0, kWiped).Leads(1).Verdict(),
            "unreplicated");
  EXPECT_EQ(OneWrite(true).Did(3, cost::kPromise, 9).Did(0, kWiped).Leads(1).Verdict(), "lost");
  EXPECT_EQ(OneWrite(true).Did(2, cost::kPromise, 2).Did(0, kWiped).Leads(1).Verdict(), "lost");
}

TEST(WriteChecker, RuinLosesOnlyWhatAnotherCopyOfItsSlotsLacks) {
  EXPECT_EQ(OneWrite().Did(0, cost::kRuin).Verdict(), "lost");
  EXPECT_EQ(OneWrite().Did(0, cost::kRuin).Held(1, 15).Leads(1).Verdict(), "lost");
  EXPECT_EQ(OneWrite().Did(0, cost::kRuin, 2).Leads(1, 5).Verdict(), "lost");
  EXPECT_EQ(OneWrite().Did(0, cost::kRuin).OfSlot(7).HasSlot(3, true, 13).Verdict(), "ruin");
  EXPECT_EQ(OneWrite().Did(0, cost::kRuin).OfSlot(8).HasSlot(3, true, 13).Verdict(), "lost");
}

TEST(WriteChecker, RuinLosesNothingThatTheSlotsNewShardHasHad) {
  const auto verdict = [](int64_t held_in) {
    OneWrite one;
    one.Did(0, cost::kRuin).HasSlot(3, true, 13);
    for (const NodeNumber node : {0U, 1U, 2U}) one.HasSlot(node, false, 14);
    return one.Held(3, held_in).Verdict();
  };
  EXPECT_EQ(verdict(13), "ruin");
  EXPECT_EQ(verdict(15), "lost");
}

TEST(WriteChecker, ADamagedDiskLosesNothingUntilItsNodeRestarts) {
  constexpr Costs kLies = cost::kRuin | kKilledWithoutLog;
  EXPECT_EQ(OneWrite().Did(0, kLies).HasSlot(3, true, 13).Verdict(), "lost");
  EXPECT_EQ(OneWrite().Did(0, kLies | cost::kKeys).Verdict(), "lost");
  EXPECT_EQ(OneWrite().Did(0, kLies).Died(0, kKilledWithLog, 14).Verdict(), "ruin");
  EXPECT_EQ(OneWrite().Did(0, kLies).Died(1, kKilledWithLog, 14).Verdict(), "lost");
  EXPECT_EQ(OneWrite().Did(0, kLies).Died(0, kKilledWithLog, 14).Held(0, 16).Verdict(), "lost");
}

TEST(WriteChecker, BitRotChangesOnlyWhatWasWrittenBeforeALoad) {
  OneWrite one;
  one.Did(2, cost::kRuin | cost::kCorrupt).checker().NoteLoad(AtSecond(14));
  EXPECT_TRUE(one.checker().MayBeCorrupt(0, AtSecond(13)));
  EXPECT_FALSE(one.checker().MayBeCorrupt(0, AtSecond(15)));
}

TEST(WriteChecker, BitRotLosesOnlyWhatANewPrimaryLacks) {
  const auto rot = [](OneWrite& one) -> OneWrite& {
    one.Did(2, cost::kRuin | cost::kCorrupt).checker().NoteLoad(AtSecond(14));
    return one;
  };
  OneWrite stays;
  EXPECT_EQ(rot(stays).Read({1, 1}), "") << "a value may change";
  EXPECT_EQ(stays.Verdict(), "lost");
  OneWrite had;
  EXPECT_EQ(rot(had).Held(2, 15).Leads(2).Verdict(), "lost");
  OneWrite lacked;
  EXPECT_EQ(rot(lacked).Leads(2).Verdict(), "ruin");
}

TEST(WriteChecker, AFlushDeletesOnlyItsSlots) {
  EXPECT_EQ(OneWrite().Did(0, cost::kKeys).OfSlot(7).Verdict(), "deleted");
  EXPECT_EQ(OneWrite().Did(0, cost::kKeys).OfSlot(8).Verdict(), "lost");
}

TEST(WriteChecker, ARestartLosesOnlyWhatCameAfterTheLastSave) {
  EXPECT_EQ(OneWrite().Died(0, kKilledWithoutLog).Leads(0).Verdict(), "older-copy");
  EXPECT_EQ(OneWrite().Saved(0).Died(0, kKilledWithoutLog).Leads(0).Verdict(), "lost");
  const Costs standalone = kKilledWithoutLog | cost::kKeys;
  EXPECT_EQ(OneWrite().Died(0, standalone).Verdict(), "older-copy");
  EXPECT_EQ(OneWrite().Saved(0).Died(0, standalone).Verdict(), "lost");
}

TEST(WriteChecker, AChangeOfRolesLosesNothingThatAllNodesHad) {
  const Costs replicaof = cost::kKeys | cost::kRoles | cost::kMending;
  const auto three_hold = [](OneWrite& one) -> OneWrite& {
    return one.Held(0, 12).Held(1, 12).Held(2, 12);
  };
  OneWrite some;
  EXPECT_EQ(three_hold(some).Did(1, replicaof).Verdict(), "deleted");
  OneWrite all;
  EXPECT_EQ(three_hold(all).HasSlot(3, true, 0).Held(3, 12).Did(1, replicaof).Verdict(), "lost");
}

TEST(WriteChecker, AForcedNodeKeepsWhatItHad) {
  EXPECT_EQ(OneWrite(true).Held(1, 12).Did(1, cost::kWarned).Verdict(), "lost");
  EXPECT_EQ(OneWrite().Held(1).Did(1, cost::kOverrules).Leads(1).Verdict(), "lost");
  EXPECT_EQ(
      OneWrite().Held(1).Died(1, kKilledWithoutLog).Did(1, cost::kOverrules).Leads(1).Verdict(),
      "forced");
}

TEST(WriteChecker, AnEndpointIsStaleOnlyIfATroubledMemberNeverHadTheWrite) {
  EXPECT_EQ(OneWrite().Did(1, cost::kAway, 28).Read({}, 30, kUnknownNode), "");
  EXPECT_THAT(OneWrite().Held(1).Did(1, cost::kAway, 28).Read({}, 30, kUnknownNode),
              StartsWith("lost"));
}

TEST(WriteChecker, OnlyARecentWriteIsUnreplicated) {
  for (const auto& [until, verdict] : {std::pair(10, "unreplicated"), std::pair(11, "lost")}) {
    OneWrite one;
    one.checker().NoteFollowing(1, 0, AtSecond(5), AtSecond(until));
    EXPECT_EQ(one.Did(0, kKilledWithLog).Leads(1).Verdict(), verdict);
  }
}

TEST(WriteChecker, AReplicaWithoutACopyLosesNothingThatAMemberKeeps) {
  for (const auto& [costs, verdict] :
       {std::pair(kWiped, "no-copy"), std::pair(kKilledWithLog, "lost")}) {
    OneWrite one;
    one.checker().Add({.node = 1,
                       .began = AtSecond(15),
                       .ended = AtSecond(15),
                       .former_primaries = {0},
                       .members = {0},
                       .was_empty = true});
    EXPECT_EQ(one.Did(0, costs).Verdict(), verdict);
  }
}

TEST(WriteChecker, ALossNeedsATakeoverAfterAFailureOfThePrimary) {
  EXPECT_EQ(OneWrite().Did(0, kKilledWithLog).Leads(1).Verdict(), "unreplicated");
  EXPECT_EQ(OneWrite().Did(0, cost::kAbsence).Leads(1).Verdict(), "unreplicated");
  EXPECT_EQ(OneWrite().Did(0, kWiped).Verdict(), "lost");
  EXPECT_EQ(OneWrite().Leads(1).Verdict(), "lost");
  EXPECT_EQ(OneWrite().Did(0, kKilledWithLog, 2).Leads(1).Verdict(), "lost");
  EXPECT_EQ(OneWrite().Did(0, cost::kAbsence).Leads(1, 20).Verdict(), "lost");
  EXPECT_EQ(OneWrite().Did(2, kKilledWithLog).Leads(1).Verdict(), "lost");
  EXPECT_EQ(OneWrite().Did(0, kKilledWithLog, 4).Leads(1, 5).Verdict(), "lost");
}

TEST(WriteChecker, AnOrderlyStopLosesOnlyWhatATroubledReplicaLacks) {
  const Costs stop = cost::kOutage | cost::kStop;
  EXPECT_EQ(OneWrite().Did(0, stop).Leads(1).Verdict(), "lost");
  EXPECT_EQ(OneWrite().Did(0, stop).Did(1, cost::kAbsence).Leads(1).Verdict(), "unreplicated");
}

TEST(WriteChecker, ANewPrimaryKeepsWhatItHadUnlessItsFilesMayLackIt) {
  EXPECT_EQ(OneWrite().Held(1).Did(0, kWiped).Leads(1).Verdict(), "lost");
  EXPECT_EQ(OneWrite().Held(1).Did(0, kWiped).Did(1, kKilledWithLog).Leads(1).Verdict(), "lost");
  EXPECT_EQ(OneWrite().Held(1).Did(0, kWiped).Did(1, kWiped).Leads(1).Verdict(), "no-copy");
  EXPECT_EQ(OneWrite().Did(0, kKilledWithLog).Leads(0).Verdict(), "lost");
  EXPECT_EQ(OneWrite().Did(0, kKilledWithoutLog).Leads(0).Verdict(), "older-copy");
  EXPECT_EQ(OneWrite(false, true).Did(0, kKilledWithoutLog).Leads(0).Verdict(), "lost");
}

TEST(WriteChecker, AnEmptyNodeDoesNotLeadWhileAMemberHasData) {
  EXPECT_EQ(OneWrite().Did(0, kWiped).Leads(0).Verdict(), "no-copy");
  EXPECT_EQ(OneWrite().Held(1).Did(0, kWiped).Did(1, cost::kAbsence).Leads(0).Verdict(), "lost");
}

TEST(WriteChecker, AnEmptyPrimaryWaitsTenSecondsForASilentMember) {
  const auto verdict = [](int64_t away_seconds, int64_t waits_seconds) {
    OneWrite one;
    one.Held(1).Did(0, kWiped).Did(1, cost::kAbsence, 12, away_seconds);
    return one.Leads(0, 15, waits_seconds).Verdict();
  };
  EXPECT_EQ(verdict(20, 10), "no-copy");
  EXPECT_EQ(verdict(20, 9), "lost");
  EXPECT_EQ(verdict(12, 10), "lost");
}

TEST(WriteChecker, APowerFailureLosesOnlyWhatTheLogHadNotSynced) {
  EXPECT_EQ(OneWrite().Died(0, kPowerFailed, 11).Leads(0).Verdict(), "unsynced");
  EXPECT_EQ(OneWrite().Died(0, kPowerFailed, 13).Leads(0).Verdict(), "lost");
}

TEST(WriteChecker, AWriteThatTwoNodesHadSurvivesTheFailureOfOne) {
  EXPECT_EQ(OneWrite().Did(0, kWiped).Replicated().Did(1, cost::kHandOver).Leads(1).Verdict(),
            "lost");
  EXPECT_EQ(OneWrite().Did(2, kWiped, 2).Did(0, kWiped).Replicated().Leads(1).Verdict(), "lost");
  EXPECT_EQ(OneWrite().Did(0, kWiped).Replicated().Did(2, kWiped).Leads(1).Verdict(),
            "unreplicated");
}

TEST(WriteChecker, ForceLosesWhatTheNodeLacked) {
  EXPECT_EQ(OneWrite().Did(1, cost::kOverrules).Leads(1).Verdict(), "forced");
  EXPECT_EQ(OneWrite().Did(1, cost::kOverrules).Held(1, 15).Leads(1).Verdict(), "lost");
  EXPECT_EQ(OneWrite().Did(1, cost::kNoWait).Leads(1).Verdict(), "lost");
  EXPECT_EQ(OneWrite().Did(1, cost::kNoWait).Did(1, cost::kOutage).Leads(1).Verdict(),
            "unreplicated");
}

TEST(WriteChecker, OnlyTheTargetsOwnWritesSurviveASourceThatGoesBack) {
  const auto verdict = [](NodeNumber acknowledged_by, int64_t closed_in) {
    OneWrite one;
    one.HasSlot(3, true, 9).AcknowledgedBy(acknowledged_by, acknowledged_by == 3);
    return one.HasSlot(0, false, closed_in).Did(0, kKilledWithoutLog).Leads(0).Verdict();
  };
  EXPECT_EQ(verdict(0, 20), "older-copy");
  EXPECT_EQ(verdict(3, 20), "lost");
  EXPECT_EQ(verdict(0, 11), "lost");
}

TEST(WriteChecker, TheSourcesOlderCopyCountsAfterARestartOfTheTarget) {
  const auto verdict = [](int64_t restarted_in) {
    OneWrite one;
    one.HasSlot(3, true, 9).AcknowledgedBy(3, /*imported=*/true).Held(3, 20);
    const Instant at = AtSecond(restarted_in);
    one.checker().Add({.node = 3, .began = at, .ended = at, .former_primaries = {3}});
    return one.Did(0, kKilledWithoutLog).Leads(0).Verdict();
  };
  EXPECT_EQ(verdict(13), "older-copy");
  EXPECT_EQ(verdict(5), "lost");
  EXPECT_EQ(verdict(18), "lost");
}

TEST(WriteChecker, WhatAPrimaryHasShownStaysUnlessItWasNotLogged) {
  for (const bool synchronous : {false, true}) {
    OneWrite one(synchronous);
    const WriteId shown = one.Write(Outcome::kUnknown);
    EXPECT_EQ(one.Read({1, shown}, 11, 0), "");
    EXPECT_THAT(one.Read({1}), StartsWith("lost"));
    EXPECT_EQ(one.Did(0, cost::kDeath).Read({1}).empty(), !synchronous);
  }
}

TEST(WriteChecker, AReplacedPrimaryMayAnswerOldDataUntilAllAgree) {
  OneWrite one;
  EXPECT_EQ(one.Did(1, cost::kAway, 28).Verdict(), "stale-read");
  one.checker().Settle();
  EXPECT_EQ(one.Verdict(), "lost");
  EXPECT_EQ(OneWrite(true).Did(1, cost::kAway, 28).Verdict(), "lost");
}

TEST(WriteChecker, TheSourceMayMissAnUndeclaredWriteJustAfterAFaultOfTheTarget) {
  const auto verdict = [](bool undeclared, int64_t fault_in, bool synchronous = false) {
    OneWrite one(synchronous);
    one.history().Write(1).undeclared = undeclared;
    return one.HasSlot(3, true, 9).AcknowledgedBy(3).Did(3, cost::kAway, fault_in).Verdict();
  };
  EXPECT_EQ(verdict(true, 28), "stale-read");
  EXPECT_EQ(verdict(false, 28), "lost");
  EXPECT_EQ(verdict(true, 12), "lost");
  EXPECT_EQ(verdict(true, 28, /*synchronous=*/true), "lost");
}

TEST(WriteChecker, SynchronousReplicationLosesOnlyByAWarningOrAnOption) {
  EXPECT_EQ(OneWrite(true).Did(0, kWiped).Leads(1).Verdict(), "lost");
  EXPECT_EQ(OneWrite(true).Did(1, cost::kOverrules).Leads(1).Verdict(), "lost");
  EXPECT_EQ(OneWrite(true).Did(1, cost::kWarned).Verdict(), "forced");
  EXPECT_EQ(OneWrite(true).Did(3, cost::kWarned).Verdict(), "lost");
  EXPECT_EQ(OneWrite(true).Did(0, cost::kPromise | kWiped).Leads(1).Verdict(), "unreplicated");
  EXPECT_EQ(OneWrite(true).Did(0, cost::kKeys).Verdict(), "deleted");
  EXPECT_EQ(OneWrite(true).Did(0, cost::kKeys, 5).Verdict(), "lost");
}

TEST(WriteChecker, WithSynchronousReplicationADeletedWriteStaysDeleted) {
  for (const bool synchronous : {false, true}) {
    OneWrite one(synchronous);
    EXPECT_EQ(one.Did(0, cost::kKeys).Verdict(), "deleted");
    EXPECT_EQ(one.Read({1}, 31).substr(0, 7), synchronous ? "revived" : "");
  }
}

}  // namespace
}  // namespace norn::scenarios
