#include "net/replication/coordinated_failover.h"

#include <gtest/gtest.h>

namespace norn::net {
namespace {

class CoordinatedFailoverTest : public ::testing::Test {
 protected:
  using Kind = CoordinatedFailover::Decision::Kind;
  static constexpr StreamOffset kEnd = 100;

  Replica& AddReplica(uint16_t port, StreamOffset acked) {
    ReplicaFacts facts;
    facts.peer_ip = "127.0.0.1";
    facts.listening_port = port;
    Replica& replica = replicas_.Add(ClientId{port}, facts, ReplicaState::kOnline, start_);
    replica.acked = acked;
    return replica;
  }

  const Instant start_ = Instant();
  const Instant late_ = start_ + Duration::Seconds(1);
  ReplicaTable replicas_;
  CoordinatedFailover failover_{replicas_};
};

TEST_F(CoordinatedFailoverTest, WaitsForAReplicaThatIsSyncedAndNotRebuilding) {
  AddReplica(7001, kEnd).rebuilding = true;
  Replica& lagging = AddReplica(7002, kEnd - 1);
  ASSERT_EQ(failover_.Begin({}, start_), "");
  EXPECT_EQ(failover_.Step(kEnd, late_).kind, Kind::kWait);
  lagging.acked = kEnd;
  EXPECT_EQ(failover_.Step(kEnd, late_).kind, Kind::kFollow);
  EXPECT_EQ(failover_.request().port, 7002);
  EXPECT_TRUE(failover_.in_progress());
}

TEST_F(CoordinatedFailoverTest, ChoosesAReadOnlyCopyOnlyIfThereIsNoOtherReplica) {
  AddReplica(7001, kEnd).promotable = false;
  AddReplica(7002, kEnd - 1);
  ASSERT_EQ(failover_.Begin({}, start_), "");
  EXPECT_EQ(failover_.Step(kEnd, late_).kind, Kind::kWait);
  replicas_.Remove(ClientId{7002}, late_);
  EXPECT_EQ(failover_.Step(kEnd, late_).kind, Kind::kFollow);
  EXPECT_EQ(failover_.request().port, 7001);
}

TEST_F(CoordinatedFailoverTest, AbortsWhenItsTargetLeaves) {
  AddReplica(7001, kEnd);
  AddReplica(7002, 0);
  ASSERT_EQ(failover_.Begin({.host = "127.0.0.1", .port = 7002}, start_), "");
  replicas_.Remove(ClientId{7002}, start_);
  EXPECT_EQ(failover_.Step(kEnd, start_).kind, Kind::kAbort);
}

TEST_F(CoordinatedFailoverTest, OnlyForceFollowsALaggingTargetAtTheTimeout) {
  AddReplica(7001, 0);
  FailoverRequest request{.host = "127.0.0.1", .port = 7001, .timeout_ms = 1000};
  ASSERT_EQ(failover_.Begin(request, start_), "");
  EXPECT_TRUE(failover_.HasExpired(late_));
  failover_.End();
  request.force = true;
  ASSERT_EQ(failover_.Begin(request, start_), "");
  EXPECT_EQ(failover_.Step(kEnd, start_).kind, Kind::kWait);
  EXPECT_EQ(failover_.Step(kEnd, late_).kind, Kind::kFollow);
}

TEST_F(CoordinatedFailoverTest, TheLongestTimeoutDoesNotExpire) {
  AddReplica(7001, 0);
  const FailoverRequest request{.host = "127.0.0.1", .port = 7001, .timeout_ms = INT64_MAX};
  ASSERT_EQ(failover_.Begin(request, start_), "");
  EXPECT_FALSE(failover_.HasExpired(late_));
}

}  // namespace

}  // namespace norn::net
