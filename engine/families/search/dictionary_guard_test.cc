#include "engine/families/search/dictionary_guard.h"

#include <gtest/gtest.h>

#include <string_view>
#include <vector>

namespace norn {
namespace {

TEST(DictionaryGuardTest, RefusesWritesToAKeyWithTheNameOfADictionary) {
  RedisSource source;
  source.dictionaries.emplace("old");
  DictionaryGuard guard(source);
  const auto allows = [&](const std::vector<std::string_view>& args) { return guard.Allows(args); };
  EXPECT_TRUE(allows({"SADD", "new", "old"}));
  EXPECT_FALSE(allows({"SADD", "old", "a"}));
  EXPECT_FALSE(allows({"RENAME", "k", "old"}));
  EXPECT_TRUE(allows({"FT.DICTDEL", "old", "a"}));
  EXPECT_TRUE(allows({"FT.DICTADD", "new", "a"}));
  EXPECT_FALSE(allows({"DEL", "k", "new"}));
  EXPECT_TRUE(allows({"SET"}));
}

}  // namespace
}  // namespace norn
