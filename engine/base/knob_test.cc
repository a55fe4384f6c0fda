#include "engine/base/knob.h"

#include <gtest/gtest.h>

namespace norn {
namespace {

TEST(KnobTest, ASettingChangesOneKnobUntilTheNextSettings) {
  constexpr Knob kScan("scan-keys", 2048);
  constexpr Knob kFree("free-slice", 1000);
  Knob::SetAll({{"scan-keys", 3}});
  EXPECT_EQ(kScan.value(), 3U);
  EXPECT_EQ(kFree.value(), 1000U);
  Knob::SetAll({{"free-slice", 5}});
  EXPECT_EQ(kScan.value(), 2048U);
  Knob::SetAll({});
  EXPECT_EQ(kFree.value(), 1000U);
}

TEST(KnobDeathTest, AKnobWithoutARowEndsARunThatSetsKnobs) {
  constexpr Knob kUnlisted("unlisted", 1);
  Knob::SetAll({{"scan-keys", 3}});
  EXPECT_DEATH(kUnlisted.value(), "row != nullptr");
  Knob::SetAll({});
}

}  // namespace
}  // namespace norn
