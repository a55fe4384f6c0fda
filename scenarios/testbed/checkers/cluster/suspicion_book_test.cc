// Votes and suspicions by hand.

#include "scenarios/testbed/checkers/cluster/suspicion_book.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace norn::scenarios {
namespace {

using ::testing::HasSubstr;

// Node 0 judges; it has three of five votes by table 1, and one by table 2.
class SuspicionBookTest : public ::testing::Test {
 protected:
  static constexpr int64_t kMs = 1'000'000;

  SuspicionBookTest() {
    book_.NoteVoters(0, {{.size = 5, .table = 1}, {{0, 3}, {1, 1}, {2, 1}}}, 0);
    book_.Suspects(0, suspect_, 100 * kMs);
  }

  const cluster::NodeId suspect_ = *cluster::NodeId::Parse(std::string(40, 'a'));
  SuspicionBook book_;
};

TEST_F(SuspicionBookTest, OldSuspicionsDoNotCount) {
  EXPECT_EQ(book_.Judge(0, suspect_, 100 * kMs, 200 * kMs), "");
  EXPECT_THAT(book_.Judge(0, suspect_, 101 * kMs, 200 * kMs), HasSubstr("of 5 votes 0 suspected"));
}

TEST_F(SuspicionBookTest, ASuspicionDuringACutCountsWhenThatCutEnds) {
  for (const NodeNumber by : {1U, 2U}) book_.NoteVoters(by, {{.size = 5}, {{0, 3}}}, 0);
  book_.NoteLink(0, 1, false, 50 * kMs);
  EXPECT_NE(book_.Judge(1, suspect_, 800 * kMs, 900 * kMs), "");
  book_.NoteLink(0, 1, true, 900 * kMs);
  EXPECT_EQ(book_.Judge(1, suspect_, 800 * kMs, 900 * kMs), "");
  EXPECT_NE(book_.Judge(2, suspect_, 800 * kMs, 900 * kMs), "");
  EXPECT_NE(book_.Judge(1, suspect_, 901 * kMs, 1000 * kMs), "");
}

TEST_F(SuspicionBookTest, TheTableBeforeCountsForAMoment) {
  book_.NoteVoters(0, {{.size = 5, .table = 2}, {{0, 1}, {1, 3}, {2, 1}}}, 200 * kMs);
  EXPECT_EQ(book_.Judge(0, suspect_, 0, 200 * kMs), "");
  EXPECT_THAT(book_.Judge(0, suspect_, 0, 1300 * kMs), HasSubstr("of 5 votes 1 suspected"));
}

}  // namespace
}  // namespace norn::scenarios
