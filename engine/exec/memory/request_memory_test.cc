#include "engine/exec/memory/request_memory.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "engine/command/fake_node.h"
#include "engine/command/one_executor_env.h"

namespace norn {
namespace {

class RequestsOfANode : public ::testing::Test {
 protected:
  static constexpr uint64_t kMegabyte = 1 << 20;

  class SeededEnv : public OneExecutorEnv, private env::Entropy {
   public:
    env::Entropy& entropy() override { return *this; }

   private:
    uint64_t Next() override { return 4; }
  };

  RequestsOfANode() {
    state_.config.options.maxmemory = 100 * kMegabyte;
    state_.config.options.maxmemory_request = 200 * kMegabyte;
  }

  // Returns the node's sum.
  uint64_t HoldData(uint64_t bytes) { return state_.memory->Count(env_.executor(), data_, bytes); }
  uint64_t Reserved() { return state_.memory->requests().Load(env_.executor()); }

  SeededEnv env_;
  FakeNode node_;
  ExecutorState state_{env_, node_, 0, {}, nullptr, nullptr, {.hash_seed = 1, .shard_count = 1}};
  MemoryShare data_;
};

TEST_F(RequestsOfANode, ShareTheAllowanceOfAFullCache) {
  HoldData(100 * kMegabyte);
  RequestMemory second(state_);
  {
    RequestMemory first(state_);
    EXPECT_TRUE(first.Take(RequestAllowance(100 * kMegabyte)));
    EXPECT_EQ(HoldData(100 * kMegabyte), 100 * kMegabyte) << "nothing has to be evicted for it";
    EXPECT_TRUE(second.Take(1000)) << "a small one always fits";
    EXPECT_FALSE(second.Take(kMegabyte));
    EXPECT_THAT(second.error(), ::testing::HasSubstr("'maxmemory' leaves"));
  }
  EXPECT_EQ(Reserved(), 0u);
  EXPECT_TRUE(second.Take(kMegabyte));
  EXPECT_EQ(state_.stats.requests_rejected_memory, 1u);
}

TEST_F(RequestsOfANode, TakeTheRoomThatTheDataLeavesAndGiveItBack) {
  HoldData(40 * kMegabyte);
  {
    RequestMemory request(state_);
    while (request.Take(kMegabyte)) EXPECT_LE(HoldData(40 * kMegabyte), 100 * kMegabyte);
    EXPECT_EQ(request.used(), 58 * kMegabyte + RequestAllowance(100 * kMegabyte));
    EXPECT_EQ(Reserved(), request.used());
  }
  EXPECT_EQ(HoldData(40 * kMegabyte), 40 * kMegabyte);
  EXPECT_EQ(state_.memory->allowance_used().Load(env_.executor()), 0u);
}

TEST_F(RequestsOfANode, OneThatInsistsFailsOnlyForItsOwnSize) {
  HoldData(100 * kMegabyte);
  RequestMemory request(state_);
  request.Insist();
  EXPECT_TRUE(request.Take(100 * kMegabyte));
  EXPECT_EQ(HoldData(100 * kMegabyte), 100 * kMegabyte);
  EXPECT_FALSE(request.Take(1));
}

TEST_F(RequestsOfANode, KeepToTheirOwnLimitWithoutMaxmemory) {
  state_.config.options.maxmemory = 0;
  RequestMemory request(state_);
  EXPECT_TRUE(request.Take(200 * kMegabyte));
  EXPECT_FALSE(request.Take(1));
  EXPECT_FALSE(request.Take(UINT64_MAX));
  EXPECT_THAT(request.error(), ::testing::HasSubstr("'maxmemory-request'"));
}

}  // namespace
}  // namespace norn
