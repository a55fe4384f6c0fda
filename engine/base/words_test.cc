#include "engine/base/words.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <rapidcheck.h>

#include <optional>

namespace norn {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;
using testing::Optional;

std::optional<std::vector<std::string>> Split(std::string_view line) {
  std::vector<std::string> words;
  return SplitWords(line, &words) ? std::optional(words) : std::nullopt;
}

TEST(SplitWords, SeparatesAtAnyRunOfBlanks) {
  EXPECT_THAT(Split("  a \t b\r\n c "), Optional(ElementsAre("a", "b", "c")));
  EXPECT_THAT(Split(""), Optional(IsEmpty()));
  EXPECT_THAT(Split(" \t "), Optional(IsEmpty()));
  EXPECT_THAT(Split("\v\fa\vb\v c"), Optional(ElementsAre("a\vb\v", "c")));
}

TEST(SplitWords, DoubleQuotesKnowEscapes) {
  EXPECT_THAT(Split(R"("a b" "\n\r\t\b\a" "\x41\xfF" "\q\"\\" "")"),
              Optional(ElementsAre("a b", "\n\r\t\b\a", "A\xff", "q\"\\", "")));
  EXPECT_THAT(Split(R"("\xg1\x1")"), Optional(ElementsAre("xg1x1")));
}

TEST(SplitWords, SingleQuotesKnowOnlyTheQuote) {
  EXPECT_THAT(Split(R"('a\n"' 'it\'s' '')"), Optional(ElementsAre("a\\n\"", "it's", "")));
}

TEST(SplitWords, QuoteMayOpenInsideAWord) {
  EXPECT_THAT(Split(R"(pre"a b" x'y z')"), Optional(ElementsAre("prea b", "xy z")));
}

TEST(SplitWords, RefusesWhatIsNotClosed) {
  for (const char* line : {"\"abc", "'abc", "\"abc\\", "\"", "\"\\"}) {
    EXPECT_EQ(Split(line), std::nullopt) << line;
  }
}

TEST(SplitWords, QuotedAndPlainPartsMakeOneWord) {
  EXPECT_THAT(Split("\"a b\"c 'd'e a\"\"b"), Optional(ElementsAre("a bc", "de", "ab")));
}

TEST(SplitWords, AZeroByteEndsTheLine) {
  EXPECT_THAT(Split(std::string_view("a b\0c", 5)), Optional(ElementsAre("a", "b")));
  EXPECT_THAT(Split(std::string_view("'a'\0c", 5)), Optional(ElementsAre("a")));
}

TEST(QuoteWord, EscapesWhatIsNotPrintable) {
  EXPECT_EQ(QuoteWord("a\"b\\c\n\r\t\a\b\x01\xff"), R"("a\"b\\c\n\r\t\a\b\x01\xff")");
}

TEST(QuoteWord, AnyBytesComeBack) {
  EXPECT_TRUE(rc::check("Split(QuoteWord(x)) == {x}", [](const std::string& text) {
    RC_ASSERT(Split(QuoteWord(text)) == std::vector<std::string>{text});
  }));
}

}  // namespace
}  // namespace norn
