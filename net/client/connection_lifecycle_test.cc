#include "net/client/connection_lifecycle.h"

#include <gtest/gtest.h>

namespace norn::net {
namespace {

class ConnectionLifecycleTest : public testing::Test {
 protected:
  using Phase = ConnectionLifecycle::Phase;
  using Reason = ConnectionLifecycle::NoFiberReason;
  using Waker = ConnectionLifecycle::Waker;

  ConnectionLifecycle lifecycle_;
};

TEST_F(ConnectionLifecycleTest, AnIdleClientGetsAFiberWhenItSends) {
  lifecycle_.BeginInputWait();
  lifecycle_.WatchSocket();
  lifecycle_.EndInputWait();
  lifecycle_.GiveUpFiber(Reason::kIdle);
  EXPECT_TRUE(lifecycle_.LacksFiberBecause(Reason::kIdle));
  EXPECT_EQ(lifecycle_.waker(), Waker::kSocket);
  lifecycle_.ClearWaker(Waker::kSocket);
  lifecycle_.TakeFiber();
  EXPECT_TRUE(lifecycle_.Is(Phase::kRunning));
  EXPECT_FALSE(lifecycle_.LacksFiberBecause(Reason::kIdle));
}

TEST_F(ConnectionLifecycleTest, OnlyADeferredRequestMayLeaveItsSocketUnwatched) {
  EXPECT_DEATH(lifecycle_.GiveUpFiber(Reason::kIdle), "kDeferred");
  EXPECT_DEATH(lifecycle_.GiveUpFiber(Reason::kSuspended), "kDeferred");
  lifecycle_.GiveUpFiber(Reason::kDeferred);
  EXPECT_EQ(lifecycle_.waker(), Waker::kGate);
}

TEST_F(ConnectionLifecycleTest, AMovedConnectionIsIdleWhateverItWaitedForBefore) {
  lifecycle_.GiveUpFiber(Reason::kDeferred);
  lifecycle_.ClearWaker(Waker::kGate);
  lifecycle_.TakeFiber();
  lifecycle_.BeginMove();
  lifecycle_.EndMove();
  EXPECT_TRUE(lifecycle_.LacksFiberBecause(Reason::kIdle));
}

TEST_F(ConnectionLifecycleTest, OnlyTheMoverWakesADepartingClient) {
  lifecycle_.GiveUpFiber(Reason::kDeparting);
  EXPECT_EQ(lifecycle_.waker(), Waker::kMover);
  lifecycle_.ClearWaker(Waker::kMover);
  lifecycle_.TakeFiber();
  lifecycle_.WatchSocket();
  EXPECT_DEATH(lifecycle_.GiveUpFiber(Reason::kDeparting), "waker_ == from");
}

TEST_F(ConnectionLifecycleTest, WaitsDoNotNest) {
  lifecycle_.ParkCommand();
  EXPECT_DEATH(lifecycle_.ParkCommand(), "phase_ == from");
}

TEST_F(ConnectionLifecycleTest, AConnectionCannotMoveWhileItsStreamHasItsTask) {
  lifecycle_.WatchSocket();
  EXPECT_DEATH(lifecycle_.BeginMove(), "kNone");
}

}  // namespace
}  // namespace norn::net
