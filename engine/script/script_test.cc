#include "engine/script/script.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace norn {
namespace {

using ::testing::ElementsAre;

TEST(Script, DeclaresFlagsInItsFirstLine) {
  const absl::StatusOr<ScriptPtr> script =
      ParseScript("#!lua flags=no-writes,allow-stale\nreturn 1");
  ASSERT_TRUE(script.ok());
  EXPECT_TRUE((*script)->declares_flags);
  EXPECT_THAT(FlagNames((*script)->flags), ElementsAre("no-writes", "allow-stale"));
  EXPECT_TRUE((*ParseScript("#!lua flags=\nreturn 1"))->declares_flags);
  EXPECT_FALSE((*ParseScript("return 1"))->declares_flags);
}

TEST(Script, RefusesOtherFirstLines) {
  constexpr std::pair<const char*, const char*> kErrors[] = {
      {"#!lua", "Invalid script shebang"},
      {"#!lua \"\n", "Invalid engine in script shebang"},
      {"#!js\n", "Could not find scripting engine 'js'"},
      {"#!lua name=x\n", "Unknown lua shebang option: name=x"},
      {"#!lua flags=what\n", "Unexpected flag in script shebang: what"},
      {"#!lua flags=No-Writes\n", "Unexpected flag in script shebang: No-Writes"},
      {"#!lua flags=no-writes,\n", "Unexpected flag in script shebang: "},
  };
  for (const auto& [body, error] : kErrors)
    EXPECT_EQ(ParseScript(body).status().message(), error) << body;
}

TEST(Script, IsNamedByItsSha1) {
  const ScriptSha sha = (*ParseScript("return 1+1"))->sha;
  EXPECT_EQ(View(sha), "a27e7e8a43702b7046d4f6a7ccf5b60cef6b9bd9");
  EXPECT_EQ(ShaFrom("A27E7E8A43702B7046D4F6A7CCF5B60CEF6B9BD9"), sha);
  EXPECT_EQ(ShaFrom("a27e"), std::nullopt);
}

}  // namespace
}  // namespace norn
