// Which outages of a shard with an in-sync set are excused.

#include "scenarios/testbed/checkers/cluster/availability.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "scenarios/testbed/checkers/cluster/cluster_testing.h"

namespace norn::scenarios {
namespace {

class SyncOutage : public PosedCluster {
 protected:
  static constexpr NodeNumber kPrimary = 0, kReplica = 1;
  static constexpr Duration kLong = Duration::Seconds(7);  // shorter than the wait of old data

  SyncOutage() {
    Claim(kPrimary, {0}, 1);
    Follow(kReplica, kPrimary);
    View(kPrimary).has_lease = true;
    Agree({kPrimary, kReplica});
    observer_->BeginService();
    Pass(kLong);
  }

  void Agree(const std::vector<NodeNumber>& members) {
    cluster::SyncSet set{.version = View(kPrimary).set.version + 1};
    for (const NodeNumber node : members) {
      set.members.push_back({View(node).self().id, View(node).data_id});
    }
    for (NodeNumber node = 0; node < kNodes; ++node) View(node).set = set;
  }
  void RestartWithAnotherDataId(NodeNumber node, FilesKeep files) {
    Die(node, files);
    View(node).up = true;
    ++View(node).data_id;
  }
  bool IsAbleToServeClients() {
    Pass(PosedView::kNodeTimeout * 2);
    observer_->availability().LookForClients();
    return observer_->outages().able_since() != Instant::Never();
  }
  bool IsOverdueAfter(Duration time) {
    Pass(time);
    return Failures(CheckId::kBoundedOutage) > 0;
  }
};

TEST_F(SyncOutage, AMemberMustTakeOver) {
  Die(kPrimary);
  EXPECT_FALSE(IsOverdueAfter(kOutageMax));
  EXPECT_TRUE(IsOverdueAfter(Duration::Millis(200)));
}

TEST_F(SyncOutage, AnAnnouncedNoFailoverCountsOnlyWithACause) {
  Change(kReplica).told.no_failover = true;
  EXPECT_TRUE(observer_->seen().Declines(kReplica));  // it has not had any of the stream
  ++View(kReplica).offset;
  Pass(Duration::Millis(100));
  EXPECT_FALSE(observer_->seen().Declines(kReplica));
  Host(kReplica).SetOption("cluster-replica-no-failover", "yes");
  EXPECT_TRUE(observer_->seen().Declines(kReplica));
  Host(kReplica).SetOption("cluster-replica-no-failover", "no");
  Pass(PosedView::kNodeTimeout * 11);
  EXPECT_TRUE(observer_->seen().Declines(kReplica));  // its data is too old
}

TEST_F(SyncOutage, NodesThatHaveAllMovedNeedOneKnownAddress) {
  const std::string address = View(2).self().endpoint.ip;
  for (NodeNumber node = 0; node < kNodes; ++node) Change(node).endpoint.ip = "10.9.9.9";
  Die(kPrimary);
  EXPECT_FALSE(IsOverdueAfter(kLong));
  Change(2).endpoint.ip = address;
  EXPECT_TRUE(IsOverdueAfter(kLong));
}

TEST_F(SyncOutage, AMemberDoesNotWaitForLaterData) {
  View(2).terms[View(kPrimary).self().shard] = 9;
  Die(kPrimary);
  EXPECT_TRUE(IsOverdueAfter(kLong));
}

TEST_F(SyncOutage, AReplicaOutsideTheSetNeedNot) {
  Agree({kPrimary});
  Die(kPrimary);
  EXPECT_FALSE(IsOverdueAfter(kLong));
}

TEST_F(SyncOutage, ARemovalThatAMinorityStoredExcusesNothing) {
  View(2).set = {.version = 9, .members = {{View(kPrimary).self().id, 1}}};
  Die(kPrimary);
  EXPECT_TRUE(IsOverdueAfter(kLong));
}

TEST_F(SyncOutage, AShardWaitsWhenItsLastMemberLostWrites) {
  Agree({kPrimary});
  RestartWithAnotherDataId(kPrimary, FilesKeep::kSome);
  EXPECT_FALSE(IsOverdueAfter(kLong));
}

TEST_F(SyncOutage, ADataIdThatWasDroppedWithoutCauseExcusesNothing) {
  Agree({kPrimary});
  RestartWithAnotherDataId(kPrimary, FilesKeep::kAll);
  EXPECT_TRUE(IsOverdueAfter(kLong));
}

TEST_F(SyncOutage, AFullCopyEndsAMembership) {
  ++View(kReplica).data_id;
  Die(kPrimary);
  EXPECT_FALSE(IsOverdueAfter(kLong));
}

TEST_F(SyncOutage, APrimaryThatLostWritesMustGiveWayToAMember) {
  RestartWithAnotherDataId(kPrimary, FilesKeep::kSome);
  EXPECT_TRUE(IsOverdueAfter(kLong));
}

TEST_F(SyncOutage, ARestartedMemberMustLeadWithoutItsPrimary) {
  ASSERT_TRUE(IsAbleToServeClients());
  Die(kPrimary);
  RestartWithAnotherDataId(kReplica, FilesKeep::kAll);
  Change(kReplica).told.no_failover = true;
  EXPECT_TRUE(IsAbleToServeClients());
  Die(kReplica, FilesKeep::kAll);
  observer_->Begin(kReplica, cost::kFault | cost::kDataId);  // a power failure during its start
  View(kReplica).up = true;
  EXPECT_FALSE(IsAbleToServeClients());
}

TEST_F(SyncOutage, UncleanRecoveryAwaitsOnlyTheNodesOfTheSet) {
  for (const NodeNumber node : {kPrimary, kReplica})
    RestartWithAnotherDataId(node, FilesKeep::kSome);
  EXPECT_FALSE(IsAbleToServeClients());
  for (const NodeNumber node : {kPrimary, kReplica})
    Host(node).SetOption("sync-unclean-recovery", "yes");
  EXPECT_TRUE(IsAbleToServeClients());
  Die(kReplica);
  EXPECT_FALSE(IsAbleToServeClients());
  Agree({kPrimary});
  RestartWithAnotherDataId(kPrimary, FilesKeep::kSome);
  EXPECT_TRUE(IsAbleToServeClients());
}

TEST_F(SyncOutage, ANodeWhoseDiskHangsCountsAsDown) {
  ASSERT_TRUE(IsAbleToServeClients());
  Host(kPrimary).disk().SetHung(true);
  EXPECT_TRUE(IsAbleToServeClients());
  Host(kReplica).disk().SetHung(true);
  EXPECT_FALSE(IsAbleToServeClients());
}

TEST_F(SyncOutage, WritesMayBeRefusedOnlyWhileReplicasAreAway) {
  View(kPrimary).minimum = 1;
  View(kPrimary).refuses = true;
  Die(kReplica);
  EXPECT_FALSE(IsOverdueAfter(kLong));
  View(kReplica).up = true;
  EXPECT_TRUE(IsOverdueAfter(kLong));
}

TEST_F(SyncOutage, APrimaryThatIsHeardDuringItsStartRestartsTheWait) {
  Die(kPrimary, FilesKeep::kAll);
  Pass(kOutageMax);
  observer_->Hear(kPrimary, "Node configuration loaded, I'm " + View(kPrimary).self().id.str());
  observer_->Look();
  EXPECT_FALSE(IsOverdueAfter(kOutageMax));
  EXPECT_TRUE(IsOverdueAfter(Duration::Millis(200)));
}

}  // namespace
}  // namespace norn::scenarios
