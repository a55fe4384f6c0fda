#include "net/wire/json_text.h"

#include <gtest/gtest.h>

#include <type_traits>

namespace norn::net {
namespace {

static_assert(!std::is_convertible_v<double, JsonText>);
static_assert(!std::is_convertible_v<const int*, JsonText>);

TEST(JsonOutput, MembersKeepTheirOrderAndTypes) {
  EXPECT_EQ(JsonObject({{"z", nullptr}, {"b", true}, {"s", "1"}, {"n", uint8_t{1}}}).text(),
            R"({"z":null,"b":true,"s":"1","n":1})");
  EXPECT_EQ(JsonObject({{"a", "b"}}).text(), R"({"a":"b"})");
  EXPECT_EQ(JsonArray({INT64_MIN, UINT64_MAX}).text(),
            "[-9223372036854775808,18446744073709551615]");
  EXPECT_EQ(JsonObject({{"a", JsonArray({})}, {"o", JsonObject({})}}).text(), R"({"a":[],"o":{}})");
}

TEST(JsonOutput, FixedNumbersAreRoundedAndKeepTheirZeros) {
  EXPECT_EQ(JsonArray({JsonFixed(15.9896, 3), JsonFixed(1, 6)}).text(), "[15.990,1.000000]");
}

TEST(JsonOutput, OnlyObjectsAndArraysOfAnArrayBeginALine) {
  const std::vector<std::string> names = {"{", "["};
  EXPECT_EQ(JsonArray(names).text(), R"(["{","["])");
  const auto named = [](const std::string& name) { return JsonObject({{"n", name}}); };
  EXPECT_EQ(JsonArray(names, named).text(), "[{\"n\":\"{\"},\n{\"n\":\"[\"}]");
  EXPECT_EQ(JsonArray({JsonArray({1, 2}), JsonArray({})}).text(), "[[1,2],\n[]]");
}

TEST(JsonOutput, ControlCharactersAndInvalidUtf8AreShownInHex) {
  EXPECT_EQ(JsonText("a\"b\\c\n/~").text(), R"("a\"b\\c\n/~")");
  EXPECT_EQ(JsonText(std::string_view("\x00\xff", 2)).text(), R"("\\x00\\xff")");
  EXPECT_EQ(JsonText("\t\r\x7f\xc2\x9b\xc3").text(), R"("\\x09\\x0d\\x7f\\xc2\\x9b\\xc3")");
  EXPECT_EQ(JsonText("Zürich-東\u2028").text(), R"("Zürich-東\\xe2\\x80\\xa8")");
  EXPECT_EQ(JsonObject({{"\xff", 1}}).text(), R"({"\\xff":1})");
}

TEST(JsonOutput, NeitherKeysNorValuesCanEndAScript) {
  EXPECT_EQ(JsonObject({{"<!--", JsonArray({"</script>&"})}}).text(),
            R"({"\u003c!--":["\u003c/script\u003e\u0026"]})");
}

}  // namespace
}  // namespace norn::net
