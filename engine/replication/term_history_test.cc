#include "engine/replication/term_history.h"

#include <gtest/gtest.h>
#include <initializer_list>
#include <string>
#include "engine/persist/aof/aof_position.h"

namespace norn {
namespace {

TermHistory HistoryWith(std::initializer_list<TermEntry> entries) {
  TermHistory history;
  for (const TermEntry& entry : entries) history.Append("a", entry);
  return history;
}

constexpr TermEntry kFounding{.term = 0, .id = 1};
constexpr TermEntry kCleanAt100{.term = 4, .id = 2, .first_offset = 100};
constexpr TermEntry kUncleanAt100{.term = 5, .id = 3, .first_offset = 100, .unclean = true};

TEST(TermHistory, ATermCountsFromItsFirstOffset) {
  const TermHistory history = HistoryWith({kFounding, kCleanAt100});
  EXPECT_EQ(history.TermAt(99), 0U);
  EXPECT_EQ(history.TermAt(100), 4U);
}

TEST(TermHistory, AWinnerDropsTheTermsThatItHasNotReached) {
  constexpr TermEntry kWin{.term = 6, .id = 9, .first_offset = 90};
  EXPECT_EQ(HistoryWith({kFounding, kCleanAt100, kWin}), HistoryWith({kFounding, kWin}));
}

TEST(TermHistory, AnEntryWithoutAnIdDoesNotHideTheCommonOneBehindIt) {
  constexpr TermEntry kCopied{.term = 0, .id = 0};
  constexpr TermEntry kOwn{.term = 0, .id = 1, .first_offset = 50};
  const TermHistory own = HistoryWith({kCopied, kOwn});
  const TermHistory restarted = HistoryWith({kCopied, kOwn, kUncleanAt100});
  EXPECT_FALSE(own.WouldLoseWrites(100, restarted, 200));
  EXPECT_TRUE(own.WouldLoseWrites(101, restarted, 200));
}

TEST(TermHistory, BytesBehindASealBelongToTheNextTerm) {
  TermHistory history = HistoryWith({kFounding});
  history.Seal(80);
  EXPECT_EQ(history.OffsetAt(100), 80);
  history.Append("a", kCleanAt100);
  EXPECT_EQ(history.TermAt(80), 4U);
  EXPECT_EQ(history.OffsetAt(100), 100);
}

TEST(TermHistory, OnlyAnUncleanTermMakesATailWorthKeeping) {
  const TermHistory own = HistoryWith({kFounding});
  EXPECT_FALSE(own.WouldLoseWrites(150, HistoryWith({kFounding, kCleanAt100}), 500));
  EXPECT_TRUE(own.WouldLoseWrites(150, HistoryWith({kFounding, kUncleanAt100}), 500));
  EXPECT_FALSE(own.WouldLoseWrites(100, HistoryWith({kFounding, kUncleanAt100}), 500));
}

TEST(TermHistory, ATermThatThePrimaryLacksIsKept) {
  const TermHistory own = HistoryWith({kFounding, kCleanAt100});
  const TermHistory theirs = HistoryWith({kFounding, {.term = 7, .id = 4, .first_offset = 200}});
  EXPECT_TRUE(own.WouldLoseWrites(101, theirs, 500));
  EXPECT_FALSE(own.WouldLoseWrites(100, theirs, 500));
}

TEST(TermHistory, UnrelatedDataIsKeptOnlyWithinAShard) {
  TermHistory own = HistoryWith({kFounding});
  own.Invalidate();
  EXPECT_TRUE(own.WouldLoseWrites(50, HistoryWith({kUncleanAt100}), 500));
  TermHistory other;
  other.Append("b", kUncleanAt100);
  EXPECT_FALSE(own.WouldLoseWrites(50, other, 500));
}

TEST(TermHistory, AnUpgradeAloneKeepsNothingAside) {
  EXPECT_FALSE(
      HistoryWith({{.term = 1}}).WouldLoseWrites(50, HistoryWith({{.term = 2}, kCleanAt100}), 500));
  EXPECT_FALSE(TermHistory("a", 7).WouldLoseWrites(0, TermHistory("a", 7), 500));
  EXPECT_TRUE(TermHistory("a", 7).WouldLoseWrites(0, TermHistory("a", 8), 500));
}

TEST(TermHistory, TheLongestOneFitsALineOfValkeysLog) {
  TermHistory history;
  for (uint64_t left = 40; left > 0; --left) {
    history.Append(std::string(40, 'f'), {.term = UINT64_MAX - left,
                                          .id = TermHistory::kIdMax - left,
                                          .first_offset = INT64_MAX,
                                          .unclean = left == 40});
  }
  history.Seal(INT64_MAX);
  EXPECT_EQ(history.Origin(), TermHistory::kIdMax - 40);
  EXPECT_EQ(TermHistory::Parse(history.text()), history);
  const persist::AofPosition position{.replication_id = std::string(40, 'f'),
                                      .offset = INT64_MAX,
                                      .db = UINT32_MAX,
                                      .term = UINT64_MAX,
                                      .check = UINT64_MAX,
                                      .terms = history.text()};
  const std::string line = position.Format(std::nullopt);
  EXPECT_LT(line.size(), 1024U);
  EXPECT_EQ(persist::AofPosition::Parse(line.substr(0, line.size() - 2), std::nullopt), position);
}

TEST(TermHistory, MalformedTextIsRefused) {
  EXPECT_EQ(TermHistory::Parse("1:a:0::0:0:1:0:0"), HistoryWith({kFounding}));
  for (const char* text :
       {"", "2:a:0::0", "1:a:0::0:0:1:0", "1:a:0:-1:0", "1:a\n:0::0", "1:a:0::0:0:1:9:0:1:2:8:0"}) {
    EXPECT_EQ(TermHistory::Parse(text), std::nullopt) << text;
  }
}

TEST(TermHistory, ASuccessorOfAnEarlierReleaseCountsAsUnclean) {
  const auto history = [](uint64_t term, uint64_t id) {
    TermHistory one;
    one.Append("a", {.term = term, .id = id});
    return one;
  };
  EXPECT_TRUE(history(3, 7).WouldLoseWrites(200, history(4, 0), 900));
  EXPECT_FALSE(history(3, 0).WouldLoseWrites(200, history(4, 0), 900));
}

}  // namespace

}  // namespace norn
