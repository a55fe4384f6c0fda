#include "engine/base/text.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace norn {
namespace {

using ::testing::ElementsAre;

TEST(SplitAt, KeepsEveryEmptyPiece) {
  EXPECT_THAT(SplitAt(",a,,b,", ','), ElementsAre("", "a", "", "b", ""));
  EXPECT_THAT(SplitAt("", ','), ElementsAre(""));
  EXPECT_THAT(SplitAt({}, ','), ElementsAre(""));
}

TEST(SplitTerminated, DropsOnlyAnEmptyLastPiece) {
  EXPECT_THAT(SplitTerminated(",a,,", ','), ElementsAre("", "a", ""));
  EXPECT_THAT(SplitTerminated("a,b", ','), ElementsAre("a", "b"));
  EXPECT_TRUE(SplitTerminated({}, ',').empty());
}

TEST(EqualsIgnoreCase, FoldsOnlyAsciiLettersAndReadsPastNul) {
  EXPECT_TRUE(EqualsIgnoreCase("sToRe", "StOrE"));
  EXPECT_FALSE(EqualsIgnoreCase("[", "{"));
  EXPECT_FALSE(EqualsIgnoreCase("\xc4", "\xe4"));
  EXPECT_FALSE(EqualsIgnoreCase({"\0a", 2}, {"\0b", 2}));
}

}  // namespace
}  // namespace norn
