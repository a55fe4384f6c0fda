#include "net/endpoint/outages.h"

#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <utility>

namespace norn::net::endpoint {
namespace {

class OutagesTest : public ::testing::Test {
 protected:
  using Health = cluster::Health;

  static NodeId Id(char digit) { return NodeId::Parse(std::string(40, digit)).value(); }
  static Instant At(int64_t seconds) { return Instant{} + Duration::Seconds(seconds); }

  void SetHealth(Health owner, Health replica) {
    auto map = std::make_unique<ClusterMap>(
        Id('3'),
        std::vector<MapNode>{{.id = owner_, .slots = {{SlotId{0}, SlotId{9}}}, .health = owner},
                             {.id = Id('2'), .primary = owner_, .health = replica},
                             {.id = Id('3')}});
    outages_.OnMap(*map_, *map);
    map_ = std::move(map);
  }
  void MissAt(int64_t seconds) { outages_.OnUnreachable(*map_->Find(owner_), At(seconds)); }
  Instant Until() const { return outages_.WaitUntil(*map_, owner_, timeout_); }

  const NodeId owner_ = Id('1');
  const Duration timeout_ = Duration::Seconds(35);
  std::unique_ptr<ClusterMap> map_ = std::make_unique<ClusterMap>();
  Outages outages_;
};

TEST_F(OutagesTest, TheTimeoutRunsOnceAndAgainAfterAReturn) {
  SetHealth(Health::kFailed, Health::kUp);
  MissAt(10);
  MissAt(100);
  EXPECT_EQ(Until(), At(45));
  SetHealth(Health::kUp, Health::kUp);
  EXPECT_EQ(Until(), Instant::Never());
  MissAt(200);
  EXPECT_EQ(Until(), At(235));
  outages_.OnReached(owner_);
  EXPECT_EQ(Until(), Instant::Never());
}

TEST_F(OutagesTest, ACrashWithoutASuccessorIsNotWaitedFor) {
  SetHealth(Health::kSuspected, Health::kFailed);
  MissAt(10);
  EXPECT_EQ(Until(), At(45));
  SetHealth(Health::kFailed, Health::kFailed);
  MissAt(12);
  EXPECT_EQ(Until(), At(13));
  outages_.OnPlannedStop(owner_, At(12));
  EXPECT_EQ(Until(), At(45));
}

TEST_F(OutagesTest, SilenceAloneStartsNoTimeout) {
  SetHealth(Health::kUp, Health::kUp);
  outages_.OnSilent(owner_, At(1));
  EXPECT_EQ(Until(), Instant::Never());
  MissAt(40);
  EXPECT_EQ(Until(), At(75));
  EXPECT_EQ(outages_.SilentSince(owner_), At(1));
}

TEST_F(OutagesTest, RefusedWritesAreTimedApartFromReads) {
  const auto refuse = [&](int64_t seconds) {
    return outages_.OnRefused(owner_, /*write=*/true, At(seconds), timeout_);
  };
  refuse(1);
  outages_.OnServed(owner_, /*write=*/false);
  EXPECT_EQ(refuse(30), At(1));
  EXPECT_EQ(refuse(60), At(1));
  EXPECT_EQ(refuse(100), At(100));
  outages_.OnServed(owner_, /*write=*/true);
  EXPECT_EQ(refuse(101), At(101));
}

}  // namespace
}  // namespace norn::net::endpoint
