#include "engine/exec/run/copy_reader.h"

#include <gtest/gtest.h>
#include <array>
#include <memory>
#include <string>
#include <string_view>
#include <vector>
#include "absl/strings/str_split.h"
#include "engine/command/fake_node.h"
#include "engine/command/one_executor_env.h"
#include "engine/exec/dispatcher.h"

namespace norn {
namespace {

class CopyEnv : public OneExecutorEnv, private env::Entropy {
 public:
  env::Entropy& entropy() override { return *this; }

 private:
  uint64_t Next() override { return 4; }
  WallTime Wall() override { return WallTime{1'000'000'000'000 + (now - Instant()).micros()}; }
};

class CopyReads : public ::testing::Test, private ReplySink {
 protected:
  CopyReads() {
    session_.LogIn(nullptr);
    Run("SET k 10");
  }

  static std::unique_ptr<Keyspace> MakeKeyspace(uint32_t partition) {
    return std::make_unique<Keyspace>(
        KeyspaceOptions{.hash_seed = 1, .shard_index = partition, .shard_count = 2});
  }

  std::string Run(const std::string& line) {
    const std::vector<std::string> args = absl::StrSplit(line, ' ');
    const std::vector<std::string_view> views(args.begin(), args.end());
    const RawCommand command{views.data(), static_cast<uint32_t>(views.size()), 1};
    ByteBuffer out;
    ReplyWriter reply(out, session_.resp);
    dispatcher_.Run({&command, 1}, session_, reply, *this);
    return std::string(out.view());
  }
  // Reads the key often, and returns whether a copy has answered.
  bool ReadsCopy() {
    const uint64_t before = state_.stats.hot_copy_hits;
    for (int i = 0; i < 20; ++i) Run("GET k");
    return state_.stats.hot_copy_hits > before;
  }
  bool ReadsCopyUnderContention() {
    for (const uint32_t partition : {0, 1}) state_.copies->NoteContended(partition, env_.now);
    return ReadsCopy();
  }
  void SetPolicy(const AccessPolicy& policy) {
    LockSet locks(env_.executor(), partitions_.data());
    locks.Collect({0, 1});
    for (Keyspace* const keyspace : keyspaces_) keyspace->set_access_policy(policy);
  }
  uint32_t Access() {
    const Key key = kMap.MakeKey("k");
    return state_.view().DbFor(key, DbIndex{0}).FindAny(key)->access();
  }
  bool Drain() override { return true; }

  static constexpr KeyMap kMap{.hash_seed = 1, .shard_count = 2};
  CopyEnv env_;
  FakeNode node_;
  Partition first_{ShardId{0}, MakeKeyspace(0)};
  Partition second_{ShardId{1}, MakeKeyspace(1)};
  std::array<Partition*, 2> partitions_ = {&first_, &second_};
  std::array<Keyspace*, 2> keyspaces_ = {&first_.keyspace(), &second_.keyspace()};
  ExecutorState state_{env_, node_, 0, {}, partitions_.data(), keyspaces_.data(), kMap};
  Dispatcher dispatcher_{state_};
  Session session_;
};

TEST_F(CopyReads, AreMadeOnlyWhileAPartitionIsContended) {
  EXPECT_FALSE(ReadsCopy());
  EXPECT_TRUE(ReadsCopyUnderContention());
  env_.now = env_.now + Duration::Seconds(1);
  EXPECT_FALSE(ReadsCopy());
}

TEST_F(CopyReads, NeedNoLock) {
  ASSERT_TRUE(ReadsCopyUnderContention());
  for (Partition* const partition : partitions_)
    ASSERT_TRUE(partition->lock().TryTake(env_.executor()));
  EXPECT_EQ(Run("GET k"), "$2\r\n10\r\n");
  EXPECT_EQ(Run("MGET k k"), "*2\r\n$2\r\n10\r\n$2\r\n10\r\n");
}

TEST_F(CopyReads, ShowEveryKindOfWrite) {
  for (const char* const write :
       {"SET k 11", "INCR k", "INCRBYFLOAT k 0.5", "APPEND k x", "SETRANGE k 0 9", "SETBIT k 6 1",
        "BITFIELD k SET u8 0 65", "BITOP NOT k k", "MSET a 1 k 2", "GETDEL k", "UNLINK a k",
        "RENAME k b", "COPY b2 k REPLACE", "MOVE k 1", "PEXPIRE k -1", "SUNIONSTORE k none"}) {
    Run("MSET k 10 b2 12");
    ASSERT_TRUE(ReadsCopyUnderContention()) << write;
    Run(write);
    const std::string read = Run("GET k");
    EXPECT_NE(read, "$2\r\n10\r\n") << write;
    EXPECT_EQ(read, Run("GETEX k")) << write;
  }
}

TEST_F(CopyReads, EndWithTheTtlAndKeepToTheirDatabase) {
  ASSERT_TRUE(ReadsCopyUnderContention());
  session_.db = DbIndex{1};
  EXPECT_EQ(Run("GET k"), "$-1\r\n");
  session_.db = DbIndex{0};
  ASSERT_TRUE(ReadsCopy());
  Run("PEXPIRE k 5");
  env_.now = env_.now + Duration::Millis(4);
  EXPECT_TRUE(ReadsCopy());
  env_.now = env_.now + Duration::Millis(1);
  EXPECT_EQ(Run("GET k"), "$-1\r\n");
}

TEST_F(CopyReads, LeaveTheAccessBitsOfOrdinaryReads) {
  for (const AccessPolicy policy : {AccessPolicy{}, AccessPolicy{.adaptive = true}}) {
    SetPolicy(policy);
    Prng unused(1);
    for (int i = 0; i < 200; ++i) {
      env_.now = env_.now + Duration::Millis(7);
      const uint32_t expected =
          TouchedAccess(Access(), env_.clock().Wall().unix_ms(), policy, unused);
      ASSERT_TRUE(ReadsCopyUnderContention());
      ASSERT_EQ(Access(), expected);
    }
  }
}

TEST_F(CopyReads, WaitUntilTheLfuCounterIsFull) {
  SetPolicy({.lfu = true, .lfu_log_factor = 0});
  Run("DEL k");
  Run("SET k 10");
  for (int i = 0; i < 12; ++i) EXPECT_FALSE(ReadsCopyUnderContention());
  EXPECT_TRUE(ReadsCopy());
  EXPECT_EQ(Access() & 0xff, 255U);
}

TEST_F(CopyReads, TakeASmallPartOfMaxmemory) {
  state_.config.options.maxmemory = 1 << 20;
  Run("SET k " + std::string(5000, 'v'));
  EXPECT_FALSE(ReadsCopyUnderContention());
  Run("SET k " + std::string(3000, 'v'));
  EXPECT_TRUE(ReadsCopy());
  EXPECT_GT(state_.copies->used_bytes(), 3000U);
}

}  // namespace

}  // namespace norn
