#include "scenarios/testbed/checkers/cluster/cache_shard.h"

#include <gtest/gtest.h>

#include <string>

#include "scenarios/testbed/checkers/cluster/cluster_testing.h"

namespace norn::scenarios {
namespace {

// The replica is empty, and no node keeps files.
class EmptyReplica : public PosedCluster {
 protected:
  static constexpr NodeNumber kPrimary = 0, kReplica = 1;

  EmptyReplica() {
    Claim(kPrimary, {0}, 1);
    Follow(kReplica, kPrimary);
    Change(kReplica).history.has_data = false;
  }
  bool MustLead(NodeNumber node) {
    return MustLeadEmpty(observer_->seen(), observer_->disruptions(), node);
  }
};

TEST_F(EmptyReplica, LeadsOnlyIfNoMemberThatIsUpHasData) {
  EXPECT_FALSE(MustLead(kReplica));
  Die(kPrimary);
  EXPECT_TRUE(MustLead(kReplica));
  Follow(2, kPrimary);
  EXPECT_FALSE(MustLead(kReplica));
}

TEST_F(EmptyReplica, WaitsForAPrimaryThatKeepsFilesWithAnyValidityFactor) {
  Host(kPrimary).SetOption("save", "3600 1");
  Die(kPrimary);
  EXPECT_FALSE(MustLead(kReplica));
  Host(kReplica).SetOption("cluster-replica-validity-factor", "0");
  EXPECT_FALSE(MustLead(kReplica));
}

TEST_F(EmptyReplica, NeedNotLeadWithSynchronousReplication) {
  Die(kPrimary);
  Host(kPrimary).SetOption("target-sync-replicas", "1");
  EXPECT_FALSE(MustLead(kReplica));
  Host(kPrimary).SetOption("target-sync-replicas", "0");
  EXPECT_TRUE(MustLead(kReplica));
}

TEST_F(EmptyReplica, AnEmptyPrimaryLeadsWhateverFilesItsSilentReplicaKeeps) {
  Host(kReplica).SetOption("appendonly", "yes");
  Die(kReplica);
  Change(kPrimary).history.has_data = false;
  EXPECT_TRUE(MustLead(kPrimary));
}

}  // namespace
}  // namespace norn::scenarios
