// Which partitions a command needs: exactly those that its handler may touch, or a partition is read while its owner writes.

#include "engine/exec/admit/routing.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "engine/base/words.h"
#include "engine/command/table.h"

namespace norn {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;
using ::testing::SizeIs;

constexpr uint64_t kHashSeed = 42;
constexpr uint32_t kPartitions = 4;

class Routing : public ::testing::Test {
 protected:
  // The command of a line; its words live as long as the test.
  CommandRef Parse(std::string_view line) {
    storage_.clear();
    EXPECT_TRUE(SplitWords(line, &storage_));
    words_.assign(storage_.begin(), storage_.end());
    CommandRef command;
    command.spec = ResolveCommand(words_).spec;
    command.words = words_.data();
    command.word_count = static_cast<uint32_t>(words_.size());
    return command;
  }
  static KeyspaceView View(uint32_t partitions = kPartitions) {
    return {nullptr, KeyMap{.hash_seed = kHashSeed, .shard_count = partitions}};
  }
  static KeyspaceView SlotView() {
    return {nullptr, KeyMap{.hash_seed = kHashSeed, .shard_count = kPartitions, .slots = true}};
  }
  static uint32_t HomeOf(std::string_view key) { return View().ShardOf(View().MakeKey(key)); }
  static std::vector<uint32_t> HomesOf(std::vector<std::string> keys) {
    std::vector<uint32_t> homes;
    for (const std::string& key : keys) homes.push_back(HomeOf(key));
    std::sort(homes.begin(), homes.end());
    homes.erase(std::unique(homes.begin(), homes.end()), homes.end());
    return homes;
  }

 private:
  std::vector<std::string> storage_;
  std::vector<std::string_view> words_;
};

TEST_F(Routing, AMalformedCommandWithoutKeysStillHasAPartition) {
  EXPECT_THAT(PartitionsOf(Parse("XREAD COUNT 1 x"), View()), SizeIs(1));
}

TEST_F(Routing, KeysNameTheirPartitions) {
  EXPECT_THAT(PartitionsOf(Parse("GET a"), View()), ElementsAre(HomeOf("a")));
  EXPECT_EQ(PartitionsOf(Parse("MSET a 1 b 2 c 3 d 4"), View()), HomesOf({"a", "b", "c", "d"}));
  EXPECT_EQ(OwnPartitionsOf(Parse("RENAME a b"), View()), HomesOf({"a", "b"}));
  EXPECT_EQ(PartitionsOf(Parse("RENAME a b"), View()), EveryPartition(View().shard_count()));
}

TEST_F(Routing, WatchNeedsThePartitionsOfWhatItWatches) {
  EXPECT_THAT(PartitionsOf(Parse("WATCH a"), View()), ElementsAre(HomeOf("a")));
  EXPECT_EQ(PartitionsOf(Parse("WATCH a b c d"), View()), HomesOf({"a", "b", "c", "d"}));
}

TEST_F(Routing, CommandsWithoutKeysNeedNoneOrAll) {
  EXPECT_THAT(PartitionsOf(Parse("PING"), View()), IsEmpty());
  EXPECT_THAT(PartitionsOf(Parse("MULTI"), View()), IsEmpty());
  EXPECT_THAT(PartitionsOf(Parse("UNWATCH"), View()), IsEmpty());
  EXPECT_THAT(PartitionsOf(Parse("FLUSHALL"), View()), SizeIs(kPartitions));
  EXPECT_THAT(PartitionsOf(Parse("DBSIZE"), View()), SizeIs(kPartitions));
}

TEST_F(Routing, PatternsOfSortReachEveryPartition) {
  EXPECT_THAT(PartitionsOf(Parse("SORT a"), View()), ElementsAre(HomeOf("a")));
  EXPECT_EQ(PartitionsOf(Parse("SORT a STORE b"), View()), HomesOf({"a", "b"}));
  EXPECT_THAT(PartitionsOf(Parse("SORT a BY w*"), View()), SizeIs(kPartitions));
  EXPECT_THAT(PartitionsOf(Parse("SORT_RO a GET h*->f"), View()), SizeIs(kPartitions));
  EXPECT_THAT(PartitionsOf(Parse("SORT a GET #"), View()), ElementsAre(HomeOf("a")));
  // In cluster mode what they reach is in the slot of the key.
  EXPECT_THAT(PartitionsOf(Parse("SORT {foo}a BY {foo}w*"), SlotView()), ElementsAre(12182 % 4));
}

TEST_F(Routing, OnePartitionIsFoundWhereOneHoldsEveryKey) {
  CommandRef get = Parse("GET a");
  EXPECT_TRUE(RouteToOnePartition(get, View()));
  EXPECT_EQ(get.partition, HomeOf("a"));

  std::string other = "b";
  while (HomeOf(other) == HomeOf("a")) other += "b";
  CommandRef across = Parse("MGET a " + other);
  EXPECT_FALSE(RouteToOnePartition(across, View()));
  CommandRef alone = Parse("MGET a " + other);
  EXPECT_TRUE(RouteToOnePartition(alone, View(1)));

  // WATCH is no part of a wave: the dispatcher itself collects its locks.
  CommandRef watch = Parse("WATCH a");
  EXPECT_FALSE(RouteToOnePartition(watch, View()));
}

TEST_F(Routing, InClusterModeTheSlotDecides) {
  // Slots 12182, 5061, 866.
  for (const auto& [key, slot] : {std::pair("foo", 12182), {"bar", 5061}, {"hello", 866}}) {
    CommandRef get = Parse(std::string("GET ") + key);
    EXPECT_TRUE(RouteToOnePartition(get, SlotView()));
    EXPECT_EQ(get.first_key_slot.value, slot);
    EXPECT_EQ(get.partition, slot % kPartitions);
    EXPECT_EQ(get.FirstKey().hash, HashBytes(key, kHashSeed));
  }
  EXPECT_THAT(PartitionsOf(Parse("MGET foo bar"), SlotView()), ElementsAre(5061 % 4, 12182 % 4));
  // One slot, one partition, whatever the keys' hashes are.
  CommandRef tagged = Parse("MGET {tag}a {tag}b {tag}c {tag}d {tag}e {tag}f");
  EXPECT_TRUE(RouteToOnePartition(tagged, SlotView()));
  EXPECT_EQ(tagged.partition, KeySlot("tag").value % kPartitions);
}

TEST_F(Routing, AScanBeginsInThePartitionOfItsPlaceAndMayNeedThoseBehind) {
  const std::string slot_5062 = std::to_string(5062 + kSlotCount * 77);
  EXPECT_THAT(PartitionsOf(Parse("SCAN 1"), View()), ElementsAre(1, 2, 3));
  EXPECT_THAT(PartitionsOf(Parse("SCAN 3"), SlotView()), ElementsAre(3));
  EXPECT_THAT(PartitionsOf(Parse("SCAN 18446744073709551615"), View()), SizeIs(4));  // no cursor
  EXPECT_THAT(PartitionsOf(Parse("SCAN " + slot_5062), SlotView()), ElementsAre(2, 3));
}

}  // namespace
}  // namespace norn
