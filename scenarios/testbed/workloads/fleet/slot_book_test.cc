#include "scenarios/testbed/workloads/fleet/slot_book.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace norn::scenarios::workloads {
namespace {

using ::testing::StartsWith;

class SlotBookTest : public ::testing::Test {
 protected:
  // Node 0 has all slots, and node 2 is its replica.
  SlotBookTest() {
    Give(0);
    book_.See(2, {.shard = "a", .primary = false, .slots = SlotSet::All()}, now_);
  }

  static SlotSet Below(uint16_t end) {
    return end == 0 ? SlotSet() : SlotSet::OfRange({SlotId{0}, SlotId{uint16_t(end - 1)}});
  }
  // Node 1 has the first `count` slots, and node 0 the rest.
  std::string Give(uint16_t count, bool still = true) {
    SlotSet rest = SlotSet::All();
    rest -= Below(count);
    book_.See(0, {.shard = "a", .epoch = ++epoch_, .slots = rest}, now_);
    book_.See(1, {.shard = "b", .epoch = ++epoch_, .slots = Below(count)}, now_);
    return book_.Judge(now_, false, still);
  }
  std::string JudgeLater(bool troubled) {
    now_ = now_ + Duration::Seconds(2);
    return book_.Judge(now_, troubled, true);
  }

  SlotBook book_{3};
  Instant now_{0};
  uint64_t epoch_ = 0;
};

TEST_F(SlotBookTest, OnlyAnEmptyPrimaryMayBeReleased) {
  EXPECT_EQ(book_.JudgeRelease(1), "");
  Give(10);
  EXPECT_THAT(book_.JudgeRelease(1),
              StartsWith("released: node1 is ended while it is the primary"));
  EXPECT_EQ(book_.JudgeRelease(2), "");
}

TEST_F(SlotBookTest, AnOutdatedClaimCoversNoRelease) {
  book_.See(1, {.shard = "a", .epoch = 9, .slots = SlotSet::All()}, now_);
  EXPECT_THAT(book_.JudgeRelease(1), StartsWith("released: node1"));
}

TEST_F(SlotBookTest, TheReplicaOfALostPrimaryHasTheOnlyCopy) {
  book_.Drop(0, now_);
  EXPECT_THAT(book_.JudgeRelease(2), StartsWith("released: node2 is ended while it has the only"));
}

TEST_F(SlotBookTest, ASlotMayLackAnOwnerOnlyDuringAFault) {
  book_.Drop(0, now_);
  EXPECT_EQ(JudgeLater(true), "");
  EXPECT_THAT(JudgeLater(false), StartsWith("ownerless:"));
}

TEST_F(SlotBookTest, ItMayGrowAndShrinkBackButNotGrowAgain) {
  EXPECT_EQ(Give(10), "");
  EXPECT_EQ(book_.shards(), 2U);
  EXPECT_EQ(Give(0), "");
  EXPECT_EQ(book_.slots_moved(), 20U);
  EXPECT_THAT(Give(10), StartsWith("restless:"));
}

TEST_F(SlotBookTest, ASlotMayNotGoToAndFro) {
  EXPECT_EQ(Give(10), "");
  EXPECT_EQ(Give(5), "");
  EXPECT_THAT(Give(10), StartsWith("restless: under a constant load, slot 5"));
}

TEST_F(SlotBookTest, AChangeOfLoadExcusesMoves) {
  EXPECT_EQ(Give(10), "");
  EXPECT_EQ(Give(0, false), "");
  EXPECT_EQ(Give(10), "");
}

}  // namespace
}  // namespace norn::scenarios::workloads
