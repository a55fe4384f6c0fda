// Numbers as text: canonical integers, and floats that come back as they were written.

#include "engine/base/number.h"

#include <gtest/gtest.h>

#include <rapidcheck/gtest.h>
#include <bit>
#include <cctype>
#include <cerrno>
#include <cmath>
#include <cstdint>
#include <cstdlib>
#include <limits>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "engine/base/prng.h"

namespace norn {
namespace {

TEST(Number, IntegersAreCanonicalOrNone) {
  EXPECT_EQ(ParseInt64("0"), 0);
  EXPECT_EQ(ParseInt64("-1"), -1);
  EXPECT_EQ(ParseInt64("9223372036854775807"), INT64_MAX);
  EXPECT_EQ(ParseInt64("-9223372036854775808"), INT64_MIN);
  for (const char* text : {"", "-", "+1", "01", "-0", " 1", "1 ", "1.0", "9223372036854775808",
                           "-9223372036854775809", "0x1"}) {
    EXPECT_EQ(ParseInt64(text), std::nullopt) << text;
  }
  EXPECT_EQ(ParseUint64("18446744073709551615"), UINT64_MAX);
  EXPECT_EQ(ParseUint64("18446744073709551616"), std::nullopt);
  EXPECT_EQ(ParseUint64("-1"), std::nullopt);
}

RC_GTEST_PROP(Number, WhatIsWrittenIsReadBack, (int64_t value)) {
  char text[kInt64CharsMax];
  const size_t size = FormatInt64(value, text);
  RC_ASSERT(ParseInt64({text, size}) == value);
}

TEST(Number, FloatsTakeNoBlanksAndNoNan) {
  EXPECT_EQ(ParseLongDouble("1.5"), 1.5L);
  EXPECT_EQ(ParseLongDouble("-3e3"), -3000.0L);
  EXPECT_EQ(ParseDouble("0x10"), 16.0);
  for (const char* text : {"", " 1", "1 ", "nan", "abc", "1.5x", "1e99999", "1e-99999"}) {
    EXPECT_EQ(ParseLongDouble(text), std::nullopt) << text;
  }
}

TEST(Number, DoublesTakeTheFewestDigits) {
  const std::pair<double, std::string_view> kForms[] = {
      {0, "0"},
      {-0.0, "-0"},
      {3, "3"},
      {-17, "-17"},
      {4503599627370495, "4503599627370495"},
      {3.14, "3.14"},
      {0.1, "0.1"},
      {-1.5, "-1.5"},
      {1e15, "1000000000000000"},
      {1e16, "10000000000000000"},
      {-1766908800123456768.0, "-1766908800123456768"},
      {0x1p62, "4611686018427387904"},
      {0x1p62 + 1024, "4611686018427389000"},
      {1e21, "1e+21"},
      {1.5e20, "1.5e+20"},
      {1e-4, "0.0001"},
      {1e-7, "1e-7"},
      {1.234e-8, "1.234e-8"},
      {0.000123, "0.000123"},
      {123456.789, "123456.789"},
      {1.7976931348623157e308, "1.7976931348623157e+308"},
      {5e-324, "5e-324"},
      {HUGE_VAL, "inf"},
      {-HUGE_VAL, "-inf"},
  };
  for (const auto& [value, text] : kForms) EXPECT_EQ(DoubleText(value).view(), text);
}

RC_GTEST_PROP(NumberProperty, DoublesReadBack, (double value)) {
  if (std::isnan(value)) return;
  RC_ASSERT(ParseDouble(DoubleText(value).view()) == value);
}

// Returns the bits of the double that ParseDouble must return, using only strtod.
std::optional<uint64_t> BitsByStrtod(const std::string& text) {
  if (text.empty() || std::isspace(static_cast<unsigned char>(text[0])) != 0) return std::nullopt;
  char* end = nullptr;
  errno = 0;
  const double value = std::strtod(text.c_str(), &end);
  if (end != text.c_str() + text.size() || std::isnan(value)) return std::nullopt;
  if (errno == ERANGE && (std::isinf(value) || value == 0)) return std::nullopt;
  return std::bit_cast<uint64_t>(value);
}

std::optional<uint64_t> BitsByParseDouble(std::string_view text) {
  const std::optional<double> value = ParseDouble(text);
  return value ? std::optional(std::bit_cast<uint64_t>(*value)) : std::nullopt;
}

TEST(Number, DoublesAtTheLimitsParseAsWithStrtod) {
  // clang-format off
  for (const char* text : {
      "", "-", "+", ".", "0", "-0", "+0", "-0.0", "+1.5", "--1", "1.", ".5", "-.5", "1e", "1e+", "e1", "1E5",
      " 1", "\t1", "1 ", "1,5", "1f", "0x10", "0x1.8p1", "-0X1P-1074", "0x", "inf", "+inf", "-INF", "infinity",
      "infin", "nan", "-nan", "nan(1)", "4.9e-324", "2.4703282292062327e-324", "2.4703282292062328e-324",
      "1e-400", "0e999", "2.2250738585072011e-308", "2.2250738585072012e-308", "2.2250738585072014e-308",
      "1.7976931348623157e308", "1.7976931348623158e308", "1.7976931348623159e308", "1e309", "-1e309",
      "1e4294967297", "1e-18446744073709551617", "9007199254740993", "9007199254740993.0000000000001"}) {
    EXPECT_EQ(BitsByParseDouble(text), BitsByStrtod(text)) << text;
  }
  // clang-format on
}

// Returns a decimal number of any magnitude. One in four has a stray piece of text in it.
std::string DrawNumberText(Prng& prng) {
  const auto digits = [&prng](uint64_t count_max) {
    std::string text(prng.Below(count_max + 1), '0');
    for (char& digit : text) digit = static_cast<char>('0' + prng.Below(10));
    return text;
  };
  std::string text = prng.OneIn(3) ? "-" : "";
  text += digits(prng.OneIn(2) ? 2 : 22);
  if (prng.OneIn(2)) text += "." + digits(20);
  if (prng.OneIn(2)) {
    text += prng.OneIn(2) ? "e-" : "E";
    text += std::to_string(prng.OneIn(2) ? prng.Below(30) : 280 + prng.Below(70));
  }
  constexpr std::string_view kPieces[] = {" ", "\n",  "+",   "-",  ".",      "e",
                                          "p", "inf", "nan", "0x", {"\0", 1}};
  if (prng.OneIn(4)) {
    const size_t at = prng.OneIn(2) ? 0 : prng.Below(text.size() + 1);
    text.insert(at, kPieces[prng.Below(std::size(kPieces))]);
  }
  return text;
}

RC_GTEST_PROP(NumberProperty, DoublesParseAsWithStrtod, (uint64_t seed)) {
  Prng prng(seed);
  for (int i = 0; i < 500; ++i) {
    const std::string text = DrawNumberText(prng);
    if (BitsByParseDouble(text) != BitsByStrtod(text)) RC_FAIL("the results differ for " + text);
  }
}

TEST(Number, FloatsInTheFormOfIncrByFloat) {
  EXPECT_EQ(FormatLongDoubleHuman(3.0L), "3");
  EXPECT_EQ(FormatLongDoubleHuman(10.6L), "10.6");
  EXPECT_EQ(FormatLongDoubleHuman(-0.0L), "0");
  EXPECT_EQ(FormatLongDoubleHuman(5000.0L), "5000");
}

TEST(Number, TheLargestFloatsThatAreWrittenAreReadBack) {
  for (const long double value : {std::numeric_limits<long double>::max(), 1e4932L, 1.5e308L}) {
    const std::string text = FormatLongDoubleHuman(value);
    EXPECT_GT(text.size(), 300u);
    EXPECT_EQ(ParseLongDouble(text), value);
  }
}

}  // namespace
}  // namespace norn
