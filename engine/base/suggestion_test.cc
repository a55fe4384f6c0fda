#include "engine/base/suggestion.h"

#include <gtest/gtest.h>

#include <array>
#include <string>

namespace norn {
namespace {

constexpr std::array<std::string_view, 4> kSuggestedNames = {"run", "maxmemory-policy", "maxmemory",
                                                             "appendonly"};

TEST(ClosestName, CorrectsEachKindOfTypingError) {
  EXPECT_EQ(ClosestName("rnu", kSuggestedNames), "run");
  EXPECT_EQ(ClosestName("maxmemroy", kSuggestedNames), "maxmemory");
  EXPECT_EQ(ClosestName("apendonly", kSuggestedNames), "appendonly");
  EXPECT_EQ(ClosestName("append-only", kSuggestedNames), "appendonly");
  EXPECT_EQ(ClosestName("MaxMemory_Policy", kSuggestedNames), "maxmemory-policy");
}

TEST(ClosestName, SuggestsNothingForACorrectOrDistantWord) {
  EXPECT_EQ(ClosestName("run", kSuggestedNames), "");
  EXPECT_EQ(ClosestName("stop", kSuggestedNames), "");
  EXPECT_EQ(ClosestName("", kSuggestedNames), "");
  EXPECT_EQ(ClosestName(std::string(1000000, 'r'), kSuggestedNames), "");
}

}  // namespace
}  // namespace norn
