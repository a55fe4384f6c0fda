#include "engine/replication/throttle.h"

#include <gtest/gtest.h>
#include <algorithm>
#include <vector>

namespace norn {
namespace {

// A primary of 16 threads. Rates are in threads of that primary.
class Throttle : public ::testing::Test {
 protected:
  static constexpr double kBytesPerThread = 1e6;  // in a period
  struct Follower {
    double rate;
    bool is_eligible = true;
    bool waits_for_network = false;
    StreamOffset applied = 0;
  };

  void Play(int periods) {
    for (int i = 0; i < periods; ++i) {
      end_ += static_cast<StreamOffset>(Limit() * kBytesPerThread);
      now_ = now_ + ApplyLoad::kPeriod;
      for (size_t id = 0; id < replicas_.size(); ++id) {
        Follower& replica = replicas_[id];
        replica.applied = std::min(
            end_, replica.applied + static_cast<StreamOffset>(replica.rate * kBytesPerThread));
        Ack ack{.applied = replica.applied};
        if (replica.is_eligible)
          ack.report = replica.applied < end_ && !replica.waits_for_network ? ApplyReport::kLimited
                                                                            : ApplyReport::kKeepsUp;
        policy_.OnAck(ClientId{id + 1}, ack, end_, now_);
      }
    }
  }
  double Limit() const { return policy_.Limit(now_).value_or(16); }

  ThrottlePolicy policy_{16};
  std::vector<Follower> replicas_;
  StreamOffset end_ = 0;
  Instant now_;
};

TEST_F(Throttle, SettlesAtTheRateOfTheBestEligibleReplica) {
  replicas_ = {{.rate = 2}, {.rate = 4}, {.rate = 20, .is_eligible = false}};
  Play(200);
  for (int i = 0; i < 100; ++i) {
    Play(1);
    ASSERT_NEAR(Limit(), 4, 0.5);
    ASSERT_LT(end_ - replicas_[1].applied, 3 * 4 * kBytesPerThread);
  }
}

TEST_F(Throttle, NeverGoesBelowOneThread) {
  replicas_ = {{.rate = 0.1}};
  Play(100);
  EXPECT_EQ(Limit(), 1);
}

TEST_F(Throttle, IgnoresASlowReplicaBesideOneThatKeepsUp) {
  replicas_ = {{.rate = 1}, {.rate = 16}};
  Play(100);
  EXPECT_EQ(end_, 100 * 16 * kBytesPerThread);
}

TEST_F(Throttle, IgnoresDistantAndIneligibleReplicas) {
  replicas_ = {{.rate = 1, .waits_for_network = true}, {.rate = 2, .is_eligible = false}};
  Play(100);
  EXPECT_EQ(end_, 100 * 16 * kBytesPerThread);
}

TEST_F(Throttle, EndsWhenTheReplicaStallsOrLeaves) {
  replicas_ = {{.rate = 2}};
  Play(20);
  ASSERT_LT(Limit(), 2);
  replicas_[0].rate = 0;
  Play(6);
  EXPECT_EQ(Limit(), 16);
  replicas_[0].rate = 2;
  Play(20);
  ASSERT_LT(Limit(), 2);
  policy_.OnLeave(ClientId{1});
  EXPECT_EQ(Limit(), 16);
}

TEST_F(Throttle, TheLimitOfAMoveLapses) {
  policy_.LimitForMove(0.5, now_);
  EXPECT_EQ(Limit(), 0.5);
  Play(6);
  EXPECT_EQ(Limit(), 16);
}

TEST(ApplyLoadTest, ReportsWhileItIsLimitedAndOnceAfterwards) {
  Instant now;
  ApplyLoad load(now);
  const auto reports = [&](int waited_percent) {
    now = now + ApplyLoad::kPeriod;
    load.NoteWait(ApplyLoad::kPeriod * waited_percent / 100);
    return load.EndBatch(now);
  };
  EXPECT_FALSE(reports(50));
  EXPECT_TRUE(reports(10));
  EXPECT_TRUE(load.IsLimited(now));
  EXPECT_FALSE(load.IsLimited(now + Duration::Seconds(1)));
  EXPECT_TRUE(reports(50));
  EXPECT_FALSE(load.IsLimited(now));
  EXPECT_FALSE(reports(50));
  load.NoteApply(ApplyLoad::kPeriod, Duration::Millis(1));
  EXPECT_FALSE(reports(0)) << "a script held its tokens";
}

}  // namespace

}  // namespace norn
