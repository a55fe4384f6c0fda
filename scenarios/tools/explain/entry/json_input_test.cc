#include "scenarios/tools/explain/entry/json_input.h"

#include <gtest/gtest.h>

#include <string>

namespace norn::scenarios {
namespace {

TEST(JsonInput, FindsValuesOfEachTypeByPath) {
  const JsonInput json =
      JsonInput::Parse("{\"a\": [{\"b\": \"x\\n\xff\"}, -1.50, false], \"c\": null, \"c\": 1}")
          .value();
  EXPECT_EQ(json.ArraySize("/a"), 3U);
  EXPECT_EQ(json.String("/a/0/b"), "x\n\xff");
  EXPECT_EQ(json.NumberAsWritten("/a/1"), "-1.50");
  EXPECT_TRUE(json.IsFalse("/a/2"));
  EXPECT_TRUE(json.Has(""));
  EXPECT_TRUE(json.Has("/c"));
  EXPECT_FALSE(json.Has("/a/3"));
  EXPECT_FALSE(json.String("/a/1").has_value());
  EXPECT_FALSE(json.NumberAsWritten("/c").has_value());
  EXPECT_FALSE(json.ArraySize("/a/0").has_value());
}

TEST(JsonInput, RefusesWhatIsNotOneValueAndTakesAnyDepth) {
  for (const char* text : {"", " ", "{", "{} {}", "[1,]"})
    EXPECT_FALSE(JsonInput::Parse(text).has_value()) << text;
  EXPECT_TRUE(JsonInput::Parse(std::string(100'000, '[') + std::string(100'000, ']')).has_value());
}

}  // namespace
}  // namespace norn::scenarios
