#include "scenarios/drills/script/write_book.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <vector>

namespace norn::scenarios::drills {
namespace {

using ::testing::StartsWith;
using Fate = WriteBook::Fate;

Instant AtSecond(int64_t second) { return Instant{0} + Duration::Seconds(second); }

// Nodes 0 and 1 are the shard; node 0 has acknowledged write 0 in second 10.
class BookOfOneWrite {
 public:
  explicit BookOfOneWrite(bool promised, bool replicated)
      : book_({.nodes = 3,
               .tags = 1,
               .promised = promised,
               .recovery = Duration::Seconds(3),
               .unsynced = Duration::Seconds(2)},
              deeds_) {
    for (const size_t node : {0U, 1U}) book_.SetMember(0, node, true, AtSecond(0));
    const size_t number = book_.Begin(0, AtSecond(10));
    book_.End(number, Fate::kAcknowledged, 0, AtSecond(10));
    if (replicated) book_.SawAt(1, {&number, 1}, AtSecond(11));
  }

  BookOfOneWrite& Did(size_t node, Costs costs, int64_t second = 12) {
    deeds_.push_back({node, costs, AtSecond(second), AtSecond(second + 1)});
    return *this;
  }
  std::string Read(const std::vector<size_t>& list) {
    return book_.Read(0, 1, list, AtSecond(20), AtSecond(20));
  }
  // The excuse for a read without the write, or "lost".
  std::string Verdict() {
    const std::string wrong = Read({});
    return wrong.empty() ? std::string(book_.excuses().begin()->first) : wrong.substr(0, 4);
  }
  WriteBook& book() { return book_; }

 private:
  Deeds deeds_;
  WriteBook book_;
};

TEST(WriteBook, HoldsAcknowledgedWritesOfAPipelineToTheirOrder) {
  BookOfOneWrite one(false, true);
  WriteBook& book = one.book();
  for (const Fate fate : {Fate::kAcknowledged, Fate::kUnknown, Fate::kAcknowledged}) {
    const size_t number = book.Begin(0, AtSecond(11));
    if (number > 1) book.NoteOrder(number - 1, number);
    book.EndAtEndpoint(number, fate, AtSecond(11));
  }
  EXPECT_EQ(one.Read({1, 0, 3, 2}), "");
  EXPECT_THAT(one.Read({0, 3, 1, 2}), StartsWith("reordered"));
}

TEST(WriteBook, AWriteThatTwoNodesHadSurvivesTheFailureOfOne) {
  constexpr Costs kKilled = cost::kFault | cost::kAway | cost::kOlderCopy;
  const auto replicated = [](BookOfOneWrite& one) -> BookOfOneWrite& {
    one.book().NoteReplicated(0);
    return one;
  };
  EXPECT_EQ(BookOfOneWrite(false, false).Did(0, kKilled).Verdict(), "no-copy");
  BookOfOneWrite alone(false, false);
  EXPECT_EQ(replicated(alone).Did(0, kKilled).Did(1, cost::kHandOver).Verdict(), "lost");
  BookOfOneWrite both(false, false);
  EXPECT_EQ(replicated(both).Did(0, kKilled).Did(1, kKilled).Verdict(), "no-copy");
  BookOfOneWrite long_after(false, false);
  EXPECT_EQ(replicated(long_after.Did(1, kKilled, 2)).Did(0, kKilled).Verdict(), "lost");
  BookOfOneWrite repaired(false, false);
  EXPECT_EQ(replicated(repaired).Did(0, kKilled | cost::kEdited).Verdict(), "lost");
}

TEST(WriteBook, AWriteThroughAnEndpointIsLostOnlyWithAFaultOfItsShard) {
  const auto verdict = [](bool promised, size_t node, Costs costs, WriteBook::Source source) {
    BookOfOneWrite one(promised, true);
    one.book().EndAtEndpoint(one.book().Begin(0, AtSecond(11)), Fate::kAcknowledged, AtSecond(11));
    const size_t first = 0;
    return one.Did(node, costs).book().ReadAtEndpoint(0, source, {&first, 1}, AtSecond(20));
  };
  using enum WriteBook::Source;
  EXPECT_EQ(verdict(false, 0, cost::kAway, kPrimary), "");
  EXPECT_EQ(verdict(true, 0, cost::kNothing, kAnyMember), "");
  EXPECT_THAT(verdict(true, 0, cost::kAway, kPrimary), StartsWith("lost"));
  EXPECT_THAT(verdict(false, 2, cost::kAway, kPrimary), StartsWith("lost"));
  EXPECT_THAT(verdict(false, 0, cost::kHandOver, kPrimary), StartsWith("lost"));
}

TEST(WriteBook, FindsWhatMustNotBeThere) {
  BookOfOneWrite one(false, true);
  one.book().End(one.book().Begin(0, AtSecond(11)), Fate::kRefused, 0, AtSecond(11));
  one.book().Begin(0, AtSecond(12), one.book().Begin(0, AtSecond(12)));
  EXPECT_EQ(one.Read({0}), "");
  EXPECT_THAT(one.Read({0, 0}), StartsWith("repeated"));
  EXPECT_THAT(one.Read({0, 1}), StartsWith("refused"));
  EXPECT_THAT(one.Read({0, 2}), StartsWith("torn"));
  EXPECT_THAT(one.Read({0, 9}), StartsWith("invented"));
}

TEST(WriteBook, WhatAPrimaryHasShownMustStay) {
  BookOfOneWrite one(true, true);
  const std::vector<size_t> list = {0, one.book().Begin(0, AtSecond(11))};
  EXPECT_EQ(one.book().Read(0, 0, list, AtSecond(12), AtSecond(12)), "");
  EXPECT_THAT(one.Read({0}), StartsWith("lost"));
}

TEST(WriteBook, ACrashMayLoseWhatOnlyAReadHasShown) {
  for (const bool promised : {false, true}) {
    BookOfOneWrite one(promised, true);
    const std::vector<size_t> list = {0, one.book().Begin(0, AtSecond(11))};
    one.book().SawAt(1, list, AtSecond(11));
    EXPECT_EQ(one.book().Read(0, 0, list, AtSecond(11), AtSecond(11)), "");
    EXPECT_EQ(one.Did(0, cost::kDeath).Read({0}).empty(), !promised);
    EXPECT_THAT(one.Read({}), StartsWith("lost"));
  }
}

TEST(WriteBook, AFailoverMayLoseOnlyWhatAMemberNeverHad) {
  EXPECT_EQ(BookOfOneWrite(false, false).Verdict(), "lost");
  EXPECT_EQ(BookOfOneWrite(false, false).Did(0, cost::kAway).Verdict(), "last-writes");
  EXPECT_EQ(BookOfOneWrite(false, true).Did(0, cost::kAway).Verdict(), "lost");
  EXPECT_EQ(BookOfOneWrite(false, false).Did(0, cost::kAway, 2).Verdict(), "lost");
  EXPECT_EQ(BookOfOneWrite(false, false).Did(2, cost::kAway).Verdict(), "lost");
  EXPECT_EQ(BookOfOneWrite(false, false).Did(0, cost::kStop).Verdict(), "lost");
}

TEST(WriteBook, ALostCopyExcusesNothingWhileAnotherAnswers) {
  const Costs wiped = cost::kAway | cost::kCopy;
  const Costs older = cost::kAway | cost::kOlderCopy;
  EXPECT_EQ(BookOfOneWrite(false, true).Did(0, wiped).Verdict(), "lost");
  EXPECT_EQ(BookOfOneWrite(false, true).Did(0, older).Verdict(), "lost");
  EXPECT_EQ(BookOfOneWrite(false, true).Did(0, wiped).Did(1, cost::kAway).Verdict(), "lost");
  EXPECT_EQ(BookOfOneWrite(false, true).Did(0, older).Did(1, cost::kAway).Verdict(), "older-copy");
  EXPECT_EQ(BookOfOneWrite(false, true).Did(0, wiped).Did(1, wiped).Verdict(), "no-copy");
  EXPECT_EQ(BookOfOneWrite(false, true).Did(0, cost::kEdited).Verdict(), "edited-log");
  EXPECT_EQ(BookOfOneWrite(false, true).Did(0, cost::kEdited, 5).Verdict(), "lost");
  EXPECT_EQ(BookOfOneWrite(false, true).Did(0, cost::kUnsynced, 11).Verdict(), "unsynced");
  EXPECT_EQ(BookOfOneWrite(false, true).Did(0, cost::kUnsynced, 15).Verdict(), "lost");
}

TEST(WriteBook, AReplacedPrimaryMayAnswerOldDataUntilAllAgree) {
  BookOfOneWrite one(false, false);
  EXPECT_EQ(one.Did(1, cost::kAway, 18).Verdict(), "stale-read");
  one.book().Settle();
  EXPECT_EQ(one.Verdict(), "lost");
  EXPECT_EQ(BookOfOneWrite(true, false).Did(1, cost::kAway, 18).Verdict(), "lost");
}

TEST(WriteBook, APromiseEndsOnlyByAWarningOrAnOption) {
  const Costs wiped = cost::kAway | cost::kCopy;
  EXPECT_EQ(BookOfOneWrite(true, false).Did(0, wiped).Did(1, wiped).Verdict(), "lost");
  EXPECT_EQ(BookOfOneWrite(true, false).Did(1, cost::kOverrules).Verdict(), "lost");
  EXPECT_EQ(BookOfOneWrite(true, false).Did(1, cost::kWarned).Verdict(), "forced");
  EXPECT_EQ(BookOfOneWrite(true, false).Did(2, cost::kWarned).Verdict(), "lost");
  EXPECT_EQ(BookOfOneWrite(true, false).Did(0, cost::kPromise | wiped).Verdict(), "no-copy");
  EXPECT_EQ(BookOfOneWrite(true, false).Did(0, cost::kKeys).Verdict(), "deleted");
  EXPECT_EQ(BookOfOneWrite(true, false).Did(0, cost::kKeys, 5).Verdict(), "lost");
}

TEST(WriteBook, UnderThePromiseWhatAReadShowedAsDeletedStaysSo) {
  for (const bool promised : {false, true}) {
    BookOfOneWrite one(promised, true);
    EXPECT_EQ(one.Did(0, cost::kKeys).Verdict(), "deleted");
    const std::vector<size_t> list = {0};
    const std::string wrong = one.book().Read(0, 1, list, AtSecond(21), AtSecond(21));
    EXPECT_EQ(wrong.substr(0, 7), promised ? "revived" : "");
  }
}

TEST(WriteBookOfAnOpenSlot, OnlyTheTargetsOwnWritesSurviveASourceThatGoesBack) {
  const auto verdict = [](size_t confirmed_by, int64_t closed_in) {
    const Deeds deeds = {{0, cost::kOlderCopy | cost::kAway, AtSecond(12), AtSecond(13)}};
    WriteBook book({.nodes = 2, .tags = 1, .recovery = Duration::Seconds(1), .unsynced = {}},
                   deeds);
    book.SetMember(0, 0, true, AtSecond(0));
    book.NoteOpen(0, 1, AtSecond(9));
    const size_t number = book.Begin(0, AtSecond(10));
    book.End(number, Fate::kAcknowledged, confirmed_by, AtSecond(10));
    book.SawAt(1, {&number, 1}, AtSecond(11));
    book.NoteClosed(0, AtSecond(closed_in));
    return book.Read(0, 1, {}, AtSecond(20), AtSecond(20));
  };
  EXPECT_EQ(verdict(0, 15), "");
  EXPECT_THAT(verdict(1, 15), StartsWith("lost"));
  EXPECT_THAT(verdict(0, 11), StartsWith("lost"));
}

}  // namespace
}  // namespace norn::scenarios::drills
