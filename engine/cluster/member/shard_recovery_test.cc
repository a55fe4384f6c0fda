#include "engine/cluster/member/shard_recovery.h"

#include <gtest/gtest.h>
#include <string_view>
#include <tuple>
#include "engine/cluster/member/member_testing.h"

namespace norn::cluster {
namespace {

using namespace testing;

class RecoveryRules : public ::testing::Test {
 protected:
  // 4 follows 1, and both are at offset 100.
  RecoveryRules() {
    room_.Form(3);
    for (const int node : {1, 4}) {
      Data(node).offset = 100;
      Data(node).keeps_files = true;
    }
    Data(4).link_up = true;
    room_.Run(3000);
  }

  DataFacts& Data(int node) { return room_.PlaceOf(node).data; }
  void StartAt(int node, StreamOffset offset, bool loading = false) {
    Data(node) = {.has_data = true,
                  .offset = offset,
                  .data_age = kUnknownDataAge,
                  .loading = loading,
                  .keeps_files = true};
    room_.StartAgain(node);
    room_.Tell(node, input::Step{.data = Data(node), .now = room_.now(), .wall = room_.wall()});
  }
  void SetNodeTimeout(Duration timeout) {
    for (int node = 1; node <= 6; ++node) {
      MemberOptions& options = room_.PlaceOf(node).options;
      options.topology.node_timeout = options.election.node_timeout = timeout;
      room_.Of(node).SetOptions(options, room_.now());
    }
  }
  void StopShard() {
    for (const int node : {1, 4}) room_.Stop(node);
  }
  bool Leads(int node, int64_t within_ms) {
    return room_.RunUntil(within_ms, [&] { return room_.CanWrite(node); });
  }
  std::string_view WaitOf(int node) { return room_.Of(node).recovery().WaitName(); }
  bool IsUnclean(int node) {
    return room_.Of(node).recovery().term().value_or(ShardRecovery::Term()).entry.unclean;
  }

  MemberRoom room_{6};
};

TEST_F(RecoveryRules, AnOrdinaryFailoverIsQuickAndClean) {
  room_.Stop(1);
  ASSERT_TRUE(Leads(4, 800));
  EXPECT_FALSE(IsUnclean(4));
}

TEST_F(RecoveryRules, AReplicaThatLacksWritesGivesItsPrimaryANodeTimeout) {
  Data(1).offset = 200;
  ++Data(1).replica_gaps;
  room_.Run(100);
  room_.Stop(1);
  EXPECT_FALSE(Leads(4, 900));
  EXPECT_TRUE(Leads(4, 1000));
}

// The fixture's replication link stays open until a test closes it.
class KilledPrimaryWithLog : public RecoveryRules {
 protected:
  KilledPrimaryWithLog() {
    SetNodeTimeout(Duration::Seconds(5));
    Data(1).keeps_log = true;
    room_.Run(10'000);
    room_.Stop(1);
  }
  void RunWithSilentLink(int64_t ms) {
    for (; ms > 0; ms -= 100) {
      room_.Run(100);
      Data(4).data_age = Data(4).data_age + Duration::Millis(100);
    }
  }
};

TEST_F(KilledPrimaryWithLog, IsReplacedAtOnceWhenItsStreamHasEnded) {
  Data(4).link_up = false;
  EXPECT_TRUE(Leads(4, 800));
}

TEST_F(KilledPrimaryWithLog, GetsANodeTimeoutFromAReplicaWhoseLinkStaysOpen) {
  RunWithSilentLink(4000);
  EXPECT_EQ(WaitOf(4), "silent-member");
  EXPECT_TRUE(Leads(4, 1500));
}

TEST_F(KilledPrimaryWithLog, IsReplacedAsSoonAsALaggingReplicaHasReadItsStream) {
  EXPECT_FALSE(Leads(4, 1000));
  Data(4).link_up = false;
  EXPECT_TRUE(Leads(4, 300));
}

TEST_F(KilledPrimaryWithLog, KeepsItsWritesIfItReturnsAfterASilentLinkWasReset) {
  RunWithSilentLink(1500);
  Data(4).link_up = false;
  StartAt(1, 200, /*loading=*/true);
  EXPECT_FALSE(Leads(4, 30'000));
  Data(1).loading = false;
  EXPECT_TRUE(Leads(1, 3000));
}

TEST_F(KilledPrimaryWithLog, IsNoLongerMarkedAsFailedOnceItIsBackWithMoreData) {
  RunWithSilentLink(1000);
  StartAt(1, 200);
  room_.Run(800);
  for (int node = 2; node <= 6; ++node)
    EXPECT_EQ(room_.Of(node).view().Find(room_.Of(1).view().self().id)->health, Health::kUp)
        << node;
}

TEST_F(RecoveryRules, ARestartedReplicaHasNotCaughtUpBeforeTheOffsetOfItsHandshake) {
  room_.Stop(4);
  StartAt(4, 100);
  Data(4).data_age = {};
  Data(4).synced_since = Data(4).link_up = true;
  Data(4).resume_target = 114;
  room_.Run(3000);
  room_.Stop(1);
  ASSERT_TRUE(Leads(4, 3000));
  EXPECT_TRUE(IsUnclean(4));
}

TEST_F(RecoveryRules, APrimaryWaitsForAReplicaThatLoadsAndThenYields) {
  StopShard();
  StartAt(4, 100, /*loading=*/true);
  StartAt(1, 50);
  EXPECT_FALSE(Leads(1, 30'000));
  EXPECT_EQ(WaitOf(1), "loading-member");
  Data(4).loading = false;
  ASSERT_TRUE(Leads(4, 3000));
  EXPECT_TRUE(IsUnclean(4));
}

TEST_F(RecoveryRules, ASuccessorWhoseSnapshotPredatesItsTermWaitsForItsPredecessor) {
  Data(4).files_are_current = false;
  room_.Stop(1);
  ASSERT_TRUE(Leads(4, 800));
  room_.Stop(4);
  StartAt(4, 50);
  Data(4).position = {.shard = Shard(1), .offset = 50};
  EXPECT_FALSE(Leads(4, 8000));
  EXPECT_EQ(WaitOf(4), "silent-member");
  EXPECT_TRUE(Leads(4, 4000));
}

TEST_F(RecoveryRules, ALoadWithoutProgressIsNotAwaited) {
  StopShard();
  StartAt(4, 100, /*loading=*/true);
  StartAt(1, 50);
  Data(4).disk_stalled_for = Duration::Seconds(10);
  EXPECT_TRUE(Leads(1, 5000));
}

TEST_F(RecoveryRules, AReplicaThatStayedUpReplacesAPrimaryThatLoads) {
  room_.Stop(1);
  StartAt(1, 100, /*loading=*/true);
  EXPECT_TRUE(Leads(4, 500));
}

TEST_F(RecoveryRules, AReplicaThatLacksWritesWaitsForAPrimaryThatLoads) {
  Data(1).offset = 200;
  room_.Run(500);
  room_.Stop(1);
  StartAt(1, 200, /*loading=*/true);
  EXPECT_FALSE(Leads(4, 30'000));
  Data(1).loading = false;
  EXPECT_TRUE(Leads(1, 3000));
}

class NodeThatDiesInItsLoad : public RecoveryRules {
 protected:
  // The node is started again at once, so that no connection to it is refused twice.
  bool LeadsDuringRestarts(int leader, int dying, StreamOffset offset) {
    for (int start = 0; start < 12; ++start) {
      if (Leads(leader, 600)) return true;
      room_.Stop(dying);
      StartAt(dying, offset, /*loading=*/true);
    }
    return false;
  }
};

TEST_F(NodeThatDiesInItsLoad, IsNotAwaitedAgainByItsPrimary) {
  StopShard();
  StartAt(4, 100, /*loading=*/true);
  StartAt(1, 50);
  EXPECT_FALSE(Leads(1, 5000));
  EXPECT_TRUE(LeadsDuringRestarts(1, 4, 100));
  EXPECT_TRUE(IsUnclean(1));
}

TEST_F(NodeThatDiesInItsLoad, IsReplacedByAReplicaThatLacksWrites) {
  Data(1).offset = 200;
  room_.Run(500);
  room_.Stop(1);
  StartAt(1, 200, /*loading=*/true);
  EXPECT_FALSE(Leads(4, 5000));
  EXPECT_TRUE(LeadsDuringRestarts(4, 1, 200));
}

TEST_F(NodeThatDiesInItsLoad, HasNotAgedItsReplicasDataWhileItLoaded) {
  Data(1).offset = 200;
  room_.Run(500);
  room_.Stop(1);
  StartAt(1, 200, /*loading=*/true);
  for (int second = 0; second < 60; ++second) {
    room_.Run(1000);
    Data(4).data_age = Data(4).data_age + Duration::Seconds(1);
  }
  room_.Stop(1);
  EXPECT_TRUE(Leads(4, 4000));
}

TEST_F(NodeThatDiesInItsLoad, IsStillAwaitedAsThePrimaryOfARestartedReplica) {
  StopShard();
  StartAt(1, 200, /*loading=*/true);
  StartAt(4, 100);
  for (int round = 0; round < 4; ++round) EXPECT_FALSE(LeadsDuringRestarts(4, 1, 200));
  room_.Run(500);
  EXPECT_EQ(WaitOf(4), "primary");
}

TEST_F(NodeThatDiesInItsLoad, LeadsWithItsLaterDataOnceALoadEnds) {
  StopShard();
  StartAt(4, 100, /*loading=*/true);
  room_.Run(500);
  room_.Stop(4);
  StartAt(4, 100);
  StartAt(1, 50);
  EXPECT_TRUE(Leads(4, 3000));
}

TEST_F(NodeThatDiesInItsLoad, IsAlsoOneThatDiesRightAfterEachLoad) {
  StopShard();
  StartAt(4, 100);
  StartAt(1, 50);
  // Each process dies when it has reported its data, and before it can win an election.
  for (int start = 0; start < 300 && !Leads(1, 100); ++start) {
    ASSERT_FALSE(room_.Of(4).view().self().is_primary()) << start;
    room_.Stop(4);
    StartAt(4, 100);
  }
  EXPECT_TRUE(room_.CanWrite(1));
}

// Neither 1 nor 4 has save points or an AOF. The long wait is 10 s.
class CacheShard : public RecoveryRules {
 protected:
  CacheShard() {
    for (const int node : {1, 4}) Data(node).keeps_files = false;
    room_.Run(1000);
  }
  void StartWith(int node, const DataFacts& data) {
    Data(node) = data;
    room_.StartAgain(node);
    room_.Tell(node, input::Step{.data = Data(node), .now = room_.now(), .wall = room_.wall()});
  }
  static DataFacts Empty() {
    return {.has_data = true, .data_age = kUnknownDataAge, .position = DataPosition()};
  }
  static DataFacts Leftover() {
    DataFacts data = Empty();
    data.position = {.shard = Shard(1), .offset = 40};
    data.keeps_files = data.files_are_leftover = true;
    return data;
  }
  // Makes the replica's nodes.conf one that 0.6.0 could have written.
  void ForgetMemberFiles() {
    NodesFile file = *ParseNodesFile(room_.PlaceOf(4).file, false);
    NornMemory memory = ParseNornMemory(file.norn).value_or(NornMemory());
    ASSERT_EQ(memory.member_files.size(), 1U);
    memory.member_files.clear();
    file.norn = NornMemoryText(memory);
    room_.PlaceOf(4).file = NodesFileText(file);
  }
  void SetValidityFactor(int64_t factor) {
    MemberOptions& options = room_.PlaceOf(4).options;
    options.election.validity_factor = factor;
    room_.Of(4).SetOptions(options, room_.now());
  }
};

TEST_F(CacheShard, ElectsAnEmptyReplicaAfterTheLongWait) {
  StopShard();
  StartWith(4, Empty());
  EXPECT_FALSE(Leads(4, 9000));
  EXPECT_EQ(WaitOf(4), "silent-member");
  ASSERT_TRUE(Leads(4, 3000));
  EXPECT_TRUE(IsUnclean(4));
}

TEST_F(CacheShard, AnEmptyReplicaLearnsOfAnOpenSlotFromItsTarget) {
  StopShard();
  room_.Of(2).slots().SetImporting(SlotId{7}, Node(1));
  StartWith(4, Empty());
  ASSERT_TRUE(Leads(4, 12'000));
  EXPECT_EQ(room_.Of(4).slots().migrating(), (OpenSlots::Others{{SlotId{7}, Node(2)}}));
}

TEST_F(CacheShard, AReplicaWithDataLearnsOfOpenSlotsOnlyFromItsPrimary) {
  room_.Of(2).slots().SetImporting(SlotId{7}, Node(1));
  room_.Run(2000);
  EXPECT_TRUE(room_.Of(4).slots().migrating().empty());
}

TEST_F(CacheShard, AnEmptyReplicaWaitsForEachOtherShardToAnswer) {
  StopShard();
  StartWith(4, Empty());
  room_.Run(5000);
  for (const int node : {2, 5}) room_.Of(node).slots().SetImporting(SlotId{7}, Node(1));
  for (const int node : {2, 5}) room_.PlaceOf(node).cut = true;
  room_.Run(15'000);
  EXPECT_FALSE(room_.Of(4).recovery().stands_empty());
  EXPECT_EQ(WaitOf(4), "silent-member");
  for (const int node : {2, 5}) room_.PlaceOf(node).cut = false;
  ASSERT_TRUE(Leads(4, 12'000));
  EXPECT_TRUE(room_.Of(4).slots().migrating().contains(SlotId{7}));
}

TEST_F(CacheShard, TakesAnUnknownPrimaryForOneWithFilesUnlessTheValidityFactorIsZero) {
  StopShard();
  ForgetMemberFiles();
  StartWith(4, Empty());
  EXPECT_FALSE(Leads(4, 30'000));
  SetValidityFactor(0);
  EXPECT_TRUE(Leads(4, 2000));
}

TEST_F(CacheShard, WaitsForAPrimaryThatIsKnownToHaveFiles) {
  Data(1).keeps_files = true;
  room_.Run(1000);
  StopShard();
  StartWith(4, Empty());
  SetValidityFactor(0);
  EXPECT_FALSE(Leads(4, 30'000));
}

TEST_F(CacheShard, WaitsForAPrimaryWhoseFilesOnlyTheVotersKnowOf) {
  room_.Stop(4);
  Data(1).keeps_files = true;
  room_.Run(1000);
  room_.Stop(1);
  StartWith(4, Empty());
  SetValidityFactor(0);
  EXPECT_FALSE(Leads(4, 30'000));
  EXPECT_TRUE(room_.Of(4).recovery().stands_empty());
}

TEST_F(CacheShard, WaitsForAPrimaryThatHasSavedASnapshotSinceTheReplicaStopped) {
  room_.Stop(4);
  Data(1).keeps_files = Data(1).files_are_leftover = true;
  room_.Run(1000);
  room_.Stop(1);
  StartWith(4, Empty());
  EXPECT_FALSE(Leads(4, 30'000));
}

TEST_F(CacheShard, ServesALeftoverSnapshotAfterTheLongWaitIfTheValidityFactorIsZero) {
  Data(1).keeps_files = true;
  room_.Run(1000);
  StopShard();
  StartWith(4, Leftover());
  EXPECT_FALSE(Leads(4, 30'000));
  EXPECT_EQ(WaitOf(4), "primary");
  SetValidityFactor(0);
  EXPECT_TRUE(Leads(4, 2000));
}

TEST_F(CacheShard, DoesNotElectAnEmptyReplicaThatKeepsFiles) {
  StopShard();
  DataFacts wiped = Empty();
  wiped.keeps_files = true;
  StartWith(4, wiped);
  EXPECT_FALSE(Leads(4, 30'000));
}

TEST_F(CacheShard, DoesNotWaitForADeadReplica) {
  StopShard();
  StartWith(1, Empty());
  EXPECT_TRUE(Leads(1, 4000));
}

TEST_F(CacheShard, KeepsItsEmptyPrimaryBesideALeftoverSnapshot) {
  StopShard();
  StartWith(4, Leftover());
  EXPECT_FALSE(Leads(4, 5000));
  StartWith(1, Empty());
  EXPECT_TRUE(Leads(1, 4000));
}

TEST_F(CacheShard, ElectsALeftoverSnapshotByForce) {
  StopShard();
  StartWith(4, Leftover());
  room_.Run(2000);
  room_.Of(4).Failover(ManualMode::kForce, room_.now());
  EXPECT_TRUE(Leads(4, 2000));
}

TEST_F(CacheShard, GivesWayToAReplicaThatStayedUp) {
  room_.Stop(1);
  StartWith(1, Empty());
  EXPECT_TRUE(Leads(4, 3000));
}

TEST_F(RecoveryRules, OnlyALogThatReachesTheLastReportEndsTheWaitForAPrimary) {
  StopShard();
  StartAt(4, 100);
  EXPECT_FALSE(Leads(4, 20'000));
  Data(4).keeps_log = true;
  Data(4).offset = 99;
  EXPECT_FALSE(Leads(4, 20'000));
  EXPECT_EQ(WaitOf(4), "primary");
  Data(4).offset = 100;
  EXPECT_TRUE(Leads(4, 2000));
}

TEST_F(RecoveryRules, OldDataStandsIfThePrimaryHasWrittenNothingSince) {
  Data(4).data_age = Duration::Seconds(1000);
  room_.Stop(1);
  ASSERT_TRUE(Leads(4, 3000));
  EXPECT_TRUE(IsUnclean(4));
}

TEST_F(RecoveryRules, OldDataThatLacksWritesStandsOnlyByTheValidityFactor) {
  Data(4).data_age = Duration::Seconds(1000);
  Data(1).offset = 200;
  room_.Run(500);
  room_.Stop(1);
  EXPECT_FALSE(Leads(4, 20'000));
  EXPECT_EQ(WaitOf(4), "data-too-old");
  MemberOptions options = room_.PlaceOf(4).options;
  options.election.validity_factor = INT32_MAX;
  room_.Of(4).SetOptions(options, room_.now());
  EXPECT_TRUE(Leads(4, 2000));
}

TEST_F(RecoveryRules, APrimaryWithAStalledDiskGivesWayOnlyToAHealthyMember) {
  Data(4).disk_stalled_for = Duration::Seconds(5);
  room_.Run(500);
  Data(1).disk_stalled_for = Duration::Seconds(5);
  EXPECT_FALSE(Leads(4, 10'000));
  EXPECT_TRUE(room_.CanWrite(1));
  Data(4).disk_stalled_for = {};
  EXPECT_TRUE(Leads(4, 3000));
}

TEST_F(RecoveryRules, APrimaryWithAStalledDiskCountsOnNoNodeThatCannotSave) {
  for (const std::vector<int>& unsaved : {std::vector{4}, std::vector{2, 3}}) {
    for (const int node : {2, 3, 4}) Data(node).cannot_save = std::ranges::count(unsaved, node) > 0;
    room_.Run(500);
    Data(1).disk_stalled_for = Duration::Seconds(5);
    EXPECT_FALSE(Leads(4, 10'000));
    EXPECT_TRUE(room_.CanWrite(1));
    Data(1).disk_stalled_for = {};
  }
}

TEST_F(RecoveryRules, AStalledDiskIsGivenOneNodeTimeout) {
  SetNodeTimeout(Duration::Seconds(5));
  Data(1).disk_stalled_for = Duration::Millis(4900);
  EXPECT_FALSE(Leads(4, 5000));
  Data(1).disk_stalled_for = Duration::Seconds(5);
  EXPECT_TRUE(Leads(4, 5000));
}

class ReplicaInItsFinalSave : public RecoveryRules {
 protected:
  ReplicaInItsFinalSave() {
    EnterPhase(StopPhase::kEnding);
    room_.Run(500);
  }
  void EnterPhase(StopPhase phase) {
    room_.Tell(4, input::Stop{.phase = phase, .until = Instant::Past(), .now = room_.now()});
  }
};

TEST_F(ReplicaInItsFinalSave, LeavesTheShardToThePrimaryThatReturns) {
  room_.Stop(1);
  EXPECT_FALSE(Leads(4, 20'000));
  EXPECT_EQ(WaitOf(4), "shutdown");
  StartAt(1, 100);
  EXPECT_TRUE(Leads(1, 3000));
}

TEST_F(ReplicaInItsFinalSave, IsAwaitedByAPrimaryThatReturnsWithLessData) {
  room_.Stop(1);
  StartAt(1, 50);
  EXPECT_FALSE(Leads(1, 3000));
  room_.Stop(4);
  EXPECT_FALSE(Leads(1, 3000));
  StartAt(4, 100);
  EXPECT_TRUE(Leads(4, 5000));
}

TEST_F(ReplicaInItsFinalSave, StandsOnceTheShutdownIsCalledOff) {
  room_.Stop(1);
  EXPECT_FALSE(Leads(4, 1000));
  EnterPhase(StopPhase::kNone);
  EXPECT_TRUE(Leads(4, 2000));
}

TEST_F(RecoveryRules, FilesWithoutAHistoryHaveThePositionThatTheyTell) {
  const NodesFile file = room_.Of(4).report().File();
  const auto position = [&file](const LoadedFiles& files) {
    const DataPosition at =
        ShardRecovery::PositionOf(ShardRecovery::HistoryOfFiles(files, file, 0), 70);
    return std::tuple(at.shard, at.term, at.offset);
  };
  EXPECT_EQ(position({.has_keys = true, .offset = 70, .term = 3}), std::tuple(Shard(1), 3U, 70));
  EXPECT_EQ(position({.has_keys = true, .offset = 70, .shard = Shard(2).str(), .term = 3}),
            std::tuple(Shard(2), 3U, 70));
  EXPECT_EQ(position({.has_keys = true, .offset = 70}),
            std::tuple(Shard(1), 0U, 0));  // another server's
  EXPECT_EQ(position({}), std::tuple(ClusterShardId(), 0U, 0));
}

}  // namespace

}  // namespace norn::cluster
