// Counts the cache lines of a partition that a command writes: these are the lines that threads take from each other.

#include <gtest/gtest.h>

#include <cstring>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "engine/command/one_executor_env.h"
#include "engine/exec/partition/partition.h"

namespace norn {
namespace {

class WrittenLines : public ::testing::Test {
 protected:
  WrittenLines() { db_.SetString(key_, "old value", {}, {}); }

  // Returns how many lines of the partition, its keyspace and its database differ while `command` still has the lock.
  template <typename Command>
  size_t LinesWrittenBy(Command command) {
    const std::vector<std::string_view> parts = {BytesOf(partition_),
                                                 BytesOf(partition_.keyspace()), BytesOf(db_)};
    const std::vector<std::string> before(parts.begin(), parts.end());
    EXPECT_TRUE(partition_.lock().TryTake(env_.executor()));
    command();
    static_assert(alignof(Partition) % 64 == 0);
    std::set<std::pair<size_t, size_t>> lines;
    for (size_t part = 0; part < parts.size(); ++part) {
      for (size_t at = 0; at < parts[part].size(); ++at) {
        if (parts[part][at] != before[part][at]) lines.insert({part, at / 64});
      }
    }
    partition_.lock().Release(env_.executor());
    return lines.size();
  }

  template <typename T>
  static std::string_view BytesOf(const T& object) {
    return {reinterpret_cast<const char*>(&object), sizeof(T)};
  }

  OneExecutorEnv env_;
  Partition partition_{ShardId{0}, std::make_unique<Keyspace>(KeyspaceOptions{})};
  Db& db_ = partition_.keyspace().db(DbIndex{0});
  const Key key_ = partition_.keyspace().MakeKey("key");
};

TEST_F(WrittenLines, AReadWritesOne) {
  EXPECT_EQ(LinesWrittenBy([&] { db_.Find(key_, {}); }), 1U);
  EXPECT_EQ(LinesWrittenBy([&] { db_.Find(partition_.keyspace().MakeKey("missing"), {}); }), 1U);
}

TEST_F(WrittenLines, AnOverwriteWritesOneBesideItsEntry) {
  EXPECT_EQ(LinesWrittenBy([&] { db_.SetString(key_, "new value", {}, {}); }), 1U);
}

// Counted as if the database began with a line. Where the allocator puts it elsewhere, counters may lie across two.
TEST_F(WrittenLines, ANewKeyWritesTheCountersOfItsDatabaseToo) {
  const auto add = [&](const std::string& name) {
    db_.SetString(partition_.keyspace().MakeKey(name), "new value", {}, {});
  };
  EXPECT_LE(LinesWrittenBy([&] { add("new"); }), 5U) << "one for the mixed slabs";
  for (int i = 0; i < 2000; ++i) add(std::to_string(i));
  EXPECT_LE(LinesWrittenBy([&] { add("last"); }), 4U);
}

}  // namespace
}  // namespace norn
