// Who is to be told of a change, and that nobody is forgotten.

#include "engine/keyspace/tracking.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace norn {
namespace {

using ::testing::ElementsAre;

class TrackingTableTest : public ::testing::Test {
 protected:
  void Read(uint64_t client, std::string_view key, size_t keys_max = 0) {
    table.Remember(key, {ClientId{client}, 0}, keys_max);
  }
  // "key:1,2" for each change, "*" for all keys.
  std::vector<std::string> Changes() {
    std::vector<std::string> texts;
    for (const TrackingTable::Change& change : table.Take()) {
      std::string text = change.everything ? "*" : change.key + ":";
      for (const TrackingTable::Reader& reader : change.readers) {
        if (text.back() != ':') text += ',';
        text += std::to_string(reader.client.value);
      }
      texts.push_back(text);
    }
    return texts;
  }

  TrackingTable table{7};
};

TEST_F(TrackingTableTest, EachReaderHearsOnceOfTheFirstChange) {
  Read(1, "a");
  Read(2, "a");
  Read(1, "a");
  Read(1, "b");
  EXPECT_EQ(table.keys(), 2u);
  EXPECT_EQ(table.readers(), 3u);
  EXPECT_FALSE(table.has_changes());
  table.Changed("a");
  table.Changed("a");
  table.Changed("c");
  EXPECT_THAT(Changes(), ElementsAre("a:1,2"));
  EXPECT_EQ(table.readers(), 1u);
  Read(2, "a");
  table.Changed("a");
  EXPECT_THAT(Changes(), ElementsAre("a:2"));
}

TEST_F(TrackingTableTest, ALowerLimitGivesUpWhatIsOverItAndTellsItsReaders) {
  for (const char* key : {"a", "b", "c", "d"}) Read(1, key);
  table.GiveUpSome(0, 10);
  table.GiveUpSome(4, 10);
  EXPECT_FALSE(table.has_changes());
  table.GiveUpSome(1, 2);
  EXPECT_EQ(table.keys(), 2u);
  table.GiveUpSome(1, 2);
  EXPECT_EQ(table.keys(), 1u);
  EXPECT_EQ(Changes().size(), 3u);
}

TEST_F(TrackingTableTest, WhatExpiresGoesUnaskedWhoeverWroteItBefore) {
  table.AddListener();
  table.Changed("a");
  table.WentUnasked("a");
  table.Changed("b");
  table.WentUnasked("c");
  table.Changed("c");  // in another order
  const std::vector<TrackingTable::Change> changes = table.Take();
  ASSERT_EQ(changes.size(), 3u);
  EXPECT_TRUE(changes[0].unasked);
  EXPECT_FALSE(changes[1].unasked);
  EXPECT_TRUE(changes[2].unasked);
}

TEST_F(TrackingTableTest, ListenersHearOfKeysThatNobodyRead) {
  table.Changed("a");
  EXPECT_FALSE(table.has_changes());
  table.AddListener();
  table.Changed("a");
  table.Changed("a");
  table.Changed("b");
  EXPECT_THAT(Changes(), ElementsAre("a:", "b:"));
  table.RemoveListener();
  table.Changed("a");
  EXPECT_FALSE(table.has_changes());
}

TEST_F(TrackingTableTest, FindsTheKeysOfASlotBeforeAndAfterItsIndexIsBuilt) {
  for (const char* key : {"{a}1", "{b}1"}) Read(1, key);
  EXPECT_EQ(table.ChangedSlot(KeySlot("c")), 0u);
  for (const char* key : {"{a}2", "{a}3", "{a}4"}) Read(1, key);
  table.Changed("{a}3");
  EXPECT_EQ(table.ChangedSlot(KeySlot("a"), 1), 1u);
  EXPECT_EQ(table.ChangedSlot(KeySlot("a")), 2u);
  EXPECT_THAT(Changes(), ElementsAre("{a}3:1", "{a}4:1", "{a}2:1", "{a}1:1"));
  table.Flushed();
  Read(1, "{b}2");
  EXPECT_EQ(table.ChangedSlot(KeySlot("b")), 1u);
}

TEST_F(TrackingTableTest, AllKeysMayGoAtOnceOrSome) {
  table.ChangedAll();
  EXPECT_FALSE(table.has_changes());
  for (const char* key : {"a1", "a2", "b1"}) Read(1, key);
  table.ChangedIf([](std::string_view key) { return key[0] == 'b'; });
  EXPECT_THAT(Changes(), ElementsAre("b1:1"));
  table.ChangedAll();
  table.ChangedAll();
  EXPECT_THAT(Changes(), ElementsAre("*"));
  EXPECT_EQ(table.keys(), 0u);
}

TEST_F(TrackingTableTest, BeyondTheLimitAnotherKeyIsGivenUpAndToldOf) {
  for (int i = 0; i < 100; ++i) {
    Read(1, std::to_string(i), 10);
    EXPECT_LE(table.keys(), 10u);
  }
  EXPECT_EQ(Changes().size(), 90u);
  table.Changed("99");
  EXPECT_THAT(Changes(), ElementsAre("99:1"));
}

TEST_F(TrackingTableTest, CountsTheMemoryOfRowsUntilTheyGo) {
  Read(2, "a");
  const uint64_t one_reader = table.UsedBytes();
  EXPECT_GT(one_reader, 0);
  Read(1, "a");
  Read(2, "a");
  EXPECT_EQ(table.UsedBytes(), one_reader + sizeof(TrackingTable::Reader));
  table.Changed("a");
  EXPECT_EQ(table.UsedBytes(), 0);
  EXPECT_THAT(Changes(), ElementsAre("a:1,2"));
}

}  // namespace
}  // namespace norn
