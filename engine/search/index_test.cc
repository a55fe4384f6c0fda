#include "engine/search/index.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "engine/base/prng.h"
#include "engine/search/request.h"
#include "engine/search/testing.h"

namespace norn::search {
namespace {

class IndexMemory : public ::testing::Test {
 protected:
  static constexpr size_t kDocs = 6000;

  static std::string KeyOf(size_t n) { return fmt::format("a-key-of-some-length:{}", n); }

  Document DocumentOf(size_t n) const {
    const std::string texts[] = {std::to_string(n),
                                 fmt::format("a-tag-of-some-length-{},all", n),
                                 fmt::format("{},{}", n % 90, n % 80),
                                 {static_cast<char>(n), static_cast<char>(n / 256)},
                                 fmt::format("words about item{} in group{}", n, n % 100)};
    Document document{.fields = std::vector<FieldValues>(std::size(texts))};
    for (size_t i = 0; i < std::size(texts); ++i) {
      CHECK(AddText(definition_.fields[i], texts[i], &document.fields[i]));
    }
    return document;
  }
  void Fill(Index& index, size_t every) {
    for (size_t n = 0; n < kDocs; n += every) index.Put(KeyOf(n), DocumentOf(n), pace_);
  }
  void KeepOnly(size_t every) {
    for (size_t n = 0; n < kDocs; ++n) {
      if (n % every != 0) index_.Erase(KeyOf(n), pace_);
    }
  }
  std::string Answers(const Index& index) const {
    std::string answers;
    for (const std::string_view query :
         {"group10 SORTBY x", "item1* SORTBY t", "@t:{all} SORTBY n DESC", "'@n:[50 900]' SORTBY n",
          "'@g:[10 10 300 km]' SORTBY n"}) {
      const Line line(fmt::format("{} LIMIT 0 50", query));
      const auto request = ParseSearch(line.args(), definition_,
                                       {.query_bytes_max = 99, .neighbors_max = 9, .rows_max = 99});
      const Page page = FindInStretches(index, request.value().selection, 0);
      EXPECT_GT(page.total, 0u) << query;
      answers += HitsOf(page);
    }
    return answers;
  }

  const Definition definition_ =
      ParseDefinition(Line("idx SCHEMA n NUMERIC t TAG SORTABLE g GEO v VECTOR HNSW 10 TYPE UINT8 "
                           "DIM 2 DISTANCE_METRIC L2 M 4 EF_CONSTRUCTION 8 x TEXT SORTABLE")
                          .args())
          .value();
  Index index_{definition_};
  Pace pace_;
};

TEST_F(IndexMemory, AnEmptiedIndexIsAsSmallAsANewOne) {
  const size_t empty_bytes = index_.UsedBytes();
  Fill(index_, 1);
  for (size_t n = 0; n < kDocs; ++n) index_.Erase(KeyOf(n * 7 % kDocs), pace_);
  EXPECT_EQ(index_.UsedBytes(), empty_bytes);
  EXPECT_EQ(index_.doc_limit(), 0u);
}

TEST_F(IndexMemory, AThinnedIndexIsAboutAsSmallAsANewOneWithItsDocuments) {
  Fill(index_, 1);
  KeepOnly(10);
  Index fresh(definition_);
  Fill(fresh, 10);
  EXPECT_LT(index_.UsedBytes(), fresh.UsedBytes() * 4 / 3);
  EXPECT_EQ(Answers(index_), Answers(fresh));
}

TEST_F(IndexMemory, MovingAllBlocksChangesNeitherAnswersNorSize) {
  Fill(index_, 1);
  KeepOnly(5);
  const std::string answers = Answers(index_);
  const size_t bytes = index_.UsedBytes();
  size_t moved_bytes = 0;
  const auto always = [&](const void*, size_t size) { return (moved_bytes += size) > 0; };
  Mover mover(always, pace_);
  for (uint32_t number = 0; index_.Move(number, mover);) ++number;
  EXPECT_GT(moved_bytes, bytes * 2 / 3);
  EXPECT_EQ(index_.UsedBytes(), bytes);
  EXPECT_EQ(Answers(index_), answers);
}

TEST_F(IndexMemory, FurtherVectorsLeaveNothingBehind) {
  const size_t empty_bytes = index_.UsedBytes();
  for (size_t n = 0; n < 300; ++n) {
    Document document = DocumentOf(n % 100);
    for (size_t more = 0; more < n % 7; ++more)
      document.fields[3].bytes += DocumentOf(n * 7 + more).fields[3].bytes;
    index_.Put(KeyOf(n % 100), document, pace_);
  }
  for (size_t n = 0; n < 100; ++n) index_.Erase(KeyOf(n), pace_);
  EXPECT_EQ(index_.UsedBytes(), empty_bytes);
}

TEST_F(IndexMemory, NamesTheKeysWhoseFieldsHaveExpired) {
  for (size_t n = 0; n < 5; ++n) {
    Document document = DocumentOf(n);
    document.review_ms = static_cast<int64_t>(10 - n);
    index_.Put(KeyOf(n), document, pace_);
  }
  index_.Put(KeyOf(4), DocumentOf(4), pace_);
  index_.Erase(KeyOf(3), pace_);
  EXPECT_EQ(index_.KeysToReview(9, 5), (std::vector{KeyOf(2), KeyOf(1)}));
  EXPECT_EQ(index_.KeysToReview(9, 1), std::vector{KeyOf(2)});
  EXPECT_TRUE(index_.KeysToReview(7, 5).empty());
}

TEST_F(IndexMemory, ADroppedIndexIsFreedInManySteps) {
  Fill(index_, 1);
  int steps = 0;
  while (!index_.FreeSome()) ++steps;
  EXPECT_GT(steps, 20);
  EXPECT_EQ(index_.size(), 0u);
}

TEST_F(IndexMemory, ANewDeadlineDoesNotReadTheWordsAgain) {
  Document document = DocumentOf(1);
  for (int i = 0; i < 10'000; ++i) document.fields[4].texts[0] += fmt::format(" word{}", i);
  index_.Put("key", document, pace_);
  Pace again;
  document.deadline_ms = 5;
  index_.Put("key", document, again);
  EXPECT_LT(again.steps(), 1000u);
  EXPECT_FALSE(index_.IsLive(*index_.Find("key"), 5));
}

}  // namespace
}  // namespace norn::search
