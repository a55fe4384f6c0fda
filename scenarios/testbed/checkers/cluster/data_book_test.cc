// What replicas had, by the histories that primaries were seen to begin.

#include "scenarios/testbed/checkers/cluster/data_book.h"

#include <gtest/gtest.h>

namespace norn::scenarios {
namespace {

constexpr int64_t kMsOfData = 1'000'000;
constexpr NodeNumber kFirstNode = 1, kSecondNode = 2;
constexpr DataBook::Standing kAble{.able = true};

class Data : public ::testing::Test {
 protected:
  Data() {
    book_.Leads({"old", 0}, 4);
    book_.Leads({"new", 50}, 7);
    book_.Leads({"new", 60}, 9);  // its primary raised its epoch: the history is the same
  }
  DataBook book_;
};

TEST_F(Data, ALaterHistoryIsMoreThanAGreaterOffset) {
  book_.See(kFirstNode, {"old", 900}, kAble, 0);
  book_.See(kSecondNode, {"new", 100}, kAble, 0);
  EXPECT_TRUE(book_.PlaceOf(kSecondNode).IsMoreThan(book_.PlaceOf(kFirstNode)));
  EXPECT_FALSE(book_.PlaceOf(kFirstNode).IsMoreThan(book_.PlaceOf(kSecondNode)));
  book_.See(kFirstNode, {"new", 101}, kAble, kMsOfData);
  EXPECT_TRUE(book_.PlaceOf(kFirstNode).IsMoreThan(book_.PlaceOf(kSecondNode)));
}

TEST_F(Data, APrimarysNewHistoryIsItsOldDataUntilItWasSeenToLead) {
  book_.See(kFirstNode, {"old", 900}, kAble, 0);
  book_.See(kFirstNode, {"unheard of", 900}, kAble, kMsOfData);
  EXPECT_EQ(book_.PlaceOf(kFirstNode), (DataBook::Place{4, 900, "old"}));
  book_.Died(kFirstNode);
  book_.See(kFirstNode, {"made at its start", 0}, kAble, 2 * kMsOfData);
  EXPECT_EQ(book_.PlaceOf(kFirstNode).reign, 0u);
}

TEST_F(Data, ACopyOfARestartedPrimaryIsNotComparedByItsOffset) {
  book_.See(kFirstNode, {"old", 900}, kAble, 0);
  book_.See(kSecondNode, {"old", 900}, kAble, 0);
  book_.See(kFirstNode, {"unheard of", 0}, {}, kMsOfData);
  EXPECT_FALSE(book_.PlaceOf(kSecondNode).IsMoreThan(book_.PlaceOf(kFirstNode)));
}

// Its offset says nothing, as a log does not say where in which history it stood.
TEST_F(Data, WhatALogKeptIsOfTheReignThatTheNodeKnows) {
  book_.See(kFirstNode, {"made at its start", 0}, {.reign = 7, .able = true}, 0);
  book_.See(kSecondNode, {"new", 100}, kAble, 0);
  EXPECT_EQ(book_.PlaceOf(kFirstNode).reign, 7u);
  EXPECT_FALSE(book_.PlaceOf(kFirstNode).IsMoreThan(book_.PlaceOf(kSecondNode)));
  EXPECT_FALSE(book_.PlaceOf(kSecondNode).IsMoreThan(book_.PlaceOf(kFirstNode)));
  book_.See(kSecondNode, {"old", 900}, kAble, kMsOfData);
  EXPECT_TRUE(book_.PlaceOf(kFirstNode).IsMoreThan(book_.PlaceOf(kSecondNode)));
}

TEST_F(Data, AReignCountsFromItsFirstWrite) {
  book_.See(kFirstNode, {"old", 50}, kAble, 0);
  book_.See(kSecondNode, {"new", 50}, kAble, 0);
  EXPECT_FALSE(book_.PlaceOf(kSecondNode).IsMoreThan(book_.PlaceOf(kFirstNode)));
  book_.See(kSecondNode, {"new", 51}, kAble, kMsOfData);
  EXPECT_TRUE(book_.PlaceOf(kSecondNode).IsMoreThan(book_.PlaceOf(kFirstNode)));
}

// A primary that started again has a new history, and leads by it only later, or never.
TEST_F(Data, WhoCopiesAnUnknownHistoryHasItsOwnPrimarysReign) {
  book_.See(kFirstNode, {"old", 900}, kAble, 0);
  book_.See(kFirstNode, {"unheard of", 800}, {.reign = 9, .able = true, .copies = true}, kMsOfData);
  EXPECT_EQ(book_.PlaceOf(kFirstNode), (DataBook::Place{7, 800, "unheard of"}));
  book_.See(kFirstNode, {"unheard of", 800}, {.able = true, .copies = true}, kMsOfData);
  book_.See(kSecondNode, {"new", 100}, kAble, 0);
  EXPECT_FALSE(book_.PlaceOf(kSecondNode).IsMoreThan(book_.PlaceOf(kFirstNode)));
}

TEST_F(Data, WhatANodeJustReadIsNotKnownYet) {
  book_.See(kFirstNode, {"new", 100}, kAble, 0);
  book_.See(kFirstNode, {"new", 200}, kAble, 350 * kMsOfData);
  book_.See(kFirstNode, {"new", 300}, kAble, 400 * kMsOfData);
  EXPECT_EQ(book_.KnownPlaceOf(kFirstNode, 400 * kMsOfData).offset, 100);
  EXPECT_EQ(book_.KnownPlaceOf(kFirstNode, 660 * kMsOfData).offset, 200);
  EXPECT_EQ(book_.PlaceOf(kFirstNode).offset, 300);
}

TEST_F(Data, OnlyAReplicaThatCouldStandAndBeReachedCounts) {
  book_.See(kFirstNode, {"new", 100}, kAble, 0);
  EXPECT_FALSE(book_.WasKnown(kFirstNode, kSecondNode, 200 * kMsOfData));
  EXPECT_TRUE(book_.WasKnown(kFirstNode, kSecondNode, 400 * kMsOfData));
  book_.Apart(kSecondNode, kFirstNode, 200 * kMsOfData);
  EXPECT_FALSE(book_.WasKnown(kFirstNode, kSecondNode, 400 * kMsOfData));
  EXPECT_TRUE(book_.WasKnown(kFirstNode, kSecondNode, 600 * kMsOfData));
  book_.See(kFirstNode, {"new", 100}, {}, 600 * kMsOfData);
  EXPECT_FALSE(book_.WasKnown(kFirstNode, kSecondNode, 600 * kMsOfData));
  EXPECT_FALSE(book_.WasKnown(kSecondNode, kFirstNode, 600 * kMsOfData)) << "never seen";
}

}  // namespace
}  // namespace norn::scenarios
