#include "engine/base/slot_set.h"

#include <gtest/gtest.h>

namespace norn {
namespace {

TEST(SlotSet, TheWholeRingIsOneRange) {
  const SlotSet all = SlotSet::All();
  EXPECT_EQ(all.count(), kSlotCount);
  const std::vector<SlotRange> whole = {{SlotId{0}, SlotId{16383}}};
  EXPECT_EQ(all.Ranges(), whole);
  EXPECT_FALSE(all.NextGapFrom(0));
}

TEST(SlotSet, TheEmptyOneHasNoRangesAndNoMembers) {
  const SlotSet none;
  EXPECT_TRUE(none.empty());
  EXPECT_TRUE(none.Ranges().empty());
  EXPECT_FALSE(none.NextFrom(0));
  EXPECT_TRUE(none.begin() == none.end());
}

TEST(SlotSet, BytesAreTheWireFormOrNone) {
  const SlotSet set = SlotSet::OfRange({SlotId{9}, SlotId{10}});
  EXPECT_EQ(set.ToBytes(), std::string("\0\6", 2) + std::string(2046, '\0'));
  EXPECT_EQ(SlotSet::FromBytes(set.ToBytes()), set);
  EXPECT_EQ(SlotSet().ToBytes(), "");
  EXPECT_EQ(SlotSet::FromBytes(""), SlotSet());
  EXPECT_FALSE(SlotSet::FromBytes("short"));
}

TEST(SlotSet, ASubsetHasNoSlotOfItsOwn) {
  const SlotSet low = SlotSet::OfRange({SlotId{0}, SlotId{99}});
  const SlotSet high = SlotSet::OfRange({SlotId{99}, SlotId{16383}});
  EXPECT_FALSE(low.IsSubsetOf(high));
  EXPECT_TRUE((low & high).IsSubsetOf(high));
  EXPECT_EQ((low - high).count(), 99u);
  EXPECT_EQ(low | high, SlotSet::All());
}

TEST(SlotSet, TheLastSlotIsAMemberLikeOthers) {
  SlotSet set;
  EXPECT_TRUE(set.Set(SlotId{16383}));
  EXPECT_FALSE(set.Set(SlotId{16383}));
  EXPECT_EQ(set.NextFrom(0), SlotId{16383});
  EXPECT_FALSE(set.NextFrom(kSlotCount));
  set.ClearAll();
  EXPECT_TRUE(set.empty());
}

}  // namespace
}  // namespace norn
