#include "engine/pubsub/prefix_index.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <set>
#include <string>
#include <vector>

namespace norn {
namespace {

TEST(PatternIndexTest, FindsExactlyThePatternsThatMatch) {
  const std::string long_name(200, 'a');
  const std::set<std::string> patterns = {
      "", "*", "a", "a*", "ab*", "a?c", "abc", "[ab]*", "b*c", "a\\*", long_name, long_name + "*"};
  PatternIndex<std::string> index;
  for (const std::string& pattern : patterns) index.Add(pattern, pattern);
  for (const std::string& text :
       std::vector<std::string>{"", "a", "a*", "abc", "bc", "c", long_name, long_name + "b"}) {
    std::vector<std::string> expected;
    for (const std::string& pattern : patterns) {
      if (GlobMatch(pattern, text)) expected.push_back(pattern);
    }
    std::vector<std::string> found;
    index.ForEachMatch(text,
                       [&](std::string_view, const std::string& one) { found.push_back(one); });
    EXPECT_THAT(found, ::testing::UnorderedElementsAreArray(expected)) << text;
  }
}

TEST(PrefixIndexTest, KeepsAPrefixOfTheSameLengthWhenAnotherGoes) {
  PrefixIndex<int, bool> index;
  index.Add("ab", 1);
  index.Add("ac", 2);
  index.Remove("ab", 1);
  std::vector<int> found;
  for (const std::string_view text : {"abx", "acx", "a"}) {
    index.ForEachPrefixOf(text, [&](std::string_view, int key, bool) { found.push_back(key); });
  }
  EXPECT_THAT(found, ::testing::ElementsAre(2));
  index.Remove("ac", 2);
  EXPECT_TRUE(index.empty());
}

TEST(PrefixIndexTest, ValuesStayInPlaceWhileTheTableGrowsAndShrinks) {
  constexpr int kOthers = 1000;
  PrefixIndex<int, bool> index;
  const bool* const kept = &index.Add("kept", -1);
  for (int i = 0; i < kOthers; ++i) index.Add(std::to_string(i), i);
  for (int i = 0; i < kOthers; ++i) index.Remove(std::to_string(i), i);
  std::vector<const bool*> found;
  for (const std::string_view text : {"kept:1", "17"}) {
    index.ForEachPrefixOf(
        text, [&](std::string_view, int, const bool& value) { found.push_back(&value); });
  }
  EXPECT_THAT(found, ::testing::ElementsAre(kept));
}

}  // namespace
}  // namespace norn
