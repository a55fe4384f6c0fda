#include "engine/exec/memory/request_memory.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <utility>
#include <vector>

#include "engine/command/fake_node.h"
#include "engine/command/one_executor_env.h"
#include "engine/config/budget_plan.h"

namespace norn {
namespace {

// Two executors of a full node with a limit of 256 MiB. The data takes 192 MiB and the program 16,
// so 32 MiB are free below high_bytes, and 40 below max_bytes.
class PermitsOfANode : public ::testing::Test {
 protected:
  static constexpr uint64_t kMegabyte = 1 << 20;

  class SeededEnv : public OneExecutorEnv, private env::Entropy {
   public:
    env::Entropy& entropy() override { return *this; }

   private:
    uint64_t Next() override { return 4; }
    void Post(size_t /*to*/, env::Task* task) override { task->run(task); }
  };

  PermitsOfANode() {
    second_.memory = first_.memory;
    HoldData(192 * kMegabyte);
    Configure(192 * kMegabyte);
  }

  void Configure(uint64_t maxmemory) {
    for (ExecutorState* state : {&first_, &second_}) {
      state->config.options.maxmemory = maxmemory;
      state->config.options.memory_limit = 256 * kMegabyte;
      state->config.options.maxmemory_request = 200 * kMegabyte;
      RefreshBudget(*state);
    }
  }
  void HoldData(uint64_t bytes) { first_.memory->Count(env_.executor(), data_, bytes); }
  uint64_t OpenBytes() { return first_.memory->permits().AtRest(); }

  SeededEnv env_;
  FakeNode node_;
  ExecutorState first_{env_, node_, 0, {}, nullptr, nullptr, {.hash_seed = 1, .shard_count = 1}};
  ExecutorState second_{env_, node_, 0, {}, nullptr, nullptr, {.hash_seed = 1, .shard_count = 1}};
  MemoryShare data_;
};

TEST_F(PermitsOfANode, ShareTheRoomBelowTheirCeiling) {
  MemoryPermit second(second_);
  {
    MemoryPermit first(first_);
    EXPECT_TRUE(first.Restate(10 * kMegabyte, Ceiling::kHigh));
    EXPECT_TRUE(first.Restate(20 * kMegabyte, Ceiling::kHigh)) << "it replaces the first amount";
    EXPECT_TRUE(second.Restate(12 * kMegabyte, Ceiling::kHigh));
    EXPECT_FALSE(second.Restate(13 * kMegabyte, Ceiling::kHigh));
    EXPECT_EQ(OpenBytes(), 32 * kMegabyte) << "a refusal changes nothing";
    EXPECT_TRUE(second.Restate(20 * kMegabyte, Ceiling::kMax));
    EXPECT_FALSE(second.Restate(UINT64_MAX, Ceiling::kMax));
  }
  EXPECT_TRUE(second.Restate(40 * kMegabyte, Ceiling::kMax));
  EXPECT_FALSE(second.Restate(41 * kMegabyte, Ceiling::kMax));
  second.Release();
  EXPECT_EQ(OpenBytes(), 0U);
}

TEST_F(PermitsOfANode, AreRefusedForOthersOnlyUntilThoseEnd) {
  MemoryPermit first(first_);
  ASSERT_TRUE(first.Restate(32 * kMegabyte, Ceiling::kHigh));
  RequestMemory second(second_);
  EXPECT_TRUE(second.Take(1000)) << "a small request always fits";
  EXPECT_FALSE(second.Take(4 * kMegabyte));
  EXPECT_EQ(second.error(), kNoRoomInProcess);
  EXPECT_TRUE(second.was_contended());
  EXPECT_FALSE(second.Take(50 * kMegabyte));
  EXPECT_FALSE(second.was_contended()) << "that much would not fit alone either";
  EXPECT_EQ(second_.stats.requests_rejected_memory, 1U);
  first.Release();
  EXPECT_TRUE(second.Take(4 * kMegabyte));
}

TEST_F(PermitsOfANode, KeepRoomToDoubleUnlessTheirHolderAsksForEachAllocation) {
  const auto megabytes_taken = [this](RequestMemory::Terms terms) {
    RequestMemory request(first_);
    request.terms() = terms;
    while (request.Take(kMegabyte)) {
    }
    return request.used() / kMegabyte;
  };
  EXPECT_THAT(megabytes_taken({}), ::testing::AllOf(::testing::Ge(15U), ::testing::Le(17U)));
  EXPECT_THAT(megabytes_taken({.is_exact = true}),
              ::testing::AllOf(::testing::Ge(27U), ::testing::Le(32U)));
  EXPECT_GT(megabytes_taken({.is_exact = true, .has_written = true}), 35U);
  EXPECT_EQ(OpenBytes(), 0U);
  EXPECT_EQ(first_.memory->requests().AtRest(), 0U);
  EXPECT_EQ(first_.memory->NodeBytes(env_.executor()), 192 * kMegabyte)
      << "no key must go for them";
}

TEST_F(PermitsOfANode, KeepToMaxmemoryRequestWithoutABudget) {
  first_.config.options.maxmemory = first_.config.options.memory_limit = 0;
  RefreshBudget(first_);
  RequestMemory request(first_);
  EXPECT_TRUE(request.Take(200 * kMegabyte));
  EXPECT_FALSE(request.Take(1));
  EXPECT_FALSE(request.Take(UINT64_MAX));
  EXPECT_THAT(request.error(), ::testing::HasSubstr("'maxmemory-request'"));
}

TEST_F(PermitsOfANode, ApplyWithoutMaxmemoryWhoseNodeIsTightOnlyNearItsLimit) {
  Configure(0);
  EXPECT_TRUE(first_.budget.tight);
  MemoryPermit permit(first_);
  EXPECT_FALSE(permit.Restate(41 * kMegabyte, Ceiling::kMax));
  EXPECT_TRUE(DataMayGrow(first_, 8 * kMegabyte));
  EXPECT_FALSE(DataMayGrow(first_, 9 * kMegabyte));
  HoldData(100 * kMegabyte);
  RefreshBudget(first_);
  EXPECT_FALSE(first_.budget.tight);
}

}  // namespace
}  // namespace norn
